// The hook through which `snowglobe/testing`, a separate bundle, reaches a database. Both use the same registered symbol.
import type { Clock } from '../../base/clock.js';
import type { Engine } from './engine.js';

/** The method that forks a database for one run of a scenario. */
export const worldOf: unique symbol = Symbol.for('snowglobe.worldOf');

/** Wraps the engine of such a fork. */
export type Around = (engine: Engine) => Engine;

/** The property of forked regions with their {@link RegionLinks}. */
export const linksOf: unique symbol = Symbol.for('snowglobe.linksOf');

/** Controls the replication between regions. */
export interface RegionLinks {
  /** The names of the regions, in the order in which they were forked. */
  readonly regions: readonly string[];
  /** The clock that they share. */
  readonly clock: Clock;
  /** Delivers what is due, and sends all changes now instead of in a microtask. */
  flush(): void;
  /** Delivers nothing from one region to another for `ms` of the clock, or until the returned function is called. */
  hold(from: string, to: string, ms: number): () => void;
}

/** The property of a subscription with its {@link Reorder}. */
export const reorderRecords: unique symbol = Symbol.for('snowglobe.reorderRecords');

/** Returns the batches to deliver in place of `batch` and of those that it takes from `next`; undefined to deliver `batch`. */
export type Reorder = <Change extends { readonly item: unknown }>(
  batch: Change[],
  next: () => Promise<Change[]>,
) => Promise<Change[][]> | undefined;
