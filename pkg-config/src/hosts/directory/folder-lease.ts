// Lets one check of a directory's lock serve the requests that follow it closely. That is safe because a new owner waits for the lease
// to expire before it writes. Only a busy owner relies on it, so that any other notices a deleted lock with its very next request.
import { ageMs, type Moment } from '../../base/moment.js';

export const LEASE_MS = 1;
/** So many reads in a row are a burst. */
const BURST_READS = 3;
/** So many requests without a pause are a sustained load. */
const SUSTAINED_REQUESTS = 256;
const PAUSE_MS = 10;
/** Ends a lease whose clock stands still. */
const USES_MAX = 1_000;

export class Lease {
  #checkedAt: Moment | undefined;
  #uses = 0;
  #burstReads = 0;
  #requests = 0;

  /** Takes the time at which a successful check began. */
  renew(began: Moment): void {
    if (this.#checkedAt === undefined || began.elapsed - this.#checkedAt.elapsed > PAUSE_MS) this.#requests = 0;
    this.#checkedAt = began;
    this.#uses = 0;
  }

  endBurst(): void {
    this.#burstReads = 0;
  }

  /** Counts a request, and returns whether it needs no check. */
  covers(): boolean {
    const isValid = ageMs(this.#checkedAt) < LEASE_MS && this.#uses++ < USES_MAX;
    this.#burstReads = isValid ? this.#burstReads + 1 : 0;
    this.#requests += 1;
    return isValid && (this.#burstReads >= BURST_READS || this.#requests > SUSTAINED_REQUESTS);
  }
}
