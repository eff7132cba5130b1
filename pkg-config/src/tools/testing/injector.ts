// Applies the faults of one run to a fork of the database, and logs the run's requests.
import type { Regions, Snowglobe } from 'snowglobe';
import type { Engine } from '../../database/engine/engine.js';
import { type Around, linksOf, type RegionLinks } from '../../database/engine/test-hook.js';
import { Deliveries } from './deliveries.js';
import { type EngineEvent, faultOf, type Happening, happeningOf, kindsOf, numbersOf, type ShakeEvent } from './plan.js';
import { ReplicationLag } from './replication-lag.js';

/** What a scenario runs on: one database, or several regions. */
export type Subject = Snowglobe | Regions;

export const isRegions = (subject: Subject): subject is Regions => Symbol.iterator in subject;

export const databasesOf = (subject: Subject): readonly Snowglobe[] => (isRegions(subject) ? [...subject] : [subject]);

/** The replication between forked regions; undefined for one database. */
export const linksIn = (fork: Subject): RegionLinks | undefined => (fork as { [linksOf]?: RegionLinks })[linksOf];

/** The faults of one run. */
export interface FaultOptions {
  readonly seed: number;
  /** The bits of the enabled kinds. */
  readonly kinds: number;
  readonly plan: readonly ShakeEvent[];
  /** Whether to compute the events that are possible for each request. */
  readonly findsCandidates: boolean;
  /** The probability of an event that is not in the plan, in millionths. */
  readonly chance: number;
  /** The number of requests after which a scenario counts as not terminating. */
  readonly requestsMax: number;
}

/** The engine's log entry for a request. */
export interface LoggedRequest {
  readonly operation: string;
  readonly table?: string | null;
  readonly index?: string | null;
  readonly isWrite: boolean;
  /** The events that could have happened to it. */
  readonly possible: readonly Happening[];
  /** The event that did. */
  readonly met?: Happening | null;
  /** The requests that were executed while it was delayed. */
  readonly overtakenBy: readonly number[];
  /** Whether other requests were in flight at the same time. */
  readonly hasCompany: boolean;
  /** The later request that it overlapped, if that was its event. */
  readonly partner?: number | null;
  /** The region that received it, if there are several. */
  readonly region?: string;
}

/** The same as the engine serializes it. */
interface EngineRequest extends Omit<LoggedRequest, 'possible' | 'met'> {
  readonly possible: readonly EngineEvent[];
  readonly met?: EngineEvent | null;
  /** Whether another region received it. */
  readonly isRemote: boolean;
}

/** What a run provides to its injector. */
export interface RunHooks {
  /** Forks a database for the run. The run observes each request before the engine that `around` returns receives it. */
  fork(db: Subject, around: Around): Subject;
  /** The number of requests so far. */
  requests(): number;
}

/** A fork whose requests encounter faults. */
export interface Injector {
  readonly db: Subject;
  /** For each batch of stream records, keyed by the last request before it: the stack that subscribed its handler. */
  readonly batches: ReadonlyMap<number, Error>;
  /** Releases the fork's data, and returns its requests. */
  finish(): readonly LoggedRequest[];
}

/** Forks a database, and applies faults to the requests of the fork. */
export function injectFaults(source: Subject, options: FaultOptions, hooks: RunHooks): Injector {
  const { seed, kinds, findsCandidates, chance, requestsMax, plan } = options;
  const engines: Engine[] = [];
  const lag = isRegions(source) ? new ReplicationLag(plan) : undefined;
  const db = hooks.fork(source, (engine) => {
    engine.shake(seed + engines.length, kinds, findsCandidates, chance, requestsMax, numbersOf(plan));
    engines.push(engine);
    return lag?.join(engine) ?? engine;
  });
  if (lag !== undefined) lag.links = linksIn(db);
  const databases = databasesOf(db);
  const deliveries = new Deliveries(plan, hooks.requests);
  for (const database of databases) deliveries.attach(database);
  if (plan.some((event) => faultOf(event) === 'paused')) keepPaused(databases, engines);
  const finish = (): readonly LoggedRequest[] => {
    lag?.release();
    const logs = engines.map((engine) => engine.asked() as readonly EngineRequest[]);
    for (const engine of engines) engine.retire();
    return withReorderings(merged(logs, lag?.links?.regions), deliveries, findsCandidates ? kinds : 0);
  };
  return { db, batches: deliveries.batches, finish };
}

/** Lets paused requests outlast `cluster.advance()`. They end when the clock advances by itself, because the scenario waits. */
function keepPaused(databases: readonly Snowglobe[], engines: readonly Engine[]): void {
  const { clock } = databases[0]!['session'];
  // The clock also moves between advances, by the time that the scenario sleeps.
  let prolongedTo = clock.now();
  for (const { cluster } of databases) {
    const { advance } = cluster;
    cluster.advance = (ms) => {
      if (Number.isFinite(ms) && ms >= 0) {
        const until = clock.now() + ms;
        for (const engine of engines) engine.prolongPauses(until - prolongedTo);
        prolongedTo = until;
      }
      advance.call(cluster, ms);
    };
  }
}

/** The logs of all regions as one. Each log has every request, but only the events of its own. */
function merged(logs: readonly (readonly EngineRequest[])[], regions: readonly string[] | undefined): LoggedRequest[] {
  return logs[0]!.map((_, at) => {
    const entries = logs.map((log) => log[at]!);
    const owner = entries.findIndex(({ isRemote }) => !isRemote);
    const { possible, met, ...request } = entries[owner]!;
    const region = regions?.[owner];
    const translated = (event: EngineEvent): Happening => happeningOf(event, region ?? '');
    return {
      ...request,
      ...(region !== undefined && { region }),
      possible: possible.map(translated),
      met: met ? translated(met) : null,
      hasCompany: entries.some(({ hasCompany }) => hasCompany),
    };
  });
}

/** Logs the reordering of stream records as an event of the last request before them. */
function withReorderings(requests: LoggedRequest[], { reorderings }: Deliveries, kinds: number): LoggedRequest[] {
  const isEnabled = (kinds & kindsOf(['reordered'])) !== 0;
  const candidates = new Set(isEnabled ? reorderings.flatMap((reordering) => reordering.candidates) : []);
  const applied = new Set(reorderings.flatMap((reordering) => reordering.applied));
  return requests.map((request, at): LoggedRequest => {
    if (applied.has(at + 1)) return { ...request, met: request.met ?? 'reordered' };
    const isNew = candidates.has(at + 1) && !request.possible.includes('reordered');
    return isNew ? { ...request, possible: [...request.possible, 'reordered'] } : request;
  });
}
