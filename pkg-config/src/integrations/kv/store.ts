// The methods of a key-value store.

import { outsideKvContext } from '../../base/kv-context.js';
import { type Address, callGuard } from './call-guard.js';
import { clientAddress, type Opener } from './connection.js';
import { expect } from './expect.js';
import { increment } from './increment.js';
import { checkPrefix, entryOf, expiryAfter, groupOf, type Item, isLive, itemKey, liveEntry, valueAttribute } from './items.js';
import { checked, expectNoCondition } from './options.js';
import { read, remove, write } from './requests.js';
import { retryLocks } from './retry-locks.js';
import { kvTable } from './table.js';
import { type TableClient, tableClient } from './table-client.js';
import { transaction } from './transaction.js';
import type { ConditionOptions, ExpiryOptions, Kv, KvOptions, ListOptions } from './types.js';
import { update } from './update.js';

/** The least `Limit` after the first page, so that a short list passes expired items in few requests. */
const LATER_PAGE_ITEMS = 100;
/** `Limit` is a 32-bit integer. No page holds this many items. */
const PAGE_ITEMS_MAX = 1_000_000;

/** The method by which drivers list items without decoding them. */
export const SCAN_ITEMS = Symbol.for('snowglobe.kv');
export type Store = Kv & { [SCAN_ITEMS](prefix: string): AsyncIterable<Item> };

const expectFunction = (name: string, value: unknown) => expect(typeof value === 'function', name, 'a function');

/** @param order the options of `list()`, which requires a group */
async function* iterate<Result>(client: TableClient, prefix: string, convert: (item: Item) => Result, order?: ListOptions) {
  checkPrefix(prefix);
  const group = groupOf(prefix);
  let { after, reverse, limit: remaining = Infinity } = checked(order, 'after', 'reverse', 'limit');
  expect(!order || group !== undefined, 'prefix', "in a group, such as 'users/': use a slash, or scan() the whole store");
  expect(after?.startsWith(prefix) ?? true, 'after', 'a key with the prefix');
  const hasPrefix = 'begins_with(sk, :prefix)';
  const selection = prefix && {
    ...(group
      ? { KeyConditionExpression: `pk = :group AND ${hasPrefix}`, ScanIndexForward: !reverse }
      : { FilterExpression: hasPrefix }),
    ExpressionAttributeValues: { ':prefix': prefix, ...(group && { ':group': group }) },
  };
  let ExclusiveStartKey = after ? itemKey(after) : undefined;
  let Limit = remaining;
  client.check();
  const earlier = client.pending(prefix);
  if (earlier.length > 0) await Promise.all(earlier);
  do {
    // No key precedes the prefix, and DynamoDB rejects a start key that leaves an empty range.
    if (reverse && ExclusiveStartKey?.sk === prefix) return client.check();
    const position = { ...(ExclusiveStartKey && { ExclusiveStartKey }), ...(Limit < PAGE_ITEMS_MAX && { Limit }) };
    const request = (input: object) => client.send(group ? 'query' : 'scan', input);
    const page = (await outsideKvContext(request, { ...selection, ...position, ConsistentRead: true }))!;
    for (const item of page.Items!) {
      // No key addresses an item in the wrong partition.
      if (!isLive(item) || item.pk !== (group ?? groupOf(item.sk) ?? item.sk)) continue;
      yield convert(item);
      if (--remaining === 0) return;
    }
    ExclusiveStartKey = page.LastEvaluatedKey;
    Limit = Math.max(remaining, LATER_PAGE_ITEMS);
  } while (ExclusiveStartKey);
}

/** @param database identifies the database of a source that is no client */
export function openStore(
  source: unknown,
  options: KvOptions | undefined,
  open: Opener,
  ClosedError: new () => Error,
  database?: Address,
): Kv {
  const { table = kvTable.TableName } = checked(options, 'table');
  const client = tableClient(table, () => open(source, table), ClosedError);
  const lock = retryLocks();
  let address: Address | undefined;
  const guard = callGuard(() => (address ??= [table, ...(database ?? clientAddress(source))]));
  // A stack trace has ten frames, so a further function between a method and its request would hide the caller.
  const store: Store = {
    async get(key) {
      guard.check('get', 'read');
      const Key = itemKey(key);
      return liveEntry<never>(await client.enqueue(Key, 'read', () => read(client, Key)))?.value;
    },
    async entry(key) {
      guard.check('entry', 'read');
      const Key = itemKey(key);
      return liveEntry(await client.enqueue(Key, 'read', () => read(client, Key)));
    },
    async set(key: string, value: unknown, options?: ExpiryOptions & ConditionOptions) {
      guard.check('set', 'write');
      const { ttlMs, ifVersion } = checked(options, 'ttlMs', 'ifVersion');
      const Key = itemKey(key);
      const attribute = valueAttribute(value);
      return client.enqueue(Key, 'write', () =>
        write(client, Key, attribute, expiryAfter(ttlMs), ifVersion),
      ) as Promise<string>;
    },
    async delete(key, options) {
      guard.check('delete', 'write');
      const { ifVersion } = checked(options, 'ifVersion');
      const Key = itemKey(key);
      return isLive(await client.enqueue(Key, 'write', () => remove(client, Key, ifVersion)));
    },
    async take(key, options?: unknown) {
      guard.check('take', 'write');
      // Other arguments are ignored, as from `keys.map(kv.take)`.
      expectNoCondition(options, 'use delete() for a condition');
      const Key = itemKey(key);
      return liveEntry<never>(await client.enqueue(Key, 'write', () => remove(client, Key)))?.value;
    },
    async increment(key, options) {
      guard.check('increment', 'write');
      const { by = 1, ttlMs } = checked(options, 'by', 'ttlMs');
      return increment(client, itemKey(key), by, ttlMs);
    },
    async update(key, fn, options) {
      guard.check('update', 'write');
      const Key = itemKey(key);
      const { ttlMs } = checked(options, 'ttlMs');
      expectFunction('fn', fn);
      return update(client, Key, (value) => guard.run('update', fn, value as never), ttlMs);
    },
    async transaction(fn, options?: unknown) {
      const isInUpdate = guard.check('transaction', 'read');
      expectFunction('fn', fn);
      expect(options === undefined, 'options', 'omitted');
      return transaction(client, lock, (tx) => guard.run('transaction', fn, tx), isInUpdate);
    },
    list: (prefix, options = {}) => iterate(client, prefix, entryOf<never>, options),
    async *scan(prefix = '', options?: unknown) {
      expect(options === undefined, 'options', 'omitted: use list(), or break out of the loop');
      yield* iterate(client, prefix, entryOf<never>);
    },
    watch(key, handler, onError) {
      expectFunction('handler', handler);
      if (onError === undefined) client.check();
      else expectFunction('onError', onError);
      return client.watch(itemKey(key), handler, onError);
    },
    close: () => client.close(),
    [SCAN_ITEMS]: (prefix) => iterate(client, prefix, (item) => item),
  };
  return store;
}
