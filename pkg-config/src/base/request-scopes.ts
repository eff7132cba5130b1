// Tells apart the incoming requests of a Worker that share a connection or a key-value store. A request can be cancelled or terminated
// without notice, so each has its own state, on which no other depends. All events of a Durable Object count as one request.
import { elapsedMs } from './host-timers.js';

/** Ruling out a scope costs an exception, about 30 µs. A request whose scope is not found gets a new one. */
export const PROBES_MAX = 32;
/** A cancelled request stays busy for ever, so a scope expires this long after another has replaced it as the latest. */
const SUSPENDED_MS_MAX = 60_000;

/** workerd has no request id, but rejects the use of another request's I/O objects. An unused socket is a cheap one, whose getters throw. */
export function requestProbe(): () => boolean {
  const { WebSocketPair } = globalThis as { WebSocketPair?: new () => [WebSocket] };
  try {
    const socket = WebSocketPair && new WebSocketPair()[0];
    return () => !socket || isAccessible(socket);
  } catch {
    // The global scope has no I/O objects, and no request may inherit its state.
    return () => false;
  }
}

function isAccessible(socket: WebSocket): boolean {
  try {
    return socket.readyState !== undefined;
  } catch {
    return false;
  }
}

export abstract class RequestScope {
  /** Whether the running request has created it. Always true on other hosts. */
  readonly isCurrent = requestProbe();

  /** Whether later calls have to be ordered after its calls. */
  abstract get isBusy(): boolean;
}

export class RequestScopes<Scope extends RequestScope> {
  #latest: Scope | undefined;
  /** The other busy scopes, oldest first, with the time at which each stopped being the latest. */
  readonly #suspended = new Map<Scope, number>();

  /** @param capacity the most suspended scopes that it retains */
  constructor(private readonly capacity = Number.POSITIVE_INFINITY) {}

  /**
   * The scope of the running request, if it has one.
   *
   * @param blocks whether a scope has calls that the new one must follow. Of the others, only the latest is probed.
   */
  find(blocks: (scope: Scope) => unknown = () => true): Scope | undefined {
    const latest = this.#latest?.isCurrent() ? this.#latest : undefined;
    if (latest && blocks(latest)) return latest;
    const candidates = [...this.#suspended.keys()].filter(blocks).slice(-PROBES_MAX);
    const found = candidates.reverse().find((scope) => scope.isCurrent());
    return found ? this.enter(found) : latest;
  }

  /** All scopes of the running request. It has several if {@link find} has missed one. */
  findAll(): Scope[] {
    return [...this.#suspended.keys(), this.#latest].filter((scope): scope is Scope => scope?.isCurrent() === true);
  }

  /** To be called with the scope of the running request. */
  enter(scope: Scope): Scope {
    const [previous, suspended] = [this.#latest, this.#suspended];
    if (previous === scope) return scope;
    const now = elapsedMs();
    if (previous) suspended.set(previous, now);
    for (const [other, since] of suspended)
      if (other === scope || !other.isBusy || now - since > SUSPENDED_MS_MAX) suspended.delete(other);
    if (suspended.size > this.capacity) suspended.delete(suspended.keys().next().value!);
    this.#latest = scope;
    return scope;
  }
}
