// The `versionchange` event: another tab, worker or caller upgrades or deletes the database, which closes it here.

import { hostMicrotask } from '../../base/host-timers.js';
import { outsideKvContext } from '../../base/kv-context.js';

/** Reports that an upgrade or a deletion has closed the database. The fields are those of IndexedDB's event. */
export interface VersionChangeEvent {
  /** The version of the database that was closed. */
  readonly oldVersion: number;
  /** The version to which it is upgraded, or null if it is deleted or the site's data is cleared. */
  readonly newVersion: number | null;
}

/**
 * Receives the `versionchange` event. Live queries and subscriptions have ended by then, so a page should reload. A frozen tab gets
 * the event when it resumes. Without a handler, a warning is logged.
 */
export type VersionChangeHandler = (event: VersionChangeEvent) => void;

/** It fires at most once, and also calls handlers that are added afterwards. */
export class VersionChangeSignal {
  event: VersionChangeEvent | undefined;
  /** Closes the database. It runs before the handlers. */
  onFire: (() => void) | undefined;
  readonly #handlers = new Set<() => void>();
  /** The notifications that wait for {@link release}. */
  #held: (() => void)[] | undefined;

  /** @throws TypeError for anything but a function */
  on(handler: VersionChangeHandler): () => void {
    if (typeof handler !== 'function') throw new TypeError('on() expects a handler function');
    const call = (): void => hostMicrotask(() => this.#handlers.has(call) && outsideKvContext(handler, this.event!));
    this.#handlers.add(call);
    if (this.event !== undefined) this.notify(call);
    return () => {
      this.#handlers.delete(call);
    };
  }

  /** Delays notifications until a deletion or a flush has ended: a handler may reload the page, or end the worker or the process that performs it. */
  hold(): void {
    this.#held ??= [];
  }

  release(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const notification of held) notification();
  }

  notify(notification: () => void): void {
    if (this.#held === undefined) notification();
    else this.#held.push(notification);
  }

  fire(event: VersionChangeEvent): void {
    if (this.event !== undefined) return;
    this.event = event;
    this.onFire?.();
    for (const call of this.#handlers) this.notify(call);
    if (this.#handlers.size > 0) return;
    const change = event.newVersion === null ? 'deleted' : `upgraded to version ${event.newVersion}`;
    console.warn(`snowglobe: the database was closed because it is being ${change}. Handle this with db.on('versionchange')`);
  }
}
