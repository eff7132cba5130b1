import { expect } from '../../base/checks.js';
import { fromStore, storageError } from '../../base/storage-error.js';
import { isWorkerd } from '../../base/workerd.js';
import { setTraits } from '../../database/owner/storage-traits.js';
import type { StorageAdapter, StorageOperation } from '../../database/storage/adapter.js';
import { GROWING_BYTES_MAX, GrowingValue } from '../../database/storage/growing-value.js';
import { ownBytes } from '../../database/storage/own-bytes.js';
import { LIMIT_BYTES, withSpace } from './durable-object-space.js';
import { markLayout, migrateLayout } from './layout-migration.js';
import { meansNoSqlite } from './no-sqlite.js';
import { STORE, type ValueTable, valueTableOf } from './value-table.js';

/** The part of a transaction of `ctx.storage` that is used here. */
export interface DurableObjectTransactionLike {
  put(key: string, value: unknown): Promise<void>;
  delete(key: string): Promise<boolean>;
}

/** The part of a Durable Object's `ctx.storage` that is used here; no Cloudflare types are needed to compile. */
export interface DurableObjectStorageLike extends DurableObjectTransactionLike {
  get(key: string): Promise<unknown>;
  list(options: { prefix: string; startAfter?: string; limit?: number }): Promise<Map<string, unknown>>;
  transaction<T>(closure: (transaction: DurableObjectTransactionLike) => Promise<T>): Promise<T>;
  /** Stand-ins for tests may lack it. */
  sync?(): Promise<void>;
  /** The synchronous API. Its methods throw in objects without SQLite. */
  readonly kv?: { get(key: string): unknown; put?(key: string, value: unknown): void };
}

/** Values of the key-value API may take 128 KiB; the rest is room for the envelope they are stored in. */
const MAX_VALUE_BYTES = 127 * 1024;

const NOTHING = new Uint8Array(0);

/** Listing keys brings their values along, and an object has 128 MB for everything: so many at a time. */
const LISTED_MAX = 64;

/** The host's limit for one call. */
const DELETED_MAX = 128;

const hostStorages = new WeakMap<DurableObjectStorage, DurableObjectStorageLike>();
/** Whether an object has the synchronous API. */
const isSynchronous = new WeakMap<DurableObjectStorageLike, boolean>();

/** Counts the calls that can remove stored values. */
export interface Removals {
  running: number;
  ended: number;
  /** Called once when none is running. */
  readonly waiters: (() => void)[];
  /** The method before the application could replace it. */
  readonly put: unknown;
}

/** Only a `SnowglobeObject` sees its `ctx.storage` early enough to count them. */
export const watchedRemovals = new WeakMap<DurableObjectStorageLike, Removals>();

/** The `ctx.storage` of an adapter. */
export const hostStorageOf = (storage: DurableObjectStorage): DurableObjectStorageLike => hostStorages.get(storage)!;

/** Reads a value synchronously. Returns undefined if it is missing, or cannot be read in this way. */
export function peek(storage: DurableObjectStorage, key: string): Uint8Array | undefined {
  const host = hostStorageOf(storage);
  if (isSynchronous.get(host) === false) return undefined;
  try {
    const value = valueTableOf(host).get(key) ?? host.kv?.get(key);
    isSynchronous.set(host, true);
    return value instanceof Uint8Array ? value : undefined;
  } catch (error) {
    if (meansNoSqlite(error)) isSynchronous.set(host, false);
    return undefined;
  }
}

/** Like {@link peek}, for part of a value. It does not bypass a `get()` that the application has replaced. */
export const peekRange = (
  storage: DurableObjectStorage,
  key: string,
  offset: number,
  length: number,
): Uint8Array | undefined =>
  storage.get === DurableObjectStorage.prototype.get
    ? valueTableOf(hostStorageOf(storage)).getRange(key, offset, length)
    : undefined;

/** Whether reads end in the turn in which they begin. They do on SQLite, unless the application has wrapped the storage or replaced a method. */
export function hasImmediateReads(storage: DurableObjectStorage): boolean {
  const host = hostStorageOf(storage);
  const native = host.constructor?.name === 'DurableObjectStorage' ? Object.getPrototypeOf(host) : undefined;
  const { get, list } = DurableObjectStorage.prototype;
  if (storage.get !== get || storage.list !== list || host.get !== native?.get || host.list !== native.list) return false;
  return valueTableOf(host).sqlite !== undefined;
}

/** Whether {@link putNow} has the effect of `storage.put()`. Inside a transaction, a write that has returned can still be rolled back. */
export function canPutNow(storage: DurableObjectStorage, removals: Removals | undefined): boolean {
  const host = hostStorageOf(storage);
  if (removals?.running !== 0 || removals.put !== host.put || storage.put !== DurableObjectStorage.prototype.put) return false;
  if (!isSynchronous.has(host)) peek(storage, 'snowglobe');
  return isSynchronous.get(host) === true && host.kv?.put !== undefined;
}

/** Returns undefined, or a promise that rejects. As after `put()`, the output gate holds all responses until the value is durable. */
export function putNow(storage: DurableObjectStorage, key: string, value: Uint8Array): Promise<void> | undefined {
  const host = hostStorageOf(storage);
  let isStored = false;
  const written = withSpace(host, value.length, async () => {
    host.kv!.put!(key, value);
    isStored = true;
  });
  return isStored ? undefined : fromStore(STORE, written);
}

/** The callbacks of the adapter's transactions, as opposed to the application's. */
export const ownTransactions = /* @__PURE__ */ new WeakSet<object>();

/** Stores a small value beside the database. Unlike `put()`, it does not reset a full object. */
export const putRecord = (host: DurableObjectStorageLike, key: string, value: unknown): Promise<void> =>
  withSpace(host, 0, () => host.put(key, value));

/** To be called before the first write of a database that may be new. */
export async function chooseLayout(storage: DurableObjectStorage, database: string): Promise<void> {
  const host = hostStorageOf(storage);
  if (inStore(() => valueTableOf(host).prepare(database))) await fromStore(STORE, markLayout(host, database));
}

/** Like {@link fromStore}, for the synchronous API. */
function inStore<Result>(work: () => Result): Result {
  try {
    return work();
  } catch (cause) {
    throw storageError(STORE, cause);
  }
}

type PageVisitor = (values: ReadonlyMap<string, unknown>) => void;

async function listKeys(
  host: DurableObjectStorageLike,
  prefix: string,
  visit?: PageVisitor,
  after?: string,
): Promise<string[]> {
  const keys: string[] = [];
  for (;;) {
    const last = keys.at(-1) ?? after;
    const options = { prefix, limit: LISTED_MAX, ...(last === undefined ? {} : { startAfter: last }) };
    const page = await fromStore(STORE, host.list(options));
    keys.push(...page.keys());
    visit?.(page);
    if (page.size !== LISTED_MAX) return inStore(() => valueTableOf(host).completeListing(prefix, keys));
  }
}

/** Like `storage.list()`, and shows `visit` the values that the host returns with the keys, unless the application has replaced a method. */
export function listWithValues(
  storage: DurableObjectStorage,
  prefix: string,
  visit: PageVisitor,
  after?: string,
): Promise<string[]> {
  const { get, list } = DurableObjectStorage.prototype;
  return storage.get === get && storage.list === list
    ? listKeys(hostStorageOf(storage), prefix, visit, after)
    : storage.list(prefix);
}

/**
 * Storage adapter for a Durable Object: `new DurableObjectStorage(ctx.storage)`. Prefer `SnowglobeObject`, unless your object
 * must extend another class.
 */
export class DurableObjectStorage implements StorageAdapter {
  readonly maxValueBytes = MAX_VALUE_BYTES;
  readonly maxAppendedBytes = GROWING_BYTES_MAX;
  readonly isExclusive = true;
  readonly #growing = new GrowingValue();
  readonly #storage: DurableObjectStorageLike;
  readonly #table: ValueTable;

  /** @throws TypeError if `storage` is not a Durable Object's storage */
  constructor(storage: DurableObjectStorageLike) {
    if (typeof (storage as DurableObjectStorageLike | undefined)?.list !== 'function') {
      throw new TypeError("DurableObjectStorage expects a Durable Object's `ctx.storage`");
    }
    this.#storage = storage;
    this.#table = valueTableOf(storage);
    hostStorages.set(this, storage);
    setTraits(this, {
      deployment: 'object',
      identity: storage,
      archive: 'object',
      space: () => ({
        usedBytes: (storage as unknown as { sql: { databaseSize: number } }).sql.databaseSize,
        limitBytes: LIMIT_BYTES,
      }),
      layout: (database) => (this.#table.verify(database) ? 'table' : 'key-value'),
    });
  }

  async get(key: string): Promise<Uint8Array | undefined> {
    const value = inStore(() => this.#table.get(key)) ?? (await fromStore(STORE, this.#storage.get(key)));
    return value instanceof Uint8Array ? value : inStore(() => this.#table.getMigrated(key));
  }

  put(key: string, value: Uint8Array): Promise<void> {
    this.#growing.forget(key);
    return this.#put(key, ownBytes(value));
  }

  #put(key: string, value: Uint8Array): Promise<void> {
    const write = () => this.#writeRow({ key, value }) ?? this.#storage.put(key, value);
    return fromStore(STORE, withSpace(this.#storage, value.length, write));
  }

  /** Returns undefined if the operation does not concern the SQL table. It never throws. */
  #writeRow(operation: StorageOperation): Promise<void> | undefined {
    try {
      return this.#table.handles(operation.key) ? Promise.resolve(this.#table.write([operation])) : undefined;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async append(key: string, bytes: Uint8Array): Promise<void> {
    const value = this.#growing.grow(key, bytes) ?? this.#growing.begin(key, [(await this.get(key)) ?? NOTHING, bytes]);
    try {
      await this.#put(key, value);
    } catch (error) {
      this.#growing.forget(key);
      throw error;
    }
  }

  async delete(key: string): Promise<void> {
    this.#growing.forget(key);
    await fromStore<unknown>(STORE, this.#writeRow({ key }) ?? this.#storage.delete(key));
  }

  list(prefix: string): Promise<string[]> {
    return listKeys(this.#storage, prefix);
  }

  async batch(operations: readonly StorageOperation[]): Promise<void> {
    for (const { key } of operations) this.#growing.forget(key);
    const write = () => this.#writeAll(operations);
    const bytes = operations.reduce((sum, { key, value }) => (value === undefined ? sum : sum + key.length + value.length), 0);
    // The check precedes the transaction, whose rollback would also undo the writes beside it.
    await fromStore(STORE, bytes === 0 ? write() : withSpace(this.#storage, bytes, write));
  }

  /**
   * The host starts a `transaction()` in a later turn. By then, a rollback or `deleteAll()` may have made the deleted values necessary.
   * So only an object without SQLite uses one, for batches that store values.
   */
  async #writeAll(operations: readonly StorageOperation[]): Promise<void> {
    if (this.#table.sqlite !== undefined) return this.#table.write(operations);
    if (isWorkerd && operations.every(({ value }) => value === undefined)) return this.#deleteTogether(operations);
    const write: Parameters<DurableObjectStorageLike['transaction']>[0] = async (transaction) => {
      for (const { key, value } of operations) {
        if (value === undefined) await transaction.delete(key);
        else await transaction.put(key, ownBytes(value));
      }
    };
    ownTransactions.add(write);
    await this.#storage.transaction(write);
  }

  /** The host commits calls without an `await` between them atomically. */
  async #deleteTogether(operations: readonly StorageOperation[]): Promise<void> {
    const host = this.#storage as unknown as { delete(keys: string[]): Promise<number> };
    const keys = operations.map(({ key }) => key);
    const deletes: Promise<number>[] = [];
    while (keys.length > 0) deletes.push(host.delete(keys.splice(0, DELETED_MAX)));
    await Promise.all(deletes);
  }

  /**
   * Moves the large values of a database into a SQL table, where they are faster to read. The database may be open, and the
   * adapter's `list()` and `get()` include the table. From the first call on, earlier releases reject the database as `newer`.
   *
   * Each call moves up to 32 MB, and resolves to true once all values are moved. For a large database, call it in successive
   * requests or alarms.
   *
   * @throws TypeError in an object without SQLite; StorageError
   */
  async migrateLayout(name = 'snowglobe'): Promise<boolean> {
    expect(typeof name === 'string' && name !== '', 'name', name, 'the name of a database');
    if (!this.#table.hasSqlite()) throw new TypeError('migrateLayout() requires a SQLite-backed object');
    return fromStore(STORE, migrateLayout(this.#storage, name));
  }

  /**
   * Resolves when all writes are on disk. A `put` resolves earlier, and until then Cloudflare's output gate holds back everything
   * that the object sends.
   */
  async sync(): Promise<void> {
    if (this.#storage.sync !== undefined) await fromStore(STORE, this.#storage.sync());
  }
}
