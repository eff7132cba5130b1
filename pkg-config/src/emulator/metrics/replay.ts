// The query and the result of `db.metrics.replay()`.

import { expect } from '../../base/checks.js';
import { type CapacityTarget, targetOf } from './autoscale.js';

/** A capacity to simulate: provisioned units per second, auto scaling, or on-demand. */
export type TriedCapacity = number | CapacityTarget | 'onDemand';

/** The query of {@link Metrics.replay}. */
export interface ReplayQuery {
  /** The table's name. */
  table: string;
  /** A GSI of the table. Default: the table itself. */
  index?: string | undefined;
  /** The read capacity to try. */
  read?: TriedCapacity | undefined;
  /** The write capacity to try. */
  write?: TriedCapacity | undefined;
  /** The start time: a Date, an ISO 8601 string, or epoch milliseconds. Default: three hours ago. */
  from?: Date | number | string | undefined;
  /** The end time. Default: now. */
  to?: Date | number | string | undefined;
}

/** A replayed minute. */
export interface ReplayedMinute {
  /** The start of the minute, in epoch milliseconds. */
  at: number;
  /** Its length: 60, or less for the current minute. */
  seconds: number;
  /** All requests, including those that were actually throttled. */
  requests: number;
  /** The capacity units that they consume if none is throttled. */
  units: number;
  /** How many of the requests would have been throttled. */
  throttled: number;
  /** The provisioned capacity, in units per second; absent for on-demand. */
  capacity?: number;
}

/** The result of {@link Metrics.replay}. */
export interface Replay {
  /** The minutes of the reads, if the query has `read`. */
  read?: ReplayedMinute[];
  /** The minutes of the writes, if the query has `write`. */
  write?: ReplayedMinute[];
}

/** @throws TypeError for an invalid capacity */
export function trialOf(name: string, tried: TriedCapacity | undefined): { min?: number; max: number; target?: number } {
  if (tried === 'onDemand') return { max: 0 };
  if (typeof tried !== 'number') return targetOf(name, tried, "a number, or 'onDemand'");
  const isCapacity = Number.isInteger(tried) && tried >= 1 && tried < 2 ** 32;
  expect(isCapacity, name, tried, 'a positive integer, in units per second');
  return { min: tried, max: tried };
}
