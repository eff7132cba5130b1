// Reads the items that the table of an import or a copy already has.
import type { Item } from '../../base/formats/item.js';
import { keyId } from '../../base/formats/item-equality.js';
import type { TableKeys } from '../../base/formats/reader.js';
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
