// Chooses the lane for each call of one connection and one incoming request. The calls to an object leave in call order, whatever their
// connection. See "Batches" in docs/internals/durable-objects.md.
import { RequestScope, type RequestScopes } from '../../../base/request-scopes.js';
import { addressFrame } from '../protocol.js';
import type { Target } from '../shard-map.js';
import { type Call, Lane, type Origin } from './lane.js';
import type { Router } from './router.js';

/**
 * By object, the lane of the latest call, while that has calls in flight. All belong to the request that has called last. Only those can have
 * unsent calls, and a search among other requests would cost each new connection an exception for each of them.
 */
const latestLanes = new Map<string, Lane>();
let isLatestRequest = (): boolean => false;

interface Membership {
  readonly lane: Lane;
  readonly object: string;
  calls: number;
}

export class Outbox extends RequestScope implements Origin {
  /** By the name of their object, the lanes on which it has calls in flight. */
  readonly #lanes = new Map<string | undefined, Membership>();
  readonly #router: Router;
  readonly #scopes: RequestScopes<Outbox>;

  constructor(router: Router, scopes: RequestScopes<Outbox>) {
    super();
    this.#router = router;
    this.#scopes = scopes;
  }

  get isBusy(): boolean {
    return this.#lanes.size > 0;
  }

  /** Resolves with the response or `MOVED`, and rejects with the error of the RPC. @throws the error of `namespace.get()` */
  send(call: Call, target: Target): Promise<unknown> {
    if (isLatestRequest !== this.isCurrent) {
      if (latestLanes.size > 0 && !isLatestRequest()) latestLanes.clear();
      isLatestRequest = this.isCurrent;
    }
    const member = this.#lanes.get(target.name) ?? this.#join(target);
    const { lane, object } = member;
    const latest = latestLanes.get(object);
    if (latest !== lane) {
      latest?.flush();
      latestLanes.set(object, lane);
    }
    member.calls += 1;
    addressFrame(call.frame, target.shard);
    return new Promise((resolve, reject) => lane.add({ origin: this, call, hint: target.hint, resolve, reject }));
  }

  #join(target: Target): Membership {
    const object = this.#router.keyOf(target);
    const latest = latestLanes.get(object);
    const lane = latest?.router.isEquivalent(this.#router) ? latest : new Lane(this.#router, target);
    const member = { lane, object, calls: 0 };
    this.#lanes.set(target.name, member);
    return member;
  }

  release({ name }: Target): void {
    const member = this.#lanes.get(name)!;
    if (--member.calls === 0) this.#lanes.delete(name);
    if (member.lane.isIdle && latestLanes.get(member.object) === member.lane) latestLanes.delete(member.object);
    // The caller's next call then finds its scope without a search.
    this.#scopes.enter(this);
  }
}
