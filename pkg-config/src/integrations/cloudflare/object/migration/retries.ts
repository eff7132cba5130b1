// The backoff after the failed attempts of an upgrade.
import { backoffMs } from '../../../../base/backoff.js';
import { storageCause } from '../../../../base/storage-error.js';
import { RETRY_MS_MAX } from '../alarm.js';

/** What starts an attempt. Background work is a stream delivery or a TTL sweep that is due. */
export type Initiator = 'request' | 'background';

/** Each attempt's stream records would start the next one, so an idle tenant must not retry as often as requests do. */
const RETRY_MS = { request: { first: 1_000, max: 5 * 60_000 }, background: { first: 30_000, max: RETRY_MS_MAX } };

/** The unfinished attempts. It is stored, so fields can only be added. It omits the error, which may quote encrypted data. */
export interface Attempts {
  readonly version: number;
  readonly count: number;
  /** For a request, in epoch milliseconds. */
  readonly retryAt: number;
  /** The last atomic attempts in a row that have not thrown, and so were lost with their object or its engine. Absent if none. */
  readonly resets?: number;
}

const waitMs = (initiator: Initiator, count: number): number => (count === 1 ? 0 : backoffMs(RETRY_MS[initiator], count - 2));

/** The least wait of background work after an error. A failing storage cannot count attempts, so each eviction resets the backoff. */
export function storageWaitMs(error: unknown): number {
  if (storageCause(error, 'full')) return RETRY_MS_MAX;
  return storageCause(error, 'failed') ? RETRY_MS.request.max : 0;
}

export const attemptsOf = (version: number, count: number, resets = 0): Attempts => ({
  version,
  count,
  retryAt: Date.now() + waitMs('request', count),
  ...(resets > 0 && { resets }),
});

/** From when `initiator` may start the next attempt, in epoch milliseconds. */
export function retryTime(attempts: Attempts | undefined, initiator: Initiator): number {
  if (attempts === undefined) return 0;
  const { count, retryAt } = attempts;
  const time = retryAt - waitMs('request', count) + waitMs(initiator, count);
  // A longer wait follows a correction of the clock.
  return time - Date.now() <= RETRY_MS[initiator].max ? time : 0;
}
