import { DatabaseClosedError } from '../../base/errors.js';
import { deadlineTimer } from '../../base/host-timers.js';
import { abortRead } from './abort-read.js';
import type { StorageAdapter, StorageOperation } from './adapter.js';
import { readInto } from './direct-read.js';
import { lastKeyReaders } from './last-key.js';
import { locationId } from './location-id.js';
import { revocableLock } from './revocable-lock.js';
import { deferredPut, directAppends, directAppendsOf, type JournalStorage, rangeReader } from './values.js';
import { type DeadlineSettings, timeoutError, WriteDeadline } from './write-deadline.js';

/** A deletion lists the whole database, which takes many pages. */
const FULL_LISTING_TIMEOUTS = 20;

const DIRECTORY_MEMBERS = [readInto, locationId, revocableLock];
/** The members of a storage that need no deadline. */
const FORWARDED = ['maxValueBytes', 'maxAppendedBytes', 'journalPartBytes', 'isExclusive', ...DIRECTORY_MEMBERS];

type Write = (target?: string | readonly StorageOperation[], value?: Uint8Array) => Promise<unknown>;

/** The reads that one database has in flight. */
export class ReadDeadline {
  /** If it returns true, reads cannot hang, and get no timer. */
  isImmediate: (() => boolean) | undefined;
  readonly #inFlight = new Set<(error: Error) => void>();
  #isClosed = false;

  constructor(private readonly settings: DeadlineSettings) {}

  /** Each read has its own timer: it keeps the process alive, and in a Worker it belongs to the same request as the read. */
  run<Result>(key: string, start: () => Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (this.#isClosed) throw new DatabaseClosedError();
      const { name, readTimeoutMs, host } = this.settings;
      const ms = key === `${name}/` ? readTimeoutMs * FULL_LISTING_TIMEOUTS : readTimeoutMs;
      const read: Promise<Result> & { [abortRead]?(): void } = Promise.resolve(start());
      if (this.isImmediate?.()) return void read.then(resolve, reject);
      const end = (): void => {
        cancelTimer();
        this.#inFlight.delete(abort);
      };
      const abort = (error: Error): void => {
        end();
        reject(error);
        read[abortRead]?.();
      };
      const cancelTimer = deadlineTimer(() => abort(timeoutError('read', key, ms)), ms);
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

  /** The storage with a deadline on each call. Closing it ends its reads, and calls `release`. */
  around<Storage extends StorageAdapter>(
    storage: Storage,
    release = async (): Promise<void> => {},
    writes = new WriteDeadline(this.settings),
  ): Storage {
    const direct = directAppendsOf(storage);
    const timed: Partial<JournalStorage> = {
      [directAppends]: direct && { ...direct, append: (key, bytes) => writes.runDirect(key, () => direct.append(key, bytes)) },
      supportsGetRange: rangeReader(storage) !== undefined,
      get: (key) => this.run(key, () => storage.get(key)),
      getRange: (key, offset, length) => this.run(key, () => storage.getRange!(key, offset, length)),
      list: (prefix) => this.run(prefix, () => storage.list(prefix)),
      close: async () => {
        this.close();
        await writes.close(release);
      },
    };
    const methods = storage as unknown as Record<PropertyKey, Write>;
    for (const method of ['put', 'append', 'create', 'delete', 'batch', 'sync', deferredPut]) {
      const write: Write = (...args) => {
        const key = typeof args[0] === 'string' ? args[0] : (args[0]?.[0]?.key ?? this.settings.name);
        return writes.run(key, () => methods[method]!(...args));
      };
      const exists = method === deferredPut ? method in storage : typeof methods[method] === 'function';
      if (exists) Object.assign(timed, { [method]: write });
    }
    for (const member of FORWARDED) {
      const get = (): unknown => (typeof methods[member] === 'function' ? methods[member].bind(storage) : methods[member]);
      if (typeof member === 'string' || member in storage) Object.defineProperty(timed, member, { get });
    }
    const lastKey = lastKeyReaders.get(storage);
    if (lastKey) lastKeyReaders.set(timed, (prefix, before) => this.run(prefix, () => lastKey(prefix, before)));
    return timed as Storage;
  }
}
