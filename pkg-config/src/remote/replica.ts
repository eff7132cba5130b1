// A client's copy of the owner's status. It serves the methods that are synchronous on every backend, such as `cluster.describe()`.
import type { ClusterView } from '../cluster/watch.js';
import type { Backend, DatabaseState, EventLog } from '../engine/backend.js';
import type { ClusterDescription } from '../types/cluster.js';
import type { Status } from './protocol.js';

/** As many as the engine retains. */
const EVENTS_MAX = 1_024;
/** Reported until the owner sends its first view. */
const IDLE_NETWORK = { latencyMs: [0, 0], loss: 0, reorder: 0, cuts: [], slow: [], clocks: [], lostZones: [] };

/** The status of a database, without the fields that are unchanged since `previous`. It does not advance time, which would be a change. */
export function statusOf(backend: Backend, previous?: Status): Status {
  const { recordCount, eventCount } = backend;
  const catalogVersion = backend.use((state) => state.catalogVersion());
  const hasEvents = eventCount !== previous?.eventCount;
  const isRedefined = catalogVersion !== previous?.catalogVersion;
  return {
    aheadMs: backend.time() - Date.now(),
    recordCount,
    eventCount,
    catalogVersion,
    ...((isRedefined || recordCount !== previous?.recordCount) && { feeds: backend.feeds() }),
    ...(hasEvents && { events: backend.eventLog(previous?.eventCount ?? 0) }),
    ...((isRedefined || hasEvents) && { cluster: backend.use((state) => state.describe()) as ClusterDescription }),
  };
}

export const isCurrent = (status: Status, backend: Backend): boolean =>
  status.recordCount === backend.recordCount &&
  status.eventCount === backend.eventCount &&
  status.catalogVersion === backend.use((state) => state.catalogVersion());

export class StatusReplica implements DatabaseState {
  status: Status = { aheadMs: 0, recordCount: 0, eventCount: 0, catalogVersion: 0 };
  #log: EventLog = { noted: 0, notes: [] };
  readonly #views: ClusterView[] = [];
  #viewCount = 0;

  /** @param observe asks the owner to start or stop sending views */
  constructor(readonly observe: (isObserved: boolean) => void) {}

  /** Starts over with the complete status of an owner. */
  reset(status: Status): void {
    this.status = status;
    this.#log = status.events ?? { noted: status.eventCount, notes: [] };
  }

  update(status: Status): void {
    this.status = { ...this.status, ...status };
    const { events, view } = status;
    if (events !== undefined) {
      const added = lastOf(events.notes, events.noted - this.#log.noted);
      this.#log = { noted: events.noted, notes: [...this.#log.notes, ...added].slice(-EVENTS_MAX) };
    }
    if (view === undefined) return;
    this.#views.push(view);
    this.#viewCount += 1;
  }

  now(): number {
    return Date.now() + this.status.aheadMs;
  }

  describe(): ClusterDescription {
    return this.status.cluster ?? { now: this.now(), partitions: [] };
  }

  feeds(): unknown {
    return this.status.feeds ?? [];
  }

  trace(after: number): EventLog {
    const { noted, notes } = this.#log;
    return { noted, notes: lastOf(notes, noted - after) };
  }

  catalogVersion(): number {
    return this.status.catalogVersion;
  }

  activity(): number {
    return this.#viewCount;
  }

  /** Merges the views that have arrived since the last call. */
  view(isWhole: boolean): unknown {
    const views = this.#views.splice(0);
    const lists = (['events', 'messages', 'traffic'] as const).map((name) => [
      name,
      views.flatMap<unknown>((view) => view[name]),
    ]);
    return {
      now: this.now(),
      ...(isWhole && { partitions: this.describe().partitions, network: IDLE_NETWORK }),
      ...Object.assign({}, ...views),
      ...Object.fromEntries(lists),
    };
  }
}

const lastOf = <Item>(list: Item[], count: number): Item[] => (count > 0 ? list.slice(-count) : []);
