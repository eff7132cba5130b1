// A single owner's job that deletes obsolete data. The engine stores its deadline, and moves it after a failure.
import type { SessionHooks } from '../engine/session-persistence.js';
import { type Job, NEVER } from '../jobs/job.js';
import type { Jobs } from '../jobs/jobs.js';
import { CLEANUP, CLEANUP_PAUSE_MS, waitUntil } from '../jobs/kinds.js';
import type { Driver } from './driver.js';

interface Owner {
  /** A virtual clock does not advance by waiting. */
  readonly isVirtual: boolean;
  mayStart(): boolean;
  /** Takes the checkpoints of one slice. */
  merge(): Promise<void>;
}

export class Cleanup {
  readonly job: Job;
  /** A backfill keeps its input stored, so a cleanup is repeated after it. A small one would request no checkpoint. */
  awaitsBackfill = false;
  /** On the database's clock; NaN if there is no obsolete data. */
  #deadline = Number.NaN;
  #isDue = false;

  constructor(
    jobs: Jobs,
    private readonly driver: Driver,
    private readonly hooks: SessionHooks,
    private readonly owner: Owner,
  ) {
    this.job = jobs.add(CLEANUP, { waitMs: () => this.#waitMs(), step: () => this.#step() });
  }

  #waitMs(): number {
    if (!this.owner.mayStart()) return NEVER;
    return this.#isDue ? 0 : this.owner.isVirtual ? NEVER : waitUntil(this.#deadline, this.hooks.now);
  }

  /** To be called after a commit, which may have moved the deadline. */
  follow(): void {
    const deadline = this.driver.use((engine) => engine.cleanupDue());
    if (!Object.is(deadline, this.#deadline)) this.check();
  }

  /** Starts a step if the deadline had passed at the engine's last call. */
  check(): void {
    if (this.#read()) void this.job.runIfDue();
    else this.job.update();
  }

  /** Returns whether it is due. */
  #read(): boolean {
    this.driver.use((engine) => {
      this.#deadline = engine.cleanupDue();
      this.#isDue = this.#deadline <= engine.now() || (this.awaitsBackfill && !engine.isBackfilling());
    });
    return this.#isDue;
  }

  async #step(): Promise<void> {
    // An idle engine has not read the clock.
    if (!this.#read()) this.hooks.onResume();
    try {
      if (!this.#read()) return;
      this.awaitsBackfill = this.driver.use((engine) => engine.isBackfilling()) === true;
      await this.owner.merge();
    } finally {
      this.#read();
      if (waitUntil(this.#deadline, this.hooks.now) === 0) this.job.pause(CLEANUP_PAUSE_MS);
    }
  }
}
