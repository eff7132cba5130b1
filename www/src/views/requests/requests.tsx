// The request log: the application's recent requests, newest first.
import { useSignal } from '@preact/signals';
import { amount, count } from '../../data/words.js';
import { backend } from '../../state/connection.js';
import { clear, entries, isPaused, isRecording, problem } from '../../state/request-log.js';
import { RequestRow } from './row.js';
import './requests.css';

/** Rows that are drawn at a time. */
const PAGE = 200;

export function RequestLog() {
  const filter = useSignal('');
  const isErrorsOnly = useSignal(false);
  const limit = useSignal(PAGE);
  const words = filter.value.toLowerCase().split(/\s+/);
  const all = entries.value;
  const matching = all.filter(
    ({ request, text }) =>
      request === undefined ||
      ((!isErrorsOnly.value || request.error !== undefined || request.isPartial) && words.every((word) => text.includes(word))),
  );
  const [total = 0, found = 0] = [all, matching].map((list) => list.filter(({ request }) => request !== undefined).length);
  return (
    <div class="page request-log">
      <header class="row">
        <h1>Requests</h1>
        <span class="tag" role="status" data-tone={isRecording.value ? 'leaf' : undefined}>
          {isPaused.value ? 'Paused' : isRecording.value ? 'Recording' : 'Connecting'}
        </span>
        <button
          type="button"
          class="end"
          onClick={() => {
            isPaused.value = !isPaused.value;
          }}
        >
          {isPaused.value ? 'Resume' : 'Pause'}
        </button>
        <button type="button" onClick={clear}>
          Clear
        </button>
      </header>
      <div class="row">
        <input
          type="search"
          aria-label="Filter requests"
          placeholder="Operation, table, key, value or error"
          spellcheck={false}
          value={filter.value}
          onInput={(event) => {
            filter.value = event.currentTarget.value;
          }}
        />
        <label class="row">
          <input
            type="checkbox"
            checked={isErrorsOnly.value}
            onChange={() => {
              isErrorsOnly.value = !isErrorsOnly.value;
            }}
          />
          Errors only
        </label>
        <small class="end">
          {found < total && `${count(found)} of `}
          {amount(total, 'request')}
        </small>
      </div>
      {problem.value !== undefined && (
        <p class="problem" role="alert">
          The request log could not be read: {problem.value}
        </p>
      )}
      {all.length === 0 ? (
        <Empty />
      ) : (
        <section class="card" aria-label="Request log">
          <div class="request-head" aria-hidden="true">
            {['Time', 'Operation', 'Table', 'Key', 'Returned / scanned', 'Capacity', 'Result'].map((name) => (
              <span key={name}>{name}</span>
            ))}
          </div>
          {found === 0 && total > 0 && <p class="quiet">No requests match.</p>}
          <ol>
            {matching.slice(0, limit.value).map(({ id, request, text }) =>
              request === undefined ? (
                <li key={id} class="gap">
                  {text}
                </li>
              ) : (
                <RequestRow key={id} request={request} />
              ),
            )}
          </ol>
          {matching.length > limit.value && (
            <button
              type="button"
              class="link"
              onClick={() => {
                limit.value += PAGE;
              }}
            >
              Show older requests
            </button>
          )}
        </section>
      )}
    </div>
  );
}

function Empty() {
  const region = backend.value;
  return (
    <section class="card">
      <h2>No requests yet</h2>
      <p>
        Your application’s requests are recorded while the console is open, in any view. The console’s own requests are not
        shown.
      </p>
      {region?.kind === 'endpoint' && (
        <p class="quiet">
          Endpoint: <code>{location.origin}</code>
        </p>
      )}
      {region?.kind === 'browser' && !region.isInMemory && (
        <p class="quiet">
          Other pages of this origin reach this region with{' '}
          <code>{"Snowglobe.open({ name: 'console', storage: 'indexeddb' })"}</code>
        </p>
      )}
    </section>
  );
}
