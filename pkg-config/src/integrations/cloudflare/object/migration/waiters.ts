// The requests that wait for `upgrade`, in the order of their arrival.
import { elapsedMs, hostMicrotask } from '../../../../base/host-timers.js';
import type { ObjectPauses } from '../../../../hosts/durable-object/pauses.js';

export const WAIT_MS = 30_000;
/** Well below the isolate's limit for requests, which those of the upgrade share. */
const BYTES_MAX = 8 * 2 ** 20;
const OVERHEAD_BYTES = 1_024;

/** Why a request is not executed. */
export interface Rejection {
  readonly message: string;
  readonly cause?: unknown;
}

export interface Waiter {
  readonly bytes: number;
  /** Sends it through the hold again, which starts another attempt if the upgrade is still due. */
  resume(): void;
  reject(rejection: Rejection): void;
}

const TIMEOUT: Rejection = {
  message:
    `The database is being upgraded, and the request has waited for ${WAIT_MS / 1000} seconds. Retry it. ` +
    'Inside upgrade(), use only the db that it receives',
};
const OVERFLOW: Rejection = {
  message: 'The database is being upgraded, and too many requests are waiting. Retry with backoff',
};

export class Waiters {
  /** By request. A live query arrives again with each engine, and keeps its place. */
  readonly #all = new Map<object, { readonly waiter: Waiter; readonly deadline: number }>();
  #bytes = 0;
  #cancelTimer: (() => void) | undefined;

  constructor(private readonly pauses: ObjectPauses) {}

  /** Returns the function that cancels the wait. */
  add(request: object, waiter: Waiter): () => void {
    const bytes = waiter.bytes + OVERHEAD_BYTES;
    if (this.#all.has(request)) return () => this.#remove(request);
    if (this.#all.size > 0 && this.#bytes + bytes > BYTES_MAX) waiter.reject(OVERFLOW);
    else {
      this.#bytes += bytes;
      this.#all.set(request, { waiter, deadline: elapsedMs() + WAIT_MS });
      this.#cancelTimer ??= this.pauses.timeout(() => this.#expire(), WAIT_MS);
    }
    return () => this.#remove(request);
  }

  #remove(request: object): void {
    const { waiter } = this.#all.get(request) ?? {};
    if (waiter === undefined) return;
    this.#all.delete(request);
    this.#bytes -= waiter.bytes + OVERHEAD_BYTES;
    if (this.#all.size > 0) return;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }

  #expire(): void {
    this.#cancelTimer = undefined;
    for (const [request, { waiter, deadline }] of this.#all) {
      if (deadline > elapsedMs()) {
        this.#cancelTimer ??= this.pauses.timeout(() => this.#expire(), deadline - elapsedMs());
        return;
      }
      this.#remove(request);
      waiter.reject(TIMEOUT);
    }
  }

  /** Rejects all requests, or without an argument resumes them. */
  end(rejection?: Rejection | 'evicted'): void {
    const waiters = [...this.#all.values()];
    for (const request of [...this.#all.keys()]) this.#remove(request);
    for (const { waiter } of waiters) {
      if (rejection === undefined) waiter.resume();
      // An eviction may occur inside a call of the engine.
      else if (rejection === 'evicted') hostMicrotask(() => waiter.resume());
      else waiter.reject(rejection);
    }
  }
}
