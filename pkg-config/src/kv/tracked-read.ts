// The promise of a transaction's read. It shows how it is used, so that a missing `await` is detected before the commit.

export interface ReadTracker {
  /** Code has begun to wait for a read. */
  onAwait(): void;
  /** That code is about to continue, with the value or an error. */
  onResume(): void;
  /** The promise was spread, or was an operand or part of a string, in place of its value. */
  onMisuse(): void;
}

/** A spread copies enumerable symbols, which JSON and stored values omit. */
const SPREAD = Symbol();

/** `await` calls `then()` only on a subclass. An own property of a native promise would slow down all promises in V8. */
export class TrackedRead<Value> extends Promise<Value> {
  /** The error for a value that contains a read names its class. */
  static override readonly name = 'Promise';

  static override get [Symbol.species]() {
    return Promise;
  }

  /** With a getter of its own, each instance would become a dictionary. */
  static readonly #spread = {
    enumerable: true,
    get(this: TrackedRead<unknown>) {
      this.#tracker.onMisuse();
    },
  };

  readonly #tracker: ReadTracker;

  constructor(source: Promise<Value>, tracker: ReadTracker) {
    super((resolve) => resolve(source));
    this.#tracker = tracker;
    Object.defineProperty(this, SPREAD, TrackedRead.#spread);
  }

  /** Arithmetic and comparisons call it. JSON and `console.log()` do not, so a read can still be logged. */
  override valueOf(): this {
    this.#tracker.onMisuse();
    return this;
  }

  /** Template strings call it, as in a key. */
  override toString(): string {
    this.#tracker.onMisuse();
    return super.toString();
  }

  // biome-ignore lint/suspicious/noThenProperty: it is a promise
  override then<Result = Value, Fallback = never>(
    onValue?: ((value: Value) => Result | PromiseLike<Result>) | null,
    onError?: ((error: unknown) => Fallback | PromiseLike<Fallback>) | null,
  ): Promise<Result | Fallback> {
    // `catch()` does not use the value, but passes it on.
    if (!onValue) return new TrackedRead(super.then(onValue, onError), this.#tracker);
    const { onAwait, onResume } = this.#tracker;
    onAwait();
    super.then(onResume, onResume);
    return super.then(onValue, onError);
  }
}
