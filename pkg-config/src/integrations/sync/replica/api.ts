// `db.sync` and the event `sync`. They convert plain values, and call the replica's owner, which may be another tab.
import { expect, isRecord, rejectUnknown } from '../../../base/checks.js';
import { NumberValue } from '../../../base/codec/number-value.js';
import { hostMicrotask } from '../../../base/host-timers.js';
import type { Attributes } from '../../../base/types/document.js';
import type { Backend } from '../../../database/engine/backend.js';
import { SYNC_STATUS } from '../../../database/engine/replica-hooks.js';
import { syncError, type WirePartition } from '../protocol.js';
import { plainAction, plainKey, toWire } from '../values.js';
import type { Methods } from './owner.js';

/** The items of one partition key. */
export interface Partition {
  TableName: string;
  /** The partition key only. */
  Key: Attributes;
}

/** The state of a replica. */
export interface SyncStatus {
  /** The number of pending writes. */
  pending: number;
  /** The number of rejected writes. */
  rejected: number;
  /** The error of the last round, if it has failed. */
  error: { name: string; message: string } | undefined;
  /** A partition is current if it is `loaded` and not stale. */
  subscriptions: (Partition & {
    state: 'loading' | 'loaded' | 'denied';
    /** Set if its items are not from the same state of the server as those of the current partitions. */
    isStale?: boolean;
    /** Set if the user may read it, but not write it. */
    isReadOnly?: boolean;
    /** The changes that a long pull has stored and that are not visible yet, and their bytes as JSON. */
    progress?: { items: number; bytes: number };
    /** Why its last pull failed, while the server was reachable. */
    error?: { name: string; message: string };
  })[];
  /** The pending write that fails although the server is reachable. The later ones wait for it. */
  stuckWrite?: { id: string; error: { name: string; message: string } };
  /** When a pull was last complete, in epoch milliseconds. A change of this field alone causes no event. */
  pulledAt?: number;
}

/** A local write that no round has settled. */
export interface PendingWrite {
  id: string;
  /** In plain values. A single write has one action. */
  TransactItems: { Put?: Attributes; Update?: Attributes; Delete?: Attributes; ConditionCheck?: Attributes }[];
  /** Set on a pending write after `withdraw()`. */
  isWithdrawn?: boolean;
}

/** A local write that the server has not applied. */
export interface RejectedWrite extends PendingWrite {
  error: { name: string; message: string };
}

/** Controls the synchronization of a replica. */
export interface Sync {
  /** Adds a partition to the replica. It is durable and idempotent, and needs no network. */
  subscribe(partition: Partition): Promise<void>;
  /** Removes a partition. Its items leave once it has no pending writes. */
  unsubscribe(partition: Partition): Promise<void>;
  /** Runs a whole round that starts after the call. Unless everything is pushed and pulled, it rejects, and keeps its progress. */
  now(): Promise<void>;
  status(): Promise<SyncStatus>;
  /** The pending writes, oldest first. */
  pending(): Promise<PendingWrite[]>;
  /** The rejected writes, oldest first. */
  rejected(): Promise<RejectedWrite[]>;
  /** Deletes a rejected write. */
  dismiss(id: string): Promise<void>;
  /** Stops sending a pending write. A round then rejects it with WithdrawnException, unless the server has already applied it. */
  withdraw(id: string): Promise<void>;
  /**
   * Pushes the pending writes, closes the replica in all tabs, and deletes it. With `discard`, it deletes it without pushing.
   *
   * @throws UnsavedWritesException if a write is pending or rejected; nothing is deleted then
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
  rejectUnknown('field', partition, ['TableName', 'Key', 'state', 'isStale', 'isReadOnly', 'progress', 'error']);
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
      return call('subscribe', wire);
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
        if (json !== (last ?? json)) hostMicrotask(() => isOpen && handler(plainStatus(JSON.parse(json))));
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
