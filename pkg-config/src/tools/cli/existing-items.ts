// Compares the items of an import or a copy with those that the table already has.
import type { Item } from '../../base/formats/item.js';
import { differingNames, keyId } from '../../base/formats/item-equality.js';
import type { TableKeys } from '../../base/formats/reader.js';
import { groupOf, newVersion } from '../../kv/items.js';
import { kvTable } from '../../kv/table.js';
import { backOff, type Client, type Document } from './client.js';

export const keyOf = ({ keys }: TableKeys, item: Item): Item => Object.fromEntries(keys.map((name) => [name, item[name]!]));

/** The table's first items, and whether it has none. */
export async function sampleTable(client: Client, TableName: string, Limit: number) {
  const { Items, LastEvaluatedKey } = await client.call('Scan', { TableName, Limit, ConsistentRead: true });
  const items = Items as Item[];
  return { items, isEmpty: items.length === 0 && LastEvaluatedKey === undefined };
}

/** The stored item for each of up to 100 items with distinct keys. */
export async function readStored(client: Client, table: TableKeys, items: readonly Item[]): Promise<(Item | undefined)[]> {
  const stored = new Map<string, Item>();
  let RequestItems: Document = { [table.name!]: { Keys: items.map((item) => keyOf(table, item)), ConsistentRead: true } };
  for (let attempt = 1; ; attempt += 1) {
    const { Responses, UnprocessedKeys = {} } = await client.call('BatchGetItem', { RequestItems });
    for (const item of (Responses as Record<string, Item[]>)[table.name!] ?? []) stored.set(keyId(table.keys, item), item);
    RequestItems = UnprocessedKeys as Document;
    if (Object.keys(RequestItems).length === 0) break;
    await backOff(attempt);
  }
  return stored.size === 0 ? [] : items.map((item) => stored.get(keyId(table.keys, item)));
}

/** The versions that the store writes, and those of releases up to 0.8.0. */
const KV_VERSION = /^(?:[\w-]{16}|[\da-z]{3,7}(?:-[\da-z]{3,7}){2})$/;

/** A store's table may have any name. Under another than the default, only the layout of the item shows it. */
function isKvItem({ name, keys }: TableKeys, item: Item): boolean {
  if (keys[0] !== 'pk' || keys[1] !== 'sk') return false;
  if (name === kvTable.TableName) return true;
  const key = item['sk']?.['S'];
  return (
    typeof key === 'string' &&
    item['pk']?.['S'] === (groupOf(key) ?? key) &&
    'val' in item !== 'doc' in item &&
    KV_VERSION.test(String(item['version']?.['S']))
  );
}

/** With its old version, an edited item of a key-value store could be overwritten by a conditional write that has not seen the edit. */
export function withNewVersion(table: TableKeys, item: Item): Item {
  return isKvItem(table, item) ? { ...item, version: { S: newVersion() } } : item;
}

/** The attributes in which an item differs from the stored one, apart from the version of a key-value store. */
export function differences(table: TableKeys, item: Item, stored: Item): string[] {
  return differingNames(item, stored).filter((name) => name !== 'version' || !isKvItem(table, stored));
}
