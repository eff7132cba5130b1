import { isPageBuild } from '../../base/edition.js';
import { missingFeature } from '../../base/missing-feature.js';
import { absolutePath } from '../../base/paths.js';
import { Queue } from '../../base/queue.js';
import { closeRecords } from '../../database/owner/closed-state.js';
import { setTraits } from '../../database/owner/storage-traits.js';
import type { StorageAdapter, StorageOperation } from '../../database/storage/adapter.js';
import { locationId } from '../../database/storage/location-id.js';
import { relock, revocableLock } from '../../database/storage/revocable-lock.js';
import type { Folder } from './folder.js';

/**
 * Storage adapter for a directory, in Node, Bun and Deno. Each value is a file that is written under a temporary name, flushed
 * and renamed, so a crash leaves either the old or the new value. Batches are made atomic by a journal that is replayed on the
 * next open. A lock file excludes other processes.
 *
 * For one database, `storage: { directory }` is enough. To open several databases in a directory, pass them the same instance.
 */
export class DirectoryStorage implements StorageAdapter {
  readonly maxValueBytes = 8 * 1024 * 1024;
  readonly maxAppendedBytes = 4 * 1024 * 1024;
  readonly isExclusive = true;
  readonly supportsGetRange: boolean = true;
  #folder: Folder;
  #isClosed = false;
  /** Orders closing, reopening, and the writes in between. */
  readonly #transitions = new Queue();

  private constructor(folder: Folder) {
    // The constructor is private to TypeScript only.
    if (typeof folder !== 'object') throw new TypeError('Open a directory with `await DirectoryStorage.open(path)`');
    this.#folder = folder;
    closeRecords.set(this, closeRecords.get(folder)!);
    setTraits(this, { archive: 'directory' });
    // Not declared as members, because they are not public.
    Object.defineProperties(this, {
      [locationId]: { value: () => this.#folder[locationId](), configurable: true },
      [revocableLock]: { get: () => (this.#isClosed ? undefined : this.#folder[revocableLock]), configurable: true },
      [relock]: { value: (isUnused: boolean) => this.#relock(isUnused), configurable: true },
    });
  }

  /**
   * Opens a directory, creating it if needed.
   *
   * @throws TypeError if `directory` is not a path; StorageError if the directory is unusable or already open
   */
  static async open(directory: string): Promise<DirectoryStorage> {
    if (isPageBuild) throw missingFeature('directories in its build for browsers');
    const root = typeof directory === 'string' ? absolutePath(directory) : directory;
    const { Folder } = await import('./folder.js');
    return new DirectoryStorage(await Folder.open(root, false));
  }

  get(key: string): Promise<Uint8Array | undefined> {
    return this.#folder.get(key);
  }

  getRange(key: string, offset: number, length: number): Promise<Uint8Array | undefined> {
    return this.#folder.getRange(key, offset, length);
  }

  put(key: string, value: Uint8Array): Promise<void> {
    return this.#write((folder) => folder.put(key, value));
  }

  append(key: string, bytes: Uint8Array): Promise<void> {
    return this.#write((folder) => folder.append(key, bytes));
  }

  delete(key: string): Promise<void> {
    return this.#write((folder) => folder.delete(key));
  }

  list(prefix: string): Promise<string[]> {
    return this.#folder.list(prefix);
  }

  batch(operations: readonly StorageOperation[]): Promise<void> {
    return this.#write((folder) => folder.batch(operations));
  }

  close(): Promise<void> {
    return this.#transitions.run(() => {
      this.#isClosed = true;
      return this.#folder.close();
    });
  }

  #relock(isUnused: boolean): Promise<void> {
    return this.#transitions.run(async () => {
      if (isUnused && !this.#isClosed && !(await this.#folder[revocableLock].isHeld())) {
        this.#isClosed = true;
        await this.#folder.close();
      }
      if (this.#isClosed) this.#folder = await this.#folder.reopen();
      closeRecords.set(this, closeRecords.get(this.#folder)!);
      this.#isClosed = false;
    });
  }

  /** A storage is closed with its last database. A later write locks the directory while it runs. */
  #write(write: (folder: Folder) => Promise<void>): Promise<void> {
    if (!this.#isClosed) return write(this.#folder);
    return this.#transitions.run(async () => {
      if (!this.#isClosed) return write(this.#folder);
      const folder = await this.#folder.reopen();
      await write(folder).finally(() => folder.close());
    });
  }
}
