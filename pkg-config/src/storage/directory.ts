import type { StorageAdapter, StorageOperation } from './adapter.js';
import type { Folder } from './folder.js';

/**
 * A storage in a folder, for Node, Bun and Deno. Each value is a file. It is written and flushed under another name, then renamed, so a crash
 * leaves the old bytes or the new ones. A journal makes a batch atomic: it is replayed when the folder is opened again. A lock file keeps other
 * processes out.
 */
export class DirectoryStorage implements StorageAdapter {
  readonly maxValueBytes = 8 * 1024 * 1024;
  readonly maxAppendedBytes = 4 * 1024 * 1024;
  readonly isExclusive = true;
  readonly #folder: Folder;

  private constructor(folder: Folder) {
    // The constructor is private to TypeScript only.
    if (typeof folder !== 'object') throw new TypeError('A folder is opened with `await DirectoryStorage.open(path)`');
    this.#folder = folder;
  }

  /**
   * Opens a folder, and creates it if it is missing.
   *
   * @throws TypeError for anything but a path; StorageError if the folder cannot be used, or somebody has it open
   */
  static async open(directory: string): Promise<DirectoryStorage> {
    const { Folder } = await import('./folder.js');
    return new DirectoryStorage(await Folder.open(directory));
  }

  get(key: string): Promise<Uint8Array | undefined> {
    return this.#folder.get(key);
  }

  put(key: string, value: Uint8Array): Promise<void> {
    return this.#folder.put(key, value);
  }

  append(key: string, bytes: Uint8Array): Promise<void> {
    return this.#folder.append(key, bytes);
  }

  delete(key: string): Promise<void> {
    return this.#folder.delete(key);
  }

  list(prefix: string): Promise<string[]> {
    return this.#folder.list(prefix);
  }

  batch(operations: readonly StorageOperation[]): Promise<void> {
    return this.#folder.batch(operations);
  }

  close(): Promise<void> {
    return this.#folder.close();
  }
}
