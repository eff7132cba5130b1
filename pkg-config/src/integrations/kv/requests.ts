// The requests that read, write and remove one item.
import { conditional } from './expressions.js';
import { type ItemKey, newItem } from './items.js';
import { isPaced } from './large-writes.js';
import type { TableClient } from './table-client.js';

export const read = async (client: TableClient, Key: ItemKey) =>
  (await client.send('get', { TableName: client.TableName, Key, ConsistentRead: true }))!.Item;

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
  const { TableName } = client;
  // A paced write builds its condition when it is sent, because that has the time.
  const sent = isPaced(Item)
    ? client.pace(() => client.send('put', conditional({ TableName, Item }, ifVersion, version)))
    : client.send('put', conditional({ TableName, Item }, ifVersion, version));
  return (await sent) && version;
}

export const remove = async (client: TableClient, Key: ItemKey, ifVersion?: string | null) =>
  (await client.send('delete', conditional({ TableName: client.TableName, Key, ReturnValues: 'ALL_OLD' }, ifVersion)))
    ?.Attributes;
