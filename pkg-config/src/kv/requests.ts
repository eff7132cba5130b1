// The requests that read, write and remove one item.
import { conditional, ifLive } from './expressions.js';
import { type ItemKey, newItem } from './items.js';
import { isPaced } from './large-writes.js';
import type { TableClient } from './table-client.js';

export const read = (client: TableClient, Key: ItemKey) =>
  client.send('get', { TableName: client.TableName, Key, ConsistentRead: true }, ({ Item }) => Item);

/**
 * Returns the new version, or `undefined` if the condition fails.
 *
 * @param attribute a result of `valueAttribute()`
 */
export function write(client: TableClient, Key: ItemKey, attribute: object, expiresMs?: number, ifVersion?: string | null) {
  const Item = newItem(Key, attribute, expiresMs);
  const { version } = Item;
  const { TableName } = client;
  // A paced write builds its condition when it is sent, because that has the time.
  const input = () => conditional({ TableName, Item }, ifVersion, version);
  const result = () => version;
  return isPaced(Item) ? client.pace(() => client.send('put', input(), result)) : client.send('put', input(), result);
}

export const take = (client: TableClient, Key: ItemKey) =>
  client.send('delete', { TableName: client.TableName, Key, ReturnValues: 'ALL_OLD' }, ({ Attributes }) => Attributes);

/** Resolves to `true` if it has removed a live item. The condition shows that, because the old item can have megabytes. */
export function remove(client: TableClient, Key: ItemKey, ifVersion?: string | null): Promise<boolean | undefined> {
  const input = { TableName: client.TableName, Key };
  const wasLive = () => ifVersion !== null;
  if (ifVersion !== undefined) return client.send('delete', conditional(input, ifVersion), wasLive);
  // Later calls may overtake the removal of an expired item, which counts as absent. If that fails, TTL deletes it.
  return client.send('delete', ifLive(input), wasLive, ({ Item }) => Item && remove(client, Key, null).catch(() => false));
}
