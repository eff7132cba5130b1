// Tells the incoming requests apart that share a connection. A stub belongs to the request that created it, and a request can be cancelled or
// terminated without notice. So each has its own state, on which no other depends.
import { elapsedMs } from '../../base/host-timers.js';
import { requestProbe } from '../../base/request-probe.js';

/** Ruling out a scope costs an exception, about 30 µs. A request whose scope was dropped gets a new one. */
const SUSPENDED_MAX = 32;
/** By then, the calls of a request have arrived, or it was cancelled. */
const SUSPENDED_MS_MAX = 30_000;

export abstract class RequestScope {
  /** A stub cannot serve for this, because it fails only once it is called. */
  readonly #probe = requestProbe();

  /** Whether later calls have to be ordered after its calls. */
  abstract get isBusy(): boolean;

  get isCurrent(): boolean {
    return this.#probe?.() ?? true;
  }
}

export class RequestScopes<Scope extends RequestScope> {
  #latest: Scope | undefined;
  /** The other busy scopes, with the time at which each stopped being the latest. */
  #suspended: Map<Scope, number> | undefined;

  /** The scope of the running request, if it has one. */
  find(): Scope | undefined {
    if (this.#latest?.isCurrent) return this.#latest;
    for (const [scope, since] of this.#suspended ?? []) {
      if (elapsedMs() - since > SUSPENDED_MS_MAX) this.#suspended!.delete(scope);
      else if (scope.isCurrent) return this.enter(scope);
    }
    return undefined;
  }

  /** To be called with the scope of the running request. */
  enter(scope: Scope): Scope {
    const previous = this.#latest;
    if (previous === scope) return scope;
    this.#suspended?.delete(scope);
    if (previous?.isBusy) {
      this.#suspended ??= new Map();
      if (this.#suspended.size >= SUSPENDED_MAX) this.#suspended.delete(this.#suspended.keys().next().value!);
      this.#suspended.set(previous, elapsedMs());
    }
    this.#latest = scope;
    return scope;
  }
}
