// The throughput of a whole table or GSI, in either capacity mode. The rules are the engine's: see docs/reference/emulation.md#throttling.
import type { Autoscaling, KnownTarget } from '../../emulator/metrics/autoscale.js';
import { STEP_SECONDS } from './load.js';
import { KEY_RANGE, type Limit, limitOf, Partitions } from './partitions.js';
import { ACCESSES, type Access, PARTITION } from './tally.js';
import type { Place } from './workload.js';

type Rates = Record<Access, number>;

const DEFAULT_WARM: Rates = { reads: 12_000, writes: 4_000 };
/** The quota of a table or a GSI, in units per second. */
const QUOTA = 40_000;
const BURST_SECONDS = 300;
/** In on-demand mode, twice a minute's traffic is served this much later. */
const DOUBLING_MINUTES = 30;

export abstract class Throughput {
  readonly partitions: Partitions;
  abstract readonly limits: Record<Access, Limit>;
  /** The provisioned capacity; undefined in on-demand mode. */
  abstract readonly provisioned: Rates | undefined;
  protected readonly warm: Rates;
  /** The units per second that were consumed in each past minute. */
  protected readonly minutes: Rates[] = [];
  private minute: Rates = { reads: 0, writes: 0 };

  constructor(protected readonly place: Place) {
    const { ReadUnitsPerSecond = 0, WriteUnitsPerSecond = 0 } = place.settings.WarmThroughput ?? {};
    this.partitions = new Partitions(place);
    this.warm = { ...DEFAULT_WARM };
    this.raiseWarm({ reads: ReadUnitsPerSecond, writes: WriteUnitsPerSecond });
  }

  /** Returns the number of splits that this causes. */
  protected raiseWarm(rates: Rates): number {
    for (const access of ACCESSES) this.warm[access] = Math.max(this.warm[access], rates[access]);
    return this.partitions.warmUp(this.warm);
  }

  /** Adapts to the consumption, and sets the limits for the next step. Returns the number of splits for warm throughput. */
  endStep(endsMinute: boolean): number {
    for (const access of ACCESSES) this.minute[access] += this.limits[access].consumed / 60;
    let splits = 0;
    if (endsMinute) {
      this.minutes.push(this.minute);
      this.minute = { reads: 0, writes: 0 };
      splits = this.raiseWarm(this.adapt());
    }
    this.refill();
    return splits;
  }

  protected abstract refill(): void;

  /** Returns the warm throughput that the past minutes call for. */
  protected abstract adapt(): Rates;
}

export class OnDemandThroughput extends Throughput {
  readonly provisioned = undefined;
  readonly limits = { reads: this.limit('reads'), writes: this.limit('writes') };

  private limit(access: Access): Limit {
    const { place } = this;
    const maximum =
      place.settings.OnDemandThroughput?.[access === 'reads' ? 'MaxReadRequestUnits' : 'MaxWriteRequestUnits'] ?? -1;
    const [ceiling, kind] = maximum > 0 ? [maximum, 'MaxOnDemandThroughputExceeded'] : [QUOTA, 'AccountLimitExceeded'];
    const warm = this.warm[access] + this.partitions.added * PARTITION[access];
    return ceiling <= warm ? limitOf(place, access, kind, ceiling) : limitOf(place, access, KEY_RANGE, warm);
  }

  protected refill(): void {
    for (const access of ACCESSES) {
      const { cause, capacity } = this.limit(access);
      if (capacity !== this.limits[access].capacity) Object.assign(this.limits[access], { cause, capacity });
    }
  }

  protected adapt(): Rates {
    const { reads = 0, writes = 0 } = this.minutes.at(-DOUBLING_MINUTES) ?? {};
    return { reads: Math.min(QUOTA, Math.round(2 * reads)), writes: Math.min(QUOTA, Math.round(2 * writes)) };
  }
}

/** The consecutive minutes after which the alarms of auto scaling fire. */
const MINUTES_ABOVE = 2;
const MINUTES_BELOW = 15;
/** The lower alarm is this many percentage points below the target. */
const MARGIN = 20;
/** After this many decreases in a day, one more is allowed per hour. */
const DAILY_DECREASES = 4;
const DAY_MINUTES = 24 * 60;
/** Keeps a rounding error from crossing a threshold. */
const TOLERANCE = 1e-9;

export class ProvisionedThroughput extends Throughput {
  readonly provisioned: Rates;
  readonly limits: Record<Access, Limit>;
  private readonly targets: Record<Access, KnownTarget | undefined>;
  /** The minutes at which the capacity was decreased. */
  private readonly decreases: number[] = [];

  constructor(place: Place, { read, write }: Autoscaling = {}) {
    super(place);
    const { ReadCapacityUnits = 0, WriteCapacityUnits = 0 } = place.settings.ProvisionedThroughput ?? {};
    this.targets = { reads: read, writes: write };
    this.provisioned = {
      reads: Math.max(ReadCapacityUnits, read?.min ?? 0),
      writes: Math.max(WriteCapacityUnits, write?.min ?? 0),
    };
    const limit = (access: Access): Limit => limitOf(place, access, 'ProvisionedThroughputExceeded', this.provisioned[access]);
    this.limits = { reads: limit('reads'), writes: limit('writes') };
    this.raiseWarm(this.provisioned);
  }

  protected refill(): void {
    for (const access of ACCESSES) {
      const [limit, units] = [this.limits[access], this.provisioned[access]];
      const burst = Math.min(units * BURST_SECONDS, Math.max(0, limit.capacity - limit.consumed));
      limit.capacity = burst + units * STEP_SECONDS;
    }
  }

  protected adapt(): Rates {
    const { provisioned, decreases } = this;
    const now = this.minutes.length;
    const today = now - (now % DAY_MINUTES);
    const mayDecrease = (decreases.at(-DAILY_DECREASES) ?? -1) < today || now - decreases.at(-1)! >= 60;
    for (const access of ACCESSES) {
      const wanted = this.tracked(access);
      if (wanted < provisioned[access]) {
        if (!mayDecrease) continue;
        // Reads and writes that decrease together count once.
        if (decreases.at(-1) !== now) decreases.push(now);
      }
      provisioned[access] = wanted;
    }
    return provisioned;
  }

  /** The capacity that target tracking asks for. */
  private tracked(access: Access): number {
    const current = this.provisioned[access];
    const scaling = this.targets[access];
    if (scaling === undefined) return current;
    const { min, max, target } = scaling;
    const percents = this.minutes.slice(-MINUTES_BELOW).map((minute) => (100 * minute[access]) / current);
    const lasts = (minutes: number, holds: (percent: number) => boolean): boolean =>
      percents.length >= minutes && percents.slice(-minutes).every(holds);
    const fitting = Math.max(min, Math.min(max, QUOTA, Math.ceil((percents.at(-1)! * current) / target - TOLERANCE)));
    if (lasts(MINUTES_ABOVE, (percent) => percent > target + TOLERANCE)) return Math.max(current, fitting);
    return lasts(MINUTES_BELOW, (percent) => percent < target - MARGIN - TOLERANCE) ? Math.min(current, fitting) : current;
  }
}
