// Keeps files open, so that a reader can finish a state that a writer deletes meanwhile.
import { codeOf } from './folder-host.js';
import { OpenFiles } from './open-files.js';

/** What is left to the rest of the process if descriptors run out, including the cache of the other files. */
const SPARE_DESCRIPTORS = 128;

/** A file that cannot be kept open is left out. Its reads return undefined, and the caller uses its path. */
export class PinnedFiles {
  readonly #files: OpenFiles;

  /** Opening `anyPath` holds the spare descriptors meanwhile. */
  constructor(files: typeof import('node:fs'), pathOf: (key: string) => string, keys: readonly string[], anyPath: string) {
    this.#files = new OpenFiles(files, pathOf, true);
    const spare: number[] = [];
    try {
      while (spare.length < SPARE_DESCRIPTORS) spare.push(files.openSync(anyPath, 'r'));
    } catch {
      // Descriptors have run out already, or this system cannot open a folder and has no such limit.
    }
    for (const key of keys) this.#pin(key);
    for (const descriptor of spare) files.closeSync(descriptor);
  }

  read(key: string, offset: number, length: number): Uint8Array | undefined {
    return this.#use(key, () => this.#files.read(key, offset, length));
  }

  readInto(key: string, offset: number, target: Uint8Array): number | undefined {
    return this.#use(key, () => this.#files.readInto(key, offset, target));
  }

  close(): void {
    this.#files.close();
  }

  #pin(key: string): void {
    try {
      this.#files.read(key, 0, 0);
    } catch {
      // It is garbage that was just deleted, or a read of it reports the failure.
    }
  }

  #use<Result>(key: string, read: () => Result): Result | undefined {
    if (!this.#files.has(key)) return undefined;
    try {
      return read();
    } catch (error) {
      // NFS does not keep a file that another machine has deleted.
      if (codeOf(error) !== 'ESTALE') throw error;
      this.#files.evict(key);
      return undefined;
    }
  }
}
