// The calls that wait for a time slice, in their order of arrival. Each has a waiting caller, which bounds the queue.
import { isFakeTimer } from '../../base/host-timers.js';
import { backlogs, isUnlimited, nextSlice } from '../../base/time-slice.js';
import { Pending } from './pending.js';

export class SliceQueue {
  readonly #calls = new Map<Pending<unknown>, () => unknown>();
  #isRunning = false;
  #pause: Promise<unknown> | undefined;

  get isEmpty(): boolean {
    return this.#calls.size === 0;
  }

  /** Whether a new call must be added instead of run. A test with fake timers advances them without waiting for a slice. */
  get isBlocked(): boolean {
    if (this.#isRunning) return false;
    if (this.#calls.size > 0) return true;
    // biome-ignore lint/style/noRestrictedGlobals: it starts no timer.
    return (this.#pause ?? nextSlice()) !== undefined && !isUnlimited() && !isFakeTimer(setTimeout);
  }

  add<Result>(call: () => Result | Pending<Result> | Promise<Result>): Pending<Result> {
    const pending = new Pending<unknown>();
    this.#calls.set(pending, call);
    pending.onCancel = () => this.#calls.delete(pending);
    if (!backlogs.has(this)) void this.#runInSlices();
    return pending as Pending<Result>;
  }

  /** Leaves the slices to `work`, which must depend on no queued call, and on the storage only with a deadline. */
  yieldTo(work: Promise<void>): void {
    const pause: Promise<unknown> = Promise.all([this.#pause, work]).then(() => {
      if (this.#pause === pause) this.#pause = undefined;
    });
    this.#pause = pause;
  }

  async #runInSlices(): Promise<void> {
    backlogs.add(this);
    while (this.#calls.size > 0) {
      while (this.#pause !== undefined) await this.#pause;
      await nextSlice();
      this.#run(nextSlice);
    }
    backlogs.delete(this);
  }

  /** For a synchronous method, which must see the effects of earlier calls. */
  runAll(): void {
    if (!this.#isRunning) this.#run(() => false);
  }

  /** It runs at least one call, so that other work cannot starve it. */
  #run(mustStop: () => unknown): void {
    this.#isRunning = true;
    for (const [pending, call] of this.#calls) {
      this.#calls.delete(pending);
      pending.adopt(call);
      if (mustStop()) break;
    }
    this.#isRunning = false;
  }

  rejectAll(error: Error): void {
    for (const pending of this.#calls.keys()) pending.cancel(error);
  }
}
