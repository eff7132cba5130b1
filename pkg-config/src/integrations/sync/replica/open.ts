// `snowglobe/sync`: opens a `snowglobe/core` database as a replica.
import { type DeleteOptions, type OpenOptions, Snowglobe } from 'snowglobe/core';
import { expect, isRecord } from '../../../base/checks.js';
import { backgroundTimeout } from '../../../base/host-timers.js';
import { REPLICA_PROBE } from '../../../base/replica-probe.js';
import type { Session } from '../../../database/engine/session.js';
import type { ReplicaSettings } from '../../../database/options/options.js';
import { randomId } from '../keys.js';
import { PROTOCOL } from '../protocol.js';
import { onStatus, type Sync, type SyncStatus, serveSync, syncOf } from './api.js';
import { Owner } from './owner.js';
import { type LinkOptions, linkOf } from './transport.js';

export type { Partition, PartitionOptions, PendingWrite, RejectedWrite, Sync, SyncStatus } from './api.js';
export type { SyncTransport } from './transport.js';

/** A worker releases its lock when it disconnects, and that must not overtake the result of `signOut()`. */
const DISCONNECT_MS = 250;

/**
 * The options of {@link openReplica}. They include those of `Snowglobe.open()` in `snowglobe/core`, except `readOnly` and
 * `cluster.thresholds`. For a replica, `persistentStorage` defaults to true.
 */
export interface ReplicaOptions extends Omit<OpenOptions, 'template' | 'upgrade' | 'readOnly'>, LinkOptions {
  /** The user's `id` on the server. No other user can open the replica, so give each user's replica its own `name`. */
  user: string;
  /** The CreateTable requests of the tables, all of which are synchronized. The replica uses only their keys and secondary indexes. */
  template: readonly object[];
  /** Runs when `version` has increased. It cannot write items. */
  upgrade?(db: Replica, fromVersion: number): unknown;
  /**
   * Whether rounds run after writes, hints and reconnections, and periodically. Failed rounds are retried with a backoff of up to 15
   * seconds. If it is false, call `sync.now()` to synchronize, also before you read a new subscription's items by key. Default: true.
   */
  auto?: boolean;
  /** The interval of periodic rounds, in milliseconds. It is ten times as long while the WebSocket is open. Default: 30,000. */
  pollMs?: number;
}

/** A database whose writes are sent to a server, and which receives the changes of its subscribed partitions. */
export type Replica = Snowglobe & {
  /** Controls the subscriptions, the rounds and the outbox. */
  readonly sync: Sync;
  /** Calls `handler` with each status after the current one, until the returned function is called. */
  on(event: 'sync', handler: (status: SyncStatus) => void): () => void;
};

/** A template is shared with the server. Its other settings, such as streams, TTL and capacity, apply only there. */
function localTable(table: Record<string, unknown>) {
  const { TableName, KeySchema, AttributeDefinitions, LocalSecondaryIndexes, GlobalSecondaryIndexes: indexes } = table;
  const GlobalSecondaryIndexes = Array.isArray(indexes)
    ? indexes.map(({ IndexName, KeySchema, Projection }) => ({ IndexName, KeySchema, Projection }))
    : indexes;
  return {
    TableName,
    KeySchema,
    AttributeDefinitions,
    LocalSecondaryIndexes,
    GlobalSecondaryIndexes,
    BillingMode: 'PAY_PER_REQUEST',
  };
}

/**
 * Opens or creates a replica. It needs no network. Offline sync is a preview.
 *
 * @throws UnauthorizedException if the replica belongs to another user; TypeError for an invalid option, or if the database is not a replica
 */
export async function openReplica(options: ReplicaOptions): Promise<Replica> {
  expect(isRecord(options), 'options', options, 'an object');
  const { user, template, url, headers, transport, auto = true, pollMs = 30_000, ...others } = options;
  const { version = 0, persistentStorage = true, readOnly, cluster } = others as OpenOptions;
  const isTable = (table: unknown) => isRecord(table) && typeof table.TableName === 'string' && Array.isArray(table.KeySchema);
  expect(typeof user === 'string' && user !== '', 'user', user, 'a non-empty string');
  if (!Array.isArray(template) || template.length === 0 || !template.every(isTable))
    throw new TypeError('template must be a non-empty array of CreateTable requests, each with TableName and KeySchema');
  expect(typeof auto === 'boolean', 'auto', auto, 'true or false');
  expect(typeof pollMs === 'number' && pollMs > 0, 'pollMs', pollMs, 'a positive number of milliseconds');
  expect(!readOnly, 'readOnly', readOnly, 'false for a replica');
  // A split or a small item collection limit would interrupt a rebase.
  expect(!cluster?.thresholds, 'cluster.thresholds', cluster?.thresholds, 'omitted for a replica');
  const envelope = () => ({ protocol: PROTOCOL, version, user, id: randomId() });
  const link = linkOf({ url, headers, transport }, envelope);
  const tables = (template as Record<string, unknown>[]).map(localTable);
  let owner: Owner | undefined;
  let isOpen = false;
  const replica: ReplicaSettings = {
    user,
    optionNames: ['user', 'url', 'headers', 'transport', 'auto', 'pollMs'],
    extend(db: Snowglobe) {
      const backend = Object.assign(db['backend'], { [REPLICA_PROBE]: async () => {} });
      const on = db.on.bind(db) as (event: string, handler: unknown) => () => void;
      const deleteReplica = async (): Promise<void> => {
        const { name, storage, readTimeoutMs } = others;
        const { versionChange } = db['handle'];
        // Connections stay until the deletion has ended: one may wait for the result, and any may terminate this worker.
        versionChange.hold();
        try {
          // Otherwise this handle would get the event `versionchange`, whose handler may reload the page.
          await db.close().catch(() => {});
          await Snowglobe.delete({ name, storage, readTimeoutMs } as DeleteOptions);
          versionChange.event ??= { oldVersion: version, newVersion: null };
        } finally {
          backgroundTimeout(() => versionChange.release(), DISCONNECT_MS);
        }
      };
      Object.assign(db, {
        sync: syncOf(
          backend,
          tables.map(({ TableName }) => TableName as string),
          deleteReplica,
        ),
        on: (event: string, handler: never) => (event === 'sync' ? onStatus(backend, handler) : on(event, handler)),
      });
      return (session: Session) => {
        session.replica = owner = new Owner(session, db, { auto, pollMs, link, envelope, deleteReplica });
        if (isOpen) owner.start(true);
      };
    },
    serve: (db: Replica) => serveSync(db['backend'], db.sync),
    onOpen() {
      isOpen = true;
      owner?.start(false);
    },
  };
  const settings = { ...others, persistentStorage, template: tables, [Symbol.for('snowglobe.replica')]: replica };
  return Snowglobe.open(settings as OpenOptions) as Promise<Replica>;
}
