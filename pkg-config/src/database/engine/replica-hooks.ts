// The interface between a database and `snowglobe/sync`, which is a bundle of its own. See docs/internals/sync.md.
import type { Subscriber } from './backend.js';
import type { Engine } from './engine.js';

/** The engine calls these within a request, so they must not call it. See src/sync/mod.rs. */
export interface OutboxHooks {
  /** Returns '', or the initial of an exception's name followed by its message. `request` is a view of the engine's memory. */
  admit(request: Uint8Array): string;
  /** Returns the changes of the stored state. */
  confirm(isCommit: boolean): string;
}

/** The part of a replica that runs where its engine is. */
export interface ReplicaOwner {
  /** Runs a method of `db.sync`. */
  control(method: string, argument: unknown): Promise<unknown>;
  /** Sends the current status, and then each new one, as JSON. */
  subscribe(subscriber: Subscriber): () => void;
  /** Opens a live GetItem through `open`, and withholds its results while the item is unknown. */
  openLiveGet(request: unknown, subscriber: Subscriber, open: (subscriber: Subscriber) => () => void): () => void;
  stop(reason: Error): void;
}

/** Runs a held call, or fails it. With `isRejection`, the error is the call's own; any other is a fault of the storage. */
export type Resume = (error?: unknown, isRejection?: boolean) => void;

/**
 * Keeps calls away from the items that a replica does not know, and from the partitions that it is changing in several commits.
 * `request` decodes the request to DynamoDB JSON.
 */
export interface CallGate {
  /** Whether a call would see those partitions. */
  covers(operation: string | undefined, request: () => unknown): boolean;
  /** Returns whether a call has to wait. If so, `resume` runs it later, or fails it. */
  holds(operation: string | undefined, request: () => unknown, resume: Resume): boolean;
  /** Resolves when the calls that wait for those partitions have been resumed; undefined without any. */
  whenEmpty(): Promise<void> | undefined;
}

/** The operation of the live query that reports a replica's status. As such, it reaches other tabs and survives a failover. */
export const SYNC_STATUS = 'SyncStatus';

/** Each argument is the user of a replica, or undefined for another database. */
export function replicaMismatch(stored: unknown, requested: unknown): Error | undefined {
  if (stored === requested) return undefined;
  if (stored === undefined) return new TypeError('The database is not a replica: give the replica another name');
  if (requested === undefined)
    return new TypeError("The database is a replica: open it with openReplica() of 'snowglobe/sync'");
  return Object.assign(new Error('The replica belongs to another user'), { name: 'UnauthorizedException' });
}

/** Checks a recovered engine, and frees one that it rejects. Without its outbox, the writes to a replica would never reach the server. */
export function checkReplica(engine: Engine | undefined, user?: string): void {
  const state = engine?.replicaState();
  if (engine === undefined || state?.length === 0) return;
  const header = state && JSON.parse(new TextDecoder().decode(state.subarray(0, state.indexOf(10))))[2];
  const mismatch = replicaMismatch(header?.user, user);
  if (mismatch === undefined) return;
  engine.free();
  throw mismatch;
}
