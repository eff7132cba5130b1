/** One operation of a batch: a put if it has a `value`, otherwise a delete. */
export interface StorageOperation {
  /** The key to set or delete. */
  readonly key: string;
  /** The new value. Absent for a delete. */
  readonly value?: Uint8Array;
}

/**
 * A key-value store for a database, with string keys and binary values. Any object with these methods works:
 * docs/reference/adapters.md has an example, and lists the built-in adapters.
 *
 * A write must be durable when its promise resolves, and the caller may then reuse its buffer. Calls can be concurrent, but
 * they modify the same key only in a shared store.
 *
 * When the storage is full, reject with the system's error, such as `ENOSPC`, or with `new StorageError('full', message)`.
 * Errors reach the caller of `flush()`, `close()` or `open()` unchanged, and previously stored data stays valid. The built-in
 * adapters throw `StorageError`.
 */
export interface StorageAdapter {
  /**
   * The largest value that `put` accepts, in bytes. Unlimited if absent. Set it if calls are billed, because data may otherwise
   * be stored in parts of 16 KB.
   */
  readonly maxValueBytes?: number;
  /** Returns the value of a key, or undefined. */
  get(key: string): Promise<Uint8Array | undefined>;
  /** Sets the value of a key atomically: a reader sees either the old value or the new one. */
  put(key: string, value: Uint8Array): Promise<void>;
  /** Deletes a key, even if the storage has no free space. A missing key is not an error. */
  delete(key: string): Promise<void>;
  /** Returns all keys that begin with `prefix`, in ascending order. */
  list(prefix: string): Promise<string[]>;
  /** Applies all operations atomically. An operation without a `value` deletes its key. */
  batch(operations: readonly StorageOperation[]): Promise<void>;
  /** Releases locks and connections. It is called when the last database of this adapter closes, or fails to open. */
  close?(): Promise<void>;

  /** Enables `getRange`. Without it, a method of that name is assumed to be unrelated and is never called. */
  readonly supportsGetRange?: boolean;
  /**
   * Returns `length` bytes of a value, starting at `offset`: fewer at the end of the value, none beyond it, and undefined for a
   * missing key. Used only if `supportsGetRange` is true, and no subclass or proxy overrides `get` without overriding this too.
   */
  getRange?(key: string, offset: number, length: number): Promise<Uint8Array | undefined>;

  /**
   * Sets the value of a key only if the key does not exist, atomically, and returns whether it did. This makes the storage a
   * shared store, in which any number of instances can read and write a database. `get` and `list` must then be strongly
   * consistent, and `batch` need not be atomic.
   *
   * `Snowglobe.open()` probes the method, and ignores one that throws or returns no boolean. A plain Cloudflare Worker needs it,
   * because its requests cannot wait for each other's I/O.
   */
  create?(key: string, value: Uint8Array): Promise<boolean>;

  /** True if there can be no other writer while the adapter is open. It turns off fencing, and enables `append` and `sync`. */
  readonly isExclusive?: boolean;
  /**
   * Appends bytes to a value, creating it if needed. Allowed only if `isExclusive` is true. If absent, each commit is a separate
   * `put`.
   */
  append?(key: string, bytes: Uint8Array): Promise<void>;
  /** The maximum length to which `append` grows a value, in bytes. Defaults to `maxValueBytes`. */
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
