// `db.cluster.watch()`: tells what is new in the cluster, over and over, to whoever draws it.
//
// The engine notes what passes only while somebody watches. Nothing is asked of it unless it has been called since.

import { expect, isRecord, refuseUnknown } from '../base/checks.js';
import { clearHostTimeout, elapsedMs, hostMicrotask, hostTimeout } from '../base/host-timers.js';
import type { Backend } from '../engine/backend.js';
import type { PartitionDescription } from '../types/cluster.js';
import type { ClusterEvent } from './events.js';

/** What is new in a cluster since the view before. */
export interface ClusterView {
  /** The database's time, in milliseconds since 1970. */
  now: number;
  /** In the first view: whether whoever gets it may call the methods that cause faults. */
  control?: boolean;
  /** All partitions, if anything about one of them has changed. The first view has them in any case. */
  partitions?: PartitionDescription[];
  /** What the network and its faults are set to, if that has changed. The first view has it in any case. */
  network?: ClusterNetwork;
  /** What happened since the view before. The first view has all that `trace()` returns. */
  events: ClusterEvent[];
  /** Messages that were sent since the view before, at most 4,096. */
  messages: ClusterMessage[];
  /** Requests since the view before, by second. */
  traffic: ClusterTraffic[];
  /** Whether everything is saved. Absent for a database in memory. */
  storage?: ClusterStorage;
}

/** What the network of a cluster and its faults are set to. */
export interface ClusterNetwork {
  /** How many milliseconds a message takes, at least and at most. */
  latencyMs: [min: number, max: number];
  /** The share of messages that is lost. */
  loss: number;
  /** The share of messages that may overtake others. */
  reorder: number;
  /** Between which replicas nothing arrives, by their ids. */
  cuts: { from: number; to: number }[];
  /** Replicas whose messages take so many milliseconds longer. */
  slow: { id: number; ms: number }[];
  /** Replicas whose clocks are so many milliseconds ahead. */
  clocks: { id: number; ms: number }[];
  /** Zones that `loseZone` has taken away. */
  lostZones: string[];
}

/** A message to a replica, or several on the same way. */
export interface ClusterMessage {
  /** A request that writes, or reads; log entries for a follower; a change for an index; part of an election. */
  kind: 'write' | 'read' | 'append' | 'index' | 'vote';
  /** The partition of the receiver. */
  partition: number;
  /** The id of the replica that sent it. A request comes from the router. */
  from: number | 'router';
  /** The id of the replica that gets it. */
  to: number;
  /** When it was sent, and when it arrives: the database's time, in milliseconds since 1970. */
  sent: number;
  due: number;
  /** The last log entry that it carries. */
  sequence?: number;
  /** Whether it never arrives. */
  isLost?: true;
  /** How many messages it stands for: above 300 a second, those on the same way are counted together. */
  count: number;
}

/** The requests of a second, as far as they are new. */
export interface ClusterTraffic {
  /** When the second began, in milliseconds since 1970. */
  at: number;
  writes: number;
  reads: number;
  /** Reads that were answered from older data than their leader's. */
  staleReads: number;
  /** Requests of which something was throttled. */
  throttled: number;
}

/** Whether a database is saved. */
export interface ClusterStorage {
  isSaved: boolean;
  /** When changes were last saved, in the database's time. Absent if there were none since it was opened. */
  savedAt?: number;
  /** Why changes cannot be saved. */
  fault?: string;
}

/** Options of `cluster.watch()`. */
export interface WatchOptions {
  /** The least time between two views, in milliseconds. It is 100 by default. */
  everyMs?: number;
}

/** A function that is called with each view. */
export type ClusterViewHandler = (view: ClusterView) => void;

const EVERY_MS = 100;
/** Most messages and events that are kept for somebody who wants few views. */
const KEPT_MAX = 4_096;

interface Watcher {
  readonly handler: ClusterViewHandler;
  readonly everyMs: number;
  /** When it got its last view. */
  since: number;
  /** What it has not been told yet. */
  news: ClusterView | undefined;
  /** What ends the wait for its next view. */
  cancel: (() => void) | undefined;
}

/** Tells watchers what is new. */
export class ClusterWatch {
  private readonly watchers = new Set<Watcher>();
  private unwatch: (() => void) | undefined;
  /** The engine's activity at the last look. */
  private seen = Number.NaN;
  private storage: ClusterStorage | undefined;
  /** When the storage took the last changes: the host's time, and the database's. */
  private stored = { elapsed: Number.NaN, at: 0 };

  constructor(private readonly backend: Backend) {}

  /** @throws TypeError for anything but a function, and for wrong options */
  watch(handler: ClusterViewHandler, options: WatchOptions = {}): () => void {
    expect(typeof handler === 'function', 'The first argument of cluster.watch()', handler, 'a function');
    expect(isRecord(options), 'The second argument of cluster.watch()', options, 'an object');
    refuseUnknown('option of cluster.watch()', options, ['everyMs']);
    const { everyMs = EVERY_MS } = options;
    expect(typeof everyMs === 'number' && everyMs >= 0, 'everyMs', everyMs, 'a number of milliseconds');
    this.begin();
    this.look();
    const view = this.take(true);
    const events = this.backend.eventLog(0).notes as ClusterEvent[];
    const first: ClusterView = { ...view, control: true, events, messages: [], traffic: [] };
    const watcher: Watcher = { handler, everyMs, since: elapsedMs(), news: undefined, cancel: undefined };
    this.watchers.add(watcher);
    hand(watcher, first);
    return () => this.remove(watcher);
  }

  /** To be called when something may be new that no call has shown. */
  touch(): void {
    for (const watcher of this.watchers) {
      if (watcher.cancel === undefined) this.tellLater(watcher);
    }
  }

  /** Ends all watching. */
  close(): void {
    for (const watcher of [...this.watchers]) this.remove(watcher);
  }

  /** Lets happen what is due, and has the engine note what passes from now on. */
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

  private tellLater(watcher: Watcher): void {
    const tell = (): void => {
      if (!this.watchers.has(watcher)) return;
      watcher.cancel = undefined;
      this.tell(watcher);
    };
    if (watcher.everyMs === 0) {
      watcher.cancel = () => undefined;
      hostMicrotask(tell);
      return;
    }
    const timer = hostTimeout(tell, Math.max(watcher.since + watcher.everyMs - elapsedMs(), 0));
    // A picture is no reason for a process to live on.
    (timer as { unref?: () => void }).unref?.();
    watcher.cancel = () => clearHostTimeout(timer);
  }

  private tell(watcher: Watcher): void {
    if (!this.backend.isOpen) {
      this.close();
      return;
    }
    this.look();
    const { news } = watcher;
    if (news === undefined) return;
    watcher.news = undefined;
    watcher.since = elapsedMs();
    // The computer may have slept since the news came.
    hand(watcher, { ...news, now: this.backend.time() });
  }

  /** Asks the engine what is new, if there may be anything, and keeps it for every watcher. */
  private look(): void {
    const [activity, storage] = this.backend.use((engine) => [engine.activity(), this.storageAt(engine.now())] as const);
    const isStorageNew = !isSame(storage, this.storage);
    if (activity === this.seen && !isStorageNew) return;
    this.seen = activity;
    this.storage = storage;
    const view = this.take(false);
    if (!isStorageNew && !hasNews(view)) return;
    for (const watcher of this.watchers) watcher.news = joined(watcher.news, view);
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

function hasNews({ partitions, network, events, messages, traffic }: ClusterView): boolean {
  const hasState = partitions !== undefined || network !== undefined;
  return hasState || events.length > 0 || messages.length > 0 || traffic.length > 0;
}

/** What two views tell together. */
function joined(earlier: ClusterView | undefined, later: ClusterView): ClusterView {
  if (earlier === undefined) return later;
  return {
    ...earlier,
    ...later,
    events: [...earlier.events, ...later.events].slice(-KEPT_MAX),
    messages: [...earlier.messages, ...later.messages].slice(-KEPT_MAX),
    traffic: summed([...earlier.traffic, ...later.traffic]),
  };
}

/** The same requests with one entry for each second. */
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

/** An error of a handler is its own, and is reported as uncaught. */
function hand({ handler }: Watcher, view: ClusterView): void {
  try {
    handler(view);
  } catch (error) {
    hostMicrotask(() => {
      throw error;
    });
  }
}
