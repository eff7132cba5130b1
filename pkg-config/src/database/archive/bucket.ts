// The storage of an archive. Every call has a deadline, so a bucket that hangs fails like one that is down.

import { deadlineTimer } from '../../base/host-timers.js';
import { StorageError, storageError } from '../../base/storage-error.js';
import { abortRead } from '../storage/abort-read.js';
import type { StorageAdapter } from '../storage/adapter.js';
import { getValue, type RangeReader, rangeReader } from '../storage/values.js';

const STORE = 'the archive';
const TIMEOUT_MS = 120_000;
const DELETED_TOGETHER = 100;
/** A Worker can have six connections open, and the application needs some. */
const CONCURRENT_CALLS = 4;

/** It performs no I/O. An adapter is never closed, because other databases may use it. */
export type BucketOpener = (storage: { readonly directory: string } | StorageAdapter) => ArchiveBucket;

/** Maps with bounded concurrency. No call outlives a failure. */
export async function mapConcurrently<Item, Result>(
  items: readonly Item[],
  map: (item: Item) => Promise<Result>,
  width = CONCURRENT_CALLS,
): Promise<Result[]> {
  const results: Result[] = [];
  for (let at = 0; at < items.length; at += width) {
    const calls = items.slice(at, at + width).map(map);
    await Promise.allSettled(calls);
    results.push(...(await Promise.all(calls)));
  }
  return results;
}

export class ArchiveBucket {
  /** Each call first waits for its result. */
  pace: (() => Promise<void> | undefined) | undefined;
  readonly #readRange: RangeReader | undefined;
  readonly #inFlight = new Set<(error: unknown) => void>();
  #closed: Error | undefined;

  constructor(
    private readonly storage: StorageAdapter,
    /** The number of short reads that an operation may have in flight. */
    readonly concurrentReads = CONCURRENT_CALLS,
  ) {
    this.#readRange = rangeReader(storage);
  }

  get(key: string): Promise<Uint8Array | undefined> {
    return this.call(key, () => getValue(this.storage, key));
  }

  async getRange(key: string, offset: number, length: number): Promise<Uint8Array | undefined> {
    const readRange = this.#readRange;
    if (readRange === undefined) return (await this.get(key))?.slice(offset, offset + length);
    return this.call(key, () => readRange(key, offset, length));
  }

  create(key: string, value: Uint8Array): Promise<boolean> {
    return this.call(key, () => this.storage.create!(key, value));
  }

  put(key: string, value: Uint8Array): Promise<void> {
    return this.call(key, () => this.storage.put(key, value));
  }

  async list(prefix: string): Promise<string[]> {
    return (await this.call(prefix, () => this.storage.list(prefix))).filter((key) => key.startsWith(prefix)).sort();
  }

  /** Like {@link list}, without the prefix. */
  async names(prefix: string): Promise<string[]> {
    return (await this.list(prefix)).map((key) => key.slice(prefix.length));
  }

  /** Like {@link names}, but it keeps what the bucket has cached, so its failure affects no later call. */
  peekNames(prefix: string): Promise<string[]> {
    return this.names(prefix);
  }

  async remove(keys: readonly string[]): Promise<void> {
    for (let at = 0; at < keys.length; at += DELETED_TOGETHER) {
      await this.call(keys[at]!, () => this.storage.batch(keys.slice(at, at + DELETED_TOGETHER).map((key) => ({ key }))));
    }
  }

  /** Rejects the calls in flight, and clears their timers. They may still take effect. */
  abort(reason: Error): void {
    for (const abort of this.#inFlight) abort(reason);
  }

  /** The same, and rejects all later calls. */
  close(reason: Error): void {
    this.#closed ??= reason;
    this.abort(reason);
  }

  protected call<Result>(key: string, start: () => Promise<Result>): Promise<Result> {
    if (this.#closed !== undefined) return Promise.reject(this.#closed);
    const turn = this.pace?.();
    if (turn !== undefined) return turn.then(() => this.call(key, start));
    let call: (Promise<Result> & { [abortRead]?(): void }) | undefined;
    let end: () => void;
    return new Promise<Result>((resolve, reject) => {
      const abort = (error: unknown): void => {
        reject(error);
        call?.[abortRead]?.();
      };
      const timeout = () => abort(new StorageError('failed', `${STORE} did not respond within ${TIMEOUT_MS} ms, for "${key}"`));
      const cancelTimer = deadlineTimer(timeout, TIMEOUT_MS);
      end = () => {
        cancelTimer();
        this.#inFlight.delete(abort);
      };
      this.#inFlight.add(abort);
      call = Promise.resolve(start());
      call.then(resolve, (error) => reject(storageError(STORE, error)));
    }).finally(() => end());
  }
}
