// The readers of an engine's request log. The log is open for as long as it has a reader.
import { expect } from '../../base/checks.js';
import { clearHostTimeout, hostTimeout } from '../../base/host-timers.js';
import type { Session } from '../../database/engine/session.js';

/** The value of a key attribute in DynamoDB JSON. A binary value is in base64. */
export type LoggedKeyValue = { S: string } | { N: string } | { B: string };

/** A table that a request accessed. */
export interface LoggedTable {
  /** The table's name. */
  table: string;
  /** The name of the index, if any. */
  index?: string;
  /** The primary keys, or the partition key of a query. A request lists at most 25. */
  keys: Record<string, LoggedKeyValue>[];
  /** The number of keys, including those that are not listed. */
  keyCount: number;
  /** Set if the table had a resource policy, and has been deleted since. */
  isPolicyLost?: true;
}

/** A request in the request log. */
export interface LoggedRequest {
  /** When it arrived, in epoch milliseconds of the database's clock. */
  at: number;
  /** The API operation, such as `'GetItem'`. */
  operation: string;
  /** The tables that it accessed, with their keys. */
  tables: LoggedTable[];
  /** The PartiQL statement and the key condition, filter, update and condition expressions, by parameter name. Each is truncated to 1 KB. */
  expressions: Record<string, string>;
  /**
   * What the placeholders stand for, if there are any: the attribute name for `#name`, and the value in DynamoDB JSON for `:value` and for a
   * statement's parameters `?1`, `?2`, … At most 100 of each kind, each truncated to 1 KB.
   */
  placeholders?: Record<string, string>;
  /** The error, including an injected one. Signature and serialization errors have no message. */
  error?: { name: string; message: string };
  /** Set if a batch returned unprocessed items or keys. */
  isPartial?: true;
  /** The consumed read capacity units, including those of indexes, whether or not the request set `ReturnConsumedCapacity`. */
  readUnits: number;
  /** The consumed write capacity units, counted in the same way. */
  writeUnits: number;
  /** For a read: the number of items that it evaluated. */
  scanned?: number;
  /** For a read: the number of items that matched its filter. */
  returned?: number;
}

/** The result of `db.metrics.requests()`. */
export interface RequestLogPage {
  /** Pass it to the next call. */
  cursor: string;
  /** The requests that have completed since the previous call, oldest first. */
  requests: LoggedRequest[];
  /** The number of requests that were evicted from the log before this call could return them. */
  dropped: number;
  /**
   * Set if recording has stopped since the previous call, because no reader was left or another tab took over. An unknown number of
   * requests is then missing.
   */
  isRestarted?: true;
}

/** An entry of src/request_log. */
interface Entry {
  at: number;
  operation: string;
  tables: {
    table: string;
    index: string | null;
    keys: [name: string, type: string, value: string][][];
    keyCount: number;
    isPolicyLost: boolean;
  }[];
  expressions: [string, string][];
  placeholders: [string, string][];
  error: [name: string, message: string] | null;
  isPartial: boolean;
  usage: { readHalves: number; writeHalves: number; items: [scanned: number, returned: number] | null } | null;
}

/** A reader that stops reading is removed after this time. Browsers run the timers of a hidden tab as rarely as once a minute. */
const IDLE_MS = 90_000;
/** Beyond this, the reader that has been idle longest is removed. */
const READERS_MAX = 100;

interface OpenLog {
  readonly id: string;
  /** The timer of each reader, least recently used first. */
  readonly readers: Map<string, ReturnType<typeof setTimeout>>;
}

const logs = new WeakMap<Session, OpenLog>();

/** No valid request has this placeholder. */
const UNLOGGED = '#(unlogged)';

/**
 * Marks a table operation that the package sends for itself, so that the log omits it. The operation ignores the field, and the engine copies
 * it to the entry, wherever the owner runs.
 */
export const unlogged = <Input extends object>(input: Input): Input => ({
  ...input,
  ExpressionAttributeNames: { [UNLOGGED]: '' },
});

const newId = (): string => Math.random().toString(36).slice(2);

export function readRequests(session: Session, cursor: string | undefined): RequestLogPage {
  const position = cursor === undefined ? undefined : parseCursor(cursor);
  const log = logs.get(session) ?? { id: newId(), readers: new Map() };
  // A cursor is stale if its log has been closed, or another tab has taken over the database.
  const known = position?.log === log.id ? position : undefined;
  const after = known?.sequence ?? 0;
  const { sequence, entries } = session.inspect((engine) => session.module.requestLog?.readRequestLog(engine, after)) as {
    sequence: number;
    entries: Entry[];
  };
  logs.set(session, log);
  const reader = known?.reader ?? newId();
  renew(session, log, reader);
  return {
    cursor: `${log.id}.${reader}.${sequence}`,
    requests: entries.filter(({ placeholders }) => placeholders[0]?.[0] !== UNLOGGED).map(requestOf),
    dropped: known === undefined ? 0 : Math.max(0, sequence - after - entries.length),
    ...(position !== undefined && known === undefined && { isRestarted: true }),
  };
}

export function closeRequests(session: Session, cursor: string): void {
  remove(session, parseCursor(cursor).reader);
}

function parseCursor(cursor: unknown): { log: string; reader: string; sequence: number } {
  const parts = typeof cursor === 'string' ? /^(\w{0,20})\.(\w{0,20})\.(\d{1,15})$/.exec(cursor) : null;
  expect(parts !== null, 'cursor', cursor, 'the cursor that metrics.requests() returned');
  const [, log = '', reader = '', sequence] = parts ?? [];
  return { log, reader, sequence: Number(sequence) };
}

function renew(session: Session, { readers }: OpenLog, reader: string): void {
  clearHostTimeout(readers.get(reader));
  readers.delete(reader);
  const timer = hostTimeout(() => remove(session, reader), IDLE_MS);
  (timer as { unref?(): void }).unref?.();
  readers.set(reader, timer);
  const [oldest = reader] = readers.keys();
  if (readers.size > READERS_MAX) remove(session, oldest);
}

function remove(session: Session, reader: string): void {
  const readers = logs.get(session)?.readers;
  clearHostTimeout(readers?.get(reader));
  if (readers?.delete(reader) !== true || readers.size > 0) return;
  logs.delete(session);
  if (session.isOpen) session.use((engine) => session.module.requestLog?.closeRequestLog(engine));
}

function requestOf({ at, operation, tables, expressions, placeholders, error, isPartial, usage }: Entry): LoggedRequest {
  return {
    at,
    operation,
    tables: tables.map(({ table, index, keys, keyCount, isPolicyLost }) => ({
      table,
      ...(index !== null && { index }),
      keys: keys.map((key) =>
        Object.fromEntries(key.map(([name, type, value]) => [name, { [type]: value } as LoggedKeyValue])),
      ),
      keyCount,
      ...(isPolicyLost && { isPolicyLost }),
    })),
    expressions: Object.fromEntries(expressions),
    ...(placeholders.length > 0 && { placeholders: Object.fromEntries(placeholders) }),
    ...(error && { error: { name: error[0], message: error[1] } }),
    ...(isPartial && { isPartial }),
    readUnits: (usage?.readHalves ?? 0) / 2,
    writeUnits: (usage?.writeHalves ?? 0) / 2,
    ...(usage?.items && { scanned: usage.items[0], returned: usage.items[1] }),
  };
}
