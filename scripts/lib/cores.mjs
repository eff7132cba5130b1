// Shares the cores among test files. Many of them wait for timers, browsers or servers, so more start while CPU time is left over.

import { availableParallelism, cpus } from 'node:os';

const SAMPLE_MS = 1_000;
/** The idle share of one core that admits another file. */
const IDLE_MIN = 0.4;
/** Waiting files may all resume at once, and must still meet their timeouts. */
const FILES_PER_CORE_MAX = 2;

const machineIdleMs = () => cpus().reduce((sum, { times }) => sum + times.idle, 0);

export class Cores {
  #queue = [];
  #running = 0;
  #sampler;

  constructor(count = availableParallelism(), idleMs = machineIdleMs) {
    Object.assign(this, { count, idleMs });
  }

  /** Returns the result of `work`. Calls start in their order. */
  async run(work) {
    if (this.#running < this.count) this.#running += 1;
    else {
      if (this.#queue.length === 0) this.#sampler = this.#sample();
      await new Promise((start) => this.#queue.push(start));
    }
    try {
      return await work();
    } finally {
      this.#running -= 1;
      if (this.#running < this.count) this.#startNext();
    }
  }

  #sample() {
    let last = this.idleMs();
    return setInterval(() => {
      const idle = this.idleMs() - last;
      last += idle;
      if (idle >= IDLE_MIN * SAMPLE_MS && this.#running < FILES_PER_CORE_MAX * this.count) this.#startNext();
    }, SAMPLE_MS);
  }

  #startNext() {
    if (this.#queue.length === 0) return;
    this.#running += 1;
    this.#queue.shift()();
    if (this.#queue.length === 0) clearInterval(this.#sampler);
  }
}
