// Tells when to store the last changes of a page that unloads, and so runs no further task.

/** The events of a host that may unload the application. Each returns the function that removes its listener. */
export type Lifecycle = Readonly<Record<'beforeLeft' | 'onLeft' | 'onRestored', (listener: () => void) => () => void>>;

/** Each write repeats the earlier ones, so it starts only after this many microtasks without a change. */
const QUIET_MICROTASKS = 64;

export class UnloadWatcher {
  #isUnloaded = false;
  #isScheduled = false;
  #quietMicrotasks = 0;
  readonly #listeners: readonly (() => void)[];

  /** Calls `store` at `pagehide`, and again if the application's own handlers change the database afterwards. */
  constructor(
    lifecycle: Lifecycle | undefined,
    private readonly store: () => void,
  ) {
    const unload = (): void => {
      this.#isUnloaded = true;
      store();
    };
    const restore = (): void => {
      this.#isUnloaded = false;
    };
    this.#listeners = lifecycle ? [lifecycle.onLeft(unload), lifecycle.onRestored(restore)] : [];
  }

  get isUnloaded(): boolean {
    return this.#isUnloaded;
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

  close(): void {
    this.#isUnloaded = false;
    for (const remove of this.#listeners) remove();
  }
}
