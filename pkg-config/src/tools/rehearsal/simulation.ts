// Simulates throttling, splits and auto scaling of one table, for the whole load and in its own time. Requests are treated as continuous
// flows, so the cost does not depend on their number.
import { breather } from '../../base/breather.js';
import type { Autoscaling } from '../../emulator/metrics/autoscale.js';
import { Admission, type Flow } from './admission.js';
import { drawFrom } from './keys.js';
import { accessOf, HOUR_SECONDS, HOUR_STEPS, type Schedule, STEP_SECONDS } from './load.js';
import { sum } from './numbers.js';
import type { SplitNote } from './partitions.js';
import { MONTH_HOURS } from './prices.js';
import { Profile } from './profile.js';
import type { Units } from './sampler.js';
import { ACCESSES, type Access, type BusyKey, type Cause, KeyTally, type Refusals, RefusalTally } from './tally.js';
import { OnDemandThroughput, ProvisionedThroughput, type Throughput } from './throughput.js';
import type { Workload } from './workload.js';

/** Hourly totals of a table. */
export interface Totals {
  /** The requests that were served, by schedule and hour. */
  readonly served: readonly number[][];
  /** The average provisioned capacity, by place and hour; undefined in on-demand mode. */
  readonly provisioned: readonly (Record<Access, number[]> | undefined)[];
}

/** The results of one pass through the load. */
export interface Pass extends Totals {
  readonly reasons: readonly Refusals[];
  readonly keys: readonly BusyKey[];
  readonly splits: readonly SplitNote[];
}

/** The load is repeated until two passes agree within this fraction, or for this long. */
const STEADY = 0.001;
const REPEATED_HOURS = 24;

/**
 * Returns the first pass, and the sums of a month of passes. A pass starts with the partitions and the capacity that the previous one left,
 * so the start of a new table counts once.
 */
export async function simulate(
  workload: Workload,
  units: readonly Units[],
  scaling: ReadonlyMap<string, Autoscaling>,
  seed: number,
): Promise<{ first: Pass; month: Totals }> {
  const { hours, schedules, places } = workload;
  const simulation = new Simulation(workload, units, scaling, seed);
  const passes = [await simulation.pass()];
  const first = passes[0]!;
  let isSteady = first.reasons.length === 0 && !places.some(({ name }) => scaling.has(name));
  while (!isSteady) {
    passes.push(await simulation.pass());
    const [before, after] = passes.slice(-2).map(figuresOf);
    isSteady =
      passes.length * hours > REPEATED_HOURS || after!.every((one, at) => Math.abs(one - before![at]!) <= STEADY * one);
  }
  const monthly = (of: (pass: Pass) => number[], counted = passes): number[] => {
    // The last pass also stands for the rest of the month.
    const times = (at: number): number => (at < counted.length - 1 ? 1 : MONTH_HOURS / hours - at);
    return of(first).map((_, hour) => sum(counted.map((pass, at) => of(pass)[hour]! * times(at))));
  };
  // Repeating a part of a day adds a jump in the rate that the plan does not have. Auto scaling must not be billed for following it.
  const scaled = schedules.every(({ isCyclic }) => isCyclic) ? passes : [first];
  const capacity = (place: number, access: Access): number[] => monthly((pass) => pass.provisioned[place]![access], scaled);
  const month = {
    served: schedules.map((_, line) => monthly(({ served }) => served[line]!)),
    provisioned: first.provisioned.map((own, at) => own && { reads: capacity(at, 'reads'), writes: capacity(at, 'writes') }),
  };
  return { first, month };
}

function figuresOf({ served, provisioned }: Totals): number[] {
  return [...served, ...provisioned.flatMap((own) => (own ? [own.reads, own.writes] : []))].map(sum);
}

interface LineFlow extends Flow {
  readonly schedule: Schedule;
  readonly profile: Profile;
  /** The requests since the keys were last counted. */
  uncounted: number;
  /** The factor from this hour's fractional requests to its whole ones. */
  scale: number;
  /** The throttled requests of this hour. */
  throttled: number;
}

class Simulation {
  private readonly throughputs: readonly Throughput[];
  private readonly flows: readonly LineFlow[];
  private admission: Admission<LineFlow> | undefined;
  private readonly breath = breather();

  constructor(
    private readonly workload: Workload,
    private readonly units: readonly Units[],
    scaling: ReadonlyMap<string, Autoscaling>,
    seed: number,
  ) {
    const isOnDemand = workload.table.BillingMode === 'PAY_PER_REQUEST';
    this.throughputs = workload.places.map((place) =>
      isOnDemand ? new OnDemandThroughput(place) : new ProvisionedThroughput(place, scaling.get(place.name)),
    );
    const draw = drawFrom(seed);
    this.flows = workload.schedules.map((schedule) => ({
      schedule,
      profile: new Profile(workload, schedule, draw),
      access: accessOf(schedule.line),
      isScan: schedule.line.request === 'scan',
      points: [],
      units: [],
      requests: 0,
      uncounted: 0,
      scale: 1,
      throttled: 0,
    }));
  }

  async pass(): Promise<Pass> {
    const { flows, throughputs } = this;
    const { hours, places } = this.workload;
    const zeros = (): number[] => Array(hours).fill(0);
    const served = flows.map(zeros);
    const provisioned = throughputs.map((one) => one.provisioned && { reads: zeros(), writes: zeros() });
    const tallies = places.map(({ name }) => new KeyTally(name));
    const refusals = new RefusalTally(hours);
    const splits: SplitNote[] = [];
    for (let hour = 0; hour < hours; hour += 1) {
      this.startHour(hour);
      const causes = new Map<Cause, number>();
      for (let step = hour * HOUR_STEPS; step < (hour + 1) * HOUR_STEPS; step += 1) {
        for (const [place, { provisioned: units }] of throughputs.entries()) {
          if (units !== undefined) for (const access of ACCESSES) provisioned[place]![access][hour]! += units[access];
        }
        this.moveKeys(step * STEP_SECONDS, tallies);
        splits.push(...this.step(step, causes));
        await this.breath();
      }
      for (const [cause, requests] of causes) refusals.count(cause, hour, requests);
      for (const [line, flow] of flows.entries()) {
        served[line]![hour] = flow.schedule.hours[hour]! - flow.throttled;
        countKeys(flow, tallies);
      }
      for (const tally of tallies) tally.endHour(hour);
      for (const own of provisioned) if (own !== undefined) for (const access of ACCESSES) own[access][hour]! /= HOUR_STEPS;
    }
    return { served, provisioned, reasons: refusals.all, keys: tallies.flatMap(({ busiest }) => busiest), splits };
  }

  private invalidate(): void {
    this.admission?.release();
    this.admission = undefined;
  }

  private startHour(hour: number): void {
    for (const [line, flow] of this.flows.entries()) {
      const { steps, hours } = flow.schedule;
      flow.units = this.units[line]!.map((units) => units[hour]!);
      flow.scale = hours[hour]! / (sum([...steps.subarray(hour * HOUR_STEPS, (hour + 1) * HOUR_STEPS)]) || 1);
      flow.throttled = 0;
    }
    this.invalidate();
  }

  /** Updates the flows whose keys change at this second. */
  private moveKeys(second: number, tallies: readonly KeyTally[]): void {
    for (const flow of this.flows) {
      if (second % flow.profile.seconds !== 0) continue;
      countKeys(flow, tallies);
      flow.points = flow.profile.pointsAt(second);
      this.invalidate();
    }
  }

  /** Adds the step's throttled requests to `causes`, and returns its splits. */
  private step(step: number, causes: Map<Cause, number>): SplitNote[] {
    const { flows, throughputs } = this;
    for (const flow of flows) {
      flow.requests = flow.schedule.steps[step]!;
      flow.uncounted += flow.requests;
    }
    const admission = this.admission ?? new Admission(flows, throughputs);
    this.admission = admission;
    admission.settle();
    admission.countThrottled((flow, requests, cause) => {
      flow.throttled += requests * flow.scale;
      causes.set(cause, (causes.get(cause) ?? 0) + requests * flow.scale);
    });
    const second = (step + 1) * STEP_SECONDS;
    const splits = throughputs.flatMap((throughput, at) => {
      const own = throughput.partitions.splitHot((limit) => admission.demandOn(limit));
      const forWarmth = throughput.endStep(second % 60 === 0);
      for (let count = 0; count < forWarmth; count += 1) own.push({ reason: 'warmThroughput' });
      return own.map((split) => ({ place: this.workload.places[at]!.name, hour: second / HOUR_SECONDS, ...split }));
    });
    if (splits.length > 0) this.invalidate();
    return splits;
  }
}

/** Adds a flow's latest requests to the tallies of its keys. */
function countKeys(flow: LineFlow, tallies: readonly KeyTally[]): void {
  for (const [place, units] of flow.units.entries()) {
    if (units === 0 || flow.uncounted === 0) continue;
    for (const { share, locations } of flow.points) {
      const { key } = locations[place]!;
      if (key !== undefined) tallies[place]!.ask(flow.access, flow.uncounted * share * units, key);
    }
  }
  flow.uncounted = 0;
}
