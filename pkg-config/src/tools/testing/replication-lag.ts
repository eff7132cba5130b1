// Makes the forks of several regions one run: they number their requests together, and a write replicates before the next request unless
// the plan delays it.
import { hostMicrotask } from '../../base/host-timers.js';
import type { Engine } from '../../database/engine/engine.js';
import type { RegionLinks } from '../../database/engine/test-hook.js';
import type { ShakeEvent } from './plan.js';

/** The longest replication lag. AWS says that writes typically replicate within a second. */
const LAG_MS = 1_000;
/** Separates requests in time, so that late ones time out one by one, and each replicates before the next. */
const STEP_MS = 0.01;

export class ReplicationLag {
  /** Set once all regions are forked. */
  links: RegionLinks | undefined;
  readonly #engines: Engine[] = [];
  #requests = 0;
  /** Tells the other regions of the last request, if that is still to be done. */
  #announce: (() => void) | undefined;
  /** The links that are held, each until a request has arrived. */
  #holds: { readonly until: number; readonly release: () => void }[] = [];

  constructor(private readonly plan: readonly ShakeEvent[]) {}

  /** Adds the next region's engine, and returns the one that its requests must go through. */
  join(inner: Engine): Engine {
    const index = this.#engines.push(inner) - 1;
    const execute = (now: number, call: () => number): number => {
      this.#prepare(this.links!.regions[index]!);
      const status = call();
      this.links!.clock.advanceTo(now + STEP_MS);
      this.#announce = () => {
        this.#announce = undefined;
        for (const other of this.#engines) if (other !== inner) other.observeRegion(now, inner);
      };
      // A late request that this one releases must see its write, which cannot replicate until the caller has read the response.
      if (this.plan.some((event) => 'after' in event && event.after === this.#requests)) hostMicrotask(() => this.#settle());
      else this.#announce();
      return status;
    };
    return Object.create(inner, {
      call: { value: (...args: Parameters<Engine['call']>) => execute(args[2], () => inner.call(...args)) },
      exchange: { value: (...args: Parameters<Engine['exchange']>) => execute(args[1], () => inner.exchange(...args)) },
    }) as Engine;
  }

  /** Releases the links that are held for requests before this number. */
  release(before = Number.POSITIVE_INFINITY): void {
    const due = this.#holds.filter(({ until }) => until < before);
    this.#holds = this.#holds.filter(({ until }) => until >= before);
    for (const { release } of due) release();
  }

  #settle(): void {
    this.links!.flush();
    this.#announce?.();
  }

  #prepare(region: string): void {
    this.#requests += 1;
    this.release(this.#requests);
    this.#settle();
    for (const event of this.plan) {
      if (!('olderThan' in event) || event.olderThan !== this.#requests || event.region === undefined) continue;
      this.#holds.push({ until: event.request, release: this.links!.hold(region, event.region, LAG_MS) });
    }
  }
}
