/** One operation of a batch: a put if it has a `value`, otherwise a delete. */
export interface StorageOperation {
  readonly key: string;
  readonly value?: Uint8Array;
}

/**
 * A key-value store for a database, with string keys and binary values. Any object with these methods works. The package provides
 * `MemoryStorage`, `DirectoryStorage`, `DurableObjectStorage`, `DenoKvStorage`, `PostgresStorage`, `R2Storage` and `S3Storage`;
 * in browsers, pass `'indexeddb'` or `'opfs'`.
 *
 * A write must be durable when its promise resolves. Errors reach the caller of `flush()`, `close()` or `open()` unchanged, and
 * previously stored data stays valid. The built-in adapters throw `StorageError`.
 */
export interface StorageAdapter {
  /** The largest value that `put` accepts, in bytes. Unlimited if absent. */
  readonly maxValueBytes?: number;
  /** Returns the value of a key, or undefined. */
  get(key: string): Promise<Uint8Array | undefined>;
  /** Sets the value of a key atomically: a reader sees either the old value or the new one. */
  put(key: string, value: Uint8Array): Promise<void>;
  /** Deletes a key. A missing key is not an error. */
  delete(key: string): Promise<void>;
  /** Returns all keys that begin with `prefix`, in ascending order. */
  list(prefix: string): Promise<string[]>;
  /** Applies all operations atomically. */
  batch(operations: readonly StorageOperation[]): Promise<void>;
  /** Releases locks and connections. */
  close?(): Promise<void>;

  /** Enables `getRange`. Without it, a method of that name is assumed to be unrelated and is never called. */
  readonly supportsGetRange?: boolean;
  /**
   * Returns `length` bytes of a value, starting at `offset`: fewer at the end of the value, none beyond it, and undefined for a
   * missing key. Used only if `supportsGetRange` is true, and no subclass or proxy overrides `get` without overriding this too.
   */
  getRange?(key: string, offset: number, length: number): Promise<Uint8Array | undefined>;

  /**
   * Sets the value of a key only if the key does not exist, atomically, and returns whether it did. With it, any number of instances can
   * read and write a database. Reads and listings must then be strongly consistent.
   */
  create?(key: string, value: Uint8Array): Promise<boolean>;

  /** True if there can be no other writer while it is open. Otherwise the database checks for one after each write. */
  readonly isExclusive?: boolean;
  /**
   * Appends bytes to a value, creating it if needed. Allowed only if `isExclusive` is true. If absent, each commit is a separate
   * `put`.
   */
  append?(key: string, bytes: Uint8Array): Promise<void>;
  /** The maximum length to which `append` grows a value. Defaults to `maxValueBytes`. */
  readonly maxAppendedBytes?: number;
  /**
   * Resolves when all writes are on disk. Implement it for hosts that resolve `put` early but hold back outgoing messages until
   * the write is durable. The database's `flush()` and `close()` wait for it. Allowed only if `isExclusive` is true.
   */
  sync?(): Promise<void>;
}

/** A storage with conditional writes. */
export type SharedStorage = StorageAdapter & Required<Pick<StorageAdapter, 'create'>>;

/** A storage that is only read. */
export type StorageReader = Pick<StorageAdapter, 'get' | 'list' | 'isExclusive' | 'supportsGetRange' | 'getRange' | 'close'>;

/** Validates the arguments of `getRange`. */
export function checkRange(offset: number, length: number): void {
  if (Number.isSafeInteger(offset) && offset >= 0 && Number.isSafeInteger(length) && length >= 0) return;
  throw new RangeError('getRange() expects an offset and a length that are non-negative integers');
}

/** Whether `value` implements `StorageAdapter`. */
export function isStorageAdapter(value: unknown): value is StorageAdapter {
  if (typeof value !== 'object' || value === null) return false;
  const candidate = value as Partial<StorageAdapter>;
  const methods = ['get', 'put', 'delete', 'list', 'batch'] as const;
  const { maxValueBytes } = candidate;
  const isBounded = maxValueBytes === undefined || (typeof maxValueBytes === 'number' && maxValueBytes > 0);
  return isBounded && methods.every((method) => typeof candidate[method] === 'function');
}
