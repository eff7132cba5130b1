// The writes and partitions that fail while the server is reachable, and when an automatic round retries each.
import { elapsedMs } from '../../../base/host-timers.js';
import { MESSAGE_BYTES_MAX } from '../protocol.js';
import { BACKOFF_MS_MAX, retryMs } from './transport.js';

/** A retry repeats the download that had to be discarded, so each of its messages lengthens the backoff, up to an hour. */
const DISCARDED_MESSAGE_MS = 60_000;
const DISCARDED_MS_MAX = 3_600_000;

interface Failure {
  readonly error: unknown;
  readonly count: number;
  readonly retryAt: number;
}

/** By write id or partition id. */
export class Failures extends Map<string, Failure> {
  /** Those of the current round, which retries none of them. */
  readonly #recent = new Set<string>();
  #isForced = false;

  /** A forced round ignores the backoff. */
  beginRound(isForced: boolean): void {
    this.#recent.clear();
    this.#isForced = isForced;
  }

  add(id: string, error: unknown, discardedBytes = 0): void {
    const count = (this.get(id)?.count ?? 0) + 1;
    const discardedMs = Math.floor(discardedBytes / MESSAGE_BYTES_MAX) * DISCARDED_MESSAGE_MS * count;
    const delayMs = retryMs(count, BACKOFF_MS_MAX) + Math.min(discardedMs, DISCARDED_MS_MAX);
    this.set(id, { error, count, retryAt: elapsedMs() + delayMs });
    this.#recent.add(id);
  }

  hasFailedNow(id: string): boolean {
    return this.has(id) && this.#recent.has(id);
  }

  isWaiting(id: string): boolean {
    return this.hasFailedNow(id) || (!this.#isForced && (this.get(id)?.retryAt ?? 0) > elapsedMs());
  }

  /** Until the first retry; infinite without failures. */
  get delayMs(): number {
    return Math.min(...[...this.values()].map(({ retryAt }) => retryAt)) - elapsedMs();
  }
}
