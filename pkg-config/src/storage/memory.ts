import { checkRange, type StorageAdapter, type StorageOperation } from './adapter.js';

/** In-memory storage adapter, for tests and for handing a database from one instance to the next. */
export class MemoryStorage implements StorageAdapter {
  readonly supportsGetRange: boolean = true;
  readonly #entries = new Map<string, Uint8Array>();

  async get(key: string): Promise<Uint8Array | undefined> {
    return this.#entries.get(key)?.slice();
  }

  async getRange(key: string, offset: number, length: number): Promise<Uint8Array | undefined> {
    checkRange(offset, length);
    return this.#entries.get(key)?.slice(offset, offset + length);
  }

  async put(key: string, value: Uint8Array): Promise<void> {
    this.#entries.set(key, value.slice());
  }

  async delete(key: string): Promise<void> {
    this.#entries.delete(key);
  }

  async list(prefix: string): Promise<string[]> {
    return [...this.#entries.keys()].filter((key) => key.startsWith(prefix)).sort();
  }

  async batch(operations: readonly StorageOperation[]): Promise<void> {
    // All are copied first: what has no bytes fails here, before anything is changed.
    const copied = operations.map(({ key, value }) => ({ key, value: value?.slice() }));
    for (const { key, value } of copied) {
      if (value === undefined) this.#entries.delete(key);
      else this.#entries.set(key, value);
    }
  }
}
