// Writes the last groups of a page that unloads. The page runs no further task, so a write cannot wait for an earlier one.

import { onPageLeft, onPageRestored } from '../base/page-lifecycle.js';
import type { Group, Journal } from './journal.js';

/** Each write repeats the earlier ones, so it starts only after this many microtasks without a change. */
const QUIET_MICROTASKS = 64;

export class UnloadWriter {
  /** Resolves when the writes so far have ended, and never rejects. Undefined if none is in flight. */
  #pending: Promise<void> | undefined;
  /** The groups of the writes in flight. */
  #groups: readonly Group[] = [];
  #isUnloaded = false;
  #isScheduled = false;
  #quietMicrotasks = 0;
  readonly #listeners: readonly (() => void)[];

  /** Calls `store` at `pagehide`, and again if the application's own handlers change the database afterwards. */
  constructor(
    private readonly journal: Journal,
    private readonly store: () => void,
  ) {
    const unload = (): void => {
      this.#isUnloaded = true;
      store();
    };
    const restore = (): void => {
      this.#isUnloaded = false;
    };
    this.#listeners = [onPageLeft(unload), onPageRestored(restore)];
  }

  get isWriting(): boolean {
    return this.#pending !== undefined;
  }

  /** To be called after anything that may have changed the state. */
  touch(): void {
    this.#quietMicrotasks = 0;
    if (this.#isUnloaded && !this.#isScheduled) void this.#storeWhenQuiet();
  }

  async #storeWhenQuiet(): Promise<void> {
    this.#isScheduled = true;
    for (; this.#quietMicrotasks < QUIET_MICROTASKS; this.#quietMicrotasks += 1) await undefined;
    this.#isScheduled = false;
    if (this.#isUnloaded) this.store();
  }

  /** Writes `groups` in one transaction. It includes the groups in flight, because their failure would leave a gap in the journal. */
  write(groups: readonly Group[], onStored: () => void, onFailed: (error: unknown) => void): void {
    this.#groups = [...new Set([...this.#groups, ...groups])];
    const written = this.journal.writeTogether(this.#groups).then(onStored, onFailed);
    const pending = Promise.all([this.#pending, written]).then(() => {
      if (this.#pending !== pending) return;
      this.#pending = undefined;
      this.#groups = [];
    });
    this.#pending = pending;
  }

  /** Resolves when no write is in flight, including those that start meanwhile. */
  settled(): Promise<void> | undefined {
    return this.#pending?.then(() => this.settled());
  }

  close(): void {
    this.#isUnloaded = false;
    for (const remove of this.#listeners) remove();
  }
}
