// Events of the cluster, and the handlers that are called with them.

import { DatabaseClosedError } from '../../base/errors.js';
import { hostMicrotask } from '../../base/host-timers.js';
import { outsideKvContext } from '../../base/kv-context.js';
import type { Backend, EventLog } from '../../database/engine/backend.js';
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

/**
 * The name of an event. Its specific fields of {@link ClusterEvent} are in parentheses.
 *
 * - `tableCreated`, `tableDeleted`: a table was created or deleted (`table`).
 * - `indexFilled`: the backfill of an index is complete (`table`, `index`).
 * - `staleRead`: a lagging replica served a read (`zone`, `leader`, `committed`, `applied`).
 * - `throttled`: a request was throttled. It is emitted once per request and reason (`table`, `index`, `reason`).
 * - `replicaDown`, `replicaUp`: a replica stopped or returned (`zone`, and `reason` if it stopped).
 * - `leaderLost`: a quorum cannot reach the leader (`ballot`).
 * - `election`: a replica became the leader, also through `promote()` (`leader`, `former`, `ballot`, `tookMs`, `waited`).
 * - `steppedDown`, `staleBallot`: a former leader stepped down, or its message was rejected (`ballot`).
 * - `unavailable`, `available`: a partition lost or regained its quorum (`up`).
 * - `replicaReplaced`: a replacement joined (`replaced`, `by`, `zone`).
 * - `replicaCopied`: the replacement has all data.
 * - `caughtUp`: a returning replica is up to date (`zone`, `missed`).
 * - `recovered`: a partition is healthy again.
 * - `split`: a partition was split (`children`, `from`, `reason`).
 * - `cut`, `healed`: `cut()` or `heal()` was called (its arguments, as `between` and `oneWay`).
 * - `requestRetried`: a write was resent to a new leader (`message`).
 * - `messageLost`, `undeliverable`: a message was dropped, or has no recipient (`message`).
 * - `sentAgain`: log entries were retransmitted.
 * - `logGap`, `indexGap`: a follower or an index received changes out of order.
 */
export type ClusterEventName = (typeof clusterEventNames)[number];

/** An event in the cluster. The events of a replica have `id`, `partition`, `table` and, in an index, `index`. */
export interface ClusterEvent {
  /** The event's name. */
  event: ClusterEventName;
  /** When it happened, in milliseconds since 1970. */
  at: number;
  /** The kind of component that emitted it. A propagator maintains a GSI, a lineage stream shards, and a sweeper TTL. */
  actor: 'router' | 'admin' | 'coordinator' | 'replica' | 'propagator' | 'lineage' | 'sweeper' | 'network';
  /** The id of that actor. */
  id?: number;
  /** The replica's partition; see `cluster.describe()`. */
  partition?: number;
  /** The table. It is absent if the replica is gone, and for the transaction ledger, a partition that `describe()` omits. */
  table?: string;
  /** The index, if the event is not about the table itself. */
  index?: string;
  /** For a stale read: the newest log entry that the partition's leader had committed. */
  committed?: number;
  /** For a stale read: the newest log entry that the replica had applied. */
  applied?: number;
  /**
   * The reason for throttling, such as `TableWriteProvisionedThroughputExceeded`. For a replica that is down: `killed`, `paused`,
   * `corrupt` or `zone`. For a split: `asked` (by `split()`) or `size`, and with throttling also `reads`, `writes` or `warmThroughput`.
   */
  reason?: string;
  /** The kind of message that was lost, was retried with another leader, or arrived for an actor that no longer exists. */
  message?: string;
  /** The zone of the replica. */
  zone?: string;
  /** The leader's term. It increases with each election in a partition. */
  ballot?: number;
  /** For an election: the new leader. For a stale read: the leader, which has newer data. */
  leader?: number;
  /** For an election: the previous leader. */
  former?: number;
  /** For an election: the milliseconds since the previous leader's last message. */
  tookMs?: number;
  /** For an election: how many reads and writes waited for it. */
  waited?: number;
  /** For a split: the two new partitions. */
  children?: [number, number];
  /** For a split: the first hash of the second partition, in hexadecimal. */
  from?: string;
  /** How many replicas of the partition are up. */
  up?: number;
  /** The replica that was removed from the replica set. */
  replaced?: number;
  /** The replica that has replaced it. */
  by?: number;
  /** How many log entries the replica lacked when it returned. */
  missed?: number;
  /** For cut or healed links: the two groups of targets, as they were given. */
  between?: [ClusterTarget[], ClusterTarget[]];
  /** For links that are cut: whether the second targets still reach the first. */
  oneWay?: true;
}

/** The fields that each kind of event always has, besides the common ones. */
interface RequiredFields {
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
export type ClusterEventHandler<Name extends ClusterEventName = ClusterEventName> = (event: NamedEvent<Name>) => void;

type NamedEvent<Name extends ClusterEventName> = Name extends keyof RequiredFields
  ? ClusterEvent & { event: Name } & Required<Pick<ClusterEvent, RequiredFields[Name]>>
  : ClusterEvent & { event: Name };

/** A registered handler. It receives only the events of its name. */
type Handler = (event: ClusterEvent) => void;

interface Listener {
  readonly name: ClusterEventName;
  readonly handler: Handler;
  /** The number of events before it was registered, which it does not receive. */
  readonly after: number;
}

/** Calls event handlers soon after each event, and never during an engine call. */
export class ClusterEvents {
  private readonly listeners = new Set<Listener>();
  private seen = 0;
  private isDue = false;
  private unwatch: (() => void) | undefined;

  constructor(private readonly backend: Backend) {}

  on<Name extends ClusterEventName>(name: Name, handler: ClusterEventHandler<Name>): () => void {
    if (!clusterEventNames.includes(name)) {
      throw new TypeError(`Unknown event '${String(name)}'; use one of ${clusterEventNames.join(', ')}`);
    }
    if (typeof handler !== 'function') throw new TypeError('cluster.on() expects a handler function');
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
        if (name === note.event && number >= after) void callHandler(handler, note);
      }
    }
  }
}

/** If a handler throws, its error is reported as uncaught, and the other handlers still get the event. */
async function callHandler(handler: Handler, note: ClusterEvent): Promise<void> {
  try {
    // It may be an async function.
    await outsideKvContext(handler, note);
  } catch (error) {
    // The last events are delivered while the database closes, when a handler's requests are rejected through no fault of its own.
    if (error instanceof DatabaseClosedError) return;
    hostMicrotask(() => {
      throw error;
    });
  }
}
