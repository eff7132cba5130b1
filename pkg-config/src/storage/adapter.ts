/** One change of a batch. With a `value` it is a put, without one a delete. */
export interface StorageOperation {
  readonly key: string;
  readonly value?: Uint8Array;
}

/**
 * A storage: it keeps bytes under string keys. Any object with these methods works. The package has `MemoryStorage`, `DirectoryStorage`,
 * `DurableObjectStorage` and `DenoKvStorage`; for IndexedDB, the option `storage` is `'indexeddb'`.
 *
 * When a promise resolves, the data must be stored. An error reaches the caller of `flush()`, `close()` or `open()` unchanged, and the data
 * that was stored before stays valid. The package's own storages throw a `StorageError`.
 */
export interface StorageAdapter {
  /** The largest value that `put` takes, in bytes. If absent, there is no limit. */
  readonly maxValueBytes?: number;
  /** Returns the value of a key, or undefined. */
  get(key: string): Promise<Uint8Array | undefined>;
  /** Replaces the value of a key. A reader sees the old bytes or the new ones, never a mixture. */
  put(key: string, value: Uint8Array): Promise<void>;
  /** Removes a key. It is no error if the key is missing. */
  delete(key: string): Promise<void>;
  /** Returns all keys that begin with `prefix`, in ascending order. */
  list(prefix: string): Promise<string[]>;
  /** Does all operations or none. */
  batch(operations: readonly StorageOperation[]): Promise<void>;
  /** Gives up locks and connections. */
  close?(): Promise<void>;

  /** True if nobody else can write here while this is open. If it is not, the database looks after each write whether somebody has. */
  readonly isExclusive?: boolean;
  /**
   * Adds bytes to the end of a value, or makes a value of them. It may only be there if `isExclusive` is true. If absent, each group of
   * changes is a `put` of its own.
   */
  append?(key: string, bytes: Uint8Array): Promise<void>;
  /** The length up to which a value grows by `append`. If absent, it is `maxValueBytes`. */
  readonly maxAppendedBytes?: number;
  /**
   * Resolves when all that was stored is on the disk. It is for hosts that resolve a `put` earlier, but let nobody outside learn of it until
   * then. `flush()` and `close()` of the database wait for it. It may only be there if `isExclusive` is true.
   */
  sync?(): Promise<void>;
}

/** Whether `value` has a store's methods. */
export function isStorageAdapter(value: unknown): value is StorageAdapter {
  if (typeof value !== 'object' || value === null) return false;
  const candidate = value as Partial<StorageAdapter>;
  const methods = ['get', 'put', 'delete', 'list', 'batch'] as const;
  const { maxValueBytes } = candidate;
  const isBounded = maxValueBytes === undefined || (typeof maxValueBytes === 'number' && maxValueBytes > 0);
  return isBounded && methods.every((method) => typeof candidate[method] === 'function');
}
