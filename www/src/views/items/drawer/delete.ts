// Deletes several items, so that it can be taken back.
import type { Document, Item } from '../../../backend/backend.js';
import { itemsWords } from '../../../data/item-words.js';
import { keyOf, type TableDescription } from '../../../data/table.js';
import { amount, count } from '../../../data/words.js';
import { Action } from '../../../state/action.js';
import { changes } from '../../../state/changes.js';
import { forEach } from '../../../state/each.js';
import { sentenceOf } from '../../../state/notices.js';
import { call } from '../../../state/requests.js';
import type { Outcome } from '../../../state/undo-history.js';
import { isRejection, type Writer } from '../../../state/writer.js';
import { idOf } from '../grid/id.js';
import { undoOf } from '../undo.js';

const BATCH = 100;
const actions = new Map<string, Action>();

/** The action that the Delete button and the Delete key of a table share. */
export function deletionIn({ TableName }: TableDescription): Action {
  const action = actions.get(TableName) ?? new Action('notice');
  actions.set(TableName, action);
  return action;
}

/** Deletes the items with these keys, which may be given as whole items. Undo puts back what the table had. */
export function deleteItems(table: TableDescription, keys: readonly Item[]): Promise<boolean> {
  const task = { table: table.TableName, label: `Deleting ${amount(keys.length, 'item')}` };
  return deletionIn(table).run(task, (writer) => deleteAll(writer, table, keys));
}

async function deleteAll(writer: Writer, table: TableDescription, keys: readonly Item[]): Promise<Outcome> {
  const { TableName } = table;
  const deleted: Item[] = [];
  const unconfirmed: Item[] = [];
  const deleteOne = async (item: Item) => {
    const input = { TableName, Key: keyOf(table, item), ReturnValues: 'ALL_OLD' };
    const { Attributes } = await writer.call('DeleteItem', input).catch((error: unknown) => {
      if (!isRejection(error)) unconfirmed.push(item);
      throw error;
    });
    if (Attributes !== undefined) deleted.push(Attributes as Item);
    writer.report(`${count(deleted.length)} done`);
  };
  let problem: string | undefined;
  try {
    for (let first = 0; first < keys.length && !writer.isCancelled; first += BATCH) {
      // A row may lack attributes, and a lost response would take the only other copy of the item with it.
      const items = await readItems(writer, table, keys.slice(first, first + BATCH));
      await forEach(items, deleteOne, () => writer.isCancelled);
    }
  } catch (error) {
    if (deleted.length + unconfirmed.length === 0) throw error;
    problem = sentenceOf(error);
  }
  changes.value = deleted.map((item) => ({ table: TableName, key: keyOf(table, item), item: undefined }));
  const undo = undoOf(
    table,
    [...deleted, ...unconfirmed].map((before) => ({ before, after: undefined })),
  );
  const part = `Deleted ${count(deleted.length)} of ${amount(keys.length, 'item')}`;
  if (problem !== undefined) return { text: `${part}, then failed: ${problem}`, isProblem: true, undo };
  if (writer.isCancelled && deleted.length < keys.length) return { text: part, undo };
  if (deleted.length === 0) return { text: 'No items deleted: they no longer exist', undo };
  const places = new Map(keys.map((key, place) => [idOf(table, key), place]));
  const placeOf = (item: Item) => places.get(idOf(table, item)) ?? 0;
  const names = itemsWords(
    table,
    deleted.toSorted((one, other) => placeOf(one) - placeOf(other)),
  );
  return { text: deleted.length === 1 ? `Deleted ${names}` : `Deleted ${amount(deleted.length, 'item')}: ${names}`, undo };
}

/** The items that still exist. */
async function readItems({ region }: Writer, table: TableDescription, rows: readonly Item[]): Promise<readonly Item[]> {
  const items: Item[] = [];
  let RequestItems: Document = { [table.TableName]: { Keys: rows.map((row) => keyOf(table, row)), ConsistentRead: true } };
  while (Object.keys(RequestItems).length > 0) {
    const output = await call('BatchGetItem', { RequestItems }, region);
    items.push(...Object.values(output['Responses'] as Record<string, Item[]>).flat());
    RequestItems = (output['UnprocessedKeys'] ?? {}) as Document;
  }
  return items;
}
