// The console's requests to DynamoDB, and what they consume.
import { signal } from '@preact/signals';
import { type Backend, type Document, isRefusal, SIGNATURE_ERRORS } from '../backend/backend.js';
import { backend, failure, keysWanted, storedKeys } from './connection.js';
import { once } from './once.js';
import { proxyFailure } from './proxy-connection.js';

/** Capacity units that this page has consumed, by table. */
export const consumed = signal<ReadonlyMap<string, number>>(new Map());

const METERED = new Set([
  'GetItem',
  'PutItem',
  'UpdateItem',
  'DeleteItem',
  'Query',
  'Scan',
  'BatchWriteItem',
  'BatchGetItem',
  'ExecuteStatement',
]);

const READS = /^(Get|BatchGet|TransactGet|Describe|List|Query|Scan|Search)/;
const WRITING_STATEMENT = /^\s*(insert|update|delete)\b/i;
const DEADLINE_SECONDS = 30;

/**
 * Calls an operation that only reads. What takes several calls names the region, because another may be chosen meanwhile. While none is open yet, the call waits
 * for it.
 */
export async function call(operation: string, input: Document, chosen = backend.value): Promise<Document> {
  if (!isRead(operation, input)) throw new Error(`${operation} was not sent, because it would bypass the undo history`);
  return send(operation, input, chosen ?? (await once(() => backend.value)));
}

export function isRead(operation: string, input: Document): boolean {
  return operation === 'ExecuteStatement' ? !WRITING_STATEMENT.test(String(input['Statement'])) : READS.test(operation);
}

/** Calls any operation. Only `Writer` may import it. */
export async function send(operation: string, input: Document, region: Backend): Promise<Document> {
  const metered = METERED.has(operation) ? { ReturnConsumedCapacity: 'TOTAL', ...input } : input;
  try {
    const output = await withDeadline(region, (signal) => region.call(operation, metered, signal));
    if (region === backend.value) addUp([output['ConsumedCapacity'] ?? []].flat() as ConsumedCapacity[]);
    return output;
  } catch (error) {
    if (region !== backend.value) throw error;
    if (region.kind === 'proxy') failure.value ??= proxyFailure(error);
    else if (region.kind === 'endpoint' && isRefusal(error, ...SIGNATURE_ERRORS)) {
      // After its first line the service tells what it has computed, for those who write clients.
      const [reason = ''] = error.message.split('\n');
      keysWanted.value = storedKeys() === undefined ? '' : reason;
    }
    throw error;
  }
}

/** Rejects if a request takes too long, and aborts its signal. The database may still execute it. */
export function withDeadline<Output>(region: Backend, request: (signal: AbortSignal) => Promise<Output>): Promise<Output> {
  const controller = new AbortController();
  const { promise: overdue, reject } = Promise.withResolvers<never>();
  // It counts ticks, so that a jump of the clock, as after a frozen tab, fails no request whose response is about to arrive.
  let seconds = 0;
  const timer = setInterval(() => {
    seconds += 1;
    if (seconds < DEADLINE_SECONDS) return;
    reject(new Error(`${region.label} is not responding (no response within ${DEADLINE_SECONDS} seconds)`));
    controller.abort();
  }, 1_000);
  return Promise.race([overdue, request(controller.signal)]).finally(() => clearInterval(timer));
}

interface ConsumedCapacity {
  readonly TableName?: string;
  readonly CapacityUnits?: number;
}

function addUp(reports: readonly ConsumedCapacity[]): void {
  if (reports.length === 0) return;
  const sums = new Map(consumed.value);
  for (const { TableName, CapacityUnits = 0 } of reports) {
    if (TableName !== undefined) sums.set(TableName, (sums.get(TableName) ?? 0) + CapacityUnits);
  }
  consumed.value = sums;
}
