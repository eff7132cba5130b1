// The steps of a compaction or a cleanup. Each may run on another engine, so this has their progress.
import { reasonOf } from '../owner/driver.js';
import { deleteProgress, hasProgress, progressGeneration, readProgress, storeProgress } from './cleanup-progress.js';
import type { Step, StepOutcome } from './committer.js';
import type { LoadedEngine, SharedStore } from './engines.js';

/** A step that has filled the store is repeated with smaller merges. */
const FULL_RETRIES = 2;

/**
 * A step of a cleanup *claims* it by postponing its deadline. If a step that a request awaits is interrupted, it may have killed that request.
 * Hosts end background work routinely.
 */
export const CLAIM_SECONDS = { awaited: 3_600, background: 15 };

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
  /** The generation of the last progress that it has read or stored. */
  #generation: number | undefined;
  /** The deadline that its last step has set. */
  #claimedUntil: number | undefined;
  #hasStarted = false;

  /** `isNeeded` is asked until the first step has started, and again after {@link release}. */
  constructor(
    jobs: readonly Step['job'][],
    private readonly isNeeded?: Step['isNeeded'],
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

  /** Whether another instance has completed a step since this one's last. */
  #isOvertaken(store: SharedStore): boolean {
    return this.#generation !== undefined && progressGeneration(store) > this.#generation;
  }

  /** Lets any instance take the next step after `seconds`. If that commit fails, the claim expires. */
  async release(store: SharedStore, run: (step: Step) => Promise<StepOutcome>, seconds: number): Promise<void> {
    // Under a pin, no progress is stored, and each instance would repeat the same step.
    if (this.#claimedUntil === undefined || this.isDone || this.isPinned) return;
    this.#hasStarted = false;
    await run({
      job: 'commit',
      isNeeded: ({ engine }) => engine.cleanupDue() === this.#claimedUntil && !this.#isOvertaken(store),
      prepare: ({ engine }) => engine.postponeCleanup(seconds),
    });
  }

  /** @throws if the step fails */
  async step(
    store: SharedStore,
    run: (step: Step) => Promise<StepOutcome>,
    claimSeconds = CLAIM_SECONDS.awaited,
  ): Promise<void> {
    const isResumable = this.#resumedMs !== undefined;
    if (isResumable && this.#generation === undefined) {
      this.#generation = progressGeneration(store);
      if (hasProgress(store)) await this.#resume(store);
    }
    const job = this.#jobs[0]!;
    let wasNeeded = true;
    const outcome = await run({
      job,
      // A lost slot may show that another instance has taken this step.
      isNeeded: (loaded) => (wasNeeded = !this.#isOvertaken(store) && (this.#hasStarted || this.isNeeded?.(loaded) !== false)),
      prepare: (loaded) => this.#prepare(job, loaded, claimSeconds),
    });
    this.#hasStarted = true;
    if (outcome === 'lost') return;
    if (outcome === 'done') {
      this.#jobs = [];
      if (job === 'commit' && wasNeeded && hasProgress(store)) await deleteProgress(store);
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
    this.#generation = store.log.generation;
    return storeProgress(store, {
      beganMs: this.#beganMs,
      isErased: this.#isErased,
      unmerged: this.#unmerged!,
      stepsLeft: this.#jobs.length,
    });
  }

  #prepare(job: Step['job'], loaded: LoadedEngine, claimSeconds: number): void {
    const { engine } = loaded;
    if (this.#resumedMs !== undefined) {
      // Under a pin, the last commit leaves the cleanup due.
      engine.postponeCleanup(job === 'commit' ? CLAIM_SECONDS.awaited : claimSeconds);
      this.#claimedUntil = engine.cleanupDue();
    }
    if (job === 'compact' || job === 'cleanup') {
      if (this.#unmerged === undefined) [loaded.compaction, this.#beganMs] = [this, engine.date()];
      engine.resumeCompaction(this.#unmerged);
    } else if (job === 'commit' && !this.isPinned && !Number.isNaN(engine.cleanupDue())) {
      this.mayMissDrop = loaded.compaction !== this && engine.hasDroppedData();
      engine.finishCompaction(this.#isErased, loaded.compaction === this ? undefined : this.#beganMs);
    }
  }
}
