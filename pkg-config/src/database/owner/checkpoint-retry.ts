// The job that repeats a failed checkpoint. Its failure is the warning `checkpointFailing`. See docs/internals/storage.md.
import { elapsedMs } from '../../base/host-timers.js';
import { type Job, NEVER } from '../jobs/job.js';
import type { Jobs } from '../jobs/jobs.js';
import { CHECKPOINT_RETRY } from '../jobs/kinds.js';
import { reasonOf } from './driver.js';
import type { StorageHealth } from './storage-health.js';

/** After so many failures in a row, the engine's own requests for a checkpoint are granted only at this interval. */
const PROMPT_RETRIES = 3;
const REQUEST_INTERVAL_MS = 1_000;

export interface CheckpointSource {
  /** False while the database is closing, or cannot store a checkpoint for a reason that its health does not show. */
  mayStart(): boolean;
  /** Whether this process has found an overlong journal that no checkpoint has replaced, and is not a mere reader. */
  isOverdue(): boolean;
  /** Resolves when a checkpoint has ended, or cannot continue. The outcome goes to `succeed()` or `fail()`, as that of any other. */
  attempt(): Promise<unknown>;
}

export class CheckpointRetry {
  readonly job: Job;
  /** Whether the waker runs it for an overlong journal. */
  #isScheduled = false;
  /** Whether an outage has begun during the last attempt. If its end made the job due, the two could alternate without a backoff. */
  #mayHaveCausedOutage = false;
  /** Whether a write of the last attempt has hung. It is not repeated, because each would cause an outage. */
  #hasHung = false;
  /** The failures of all checkpoints since the last success. */
  #failuresInRow = 0;
  #failedAt = 0;

  constructor(
    jobs: Jobs,
    private readonly health: StorageHealth,
    private readonly source: CheckpointSource,
  ) {
    this.job = jobs.add(CHECKPOINT_RETRY, {
      waitMs: () => (this.#mayStart && (this.job.failures > 0 || (this.#isScheduled && source.isOverdue())) ? 0 : NEVER),
      step: () => this.#step(),
    });
    health.onOutage = (isOver) => this.#followOutage(isOver);
  }

  /** Why the last checkpoint has failed. */
  get error(): unknown {
    return this.job.error;
  }

  /** A failure resumes the writes that wait, and each resumption repeats the engine's request. Without a pause, that would be a busy loop. */
  get grantsRequests(): boolean {
    return this.#failuresInRow < PROMPT_RETRIES || elapsedMs() - this.#failedAt >= REQUEST_INTERVAL_MS;
  }

  get #mayStart(): boolean {
    return !this.#hasHung && this.health.isWorking && this.source.mayStart();
  }

  /** Whether {@link runIfDue} has anything to wait for. */
  get isDue(): boolean {
    return this.job.waitMs === 0 || (this.#mayStart && this.job.failures === 0 && this.source.isOverdue());
  }

  /** For `status()`. Only this call makes a process that has not written check an overlong journal. It never rejects. */
  runIfDue(): Promise<void> | undefined {
    return this.isDue ? this.job.run().catch(() => {}) : undefined;
  }

  /** Checks an overlong journal after a pause, in which another instance may complete its checkpoint. */
  schedule(): void {
    this.#isScheduled = true;
    this.job.pause(CHECKPOINT_RETRY.backoff!.first);
  }

  /** Takes the failure of any checkpoint. Only the job's own attempts prolong its backoff, and they repeat no event. */
  fail(error: unknown, isInOutage: boolean): void {
    const { health, job } = this;
    this.#failuresInRow += 1;
    this.#failedAt = elapsedMs();
    if (job.running === undefined) this.#hasHung = this.#mayHaveCausedOutage = false;
    if (job.running === undefined && job.failures > 0) job.fail(error, job.failures, job.delayMs);
    else job.fail(error);
    if (isInOutage || (job.running !== undefined && health.isGrowing)) health.onChange?.();
    else health.tell({ state: 'growing', reason: reasonOf(error), error: error as Error });
  }

  /** Takes the success of any checkpoint. */
  succeed(): void {
    const { failures } = this.job;
    this.#hasHung = this.#mayHaveCausedOutage = this.#isScheduled = false;
    this.#failuresInRow = 0;
    this.job.succeed();
    this.health.endGrowth();
    if (failures > 0) this.health.onChange?.();
  }

  /** Continues with the failure of a previous owner or engine. The next attempt is due at once, and confirms or clears it. */
  inherit(error: unknown): void {
    if (error !== undefined) this.job.fail(error, 1, 0);
  }

  /** To be called when a write has exceeded its deadline. */
  noteHungWrite(): void {
    this.#hasHung ||= this.job.running !== undefined;
  }

  #followOutage(isOver: boolean): void {
    const { job } = this;
    if (!isOver) this.#mayHaveCausedOutage = job.running !== undefined;
    // The outage may have been the cause.
    else if (job.failures > 0 && !this.#mayHaveCausedOutage) job.fail(job.error, job.failures, 0);
    else job.update();
  }

  async #step(): Promise<void> {
    this.#isScheduled = this.#mayHaveCausedOutage = false;
    await this.source.attempt();
    // An attempt without an outcome must not end the warning.
    if (this.job.failures > 0) throw this.error;
  }
}
