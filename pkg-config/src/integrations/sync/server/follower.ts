// Keeps the logs in step with the tables of a Snowglobe database. See "Following the tables" in docs/internals/sync.md.
import { elapsedMs } from '../../../base/host-timers.js';
import { SHARD_MAP } from '../../../base/shard-map-probe.js';
import { streamRecordKey } from '../../../base/sync-table.js';
import type { StreamEvent } from '../../../base/types/streams.js';
import { isConflict, retryConflicts } from './errors.js';
import type { Log } from './log.js';
import { SingleFlight } from './single-flight.js';
import type { Tables } from './tables.js';
import { logStream } from './trusted.js';

export const KEYS_ONLY = { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } as const;

/** The database stores it with the position. */
const SYNC_SUBSCRIPTION = 'snowglobe:sync';

/** How long pulls wait for a backlog of direct writes. The rest arrives in a later round. */
const CATCH_UP_MS = 100;
/** After this, a pull repeats the setup that another one has begun. It is below the timeout of a replica's request. */
const SETUP_MS = 15_000;
/** How often an isolate asks the root of a spread database for a table's stream. Other shards may serve all the rest of a pull. */
const SPREAD_CHECK_MS = 10_000;

/** By the map of a spread database and by table, when the next check is due. A Worker creates a server for each request. */
const spreadChecks = new WeakMap<object, Map<string, number>>();

/** A symbol of the registry, because a program can have several copies of this module. */
const SUBSCRIPTIONS = Symbol.for('snowglobe.syncSubscriptions');

interface StreamSubscription {
  readonly isClosed: boolean;
  drained(): Promise<void>;
}

/** The subscription to one table, which the servers of a database share. */
interface Shared {
  /** The server that has last served a pull, so that its locks order the commits, and it sends the hints. */
  follower: Follower;
  subscription?: StreamSubscription;
  readonly opening: SingleFlight;
  readonly draining: SingleFlight;
}

/** A connection has only the operations. */
export interface FollowedDatabase {
  readonly streams?: {
    subscribe(table: string, handler: (event: StreamEvent) => Promise<void>, options: object): StreamSubscription;
    listSubscriptions(table: string): Promise<string[]>;
  };
  /** An object sets `syncedTables`. */
  readonly settings?: { readonly spread?: unknown; readonly syncedTables?: readonly string[] };
  /** Only a lazy handle has it. */
  readonly ready?: unknown;
  [SHARD_MAP]?(): object | undefined;
  [SUBSCRIPTIONS]?: Map<string, Shared>;
}

export class Follower {
  /** By table, the label that its logs are known to follow. */
  readonly #checks = new Map<string, { label?: string; readonly flight: SingleFlight }>();

  constructor(
    private readonly db: FollowedDatabase,
    private readonly log: Log,
    private readonly tables: Tables,
    private readonly warn: (message: string) => void,
  ) {}

  /** A subscription that began at the first pull would send the loaded items again. That pull repeats and reports a failure here. */
  start(): void {
    // It must not open the database.
    if (this.db.ready) return;
    for (const { name } of this.tables.values()) if (this.#subscribes(name)) this.#start(name).catch(() => {});
  }

  async #start(table: string): Promise<void> {
    await this.#ensureSubscription(table);
    // A disposable server must not close cleanly with the logs of a table that its upgrade has replaced.
    if ((await this.#recordedLabel(table)) !== undefined) await this.#check(table, await this.#ensureStream(table));
  }

  /** Precedes each pull of the table. */
  async prepare(table: string): Promise<void> {
    if (!this.#subscribes(table)) return this.#checkUnsubscribed(table);
    const shared = this.#shared(table);
    shared.follower = this;
    await this.#ensureSubscription(table);
    await this.#check(table, await this.#ensureStream(table));
    await shared.draining.attempt(() => shared.subscription!.drained());
  }

  async #checkUnsubscribed(table: string): Promise<void> {
    const map = this.db[SHARD_MAP]?.();
    const dueTimes = map && (spreadChecks.get(map) ?? spreadChecks.set(map, new Map()).get(map));
    if (elapsedMs() < (dueTimes?.get(table) ?? 0)) return;
    const label = await this.log.store.newestStreamLabel(table);
    if (label === undefined)
      this.warn(`Replicas miss direct writes to ${table}, which has no stream: list it in the object's syncOptions()`);
    else await this.#check(table, label);
    dueTimes?.set(table, elapsedMs() + SPREAD_CHECK_MS);
  }

  /** An object follows the tables of its `syncOptions()` itself, and a spread database has no other way. */
  #subscribes(table: string): boolean {
    const { streams, settings } = this.db;
    return streams !== undefined && !settings?.spread && !settings?.syncedTables?.includes(table);
  }

  async #ensureStream(table: string): Promise<string> {
    const { store } = this.log;
    const label = await store.streamLabel(table);
    if (label !== undefined) return label;
    // Another server may be first.
    const failure = await store.updateTable({ TableName: table, StreamSpecification: KEYS_ONLY }).catch((error) => error);
    return (await store.streamLabel(table)) ?? Promise.reject(failure ?? new Error(`The table ${table} has no stream`));
  }

  #shared(table: string): Shared {
    const all = this.db[SUBSCRIPTIONS] ?? Object.defineProperty(this.db, SUBSCRIPTIONS, { value: new Map() })[SUBSCRIPTIONS]!;
    if (!all.has(table))
      all.set(table, { follower: this, opening: new SingleFlight(SETUP_MS), draining: new SingleFlight(CATCH_UP_MS) });
    return all.get(table)!;
  }

  /** Replaces one that has ended. */
  #ensureSubscription(table: string): Promise<void> {
    const shared = this.#shared(table);
    const isOpen = () => shared.subscription?.isClosed === false;
    return shared.opening.ensure(isOpen, async () => {
      const streams = this.db.streams!;
      const label = await this.#ensureStream(table);
      // A snapshot or a fork keeps the stream without the position, and the records that its logs lack may have expired.
      const hasPosition = (await streams.listSubscriptions(table)).includes(SYNC_SUBSCRIPTION);
      if (!hasPosition && (await this.#recordedLabel(table)) === label) await this.log.invalidate(table);
      if (isOpen()) return;
      const logDirectWrites = (event: StreamEvent) => logStream(shared.follower.log, shared.follower.tables, event);
      shared.subscription = streams.subscribe(table, logDirectWrites, {
        name: SYNC_SUBSCRIPTION,
        startingPosition: 'TRIM_HORIZON',
        batchSize: 1_000,
        onGap: () => shared.follower.log.invalidate(table),
      });
    });
  }

  #check(table: string, label: string): Promise<void> {
    const check = this.#checks.get(table) ?? this.#checks.set(table, { flight: new SingleFlight(SETUP_MS) }).get(table)!;
    const adopt = async (): Promise<void> => {
      await this.#adopt(table, label);
      check.label = label;
    };
    return check.flight.ensure(() => check.label === label, adopt);
  }

  async #recordedLabel(table: string): Promise<unknown> {
    return (await this.log.store.get([streamRecordKey(table)]))[0]?.label?.S;
  }

  /** No stream has the changes between the previous one and this one. The record comes last, so that a crash repeats the invalidation. */
  async #adopt(table: string, label: string): Promise<void> {
    if ((await this.#recordedLabel(table)) === label) return;
    await this.log.invalidate(table);
    const { TableName, Key } = streamRecordKey(table);
    await retryConflicts(() =>
      this.log.store.write([{ Put: { TableName, Item: { ...Key, label: { S: label } } } }]).then(
        () => true,
        (error) => (isConflict(error) ? undefined : Promise.reject(error)),
      ),
    );
  }
}
