// `db.cluster.watch()`: a stream of the cluster's changes, for visualizations. The engine records messages only while there is a watcher,
// and is polled only after a change.

import { expect, isRecord, rejectUnknown } from '../../base/checks.js';
import { clearHostTimeout, elapsedMs, hostMicrotask, hostTimeout } from '../../base/host-timers.js';
import { outsideKvContext } from '../../base/kv-context.js';
import type { PartitionDescription } from '../../base/types/cluster.js';
import type { Backend } from '../../database/engine/backend.js';
import type { ClusterEvent } from './events.js';

/** The changes in a cluster since the previous view. */
export interface ClusterView {
  /** The database's time, in milliseconds since 1970. */
  now: number;
  /** In the first view: whether the receiver may call the methods that inject faults. */
  control?: boolean;
  /** In the first view: whether capacity is enforced, which is the option `cluster.throttling`. */
  throttling?: boolean;
  /** All partitions, if any has changed. Always present in the first view. */
  partitions?: PartitionDescription[];
  /** The network's settings and faults, if they have changed. Always present in the first view. */
  network?: ClusterNetwork;
  /** The events since the previous view. The first view has all that `trace()` returns. */
  events: ClusterEvent[];
  /** The messages since the previous view, at most 4,096. */
  messages: ClusterMessage[];
  /** The requests since the previous view, per second. */
  traffic: ClusterTraffic[];
  /** Whether everything is saved. Absent for a database in memory. */
  storage?: ClusterStorage;
}

/** The settings and faults of a cluster's network. */
export interface ClusterNetwork {
  /** The minimum and maximum latency of a message, in milliseconds. */
  latencyMs: [min: number, max: number];
  /** The fraction of messages that is lost. */
  loss: number;
  /** The fraction of messages that may be reordered. */
  reorder: number;
  /** The links that drop all messages, by replica id. */
  cuts: { from: number; to: number }[];
  /** Replicas with added latency, in milliseconds. */
  slow: { id: number; ms: number }[];
  /** Replicas with clock skew, in milliseconds ahead. */
  clocks: { id: number; ms: number }[];
  /** The zones that `loseZone` has taken down. */
  lostZones: string[];
}

/** A message to a replica, or several on the same link. */
export interface ClusterMessage {
  /** A write or read request, log entries for a follower, an index update, or a vote. */
  kind: 'write' | 'read' | 'append' | 'index' | 'vote';
  /** The partition of the receiver. */
  partition: number;
  /** The id of the replica that sent it. A request comes from the router. */
  from: number | 'router';
  /** The id of the receiving replica. */
  to: number;
  /** When it was sent, in epoch milliseconds of the database's clock. */
  sent: number;
  /** When it arrives, on the same clock. */
  due: number;
  /** The last log entry that it carries. */
  sequence?: number;
  /** Whether it never arrives. */
  isLost?: true;
  /** The number of messages that it represents: above 300 a second, those on the same link are aggregated. */
  count: number;
}

/** The requests of one second that earlier views have not counted. */
export interface ClusterTraffic {
  /** When the second began, in milliseconds since 1970. */
  at: number;
  /** The number of writes. */
  writes: number;
  /** The number of reads. */
  reads: number;
  /** Reads that were served from older data than the leader's. */
  staleReads: number;
  /** Requests that were throttled, entirely or in part. */
  throttled: number;
}

/** Whether a database's writes are persisted. */
export interface ClusterStorage {
  /** Whether all writes are stored. */
  isSaved: boolean;
  /** When changes were last saved, in the database's time. Absent if there were none since it was opened. */
  savedAt?: number;
  /** Why changes cannot be saved. */
  fault?: string;
}

/** Options of `cluster.watch()`. */
export interface WatchOptions {
  /** The minimum interval between two views, in milliseconds. Default: 100. */
  everyMs?: number;
}

/** A function that is called with each view. */
export type ClusterViewHandler = (view: ClusterView) => void;

const EVERY_MS = 100;
/** The maximum number of messages and events that are buffered between two views. */
const BUFFERED_MAX = 4_096;

interface Watcher {
  readonly handler: ClusterViewHandler;
  readonly everyMs: number;
  /** When it got its last view. */
  since: number;
  /** The changes that it has not received. */
  changes: ClusterView | undefined;
  /** Cancels the timer for its next view. */
  cancel: (() => void) | undefined;
}

export class ClusterWatch {
  private readonly watchers = new Set<Watcher>();
  private unwatch: (() => void) | undefined;
  /** The engine's activity count when it was last polled. */
  private seen = Number.NaN;
  private storage: ClusterStorage | undefined;
  /** When changes were last stored, in the host's time and in the database's. */
  private stored = { elapsed: Number.NaN, at: 0 };

  constructor(
    private readonly backend: Backend,
    private readonly throttling = false,
  ) {}

  /** @throws TypeError for anything but a function, and for invalid options */
  watch(handler: ClusterViewHandler, options: WatchOptions = {}): () => void {
    expect(typeof handler === 'function', 'The first argument of cluster.watch()', handler, 'a function');
    expect(isRecord(options), 'The second argument of cluster.watch()', options, 'an object');
    rejectUnknown('option of cluster.watch()', options, ['everyMs']);
    const { everyMs = EVERY_MS } = options;
    expect(typeof everyMs === 'number' && everyMs >= 0, 'everyMs', everyMs, 'a number of milliseconds');
    this.begin();
    this.poll();
    const view = this.take(true);
    const events = this.backend.eventLog(0).notes as ClusterEvent[];
    const first: ClusterView = { ...view, control: true, throttling: this.throttling, events, messages: [], traffic: [] };
    const watcher: Watcher = { handler, everyMs, since: elapsedMs(), changes: undefined, cancel: undefined };
    this.watchers.add(watcher);
    deliver(watcher, first);
    return () => this.remove(watcher);
  }

  network(): ClusterNetwork {
    // A whole view consumes the changes that the watchers have not received.
    if (this.watchers.size > 0) this.poll();
    return this.take(true).network!;
  }

  /** Schedules a view for each watcher. */
  touch(): void {
    for (const watcher of this.watchers) {
      if (watcher.cancel === undefined) this.scheduleView(watcher);
    }
  }

  close(): void {
    for (const watcher of [...this.watchers]) this.remove(watcher);
  }

  /** Processes what is due, and starts recording. */
  private begin(): void {
    this.backend.tick();
    if (this.unwatch === undefined) this.backend.observe(true);
    this.unwatch ??= this.backend.onChange(() => this.touch());
  }

  private remove(watcher: Watcher): void {
    watcher.cancel?.();
    if (!this.watchers.delete(watcher) || this.watchers.size > 0) return;
    this.unwatch?.();
    this.unwatch = undefined;
    if (this.backend.isOpen) this.backend.observe(false);
  }

  private scheduleView(watcher: Watcher): void {
    const emit = (): void => {
      if (!this.watchers.has(watcher)) return;
      watcher.cancel = undefined;
      this.emit(watcher);
    };
    if (watcher.everyMs === 0) {
      watcher.cancel = () => undefined;
      hostMicrotask(emit);
      return;
    }
    const timer = hostTimeout(emit, Math.max(watcher.since + watcher.everyMs - elapsedMs(), 0));
    // A watcher must not keep the process alive.
    (timer as { unref?: () => void }).unref?.();
    watcher.cancel = () => clearHostTimeout(timer);
  }

  private emit(watcher: Watcher): void {
    if (!this.backend.isOpen) {
      this.close();
      return;
    }
    this.poll();
    const { changes } = watcher;
    if (changes === undefined) return;
    watcher.changes = undefined;
    watcher.since = elapsedMs();
    // The computer may have slept since the changes were collected.
    deliver(watcher, { ...changes, now: this.backend.time() });
  }

  /** Polls the engine if anything may have changed, and buffers the changes for every watcher. */
  private poll(): void {
    const [activity, storage] = this.backend.use(
      (engine) => [engine.activity(), this.storageAt(engine.now() - (this.backend.session?.clock.leadMs ?? 0))] as const,
    );
    const isStorageNew = !isSame(storage, this.storage);
    if (activity === this.seen && !isStorageNew) return;
    this.seen = activity;
    this.storage = storage;
    const view = this.take(false);
    if (!isStorageNew && !hasChanges(view)) return;
    for (const watcher of this.watchers) watcher.changes = merged(watcher.changes, view);
  }

  private take(isWhole: boolean): ClusterView {
    const view = this.backend.use((engine) => engine.view(isWhole) as ClusterView);
    return this.storage === undefined ? view : { ...view, storage: this.storage };
  }

  private storageAt(now: number): ClusterStorage | undefined {
    const state = this.backend.storageState();
    if (state === undefined) return undefined;
    const { isSaved, fault, savedAtElapsed } = state;
    if (savedAtElapsed !== undefined && savedAtElapsed !== this.stored.elapsed) {
      this.stored = { elapsed: savedAtElapsed, at: Math.round(now - (elapsedMs() - savedAtElapsed)) };
    }
    return {
      isSaved,
      ...(savedAtElapsed !== undefined && { savedAt: this.stored.at }),
      ...(fault !== undefined && { fault }),
    };
  }
}

function isSame(one: ClusterStorage | undefined, other: ClusterStorage | undefined): boolean {
  return one?.isSaved === other?.isSaved && one?.savedAt === other?.savedAt && one?.fault === other?.fault;
}

function hasChanges({ partitions, network, events, messages, traffic }: ClusterView): boolean {
  const hasState = partitions !== undefined || network !== undefined;
  return hasState || events.length > 0 || messages.length > 0 || traffic.length > 0;
}

function merged(earlier: ClusterView | undefined, later: ClusterView): ClusterView {
  if (earlier === undefined) return later;
  return {
    ...earlier,
    ...later,
    events: [...earlier.events, ...later.events].slice(-BUFFERED_MAX),
    messages: [...earlier.messages, ...later.messages].slice(-BUFFERED_MAX),
    traffic: summed([...earlier.traffic, ...later.traffic]),
  };
}

/** Aggregates the entries of each second. */
function summed(traffic: ClusterTraffic[]): ClusterTraffic[] {
  const seconds = new Map<number, ClusterTraffic>();
  for (const entry of traffic) {
    const { at, writes, reads, staleReads, throttled } = entry;
    const sum = seconds.get(at);
    if (sum === undefined) {
      seconds.set(at, { ...entry });
      continue;
    }
    sum.writes += writes;
    sum.reads += reads;
    sum.staleReads += staleReads;
    sum.throttled += throttled;
  }
  return [...seconds.values()];
}

/** A handler's error is reported as uncaught. */
function deliver({ handler }: Watcher, view: ClusterView): void {
  try {
    outsideKvContext(handler, view);
  } catch (error) {
    hostMicrotask(() => {
      throw error;
    });
  }
}
