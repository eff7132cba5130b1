import { checkRange, type StorageAdapter, type StorageOperation } from './adapter.js';

const LISTINGS_MAX = 16;

/** In-memory storage adapter, for tests and for handing a database from one instance to the next. */
export class MemoryStorage implements StorageAdapter {
  readonly supportsGetRange: boolean = true;
  readonly #entries = new Map<string, Uint8Array>();
  /** Recent results of {@link list}. Each commit lists the writer epochs, which must not scan all keys. */
  readonly #listings = new Map<string, string[]>();

  async get(key: string): Promise<Uint8Array | undefined> {
    return this.#entries.get(key)?.slice();
  }

  async getRange(key: string, offset: number, length: number): Promise<Uint8Array | undefined> {
    checkRange(offset, length);
    return this.#entries.get(key)?.slice(offset, offset + length);
  }

  async put(key: string, value: Uint8Array): Promise<void> {
    this.#write(key, value.slice());
  }

  async delete(key: string): Promise<void> {
    this.#write(key, undefined);
  }

  async list(prefix: string): Promise<string[]> {
    const keys = this.#listings.get(prefix) ?? [...this.#entries.keys()].filter((key) => key.startsWith(prefix)).sort();
    if (this.#listings.size === LISTINGS_MAX) this.#listings.clear();
    this.#listings.set(prefix, keys);
    return [...keys];
  }

  async batch(operations: readonly StorageOperation[]): Promise<void> {
    // All are copied first: what has no bytes fails here, before anything is changed.
    const copied = operations.map(({ key, value }) => ({ key, value: value?.slice() }));
    for (const { key, value } of copied) this.#write(key, value);
  }

  #write(key: string, value: Uint8Array | undefined): void {
    if (value === undefined) this.#entries.delete(key);
    else this.#entries.set(key, value);
    for (const prefix of this.#listings.keys()) if (key.startsWith(prefix)) this.#listings.delete(prefix);
  }
}
