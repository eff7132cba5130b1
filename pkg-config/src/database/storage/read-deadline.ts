// The deadline of storage reads. It wraps the adapter itself, below encryption and every cache, so nothing keeps a read that has timed out.
import { DatabaseClosedError } from '../../base/errors.js';
import { deadlineTimer } from '../../base/host-timers.js';
import { StorageError } from '../../base/storage-error.js';
import type { StorageAdapter } from './adapter.js';
import { rangeReader } from './values.js';

/** A method of the promise of a built-in adapter's read. It releases what the read holds, such as a socket. */
export const abortRead = Symbol('abortRead');

/** A deletion lists the whole database, which takes many pages. */
const FULL_LISTING_TIMEOUTS = 20;

/** The reads that one database has in flight. */
export class ReadDeadline {
  readonly #inFlight = new Set<(error: Error) => void>();
  #isClosed = false;

  constructor(
    private readonly settings: {
      readonly name: string;
      readonly readTimeoutMs: number;
      readonly host: { readonly isRequestScoped: boolean };
    },
  ) {}

  /** Each read has its own timer: it keeps the process alive, and in a Worker it belongs to the same request as the read. */
  run<Result>(key: string, start: () => Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (this.#isClosed) throw new DatabaseClosedError();
      const { name, readTimeoutMs, host } = this.settings;
      const ms = key === `${name}/` ? readTimeoutMs * FULL_LISTING_TIMEOUTS : readTimeoutMs;
      const read: Promise<Result> & { [abortRead]?(): void } = Promise.resolve(start());
      const end = (): void => {
        cancelTimer();
        this.#inFlight.delete(abort);
      };
      const abort = (error: Error): void => {
        end();
        reject(error);
        read[abortRead]?.();
      };
      const cancelTimer = deadlineTimer(() => abort(timeoutError(key, ms)), ms);
      // A Worker request cannot clear another's timer, and a cancelled one would never remove its entry.
      if (!host.isRequestScoped) this.#inFlight.add(abort);
      read.then(end, end);
      read.then(resolve, reject);
    });
  }

  /** Rejects the reads in flight, and all later ones. */
  close(): void {
    this.#isClosed = true;
    for (const abort of this.#inFlight) abort(new DatabaseClosedError());
  }

  /** The storage with a deadline on `get`, `getRange` and `list`. Closing it ends its reads, and calls `release`. */
  around<Storage extends StorageAdapter>(storage: Storage, release?: () => Promise<void>): Storage {
    const overrides: Partial<StorageAdapter> = {
      supportsGetRange: rangeReader(storage) !== undefined,
      get: (key) => this.run(key, () => storage.get(key)),
      getRange: (key, offset, length) => this.run(key, () => storage.getRange!(key, offset, length)),
      list: (prefix) => this.run(prefix, () => storage.list(prefix)),
      close: async () => {
        this.close();
        await release?.();
      },
    };
    return new Proxy(overrides as Storage, {
      has: (_, member) => member in storage,
      get(target, member) {
        if (member in target) return target[member as keyof Storage];
        const value = storage[member as keyof Storage];
        return typeof value === 'function' ? value.bind(storage) : value;
      },
    });
  }
}

function timeoutError(key: string, ms: number): StorageError {
  const message = `a read of "${key}" timed out: the storage did not respond within ${ms} ms (readTimeoutMs)`;
  return new StorageError('failed', message, { cause: Object.assign(new Error(message), { name: 'TimeoutError' }) });
}
