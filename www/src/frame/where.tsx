import type { Backend } from '../backend/backend.js';
import { Popover } from '../parts/popover.js';
import { rewritten } from '../state/changes.js';
import {
  backend,
  connect,
  failure,
  hasChoice,
  hasEndpoint,
  type Choice as Kind,
  keysWanted,
  storedKeys,
  unavailable,
  writeObstacle,
} from '../state/connection.js';
import { silence } from '../state/region.js';
import { route } from '../state/route.js';
import { readTables } from '../state/tables.js';
import { supports } from '../state/target.js';
import './where.css';

/** Says whose region the page shows, and lets one choose the other. */
export function Where() {
  const shown = backend.value;
  const kind = shown?.kind ?? (unavailable.value === undefined ? undefined : 'browser');
  const pending = failure.value === undefined ? 'connecting…' : 'not connected';
  return (
    <Popover
      buttonClass="bare where"
      title="Connection"
      button={
        <>
          <span data-testid="backend">{shown?.label ?? (kind === undefined ? pending : 'this browser (unavailable)')}</span>
          {shown !== undefined && !supports('writes') && <small class="read-only">read-only</small>}
          <span class="problem" role="status">
            {shown !== undefined && silence.value !== undefined && 'not responding'}
          </span>
        </>
      }
    >
      {(close) =>
        !hasChoice.value ? (
          <Target shown={shown} onRefresh={close} />
        ) : (
          <fieldset class="places">
            <legend>Connection</legend>
            <Choice kind="endpoint" name={location.host} chosen={kind} onChosen={close}>
              {endpointWords()}
            </Choice>
            <Choice kind="browser" name="This browser" chosen={kind} onChosen={close}>
              {shown?.isInMemory
                ? 'An in-memory database. Its data is lost when you reload or close the tab.'
                : 'A database that runs in this page. Its data is stored in IndexedDB and never leaves the browser.'}
            </Choice>
            {kind === 'endpoint' && storedKeys() !== undefined && (
              <button
                type="button"
                onClick={() => {
                  close();
                  keysWanted.value = '';
                }}
              >
                Change access key…
              </button>
            )}
          </fieldset>
        )
      }
    </Popover>
  );
}

/** Describes the only target of `snowglobe/console` or `snowglobe console`. */
function Target({ shown, onRefresh }: { readonly shown: Backend | undefined; readonly onRefresh: () => void }) {
  if (shown === undefined) return <p>There is no connection.</p>;
  const access = shown.isReadOnly ? 'To make changes, restart the console with --write.' : 'Writes are enabled.';
  if (shown.endpoint === undefined && shown.kind === 'proxy') return <p>{silence.value ?? writeObstacle.value ?? access}</p>;
  if (shown.endpoint === undefined)
    return <p>{silence.value ?? 'The database of this page. Edits change the data of the application.'}</p>;
  const refresh = async () => {
    onRefresh();
    await readTables();
    const [view, table] = route.value.path;
    if (view === 'table' && table !== undefined) rewritten.value = { table };
    // Otherwise every later change of the table's description would repeat the query.
    rewritten.value = undefined;
  };
  return (
    <>
      <b class="target-url">{shown.endpoint.url}</b>
      <p>
        Requests are signed for {shown.endpoint.region}. {access}
      </p>
      <p>Tables and items are not refreshed automatically, because the endpoint may bill reads.</p>
      <button type="button" onClick={() => void refresh()}>
        Refresh
      </button>
    </>
  );
}

function endpointWords(): string {
  if (!hasEndpoint.value) return 'No endpoint: this page is served as a static site.';
  const keys = storedKeys();
  return `The endpoint that served this page.${keys === undefined ? '' : ` Requests are signed with ${keys.accessKeyId}.`}`;
}

interface ChoiceProps {
  readonly kind: Kind;
  readonly name: string;
  readonly chosen: Backend['kind'] | undefined;
  readonly onChosen: () => void;
  readonly children: string;
}

function Choice({ kind, name, chosen, onChosen, children }: ChoiceProps) {
  const choose = () => {
    onChosen();
    void connect(kind);
  };
  return (
    <label>
      <input
        type="radio"
        name="backend"
        checked={chosen === kind}
        disabled={kind === 'endpoint' && !hasEndpoint.value}
        onChange={choose}
      />
      <b>{name}</b>
      <small>{children}</small>
    </label>
  );
}
