// The requests that read, write and remove one item.
import { versionCondition } from './expressions.js';
import { type Item, type ItemKey, newItem } from './items.js';
import type { TableClient } from './table-client.js';

const sendRead = (client: TableClient, Key: ItemKey) =>
  client.send('get', { Key, ConsistentRead: true }) as Promise<{ Item?: Item }>;

export const read = async (client: TableClient, Key: ItemKey) => (await sendRead(client, Key)).Item;

/** Reads after the earlier calls on the key, and returns the response. */
export const enqueueRead = (client: TableClient, Key: ItemKey) => client.enqueue(Key, 'read', () => sendRead(client, Key));

/**
 * Returns the new version, or `undefined` if the condition fails.
 *
 * @param attribute a result of `valueAttribute()`
 */
export async function write(
  client: TableClient,
  Key: ItemKey,
  attribute: object,
  expiresMs?: number,
  ifVersion?: string | null,
) {
  const Item = newItem(Key, attribute, expiresMs);
  const { version } = Item;
  return (await client.send('put', { Item, ...versionCondition(ifVersion, version) })) && version;
}

export const remove = async (client: TableClient, Key: ItemKey, ifVersion?: string | null) =>
  (await client.send('delete', { Key, ReturnValues: 'ALL_OLD', ...versionCondition(ifVersion) }))?.Attributes;
