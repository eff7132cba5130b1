// A deterministic host: virtual timers, clocks and random numbers. Import it before the package, which keeps the timers it finds at load.

import { generator } from '../support/random.mjs';

const START_MS = Date.UTC(2030, 0, 1);

/** Resolves when no microtask is left. */
const idle = () => new Promise((resolve) => setImmediate(resolve));

class Host {
  /** Monotonic milliseconds since the start of the run. */
  elapsed = 0;
  /** Whether the wall clock was ever set back. */
  wasSetBack = false;
  #offset = 0;
  #forward = 0;
  /** Pending timers, the latest first. */
  #timers = [];
  #random = generator(0);

  install() {
    globalThis.setTimeout = (call, ms) => this.#schedule(call, ms >= 1 ? ms : 1);
    globalThis.clearTimeout = (timer) => {
      const at = this.#timers.indexOf(timer);
      if (at >= 0) this.#timers.splice(at, 1);
    };
    Date.now = () => this.now;
    performance.now = () => this.elapsed;
    Math.random = () => this.#random.next();
    crypto.getRandomValues = (array) => {
      for (let at = 0; at < array.length; at += 1) array[at] = this.#random.below(2 ** 32);
      return array;
    };
  }

  reset(seed) {
    this.elapsed = this.#offset = this.#forward = 0;
    this.wasSetBack = false;
    this.#timers = [];
    this.#random = generator(~seed);
  }

  /** The wall clock. */
  get now() {
    return START_MS + Math.floor(this.elapsed) + this.#offset;
  }

  /** The wall clock as if it had never been set back: no database's time can be later. */
  get latest() {
    return START_MS + Math.floor(this.elapsed) + this.#forward;
  }

  /** Moves the wall clock. Timers are not affected. */
  moveClock(ms) {
    this.#offset += ms;
    if (ms < 0) this.wasSetBack = true;
    else this.#forward += ms;
  }

  sleep(ms) {
    return new Promise((resolve) => this.#schedule(resolve, ms));
  }

  /** Fires timers in order until `isDone()`. */
  async run(isDone) {
    for (await idle(); !isDone(); await idle()) {
      const timer = this.#timers.pop();
      if (timer === undefined) continue;
      this.elapsed = timer.due;
      timer.call();
    }
  }

  #schedule(call, ms) {
    const timer = { due: this.elapsed + ms, call, ref: () => timer, unref: () => timer };
    this.#timers.splice(this.#timers.findLastIndex(({ due }) => due > timer.due) + 1, 0, timer);
    return timer;
  }
}

export const host = new Host();
host.install();
