// What one tries: a mode, and for each table and index what its reads and writes may take. The address has it, so that it can be sent to others.
import type { TriedCapacity } from '../../../backend/metrics.js';
import type { Query } from '../../../state/route.js';

export const MODES = { onDemand: 'On-demand', provisioned: 'Provisioned', autoscaled: 'Auto scaling' } as const;
export type Mode = keyof typeof MODES;
export const ACCESSES = ['read', 'write'] as const;
export type Access = (typeof ACCESSES)[number];
export const UNIT_NAMES = { read: 'RCU', write: 'WCU' } as const;

/** Numbers for reads or for writes. */
export interface Bounds {
  /** What is provisioned if nothing moves, in units a second. */
  readonly units: number;
  /** Between these it moves. */
  readonly min: number;
  readonly max: number;
  /** How much of it is to be used, in percent. */
  readonly target: number;
}
export type Settings = Readonly<Record<Access, Bounds>>;

export const TARGET = { least: 20, usual: 70, most: 90 } as const;
/** As much as a table can have. */
export const UNITS_MAX = 40_000;

/** What the address calls the numbers of a table or an index. */
export function nameOf(access: Access, index: string | undefined): string {
  return index === undefined ? access : `${access}.${index}`;
}

/** The numbers that stand in an address; undefined where none do, or none that can be. */
export function boundsIn(query: Query, access: Access, index: string | undefined): Bounds | undefined {
  const numbers = query[nameOf(access, index)]?.split('-').map(Number) ?? [];
  const [units = 0, min = 0, max = 0, target = 0] = numbers;
  const areUnits = [units, min, max].every((one) => Number.isInteger(one) && one >= 1 && one <= UNITS_MAX);
  const isTarget = target >= TARGET.least && target <= TARGET.most;
  return areUnits && isTarget && min <= max ? { units, min, max, target } : undefined;
}

export function textOf({ units, min, max, target }: Bounds): string {
  return [units, min, max, target].join('-');
}

/** The lowest default of a maximum. Reads or writes without recorded traffic must be able to scale too. */
const MAX_LEAST = 10;

/** Numbers that suit a load with so many units a second in its busiest minute. The maximum is never below what is `provisioned` now. */
export function suited(busiest: number, provisioned?: number): Bounds {
  const units = provisioned ?? Math.min(UNITS_MAX, Math.max(1, Math.ceil(busiest)));
  const needed = Math.min(UNITS_MAX, Math.ceil(busiest / (TARGET.usual / 100)));
  return { units, min: 1, max: Math.max(MAX_LEAST, needed, units), target: TARGET.usual };
}

/** The capacity that is tried. */
export function triedOf(mode: Mode, { units, min, max, target }: Bounds): TriedCapacity {
  if (mode === 'onDemand') return 'onDemand';
  return mode === 'provisioned' ? units : { min, max, target };
}
