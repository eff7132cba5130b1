// Spreads work over several runs of the alarm, each of which may make only a limited number of calls.

import { type Deferred, deferred } from '../../../../base/deferred.js';

/** A Worker on the free plan has 1,000 subrequests, and the other jobs need some. */
const SLICE_CALLS = 400;

/** The work is in memory, so it starts again after a reset. */
export class Slices {
  #work: Promise<void> | undefined;
  #calls = 0;
  #exhausted: Deferred = deferred();
  #renewed: Deferred = deferred();

  /** Counts a call. It returns a promise if that has to wait for the next slice. */
  readonly pace = (): Promise<void> | undefined => {
    if (++this.#calls <= SLICE_CALLS) return undefined;
    this.#exhausted.resolve();
    return this.#renewed.promise;
  };

  /** Continues the work, or else starts it. Settles with it, or at the end of the slice. */
  async run(start: () => Promise<void>): Promise<void> {
    this.#renewed.resolve();
    [this.#calls, this.#exhausted, this.#renewed] = [0, deferred(), deferred()];
    this.#work ??= start();
    const work = this.#work;
    let isPaused = false;
    try {
      await Promise.race([work, this.#exhausted.promise.then(() => (isPaused = true))]);
    } finally {
      if (!isPaused && this.#work === work) this.#work = undefined;
    }
  }

  /** Forgets the work, whose calls must fail from now on. */
  cancel(): void {
    this.#work = undefined;
    this.#renewed.resolve();
  }
}
