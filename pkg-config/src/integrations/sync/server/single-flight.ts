// Work that concurrent pulls share. A Worker can cancel the request that runs it, and also cancels one that waits without a timer of its own.
import { deadlineTimer, elapsedMs } from '../../../base/host-timers.js';

export class SingleFlight {
  current: { readonly done: Promise<void>; readonly expiry: number } | undefined;

  /** @param leaseMs how long others wait for one run */
  constructor(private readonly leaseMs: number) {}

  /** Runs `task`, or waits for the run in flight, until `isDone`. If a run fails, all that wait for it do. */
  async ensure(isDone: () => boolean, task: () => Promise<void>): Promise<void> {
    while (!isDone()) {
      if (!this.current || this.current.expiry <= elapsedMs()) return this.#start(task);
      await this.#wait();
    }
  }

  /** Starts `task` unless it is running, and waits for it only until its lease ends. */
  async attempt(task: () => Promise<void>): Promise<void> {
    if (!this.current) this.#start(task).catch(() => {});
    await this.#wait().catch(() => {});
  }

  #start(task: () => Promise<void>): Promise<void> {
    const done = task().finally(() => {
      if (this.current?.done === done) this.current = undefined;
    });
    this.current = { done, expiry: elapsedMs() + this.leaseMs };
    return done;
  }

  async #wait(): Promise<void> {
    const { done, expiry } = this.current!;
    const ms = expiry - elapsedMs();
    if (ms > 0)
      await new Promise<void>((resolve, reject) => void done.finally(deadlineTimer(resolve, ms)).then(resolve, reject));
  }
}
