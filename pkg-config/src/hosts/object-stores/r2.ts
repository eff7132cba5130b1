import { fromStore, StorageError } from '../../base/storage-error.js';
import { setTraits } from '../../database/owner/storage-traits.js';
import { checkRange, type StorageAdapter, type StorageOperation } from '../../database/storage/adapter.js';
import { rateLimit } from '../../database/storage/rate-limit.js';
import { applyEach, keysOf, objectName, setStoreIdentity, withRetries } from './object-store.js';

/** The part of `R2Bucket` that is used here; no Cloudflare types are needed to compile. */
export interface R2BucketLike {
  head(key: string): Promise<{ size: number } | null>;
  get(
    key: string,
    options?: { range?: { offset: number; length: number } },
  ): Promise<{ arrayBuffer(): Promise<ArrayBuffer> } | null>;
  put(key: string, value: Uint8Array, options?: { onlyIf?: { etagDoesNotMatch: string } }): Promise<unknown>;
  delete(keys: string | string[]): Promise<void>;
  list(options: {
    prefix: string;
    cursor?: string;
  }): Promise<{ objects: { key: string }[]; truncated: boolean; cursor?: string }>;
}

const STORE = 'the R2 bucket';
const PROBE_KEY = /\/probe\/\w+$/;

/** Internal errors, interrupted uploads, unavailability, and the limit of one write per second to a key: see R2's "Error codes". */
const TRANSIENT_CODES = /\((?:10001|10013|10043|10054|10058)\)/;
/** The errors of the runtime, between the Worker and R2, have no such code. */
const TRANSIENT_MESSAGES = /network connection lost|internal error|unspecified error|daemonDown/i;

const isTransient = (error: unknown): boolean =>
  (error as { retryable?: boolean } | undefined)?.retryable === true ||
  TRANSIENT_CODES.test(String(error)) ||
  TRANSIENT_MESSAGES.test(String(error));

const isRateLimited = (error: unknown): boolean => String(error).includes('(10058)');

/** A bucket lock rejects the change of an existing object. */
const isLocked = (error: unknown): boolean => String(error).includes('(10069)');

/** Waiting for the rate limit takes all attempts, so it has its own. */
function call<Result>(work: () => Promise<Result>): Promise<Result> {
  const attempt = () => withRetries(work, noteRateLimit);
  return fromStore(STORE, withRetries(attempt, isTransient)).catch((error) => {
    throw isLocked(error) ? new StorageError('denied', error.message, { cause: error.cause }) : error;
  });
}

function noteRateLimit(error: unknown): boolean {
  rateLimit.responses += Number(isRateLimited(error));
  return isRateLimited(error);
}

/** Storage adapter for an R2 binding of a Cloudflare Worker: `new R2Storage(env.BUCKET)`. Any number of instances can share it. */
export class R2Storage implements StorageAdapter {
  readonly supportsGetRange = true;
  readonly #bucket: R2BucketLike;

  /** @throws TypeError if `bucket` is not an R2 binding */
  constructor(bucket: R2BucketLike) {
    // A KV namespace has the other methods too, but no conditional writes.
    if (typeof (bucket as R2BucketLike | undefined)?.head !== 'function') {
      throw new TypeError('R2Storage expects an R2 bucket binding, such as `env.BUCKET`');
    }
    this.#bucket = bucket;
    setTraits(this, { isBinding: true });
    if (new.target === R2Storage) setStoreIdentity(this, [bucket, '']);
  }

  get(key: string): Promise<Uint8Array | undefined> {
    return call(() => this.#read(key));
  }

  async getRange(key: string, offset: number, length: number): Promise<Uint8Array | undefined> {
    checkRange(offset, length);
    // R2 rejects an empty range, and one that starts at the end.
    const empty = async (error?: unknown) => {
      const object = await this.#bucket.head(objectName(key));
      if (object !== null && length > 0 && offset < object.size) throw error;
      return object === null ? undefined : new Uint8Array(0);
    };
    return call(() => (length === 0 ? empty() : this.#read(key, { offset, length }).catch(empty)));
  }

  async #read(key: string, range?: { offset: number; length: number }): Promise<Uint8Array | undefined> {
    const object = await this.#bucket.get(objectName(key), range && { range });
    return object === null ? undefined : new Uint8Array(await object.arrayBuffer());
  }

  async put(key: string, value: Uint8Array): Promise<void> {
    await call(() => this.#bucket.put(objectName(key), value));
  }

  create(key: string, value: Uint8Array): Promise<boolean> {
    return call(async () => {
      const name = objectName(key);
      try {
        return (await this.#bucket.put(name, value, { onlyIf: { etagDoesNotMatch: '*' } })) !== null;
      } catch (error) {
        if (isLocked(error)) return false;
        // The write that has used up the key's rate has usually created it. A probe has to see the condition itself fail.
        if (isRateLimited(error) && !PROBE_KEY.test(key) && (await this.#bucket.head(name)) !== null) return false;
        throw error;
      }
    });
  }

  delete(key: string): Promise<void> {
    return call(async () => this.#bucket.delete(objectName(key)));
  }

  async list(prefix: string): Promise<string[]> {
    const names: string[] = [];
    let cursor: string | undefined;
    do {
      const page = await call(async () => this.#bucket.list({ prefix: objectName(prefix), ...(cursor && { cursor }) }));
      for (const { key } of page.objects) names.push(key);
      cursor = page.truncated ? page.cursor : undefined;
    } while (cursor !== undefined);
    return keysOf(names);
  }

  /** Applies the operations, but not atomically. */
  batch(operations: readonly StorageOperation[]): Promise<void> {
    if (operations.length === 0 || operations.some(({ value }) => value !== undefined)) return applyEach(this, operations);
    return call(async () => this.#bucket.delete(operations.map(({ key }) => objectName(key))));
  }
}
