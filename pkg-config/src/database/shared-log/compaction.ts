// The steps of a compaction or a cleanup. Each may run on another engine, so this has their progress.
import { reasonOf } from '../owner/driver.js';
import { deleteProgress, hasProgress, readProgress, storeProgress } from './cleanup-progress.js';
import type { Step, StepOutcome } from './committer.js';
import type { LoadedEngine, SharedStore } from './engines.js';

/** A step that has filled the store is repeated with smaller merges. */
const FULL_RETRIES = 2;

export class Compaction {
  /** Whether a long read has kept garbage from being deleted. */
  isPinned = false;
  /** Whether a table may have been dropped too late for it. Only the engine on which it began still knows that afterwards. */
  mayMissDrop = false;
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
  /** Set if instances continue it from each other: the date at which this one took it up. */
  #resumedMs: number | undefined;

  /** `isNeeded` is asked until the first step has started. */
  constructor(
    jobs: readonly Step['job'][],
    private isNeeded?: Step['isNeeded'],
  ) {
    // One checkpoint deletes the segments that the merges have replaced, and the next the slots with copies of their data. Only then does
    // a commit move the deadline, so an interrupted cleanup stays due.
    this.#jobs = [...jobs, 'checkpoint', 'checkpoint', 'commit'];
  }

  /** At most one step of merging. It counts as pinned even if the pin ends meanwhile, so that a whole cleanup follows. */
  static underPin(jobs: readonly Step['job'][]): Compaction {
    const compaction = new Compaction(jobs);
    compaction.mergeSteps = 1;
    compaction.#isPartial = true;
    return compaction;
  }

  /** The cleanup at the deadline. It continues from the stored progress, and stores its own after each step. */
  static resumable(isDue: Step['isNeeded'], dateMs: number): Compaction {
    const compaction = new Compaction(['cleanup'], isDue);
    compaction.#resumedMs = dateMs;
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
  async step(store: SharedStore, run: (step: Step) => Promise<StepOutcome>): Promise<void> {
    const isResumable = this.#resumedMs !== undefined;
    const resumes = isResumable && this.isNeeded !== undefined && hasProgress(store);
    if (resumes) await this.#resume(store);
    const job = this.#jobs[0]!;
    // Only the checkpoint of a cleanup postpones the deadline, which keeps other instances from taking the same step.
    const requested = resumes && job === 'checkpoint' ? 'cleanup' : job;
    const outcome = await run({
      job: requested,
      isNeeded: this.isNeeded,
      prepare: (loaded) => this.#prepare(requested, loaded),
    });
    this.isNeeded = undefined;
    if (outcome === 'lost') return;
    if (outcome === 'done') {
      this.#jobs = [];
      if (job === 'commit' && hasProgress(store)) await deleteProgress(store);
    } else if ('error' in outcome) {
      if (reasonOf(outcome.error) !== 'full' || ++this.#retries > FULL_RETRIES) throw outcome.error;
    } else if (job === 'checkpoint') {
      this.#jobs.shift();
      this.isPinned = outcome.isPinned || this.#isPartial;
      if (isResumable && !this.isPinned && !this.isTruncated) await this.#save(store);
    } else {
      this.#unmerged = outcome.unmerged;
      this.#isErased &&= outcome.isErased;
      this.failure = outcome.failure;
      if (!outcome.isUnfinished) this.#jobs.shift();
      if (isResumable) await this.#save(store);
      if (outcome.isUnfinished && --this.mergeSteps <= 0) this.#jobs = this.#jobs.slice(1, -1);
    }
  }

  async #resume(store: SharedStore): Promise<void> {
    const progress = await readProgress(store);
    // If the clock was set back, deletions during the cleanup would seem to precede it.
    if (progress === undefined || progress.beganMs > this.#resumedMs!) return;
    [this.#beganMs, this.#isErased, this.#unmerged] = [progress.beganMs, progress.isErased, progress.unmerged];
    this.#jobs = this.#jobs.slice(-progress.stepsLeft);
  }

  #save(store: SharedStore): Promise<void> {
    return storeProgress(store, {
      beganMs: this.#beganMs,
      isErased: this.#isErased,
      unmerged: this.#unmerged!,
      stepsLeft: this.#jobs.length,
    });
  }

  #prepare(job: Step['job'], loaded: LoadedEngine): void {
    const { engine } = loaded;
    if (job === 'compact' || job === 'cleanup') {
      if (this.#unmerged === undefined) [loaded.compaction, this.#beganMs] = [this, engine.date()];
      engine.resumeCompaction(this.#unmerged);
    } else if (job === 'commit' && !this.isPinned && !Number.isNaN(engine.cleanupDue())) {
      this.mayMissDrop = loaded.compaction !== this && engine.hasDroppedData();
      engine.finishCompaction(this.#isErased, loaded.compaction === this ? undefined : this.#beganMs);
    }
  }
}
