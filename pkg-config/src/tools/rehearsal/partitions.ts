// The partitions of a table or a GSI, and how they split.
import { STEP_SECONDS } from './load.js';
import { sum } from './numbers.js';
import { ACCESSES, type Access, type Cause, HOT_SHARE, PARTITION } from './tally.js';
import type { Place } from './workload.js';

/** A partition split. */
export interface SplitNote {
  /** The table, or `table/index`. */
  place: string;
  /** When it happened, in hours since the start. */
  hour: number;
  /** `reads` or `writes` for a hot partition, `warmThroughput` if that was raised. */
  reason: string;
  /** The partition key whose item collection was split by sort key, if any. */
  key?: string;
}

/** A place in the key space. */
export interface Location {
  /** The hash of the partition key, followed by the sort key if the item collection can be split. Compared as a string. */
  readonly position: string;
  /** The partition key; absent if the location represents many. */
  readonly key?: string;
}

const HASH_DIGITS = 8;
/** How long a partition is hot before it splits. */
const HOT_SECONDS = 60;

/** The position at a fraction of the hash space. */
export function positionAt(fraction: number): string {
  return Math.floor(fraction * 16 ** HASH_DIGITS)
    .toString(16)
    .padStart(HASH_DIGITS, '0');
}

/** A limit on the units of reads or of writes in one step. */
export interface Limit {
  cause: Cause;
  capacity: number;
  /** The units that were consumed in the latest step. */
  consumed: number;
  /** The fraction of requests that it admitted in the latest step. */
  admitted: number;
}

/** A limit whose throttling reason ends with `kind`. */
export function limitOf(place: Place, access: Access, kind: string, perSecond: number): Limit {
  const reason = `${place.index === undefined ? 'Table' : 'Index'}${access === 'reads' ? 'Read' : 'Write'}${kind}`;
  return { cause: { place: place.name, reason }, capacity: perSecond * STEP_SECONDS, consumed: 0, admitted: 1 };
}

export const KEY_RANGE = 'KeyRangeThroughputExceeded';

export interface Partition {
  readonly first: string;
  readonly limits: Record<Access, Limit>;
  readonly hotSeconds: Record<Access, number>;
}

/** The units that requests ask of a location. */
export type Demand = readonly [Location, number];

export class Partitions {
  /** The number of partitions that splits for heat have added. */
  added = 0;
  private readonly all: Partition[];
  private slices = 1;

  constructor(private readonly place: Place) {
    this.all = [this.partition(positionAt(0))];
  }

  private partition(first: string): Partition {
    const limit = (access: Access): Limit => limitOf(this.place, access, KEY_RANGE, PARTITION[access]);
    return { first, limits: { reads: limit('reads'), writes: limit('writes') }, hotSeconds: { reads: 0, writes: 0 } };
  }

  private indexOf(position: string): number {
    let low = 0;
    let high = this.all.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.all[middle]!.first <= position) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  ownerOf(position: string): Partition {
    return this.all[this.indexOf(position)]!;
  }

  private cut(position: string): void {
    const at = this.indexOf(position);
    const { first } = this.all[at]!;
    if (first !== position) this.all.splice(at, 1, this.partition(first), this.partition(position));
  }

  /** Bisects the hash space until its slices serve a warm throughput. Returns the number of new slices. */
  warmUp(warm: Record<Access, number>): number {
    const before = this.slices;
    const needed = Math.max(...ACCESSES.map((access) => warm[access] / PARTITION[access]));
    for (; this.slices < needed; this.slices *= 2) {
      for (let slice = 0; slice < this.slices; slice += 1) this.cut(positionAt((slice + 0.5) / this.slices));
    }
    return this.slices - before;
  }

  /** Ends a step: splits the partitions that have been hot for long enough, at the median of their demand. */
  splitHot(demandOn: (limit: Limit) => Demand[]): Pick<SplitNote, 'reason' | 'key'>[] {
    const splits: Pick<SplitNote, 'reason' | 'key'>[] = [];
    for (const { limits, hotSeconds } of [...this.all]) {
      for (const access of ACCESSES) {
        const { consumed, capacity } = limits[access];
        hotSeconds[access] = consumed > HOT_SHARE * capacity ? hotSeconds[access] + STEP_SECONDS : 0;
        if (hotSeconds[access] < HOT_SECONDS) continue;
        hotSeconds[access] = 0;
        const median = medianOf(demandOn(limits[access]));
        if (median === undefined) continue;
        this.cut(median.position);
        this.added += 1;
        splits.push({ reason: access, ...(median.key !== undefined && { key: median.key }) });
        break;
      }
    }
    return splits;
  }
}

/**
 * The cut that divides a demand most evenly; undefined if it has a single position. The cut is adjacent to its busier neighbour, which
 * isolates a hot item. It has a key if it lies within an item collection.
 */
function medianOf(demand: readonly Demand[]): Location | undefined {
  const merged = new Map<string, [Location, number]>();
  for (const [location, units] of demand) {
    const known = merged.get(location.position);
    if (known !== undefined) known[1] += units;
    else if (units > 0) merged.set(location.position, [location, units]);
  }
  const sorted = [...merged.values()].sort(([one], [other]) => (one.position < other.position ? -1 : 1));
  let imbalance = -sum(sorted.map(([, units]) => units));
  let least = Infinity;
  let median: Location | undefined;
  for (let at = 1; at < sorted.length; at += 1) {
    const [[lower, below], [upper, above]] = [sorted[at - 1]!, sorted[at]!];
    imbalance += 2 * below;
    if (Math.abs(imbalance) >= least) break;
    least = Math.abs(imbalance);
    const position = below >= above ? `${lower.position}\0` : upper.position;
    median = lower.key !== undefined && lower.key === upper.key ? { position, key: lower.key } : { position };
  }
  return median;
}
