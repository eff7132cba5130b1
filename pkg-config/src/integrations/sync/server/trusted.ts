// Logs the writes that do not come from replicas.
import { expect, isRecord, rejectUnknown } from '../../../base/checks.js';
import { actionParts, randomId } from '../keys.js';
import { type Action, syncError, type WireItem } from '../protocol.js';
import { mapAction, toWire } from '../values.js';
import { reasonsOf } from './errors.js';
import type { Log } from './log.js';
import { sizeError } from './reader.js';
import { TRANSACTION_ITEMS_MAX, withBase64 } from './store.js';
import { distinct, type Tables, tableName } from './tables.js';
import type { SyncServer } from './types.js';

/** With the longest sort keys, an entry then has 140 KB. */
const ENTRY_KEYS_MAX = 100;

export async function transactWrite(
  log: Log,
  tables: Tables,
  input: Parameters<SyncServer['transactWrite']>[0],
): Promise<void> {
  expect(Array.isArray(input?.TransactItems), 'TransactItems', input?.TransactItems, 'an array');
  rejectUnknown('parameter', input, ['TransactItems']);
  const actions = input.TransactItems!.map((action): Action => {
    const fields = Object.entries(action ?? {}).filter(([, value]) => isRecord(value));
    expect(fields.length === 1, 'An action', action, 'one Put, Update, Delete or ConditionCheck');
    return mapAction(Object.fromEntries(fields), toWire);
  });
  const keys = actions.map(actionParts).flatMap(([kind, { TableName, Item, Key }]) => {
    const table = tables.get(tableName(TableName));
    if (!table || kind === 'ConditionCheck') return [];
    const key = table.keyOf(kind === 'Put' ? Item : Key);
    if (!key) throw syncError('ValidationException', `A key does not match the template of ${table.name}`);
    return key;
  });
  const error = sizeError(actions.length, keys);
  if (error) throw syncError(error.name, error.message);
  try {
    // There is no receipt. Without the token, an SDK's retry of a committed transaction would look like a conflict.
    await log.transact(keys, (heads) => log.append(heads, keys, actions, [keys], randomId()));
  } catch (error) {
    const reasons = reasonsOf(error);
    if (reasons.slice(actions.length).every(({ Code }) => Code === 'None')) reasons.splice(actions.length);
    throw error;
  }
}

export async function logStream(log: Log, tables: Tables, event: Parameters<SyncServer['onStream']>[0]): Promise<void> {
  expect(Array.isArray(event?.Records), 'Records', event?.Records, 'an array');
  const changed = event.Records.flatMap(({ eventSourceARN, dynamodb }) => {
    if (!eventSourceARN || !dynamodb?.Keys) throw new TypeError('A stream record must have eventSourceARN and dynamodb.Keys');
    return tables.get(tableName(eventSourceARN))?.keyOf(withBase64(dynamodb.Keys as WireItem)) ?? [];
  });
  // Sorting groups the keys of each partition.
  const remaining = distinct(changed).sort((a, b) => (a.id < b.id ? -1 : 1));
  while (remaining.length > 0) {
    const partitions = new Set<string>();
    const end = remaining.findIndex(
      (key, index) => index === ENTRY_KEYS_MAX || 2 * partitions.add(key.partition.id).size > TRANSACTION_ITEMS_MAX,
    );
    const keys = remaining.splice(0, end < 0 ? remaining.length : end);
    await log.transact(keys, async (heads) => {
      const subscribed = keys.filter(({ partition }) => heads.get(partition.id));
      return subscribed.length === 0 || log.append(heads, subscribed, []);
    });
  }
}
