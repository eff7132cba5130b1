// Slices the reclamation of a full storage, on a host whose checkpoints do not yield. The engine would take one after another until it has
// rewritten the database, and the host would commit none of them, nor the deletions that have started it.
import { type Job, NEVER } from '../jobs/job.js';
import type { Jobs } from '../jobs/jobs.js';
import { CLEANUP_PAUSE_MS } from '../jobs/kinds.js';
import type { OwnerLog } from './owner-log.js';

export class Reclamation {
  readonly job: Job;
  #isSliceOver = false;

  /** `resume` resolves when the engine is idle, or has paused again. */
  constructor(
    jobs: Jobs,
    private readonly log: OwnerLog,
    private readonly sliceBytes: number,
    resume: () => Promise<void> | undefined,
  ) {
    const step = () => {
      this.endPause();
      log.reclaimedBytes &&= 0;
      return resume();
    };
    this.job = jobs.add({ name: 'cleanup', isStored: true }, { waitMs: () => (this.isPaused ? 0 : NEVER), step });
  }

  /** Whether the next checkpoint is left to the job, or to a request that needs it. */
  get isPaused(): boolean {
    return this.#isSliceOver && this.log.reclaimedBytes !== undefined;
  }

  noteCheckpoint(hasWorkLeft: boolean): void {
    this.#isSliceOver = hasWorkLeft && (this.log.reclaimedBytes ?? 0) >= this.sliceBytes;
    if (this.#isSliceOver) this.job.pause(CLEANUP_PAUSE_MS);
  }

  endPause(): void {
    this.#isSliceOver = false;
  }
}
