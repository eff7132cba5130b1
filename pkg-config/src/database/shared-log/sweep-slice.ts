// Runs an engine's TTL sweeps for a limited number of rows, and waits for their blocks.
import { deferred } from '../../base/deferred.js';
import { deadlineTimer, delay, isFake } from '../../base/host-timers.js';
import type { Session } from '../engine/session.js';
import { type StorageJob, storageJobs } from '../engine/storage-jobs.js';

const TIMEOUT_MS = 3_000;
/** Longer than a sweeper's first backoff, and than the delay after which a new engine resumes a backfill. */
const PAUSE_MS = { retry: 150, backfill: 2 };
/** More than a block usually has. */
const RETRY_ROWS = 256;

/** For {@link limit}: all tables without a limit of their own. */
export const OTHER_TABLES = '';

/** Numbers of rows by table. */
export type Rows = Map<string, number>;

export const jobsOf = (session: Session, kind: StorageJob['kind']): StorageJob[] =>
  session.isOpen ? session.use(storageJobs).filter((job) => job.kind === kind) : [];

/** Sets or removes the limit of a table's sweeps. Returns what was left of the previous one. */
export const limit = (session: Session, table: string, rows?: number): number =>
  session.isOpen ? session.useStored((engine) => engine.limitSweeps(table, rows)) : 0;

export class SweepSlice {
  readonly #timeout = deferred();
  #isLate = false;

  constructor(private readonly session: Session) {}

  get #mayContinue(): boolean {
    return !this.#isLate && this.session.isOpen;
  }

  /** Returns the tables that need another slice. It leaves the engine's own sweeps paused. */
  async run(limits: Rows, committer: { readonly isBackfillDue: boolean }): Promise<string[]> {
    const { session } = this;
    const cancel = deadlineTimer(() => {
      this.#isLate = true;
      this.#timeout.resolve();
    }, TIMEOUT_MS);
    try {
      limit(session, OTHER_TABLES, 0);
      // Stored rows expire only once their TTL index is built. The progress of its backfill is lost without a checkpoint.
      if (jobsOf(session, 'backfill').some(({ table, index }) => limits.has(table) && index === undefined)) {
        await this.#pause(PAUSE_MS.backfill);
        const isWorking = () => session.use((engine) => engine.hasPostponed() || engine.isJobLoading());
        while (this.#mayContinue && !committer.isBackfillDue && isWorking()) await this.#step().then(() => this.#pause(0));
      }
      const behind = await this.#sweep(new Map(limits));
      // Unreadable rows stay first in the queue, and would use up every slice.
      const blocked = behind.filter((table) => jobsOf(session, 'ttl').some((job) => job.table === table && job.failures > 0));
      if (blocked.length > 0) {
        await this.#pause(PAUSE_MS.retry);
        await this.#sweep(new Map(blocked.map((table) => [table, RETRY_ROWS])));
      }
      return behind.filter((table) => !blocked.includes(table));
    } finally {
      cancel();
    }
  }

  /** Returns the tables that have reached their limit. A last pass finds the next expiry of the others, which a checkpoint then stores. */
  async #sweep(left: Rows): Promise<string[]> {
    const { session } = this;
    for (let hasMore = true; hasMore && this.#mayContinue;) {
      for (const [table, rows] of left) limit(session, table, rows);
      session.use((engine) => engine.sweep());
      await this.#step();
      hasMore = false;
      for (const [table, before] of left) {
        const rows = limit(session, table);
        hasMore ||= rows > 0 && rows < before;
        left.set(table, rows);
      }
    }
    return this.#isLate ? [] : [...left.keys()].filter((table) => left.get(table) === 0);
  }

  async #step(): Promise<void> {
    const { session } = this;
    session.tickInBackground();
    if (session.isOpen) await Promise.race([session.loads.whenJobsLoaded(), this.#timeout.promise]);
  }

  async #pause(ms: number): Promise<void> {
    if (!isFake) await delay(ms);
    if (this.#mayContinue) this.session.tickInBackground();
  }
}
