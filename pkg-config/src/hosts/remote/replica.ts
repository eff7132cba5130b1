// A client's copy of the owner's status. It serves the methods that are synchronous on every backend, such as `cluster.describe()`.
import { hasEngine } from '../../base/edition.js';
import type { ClusterDescription } from '../../base/types/cluster.js';
import type { DatabaseState, EventLog } from '../../database/engine/backend.js';
import { isWarning } from '../../database/owner/storage-events.js';
import type { ClusterView } from '../../emulator/cluster/watch.js';
import type { Status } from './protocol.js';

/** As many as the engine retains. */
const EVENTS_MAX = 1_024;
/** Reported by a former leader until the next one sends its status. */
const IDLE_NETWORK = { latencyMs: [0, 0], loss: 0, reorder: 0, cuts: [], slow: [], clocks: [], lostZones: [] };

export class StatusReplica implements DatabaseState {
  status: Status = { aheadMs: 0, recordCount: 0, eventCount: 0, catalogVersion: 0 };
  #log: EventLog = { noted: 0, notes: [] };
  /** Undefined without a watcher. Another client on the same port may have one. */
  #views: ClusterView[] | undefined;
  #viewCount = 0;
  /** The event count at the last view. */
  #viewedEvents = 0;

  /** @param requestViews asks the owner to start or stop sending views */
  constructor(private readonly requestViews: (isObserved: boolean) => void) {}

  observe(isObserved: boolean): void {
    this.#views = isObserved ? [] : undefined;
    this.#viewedEvents = this.#log.noted;
    this.requestViews(isObserved);
  }

  /** Starts over with the complete status of an owner. */
  reset(status: Status): void {
    this.status = status;
    this.#log = status.events ?? { noted: status.eventCount, notes: [] };
    this.#viewedEvents = this.#log.noted;
  }

  update(status: Status): void {
    const { storage } = this.status;
    this.status = { ...this.status, ...status, ...(status.storage && isWarning(status.storage) && storage && { storage }) };
    // `snowglobe/connect` has no `cluster`.
    if (!hasEngine) return;
    const { events, view } = status;
    if (events !== undefined) {
      const added = lastOf(events.notes, events.noted - this.#log.noted);
      this.#log = { noted: events.noted, notes: [...this.#log.notes, ...added].slice(-EVENTS_MAX) };
    }
    if (view === undefined) return;
    const { now, partitions = this.describe().partitions, network = this.status.network! } = view;
    this.status = { ...this.status, cluster: { now, partitions }, network };
    this.#views?.push(view);
    this.#viewCount += 1;
  }

  now(): number {
    return Date.now() + this.status.aheadMs;
  }

  describe(): ClusterDescription {
    return structuredClone(this.status.cluster) ?? { now: this.now(), partitions: [] };
  }

  feeds(): unknown {
    return this.status.feeds ?? [];
  }

  trace(after: number): EventLog {
    const { noted, notes } = this.#log;
    return { noted, notes: structuredClone(lastOf(notes, noted - after)) };
  }

  catalogVersion(): number {
    return this.status.catalogVersion;
  }

  activity(): number {
    return this.#viewCount + this.#log.noted;
  }

  /** Merges the views that have arrived since the last call. Events come from the log, so that none is repeated. */
  view(isWhole: boolean): unknown {
    if (!hasEngine) return undefined;
    const views = this.#views?.splice(0) ?? [];
    const { noted, notes: events } = this.trace(this.#viewedEvents);
    this.#viewedEvents = noted;
    return structuredClone({
      now: this.now(),
      ...(isWhole && { partitions: this.describe().partitions, network: this.status.network ?? IDLE_NETWORK }),
      ...Object.assign({}, ...views),
      events,
      messages: views.flatMap((view) => view.messages),
      traffic: views.flatMap((view) => view.traffic),
    });
  }
}

const lastOf = <Item>(list: Item[], count: number): Item[] => (count > 0 ? list.slice(-count) : []);
