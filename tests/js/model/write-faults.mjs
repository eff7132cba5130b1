// Makes storage writes fail, or never settle. patches.mjs puts it between the write deadline and any adapter.

import { DiskError } from './disk.mjs';
import { NEIGHBOUR } from './read-faults.mjs';

export class WriteFaults {
  hits = 0;
  #plan;
  #held = [];

  /** `keys` selects the writes. They hang unless `fails` is set, and have an effect only with `applies`. `once` spares all but the first. */
  constructor(plan) {
    this.#plan = plan;
  }

  write(key, start) {
    const { keys, fails, applies, once } = this.#plan;
    if (!keys.test(key) || key.startsWith(`${NEIGHBOUR}/`) || (once && this.hits > 0)) return start();
    this.hits += 1;
    if (fails) return Promise.reject(new DiskError('the write failed'));
    const applied = applies ? start() : undefined;
    applied?.catch(() => {});
    return new Promise((resolve) => this.#held.push(() => resolve(applied ?? start())));
  }

  /** Lets the hung writes complete. */
  release() {
    for (const release of this.#held.splice(0)) release();
  }
}
