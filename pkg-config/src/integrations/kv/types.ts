// The public types of `snowglobe/kv`.

/** A stored value with its metadata. */
export interface KvEntry<Value = unknown> {
  key: string;
  value: Value;
  /** A random string that every write replaces. */
  version: string;
  /** The expiry in epoch milliseconds, if the key has one. */
  expiresMs: number | undefined;
}

export interface ExpiryOptions {
  /** The time to live in milliseconds: above 0, and at most 10¹⁵. */
  ttlMs?: number | undefined;
}

export interface ConditionOptions {
  /** The version that the key must have, or `null` if it must be absent. `undefined` is a TypeError. */
  ifVersion?: string | null;
}

export interface ListOptions {
  /** Continues after this key, which must have the prefix. */
  after?: string | undefined;
  reverse?: boolean | undefined;
  /** The maximum number of entries, a positive integer. */
  limit?: number | undefined;
}

/** A key-value store. Its calls on a key are atomic and take effect in call order, reads are strongly consistent, and an expired key is absent. */
export interface Kv {
  /** Returns the value, or `undefined` if the key is absent. */
  get<Value = unknown>(key: string): Promise<Value | undefined>;
  /** Returns the value with its version and expiry, or `undefined` if the key is absent. */
  entry<Value = unknown>(key: string): Promise<KvEntry<Value> | undefined>;
  /** Replaces the value and its expiry. Returns the new version. */
  set(key: string, value: unknown, options?: ExpiryOptions & { ifVersion?: never }): Promise<string>;
  /** Returns the new version, or `undefined` if the condition fails. */
  set(key: string, value: unknown, options?: ExpiryOptions & ConditionOptions): Promise<string | undefined>;
  /** Returns whether it removed a value. */
  delete(key: string, options?: ConditionOptions): Promise<boolean>;
  /** Removes and returns the value. Only one of several concurrent callers gets it. */
  take<Value = unknown>(key: string): Promise<Value | undefined>;
  /** Adds `by` (default: 1) to a safe integer, and returns the sum. An absent key counts as 0, and only then does `ttlMs` apply. */
  increment(key: string, options?: ExpiryOptions & { by?: number | undefined }): Promise<number>;
  /**
   * Stores and returns the result of `fn`, which is retried after a conflicting write. Without `ttlMs`, the key keeps its expiry.
   * If `fn` returns a promise, later calls on the key and `close()` do not wait for the update.
   *
   * @throws KvConflictError after 50 attempts
   */
  update<Value = unknown>(
    key: string,
    fn: (value: Value | undefined) => Value | PromiseLike<Value>,
    options?: ExpiryOptions,
  ): Promise<Value>;
  /** Iterates in the UTF-8 order of the keys. The prefix must include a group, as `'users/'` does. It is not a snapshot. */
  list<Value = unknown>(prefix: string, options?: ListOptions): AsyncIterableIterator<KvEntry<Value>>;
  /** Iterates in no particular order. Unless the prefix includes a group, it reads the whole table. */
  scan<Value = unknown>(prefix?: string): AsyncIterableIterator<KvEntry<Value>>;
  /**
   * Calls `handler` with the current value and after changes, until the returned function is called. An error ends the watcher, and is
   * passed to `onError` or reported as uncaught.
   */
  watch<Value = unknown>(
    key: string,
    handler: (value: Value | undefined) => void,
    onError?: (error: Error) => void,
  ): () => void;
  /** Stops the watchers, waits for earlier calls, and closes the database if the store opened it. */
  close(): Promise<void>;
}

export interface KvOptions {
  /** The name of the table. Default: `'SnowglobeKv'`. */
  table?: string | undefined;
}

/** A database, handle, connection, document client, or `DynamoDBDocument` of the AWS SDK. */
export type ClientSource =
  | { documentClient(): unknown }
  | Record<'get' | 'put' | 'update' | 'delete' | 'query' | 'scan', (...args: never[]) => unknown>;
