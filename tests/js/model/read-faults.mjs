// Makes the reads of segments complete in random order, fail, or never settle. patches.mjs puts it between the read deadline and any adapter.

import { DiskError } from './disk.mjs';
import { host } from './host.mjs';

/** The default of `readTimeoutMs`. */
export const READ_TIMEOUT_MS = 30_000;
/** Far more than the calls of a burst need. */
const READS_MAX = 10_000;
const SEGMENT_KEY = /\/segment\/\w+-\w+-/;

/** The name of the other databases in the process, whose storages have no faults. */
export const NEIGHBOUR = 'neighbour';

/** On a timer of the tab, request or object that calls it. */
export const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

export class ReadFaults {
  /** The numbers of reads that were made to fail, and to hang. */
  failed = 0;
  hung = 0;
  #world;
  #plan;
  #reads = 0;

  /** `plan` has the longest delay `delayMs`, and the shares `failures` and `hangs`. */
  constructor(world, plan) {
    this.#world = world;
    this.#plan = plan;
  }

  /** Whether a synchronous read fails, which makes the package repeat it asynchronously. */
  failsDirectRead() {
    return this.#world.chance(0.7);
  }

  read(key, start, isCheck) {
    // Before it commits, a Durable Object reads its latest value, which may be a segment. The reference for call order has no write outages.
    const isSpared = isCheck && this.#world.has.callOrder;
    return SEGMENT_KEY.test(key) && !isSpared && !key.startsWith(`${NEIGHBOUR}/`) ? this.#read(key, start) : start();
  }

  async #read(key, start) {
    const world = this.#world;
    const { delayMs, failures, hangs } = this.#plan;
    if (++this.#reads > READS_MAX) world.report('a call reads without end');
    if (world.chance(hangs)) {
      this.hung += 1;
      world.count('hung reads');
      world.detail(`a read of ${key} never settles`);
      this.#noteInFlight(world.options.readTimeoutMs ?? READ_TIMEOUT_MS);
      return new Promise(() => {});
    }
    const ms = world.random.next() ** 3 * delayMs;
    this.#noteInFlight(ms);
    // The delay comes first, so that a segment that is deleted too early is missing.
    await pause(ms);
    if (!world.chance(failures)) return start();
    this.failed += 1;
    world.detail(`a read of ${key} fails`);
    throw new DiskError('the read failed');
  }

  #noteInFlight(ms) {
    this.#world.faultyReadsEndMs = Math.max(this.#world.faultyReadsEndMs, host.elapsed + ms);
  }
}
