import { delay } from '../../base/host-timers.js';
import { StorageError, storageError } from '../../base/storage-error.js';
import { setTraits } from '../../database/owner/storage-traits.js';
import type { StorageAdapter, StorageOperation } from '../../database/storage/adapter.js';
import { lastKeyReaders } from '../../database/storage/last-key.js';

type KvKey = readonly string[];

interface KvAtomic {
  set(key: KvKey, value: unknown): KvAtomic;
  delete(key: KvKey): KvAtomic;
  check?(check: { key: KvKey; versionstamp: null }): KvAtomic;
  commit(): Promise<{ ok: boolean }>;
}

/** The part of `Deno.Kv` that is used here; no Deno types are needed to compile. */
export interface DenoKvLike {
  get(key: KvKey): Promise<{ value: unknown }>;
  set(key: KvKey, value: unknown): Promise<unknown>;
  delete(key: KvKey): Promise<void>;
  list(selector: { start: KvKey; end: KvKey }): AsyncIterable<{ key: readonly unknown[] }>;
  atomic(): KvAtomic;
}

const NAMESPACE = 'snowglobe';
/** The store as errors name it. */
const STORE = 'Deno KV';
/** Deno KV's limit is 65,536 bytes for the encoded value; the encoding adds a few. */
const MAX_VALUE_BYTES = 60 * 1024;

/** Deno KV's limit is 2,048 bytes for the encoded key: 11 are the namespace, 2 mark the text behind it. */
const MAX_KEY_BYTES = 2_035;

/** @throws StorageError for a key that is too long: its user knows the name of the database only */
function kvKey(key: string): KvKey {
  const { length } = new TextEncoder().encode(key);
  if (length <= MAX_KEY_BYTES) return [NAMESPACE, key];
  const sentence = `the database name is too long for Deno KV: it produces a key of ${length} bytes, and the limit is ${MAX_KEY_BYTES}`;
  throw new StorageError('failed', sentence);
}

/** A test double may ignore these options, and the end of the range. */
const LAST_ONLY = { reverse: true, limit: 1 };

/** With a pause of about 10 ms between them. */
const LOCKED_ATTEMPTS_MAX = 500;

/** A local KV file is a SQLite database. While another process writes to it, a call may fail at once, without any effect. */
async function call<Result>(work: () => Promise<Result>): Promise<Result> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await work();
    } catch (error) {
      if (String(error).includes('database or disk is full'))
        throw new StorageError('full', `${STORE} is full`, { cause: error });
      if (attempt === LOCKED_ATTEMPTS_MAX || !String(error).includes('database is locked')) throw storageError(STORE, error);
      await delay(Math.random() * Math.min(attempt, 20));
    }
  }
}

/** Storage adapter for Deno KV: `new DenoKvStorage(await Deno.openKv())`. Any number of instances can share it. */
export class DenoKvStorage implements StorageAdapter {
  readonly maxValueBytes = MAX_VALUE_BYTES;
  readonly #kv: DenoKvLike;

  /** @throws TypeError if `kv` is not an open Deno KV database */
  constructor(kv: DenoKvLike) {
    if (typeof (kv as DenoKvLike | undefined)?.list !== 'function') {
      throw new TypeError('DenoKvStorage expects the result of `await Deno.openKv()`');
    }
    this.#kv = kv;
    setTraits(this, { productName: 'Deno KV' });
    // A subclass may change the keys.
    if (this.list === DenoKvStorage.prototype.list)
      lastKeyReaders.set(this, (prefix, before) =>
        call(() => this.#keys(prefix, before, LAST_ONLY)).then((keys) => keys.sort().at(-1)),
      );
  }

  async get(key: string): Promise<Uint8Array | undefined> {
    const { value } = await call(() => this.#kv.get(kvKey(key)));
    return value instanceof Uint8Array ? value : undefined;
  }

  async put(key: string, value: Uint8Array): Promise<void> {
    await call(() => this.#kv.set(kvKey(key), value));
  }

  async create(key: string, value: Uint8Array): Promise<boolean> {
    const atomic = this.#kv.atomic().check!({ key: kvKey(key), versionstamp: null }).set(kvKey(key), value);
    return (await call(() => atomic.commit())).ok;
  }

  async delete(key: string): Promise<void> {
    await call(() => this.#kv.delete(kvKey(key)));
  }

  list(prefix: string): Promise<string[]> {
    return call(() => this.#keys(prefix));
  }

  async #keys(prefix: string, before?: string, ...options: [] | [object]): Promise<string[]> {
    const keys: string[] = [];
    // U+10FFFF sorts after every key this project writes.
    const selector = { start: kvKey(prefix), end: [NAMESPACE, before ?? `${prefix}\u{10ffff}`] };
    const kv: { list(selector: object, options?: object): ReturnType<DenoKvLike['list']> } = this.#kv;
    for await (const entry of kv.list(selector, ...options)) keys.push(String(entry.key[1]));
    return before === undefined ? keys : keys.filter((key) => key < before);
  }

  async batch(operations: readonly StorageOperation[]): Promise<void> {
    let atomic = this.#kv.atomic();
    for (const { key, value } of operations) {
      atomic = value === undefined ? atomic.delete(kvKey(key)) : atomic.set(kvKey(key), value);
    }
    const { ok } = await call(() => atomic.commit());
    if (!ok) throw new StorageError('failed', 'Deno KV did not commit the batch');
  }
}
