// A timer that does not keep its owner from being garbage collected, unless `retain` is called.

import { untrackedTimeout } from './zones.js';

type Timer = ReturnType<typeof setTimeout>;

/** Cancels the timer of an owner that was collected: it could be days away. */
let collected: FinalizationRegistry<{ cancel(): void }> | undefined;

export class WeakTimer<Owner extends object> {
  readonly #owner: WeakRef<Owner>;
  readonly #fire: (owner: Owner) => void;
  #retained: Owner | undefined;
  #timer: Timer | undefined;

  /** `fire` must not capture the owner. */
  constructor(owner: Owner, fire: (owner: Owner) => void) {
    this.#owner = new WeakRef(owner);
    this.#fire = fire;
    collected ??= new FinalizationRegistry((timer) => timer.cancel());
    collected.register(owner, this);
  }

  /** Replaces the pending call. It uses the global `setTimeout`, which tests may have replaced. */
  set(ms: number, keepsProcessAlive: boolean): void {
    this.cancel();
    const fire = (): void => {
      const owner = this.#retained ?? this.#owner.deref();
      this.#timer = this.#retained = undefined;
      if (owner !== undefined) this.#fire(owner);
    };
    this.#timer = keepsProcessAlive ? setTimeout(fire, ms) : untrackedTimeout<Timer>(setTimeout, fire, ms);
    if (!keepsProcessAlive) (this.#timer as { unref?: () => void }).unref?.();
  }

  /** Sets whether the pending call, if there is one, keeps the owner alive. */
  retain(isRetained: boolean): void {
    this.#retained = isRetained && this.#timer !== undefined ? this.#owner.deref() : undefined;
  }

  cancel(): void {
    clearTimeout(this.#timer);
    this.#timer = this.#retained = undefined;
  }
}
