// Decides which fraction of the requests is admitted in one step. A request must pass every limit from which it consumes units: those of
// its table and partition, and for a write those of its GSIs.
import type { Demand, Limit } from './partitions.js';
import type { Point } from './profile.js';
import type { Access, Cause } from './tally.js';
import type { Throughput } from './throughput.js';

/** The requests of one line of the load. */
export interface Flow {
  readonly access: Access;
  /** A split would not spread scans, so they do not cause one. */
  readonly isScan: boolean;
  points: readonly Point[];
  /** The units of one request, by place. */
  units: readonly number[];
  /** The requests of this step. */
  requests: number;
}

/** The requests of a flow that pass the same limits. */
interface Cohort<Own> {
  readonly flow: Own;
  readonly limits: readonly Limit[];
  readonly points: Point[];
  share: number;
}

/** The cohorts that consume from a limit, their share of each flow, and the limit's place. */
interface Users<Own> {
  readonly place: number;
  readonly cohorts: Cohort<Own>[];
  readonly shares: Map<Own, number>;
}

/** The limits affect each other, so they are adjusted in turn, starting from the previous step, until they settle. */
const ROUNDS_MAX = 20;
const SETTLED = 1e-3;
/** Keeps a rounding error from throttling a load that is exactly at a limit. */
const TOLERANCE = 1e-9;

/** Valid until the partitions, or the points or units of a flow, change. */
export class Admission<Own extends Flow> {
  private readonly cohorts: Cohort<Own>[] = [];
  private readonly users = new Map<Limit, Users<Own>>();
  private isThrottling = false;

  constructor(flows: readonly Own[], throughputs: readonly Throughput[]) {
    for (const flow of flows) {
      const places = [...throughputs.keys()].filter((place) => flow.units[place]! > 0);
      const known = new Map<string, Cohort<Own>>();
      for (const point of flow.points) {
        const owners = places.map((place) => throughputs[place]!.partitions.ownerOf(point.locations[place]!.position));
        const name = owners.map(({ first }) => first).join('\n');
        let cohort = known.get(name);
        if (cohort === undefined) {
          const limits = places.flatMap((place, at) => [
            throughputs[place]!.limits[flow.access],
            owners[at]!.limits[flow.access],
          ]);
          cohort = { flow, limits, points: [], share: 0 };
          known.set(name, cohort);
          this.cohorts.push(cohort);
          for (const [at, limit] of limits.entries()) {
            const users: Users<Own> = this.users.get(limit) ?? { place: places[at >> 1]!, cohorts: [], shares: new Map() };
            users.cohorts.push(cohort);
            this.users.set(limit, users);
          }
        }
        cohort.points.push(point);
        cohort.share += point.share;
      }
    }
    for (const { cohorts, shares } of this.users.values()) {
      for (const { flow, share } of cohorts) shares.set(flow, (shares.get(flow) ?? 0) + share);
    }
  }

  /** Resets the limits, some of which may have no users afterwards. */
  release(): void {
    for (const limit of this.users.keys()) limit.consumed = 0;
  }

  /** Sets what each limit admits and consumes in this step. */
  settle(): void {
    this.isThrottling = false;
    for (const [limit, { place, shares }] of this.users) {
      limit.consumed = 0;
      for (const [flow, share] of shares) limit.consumed += flow.requests * share * flow.units[place]!;
      if (limit.consumed > limit.capacity * (1 + TOLERANCE)) this.isThrottling = true;
      else limit.admitted = 1;
    }
    if (this.isThrottling) this.throttle();
  }

  private throttle(): void {
    for (let round = 0, change = 1; change > SETTLED && round < ROUNDS_MAX; round += 1) {
      change = 0;
      for (const [limit, { place, cohorts }] of this.users) {
        let offered = 0;
        for (const { flow, share, limits } of cohorts) {
          let units = flow.requests * share * flow.units[place]!;
          for (const other of limits) if (other !== limit) units *= other.admitted;
          offered += units;
        }
        const admitted = offered > limit.capacity * (1 + TOLERANCE) ? limit.capacity / offered : 1;
        change = Math.max(change, Math.abs(admitted / limit.admitted - 1));
        limit.admitted = admitted;
        limit.consumed = offered * admitted;
      }
    }
  }

  /** Reports the throttled requests of this step. Each counts once, for the first limit that rejects it. */
  countThrottled(count: (flow: Own, requests: number, cause: Cause) => void): void {
    if (!this.isThrottling) return;
    for (const { flow, share, limits } of this.cohorts) {
      let passing = flow.requests * share;
      for (const { admitted, cause } of limits) {
        if (admitted === 1) continue;
        count(flow, passing * (1 - admitted), cause);
        passing *= admitted;
      }
    }
  }

  /** The units that are asked of a partition's limit in this step, including those of throttled requests. */
  demandOn(limit: Limit): Demand[] {
    const { place = 0, cohorts = [] } = this.users.get(limit) ?? {};
    const demands: Demand[] = [];
    for (const { flow, points } of cohorts) {
      if (flow.isScan) continue;
      for (const { share, locations } of points) demands.push([locations[place]!, flow.requests * share * flow.units[place]!]);
    }
    return demands;
  }
}
