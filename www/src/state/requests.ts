// The console's requests to DynamoDB, and what they consume.
import { signal } from '@preact/signals';
import { type Document, isRefusal, SIGNATURE_ERRORS } from '../backend/backend.js';
import { backend, failure, keysWanted, storedKeys } from './connection.js';
import { sentenceOf, tell } from './notices.js';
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

/**
 * Calls an operation. What takes several calls names the region, because another may be chosen meanwhile. While none is open yet, the call waits
 * for it.
 */
export async function call(operation: string, input: Document, chosen = backend.value): Promise<Document> {
  const region = chosen ?? (await once(() => backend.value));
  const metered = METERED.has(operation) ? { ReturnConsumedCapacity: 'TOTAL', ...input } : input;
  try {
    const output = await region.call(operation, metered);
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

/** Calls an operation that changes something. Resolves once the change is where it survives a reload, or once it is told that it is not. */
export async function change(operation: string, input: Document, region = backend.value): Promise<Document> {
  const output = await call(operation, input, region);
  await keep(region);
  return output;
}

/** Waits until a region has stored everything. If it cannot, what was done is done all the same: nobody should do it again. */
export async function keep(region = backend.value): Promise<void> {
  try {
    await region?.settle();
  } catch (error) {
    tell({ kind: 'problem', text: `The latest changes exist only in this tab. They could not be saved: ${sentenceOf(error)}` });
  }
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
