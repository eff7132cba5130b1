// Writes one item in place of another, only if nobody else has written it meanwhile.
import { type Backend, type Item, isRefusal } from '../../../backend/backend.js';
import { formatJson } from '../../../backend/json.js';
import { differences, isSameItem } from '../../../data/changes.js';
import { versioned } from '../../../data/kv.js';
import { keyFirst, keyOf, type TableDescription } from '../../../data/table.js';
import { creation, deletion, replacement, update, type Write } from '../../../data/writes.js';
import { changes } from '../../../state/changes.js';
import { call } from '../../../state/requests.js';
import type { Writer } from '../../../state/writer.js';

/** An item as it is now, with all its attributes; undefined if there is none. */
export async function readItem(table: TableDescription, key: Item, region: Backend | undefined): Promise<Item | undefined> {
  const input = { TableName: table.TableName, Key: keyOf(table, key), ConsistentRead: true };
  const item = (await call('GetItem', input, region))['Item'] as Item | undefined;
  return item && keyFirst(table, item);
}

/** Makes an item. Undefined if there is one with its key, which then stays as it is. */
export async function create(writer: Writer, table: TableDescription, wanted: Item): Promise<Item | undefined> {
  const item = versioned(table, wanted);
  return (await attempt(writer, creation(table, item))) && readBack(writer, table, item);
}

/** Makes `wanted` of `before`. Undefined if that is no longer as it was where they differ. */
export async function rewrite(writer: Writer, table: TableDescription, before: Item, wanted: Item): Promise<Item | undefined> {
  const after = versioned(table, wanted);
  const written = await updated(writer, update(table, before, after));
  if (written !== 'too large') return written && announce(table, after, keyFirst(table, written));
  if (!(await isAsRead(table, before, writer.region)) || !(await overwrite(writer, table, before, after))) return undefined;
  return readBack(writer, table, after);
}

/** Has all views show an item as it is now, after a write was refused because it has been changed. */
export async function showNow(table: TableDescription, key: Item, region: Backend | undefined): Promise<void> {
  announce(table, key, await readItem(table, key, region));
}

/** Deletes an item that was read as `before`. False if that is no longer so. */
export async function remove(writer: Writer, table: TableDescription, before: Item): Promise<boolean> {
  if (!(await isAsRead(table, before, writer.region)) || !(await overwrite(writer, table, before, undefined))) return false;
  announce(table, before, undefined);
  return true;
}

/** Replaces an item that has just been read as `before`. Undefined stands for no item. False if it has changed. No view is notified. */
export async function swap(
  writer: Writer,
  table: TableDescription,
  before: Item | undefined,
  after: Item | undefined,
): Promise<boolean> {
  if (before === undefined) return after === undefined || (await attempt(writer, creation(table, after))) !== undefined;
  // An update is preferred, because it keeps an attribute that was added since the read.
  const written = after === undefined ? 'too large' : await updated(writer, update(table, before, after, true));
  return written === 'too large' ? overwrite(writer, table, before, after) : written !== undefined;
}

/**
 * Replaces or deletes a whole item. No condition can detect an attribute that was added since the read, so this compares what it has
 * overwritten, and puts that back if it differs.
 */
async function overwrite(writer: Writer, table: TableDescription, before: Item, after: Item | undefined): Promise<boolean> {
  const write = after === undefined ? deletion(table, before) : replacement(table, before, after);
  const old = (await attempt(writer, write, 'ALL_OLD'))?.['Attributes'] as Item | undefined;
  if (old === undefined || isSameItem(old, before)) return old !== undefined;
  if (await swap(writer, table, after, old).catch(() => false)) return false;
  const lost = formatJson(differences(before, old).map(({ path, wanted }) => ({ [path.join('.')]: wanted ?? null })));
  throw new Error(`A concurrent write was overwritten, and could not be restored. It had set ${lost}`);
}

/** A condition cannot compare all of an item that has very many attributes. So it is compared here; the condition guards the moment between. */
async function isAsRead(table: TableDescription, before: Item, region: Backend | undefined): Promise<boolean> {
  const now = await readItem(table, before, region);
  return now !== undefined && isSameItem(now, before);
}

async function updated(writer: Writer, write: Write | undefined) {
  if (write === undefined) return 'too large';
  try {
    return (await attempt(writer, write, 'ALL_NEW'))?.['Attributes'] as Item | undefined;
  } catch (error) {
    // An update counts the names and values that it is told of beside the item itself.
    if (isRefusal(error, 'ValidationException') && /exceeded the maximum/.test(error.message)) return 'too large';
    throw error;
  }
}

/** Carries out a write. Undefined if the table has something else than its condition says. */
async function attempt(writer: Writer, { operation, input }: Write, ReturnValues?: 'ALL_OLD' | 'ALL_NEW') {
  try {
    return await writer.change(operation, { ...input, ...(ReturnValues && { ReturnValues }) });
  } catch (error) {
    if (isRefusal(error, 'ConditionalCheckFailedException')) return undefined;
    throw error;
  }
}

/** Returns a written item in the table's own notation. It never includes a later write, which an undo would take for the console's. */
async function readBack({ region }: Writer, table: TableDescription, written: Item): Promise<Item> {
  const now = announce(table, written, await readItem(table, written, region).catch(() => written));
  return isSameItem(now, written) ? now : written;
}

/** Tells the other views of what an item is now. Somebody else may have deleted it already: then it is what was written. */
function announce<Now extends Item | undefined>(table: TableDescription, written: Item, now: Now): Item {
  changes.value = [{ table: table.TableName, key: keyOf(table, written), item: now }];
  return now ?? written;
}
