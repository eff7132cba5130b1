// Makes checkpoints and deletes the values that they supersede. The work is done in steps between groups, in proportion to the bytes
// written, so that it keeps up with any write load and a small write waits for one step at most.

import type { CheckpointJob, StoredEngine, StoredFormat } from '../engine/stored-format.js';
import type { StorageAdapter } from '../storage/adapter.js';
import {
  firstGeneration,
  journalPrefix,
  journalValue,
  manifestKey,
  pageKey,
  pagePrefix,
  termOf,
  termPrefix,
} from '../storage/keys.js';
import { putWhole, storedKeys } from '../storage/values.js';
import type { Journal } from './journal.js';
import { type Checkpoint, triples } from './recovery.js';

// A checkpoint begins when the journal is longer than 4 MB and than a quarter of the pages, or has 4,096 values. So whoever opens the database
// reads little more than its pages.
const JOURNAL_BYTES_MIN = 4 * 1024 * 1024;
const JOURNAL_SHARE = 4;
const JOURNAL_VALUES_MAX = 4096;
/** A lower limit on the bytes also lowers that on the values: reading a value costs about as much as replaying this many bytes. */
const VALUE_BYTES = JOURNAL_BYTES_MIN / JOURNAL_VALUES_MAX;
/** Keys that are deleted together. Deno KV takes 80 KB of keys at once, and each may have 2 KB. */
const DELETED_TOGETHER = 40;
/** What a step that writes no page counts as, in bytes. */
const STEP_BYTES = 64 * 1024;
/** A journal that is found at this multiple of its limit shows that earlier owners crashed before they completed a checkpoint. */
const OVERDUE_FACTOR = 2;

/** What was stored before the first checkpoint. */
const NOTHING: Checkpoint = { generation: 0, group: 0, pages: new Set(), bytes: 0 };

/** The checkpoints of a database that one owner makes. */
export class Checkpoints<Engine extends StoredEngine> {
  #job: { readonly job: CheckpointJob; readonly group: number } | undefined;
  #nextPage = 0;
  #roots = 0;
  /** The checkpoint before the current one stays, in case the storage has damaged that. Before the first, it is the journal alone. */
  #spare: Checkpoint | undefined;
  #garbage: string[] = [];
  /** Whether the journal alone has the whole database. */
  #isFirst: boolean;
  /** Whether the storage may hold values of an interrupted checkpoint or cleanup. They are deleted before more pages are written. */
  #mayHaveOrphans = true;
  /** The bytes of checkpoint work that the groups written so far call for. */
  #debtBytes = 0;
  /** Whether the checkpoint is to be completed before this owner's first write is acknowledged. */
  isOverdue: boolean;
  /** The length that the journal may have however small the database is. */
  journalBytesMin = JOURNAL_BYTES_MIN;

  constructor(
    private readonly format: StoredFormat<unknown>,
    private readonly storage: StorageAdapter,
    private readonly database: string,
    private readonly engine: Engine,
    private readonly journal: Journal,
    private current: Checkpoint | undefined,
    /** Throws once the engine has failed, and must not be asked any more. */
    private readonly refuseIfFailed: () => void,
  ) {
    this.#isFirst = current === undefined;
    this.isOverdue = this.#exceedsLimit(OVERDUE_FACTOR);
  }

  /** Stores the whole database anew, and deletes what was stored of it before. */
  async storeAll(): Promise<void> {
    this.abandon(true);
    this.engine.adopt();
    // No group brings this. What was stored before cannot stand in for it, so none of that stays.
    this.journal.group += 1;
    this.current = undefined;
    this.#isFirst = false;
    this.#mayHaveOrphans = false;
    this.#start();
    await this.complete();
  }

  /** To be called when a group has just been taken. Begins a checkpoint, which includes that group, if the journal has become long. */
  noteGroup(bytes: number): void {
    if (this.#job === undefined && this.#exceedsLimit(1)) this.#start();
    // At this rate, a checkpoint is complete when the next one is due.
    this.#debtBytes += bytes * JOURNAL_SHARE;
    for (const key of this.journal.fencing.takeFormerTermKeys()) this.#garbage.push(key);
  }

  #exceedsLimit(factor: number): boolean {
    const bytesMax = Math.max(this.journalBytesMin, (this.current?.bytes ?? 0) / JOURNAL_SHARE);
    const valuesMax = Math.min(JOURNAL_VALUES_MAX, bytesMax / VALUE_BYTES);
    return this.journal.bytes > factor * bytesMax || this.journal.values > factor * valuesMax;
  }

  #start(): void {
    const { journal } = this;
    const { group } = journal;
    this.#job = { job: this.engine.startCheckpoint(journal.fencing.term!, this.#nextPage), group };
    journal.beginAnew();
  }

  /** Does the work that the last groups call for, and at least one step. Returns false if nothing is left to do. */
  async advance(): Promise<boolean> {
    let debt = this.#debtBytes;
    this.#debtBytes = 0;
    do {
      if (this.#job === undefined && this.#garbage.length === 0) return false;
      this.refuseIfFailed();
      debt -= await this.#step();
    } while (debt > 0);
    return true;
  }

  /** Does all remaining work. */
  complete(): Promise<boolean> {
    this.isOverdue = false;
    this.#debtBytes = Number.POSITIVE_INFINITY;
    return this.advance();
  }

  /** Returns the cost of the step in bytes. Deletions come first: under steady writes there is always another checkpoint to write. */
  async #step(): Promise<number> {
    if (this.#garbage.length > 0) {
      await this.#deleteGarbage();
    } else if (this.#mayHaveOrphans) {
      await this.#findGarbage();
    } else {
      const { job, group } = this.#job!;
      const page = job.nextPage();
      if (page !== undefined) return this.#putPage(page);
      await this.#finish(job, group);
    }
    return STEP_BYTES;
  }

  async #deleteGarbage(): Promise<void> {
    // If this batch fails, the rest is listed again later: pages must not be deleted before their root.
    const garbage = this.#garbage;
    this.#garbage = [];
    await this.storage.batch(garbage.splice(-DELETED_TOGETHER).map((key) => ({ key })));
    this.#garbage = garbage;
  }

  async #putPage(page: Uint8Array): Promise<number> {
    const key = pageKey(this.database, this.journal.fencing.term!, this.#nextPage);
    this.#nextPage += 1;
    await putWhole(this.storage, key, page);
    return page.length;
  }

  async #finish(job: CheckpointJob, group: number): Promise<void> {
    const { journal, storage } = this;
    const generation = firstGeneration(journal.fencing.term!) + this.#roots;
    this.#roots += 1;
    await storage.put(manifestKey(this.format.manifestPrefix(this.database), generation), job.root(generation, group));
    await journal.fencing.refuseIfOvertaken();
    this.refuseIfFailed();
    const places = triples(job.pages());
    const pages = new Set(places.map(([term, number]) => pageKey(this.database, term, number)));
    const bytes = places.reduce((sum, [, , length]) => sum + length, 0);
    this.#job = undefined;
    this.engine.finishCheckpoint(job);
    this.#spare = this.#isFirst ? NOTHING : this.current;
    this.#isFirst = false;
    this.current = { generation, group, pages, bytes };
    await this.#findGarbage();
  }

  async #findGarbage(): Promise<void> {
    this.#mayHaveOrphans = false;
    const unneeded = await this.#unneeded();
    // Without a later owner now, there was none when the keys were listed: nothing of its own is among them.
    await this.journal.fencing.refuseIfOvertaken();
    this.#garbage = unneeded;
  }

  /**
   * Everything stored that neither checkpoint needs, also what a crash has left. Roots come last, and so go first. Before this owner's first
   * checkpoint, only the one that it has opened, and so verified, is kept.
   */
  async #unneeded(): Promise<string[]> {
    const { current, database, format, journal, storage } = this;
    const kept = [current ?? NOTHING, this.#spare].filter((checkpoint) => checkpoint !== undefined);
    const group = Math.min(...kept.map((checkpoint) => checkpoint.group));
    const base = (key: string): string => key.replace(/\.\d+$/, '');
    const pages = await storedKeys(storage, pagePrefix(database));
    const values = await storedKeys(storage, journalPrefix(database));
    const chunks = await storedKeys(storage, format.chunkPrefix(database));
    const terms = storage.isExclusive === true ? [] : await storedKeys(storage, termPrefix(database));
    const roots = await storedKeys(storage, format.manifestPrefix(database));
    return [
      ...chunks,
      ...pages.filter((key) => !kept.some((checkpoint) => checkpoint.pages.has(base(key)))),
      ...values.filter((key) => (journalValue(database, base(key))?.first ?? 0) <= group),
      ...terms.filter((key) => termOf(database, key) < journal.fencing.term!),
      ...roots.filter((key) => !kept.some(({ generation }) => format.generationOf(database, key) === generation)),
    ];
  }

  /** Abandons a checkpoint that is in progress. The next one deletes its pages. */
  abandon(mayCallEngine: boolean): void {
    this.#mayHaveOrphans = true;
    if (mayCallEngine) this.#job?.job.free();
    this.#job = undefined;
  }
}
