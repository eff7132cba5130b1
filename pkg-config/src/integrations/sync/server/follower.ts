// Keeps the logs in step with the tables of a Snowglobe database. See "Following the tables" in docs/internals/sync.md.
import { deadlineTimer } from '../../../base/host-timers.js';
import { streamRecordKey } from '../../../base/sync-table.js';
import type { StreamEvent } from '../../../base/types/streams.js';
import { isConflict, retryConflicts } from './errors.js';
import type { Log } from './log.js';
import type { Tables } from './tables.js';
import { logStream } from './trusted.js';

export const KEYS_ONLY = { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } as const;

/** The database stores it with the position. */
const SYNC_SUBSCRIPTION = 'snowglobe:sync';

/** How long a pull waits for the direct writes before it. Later ones arrive in the next round. */
const CATCH_UP_MS = 100;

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
  opened?: Promise<StreamSubscription> | undefined;
  drained?: Promise<void> | undefined;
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
  [SUBSCRIPTIONS]?: Map<string, Shared>;
}

export class Follower {
  /** By table, the check of the stream that it was last seen with. */
  readonly #checks = new Map<string, { readonly label: string; readonly done: Promise<void> }>();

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
    await this.#subscription(table);
    // A disposable server must not close cleanly with the logs of a table that its upgrade has replaced.
    if ((await this.#recordedLabel(table)) !== undefined) await this.#check(table, await this.#ensureStream(table));
  }

  /** Precedes each pull of the table. */
  async prepare(table: string): Promise<void> {
    if (!this.#subscribes(table)) {
      const label = await this.log.store.streamLabel(table);
      if (label !== undefined) return this.#check(table, label);
      return this.warn(`Replicas miss direct writes to ${table}, which has no stream: list it in the object's syncOptions()`);
    }
    const shared = this.#shared(table);
    shared.follower = this;
    const subscription = await this.#subscription(table);
    await this.#check(table, await this.#ensureStream(table));
    const end = () => void delete shared.drained;
    shared.drained ??= subscription.drained().then(end, end);
    const { drained } = shared;
    await new Promise<void>((resolve) => void drained.then(deadlineTimer(resolve, CATCH_UP_MS)).then(resolve));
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
    if (!all.has(table)) all.set(table, { follower: this });
    return all.get(table)!;
  }

  /** Replaces one that has ended, or has failed to open. */
  async #subscription(table: string): Promise<StreamSubscription> {
    const shared = this.#shared(table);
    const { opened } = shared;
    const subscription = opened && (await opened.catch(() => undefined));
    if (subscription?.isClosed === false) return subscription;
    if (shared.opened === opened) shared.opened = this.#subscribe(table, shared);
    return shared.opened!;
  }

  async #subscribe(table: string, shared: Shared): Promise<StreamSubscription> {
    const streams = this.db.streams!;
    await this.#ensureStream(table);
    // A snapshot or a fork keeps the stream without the position, and the records that its logs lack may have expired.
    if (!(await streams.listSubscriptions(table)).includes(SYNC_SUBSCRIPTION)) await this.log.invalidate(table);
    const logDirectWrites = (event: StreamEvent) => logStream(shared.follower.log, shared.follower.tables, event);
    return streams.subscribe(table, logDirectWrites, {
      name: SYNC_SUBSCRIPTION,
      exclusive: true,
      startingPosition: 'TRIM_HORIZON',
      batchSize: 1_000,
      onGap: () => shared.follower.log.invalidate(table),
    });
  }

  #check(table: string, label: string): Promise<void> {
    const last = this.#checks.get(table);
    if (last?.label === label) return last.done;
    const done = this.#adopt(table, label);
    this.#checks.set(table, { label, done });
    done.catch(() => this.#checks.delete(table));
    return done;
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
