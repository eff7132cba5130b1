// A terminated web worker sends no event, and an unresponsive one may just be busy. So a worker holds a Web Lock while it serves a
// database, and the client detects termination by waiting for that lock.

import { onPageLeft, onPageRestored } from '../base/page-lifecycle.js';
import { type HeldLock, holdLock, hostLocks, isHeld, type LockManagerLike } from '../storage/web-lock.js';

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
  static ofWorker(owner: number): Presence | undefined {
    const locks = 'WorkerGlobalScope' in globalThis ? hostLocks() : undefined;
    return locks && new Presence(locks, `snowglobe worker ${owner}-${Math.random()}`);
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

/** The client's side. */
export class PresenceWatch {
  readonly #locks = hostLocks();
  readonly #gone: () => void;
  readonly #listeners: (() => void)[];
  #waiting: AbortController | undefined;

  /** `reconnect` makes the worker announce its lock again: WebKit releases a worker's locks while its page is in the back/forward cache. */
  constructor(reconnect: () => void, gone: () => void) {
    this.#gone = gone;
    this.#listeners = [onPageLeft(() => this.stop()), onPageRestored(reconnect)];
  }

  /** Waits for the lock in the background. A port may connect to another origin, whose locks appear free here. */
  async watch(name: string | undefined, isSameOrigin: boolean): Promise<void> {
    const locks = this.#locks;
    if (name === undefined || locks === undefined) return;
    this.stop();
    this.#waiting = new AbortController();
    const { signal } = this.#waiting;
    if (!isSameOrigin && !(await isHeld(locks, name).catch(() => false))) return;
    holdLock(locks, name, { signal }).then(
      (lock) => {
        lock.release();
        if (!signal.aborted) this.#gone();
      },
      () => {},
    );
  }

  stop(): void {
    this.#waiting?.abort();
  }

  end(): void {
    this.stop();
    for (const remove of this.#listeners) remove();
  }
}
