// The package's part of the memory budget of a process (src/js/memory.rs): it frees what only a database's host can free.

import { delay, elapsedMs, hostMicrotask } from '../../base/host-timers.js';
import type { Host, Pauses } from './host.js';

/** An engine calls it in the middle of a request. */
export interface BudgetHost {
  /** Frees an engine whose owner is gone. Returns false if there is none. */
  freeOrphan(): boolean;
  /** Frees an engine that can be reloaded, never the calling one. Returns false if there is none. */
  unload(): boolean;
  /** Has databases free about so many bytes after the current call. It `isUrgent` if a write waits for them. */
  flush(bytes: number, isUrgent: boolean): void;
  /** Whether the last urgent flush has found anything. Undefined if one database must not start the I/O of another. */
  isFlushing(): boolean | undefined;
  now(): number;
}

/** A host that can reload its engines. */
interface Unloader extends Pick<BudgetHost, 'freeOrphan'> {
  /** See {@link BudgetHost.unload}. */
  evict(): boolean;
}

/** A stored database. */
export interface Tenant {
  /** Frees its buffers and starts a flush. Returns the bytes that this is going to free. */
  relieve(isUrgent: boolean): number;
}

const PAUSE_MS_MAX = 500;
/** Pauses with a shorter gap belong to one wait. */
const GAP_MS_MAX = 250;

/** The one that was relieved longest ago comes first. */
const tenants = new Set<WeakRef<Tenant>>();
let collected: FinalizationRegistry<WeakRef<Tenant>> | undefined;
let unloader: Unloader | undefined;
let demand: { bytes: number; isUrgent: boolean } | undefined;
let isFlushing = false;
let lastRetryAt = 0;
/** The latest unbroken series of pauses. */
let waitingSince = 0;
let pausedUntil = Number.NaN;

/** It stays until it is collected. */
export function addTenant(tenant: Tenant): void {
  const ref = new WeakRef(tenant);
  collected ??= new FinalizationRegistry((dead) => tenants.delete(dead));
  collected.register(tenant, ref);
  tenants.add(ref);
}

export function setUnloader(host: Unloader): void {
  unloader = host;
}

function relieveTenants(bytes: number, isUrgent: boolean): void {
  let freed = 0;
  for (const ref of [...tenants]) {
    if (freed >= bytes) break;
    const tenant = tenants.delete(ref) && ref.deref();
    if (!tenant) continue;
    tenants.add(ref);
    freed += tenant.relieve(isUrgent);
  }
  if (isUrgent) isFlushing = freed > 0;
}

function flush(bytes: number, isUrgent: boolean): void {
  if (demand === undefined) {
    const due = { bytes, isUrgent };
    demand = due;
    hostMicrotask(() => {
      demand = undefined;
      relieveTenants(due.bytes, due.isUrgent);
    });
  }
  demand.bytes = Math.max(demand.bytes, bytes);
  demand.isUrgent ||= isUrgent;
}

export const budgetHost = ({ isRequestScoped }: Host): BudgetHost => ({
  freeOrphan: () => unloader?.freeOrphan() === true,
  unload: () => unloader?.evict() === true,
  flush: isRequestScoped ? () => {} : flush,
  isFlushing: () => (isRequestScoped ? undefined : isFlushing),
  now: elapsedMs,
});

const isWaiting = (now: number): boolean => now >= waitingSince && now < pausedUntil + GAP_MS_MAX;

/** For how long there has been work in this process that waits for memory; 0 if there is none. */
export function memoryWaitMs(): number {
  const now = elapsedMs();
  return lastRetryAt > 0 && isWaiting(now) ? now - waitingSince : 0;
}

/** Resolves when work that lacks memory should retry. It polls, because Durable Objects cannot await each other. Waiters take turns, one per millisecond. */
export async function memoryPause(pauses: Pauses | undefined): Promise<void> {
  const now = elapsedMs();
  const retryAt = Math.min(Math.max(lastRetryAt, now) + 1, now + PAUSE_MS_MAX);
  if (!isWaiting(now)) waitingSince = now;
  lastRetryAt = pausedUntil = retryAt;
  await (pauses?.awaitMemory(retryAt - now) ?? delay(retryAt - now));
  if (lastRetryAt === retryAt) lastRetryAt = 0;
}
