// Browsers count deleted values towards the quota until they have reclaimed their space. Firefox does that before a retry. Chromium keeps values
// under 64 KB in LevelDB, which compacts after writes: a full one would stay full. See "At the quota" in docs/internals/tabs.md.
import { delay, elapsedMs } from '../base/host-timers.js';
import { isFull } from '../base/storage-error.js';
import { aborted, ended, type IndexedDbConnection, keysOf } from './indexeddb-connection.js';

const SCRATCH = 'snowglobe-scratch';
const RETRIES_MAX = 5;
const PROBED_KEYS = 5;
/** LevelDB merges a file into the next level once so many reads have missed in it: one for each 16 KB of its 2 MB. */
const MISSES_PER_FILE = 140;
/** A compaction may miss garbage, so it is repeated after this time even without progress. */
const IDLE_MS = 3_000;
const POLL_MS = 30;
const POLLS_MAX = 60;
/** A smaller change of the usage is no progress. */
const PROGRESS_BYTES = 32 * 1024;

export class Reclaimer {
  /** Whether values were deleted since the last compaction that made no progress. */
  hasGarbage = true;
  #compactedAt = 0;
  #compaction: Promise<void> | undefined;

  constructor(private readonly connection: IndexedDbConnection) {}

  /** Runs `write`, and retries it if it exceeds the quota: once, and then for as long as space is being reclaimed. */
  async run(write: () => Promise<void>): Promise<void> {
    for (let retries = 0; ; retries += 1) {
      try {
        return await write();
      } catch (error) {
        const isChromium = /Chrome\//.test(globalThis.navigator?.userAgent);
        if (!isFull(error) || retries >= (isChromium && this.hasGarbage ? RETRIES_MAX : 1)) throw error;
        if (isChromium) this.#compaction ??= this.#compact().finally(() => (this.#compaction = undefined));
        await this.#compaction;
      }
    }
  }

  async #compact(): Promise<void> {
    const before = await this.#usage();
    if (!this.hasGarbage && elapsedMs() - this.#compactedAt < IDLE_MS) return;
    // The deletion of a database flushes the log, and compacts level 0.
    const request = indexedDB.open(SCRATCH);
    request.onsuccess = () => request.result.close();
    indexedDB.deleteDatabase(SCRATCH);
    await this.#settledUsage();
    const { result: keys } = await this.#transact('readonly', (entries) => keysOf(entries, ''));
    const offset = Math.random();
    const sample = Array.from(
      { length: PROBED_KEYS },
      (_, at) => keys[Math.floor(((at + offset) / PROBED_KEYS) * keys.length)],
    );
    await this.#transact('readonly', (entries) => {
      // The file of the first key also has Chromium's undo logs.
      for (let miss = 0; miss < MISSES_PER_FILE; miss += 1) for (const key of [keys[0], ...sample]) entries.get(`${key}!`);
    });
    this.hasGarbage = Math.abs((await this.#settledUsage()) - before) >= PROGRESS_BYTES;
    this.#compactedAt = elapsedMs();
  }

  /** No event reports the end of a compaction. */
  async #settledUsage(): Promise<number> {
    for (let poll = 0, before = 0; ; poll += 1) {
      await delay(POLL_MS);
      const usage = await this.#usage();
      if (Math.abs(usage - before) < PROGRESS_BYTES || poll === POLLS_MAX) return usage;
      before = usage;
    }
  }

  async #usage(): Promise<number> {
    // Chromium measures again only after a commit. No key is a number.
    await this.#transact('readwrite', (entries) => entries.delete(0));
    return (await navigator.storage?.estimate())?.usage ?? 0;
  }

  #transact<Result>(mode: IDBTransactionMode, request: (entries: IDBObjectStore) => Result): Promise<Result> {
    return this.connection.transact(mode, async (entries, transaction) => {
      const result = request(entries);
      transaction.commit();
      if (!(await ended(transaction))) throw transaction.error ?? aborted();
      return result;
    });
  }
}
