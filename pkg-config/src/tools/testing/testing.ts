// `snowglobe/testing`: helpers for application tests. It imports `snowglobe` by package name, so that only one copy is loaded.

import type { Snowglobe } from 'snowglobe';
import type { RehearsalPlan } from '../rehearsal/plan.js';
import type { RehearseOptions } from '../rehearsal/rehearsal.js';
import type { RehearsalReport } from '../rehearsal/report.js';

export type { SplitNote } from '../rehearsal/partitions.js';
export type {
  DesignPlan,
  ItemsPlan,
  LoadLine,
  Rate,
  RehearsalPlan,
  RequestKind,
  Spread,
  TableChange,
} from '../rehearsal/plan.js';
export type { Bill, Charge, Prices } from '../rehearsal/prices.js';
export type { RehearseOptions } from '../rehearsal/rehearsal.js';
export type { DesignReport, PlaceReport, RehearsalReport, StorageGrowth } from '../rehearsal/report.js';
export type { ReplicaPlan, TableSettings } from '../rehearsal/table-settings.js';
export type { BusyKey, Refusals } from '../rehearsal/tally.js';
export { type LoadedOptions, loaded, type Seed } from './loaded.js';
export type { ShakeOptions } from './options.js';
export type { FaultName, ShakeEvent, ShakeFault } from './plan.js';
export { ShakeError, type ShakeResult, shake } from './shake.js';
export { type StorageTest, storageTests } from './storage-tests.js';

/**
 * Records a database's current tables and its requests of the last three hours as a plan for {@link rehearse}.
 *
 * @throws Error if there were no requests
 */
export async function recordedPlan(db: Snowglobe): Promise<RehearsalPlan> {
  const { recordedPlan: record } = await import('../rehearsal/rehearsal.js');
  return record({
    call: async (operation, input) => {
      const method = `${operation.charAt(0).toLowerCase()}${operation.slice(1)}` as 'describeTable';
      return { ...(await db[method](input as never)) };
    },
    snapshot: async () => db.metrics.snapshot(),
    heat: async (query) => db.metrics.heat(query),
  });
}

/**
 * Simulates a load on in-memory tables in virtual time, and reports hot keys, throttled requests, splits and the estimated AWS
 * bill. The same plan produces the same report.
 *
 * @throws TypeError for an invalid plan, naming the field
 */
export async function rehearse(plan: RehearsalPlan, options?: RehearseOptions): Promise<RehearsalReport> {
  const { play } = await import('../rehearsal/rehearsal.js');
  return play(plan, options);
}
