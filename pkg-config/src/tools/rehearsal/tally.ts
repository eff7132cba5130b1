// Hourly counts of busy keys and of throttled requests.
import { HOUR_SECONDS } from './load.js';

/** What a partition serves in a second, as AWS documents it. */
export const PARTITION = { reads: 3_000, writes: 1_000 } as const;
/** From this share on, a key is hot: a partition that is as busy for long is split. */
export const HOT_SHARE = 0.8;
/** Below this one, nobody needs to know of a key. */
const NOTED_SHARE = 0.01;
/** How many keys of each hour are remembered. */
const BUSIEST = 10;

export type Access = 'reads' | 'writes';
export const ACCESSES = ['reads', 'writes'] as const;

/** One of the most accessed partition keys. */
export interface BusyKey {
  /** The table, or `table/index`. */
  place: string;
  /** The partition key's value. */
  key: string;
  /** Whether reads or writes came closer to the partition limit. */
  access: Access;
  /** Average units requested per second in its busiest hour. */
  perSecond: number;
  /** That rate as a fraction of the partition limit. At 0.8 or above, the key is hot. */
  share: number;
  /** Whether `share` is at least 0.8. */
  isHot: boolean;
  /** Its busiest hour, counted from 0. */
  hour: number;
  /** The hours in which it was hot. */
  hotHours: number[];
}

/** Requests that were throttled for one reason. */
export interface Refusals {
  /** The table, or `table/index`. */
  place: string;
  /** AWS's throttling reason, such as `TableWriteKeyRangeThroughputExceeded`. */
  reason: string;
  /** The count by hour. */
  hours: number[];
}

interface Use {
  reads: number;
  writes: number;
}

/** Finds the busiest partition keys of a table or an index. */
export class KeyTally {
  private keys = new Map<string, Use>();
  private readonly busy = new Map<string, BusyKey>();

  constructor(private readonly place: string) {}

  /** Counts what was asked of a key, whether it was served or not. */
  ask(access: Access, units: number, key: string): void {
    let use = this.keys.get(key);
    if (use === undefined) {
      use = { reads: 0, writes: 0 };
      this.keys.set(key, use);
    }
    use[access] += units;
  }

  /** Remembers the busiest keys of an hour. */
  endHour(hour: number): void {
    const { place } = this;
    const all = [...this.keys].map(([key, { reads, writes }]): BusyKey => {
      const shares = { reads: reads / HOUR_SECONDS / PARTITION.reads, writes: writes / HOUR_SECONDS / PARTITION.writes };
      const access = shares.reads > shares.writes ? 'reads' : 'writes';
      const share = shares[access];
      const perSecond = (access === 'reads' ? reads : writes) / HOUR_SECONDS;
      const isHot = share >= HOT_SHARE;
      return { place, key, access, perSecond, share, isHot, hour, hotHours: isHot ? [hour] : [] };
    });
    const busy = all.filter(({ share }) => share >= NOTED_SHARE);
    for (const one of busy.sort((a, b) => b.share - a.share).slice(0, BUSIEST)) {
      const known = this.busy.get(one.key);
      const hotHours = [...(known?.hotHours ?? []), ...one.hotHours];
      const busiest = known === undefined || one.share > known.share ? one : known;
      this.busy.set(one.key, { ...busiest, hotHours });
    }
    this.keys = new Map();
  }

  get busiest(): BusyKey[] {
    return [...this.busy.values()].sort((a, b) => b.share - a.share).slice(0, BUSIEST);
  }
}

/** A limit that throttles requests. */
export type Cause = Omit<Refusals, 'hours'>;

/** Counts throttled requests by reason. */
export class RefusalTally {
  private readonly kinds = new Map<string, Refusals>();

  constructor(private readonly hours: number) {}

  count({ place, reason }: Cause, hour: number, requests: number): void {
    const name = `${place} ${reason}`;
    const kind = this.kinds.get(name) ?? { place, reason, hours: Array(this.hours).fill(0) };
    kind.hours[hour]! += requests;
    this.kinds.set(name, kind);
  }

  get all(): Refusals[] {
    const rounded = [...this.kinds.values()].map((kind) => ({ ...kind, hours: kind.hours.map(Math.round) }));
    return rounded.filter(({ hours }) => hours.some((count) => count > 0));
  }
}
