// What `db.metrics.replay()` takes and returns.

import { expect } from '../base/checks.js';
import { type CapacityTarget, targetOf } from './autoscale.js';

/** A capacity to try: units a second, bounds between which it moves by itself, or none at all. */
export type TriedCapacity = number | CapacityTarget | 'onDemand';

/** What {@link Metrics.replay} plays again. */
export interface ReplayQuery {
  table: string;
  /** A global index of the table. By default it is the table itself. */
  index?: string | undefined;
  /** The read capacity to try. */
  read?: TriedCapacity | undefined;
  /** The write capacity to try. */
  write?: TriedCapacity | undefined;
  /** Where to begin, as a date, its ISO text, or in milliseconds since 1970. By default it is three hours ago. */
  from?: Date | number | string | undefined;
  /** Where to end. By default it is now. */
  to?: Date | number | string | undefined;
}

/** A minute that was played again. */
export interface ReplayedMinute {
  /** When the minute began, in milliseconds since 1970. */
  at: number;
  /** How long it has lasted: 60, and less for the present one. */
  seconds: number;
  /** All requests, those that were really throttled among them. */
  requests: number;
  /** The units that these consume if all are served. */
  units: number;
  /** How many of the requests would have been throttled. */
  throttled: number;
  /** The capacity, in units a second; absent on demand. */
  capacity?: number;
}

/** What {@link Metrics.replay} returns. */
export interface Replay {
  read?: ReplayedMinute[];
  write?: ReplayedMinute[];
}

/** A capacity as the engine takes it. @throws TypeError for what is none */
export function trialOf(name: string, tried: TriedCapacity | undefined): { min?: number; max: number; target?: number } {
  if (tried === 'onDemand') return { max: 0 };
  if (typeof tried !== 'number') return targetOf(name, tried, "a number, or 'onDemand'");
  const isCapacity = Number.isInteger(tried) && tried >= 1 && tried < 2 ** 32;
  expect(isCapacity, name, tried, 'a whole number of units a second, from 1 on');
  return { min: tried, max: tried };
}
