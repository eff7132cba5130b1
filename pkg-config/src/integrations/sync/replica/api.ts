// `db.sync` and the event `sync`. They convert plain values, and call the replica's owner, which may be another tab.

import { expect, isRecord, rejectUnknown } from '../../../base/checks.js';
import { NumberValue } from '../../../base/codec/number-value.js';
import { hostMicrotask } from '../../../base/host-timers.js';
import { outsideKvContext } from '../../../base/kv-context.js';
import type { Attributes } from '../../../base/types/document.js';
import type { Backend } from '../../../database/engine/backend.js';
import { SYNC_STATUS } from '../../../database/engine/replica-hooks.js';
import { syncError, type WirePartition } from '../protocol.js';
import { plainAction, plainKey, toWire } from '../values.js';
import type { Methods } from './owner.js';

/** The items of one partition key. */
export interface Partition {
  /** A table of the replica's template. */
  TableName: string;
  /** The partition key only. */
  Key: Attributes;
}

/** The options of {@link Sync.subscribe}, beside the partition. */
export interface PartitionOptions {
  /**
   * Makes the items of the first load visible response by response, in this order of the sort key. The first response has up to 100,
   * and later ones up to 1,500.
   * Default: all items appear in one step.
   *
   * @remarks
   * The partition is `loading` until its last item, and `now()` waits for that. **Meanwhile, queries are incomplete**, and can
   * have only a part of a transaction. The visible items belong to the same state of the server
   * as the current partitions, and a transaction that commits after the first response appears whole. So an item that changes meanwhile appears ahead of its turn.
   *
   * | Situation | Effect |
   * |---|---|
   * | A local write | It is sent between two responses. |
   * | A read by key or an update of an item that has not arrived | It waits for the item, or for the end of the load. |
   * | A crash, a reload of the page, or no network | The loaded part stays readable, and the load resumes. |
   * | The server invalidates the cursor, as after a restore | An unfinished load starts over, so its items disappear until they arrive again. A loaded partition is replaced in one step. |
   * | Another `subscribe()` | The options of the first one stay, also if it had no order. |
   * | A full storage | The loaded part stays, and the partition has an error. Unsubscribing frees its space. |
   */
  loadOrder?: 'ascending' | 'descending' | undefined;
}

/** The state of a replica. */
export interface SyncStatus {
  /** The number of pending writes. */
  pending: number;
  /** The number of rejected writes. */
  rejected: number;
  /** The error of the last round, if it has failed wholly or in part. It also ends when a load with `loadOrder` continues. */
  error: { name: string; message: string } | undefined;
  /** The subscribed partitions. One is current if it is `loaded` and not stale. Fields that do not apply are absent. */
  subscriptions: (Partition & {
    /** Whether all its items have arrived, or the server has denied access. */
    state: 'loading' | 'loaded' | 'denied';
    /** Set if its items may be older than those of the current partitions. */
    isStale?: boolean;
    /** Set if `authorize` returned `'read'`, so that the server will reject writes. */
    isReadOnly?: boolean;
    /** The changes that a long pull has stored but not yet made visible, and their bytes as JSON. The total is not known. */
    progress?: { items: number; bytes: number };
    /** Why its last pull failed although the server was reachable, or why it is held back. */
    error?: { name: string; message: string };
  })[];
  /** The pending write that fails repeatedly although the server is reachable. Later writes wait until it passes or is withdrawn. */
  stuckWrite?: { id: string; error: { name: string; message: string } };
  /**
   * When a pull was last complete, in epoch milliseconds. After an opening, it can be ten minutes too early. A change of this field
   * alone causes no event.
   */
  pulledAt?: number;
}

/** A local write in the replica's outbox. */
export interface PendingWrite {
  /** Identifies the write for `withdraw()` and `dismiss()`. */
  id: string;
  /** The write's actions, in plain values. A single put, update or delete has one. */
  TransactItems: { Put?: Attributes; Update?: Attributes; Delete?: Attributes; ConditionCheck?: Attributes }[];
  /** Set on a pending write after `withdraw()`. */
  isWithdrawn?: boolean;
}

/** A local write that was rejected or withdrawn, and that the replica has undone. */
export interface RejectedWrite extends PendingWrite {
  /** The reason for the rejection. */
  error: { name: string; message: string };
}

/** `db.sync`, which controls the synchronization of a replica. */
export interface Sync {
  /**
   * Adds a partition to the replica. It is durable and idempotent, needs no network, and does not wait for the items. A read by key or
   * an update does, and fails with `NotLoadedException` if the item cannot be loaded.
   */
  subscribe(partition: Partition & PartitionOptions): Promise<void>;
  /** Removes a partition from the replica. Its items are removed once it has no pending writes. */
  unsubscribe(partition: Partition): Promise<void>;
  /**
   * Runs a round that starts after the call, and resolves when everything is pushed and pulled. Otherwise it rejects, and keeps its
   * progress. A write that the server rejects does not fail the round.
   */
  now(): Promise<void>;
  /** Returns the current status. `db.on('sync', handler)` reports the later ones. */
  status(): Promise<SyncStatus>;
  /** Returns the pending writes, oldest first. A write stays pending until its partitions are pulled, so the server may already have it. */
  pending(): Promise<PendingWrite[]>;
  /** Returns the rejected writes that have not been dismissed, oldest first. */
  rejected(): Promise<RejectedWrite[]>;
  /** Deletes a rejected write. */
  dismiss(id: string): Promise<void>;
  /**
   * Durably stops sending a pending write. Unless the server has already applied it, a round then rejects it with `WithdrawnException`,
   * and also rejects the writes that depend on it.
   */
  withdraw(id: string): Promise<void>;
  /**
   * Pushes the pending writes, closes the replica in all tabs, and deletes it. With `discard: true`, it deletes the replica as it is.
   *
   * @throws UnsavedWritesException if a write cannot be pushed, or is rejected and not dismissed. Nothing is deleted then, and `cause`
   * is the round's error.
   */
  signOut(options?: { discard?: boolean }): Promise<void>;
}

const plainStatus = ({ error, subscriptions, ...others }: ReturnType<Methods['status']>): SyncStatus => ({
  ...others,
  error: error && { ...error },
  subscriptions: subscriptions.map((subscription) => ({ ...subscription, Key: plainKey(subscription.Key) })),
});

function wirePartition(partition: Partition): WirePartition {
  const { TableName, Key } = Object(partition);
  expect(typeof TableName === 'string' && isRecord(Key), 'The partition', partition, '{ TableName, Key }');
  // A subscription of `status()` has more fields.
  rejectUnknown('field', partition, ['TableName', 'Key', 'state', 'isStale', 'isReadOnly', 'progress', 'error', 'loadOrder']);
  return { TableName, Key: toWire(Key) };
}

const callOwner = (backend: Backend, method: string, argument: unknown) =>
  backend.control('database.sync', [method, argument], (session) => session.replica!.control(method, argument));

/** Another tab sends wire values. A connection has no conversions: it sends plain values, and has its status updates decoded here. */
export const serveSync =
  (backend: Backend, sync: Sync) => (method: keyof Sync | 'update', argument: never, isPlain?: boolean) => {
    if (!isPlain) return callOwner(backend, method, argument);
    if (method === 'update') return plainStatus(JSON.parse(argument));
    // Cloning has turned a NumberValue into a plain object.
    const { Key } = Object(argument);
    for (const name in Key) if (typeof Key[name]?.value === 'string') Key[name] = new NumberValue(Key[name].value);
    return sync[method](argument);
  };

/** `tables` are those of the template. */
export function syncOf(backend: Backend, tables: readonly string[], deleteReplica: () => Promise<void>): Sync {
  const call = async <Name extends keyof Methods>(method: Name, argument?: Parameters<Methods[Name]>[0]) =>
    (await callOwner(backend, method, argument)) as Awaited<ReturnType<Methods[Name]>>;
  // The caller may change the result, and the outbox must not see that.
  const writes = async (isRejected: boolean) =>
    structuredClone(await call('writes', isRejected)).map(({ id, actions, error, isWithdrawn }) => ({
      id,
      TransactItems: actions.map(plainAction),
      ...(error && { error }),
      ...(isWithdrawn && { isWithdrawn }),
    }));
  return {
    async subscribe(partition) {
      const wire = wirePartition(partition);
      if (!tables.includes(wire.TableName))
        throw syncError('ResourceNotFoundException', `The template has no table ${wire.TableName}`);
      const { loadOrder } = partition;
      expect([undefined, 'ascending', 'descending'].includes(loadOrder), 'loadOrder', loadOrder, "'ascending' or 'descending'");
      return call('subscribe', { ...wire, loadOrder });
    },
    unsubscribe: async (partition) => call('unsubscribe', wirePartition(partition)),
    now: async () => call('now'),
    status: () => call('status').then(plainStatus),
    pending: () => writes(false),
    rejected: () => writes(true) as Promise<RejectedWrite[]>,
    async dismiss(id) {
      expect(typeof id === 'string', 'id', id, 'the id of a rejected write');
      return call('dismiss', id);
    },
    async withdraw(id) {
      expect(typeof id === 'string', 'id', id, 'the id of a pending write');
      return call('withdraw', id);
    },
    async signOut(options = {}) {
      expect(isRecord(options), 'options', options, 'an object');
      rejectUnknown('option', options, ['discard']);
      const { discard = false } = options;
      expect(typeof discard === 'boolean', 'discard', discard, 'true or false');
      // The name of a closed replica may be that of a new one.
      backend.check();
      if (!discard) await call('seal');
      await deleteReplica();
    },
  };
}

/** Calls `handler` with each status after the current one. */
export function onStatus(backend: Backend, handler: (status: SyncStatus) => void): () => void {
  expect(typeof handler === 'function', 'handler', handler, 'a function');
  let last: string | undefined;
  let isOpen = true;
  const close = backend.subscribe(SYNC_STATUS, new Uint8Array(), {
    read({ window, address, length }) {
      const json = new TextDecoder().decode(window.current().subarray(address, address + length));
      return () => {
        // An error of a handler is its own, and is reported as uncaught.
        if (json !== (last ?? json)) hostMicrotask(() => isOpen && outsideKvContext(handler, plainStatus(JSON.parse(json))));
        last = json;
      };
    },
    fail() {},
  });
  return () => {
    isOpen = false;
    close();
  };
}
