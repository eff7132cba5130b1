// The client's side of presence.ts: detects that a worker has been terminated, by waiting for its Web Lock.

import { onPageLeft, onPageRestored } from '../../base/page-lifecycle.js';
import { holdLock, hostLocks, isHeld } from './web-lock.js';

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
