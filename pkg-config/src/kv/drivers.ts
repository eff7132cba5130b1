// Drivers for unstorage, Keyv and Better Auth. They import none of them, and never close the store. Their stored keys are permanent.
import { binaryBytes } from '../base/codec/binary.js';
import { callQueues } from './call-queues.js';
import { expect } from './expect.js';
import { checkPrefix, entryOf, exceedsKeyLimit, isWellFormed } from './items.js';
import { checked, TTL_MS_MAX } from './options.js';
import { CLEAR_ITEMS, SCAN_ITEMS, type Store } from './store.js';
import type { Kv } from './types.js';

/**
 * The options of the drivers for unstorage, Keyv and Better Auth. A driver imports nothing from its library, and never closes the
 * store. A TTL of 0 means no expiry, a TTL above 31 years counts as 31 years, and setting a key with a negative TTL deletes it.
 *
 * A driver's `clear()` works like {@link Kv.clear}, on the keys with the driver's prefix.
 */
export interface DriverOptions {
  /**
   * Precedes every key of the driver. With the default prefixes, keys spread over shards, and listing or clearing them scans the
   * table. If it ends in `/`, the keys form a group: listing them reads no others, but they do not spread.
   */
  prefix?: string | undefined;
}

/** For all three libraries, a TTL of 0 means none. */
const expiry = (ttl: number | undefined, unitMs: number) => ({ ttlMs: ttl ? Math.min(ttl * unitMs, TTL_MS_MAX) : undefined });

const fits = (text: string) => isWellFormed(text) && !exceedsKeyLimit(text);
const isStorable = (key: string) => key !== '' && fits(key);

/** A TTL that is computed from a past date is negative. */
const isPast = (ttl: number | undefined) => ttl! < 0;

/** No escaped key contains `%s`. JSON keeps lone surrogates distinct, which UTF-8 does not. */
async function hashedKey(prefix: string, stored: string): Promise<string> {
  const digest = await crypto.subtle.digest('SHA-256', new TextEncoder().encode(JSON.stringify(stored)));
  const hash = `%sha256:${Array.from(new Uint8Array(digest), (byte) => byte.toString(16).padStart(2, '0')).join('')}`;
  // The hash covers the prefix, so one that leaves no room can be omitted.
  return fits(prefix + hash) ? prefix + hash : hash;
}

/** The keys of one driver. Libraries build them from visitors' input, so one that cannot be stored is absent. */
function keySpace(kv: Pick<Kv, 'get' | 'set' | 'delete'>, options: DriverOptions | undefined, defaultPrefix: string) {
  expect(SCAN_ITEMS in Object(kv), 'kv', 'the result of openKv()');
  const { prefix = defaultPrefix } = checked(options, 'prefix');
  checkPrefix(prefix);
  const stored = (key: string) => prefix + `${key}`.replace(/[%/]/g, encodeURIComponent);
  const items = (base = '') => (fits(stored(base)) ? (kv as Store)[SCAN_ITEMS](stored(base)) : []);
  const get = async <Value>(key: string) => (isStorable(stored(key)) ? kv.get<Value>(stored(key)) : undefined);
  const remove = async (key: string) => isStorable(stored(key)) && kv.delete(stored(key));
  return {
    prefix,
    stored,
    items,
    original: (key: string) => key.slice(prefix.length).replace(/%2[5F]/g, decodeURIComponent),
    has: async (key: string) => (await get(key)) !== undefined,
    get,
    async set(key: string, value: unknown, ttl: number | undefined, unitMs: number): Promise<void> {
      if (isPast(ttl)) await remove(key);
      else if (exceedsKeyLimit(stored(key)))
        throw new RangeError("The key exceeds 1,024 bytes, including the driver's prefix. % and / count as three bytes each");
      else await kv.set(stored(key), value, expiry(ttl, unitMs));
    },
    remove,
    async clear(base = ''): Promise<void> {
      if (fits(stored(base))) await (kv as Store)[CLEAR_ITEMS](stored(base));
    },
  };
}

/**
 * Returns a driver for `createStorage({ driver })` of unstorage. `ttl` is in seconds. The default prefix is `unstorage:`. A key that
 * the store rejects, such as a long URL, is absent, and only setting it throws. `setItemRaw()` stores the bytes of an
 * `ArrayBuffer` or of any view, which are read as a `Uint8Array`.
 */
export function unstorageDriver(kv: Pick<Kv, 'get' | 'set' | 'delete'>, options?: DriverOptions) {
  const { items, original, has, get, set, remove, clear } = keySpace(kv, options, 'unstorage:');
  const getItem = async (key: string) => (await get<string>(key)) ?? null;
  const setItem = (key: string, value: unknown, options?: { ttl?: number }) => set(key, value, options?.ttl, 1_000);
  return {
    name: 'snowglobe',
    hasItem: has,
    getItem,
    getItemRaw: getItem as (key: string) => Promise<unknown>,
    setItem,
    setItemRaw: (key: string, value: unknown, options?: { ttl?: number }) =>
      setItem(key, binaryBytes(Object(value)) ?? value, options),
    removeItem: async (key: string): Promise<void> => void (await remove(key)),
    async getKeys(base?: string): Promise<string[]> {
      const keys = [];
      for await (const { sk } of items(base)) keys.push(original(sk));
      return keys;
    },
    clear,
  };
}

/**
 * Returns a store for `new Keyv({ store })`, versions 5 and 6. TTLs are in milliseconds. The default prefix is `keyv:`. A key that the
 * store rejects, such as a long URL, is absent, and only setting it throws.
 *
 * Keyv 5 iterates only the adapters that it knows, so it has no `iterator()` here. Give each of its instances its own `keyvStore()`.
 * With `useKeyPrefix: false`, also pass `namespace: undefined`, or `clear()` misses the keys.
 */
export function keyvStore(kv: Pick<Kv, 'get' | 'set' | 'delete'>, options?: DriverOptions) {
  const { items, original, has, get, set, remove, clear } = keySpace(kv, options, 'keyv:');
  const baseOf = (namespace?: string) => (namespace ? `${namespace}:` : '');
  const store = {
    /** Set by Keyv 5, which also puts it before each key. */
    namespace: undefined as string | undefined,
    /** Part of an adapter's interface in Keyv 5, which searches `url` for the names of databases. */
    opts: { url: '' },
    has,
    get,
    set: (key: string, value: unknown, ttl?: number) => set(key, value, ttl, 1),
    delete: remove,
    clear: async (): Promise<void> => clear(baseOf(store.namespace)),
    async *iterator(namespace?: string): AsyncGenerator<unknown[], void> {
      // Keyv 6 clears a namespace through this iterator, so an unreadable value must throw only when it is used.
      for await (const item of items(baseOf(namespace)))
        yield Object.defineProperty([original(item.sk)], 1, { enumerable: true, get: () => entryOf(item).value });
    },
  };
  return store;
}

/**
 * Returns a `secondaryStorage` for Better Auth. TTLs are in seconds. The default prefix is `auth:`. A key that the store rejects, such
 * as a long URL, is stored under a hash.
 *
 * Rate limits are atomic with `rateLimit: { storage: 'secondary-storage' }`. **Without Better Auth's `database` option, users and
 * accounts are lost at a restart:** see docs/reference/key-value.md#with-unstorage-keyv-or-better-auth.
 */
export function betterAuthStorage(kv: Pick<Kv, 'get' | 'set' | 'delete' | 'take' | 'increment'>, options?: DriverOptions) {
  const { prefix, stored } = keySpace(kv, options, 'auth:');
  const hashing = callQueues();
  /** Rate limits also write under a visitor's path, so a key that cannot be stored is hashed. */
  async function withKey<Result>(given: string, call: (key: string) => Promise<Result>): Promise<Result> {
    const key = stored(given);
    if (isStorable(key)) return call(key);
    // Concurrent digests can finish in any order.
    return hashing.queueOf(key).run(key, async (leaveQueue) => {
      const result = call(await hashedKey(prefix, key));
      leaveQueue();
      return result;
    });
  }
  return {
    get: async (key: string) => (await withKey(key, (key) => kv.get<string>(key))) ?? null,
    set: async (key: string, value: unknown, ttl?: number): Promise<void> => {
      await withKey<unknown>(key, (key) => (isPast(ttl) ? kv.delete(key) : kv.set(key, value, expiry(ttl, 1_000))));
    },
    delete: async (key: string): Promise<void> => void (await withKey(key, (key) => kv.delete(key))),
    getAndDelete: async (key: string) => (await withKey(key, (key) => kv.take<string>(key))) ?? null,
    increment: (key: string, ttl?: number) => withKey(key, (key) => kv.increment(key, expiry(ttl, 1_000))),
  };
}
