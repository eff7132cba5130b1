// The methods of a key-value store.

import type { Opener } from './connection.js';
import { expect } from './expect.js';
import { addition, subtraction, versionCondition } from './expressions.js';
import {
  checkPrefix,
  entryOf,
  expiryAttributes,
  groupOf,
  type Item,
  type ItemKey,
  isCount,
  isLive,
  itemKey,
  liveEntry,
  newVersion,
  valueAttribute,
} from './items.js';
import { checked } from './options.js';
import { kvTable } from './table.js';
import { type TableClient, tableClient } from './table-client.js';
import type { ConditionOptions, ExpiryOptions, Kv, KvOptions, ListOptions } from './types.js';

/** Retries continue under fake timers. Importing host-timers.ts would exceed the size limit of the client entry. */
const hostTimeout = setTimeout;
const UPDATE_ATTEMPTS = 50;
const BACKOFF_MS_MAX = 480;
/** The least `Limit` after the first page, so that a short list passes expired items in few requests. */
const LATER_PAGE_ITEMS = 100;
/** `Limit` is a 32-bit integer. No page holds this many items. */
const PAGE_ITEMS_MAX = 1_000_000;

/** The method by which drivers list items without decoding them. */
export const SCAN_ITEMS = Symbol.for('snowglobe.kv');
export type Store = Kv & { [SCAN_ITEMS](prefix: string): AsyncIterable<Item> };

/** Every attempt of an `update()` conflicted with another write. It stored nothing. */
export class KvConflictError extends Error {
  override readonly name = 'KvConflictError';
}

const expiryAfter = (ttlMs: number | undefined) => ttlMs && Date.now() + Math.ceil(ttlMs);

const expectFunction = (name: string, value: unknown) => expect(typeof value === 'function', name, 'a function');

const read = async (client: TableClient, Key: ItemKey) => (await client.send('get', { Key, ConsistentRead: true }))!.Item;

/** Returns the new version, or `undefined` if the condition fails. */
async function write(client: TableClient, Key: ItemKey, value: unknown, expiresMs?: number, ifVersion?: string | null) {
  const version = newVersion();
  const Item = { ...Key, ...valueAttribute(value), version, ...(expiresMs && expiryAttributes(expiresMs)) };
  return (await client.send('put', { Item, ...versionCondition(ifVersion, version) })) && version;
}

const remove = async (client: TableClient, Key: ItemKey, ifVersion?: string | null) =>
  (await client.send('delete', { Key, ReturnValues: 'ALL_OLD', ...versionCondition(ifVersion) }))?.Attributes;

/** Needs no backoff or limit: it repeats only if the key was created, replaced or removed meanwhile, or expired. */
async function increment(client: TableClient, Key: ItemKey, by: number, ttlMs: number | undefined): Promise<number> {
  const own = newVersion();
  for (let exists = false; ; ) {
    const added = await client.send('update', { Key, ...addition(by, own, !exists, exists ? undefined : expiryAfter(ttlMs)) });
    try {
      if (added) return entryOf<number>(added.Attributes!).value;
    } catch (error) {
      // A condition cannot tell a hand-written fraction from an integer.
      await client.send('update', { Key, ...subtraction(by, own) });
      throw error;
    }
    const item = await read(client, Key);
    // The AWS SDK resent the update.
    if (item?.version === own) return entryOf<number>(item).value;
    const entry = liveEntry(item);
    const count = entry ? entry.value : 0;
    if (!isCount(count)) throw new TypeError(`Cannot increment the key '${Key.sk}': the value is not a safe integer`);
    if (!isCount(count + by)) throw new RangeError(`Cannot increment the key '${Key.sk}': the result is not a safe integer`);
    exists = entry !== undefined && item!.val !== undefined;
    if (exists) continue;
    const expiresMs = entry ? entry.expiresMs : expiryAfter(ttlMs);
    if (await write(client, Key, count + by, expiresMs, entry?.version ?? null)) return count + by;
  }
}

/** @param order the options of `list()`, which requires a group */
async function* iterate<Result>(client: TableClient, prefix: string, convert: (item: Item) => Result, order?: ListOptions) {
  checkPrefix(prefix);
  const group = groupOf(prefix);
  let { after, reverse, limit: remaining = Infinity } = checked(order, 'after', 'reverse', 'limit');
  expect(!order || group !== undefined, 'prefix', "in a group, such as 'users/': use scan() for other keys");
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
  do {
    // No key precedes the prefix, and DynamoDB rejects a start key that leaves an empty range.
    if (reverse && ExclusiveStartKey?.sk === prefix) return client.check();
    const position = { ...(ExclusiveStartKey && { ExclusiveStartKey }), ...(Limit < PAGE_ITEMS_MAX && { Limit }) };
    const page = (await client.send(group ? 'query' : 'scan', { ...selection, ...position, ConsistentRead: true }))!;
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

export function openStore(source: unknown, options: KvOptions | undefined, open: Opener, ClosedError: new () => Error): Kv {
  const { table = kvTable.TableName } = checked(options, 'table');
  const client = tableClient(table, () => open(source, table), ClosedError);
  const store: Store = {
    get: async (key) => liveEntry<never>(await read(client, itemKey(key)))?.value,
    entry: async (key) => liveEntry(await read(client, itemKey(key))),
    async set(key: string, value: unknown, options?: ExpiryOptions & ConditionOptions) {
      const { ttlMs, ifVersion } = checked(options, 'ttlMs', 'ifVersion');
      return write(client, itemKey(key), value, expiryAfter(ttlMs), ifVersion) as Promise<string>;
    },
    delete: async (key, options) => isLive(await remove(client, itemKey(key), checked(options, 'ifVersion').ifVersion)),
    take: async (key) => liveEntry<never>(await remove(client, itemKey(key)))?.value,
    async increment(key, options) {
      const { by = 1, ttlMs } = checked(options, 'by', 'ttlMs');
      return increment(client, itemKey(key), by, ttlMs);
    },
    async update(key, fn, options) {
      const Key = itemKey(key);
      const { ttlMs } = checked(options, 'ttlMs');
      expectFunction('fn', fn);
      for (let attempt = 0; attempt < UPDATE_ATTEMPTS; attempt++) {
        if (attempt > 0)
          await new Promise((resolve) => hostTimeout(resolve, Math.random() * Math.min(4 ** attempt, BACKOFF_MS_MAX)));
        const entry = liveEntry<never>(await read(client, Key));
        const value = await fn(entry?.value);
        if (await write(client, Key, value, expiryAfter(ttlMs) ?? entry?.expiresMs, entry?.version ?? null)) return value;
      }
      throw new KvConflictError(`Cannot update the key '${key}': ${UPDATE_ATTEMPTS} attempts conflicted`);
    },
    list: (prefix, options = {}) => iterate(client, prefix, entryOf<never>, options),
    async *scan(prefix = '', options?: unknown) {
      expect(options === undefined, 'options', 'undefined');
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
