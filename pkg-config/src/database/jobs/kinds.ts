// The jobs that single owners and shared logs have in common. Each supplies only the step.
import { type JobKind, NEVER } from './job.js';

const RETRY_MS = { first: 5_000, max: 5_000 };

export const READ_PROBE: JobKind = { name: 'readProbe', backoff: RETRY_MS };
export const COMMIT_RETRY: JobKind = { name: 'commitRetry', backoff: RETRY_MS, isUrgent: true };
export const SPACE_PROBE: JobKind = { name: 'spaceProbe', backoff: { first: 5_000, max: 600_000 } };
export const CHECKPOINT_RETRY: JobKind = { name: 'checkpointRetry', backoff: { first: 5_000, max: 600_000 } };
export const CLEANUP: JobKind = { name: 'cleanup', isStored: true, slackMs: 3_600_000 };

/** The pause of a cleanup that stays due. Where a request has a budget, it spreads the steps over several. */
export const CLEANUP_PAUSE_MS = 1_000;

/** The wait for a deadline on a database's clock. NaN is no deadline. */
export function waitUntil(deadline: number, now: () => number): number {
  if (Number.isNaN(deadline)) return NEVER;
  try {
    const ms = deadline - now();
    // A clock function may stand still just before the deadline.
    return ms > 0 ? Math.max(ms, CLEANUP_PAUSE_MS) : 0;
  } catch {
    // The next request reports the error of a clock function.
    return NEVER;
  }
}
