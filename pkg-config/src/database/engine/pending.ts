interface Listener<Result> {
  resolve(result: Result): void;
  reject(error: unknown): void;
}

const delivered = (): void => {};

/**
 * A result that is not available yet. Unlike a promise, it notifies its listener synchronously and can be cancelled. A virtual clock relies on
 * the former: it advances two microtasks after a response, and the caller must have run by then.
 */
export class Pending<Result> {
  /** Set by the producer. */
  onCancel: (() => void) | undefined;
  /** Called when it is resolved, rejected or cancelled. */
  onSettled: (() => void) | undefined;
  /** The reason of a rejection, until the listener has it. */
  error: unknown;
  #listener: Listener<Result> | undefined;
  #outcome: ((listener: Listener<Result>) => void) | undefined;

  get isSettled(): boolean {
    return this.#outcome !== undefined;
  }

  /** Sets the only listener. It is called immediately if the outcome is known. */
  listen(resolve: (result: Result) => void, reject: (error: unknown) => void): void {
    this.#listener = { resolve, reject };
    this.#deliver();
  }

  promise(): Promise<Result> {
    return new Promise((resolve, reject) => this.listen(resolve, reject));
  }

  resolve(result: Result): void {
    this.#settle((listener) => listener.resolve(result));
  }

  reject(error: unknown): void {
    this.#settle((listener) => listener.reject(error), error);
  }

  /** Stops waiting. The request may still be executed. */
  cancel(reason: unknown): void {
    if (this.#outcome !== undefined) return;
    this.onCancel?.();
    this.reject(reason);
  }

  /** Settles with the outcome of `attempt`. If `intercept` returns true for an error, it stays pending instead. */
  adopt(attempt: () => Result | Pending<Result> | Promise<Result>, intercept?: (error: unknown) => boolean): void {
    const resolve = (result: Result): void => this.resolve(result);
    const reject = (error: unknown): void => {
      if (intercept?.(error) !== true) this.reject(error);
    };
    let result: ReturnType<typeof attempt>;
    try {
      result = attempt();
    } catch (error) {
      reject(error);
      return;
    }
    if (result instanceof Pending) {
      const inner = result;
      this.onCancel = () => inner.onCancel?.();
      inner.listen(resolve, reject);
    } else if (result instanceof Promise) result.then(resolve, reject);
    else resolve(result);
  }

  #settle(outcome: (listener: Listener<Result>) => void, error?: unknown): void {
    if (this.#outcome !== undefined) return;
    this.#outcome = outcome;
    this.error = error;
    this.#deliver();
    this.onSettled?.();
  }

  /** It then drops the result. The discarded tables of a `Map` can retain this object until a major garbage collection. */
  #deliver(): void {
    const [listener, outcome] = [this.#listener, this.#outcome];
    if (listener === undefined || outcome === undefined) return;
    this.#listener = this.error = undefined;
    this.#outcome = delivered;
    outcome(listener);
  }
}
