// Detects the calls whose responses a Durable Object's critical section holds back. See "Critical sections" in docs/internals/key-value.md.

declare const IdentityTransformStream: new () => TransformStream;

/** A call on the object's own database ends sooner, and so needs no signal. */
const TURN_MICROTASKS = 256;
/** One suffices while the host delivers events in order. */
const ROUND_TRIPS = 3;

/** Returns the function that sends a local I/O event. Like a response, it arrives in no critical section that began after this call. */
function signal(onArrival: () => void): () => void {
  const { readable, writable } = new IdentityTransformStream();
  readable.getReader().read().then(onArrival, onArrival);
  return () => void writable.close().catch(() => {});
}

/** Consecutive microtasks. No critical section can begin between them. */
export class Turn {
  isCurrent = true;
  /** The pending calls that began in it, or wait for one that did. */
  #calls = 0;
  #send: (() => void) | undefined;
  #arrivals = 0;
  readonly #verdicts = new WeakMap<Turn, Promise<boolean>>();

  constructor() {
    // The global scope has neither I/O nor critical sections.
    this.#listen().catch(() => {});
  }

  async #listen(): Promise<void> {
    for (let left = TURN_MICROTASKS; left > 0 && this.isCurrent; left--) await undefined;
    this.isCurrent = false;
    for (; this.#calls > 0; this.#arrivals++) await new Promise<void>((resolve) => (this.#send = signal(resolve)));
  }

  retain(): void {
    this.#calls++;
  }

  release(): void {
    if (--this.#calls > 0) return;
    this.isCurrent = false;
    // A pending signal would prevent hibernation.
    this.#send?.();
  }

  /** Whether this turn is inside a critical section that holds back the responses of an earlier one. */
  holdsBack(earlier: Turn): Promise<boolean> {
    if (!this.#verdicts.has(earlier))
      this.#verdicts.set(
        earlier,
        earlier.#isUnreachable().catch(() => false),
      );
    return this.#verdicts.get(earlier)!;
  }

  async #isUnreachable(): Promise<boolean> {
    if (!this.#send) return false;
    const arrivals = this.#arrivals;
    this.#send();
    for (let trip = 0; trip < ROUND_TRIPS && this.#arrivals === arrivals; trip++)
      await new Promise<void>((resolve) => signal(resolve)());
    return this.#arrivals === arrivals;
  }
}
