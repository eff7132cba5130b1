// Writes one item in place of another, only if nobody else has written it meanwhile.
import { type Backend, type Item, isRefusal } from '../../../backend/backend.js';
import { isSameItem } from '../../../data/changes.js';
import { isKvTable, isSameContent, versioned } from '../../../data/kv.js';
import { keyFirst, keyOf, type TableDescription } from '../../../data/table.js';
import { creation, deletion, replacement, update, type Write } from '../../../data/writes.js';
import { changes } from '../../../state/changes.js';
import { call, change } from '../../../state/requests.js';

/** An item as it is now, with all its attributes; undefined if there is none. */
export async function readItem(table: TableDescription, key: Item, region: Backend | undefined): Promise<Item | undefined> {
  const input = { TableName: table.TableName, Key: keyOf(table, key), ConsistentRead: true };
  const item = (await call('GetItem', input, region))['Item'] as Item | undefined;
  return item && keyFirst(table, item);
}

/** Makes an item. Undefined if there is one with its key, which then stays as it is. */
export async function create(table: TableDescription, item: Item, region: Backend | undefined): Promise<Item | undefined> {
  if ((await attempt(creation(table, versioned(table, item)), region)) === undefined) return undefined;
  return announce(table, item, await readItem(table, item, region));
}

/** Makes `wanted` of `before`. Undefined if that is no longer as it was where they differ. */
export async function rewrite(
  table: TableDescription,
  before: Item,
  wanted: Item,
  region: Backend | undefined,
): Promise<Item | undefined> {
  const after = versioned(table, wanted);
  const written = await updated(table, before, after, region);
  if (written !== 'too large') return written && announce(table, after, keyFirst(table, written));
  if (!(await isAsRead(table, before, region))) return undefined;
  if ((await attempt(replacement(table, before, after), region)) === undefined) return undefined;
  return announce(table, after, await readItem(table, after, region));
}

/**
 * The item that an undo of `written` expects to find. In a key-value store, undoing a later write has restored its content with another
 * version.
 */
export async function expectedByUndo(table: TableDescription, written: Item, region: Backend | undefined): Promise<Item> {
  const now = isKvTable(table) ? await readItem(table, written, region) : undefined;
  return now !== undefined && isSameContent(table, now, written) ? now : written;
}

/** Has all views show an item as it is now, after a write was refused because it has been changed. */
export async function showNow(table: TableDescription, key: Item, region: Backend | undefined): Promise<void> {
  announce(table, key, await readItem(table, key, region));
}

/** Deletes an item that was read as `before`. False if that is no longer so. */
export async function remove(table: TableDescription, before: Item, region: Backend | undefined): Promise<boolean> {
  if (!(await isAsRead(table, before, region))) return false;
  if ((await attempt(deletion(table, before), region)) === undefined) return false;
  announce(table, before, undefined);
  return true;
}

/** A condition cannot compare all of an item that has very many attributes. So it is compared here; the condition guards the moment between. */
async function isAsRead(table: TableDescription, before: Item, region: Backend | undefined): Promise<boolean> {
  const now = await readItem(table, before, region);
  return now !== undefined && isSameItem(now, before);
}

async function updated(table: TableDescription, before: Item, after: Item, region: Backend | undefined) {
  const write = update(table, before, after);
  if (write === undefined) return 'too large';
  try {
    return (await attempt({ ...write, input: { ...write.input, ReturnValues: 'ALL_NEW' } }, region))?.['Attributes'] as
      | Item
      | undefined;
  } catch (error) {
    // An update counts the names and values that it is told of beside the item itself.
    if (isRefusal(error, 'ValidationException') && /exceeded the maximum/.test(error.message)) return 'too large';
    throw error;
  }
}

/** Carries out a write. Undefined if the table has something else than its condition says. */
async function attempt({ operation, input }: Write, region: Backend | undefined) {
  try {
    return await change(operation, input, region);
  } catch (error) {
    if (isRefusal(error, 'ConditionalCheckFailedException')) return undefined;
    throw error;
  }
}

/** Tells the other views of what an item is now. Somebody else may have deleted it already: then it is what was written. */
function announce<Now extends Item | undefined>(table: TableDescription, written: Item, now: Now): Item {
  changes.value = [{ table: table.TableName, key: keyOf(table, written), item: now }];
  return now ?? written;
}
