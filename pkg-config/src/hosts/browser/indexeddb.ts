import { ignoreFull, StorageError } from '../../base/storage-error.js';
import { setTraits } from '../../database/owner/storage-traits.js';
import type { StorageAdapter, StorageOperation } from '../../database/storage/adapter.js';
import { GROWING_BYTES_MAX, GrowingValue } from '../../database/storage/growing-value.js';
import { journalPrefix, journalValue, segmentName } from '../../database/storage/keys.js';
import type { Ownership } from '../../database/storage/ownership.js';
import type { JournalStorage } from '../../database/storage/values.js';
import { type HeldLock, holdLock, hostLocks } from '../remote/web-lock.js';
import {
  type ConnectionOptions,
  emptiedError,
  ended,
  failureOf,
  IndexedDbConnection,
  isEmptied,
  keysOf,
  refusalOf,
  settled,
  storeName,
} from './indexeddb-connection.js';
import { Fence, reservedKeys } from './indexeddb-fence.js';
import { createInstance, INSTANCE_KEY, readInstance } from './indexeddb-instance.js';
import { JournalReadAhead } from './indexeddb-journal.js';
import type { SiteData } from './site-data.js';
import { sitePersistence } from './site-persistence.js';

/** A page that reloads gives up its lock a moment after the new page asks for it. */
const LOCK_PATIENCE_MS = 3_000;
/** The keys before it are the fence's. */
const FIRST_CHARACTER = '\x01';
/** Chromium turns a value over 64 KB into a Blob, and aborts its transaction if the page unloads. */
const JOURNAL_PART_BYTES = 60 * 1024;

/**
 * Stores in the browser's IndexedDB: a database for each name, with one object store from keys to bytes. A Web Lock decides which tab opens it,
 * and a fence stops every tab that opened it earlier. The static methods fail with `busy` if a transaction exceeds their `timeoutMs`.
 */
export class IndexedDbStorage implements JournalStorage {
  readonly maxValueBytes = 8 * 1024 * 1024;
  readonly maxAppendedBytes = GROWING_BYTES_MAX;
  readonly journalPartBytes?: number;
  /** Undefined without Web Locks. */
  readonly lock: HeldLock | undefined;
  /** The database's random id. Undefined if there was no room for it. */
  instance: string | undefined;
  readonly #growing = new GrowingValue();
  readonly #connection: IndexedDbConnection;
  readonly #fence: Fence;
  /** Set from a listing of the journal until the first write. */
  #readAhead: JournalReadAhead | undefined;

  private constructor(connection: IndexedDbConnection, fence: Fence, lock: HeldLock | undefined) {
    this.#connection = connection;
    this.#fence = fence;
    this.lock = lock;
    setTraits(this, { hasFence: true, persistence: (...args) => sitePersistence(this.siteData, ...args) });
    if (fence.commitsBatches) this.journalPartBytes = JOURNAL_PART_BYTES;
  }

  /**
   * Opens the store under a lock that is held, or waits for the lock. `expected` is its {@link instance}, if the caller has used it before.
   *
   * @throws StorageError `emptied` if that one was deleted; others when another tab or worker has the database, or the browser lets this page store nothing
   */
  static async open(
    name: string,
    held: HeldLock | undefined,
    expected: string | undefined,
    timeoutMs: number,
  ): Promise<IndexedDbStorage> {
    const lock = held ?? (await lockOf(name));
    const connection = new IndexedDbConnection(name, { mustExist: expected !== undefined, timeoutMs, isOwner: true });
    let fence: Fence | undefined;
    try {
      fence = (await Fence.claim(connection).catch(ignoreFull)) ?? (await Fence.claim(connection, true));
      const storage = new IndexedDbStorage(connection, fence, lock);
      // Read after the claim: from then on, a deletion fences this owner.
      storage.instance = await readInstance(connection);
      if (expected !== undefined && storage.instance !== expected) throw emptiedError(name);
      storage.instance ??= await createInstance(connection);
      // An owner's calls have deadlines of their own, after which the connection must stay usable.
      connection.timeoutMs = Number.POSITIVE_INFINITY;
      return storage;
    } catch (error) {
      fence?.close();
      await connection.close();
      lock?.release();
      throw error;
    }
  }

  /** Fences all owners, and deletes the data in one transaction. */
  static erase(name: string, timeoutMs: number): Promise<void> {
    return connected(name, { timeoutMs }, async (connection) => {
      const fence = await Fence.claim(connection);
      try {
        const keys = await fence.read((entries) => keysOf(entries, '', FIRST_CHARACTER));
        await fence.write(
          [...keys, INSTANCE_KEY].map((key) => ({ key })),
          'put',
        );
      } finally {
        fence.close();
      }
    }).catch((error) => (isEmptied(error) ? undefined : Promise.reject(error)));
  }

  /** Deletes the data without fencing its owner, which needs no free space. Returns whether it was committed. */
  static wipe(name: string, timeoutMs: number): Promise<boolean> {
    return connected(name, { timeoutMs }, (connection) =>
      connection.transact('readwrite', async (entries, transaction) => {
        // After a timeout nobody notifies the owner, which would continue on the wiped store.
        await settled(entries.get(INSTANCE_KEY));
        if (connection.isClosed) return false;
        entries.delete(IDBKeyRange.lowerBound(FIRST_CHARACTER));
        entries.delete(INSTANCE_KEY);
        transaction.commit();
        return ended(transaction);
      }),
    );
  }

  /** Whether the database with this {@link instance} is gone. @throws StorageError if the storage fails */
  static isDeleted(name: string, instance: string | undefined, timeoutMs: number): Promise<boolean> {
    return connected(name, { mustExist: true, timeoutMs }, readInstance).then(
      (stored) => stored !== instance,
      (error) => isEmptied(error) || Promise.reject(error),
    );
  }

  /** Reads from a database's store that another tab may have open. */
  static look<T>(name: string, read: (storage: Pick<StorageAdapter, 'get'>) => Promise<T>, timeoutMs: number): Promise<T> {
    return connected(name, { timeoutMs }, (connection) =>
      read({
        get: (key) =>
          connection.transact('readonly', (entries, transaction) => {
            const value = settled(entries.get(key));
            transaction.commit();
            return value;
          }),
      }),
    );
  }

  /** Reads the store, and changes nothing. @throws StorageError `busy` if a suspended tab blocks it */
  static async probe(name: string, timeoutMs: number): Promise<void> {
    await connected(name, { timeoutMs }, reservedKeys).catch((error) => isEmptied(error) || Promise.reject(error));
  }

  /** Without Web Locks, a tab of release 0.2.0 ignores the fence, so the journal has to look for other writers. */
  get isExclusive(): boolean {
    return this.lock !== undefined;
  }

  get connection(): Pick<IndexedDbConnection, 'isUnrecoverable' | 'onServerLost'> {
    return this.#connection;
  }

  get siteData(): SiteData {
    return this.#fence;
  }

  get ownership(): Ownership {
    return this.#fence;
  }

  get(key: string): Promise<Uint8Array | undefined> {
    const read = () => this.#fence.read((entries) => entries.get(key));
    return this.#readAhead?.take(key)?.then((value) => value ?? read()) ?? read();
  }

  put(key: string, value: Uint8Array): Promise<void> {
    return this.batch([{ key, value }]);
  }

  async append(key: string, bytes: Uint8Array): Promise<void> {
    this.#readAhead = undefined;
    const value = this.#growing.grow(key, bytes);
    try {
      if (value !== undefined) await this.#fence.write([{ key, value }], 'put');
      else await this.#begin(key, bytes);
    } catch (error) {
      this.#growing.forget(key);
      throw error;
    }
  }

  /** Makes a value without reading first whether there is one: a page that is being left has no time for that. */
  async #begin(key: string, bytes: Uint8Array): Promise<void> {
    const { losses } = this.#connection;
    try {
      await this.#fence.write([{ key, value: this.#growing.begin(key, [bytes]) }], 'add');
    } catch (error) {
      if (((error as StorageError).cause as Partial<Error> | undefined)?.name !== 'ConstraintError') throw error;
      const stored = (await this.get(key))!;
      const isSame = stored.length === bytes.length && stored.every((byte, at) => byte === bytes[at]);
      // The first attempt was committed, and the connection was lost before it could say so.
      if (isSame && this.#connection.losses > losses) return;
      await this.#fence.write([{ key, value: this.#growing.begin(key, [stored, bytes]) }], 'put');
    }
  }

  delete(key: string): Promise<void> {
    return this.batch([{ key }]);
  }

  async list(prefix: string): Promise<string[]> {
    const fence = this.#fence;
    const keys = await fence.read((entries) => keysOf(entries, prefix, prefix || FIRST_CHARACTER));
    if (fence.writes === 0 && prefix === journalPrefix(this.#connection.name))
      this.#readAhead = new JournalReadAhead(fence, keys);
    return keys;
  }

  async batch(operations: readonly StorageOperation[]): Promise<void> {
    this.#readAhead = undefined;
    for (const { key } of operations) this.#growing.forget(key);
    const [fence, { name }] = [this.#fence, this.#connection];
    const isSegment = operations.every(({ key }) => segmentName(name, key));
    // A journal is valid after each of its values.
    if (fence.blocksOnRollback && operations.every(({ key, value }) => value && journalValue(name, key))) {
      for (const operation of operations) await fence.write([operation], 'put');
    } else await fence.write(operations, 'put', isSegment);
  }

  async close(): Promise<void> {
    const compaction = this.#fence.reclaimer.finish();
    this.#fence.close();
    if (compaction !== undefined) await compaction;
    await this.#connection.close();
    this.lock?.release();
  }
}

async function connected<T>(
  name: string,
  options: ConnectionOptions,
  use: (connection: IndexedDbConnection) => Promise<T>,
): Promise<T> {
  const connection = new IndexedDbConnection(name, options);
  try {
    return await use(connection);
  } finally {
    await connection.close();
  }
}

/** Waits for the database's Web Lock; undefined where there are no Web Locks. */
async function lockOf(database: string): Promise<HeldLock | undefined> {
  const locks = hostLocks();
  if (locks === undefined) return undefined;
  const patience = AbortSignal.timeout(LOCK_PATIENCE_MS);
  try {
    return await holdLock(locks, storeName(database), { signal: patience });
  } catch (cause) {
    if (!patience.aborted) throw failureOf(database, refusalOf(database, cause));
    throw new StorageError('busy', `the database "${database}" is open in another tab or worker of this site`, { cause });
  }
}
