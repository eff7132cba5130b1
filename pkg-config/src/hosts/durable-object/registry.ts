// All loaded databases on `DurableObjectStorage`. Objects share their isolate's memory and are evicted without notice, so that memory is
// a cache: under pressure, the memory budget calls `evict()`, which synchronously frees an engine. No I/O, timer or promise of the other
// object is touched. If that object is alive, it finds its lease revoked and reloads.

import { elapsedMs, hostTimeout } from '../../base/host-timers.js';
import { isWorkerd } from '../../base/workerd.js';
import type { EngineModule } from '../../database/engine/engine.js';
import { setUnloader } from '../../database/options/memory-budget.js';
import { Lease, type LeaseTerms } from './lease.js';
import type { ObjectPauses } from './pauses.js';

const MB = 2 ** 20;
/** The default budget on workerd. */
const BUDGET_BYTES = 64 * MB;
/** The default limit there. The rest of the isolate's 128 MB is for JavaScript, with the requests in flight. Loads and reads may exceed it. */
const LIMIT_BYTES = 88 * MB;
/** An object may die in mid-request. An engine that is busy without progress for so long can be freed. */
const STALLED_MS = 30_000;
/** The same for an upgrade, which would lose all its work. */
const STALLED_ATTEMPT_MS = 15 * 60_000;
/** A resident database is freed last for so long after its use. Then its object is probably gone, and it must not displace living ones. */
const RESIDENT_MS = 300_000;
/** A living database begins to store its relaxed writes well within this time. */
const SILENCE_MS = 300;
/** Databases that are loading cannot be freed. Once they have read so much together, they continue one at a time. */
const LOADING_BYTES_MAX = 4 * MB;
/** A load without progress for so long does not hold up others: its object may be dead. */
const LOAD_STALLED_MS = 1_000;
/** Objects cannot wait for each other's promises, so they poll. */
const POLL_MS = 10;

/** The budget counts only wasm memory, and each kept engine also has up to about 20 KB in JavaScript. */
const ORPHANS_MAX = 500;

const sleep = (ms: number): Promise<void> => new Promise((resolve) => hostTimeout(resolve, ms));

class Registry {
  readonly #leases = new Set<Lease>();
  /** Those that may still be loading, the oldest first. */
  readonly #loading = new Set<Lease>();
  /** Those that are kept although their owners were collected, the oldest first. */
  readonly #orphans = new Set<Lease>();
  /** Frees what cannot be evicted once its owner is collected. */
  #finalizers: FinalizationRegistry<Lease> | undefined;

  /** Registers a database that is about to be loaded. */
  grant(terms: LeaseTerms): Lease {
    setUnloader(this);
    this.sweep();
    // A trap has replaced the wasm instance.
    this.revokeIdle((module) => module !== terms.module);
    const lease = new Lease(terms);
    this.#leases.add(lease);
    this.#loading.add(lease);
    lease.releaseInstance = terms.module.termination?.retain();
    return lease;
  }

  /** Revokes the leases of terminated requests, and those that can leave an interrupted instance. No lease may be in a call. */
  sweep(): void {
    for (const lease of this.#leases) this.#sweepOne(lease);
  }

  #sweepOne(lease: Lease): void {
    const { module } = lease.terms;
    const isTerminated = lease.depth > 0;
    if (!isTerminated && !module.termination?.check()) return;
    if (isTerminated && module.traps?.hasTrapped()) lease.noteTrap();
    lease.isStaying = !isTerminated && lease.mustStay;
    if (!lease.isStaying) this.revoke(lease);
  }

  /** To be called before each use of an engine. Returns whether its lease is revoked. */
  check(lease: Lease): boolean {
    if (!lease.isRevoked && !lease.isStaying && lease.terms.module.termination?.check()) this.#sweepOne(lease);
    return lease.isRevoked;
  }

  /** Called when the owner of a lease has been collected. */
  collect(lease: Lease): void {
    lease.isOrphan = true;
    this.#sweepOne(lease);
    if (!lease.isKept) this.revoke(lease);
    else if (this.#orphans.add(lease).size > ORPHANS_MAX) this.freeOrphan();
  }

  /** Called by the memory budget, before it takes anything from a living database. Returns false if there is none. */
  freeOrphan(): boolean {
    const [oldest] = this.#orphans;
    if (oldest !== undefined) this.revoke(oldest);
    return oldest !== undefined;
  }

  /** Frees the idle engines in some wasm instances. */
  revokeIdle(isMeant: (module: EngineModule) => boolean): void {
    for (const lease of this.#leases) {
      if (isMeant(lease.terms.module) && lease.terms.isEvictable && lease.isIdle) this.revoke(lease);
    }
  }

  /** Resolves when a database may read its next value. After a deployment, all objects of an isolate may load at once. */
  async admitRead(lease: Lease, pauses: ObjectPauses): Promise<void> {
    while (lease.isLoading && this.#loading.has(lease) && !pauses.isInSection && this.#mustWait(lease)) {
      lease.touch();
      await pauses.sleep(POLL_MS);
    }
  }

  /** For a load whose further reads go to the block cache. It neither waits for other loads nor delays them. */
  endRecovery(lease: Lease): void {
    this.#loading.delete(lease);
  }

  #mustWait(lease: Lease): boolean {
    return this.#activeLoads(lease)[0] !== lease && this.isLoadingMuch(lease);
  }

  /** Whether the load of `lease` and those beside it have read more than they may hold together. */
  isLoadingMuch(lease: Lease): boolean {
    return this.#activeLoads(lease).reduce((sum, { readBytes }) => sum + readBytes, 0) > LOADING_BYTES_MAX;
  }

  #activeLoads(lease: Lease): Lease[] {
    const stalledAtMs = elapsedMs() - LOAD_STALLED_MS;
    for (const other of this.#loading) if (!other.isLoading) this.#loading.delete(other);
    return [...this.#loading].filter((other) => other === lease || other.usedAtMs > stalledAtMs);
  }

  /** Calls {@link collect} when `owner` is collected. */
  bind(lease: Lease, owner: object): void {
    this.#finalizers ??= new FinalizationRegistry((dead) => this.collect(dead));
    this.#finalizers.register(owner, lease, lease);
  }

  revoke(lease: Lease): void {
    this.#orphans.delete(lease);
    if (!this.#leases.has(lease)) return;
    lease.revoke();
    this.#leases.delete(lease);
    this.#finalizers?.unregister(lease);
  }

  /** Called by the memory budget. Frees the least recently used idle engine, or else a stalled one. Returns false if there is neither. */
  evict(): boolean {
    const isStalled = (lease: Lease): boolean =>
      lease.isInAttempt
        ? lease.usedAtMs <= elapsedMs() - STALLED_ATTEMPT_MS
        : lease.usedAtMs <= elapsedMs() - STALLED_MS && !lease.hasUnstoredWrites;
    const candidates = [...this.#leases]
      .filter((lease) => lease.depth === 0 && lease.terms.isEvictable)
      .sort((a, b) => a.usedTick - b.usedTick);
    const isSpared = (lease: Lease): boolean => lease.terms.isResident && lease.usedAtMs > elapsedMs() - RESIDENT_MS;
    const victim =
      candidates.find((lease) => !isSpared(lease) && lease.isIdle) ??
      candidates.find((lease) => lease.isIdle) ??
      candidates.find(isStalled);
    if (victim !== undefined) this.revoke(victim);
    return victim !== undefined;
  }

  /** The leases that earlier instances of the same object have left behind. */
  predecessorsOf(successor: Lease): Lease[] {
    const { objectId } = successor;
    return objectId === undefined
      ? []
      : [...this.#leases].filter((lease) => lease !== successor && lease.objectId === objectId);
  }

  /** Frees their engines. */
  async revokePredecessors(successor: Lease): Promise<void> {
    for (const lease of this.predecessorsOf(successor)) {
      // A copy of an object's storage has the same id. Its source may be alive, and then it is about to store its writes.
      if (lease.hasUnstoredWrites && !(await staysSilent(lease))) continue;
      this.revoke(lease);
    }
  }

  /** The engine options for the default limits on workerd. */
  memoryOptions(memoryLimitBytes: number | undefined): object {
    return isWorkerd && memoryLimitBytes === undefined ? { memoryLimitBytes: LIMIT_BYTES, budgetBytes: BUDGET_BYTES } : {};
  }
}

async function staysSilent(lease: Lease): Promise<boolean> {
  const { usedTick } = lease;
  await sleep(SILENCE_MS);
  return lease.usedTick === usedTick;
}

export const registry = /* @__PURE__ */ new Registry();
