// A storage in the browser's origin private file system (OPFS). The file format and all I/O are in Rust (src/opfs, src/js/opfs.rs).
// This file adapts that store, and schedules background work.

import { clearHostTimeout, hostMicrotask, hostTimeout } from '../../base/host-timers.js';
import { ignoreFull } from '../../base/storage-error.js';
import { setTraits } from '../../database/owner/storage-traits.js';
import { checkRange, type StorageAdapter, type StorageOperation } from '../../database/storage/adapter.js';
import { readInto } from '../../database/storage/direct-read.js';
import type { OpfsStore } from '../../snowglobe_wasm.js';
import type { HeldLock } from '../remote/web-lock.js';
import { emptiedError } from './indexeddb-connection.js';
import { INSTANCE_KEY, randomInstance } from './indexeddb-instance.js';
import { checkOpfs, OpfsFile, opfsFailure, whenUnlocked } from './opfs-file.js';
import type { OpfsWatch } from './opfs-watch.js';
import { sitePersistence } from './site-persistence.js';

/** Creates an instance of the wasm module, which belongs to a higher layer. */
type Instantiate = () => Promise<{ readonly glue: { readonly OpfsStore: typeof OpfsStore } }>;

/** Deletes come in bursts, and new values often fill the space that they free. */
const MAINTENANCE_DELAY_MS = 1_000;
const UINT32_MAX = 2 ** 32 - 1;

/** One file per database. Reads and writes complete their I/O before they return. */
export class OpfsStorage implements StorageAdapter {
  readonly maxValueBytes = 8 * 1024 * 1024;
  readonly isExclusive = true;
  readonly supportsGetRange = true;
  readonly siteData: OpfsWatch;
  /** The handle excludes other owners, so there is nothing to confirm. */
  readonly ownership = {
    onLost: (): void => {},
    isUnfenced: true,
    writes: 0,
    storedNothingAfter: (count: number): boolean => this.ownership.writes <= count,
    whenConfirmed: (): undefined => undefined,
    confirm: async (): Promise<void> => {},
  };
  /** Set by {@link lead}. */
  lock: HeldLock | undefined;
  instance: string | undefined;
  readonly #name: string;
  readonly #file: OpfsFile;
  readonly #store: OpfsStore;
  #isClosed = false;
  #isErased = false;
  #timer: ReturnType<typeof hostTimeout> | undefined;

  private constructor(name: string, file: OpfsFile, store: OpfsStore) {
    this.#name = name;
    this.siteData = file.watch;
    this.#file = file;
    this.#store = store;
    setTraits(this, { persistence: (...args) => sitePersistence(this.siteData, ...args) });
    this.#scheduleMaintenance(MAINTENANCE_DELAY_MS);
  }

  /** @throws StorageError if this host has no synchronous OPFS, another worker has the database open, or the file is invalid */
  static async open(name: string, instantiate: Instantiate, held?: OpfsFile): Promise<OpfsStorage> {
    checkOpfs();
    // An instance of its own keeps the I/O buffers out of the engines' memory, which has a limit and never shrinks.
    const { OpfsStore } = (await instantiate()).glue;
    const file = held ?? (await whenUnlocked(name, () => OpfsFile.tryOpen(name, true)));
    try {
      await file.watch.whenIntact();
      return new OpfsStorage(name, file, new OpfsStore(file.handle));
    } catch (cause) {
      await file.close();
      throw opfsFailure(name, cause);
    }
  }

  /** Makes this the storage of a leader among tabs. @throws StorageError `emptied` if it is not the `expected` instance */
  async lead(lock: HeldLock, expected: string | undefined): Promise<this> {
    this.lock = lock;
    try {
      if (expected === undefined && !(await this.get(INSTANCE_KEY)))
        await this.put(INSTANCE_KEY, randomInstance()).catch(ignoreFull);
      this.instance = (await this.get(INSTANCE_KEY))?.join();
      if (expected !== undefined && this.instance !== expected) throw emptiedError(this.#name);
      this.siteData.hasData = this.instance !== undefined;
      return this;
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  /** Deletes all data without releasing the file, so that no successor can read it. An empty file is a new database. */
  async erase(): Promise<void> {
    await this.siteData.whenIntact();
    const { handle } = this.#file;
    this.siteData.hasData = false;
    this.#use(() => handle.truncate(0));
    this.#isErased = true;
    handle.flush();
  }

  get(key: string): Promise<Uint8Array | undefined> {
    return this.getRange(key, 0, UINT32_MAX);
  }

  async getRange(key: string, offset: number, length: number): Promise<Uint8Array | undefined> {
    checkRange(offset, length);
    return this.#use((store) => store.read(key, Math.min(offset, UINT32_MAX), Math.min(length, UINT32_MAX)));
  }

  [readInto](key: string, offset: number, target: Uint8Array): boolean {
    const bytes = this.#use((store) => store.read(key, offset, target.length));
    target.set(bytes ?? []);
    return bytes?.length === target.length;
  }

  async list(prefix: string): Promise<string[]> {
    return this.#use((store) => store.list(prefix));
  }

  put(key: string, value: Uint8Array): Promise<void> {
    return this.batch([{ key, value }]);
  }

  delete(key: string): Promise<void> {
    return this.batch([{ key }]);
  }

  async batch(operations: readonly StorageOperation[]): Promise<void> {
    const keys = operations.map(({ key }) => key);
    const values = operations.map(({ value }) => value);
    if (values.some(Boolean)) this.ownership.writes += 1;
    this.#use((store) => store.batch(keys, values));
    this.#scheduleMaintenance(MAINTENANCE_DELAY_MS);
  }

  async append(key: string, bytes: Uint8Array): Promise<void> {
    this.ownership.writes += 1;
    this.#use((store) => store.append(key, bytes));
    this.#scheduleMaintenance(MAINTENANCE_DELAY_MS);
  }

  async close(): Promise<void> {
    clearHostTimeout(this.#timer);
    this.#isClosed = true;
    // If this fails, the next opening seals the log.
    await this.#file.close(() => this.#isErased || this.#store.seal());
    this.lock?.release();
  }

  #use<Result>(operation: (store: OpfsStore) => Result): Result {
    if (this.siteData.isEmptied || this.#isErased) throw emptiedError(this.#name);
    try {
      return operation(this.#store);
    } catch (cause) {
      if ((cause as Error).name === 'InvalidStateError') hostMicrotask(() => this.#checkHandle());
      throw opfsFailure(this.#name, cause);
    }
  }

  /** A handle that the browser has closed never recovers, so a leader must open the file again. */
  #checkHandle(): void {
    try {
      this.#file.handle.getSize();
    } catch {
      this.ownership.onLost();
    }
  }

  /** Shrinks the file by one value per task, so that requests run in between. */
  #scheduleMaintenance(delayMs: number): void {
    this.#timer ??= hostTimeout(async () => {
      this.#timer = undefined;
      try {
        // In Chromium, some calls on the handle of a deleted file never return.
        await this.siteData.whenIntact();
        if (!this.#isClosed && this.#use((store) => store.reclaim())) this.#scheduleMaintenance(0);
      } catch {
        // The data is unchanged. If the fault persists, the next write reports it.
      }
    }, delayMs);
  }
}
