// Events of the cluster, and the handlers that are called with them.

import { DatabaseClosedError } from '../base/errors.js';
import { hostMicrotask } from '../base/host-timers.js';
import type { Backend, EventLog } from '../engine/backend.js';
import type { ClusterTarget } from './targets.js';

/** The names of all events. */
export const clusterEventNames = [
  'tableCreated',
  'tableDeleted',
  'indexFilled',
  'staleRead',
  'throttled',
  'replicaDown',
  'replicaUp',
  'leaderLost',
  'election',
  'steppedDown',
  'staleBallot',
  'unavailable',
  'available',
  'replicaReplaced',
  'replicaCopied',
  'caughtUp',
  'recovered',
  'split',
  'cut',
  'healed',
  'requestRetried',
  'messageLost',
  'sentAgain',
  'logGap',
  'indexGap',
  'undeliverable',
] as const;

/** The name of an event. */
export type ClusterEventName = (typeof clusterEventNames)[number];

/** An event in the cluster. */
export interface ClusterEvent {
  /** The event's name. */
  event: ClusterEventName;
  /** When it happened, in milliseconds since 1970. */
  at: number;
  /** The kind of actor to which it happened. */
  actor: 'router' | 'admin' | 'coordinator' | 'replica' | 'propagator' | 'lineage' | 'sweeper' | 'network';
  /** The number of that actor. */
  id?: number;
  /** The replica's partition; see `cluster.describe()`. */
  partition?: number;
  /** The table. It is absent if the replica is gone. */
  table?: string;
  /** The index, if the event is not about the table itself. */
  index?: string;
  /** For a stale read: the newest log entry that the partition's leader had committed. */
  committed?: number;
  /** For a stale read: the newest log entry that the replica had applied. */
  applied?: number;
  /**
   * The reason for throttling, such as `TableWriteProvisionedThroughputExceeded`. For a replica that is down: `killed`, `paused`, `corrupt` or
   * `zone`. For a split: `asked`, `size`, `reads`, `writes` or `warmThroughput`.
   */
  reason?: string;
  /** The kind of the message that was lost, that is sent to another leader, or that arrived for an actor that is gone. */
  message?: string;
  /** The zone of the replica. */
  zone?: string;
  /** The number of a leadership. Each election in a partition has a greater one. */
  ballot?: number;
  /** For an election: the replica that leads now. For a stale read: the one that would have answered with newer data. */
  leader?: number;
  /** For an election: the replica that led before. */
  former?: number;
  /** For an election: the milliseconds since the former leader was last heard. */
  tookMs?: number;
  /** For an election: how many reads and writes waited for it. */
  waited?: number;
  /** For a split: the two partitions that there are now. */
  children?: [number, number];
  /** For a split: the first hash of the second partition, in hexadecimal. */
  from?: string;
  /** How many replicas of the partition are up. */
  up?: number;
  /** The replica that is not counted any more. */
  replaced?: number;
  /** The replica that is counted in its place. */
  by?: number;
  /** How many log entries the replica lacked when it came back. */
  missed?: number;
  /** For links that are cut or whole again: some targets, and others, as they were given. */
  between?: [ClusterTarget[], ClusterTarget[]];
  /** For links that are cut: whether the second targets still reach the first. */
  oneWay?: true;
}

/** The members that an event always has, beside those of all events. */
interface Particulars {
  tableCreated: 'table';
  tableDeleted: 'table';
  indexFilled: 'table' | 'index';
  staleRead: 'id' | 'partition' | 'zone' | 'leader' | 'committed' | 'applied';
  throttled: 'table' | 'reason';
  replicaDown: 'id' | 'partition' | 'zone' | 'reason';
  replicaUp: 'id' | 'partition' | 'zone';
  leaderLost: 'id' | 'partition' | 'ballot';
  election: 'id' | 'partition' | 'leader' | 'former' | 'ballot' | 'tookMs' | 'waited';
  steppedDown: 'id' | 'partition' | 'ballot';
  staleBallot: 'id' | 'partition' | 'ballot';
  unavailable: 'partition' | 'up';
  available: 'partition' | 'up';
  replicaReplaced: 'id' | 'partition' | 'replaced' | 'by';
  replicaCopied: 'id' | 'partition';
  caughtUp: 'id' | 'partition' | 'zone' | 'missed';
  recovered: 'partition';
  split: 'table' | 'children' | 'from' | 'reason';
  cut: 'between';
  requestRetried: 'message';
  messageLost: 'message';
  undeliverable: 'message';
}

/** A function that is called with each event of one name. */
export type ClusterEventHandler<Name extends ClusterEventName = ClusterEventName> = (event: Told<Name>) => void;

type Told<Name extends ClusterEventName> = Name extends keyof Particulars
  ? ClusterEvent & { event: Name } & Required<Pick<ClusterEvent, Particulars[Name]>>
  : ClusterEvent & { event: Name };

/** A handler once it is registered: it gets events of its name only. */
type Handler = (event: ClusterEvent) => void;

interface Listener {
  readonly name: ClusterEventName;
  readonly handler: Handler;
  /** How many events there were before it: it gets none of them. */
  readonly after: number;
}

/** Calls the handlers of events: soon after each event, and never while the engine is at work. */
export class ClusterEvents {
  private readonly listeners = new Set<Listener>();
  private seen = 0;
  private isDue = false;
  private unwatch: (() => void) | undefined;

  constructor(private readonly backend: Backend) {}

  on<Name extends ClusterEventName>(name: Name, handler: ClusterEventHandler<Name>): () => void {
    if (!clusterEventNames.includes(name)) {
      throw new TypeError(`There is no event '${String(name)}'; use one of ${clusterEventNames.join(', ')}`);
    }
    if (typeof handler !== 'function') throw new TypeError('cluster.on() takes a function that is called with each event');
    const after = this.backend.eventLog(Number.MAX_SAFE_INTEGER).noted;
    if (this.unwatch === undefined) {
      this.seen = after;
      this.unwatch = this.backend.onEvent(() => this.deliverSoon());
    }
    const listener: Listener = { name, handler: handler as Handler, after };
    this.listeners.add(listener);
    return () => this.remove(listener);
  }

  /** Delivers the last events, and removes all handlers. */
  close(): void {
    this.deliver();
    for (const listener of [...this.listeners]) this.remove(listener);
  }

  private remove(listener: Listener): void {
    this.listeners.delete(listener);
    if (this.listeners.size > 0) return;
    this.unwatch?.();
    this.unwatch = undefined;
  }

  private deliverSoon(): void {
    if (this.isDue) return;
    this.isDue = true;
    hostMicrotask(() => this.deliver());
  }

  private deliver(): void {
    this.isDue = false;
    if (this.listeners.size === 0) return;
    const { noted, notes } = this.backend.eventLog(this.seen) as EventLog<ClusterEvent>;
    this.seen = noted;
    for (const [at, note] of notes.entries()) {
      const number = noted - notes.length + at;
      for (const { name, handler, after } of [...this.listeners]) {
        if (name === note.event && number >= after) void hand(handler, note);
      }
    }
  }
}

/** If a handler throws, its error is reported as uncaught, and the other handlers still get the event. */
async function hand(handler: Handler, note: ClusterEvent): Promise<void> {
  try {
    // It may be an async function.
    await handler(note);
  } catch (error) {
    // The last events are told while the database closes. It takes no more calls then, which is no mistake of the handler.
    if (error instanceof DatabaseClosedError) return;
    hostMicrotask(() => {
      throw error;
    });
  }
}
