import { useState } from 'preact/hooks';
import type { Document } from '../../../backend/backend.js';
import type { TableDescription } from '../../../data/table.js';
import { amount } from '../../../data/words.js';
import { backend } from '../../../state/connection.js';
import { usePolled } from '../../../state/polled.js';
import { call } from '../../../state/requests.js';
import { isMetered, supports } from '../../../state/target.js';
import { Record } from './record.js';
import { type Start, StreamReader, type StreamRecord } from './records.js';

const POLL_MS = 400;

export function RecordList({ table, arn }: { table: TableDescription; arn: string }) {
  // Only Snowglobe has `status()`.
  const [start, setStart] = useState<Start>(isMetered() && !supports('status') ? 'latest' : 'tail');
  const { value, problem, isLoading, refresh } = usePolled((signal) => readerOf(arn, start, signal), POLL_MS, [arn, start]);
  const { records = [], isBehind = false, hasGap = false } = value ?? {};
  /** The records under the pointer or the focus stay in place. */
  const [held, setHeld] = useState<readonly StreamRecord[]>();
  const shown = held ?? records;
  const place = records.findIndex(({ eventID }) => eventID === shown[0]?.eventID);
  const waiting = place === -1 ? records.length : place;
  const hold = () => setHeld((before) => before ?? (records.length === 0 ? undefined : records));
  const release = () => setHeld(undefined);
  const progress = value === undefined ? 'Loading…' : isBehind ? 'Newer records are still unread' : 'Newest first';
  return (
    <section class="card" aria-label="Records">
      <header class="row">
        <h2>Records</h2>
        <small class="end" role="status">
          {waiting > 0 ? `Paused while you read: ${amount(waiting, 'new record')}` : progress}
        </small>
        {isMetered() && (
          <button type="button" class="small" aria-disabled={isLoading} onClick={refresh}>
            Refresh
          </button>
        )}
      </header>
      {start === 'latest' && (
        <p class="quiet">
          This endpoint cannot read a stream backwards. Refresh shows the writes since you opened this page.{' '}
          <button type="button" class="link" onClick={() => setStart('oldest')}>
            Read from the oldest record
          </button>
        </p>
      )}
      {start === 'oldest' && (
        <p class="quiet">Reading from the oldest record, so newer ones may follow. Refresh reads further.</p>
      )}
      {hasGap && <p class="problem">Records may be missing: a shard iterator expired between two refreshes.</p>}
      {problem !== undefined && <p class="problem">{problem}</p>}
      {value?.records.length === 0 && start === 'tail' && <p class="quiet">No records in the last 24 hours.</p>}
      <ol class="records" onPointerEnter={hold} onPointerLeave={release} onFocusCapture={hold} onBlurCapture={release}>
        {shown.map((record) => (
          <Record key={record.eventID} table={table} record={record} />
        ))}
      </ol>
    </section>
  );
}

function readerOf(arn: string, start: Start, signal: AbortSignal) {
  const target = backend.value;
  const send = (operation: string, input: Document) => {
    signal.throwIfAborted();
    return call(operation, input, target);
  };
  const reader = new StreamReader(send, arn, start);
  let last: Pick<StreamReader, 'records' | 'isBehind' | 'hasGap'> | undefined;
  return async () => {
    await reader.read();
    const { records, isBehind, hasGap } = reader;
    // An idle stream keeps its result, so that the list is not rendered again.
    if (last?.records !== records || last.isBehind !== isBehind || last.hasGap !== hasGap) last = { records, isBehind, hasGap };
    return last;
  };
}
