// A deterministic host: virtual timers, clocks and random numbers. Import it before the package, which keeps the timers it finds at load.

import { setImmediate } from 'node:timers';
import { generator } from '../support/random.mjs';

const START_MS = Date.UTC(2030, 0, 1);
/** The rest of a longer array stays as it is. A space reserve asks for megabytes, and no simulated storage compresses them. */
const RANDOM_BYTES_MAX = 256;
const UUID_PATTERN = 'xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx';

/** Resolves when no microtask is left. */
const idle = () => new Promise((resolve) => setImmediate(resolve));

class Host {
  /** Whether the wall clock was ever set back. */
  wasSetBack = false;
  /** How often a restore has logged that. */
  jumpWarnings = 0;
  /** The ranges of dates that it may have shown twice. */
  #overlaps = [];
  #elapsed = 0;
  /** A deployment's own event loop, and the wall clock at the start of the run. */
  #scheduler;
  #startMs = START_MS;
  #offset = 0;
  #forward = 0;
  /** Pending timers, the latest first. */
  #timers = [];
  #random = generator(0);
  #uuids = generator(0);

  install() {
    globalThis.setTimeout = (call, ms) => this.schedule(call, ms >= 1 ? ms : 1);
    globalThis.clearTimeout = (timer) => {
      const at = this.#timers.indexOf(timer);
      if (at >= 0) this.#timers.splice(at, 1);
    };
    AbortSignal.timeout = (ms) => {
      const controller = new AbortController();
      void this.sleep(ms).then(() => controller.abort(new DOMException('The operation has timed out', 'TimeoutError')));
      return controller.signal;
    };
    Date.now = () => this.now;
    performance.now = () => this.elapsed;
    Math.random = () => this.#random.next();
    crypto.getRandomValues = (array) => {
      const bytes = new Uint8Array(array.buffer, array.byteOffset, array.byteLength);
      const drawn = Math.min(bytes.length, RANDOM_BYTES_MAX);
      for (let at = 0; at < drawn; at += 1) bytes[at] = this.#random.below(256);
      return array;
    };
    // A connection generates the idempotency tokens of its transactions with it.
    crypto.randomUUID = () => UUID_PATTERN.replaceAll('x', () => this.#uuids.below(16).toString(16));
  }

  /** For a bundle, which patches.mjs does not change: time would jump to the next timer whenever a checkpoint or merge yields. */
  installImmediates() {
    globalThis.setImmediate = (call) => this.schedule(call, 0);
  }

  reset(seed) {
    this.use(undefined);
    this.#elapsed = this.#offset = this.#forward = 0;
    this.wasSetBack = false;
    this.#overlaps = [];
    this.#timers = [];
    this.#random = generator(~seed);
    this.#uuids = generator(seed);
  }

  /** See `Deployment.scheduler`. */
  use(scheduler) {
    this.#scheduler = scheduler;
    this.#startMs = scheduler?.now ?? START_MS;
  }

  /** Monotonic milliseconds since the start of the run. */
  get elapsed() {
    return this.#scheduler ? this.#scheduler.now - this.#startMs : this.#elapsed;
  }

  /** The wall clock. */
  get now() {
    return this.#startMs + Math.floor(this.elapsed) + this.#offset;
  }

  /** The wall clock as if it had never been set back: no database's time can be later. */
  get latest() {
    return this.#startMs + Math.floor(this.elapsed) + this.#forward;
  }

  /** Moves the wall clock. Timers are not affected. `shownFrom` is given if the clock has skipped the dates before it. */
  moveClock(ms, shownFrom = this.now + ms) {
    if (ms < 0) this.#overlaps.push([shownFrom, this.now]);
    this.#offset += ms;
    if (ms < 0) this.wasSetBack = true;
    else this.#forward += ms;
  }

  /** Advances both clocks while no timer fires. Those that were due then fire late. */
  freeze(ms) {
    this.#elapsed += ms;
    for (const timer of this.#timers) timer.due = Math.max(timer.due, this.#elapsed);
  }

  /** How often a database may have seen a date. It has whole seconds, and extends an era by a tenth of the step after it. */
  occurrences(ms) {
    const graceMs = (this.#forward - this.#offset) / 10 + 2_000;
    return 1 + this.#overlaps.filter(([from, to]) => from - 2_000 <= ms && ms <= to + graceMs).length;
  }

  sleep(ms) {
    return this.#scheduler?.sleep(ms) ?? new Promise((resolve) => this.schedule(resolve, ms));
  }

  /** Fires timers in order until `isDone()`. */
  async run(isDone) {
    while (this.#scheduler && !isDone()) await this.#scheduler.step();
    for (await idle(); !isDone(); await idle()) {
      const timer = this.#timers.pop();
      if (timer === undefined) continue;
      this.#elapsed = timer.due;
      timer.call();
    }
  }

  /** Fires timers until a promise settles. */
  async until(promise) {
    let isSettled = false;
    const settled = promise.finally(() => {
      isSettled = true;
    });
    await Promise.all([settled, this.run(() => isSettled)]);
  }

  /** Like `setTimeout()`, but without a minimum delay. */
  schedule(call, ms) {
    const timer = { due: this.elapsed + ms, call, ref: () => timer, unref: () => timer };
    this.#timers.splice(this.#timers.findLastIndex(({ due }) => due > timer.due) + 1, 0, timer);
    return timer;
  }
}

export const host = new Host();
host.install();
