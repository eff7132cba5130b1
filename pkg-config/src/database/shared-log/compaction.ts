// The steps of a compaction or a cleanup. Each may run on another engine, so this has their progress.
import { reasonOf } from '../owner/driver.js';
import type { Step, StepOutcome } from './committer.js';
import type { LoadedEngine } from './engines.js';

/** A step that has filled the store is repeated with smaller merges. */
const FULL_RETRIES = 2;

export class Compaction {
  /** Whether a long read has kept garbage from being deleted. */
  isPinned = false;
  /** The error of a merge that it could not complete. */
  failure: Error | undefined;
  /** The checkpoints after which it leaves further merges to a later cleanup. */
  mergeSteps = Number.POSITIVE_INFINITY;
  #jobs: Step['job'][];
  #unmerged: string | undefined;
  #isErased = true;
  #beganMs = 0;
  #retries = 0;
  #isPartial = false;

  /** `isNeeded` is asked until the first step has started. */
  constructor(
    jobs: readonly Step['job'][],
    private isNeeded?: Step['isNeeded'],
  ) {
    // One checkpoint deletes the segments that the merges have replaced, and the next the slots with copies of their data. Only then does
    // a commit move the deadline, so an interrupted cleanup is repeated.
    this.#jobs = [...jobs, 'checkpoint', 'checkpoint', 'commit'];
  }

  /** At most one step of merging. It counts as pinned even if the pin ends meanwhile, so that a whole cleanup follows. */
  static underPin(jobs: readonly Step['job'][]): Compaction {
    const compaction = new Compaction(jobs);
    compaction.mergeSteps = 1;
    compaction.#isPartial = true;
    return compaction;
  }

  /** Whether {@link mergeSteps} has ended it early. */
  get isTruncated(): boolean {
    return this.mergeSteps <= 0;
  }

  get isDone(): boolean {
    return this.#jobs.length === 0;
  }

  /** @throws if the step fails */
  async step(run: (step: Step) => Promise<StepOutcome>): Promise<void> {
    const job = this.#jobs[0]!;
    const outcome = await run({ job, isNeeded: this.isNeeded, prepare: (loaded) => this.#prepare(job, loaded) });
    this.isNeeded = undefined;
    if (outcome === 'lost') return;
    if (outcome === 'done') this.#jobs = [];
    else if ('error' in outcome) {
      if (reasonOf(outcome.error) !== 'full' || ++this.#retries > FULL_RETRIES) throw outcome.error;
    } else if (job === 'checkpoint') {
      this.#jobs.shift();
      this.isPinned = outcome.isPinned || this.#isPartial;
    } else {
      this.#unmerged = outcome.unmerged;
      this.#isErased &&= outcome.isErased;
      this.failure = outcome.failure;
      if (!outcome.isUnfinished) this.#jobs.shift();
      else if (--this.mergeSteps <= 0) this.#jobs = this.#jobs.slice(1, -1);
    }
  }

  #prepare(job: Step['job'], loaded: LoadedEngine): void {
    const { engine } = loaded;
    if (job === 'compact' || job === 'cleanup') {
      if (this.#unmerged === undefined) [loaded.compaction, this.#beganMs] = [this, engine.date()];
      engine.resumeCompaction(this.#unmerged);
    } else if (job === 'commit' && !this.isPinned && !Number.isNaN(engine.cleanupDue())) {
      engine.finishCompaction(this.#isErased, loaded.compaction === this ? undefined : this.#beganMs);
    }
  }
}
