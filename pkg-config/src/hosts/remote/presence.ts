// A terminated web worker sends no event, and an unresponsive one may just be busy. So a worker holds a Web Lock while it serves a
// database, and the client detects termination by waiting for that lock (presence-watch.ts).

import { type HeldLock, holdLock, hostLocks, type LockManagerLike } from './web-lock.js';

/** The worker's side. */
export class Presence {
  readonly #locks: LockManagerLike;
  readonly #name: string;
  #held: Promise<HeldLock | undefined> | undefined;

  private constructor(locks: LockManagerLike, name: string) {
    this.#locks = locks;
    this.#name = name;
  }

  /** Returns undefined outside web workers, or if Web Locks are unavailable. */
  static ofWorker(): Presence | undefined {
    const locks = 'WorkerGlobalScope' in globalThis ? hostLocks() : undefined;
    return locks && new Presence(locks, `snowglobe worker ${Math.random()}`);
  }

  /** Acquires the lock, or reacquires it in case the browser has released it. Returns its name, or undefined if locks are denied. */
  async hold(): Promise<string | undefined> {
    this.#held = holdLock(this.#locks, this.#name, { steal: true }).catch(() => undefined);
    return (await this.#held) && this.#name;
  }

  release(): void {
    void this.#held?.then((lock) => lock?.release());
  }
}
