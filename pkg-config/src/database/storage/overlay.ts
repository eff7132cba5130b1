// A layer over a storage that keeps all writes in memory.
import type { SharedStorage, StorageOperation, StorageReader } from './adapter.js';
import { getValue, rangeReader } from './values.js';

/** Lets recovery make its usual repairs, such as completing a deletion, without changing the storage below. */
export class Overlay implements SharedStorage {
  readonly supportsGetRange: boolean;
  /** Undefined stands for a deleted value. */
  readonly #changes = new Map<string, Uint8Array | undefined>();

  constructor(
    private readonly base: StorageReader,
    readonly isExclusive = base.isExclusive === true,
  ) {
    this.supportsGetRange = rangeReader(base) !== undefined;
  }

  async get(key: string): Promise<Uint8Array | undefined> {
    return this.#changes.has(key) ? this.#changes.get(key) : getValue(this.base, key);
  }

  async getRange(key: string, offset: number, length: number): Promise<Uint8Array | undefined> {
    if (!this.#changes.has(key)) return this.base.getRange!(key, offset, length);
    return this.#changes.get(key)?.subarray(offset, offset + length);
  }

  async list(prefix: string): Promise<string[]> {
    const keys = new Set(await this.base.list(prefix));
    for (const [key, value] of this.#changes) {
      if (value === undefined) keys.delete(key);
      else if (key.startsWith(prefix)) keys.add(key);
    }
    return [...keys].sort();
  }

  put(key: string, value: Uint8Array): Promise<void> {
    return this.batch([{ key, value }]);
  }

  async create(key: string, value: Uint8Array): Promise<boolean> {
    const isNew = (await this.get(key)) === undefined;
    if (isNew) await this.put(key, value);
    return isNew;
  }

  delete(key: string): Promise<void> {
    return this.batch([{ key }]);
  }

  async batch(operations: readonly StorageOperation[]): Promise<void> {
    for (const { key, value } of operations) this.#changes.set(key, value);
  }
}
