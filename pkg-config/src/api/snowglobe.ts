// The public class of a database. It composes the features over one backend.

import { expect, isRecord, rejectUnknown } from '../base/checks.js';
import { type Clock, idleClock, isVirtual } from '../base/clock.js';
import { binaryBytes } from '../base/codec/binary.js';
import { failed } from '../base/deferred.js';
import { isCore } from '../base/edition.js';
import { missingFeature } from '../base/missing-feature.js';
import { CWD, workingDirectory } from '../base/paths.js';
import { REPLICA_PROBE } from '../base/replica-probe.js';
import { occurrenceOf, type TimeOptions } from '../base/restore-point.js';
import { StorageError } from '../base/storage-error.js';
import type { AttributeValue, GetItemInput, QueryInput, ScanInput } from '../base/types/api.js';
import type { Bytes } from '../base/types/bytes.js';
import { isWorkerd } from '../base/workerd.js';
import type { ArchiveSource } from '../database/archive/local-restore.js';
import { type Caller, jsonCaller } from '../database/client/caller.js';
import type { DocumentClientOptions } from '../database/client/client-options.js';
import { type ClientConfig, DocumentClient } from '../database/client/document-client.js';
import { Handle } from '../database/client/handle.js';
import { answerFetch, HttpEndpoint, type SdkRequestHandler, sdkRequestHandler } from '../database/client/http.js';
import {
  type LiveErrorHandler,
  type LiveHandler,
  type LiveItem,
  type LiveItems,
  openLive,
} from '../database/client/live-query.js';
import { type Observer, observerOf } from '../database/client/observer.js';
import { defineOperations, type Operations } from '../database/client/operations.js';
import { type SdkClientConfig, sdkClientConfig } from '../database/client/sdk-config.js';
import { withStatusRoute } from '../database/client/status-route.js';
import type { TableTypes, TypedDocumentClient } from '../database/client/typed-client.js';
import type { Backend } from '../database/engine/backend.js';
import type { Controls } from '../database/engine/control.js';
import { engineModule } from '../database/engine/engine.js';
import {
  compact,
  dropClosedStreams,
  type SalvageReport,
  type StorageProblem,
  type StorageStats,
  storageStats,
  verify,
} from '../database/engine/maintenance.js';
import { schemaVersion } from '../database/engine/schema-version.js';
import type { Session } from '../database/engine/session.js';
import { advanceTo } from '../database/engine/session-time.js';
import { type Around, worldOf } from '../database/engine/test-hook.js';
import { inUpgradeError } from '../database/engine/upgrade-errors.js';
import { checkedKey, type DatabaseOptions, hasSchema, type SchemaOptions, type Settings } from '../database/options/options.js';
import type { StorageEventHandler } from '../database/owner/storage-events.js';
import { type VersionChangeHandler, VersionChangeSignal } from '../database/owner/version-change.js';
import { isStorageAdapter } from '../database/storage/adapter.js';
import type { EncryptionKey } from '../database/storage/encryption/encrypted-storage.js';
import { type PositionCommand, Positions } from '../database/streams/positions.js';
import { deliveringSince, Streams } from '../database/streams/streams.js';
import { sleep, streamsAdvanced } from '../database/streams/waits.js';
import type { TemplateTable } from '../database/template/create.js';
import type { Parameters } from '../database/template/open-names.js';
import { enableTtl } from '../database/template/ttl.js';
import {
  type DatabaseHandle,
  inMemory,
  isInMemory,
  type OpenDatabase,
  type SnapshotSource,
  withSession,
} from '../deployments/deployment.js';
import { Location } from '../deployments/locations.js';
import { memory } from '../deployments/memory.js';
import { loadFeature, platform } from '../deployments/platform.js';
import { deleteDatabase, deploymentOf, openDatabase } from '../deployments/selection.js';
import { Cluster } from '../emulator/cluster/cluster.js';
import { type Fault, FaultControls, Faults } from '../emulator/cluster/faults.js';
import { type AutoscaleOptions, type Autoscaling, autoscaleRequest, autoscalingOf } from '../emulator/metrics/autoscale.js';
import { Metrics } from '../emulator/metrics/metrics.js';
import type { Member } from '../emulator/regions/joined-regions.js';
import { inheritedOptions, sharedOptions } from '../hosts/election/options.js';
import type { ConnectOptions } from '../hosts/remote/connection.js';
import { type Opening, serveOpening } from '../hosts/remote/opening-server.js';
import { nextOwnerId } from '../hosts/remote/protocol.js';
import { DatabaseServer, type Served } from '../hosts/remote/server.js';
import { isPort, type Port } from '../hosts/remote/transport.js';
import type { AllShards } from './all-shards.js';
import { runLocalBackups } from './backups.js';
import { type Copy, forkEngine, forkOf, inheritPauses, pastOf, plainSnapshot, shareStorage } from './copies.js';
import { isHeldTablesQuery, readHeldTables } from './held-ttl.js';
import { LazyDatabase } from './lazy.js';
import { openMigrated, register } from './life-cycle.js';
import { coreControls } from './missing-controls.js';
import { Regions } from './regions.js';
import { defaultStorage, missingStorage, settingsOf } from './settings.js';
import { currentKey, type SnapshotOptions, snapshotBytes, snapshotStream } from './snapshot-writer.js';
import { stalledJobWatcher } from './stalled-jobs.js';
import { databaseStatus } from './status/status.js';
import type { DatabaseStatus } from './status/types.js';
import { runTransfers } from './transfers.js';
import { rejectInUpgrade, upgradingBackends } from './upgrade-guard.js';

type Item = Record<string, AttributeValue>;

/**
 * {@link Snowglobe.open} takes an `OpenOptions` object. An invalid or unknown option causes a `TypeError` that names it.
 *
 * Relative paths are resolved once, when the database is opened, so a later `process.chdir()` has no effect. A handle from
 * {@link Snowglobe.lazy} opens at its first request.
 */
export interface OpenOptions extends DatabaseOptions, SchemaOptions<Snowglobe> {}

/** Identifies the database for {@link Snowglobe.delete}, with the defaults of {@link Snowglobe.open}. */
export type DeleteOptions = Pick<OpenOptions, 'name' | 'storage' | 'readTimeoutMs' | 'archive'>;

/** The options of {@link Snowglobe.createFrom}. */
export interface CreateFromOptions {
  /** Values that the template does not resolve: parameters without a default, imports, and names that only AWS knows. */
  parameters?: Parameters;
}

/** The same methods, returning promises. */
type Promised<Methods> = {
  [Name in keyof Methods]: Methods[Name] extends (...args: infer Args) => infer Result
    ? (...args: Args) => Promise<Result extends Fault ? Omit<Fault, 'strikes'> & { readonly strikes: Promise<number> } : Result>
    : never;
};

/**
 * A remote database: one from {@link Snowglobe.connect}, or one whose tab or process is not the owner. It differs from a local
 * one:
 *
 * - The methods of `metrics` and `faults`, a fault's `strikes` and `clear()`, and most methods of `cluster` return promises, so
 *   always await them. A malformed argument to `cluster` or `faults` throws synchronously. Ignored rejections are logged.
 * - `cluster.describe()`, `trace()`, `on()` and `watch()`, and `streams.subscribe()`, stay synchronous. They reflect awaited
 *   `cluster` calls and table changes, but the time and the positions of replicas can lag by 0.1 seconds.
 * - `fork()` and `at()` copy a whole snapshot, without backups, PITR, idempotency tokens or `setNetwork()` changes. Virtual
 *   time and `cluster` options are kept, but on a virtual clock, a TTL computed from `Date.now()` restarts. Over a port, a
 *   clock function becomes the real clock.
 * - Exports and imports use the owner's buckets.
 * - `shake()` needs a local database, so pass it `await db.fork()`.
 *
 * Arguments must be structured-cloneable. Errors keep their class and `reason`, and their `cause` is a copy. `storage` events
 * reach all tabs. A connection does not transfer `credentials`, so give the keys to your SDK client.
 */
export type ConnectedSnowglobe = {
  readonly cluster: Promised<Pick<Cluster, 'contributors' | 'leaderOf'>>;
  readonly faults: Promised<Pick<Faults, 'next' | 'loseKey'>>;
  readonly metrics: Promised<Metrics>;
} & Snowglobe;

/** A database that opens on first use: see {@link Snowglobe.lazy}. */
export type LazySnowglobe = Snowglobe & {
  /** Starts the opening. Resolves with this handle when the database is open, or rejects with the opening error. */
  ready(): Promise<LazySnowglobe>;
};

// The methods of the operations are generated from their names below.
export interface Snowglobe extends Operations {}

/**
 * A database. Every DynamoDB operation is a method that takes and returns DynamoDB JSON, such as `db.createTable()`. For plain
 * JavaScript values, use `db.documentClient()`.
 */
// biome-ignore lint/suspicious/noUnsafeDeclarationMerging: see above.
export class Snowglobe {
  /** The simulated cluster: partitions, replicas, events, network, time and faults. */
  readonly cluster: Cluster;
  /** Fault injection for selected requests: errors, throttling and delays. */
  readonly faults: Faults;
  /** The CloudWatch metrics of the last three hours. */
  readonly metrics: Metrics;
  /** Subscriptions to DynamoDB Streams and Kinesis destinations. */
  readonly streams: Streams;
  private readonly backend: Backend;
  private readonly endpoint: HttpEndpoint;
  private readonly json: Caller;
  private readonly observer: Observer | undefined;
  private readonly positions: Positions;
  private readonly servers = new Set<DatabaseServer>();
  private readonly handle: DatabaseHandle;
  private closing: Promise<void> | undefined;

  private constructor(
    /** A host sets `status` if it has more to report than the backend. */
    private readonly opened: OpenDatabase & { readonly status?: () => Promise<DatabaseStatus> },
    private readonly settings: Settings,
    private readonly shards?: AllShards,
  ) {
    // The constructor is private to TypeScript only.
    if (opened?.backend === undefined) throw new TypeError('Open a database with `await Snowglobe.open()`');
    const { backend } = opened;
    this.backend = backend;
    const controls = isCore
      ? coreControls(backend)
      : (shards?.controls ?? {
          cluster: new Cluster(backend, settings.cluster.thresholds?.heartbeatMs, settings.cluster.throttling),
          faults: new Faults(backend),
          metrics: new Metrics(backend),
        });
    ({ cluster: this.cluster, faults: this.faults, metrics: this.metrics } = controls);
    this.observer = observerOf(backend, settings.name, settings.onRequest);
    this.endpoint = new HttpEndpoint(backend, settings, this.observer);
    this.json = jsonCaller(backend, this.observer);
    this.positions = new Positions(backend);
    const unobserved = this.observer === undefined ? this.json : jsonCaller(backend);
    this.streams = new Streams(backend, unobserved, this.positions, shards?.checkMethod, opened.mutex);
    const watchJobs = stalledJobWatcher(opened.events);
    const attachReplica = settings.replica?.extend(this);
    backend.onSession((session) => {
      attachReplica?.(session as never);
      watchJobs(session);
      if (!isCore) runTransfers(session, settings);
      if (!isCore) runLocalBackups(session, settings);
    });
    opened.onRewind?.((isRollback) => this.streams.rewind(isRollback));
    const { versionChange = new VersionChangeSignal() } = opened;
    this.handle = { db: this, opened, versionChange, user: settings.replica?.user, serve: () => opened.serve?.(this.served()) };
    // A call of `close()` reports the error.
    versionChange.onFire = () => void this.close().catch(() => {});
    if (versionChange.event !== undefined) versionChange.onFire();
  }

  /** @throws Error if the engine is not in this thread, or was evicted */
  private get session(): Session {
    const { session } = this.backend;
    if (session !== undefined) return session;
    throw new Error('A local database is required: pass `await db.fork()` instead');
  }

  /** The backend and controls exposed to clients in other threads. */
  private served(): Served {
    const { backend, cluster, metrics } = this;
    const database: Controls['database'] = {
      flush: (isLast?: boolean) => {
        if (isLast === true) this.opened.stopServing?.();
        return this.flush();
      },
      flushArchive: (options: { restart?: boolean }) => this.flushArchive(options),
      // Without options, it is for a fork.
      snapshot: (options?: SnapshotOptions) => (options ? this.snapshot(options) : plainSnapshot(backend)),
      at: async (ms: number, options?: TimeOptions) => {
        const past = await this.at(ms, options);
        return plainSnapshot(past.backend).finally(() => past.close());
      },
      changeKey: (key: EncryptionKey) => this.changeKey(key),
      verify: () => this.verify(),
      compact: () => this.compact(),
      dropClosedStreams: () => this.dropClosedStreams(),
      storageStats: () => this.storageStats(),
      status: () => this.status(),
      version: () => this.version(),
      position: (command: PositionCommand) =>
        isHeldTablesQuery(command) ? readHeldTables(backend) : this.positions.runForClient(command),
      enableTtl: (table: string, attribute: string) => enableTtl(backend, table, attribute),
      streamsAdvanced: () => streamsAdvanced(backend),
      sleep: (ms: number) => sleep(backend, ms),
      sync: this.settings.replica?.serve(this) ?? (() => Promise.reject(new TypeError('The database is not a replica'))),
    };
    const controls = { cluster, metrics, faults: isCore ? (this.faults as never) : new FaultControls(backend), database };
    return { backend, controls, events: this.opened.events, views: cluster['views'] };
  }

  /**
   * Opens a database, with the data that its storage has under this name. It resolves after the template and the upgrade were applied.
   *
   * Outside a browser, the options must have a `storage`. There, a call without an argument opens a database in memory.
   *
   * @throws TypeError for invalid options; StorageError; what `upgrade` throws
   */
  static async open(options?: OpenOptions): Promise<Snowglobe> {
    // biome-ignore lint/complexity/noArguments: an undefined argument may be a missing configuration.
    const settings = settingsOf(arguments.length === 0 ? { storage: defaultStorage() ?? 'memory' } : options, true);
    const open = async (used = settings) => new Snowglobe(await openDatabase(used, options?.seed), settings);
    if (isInMemory(settings) && !hasSchema(settings)) return open();
    const migrated = () => Snowglobe.migrated(settings, open, false);
    // Any other opening takes its turn at once, ahead of a later deletion.
    const mayBeShared = isStorageAdapter(settings.storage) && typeof settings.storage.create === 'function';
    if (!isWorkerd || !mayBeShared || !platform.features.jointOpening) return migrated();
    const { openJointly } = await platform.features.jointOpening();
    const wrap = (opened: OpenDatabase) => new Snowglobe(opened, settings);
    return (await openJointly(settings, options, async () => (await migrated()).handle, wrap)) as Snowglobe;
  }

  /**
   * Takes the options of {@link Snowglobe.open}, and returns a handle synchronously, without any I/O. The first request, live
   * query, subscription or `ready()` opens the database. `documentClient()`, `clientConfig()` and `on()` do not.
   *
   * Requests wait in call order until the template and the upgrade are applied, and are lost if the page closes first. Until
   * then, `httpEndpoint()` and the synchronous methods of `cluster`, `faults` and `metrics` throw. `close()` completes the queued
   * requests, and never opens an unused handle. A `storage` handler that is added before the database opens is also notified of
   * an outage in progress, such as a full quota.
   *
   * If opening fails, requests, live queries and `ready()` get its error. That error is final for the handle, except in these
   * cases, where the next use retries with backoff:
   *
   * - a `ModuleLoadError`;
   * - a conflict with the options of another tab or process;
   * - a `StorageError` with the reason `busy`, `failed`, `full` or `taken`, or outside browsers `denied`, also as the `cause`
   *   of a request that has failed in the template or the upgrade.
   *
   * If a shared store is rolled back, the calls in flight fail, and the handle emits a `storage` event. It then continues from the
   * restored state, and applies the template and the upgrade again. See docs/preview/shared-stores.md#rollbacks.
   */
  static lazy(options?: OpenOptions): LazySnowglobe {
    return new LazyDatabase(Snowglobe, options) as unknown as LazySnowglobe;
  }

  private static async migrated(
    settings: Settings,
    open: (settings: Settings) => Promise<Snowglobe>,
    isRestore: boolean,
  ): Promise<Snowglobe> {
    // The module loads concurrently. If that fails, `open` reports it.
    engineModule().catch(() => {});
    return (await openMigrated(settings, async (used) => (await open(used)).handle, isRestore)) as Snowglobe;
  }

  /**
   * Deletes a stored database, after closing it in this thread and in all tabs. It needs no encryption key, and a missing database is not
   * an error. If it is interrupted, the database is either intact or deleted.
   *
   * @throws TypeError for invalid options; StorageError `busy` if another process has the directory open, or a suspended tab blocks IndexedDB
   */
  static async delete(options?: DeleteOptions): Promise<void> {
    await deleteDatabase(settingsOf(options));
  }

  /**
   * Opens one database per region, connected by a simulated network, for global tables. In a shared storage, each has its own name, such
   * as `shop@eu-west-1`.
   *
   * @throws TypeError for invalid options
   */
  static async openRegions(regions: readonly string[], options: OpenOptions = {}): Promise<Regions> {
    if (isCore) throw missingFeature('Snowglobe.openRegions()');
    const given = isRecord(options) ? { ...(options as OpenOptions), [CWD]: workingDirectory() } : options;
    const { openRegions, ...opener } = await loadFeature('regions');
    const memberOf = (database: Snowglobe): Member<Snowglobe> => {
      const { settings, session, endpoint } = database;
      const fork = (around: Around, clock: Clock) => memberOf(database.forkForTests(around, clock));
      return { name: settings.region, database, session, endpoint, fork };
    };
    const joined = await openRegions(regions, given, { ...opener, settingsOf }, (local, settings, clock) => {
      const database = new Snowglobe(withSession(local, settings, clock), settings);
      register(settings, database.handle);
      return memberOf(database);
    });
    return new Regions(joined);
  }

  /**
   * Restores a snapshot, or a state from an archive, and returns the open database. See docs/guide/backup.md.
   *
   * `options` are those of {@link Snowglobe.open}, except `readOnly`. None is taken from the source, so pass `name` and
   * `encryptionKey`. `storage` is required, also in a browser. The database gets the source's version, and then `template`, `version`
   * and `upgrade` apply.
   *
   * A snapshot is given as bytes, a stream or an async iterable, and its target must not exist. An interruption leaves the whole
   * database or none, and {@link Snowglobe.delete} removes the remains. An encrypted snapshot needs its key in `encryptionKey`, also
   * with `storage: 'memory'`. The first key of a list encrypts the restored database.
   *
   * With an {@link ArchiveSource}, the target must have no items. After an interruption, the same call resumes.
   *
   * @throws TypeError for invalid options; SnapshotError if the bytes are not a complete snapshot; StorageError;
   * InvalidRestoreTimeException
   */
  static async restore(bytes: SnapshotSource | ArchiveSource, options?: OpenOptions): Promise<Snowglobe> {
    const settings = settingsOf(options);
    // In a browser, either default would surprise: IndexedDB for a look at a backup, and memory for a recovery.
    if (options?.storage === undefined) throw missingStorage();
    if ('archive' in Object(bytes)) {
      if (isCore) throw missingFeature('archive');
      const open = async () => {
        const { restoreArchived } = await loadFeature('archiveRestore');
        return new Snowglobe(await restoreArchived(settings, options?.seed, bytes as ArchiveSource), settings);
      };
      return Snowglobe.migrated(settings, open, true);
    }
    // The bytes may come from another realm, such as a test runner's file system.
    const isStream = 'getReader' in Object(bytes) || Symbol.asyncIterator in Object(bytes);
    const snapshot = isStream
      ? (bytes as SnapshotSource)
      : typeof bytes === 'object' && bytes !== null
        ? binaryBytes(bytes)
        : undefined;
    if (snapshot === undefined)
      throw new TypeError('Snowglobe.restore() expects the bytes that db.snapshot() returned, or a stream of them');
    const restore = async () =>
      new Snowglobe(await (await deploymentOf(settings, 'restore')).restore(settings, options?.seed, snapshot), settings);
    return Snowglobe.migrated(settings, restore, true);
  }

  /**
   * Copies the readable data of a damaged database into a new one, and reports what is lost. The original is not changed. `source` has the
   * options that open it, and `target` another `name`, another `storage` or both. The copy keeps the `encryptionKey`. With `inPlace` instead,
   * the damaged blocks of a closed database are dropped for good, which needs no space for a copy. See
   * docs/reference/errors.md#limits-of-salvage.
   *
   * @throws TypeError for invalid options; StorageError `damaged` if no state can be recovered; Error if the target exists
   */
  static async salvage(
    source: OpenOptions,
    target: Pick<OpenOptions, 'name' | 'storage'> & { inPlace?: boolean },
  ): Promise<SalvageReport> {
    if (isCore) throw missingFeature('Snowglobe.salvage()');
    // The copy has another history, so it starts its own archive when it is opened with the option.
    const from = { ...settingsOf(source, true), archive: undefined };
    expect(isRecord(target), 'target', target, 'an object with name or storage');
    rejectUnknown('target option', target, target.inPlace ? ['inPlace'] : ['name', 'storage', 'inPlace']);
    const { name = from.name, storage = from.storage, inPlace = false } = target;
    expect(typeof inPlace === 'boolean', 'inPlace', inPlace, 'a boolean');
    expect(!(inPlace && from.readOnly), 'readOnly', true, 'omitted with inPlace');
    const { archive: _, ...options } = source ?? {};
    const to = settingsOf({ ...options, name, storage, readOnly: false });
    if (isInMemory(from) || isInMemory(to))
      throw new TypeError('Snowglobe.salvage() cannot use a database in memory: set storage');
    if (!inPlace) return (await loadFeature('salvage')).salvageDatabase(from, to);
    // It takes its turn before the import, so that a later opening or deletion waits for it.
    return Location.use(to, true, async (location) => {
      if (location?.handles.length) throw new StorageError('busy', `close the database "${to.name}" to salvage it in place`);
      return (await loadFeature('salvage')).salvageInPlace(to);
    });
  }

  /** Returns a document client that is also an `instanceof` the given class, such as `DynamoDBDocument` of lib-dynamodb. */
  documentClient<Class extends object>(
    options: DocumentClientOptions & { instanceOf: { readonly prototype: Class } },
  ): DocumentClient & Class;
  /** Returns a document client whose requests may omit the fields that `params` supplies. */
  documentClient<Bound extends string>(
    options: DocumentClientOptions & { params: Record<Bound, unknown> },
  ): DocumentClient<Bound>;
  /** Returns a document client, which takes and returns plain JavaScript values. */
  documentClient(options?: DocumentClientOptions): DocumentClient;
  /** Returns a document client that checks table names, items and keys: `db.documentClient<{ Note: { Item: Note; Key: 'id' } }>()`. */
  documentClient<Tables extends TableTypes<Tables>>(options?: DocumentClientOptions): TypedDocumentClient<Tables>;
  // Repeated: a call without a type argument takes the first overload that fits, and `ReturnType` takes the last.
  /** Returns a document client, which takes and returns plain JavaScript values. */
  documentClient(options?: DocumentClientOptions): DocumentClient;
  documentClient(options?: DocumentClientOptions): object {
    return new DocumentClient(this.backend, this.config(), options, this.observer);
  }

  private config(): ClientConfig {
    const { region } = this.settings;
    return { region: async () => region, requestHandler: this.requestHandler() };
  }

  /**
   * Returns a request handler that connects an unmodified AWS SDK v3 client without a network: `new DynamoDBClient({ requestHandler })`.
   */
  requestHandler(): SdkRequestHandler {
    return sdkRequestHandler(this.endpoint);
  }

  /** Returns the options for an AWS SDK client: `new DynamoDBClient(db.clientConfig())`. */
  clientConfig(): SdkClientConfig {
    return sdkClientConfig(this.settings, this.requestHandler());
  }

  /**
   * Returns a handler for servers that parse HTTP themselves: its `exchange(request, signal?)` takes an `HttpRequest`, and
   * resolves with an `HttpResponse`. It does not check `Origin`. Most servers can use `db.fetch()` instead.
   */
  httpEndpoint(): HttpEndpoint {
    return this.endpoint;
  }

  /**
   * Opens a live query: calls `handler` with an item in DynamoDB JSON, initially and whenever it changes. Returns a function that
   * unsubscribes. An error ends the query and goes to `failed`, or else is reported as uncaught. `doc.live()` does the same with plain
   * values.
   */
  live(query: GetItemInput, handler: LiveHandler<LiveItem<Item>>, failed?: LiveErrorHandler): () => void;
  /** Opens a live query for all items of a Query or a Scan. */
  live(query: QueryInput | ScanInput, handler: LiveHandler<LiveItems<Item>>, failed?: LiveErrorHandler): () => void;
  live(query: unknown, handler: LiveHandler<never>, failed?: LiveErrorHandler): () => void {
    return openLive(this.json, query, handler, failed);
  }

  /**
   * Serves the database to another thread, which calls `Snowglobe.connect(port)`. Returns a function that stops serving.
   *
   * @throws TypeError unless `port` is a MessagePort, a worker, or the global scope inside a worker
   */
  serve(port: Port): () => void {
    if (!isPort(port)) throw new TypeError('db.serve() expects a MessagePort, a worker, or the global scope inside a worker');
    this.backend.check();
    const server = new DatabaseServer(this.served(), port, {
      owner: nextOwnerId(),
      options: { ...sharedOptions(this.settings, undefined), ...(this.opened.hasRemoteKey && { encryptionKey: 'a key' }) },
      hasFailover: false,
      setFrozen: this.opened.setFrozen,
      restartable: this.opened.restartable,
      mutexScope: this.opened.mutexScope,
      isClosing: () => this.closing !== undefined,
      onEnd: () => this.servers.delete(server),
    });
    this.servers.add(server);
    server.welcome();
    return () => server.leave();
  }

  /**
   * Serves a database as soon as it is open: `Snowglobe.serve(Snowglobe.open(options), globalThis)` in a worker. If the opening fails,
   * every `connect()` on the other side rejects with its error. Returns a function that stops serving, and leaves the database open.
   *
   * @throws TypeError for invalid arguments
   */
  static serve(opening: Opening<Snowglobe>, port: Port): () => void {
    return serveOpening(opening, port);
  }

  /**
   * Connects to a database that another thread serves with `serve()`, using the first server that responds. The result has all
   * methods of a local database, with the differences of {@link ConnectedSnowglobe}.
   *
   * Connections can share a port, and `close()` only disconnects. After the last one closes, an idle Node worker exits. In Deno
   * and Bun, call `db.serve()` again before you reconnect.
   *
   * @throws TypeError if `port` is not a port; the error with which the database failed to open; Error if the worker fails, the
   * port closes, the protocol versions differ, or `timeoutMs` passes
   */
  static async connect(port: Port, options?: ConnectOptions): Promise<ConnectedSnowglobe> {
    const { connect } = await loadFeature('connection');
    const connection = await connect(port, settingsOf({ storage: 'memory' }), options);
    const { backend } = connection;
    Object.assign(backend, { [REPLICA_PROBE]: async () => backend.control('database.sync', ['status'], () => {}) });
    const opened = { ...connection, hasRemoteKey: connection.options['encryptionKey'] !== undefined };
    return new Snowglobe(opened, settingsOf(inheritedOptions(connection.options))) as ConnectedSnowglobe;
  }

  /**
   * Handles a Fetch API request in DynamoDB's protocol: `export default { fetch: (request) => db.fetch(request) }`. Without the
   * option `credentials`, every program has full access, and a request whose `Origin` is neither loopback nor its own gets 403.
   * The response has no `content-length` header.
   */
  async fetch(input: Request | string | URL, init?: RequestInit): Promise<Response> {
    return answerFetch(isCore ? this.endpoint : withStatusRoute(this.endpoint, this), input, init);
  }

  /**
   * Returns an independent copy of this database in memory. It inherits the options, but persists nothing. Its clock starts at
   * this database's time. It has no faults, subscriptions or event handlers.
   */
  async fork(): Promise<Snowglobe> {
    this.shards?.checkMethod('fork');
    return this.openCopy(await (isCore ? plainSnapshot(this.backend) : this.backend.control('database.snapshot', [], forkOf)));
  }

  /** Opens a copy in memory. The owner of a remote database sends a snapshot in its place. */
  private async openCopy(copy: Copy | Uint8Array, isView = false): Promise<Snowglobe> {
    const settings: Settings = {
      ...this.settings,
      storage: 'memory',
      archive: undefined,
      // For its snapshots.
      encryptionKey: currentKey(this.opened, this.settings),
      version: undefined,
      isFork: true,
      replica: undefined,
      onRequest: undefined,
    };
    if ('local' in copy) return new Snowglobe(withSession(copy.local, settings, copy.clock), settings);
    const now = isCore || this.backend.hasCoreOwner ? this.backend.time() : this.cluster.describe().now;
    const opened = await memory.restore(settings, undefined, copy);
    const restored = new Snowglobe({ ...opened, hasRemoteKey: this.opened.hasRemoteKey }, settings);
    if (isView) restored.session.use((engine) => engine.allowSweeps(false, []));
    else await inheritPauses(this.backend, restored.session);
    // A virtual clock with a start time restarts there.
    if (isVirtual(settings.clock)) advanceTo(restored.session, now);
    return restored;
  }

  /**
   * Returns a read-only view of the database at a past second, given as a `Date` or epoch milliseconds. It has the tables that still
   * exist and have point-in-time recovery (PITR), which the option `history` enables for all. TTL deletes nothing in the view. Close
   * it after use.
   *
   * @throws RangeError if the time is in the future, ambiguous, or outside the history of every table
   */
  async at(time: Date | number, options?: TimeOptions): Promise<Snowglobe> {
    if (isCore) throw missingFeature('db.at()');
    this.shards?.checkMethod('at');
    const ms = typeof time === 'number' ? time : time?.getTime?.();
    if (!Number.isFinite(ms)) throw new TypeError(`db.at() expects a Date or epoch milliseconds, not ${String(time)}`);
    const occurrence = occurrenceOf(options ?? {});
    const copy = await this.backend.control('database.at', [ms, { occurrence }], (session) =>
      pastOf(session, ms, session === this.backend, occurrence),
    );
    const past = await this.openCopy(copy, true);
    // A snapshot does not record that it is read-only.
    if (!('local' in copy)) past.session.use((engine) => engine.refuseWrites('this is a point-in-time view'));
    return past;
  }

  /** A copy as {@link fork} makes it, for `snowglobe/testing`, which controls its time and its network. */
  [worldOf](around: Around): Snowglobe {
    return this.forkForTests(around);
  }

  private forkForTests(around: Around, jointClock?: Clock): Snowglobe {
    if (isCore) throw missingFeature('shake()');
    const { session } = this;
    session.runQueue();
    const engine = around(session.use(forkEngine));
    shareStorage(session, engine);
    engine.setNetwork({});
    const settings: Settings = {
      ...this.settings,
      storage: 'memory',
      archive: undefined,
      onRequest: undefined,
      clock: 'virtual',
    };
    const clock = jointClock ?? idleClock(Math.max(session.clock.now(), engine.now()));
    return new Snowglobe(withSession(inMemory(session.module, engine), settings, clock), settings);
  }

  /**
   * Returns the whole database as bytes, for {@link Snowglobe.restore}. If it is encrypted, or a fork or a view of an encrypted one, they
   * are encrypted with its current key.
   *
   * A snapshot has one region's tables, items, streams, tags, policies, settings and schema version. It omits backups, PITR history
   * and its setting, other replicas, named subscriptions, Contributor Insights counts, burst capacity and idempotency tokens.
   *
   * @throws TypeError without an option, if the database's key is a `CryptoKey` that is not extractable; Error if a persistent database
   * has never had a table or a version
   */
  async snapshot(options: SnapshotOptions = {}): Promise<Bytes> {
    this.shards?.checkMethod('snapshot');
    return snapshotBytes(this.opened, this.settings, options);
  }

  /**
   * Returns the bytes of {@link Snowglobe.snapshot} as a stream, so that the database need not fit in memory. This call takes the
   * snapshot, and writes continue. Read the stream to its end or cancel it: until then, the storage retains the data that it needs.
   */
  snapshotStream(options: SnapshotOptions = {}): ReadableStream<Bytes> {
    this.shards?.checkMethod('snapshotStream');
    return snapshotStream(this.opened, this.settings, options);
  }

  /**
   * Creates the tables of a template, given as an object, a string, or the path of a file or of a `cdk.out` directory. It accepts
   * CloudFormation, SAM and CDK templates, serverless.yml, Terraform plans and states, NoSQL Workbench models and saved DescribeTable
   * responses. Existing tables are left unchanged.
   *
   * @throws Error that lists the template's unresolved values; TypeError for invalid options
   */
  async createFrom(template: string | URL | object, options: CreateFromOptions = {}): Promise<TemplateTable[]> {
    expect(isRecord(options), 'options', options, 'an object');
    rejectUnknown('option', options, ['parameters']);
    const { parameters = {} } = options;
    expect(isRecord(parameters), 'parameters', parameters, 'an object with a value for each name');
    const { region, account = '000000000000', clock } = this.settings;
    const wait = async (): Promise<void> => {
      if (isVirtual(clock)) await this.cluster.advance(1_000);
      else await new Promise((resolve) => setTimeout(resolve, 50));
    };
    const call = (name: string, input: unknown): Promise<object> => this.run(name, input);
    const cwd = workingDirectory();
    const { createFrom, resolvedTemplate } = await loadFeature('template');
    const target = { call, wait, enableTtl: (table: string, attribute: string) => enableTtl(this.backend, table, attribute) };
    return createFrom(target, { region, account }, resolvedTemplate(template, cwd), parameters);
  }

  /**
   * Configures auto scaling of a table's or a GSI's provisioned capacity, as Application Auto Scaling does. Returns the resulting
   * settings. Without `read` and `write`, it changes nothing.
   *
   * An on-demand table applies the settings once it is provisioned.
   *
   * @throws TypeError for invalid options; ResourceNotFoundException if there is no such table or index
   */
  async autoscale(options: AutoscaleOptions): Promise<Autoscaling> {
    if (isCore) throw missingFeature('db.autoscale()');
    this.shards?.checkMethod('autoscale');
    const answer = await this.run('UpdateTableReplicaAutoScaling', autoscaleRequest(options));
    return autoscalingOf(answer, options.IndexName);
  }

  /** Returns the stored schema version, or 0 if the database has never been opened with the option `version`. */
  async version(): Promise<number> {
    this.shards?.checkMethod('version');
    return this.backend.control('database.version', [], (session) => session.use(schemaVersion));
  }

  /**
   * Calls `handler` when the database has been closed because another tab, worker or caller upgrades or deletes it. Returns a function that
   * unsubscribes.
   */
  on(event: 'versionchange', handler: VersionChangeHandler): () => void;
  /**
   * Calls `handler` when the storage fails and when it recovers. Returns a function that unsubscribes. Without a handler, failures are
   * logged.
   */
  on(event: 'storage', handler: StorageEventHandler): () => void;
  on(event: 'storage' | 'versionchange', handler: (event: never) => void): () => void {
    if (event === 'versionchange') return this.handle.versionChange.on(handler as VersionChangeHandler);
    return this.opened.events.on(event, handler as StorageEventHandler);
  }

  /**
   * Rotates the key of an encrypted database, without rewriting its data. That includes its other tabs, and the regions that were
   * opened with it. After an interruption, either the old or the new key opens them all.
   *
   * @throws TypeError for an invalid key; Error if the database is not encrypted, or inside an atomic `upgrade`
   */
  async changeKey(key: EncryptionKey): Promise<void> {
    this.shards?.checkMethod('changeKey');
    const checked = checkedKey(key);
    rejectInUpgrade(this.backend, 'changeKey');
    this.backend.check();
    await this.backend.control('database.changeKey', [checked], () => this.opened.changeKey?.(checked));
  }

  /**
   * Reads every stored block, and compares each index with its table. Returns the problems, or an empty array. Requests continue meanwhile.
   *
   * @throws what the storage throws, if it fails to read
   */
  async verify(): Promise<StorageProblem[]> {
    return this.shards?.verify() ?? this.backend.control('database.verify', [], verify);
  }

  /**
   * Reclaims the space of deleted, expired and overwritten items now, while requests continue. It also migrates an earlier storage
   * format. Backups, streams, PITR history, open forks and damaged segments keep the items that they contain.
   *
   * With `dropClosedStreams`, it first drops the records of all disabled streams and deleted tables, including unread ones.
   *
   * @throws if the storage fails a read or a write; Error inside an atomic `upgrade`
   */
  async compact(options: { dropClosedStreams?: boolean } = {}): Promise<void> {
    expect(isRecord(options), 'options', options, 'an object');
    rejectUnknown('option', options, ['dropClosedStreams']);
    const { dropClosedStreams: drops = false } = options;
    expect(typeof drops === 'boolean', 'dropClosedStreams', drops, 'a boolean');
    rejectInUpgrade(this.backend, 'compact');
    if (drops) await this.dropClosedStreams();
    await (this.shards?.compact() ?? this.backend.control('database.compact', [], compact));
  }

  /** A control method of its own, so that an owner of an earlier release rejects it instead of ignoring the option. */
  private dropClosedStreams(): Promise<unknown> {
    return this.shards?.dropClosedStreams() ?? this.backend.control('database.dropClosedStreams', [], dropClosedStreams);
  }

  /** Returns the size of the stored data and the counters of the block cache. They are all 0 for a database in memory. */
  async storageStats(): Promise<StorageStats> {
    return this.shards?.storageStats() ?? this.backend.control('database.storageStats', [], storageStats);
  }

  /**
   * Returns the health of the database: its state, its problems with the recommended actions, and the figures of each shard. A storage or a
   * bucket that does not respond is reported as a problem after 5 seconds, and a shard after 10. In a shared store, the result describes only
   * this instance. Inside a `SnowglobeObject`, call it on `this.db`.
   *
   * @throws DatabaseClosedError
   */
  async status(): Promise<DatabaseStatus> {
    const { backend, opened, settings, streams } = this;
    if (this.closing !== undefined) backend.check();
    return opened.status?.() ?? databaseStatus({ opened, settings, deliveringSince: deliveringSince(streams) });
  }

  /**
   * Resolves when every acknowledged write is persisted. With `durability: 'relaxed'`, await it or `close()` before exiting.
   *
   * @throws Error inside an atomic `upgrade`
   */
  flush(): Promise<void> {
    if (upgradingBackends.has(this.backend)) return failed(inUpgradeError('db.flush()'));
    return this.backend.flush();
  }

  /**
   * Resolves when every acknowledged write can be restored from the archive. If the archive is damaged or has another history,
   * `restart` uploads a new one beside it, and makes that the database's history. The others stay restorable.
   *
   * @throws TypeError without the option `archive`; StorageError if an upload fails, with the reason `taken` for another history;
   * Error inside an atomic `upgrade`
   */
  async flushArchive(options: { restart?: boolean } = {}): Promise<void> {
    if (isCore) throw missingFeature('db.flushArchive()');
    expect(isRecord(options), 'options', options, 'an object');
    rejectUnknown('option', options, ['restart']);
    const { restart = false } = options;
    expect(typeof restart === 'boolean', 'restart', restart, 'a boolean');
    rejectInUpgrade(this.backend, 'flushArchive');
    this.backend.check();
    const flush = async (session: Session): Promise<void> => {
      const shipper = session.persistence?.shipper;
      if (shipper === undefined) throw new TypeError('db.flushArchive() requires the option archive');
      await session.track(shipper.flush({ restart }));
    };
    await (this.shards?.flushArchive?.(restart) ?? this.backend.control('database.flushArchive', [options], flush));
  }

  /**
   * Rejects new requests, completes those in flight, persists the last writes and closes the database. It cancels `verify()` and
   * snapshots, and uploads to an archive for up to 5 seconds. If it rejects, the database is closed nevertheless. It is idempotent.
   * Inside an atomic `upgrade`, it discards the upgrade's writes, and the opening fails.
   */
  close(): Promise<void> {
    if (this.opened.isCloseCancellable) this.closing = undefined;
    this.closing ??= this.shutDown().finally(() => this.handle.onClosed?.());
    return this.closing;
  }

  private async shutDown(): Promise<void> {
    this.streams.close();
    const { versionChange } = this.handle;
    const leave = (): void => {
      for (const server of [...this.servers]) versionChange.notify(() => server.leave(versionChange.event));
    };
    // A client may terminate this worker as soon as it is notified. An upgrade holds its notifications itself.
    const mustFlush = this.settings.durability === 'relaxed' && this.backend.session !== undefined && !versionChange.event;
    if (!mustFlush) leave();
    try {
      await this.backend.drain(typeof this.settings.clock !== 'function');
      this.cluster.close();
      await this.streams.finish();
      await this.opened.close().catch((error) => {
        // A deleted database has no writes to lose.
        if (versionChange.event?.newVersion !== null) throw error;
      });
    } finally {
      if (mustFlush) leave();
    }
  }

  /** Closes the database at the end of the scope of `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Runs an operation by name, in DynamoDB JSON. */
  private run(name: string, input: unknown): Promise<object> {
    return this.json.call(this.json.operation(name), input);
  }

  static {
    defineOperations(Snowglobe.prototype, (database) => database.json);
    Object.setPrototypeOf(Handle.prototype, Snowglobe.prototype);
  }
}
