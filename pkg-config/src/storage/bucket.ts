// Buckets: where exports are written and imports are read. They stand for those of S3.

/** A bucket: it keeps objects under keys. Any object with these methods works, each storage of the package among them. */
export interface Bucket {
  /** Returns the bytes of an object, whole or piece by piece; undefined if there is none. */
  get(key: string): Promise<Uint8Array | AsyncIterable<Uint8Array> | undefined>;
  /** Makes an object, or replaces it. */
  put(key: string, value: Uint8Array): Promise<unknown>;
  /** Returns all keys that begin with `prefix`. */
  list(prefix: string): Promise<readonly string[]>;
}

/** A bucket, or the folder with its objects. */
export type BucketOption = { directory: string } | Bucket;

/** Buckets by name, or a function that knows them. A bucket that is not there is undefined. */
export type BucketsOption =
  | Record<string, BucketOption>
  | ((name: string) => BucketOption | undefined | Promise<BucketOption | undefined>);

/** Whether `value` has a bucket's methods. */
export function isBucket(value: unknown): value is Bucket {
  if (typeof value !== 'object' || value === null) return false;
  const candidate = value as Partial<Bucket>;
  return (['get', 'put', 'list'] as const).every((method) => typeof candidate[method] === 'function');
}
