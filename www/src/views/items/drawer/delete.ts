// Deletes several items, so that it can be taken back.
import type { Item } from '../../../backend/backend.js';
import { isRefusal } from '../../../backend/backend.js';
import { itemsWords } from '../../../data/item-words.js';
import { versioned } from '../../../data/kv.js';
import { keyOf, type TableDescription } from '../../../data/table.js';
import { amount, count } from '../../../data/words.js';
import { creation } from '../../../data/writes.js';
import { changes } from '../../../state/changes.js';
import { backend } from '../../../state/connection.js';
import { forEach } from '../../../state/each.js';
import { sentenceOf, tell } from '../../../state/notices.js';
import { call, keep } from '../../../state/requests.js';
import { readItem } from './writing.js';

/** Above so many, people are told how far it is. */
const STEP = 500;

/** Deletes the items with these keys, which may be given as whole items. Undo puts back what the table had. */
export async function deleteItems(table: TableDescription, keys: readonly Item[]): Promise<void> {
  const region = backend.value;
  const { TableName } = table;
  const deleted: Item[] = [];
  let problem: unknown;
  try {
    await forEach(keys, async (key) => {
      const output = await call('DeleteItem', { TableName, Key: keyOf(table, key), ReturnValues: 'ALL_OLD' }, region);
      if (output['Attributes'] !== undefined) deleted.push(output['Attributes'] as Item);
      if (keys.length > STEP && deleted.length % STEP === 0)
        tell({ kind: 'done', text: `Deleted ${count(deleted.length)} of ${amount(keys.length, 'item')}…` });
    });
  } catch (error) {
    problem = error;
  }
  await keep(region);
  changes.value = deleted.map((item) => ({ table: TableName, key: keyOf(table, item), item: undefined }));
  const names = itemsWords(table, deleted);
  const undo = async () => {
    const taken = await putBack(table, deleted, region);
    if (taken > 0) throw new Error(`${amount(taken, 'item has', 'items have')} been recreated since. The others were restored`);
  };
  if (problem !== undefined) {
    const text = `Deleted ${deleted.length} of ${amount(keys.length, 'item')}, then failed: ${sentenceOf(problem)}`;
    tell({ kind: 'problem', text, ...(deleted.length > 0 && { undo }) });
  } else if (deleted.length === 0) tell({ kind: 'done', text: 'No items deleted: they no longer exist' });
  else
    tell({
      kind: 'done',
      text: deleted.length === 1 ? `Deleted ${names}` : `Deleted ${amount(deleted.length, 'item')}: ${names}`,
      undo,
    });
}

/** Makes items again. Answers how many were not, because others with their keys are there. */
async function putBack(table: TableDescription, items: readonly Item[], region = backend.value): Promise<number> {
  const back: Item[] = [];
  const others: Item[] = [];
  try {
    await forEach(items, async (deleted) => {
      const item = versioned(table, deleted);
      try {
        await call('PutItem', creation(table, item).input, region);
        back.push(item);
      } catch (error) {
        if (!isRefusal(error, 'ConditionalCheckFailedException')) throw error;
        const other = await readItem(table, item, region);
        if (other !== undefined) others.push(other);
      }
    });
  } finally {
    await keep(region);
    changes.value = [...back, ...others].map((item) => ({ table: table.TableName, key: keyOf(table, item), item }));
  }
  return items.length - back.length;
}
