// Drivers for unstorage, Keyv and Better Auth. They import none of them, and never close the store. Their stored keys are permanent.
import { expect } from './expect.js';
import { checkPrefix, entryOf } from './items.js';
import { checked, TTL_MS_MAX } from './options.js';
import { SCAN_ITEMS, type Store } from './store.js';
import type { Kv } from './types.js';

export interface DriverOptions {
  /** Precedes every key of the driver. If it ends in `/`, the keys form a group: listing them reads no others, but they do not spread. */
  prefix?: string | undefined;
}

/** Concurrent deletes share a commit. */
const CLEAR_BATCH = 100;

/** For all three libraries, a TTL of 0 means none. */
const expiry = (ttl: number | undefined, unitMs: number) => ({ ttlMs: ttl ? Math.min(ttl * unitMs, TTL_MS_MAX) : undefined });

/** The keys of one driver. */
function keySpace(kv: Kv, options: DriverOptions | undefined, defaultPrefix: string, unitMs: number) {
  expect(SCAN_ITEMS in Object(kv), 'kv', 'the result of openKv()');
  const { prefix = defaultPrefix } = checked(options, 'prefix');
  checkPrefix(prefix);
  const stored = (key: string) => prefix + `${key}`.replace(/[%/]/g, encodeURIComponent);
  const items = (base = '') => (kv as Store)[SCAN_ITEMS](stored(base));
  return {
    stored,
    items,
    original: (key: string) => key.slice(prefix.length).replace(/%2[5F]/g, decodeURIComponent),
    has: async (key: string) => (await kv.get(stored(key))) !== undefined,
    get: async (key: string) => (await kv.get<string>(stored(key))) ?? null,
    async set(key: string, value: unknown, ttl?: number): Promise<void> {
      // A TTL that is computed from a past date is negative.
      await (ttl! < 0 ? kv.delete(stored(key)) : kv.set(stored(key), value, expiry(ttl, unitMs)));
    },
    async remove(key: string): Promise<void> {
      await kv.delete(stored(key));
    },
    async clear(base?: string): Promise<void> {
      const keys: string[] = [];
      const flush = () => Promise.all(keys.splice(0).map((key) => kv.delete(key)));
      for await (const { sk } of items(base)) if (keys.push(sk) === CLEAR_BATCH) await flush();
      await flush();
    },
  };
}

/** Returns a driver for `createStorage({ driver })` of unstorage. `ttl` is in seconds. The default prefix is `unstorage:`. */
export function unstorageDriver(kv: Kv, options?: DriverOptions) {
  const { items, original, has, get, set, remove, clear } = keySpace(kv, options, 'unstorage:', 1_000);
  const setItem = (key: string, value: unknown, options?: { ttl?: number }) => set(key, value, options?.ttl);
  return {
    name: 'snowglobe',
    hasItem: has,
    getItem: get,
    getItemRaw: get as (key: string) => Promise<unknown>,
    setItem,
    setItemRaw: setItem,
    removeItem: remove,
    async getKeys(base?: string): Promise<string[]> {
      const keys = [];
      for await (const { sk } of items(base)) keys.push(original(sk));
      return keys;
    },
    clear,
  };
}

/** Returns a store for `new Keyv({ store })`, versions 5 and 6. TTLs are in milliseconds. The default prefix is `keyv:`. */
export function keyvStore(kv: Kv, options?: DriverOptions) {
  const { stored, items, original, has, set, clear } = keySpace(kv, options, 'keyv:', 1);
  const baseOf = (namespace?: string) => (namespace ? `${namespace}:` : '');
  const store = {
    /** Set by Keyv 5, which also puts it before each key. */
    namespace: undefined as string | undefined,
    has,
    get: async <Value>(key: string) => kv.get<Value>(stored(key)),
    set,
    delete: async (key: string) => kv.delete(stored(key)),
    clear: async (): Promise<void> => clear(baseOf(store.namespace)),
    async *iterator(namespace?: string): AsyncGenerator<unknown[], void> {
      // Keyv 6 clears a namespace through this iterator, so an unreadable value must throw only when it is used.
      for await (const item of items(baseOf(namespace)))
        yield Object.defineProperty([original(item.sk)], 1, { enumerable: true, get: () => entryOf(item).value });
    },
  };
  return store;
}

/** Returns a `secondaryStorage` for Better Auth. TTLs are in seconds. The default prefix is `auth:`. */
export function betterAuthStorage(kv: Kv, options?: DriverOptions) {
  const { stored, get, set, remove } = keySpace(kv, options, 'auth:', 1_000);
  return {
    get,
    set,
    delete: remove,
    getAndDelete: async (key: string) => (await kv.take<string>(stored(key))) ?? null,
    increment: (key: string, ttl?: number) => kv.increment(stored(key), expiry(ttl, 1_000)),
  };
}
