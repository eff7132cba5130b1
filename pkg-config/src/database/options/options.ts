// The options of a database: types, defaults and validation.

import { unsupportedOption } from '../../base/capabilities.js';
import { expect, isRecord, rejectUnknown } from '../../base/checks.js';
import { type ClockOption, clockStart, isClock, isVirtual } from '../../base/clock.js';
import { binaryBytes } from '../../base/codec/binary.js';
import { isCore } from '../../base/edition.js';
import { missingFeature } from '../../base/missing-feature.js';
import { absolutePath, CWD, workingDirectory } from '../../base/paths.js';
import type { RequestEventHandler } from '../../base/request-event.js';
import { isStorageAdapter, type StorageAdapter } from '../storage/adapter.js';
import { type BucketsOption, isBucket } from '../storage/bucket.js';
import type { EncryptionKey, MasterKey } from '../storage/encryption/encrypted-storage.js';
import type { Host } from './host.js';
import { budgetHost } from './memory-budget.js';

/** The simulated network between replicas. By default it has no latency and no loss. */
export interface NetworkOptions {
  /**
   * The minimum and maximum one-way latency in milliseconds, up to a day; default `[0, 0]`. A get takes one round trip, and a put
   * takes two.
   */
  latencyMs?: [min: number, max: number];
  /** The fraction of messages that are dropped and retransmitted, from 0 (the default) to less than 1. */
  loss?: number;
  /** The fraction of messages that are delivered out of order, from 0 (the default) to 1. */
  reorder?: number;
}

/** Options of the simulated cluster. */
export interface ClusterOptions {
  /** The number of Availability Zones, each with one replica of each partition. It must be 3. */
  zones?: number;
  /** The simulated network between replicas. `db.cluster.setNetwork()` changes it later. */
  network?: NetworkOptions;
  /** Throttles requests that exceed the capacity of a table, an index or a partition, as AWS does. Off by default. */
  throttling?: boolean;
  /**
   * Tables pass through states such as `CREATING` and `UPDATING`, and their updates are rate limited, as on AWS. Off by default.
   */
  transientStates?: boolean;
  /** Intervals and sizes that trigger elections, splits and size limits. */
  thresholds?: ThresholdOptions;
}

/** Intervals and sizes that trigger elections, splits and size limits. */
export interface ThresholdOptions {
  /**
   * The leader's heartbeat interval during a fault, from 10 to 60,000 milliseconds; default 1,500. Failover takes about three
   * intervals, and all other election timeouts scale with it.
   */
  heartbeatMs?: number;
  /** The size in bytes at which a partition splits, at least 10,000; default 10 GB, as on AWS. */
  splitBytes?: number;
  /**
   * Maximum size of an item collection in a table with local secondary indexes, in bytes; default 10 GB, as on AWS. Writes beyond
   * it fail with `ItemCollectionSizeLimitExceededException`.
   */
  collectionBytes?: number;
}

/** The secret, session token and principal of an access key. */
export interface KeySecret {
  /** The secret with which requests are signed. */
  secretAccessKey: string;
  /** The session token that requests with this key must send. */
  sessionToken?: string;
  /**
   * The ARN by which resource policies identify the key's owner, such as `arn:aws:iam::123456789012:user/alice`. Defaults to the
   * root user of the database's account. A principal in another account may do only what a policy allows.
   */
  principal?: string;
}

/** Secrets by access key id. */
export type Credentials = Record<string, string | KeySecret>;

/**
 * Where a database is stored: IndexedDB, OPFS (in a dedicated worker), memory, a directory or a {@link StorageAdapter}. With `followers`,
 * any number of modules, threads and processes share the directory's database.
 */
export type StorageOption =
  'auto' | 'memory' | 'indexeddb' | 'opfs' | { directory: string; followers?: boolean } | StorageAdapter;

/** Continuous backup of all tables to a bucket. */
export interface ArchiveOptions {
  /** The bucket: a directory, or an adapter with `create()`, such as `R2Storage` or `S3Storage`. */
  storage: { directory: string } | StorageAdapter;
  /**
   * The retention period, during which every second stays restorable: from 1 to 3,650 days. The default is 35, or the archive's
   * current period if that is longer.
   */
  days?: number;
  /** The delay before a write is uploaded, in milliseconds, up to a day; default 10,000. */
  intervalMs?: number;
  /**
   * Restores the latest archived state on opening, if the directory has no database of this name, and fails if the archive has
   * none either. A lease keeps a second such server from starting. Off by default. This is a preview: see
   * docs/preview/disposable-server.md.
   */
  restoreIfEmpty?: boolean;
  /**
   * Lets a directory create an empty database although the archive has this incarnation, which stays restorable. The error of such an
   * opening names it. See docs/reference/archive.md#creating-a-database.
   */
  replaces?: string | undefined;
}

export interface ArchiveSettings extends Readonly<Required<Omit<ArchiveOptions, 'days' | 'replaces'>>> {
  readonly replaces?: string;
  /** Undefined if the option omits it, which must not shorten the archive's period. */
  readonly days: number | undefined;
}

/** The default retention period. */
export const ARCHIVE_DAYS = 35;

/** A host that runs the uploads from an alarm, and applies retention itself. */
export interface ArchiveHost {
  readonly objectId: string;
  /** Called before the first upload of each load, and again if it rejects. Without an incarnation, the shard has its own. */
  identity(): Promise<{ source: string; shard: number; incarnation?: string | undefined }>;
  /** The tenant's, if it is known. */
  name(): string | undefined;
  /** Precedes each upload of commits. It rejects with a conflict if they must not continue the incarnation. */
  beforeUpload(): Promise<void>;
  /** @throws StorageError if the caller must not wait for an upload now */
  checkFlush(): void;
  /** Called after each attempt. The host applies retention, for all its shards. */
  afterUpload(): void;
  /** Runs an upload of about so many bytes, once there is memory for it. */
  admit(bytes: number, upload: () => Promise<void>): Promise<void>;
}

/** Progress of opening a database, in bytes. A backfill raises `total`, but `done / total` never decreases. */
export interface Progress {
  /** The bytes processed so far. */
  done: number;
  /** The bytes to process, as far as they are known. */
  total: number;
}

/**
 * Receives progress updates while a database loads and its new indexes are backfilled. With a template, `done / total` reaches 1 only
 * after the upgrade. There are no updates for a new database, or in a tab that waits for another tab's opening.
 */
export type ProgressHandler = (progress: Progress) => void;

/** The options of a database, apart from its schema. Only `storage` is required, outside browsers. */
export interface DatabaseOptions {
  /**
   * Identifies the database within its storage, which can hold several; default `'snowglobe'`. With `{ directory }`, a new name is an error
   * if the directory has other databases.
   */
  name?: string;
  /**
   * Where the data is stored: `'memory'`, `'indexeddb'`, `'opfs'`, `{ directory }`, `{ directory, followers: true }` or an
   * adapter. The default, `'auto'`, is IndexedDB in browsers, and an error elsewhere.
   */
  storage?: StorageOption;
  /**
   * When a write is acknowledged: after it is persisted (`'strict'`, the default) or immediately (`'relaxed'`). With `'relaxed'`,
   * a crash loses the latest writes, normally up to 0.1 seconds of them.
   */
  durability?: 'strict' | 'relaxed';
  /**
   * Opens an existing database without a lock, and writes nothing to its storage. Off by default. Writes fail with
   * `AccessDeniedException`. Beside a writer, it serves the state that it opened, or fails with the reason `taken`. See
   * docs/reference/adapters.md#read-only-databases.
   */
  readOnly?: boolean;
  /**
   * Asks the browser not to evict the site's data, with `navigator.storage.persist()`. Off by default. It has no effect in
   * workers and on other hosts.
   */
  persistentStorage?: boolean;
  /** The region in ARNs; default `'local-1'`. HTTP requests use the region in their signature. */
  region?: string;
  /**
   * The 12-digit id of the account that owns all tables, as used in ARNs. Defaults to the request's access key id if that has 12
   * digits, otherwise to zeros.
   */
  account?: string;
  /**
   * A non-negative integer that seeds all generated IDs and random choices; random by default. The same seed, options and
   * requests produce the same responses.
   */
  seed?: number;
  /**
   * The time source: `'real'` (the default), `'virtual'`, `{ virtual: start }` or a function that returns epoch milliseconds. A
   * virtual clock starts at `virtualEpochMs` or at `start`. It advances with `db.cluster.advance()`, and as far as pending
   * requests need.
   */
  clock?: ClockOption;
  /**
   * Enables point-in-time recovery (PITR) and `db.at()` on every table, for 1 to 35 days. By default, only tables that enable
   * PITR themselves have a history.
   */
  history?: number;
  /**
   * Backs up a database in a directory or a Durable Object continuously to a bucket. `false` turns a former archive off without a
   * warning. See docs/guide/backup.md.
   */
  archive?: ArchiveOptions | false;
  /**
   * Stand-ins for S3 buckets in exports and imports: a map from bucket name to a directory (`{ directory }`) or an object with
   * `get`, `put` and `list`, or a function from name to bucket. There are none by default.
   */
  buckets?: BucketsOption;
  /**
   * Enables encryption at rest: 32 bytes, or a `CryptoKey` for AES-GCM. An unencrypted database is encrypted when it is first
   * opened with a key. With a list, `[current, ...previous]`, any of the keys opens the database, which then rotates to the first.
   */
  encryptionKey?: EncryptionKey | readonly EncryptionKey[];
  /**
   * Access key IDs and their secrets. If any are given, requests must be signed with one of them. See docs/reference/access.md.
   */
  credentials?: Credentials;
  /**
   * The limit of the WebAssembly memory that all databases in a process share, from 64 MB to 4 GB. The default is the host's
   * maximum. Near the limit, writes fail with `ServiceUnavailable`. See docs/reference/limits.md#memory.
   */
  memoryLimitBytes?: number;
  /**
   * The size of a persistent database's block cache. The default is 32 MB, 16 MB on workerd, or an eighth of `memoryLimitBytes`
   * if that is less. `Infinity`, the default with a virtual clock, loads all data on opening.
   *
   * @remarks A persistent database reads its data on demand, so it can exceed memory, and the size of the cache affects only
   * latency. Under memory pressure, the cache shrinks unless its size is `Infinity`.
   *
   * Allow each hot item's size plus 200 bytes, and 2 % of the uncompressed data for block indexes. Scans do not evict hot items.
   * Sustained writes also buffer up to half of `cacheBytes`, at most 16 MB. A cache miss reads about 4 KB from a directory or
   * OPFS, and up to 60 KB elsewhere or with encryption.
   */
  cacheBytes?: number;
  /**
   * Compresses stored data with LZ4, unless it is encrypted. The default is `true`, except in IndexedDB, where Chromium's own
   * compression saves more.
   *
   * @remarks Item sizes, capacity and memory limits count uncompressed bytes. `false` keeps an uncompressed database readable by
   * releases without compression, as during a gradual deployment.
   *
   * With either setting, a database reads both compressed and uncompressed data. Merges compress existing data over time, and
   * never decompress it. To convert a database in either direction, restore a snapshot.
   */
  compression?: boolean;
  /**
   * In a shared store: how many milliseconds an eventually consistent read may lag behind the other instances, or `Infinity`;
   * default 1,000. Live queries and subscriptions poll at this interval.
   */
  staleMs?: number;
  /**
   * How many milliseconds a read or a write of the storage may take. After that, the requests that need it fail, and a `storage` event fires. The
   * default is 30,000; `Infinity` disables the deadline.
   */
  readTimeoutMs?: number;
  /** Called while a persistent database loads, and while the new indexes of `template` are backfilled. */
  onProgress?: ProgressHandler;
  /** Called after each request of this handle's clients, for metrics and traces. It is not awaited, and its errors are only logged. */
  onRequest?: RequestEventHandler | undefined;
  /** Options of the simulated cluster. */
  cluster?: ClusterOptions;
}

/** The options that define a database's schema. */
export interface SchemaOptions<Database> {
  /**
   * The tables, as an object, an array, JSON, YAML or a path, in any format that `db.createFrom()` accepts. Missing tables,
   * global and vector indexes, streams, TTL and PITR are added each time the database is opened. Nothing is changed or removed, but a TTL
   * that has left the template is paused, and another primary key fails the opening. See docs/guide/schema.md.
   */
  template?: string | URL | object;
  /**
   * The version of the application's data: a positive integer. If the stored version is lower, the database is closed in other tabs and
   * upgraded. If it is higher, opening fails with a `StorageError` of the reason `newer`. Once a database has a version, an opening
   * without it runs no TTL, and its template changes no existing table.
   */
  version?: number;
  /**
   * Migrates the data to `version`, once for all tabs, after the template was applied. `fromVersion` is 0 for a new database. It is
   * all or nothing: after an error or a crash, the database has its old version and items. So a write inside it is not durable until the
   * opening has succeeded. Until it has returned, TTL deletes nothing, and the template enables no TTL.
   *
   * @remarks The storage needs room for the old and the new data together. Inside it, `flush()`, `flushArchive()`, `compact()`,
   * `changeKey()`, and creating or deleting a backup in an archive are rejected.
   */
  upgrade?: (db: Database, fromVersion: number) => unknown;
  /**
   * With `false`, each write of `upgrade` is stored at once, and needs no room for a second copy. After an error or a crash those writes
   * stay, lower versions cannot open the database, and `upgrade` runs again from the same version. So its steps must be idempotent.
   * A shared store with `upgrade` requires `false`. The default is `true`.
   */
  atomicUpgrade?: boolean;
}

/** Validated options with all defaults applied. */
export interface Settings {
  readonly host: Host;
  readonly name: string;
  /** The working directory at the opening. `storage` and `archive` are already resolved against it. */
  readonly cwd: string;
  readonly storage: StorageOption;
  /** Set by `storage.followers`. A tool of the command line never becomes the owner, and adopts its options. */
  readonly followers?: true | 'tool';
  readonly durability: 'strict' | 'relaxed';
  readonly readOnly: boolean;
  /** Set by commands that read a directory once: its segments stay readable if a writer deletes them. */
  readonly pinsState?: true;
  readonly region: string;
  readonly account: string | undefined;
  readonly seed: number;
  /** Whether the application has chosen the seed. */
  readonly isSeeded: boolean;
  readonly clock: ClockOption;
  readonly history: number | undefined;
  readonly archive: ArchiveSettings | undefined;
  /** Set by `archive: false`. */
  readonly isArchiveOff?: true;
  /** Set for the opening that a restore from an archive fills. */
  readonly isRestoreTarget?: true;
  /** Only a `SnowglobeObject` sets it. */
  readonly archiveHost?: ArchiveHost;
  readonly buckets: BucketsOption;
  /** The current key. */
  readonly encryptionKey: MasterKey | undefined;
  readonly previousKeys: readonly MasterKey[];
  readonly credentials: Credentials | undefined;
  readonly memoryLimitBytes: number | undefined;
  readonly cacheBytes: number | undefined;
  readonly compression: boolean;
  readonly staleMs: number;
  readonly readTimeoutMs: number;
  /** Returns the engine's option `spread` for one load. Only a `SnowglobeObject` sets it. */
  readonly spread?: () => object;
  /** Whether a damaged block fails the opening of a resident database. */
  readonly needsAllBlocks?: boolean;
  readonly replica?: ReplicaSettings | undefined;
  /** Salvage writes no items, and so may open a replica without its outbox. It also ignores the close record. */
  readonly isSalvage?: boolean;
  readonly onProgress: ProgressHandler | undefined;
  readonly onRequest: RequestEventHandler | undefined;
  readonly cluster: ClusterOptions;
  readonly persistentStorage: boolean;
  readonly template: string | URL | object | undefined;
  readonly version: number | undefined;
  /** Replaces `version` in a `SnowglobeObject`, which loads whatever is stored, because `status()` and `destroy()` need that. */
  readonly objectVersion?: number | undefined;
  /** Set for the result of `fork()` or `at()`. */
  readonly isFork?: boolean;
  readonly upgrade: ((db: object, fromVersion: number) => unknown) | undefined;
  readonly atomicUpgrade: boolean;
  /** Set before the engine is created, from the template. `snowglobe serve` passes its own, and `toolVersion`. */
  declaredTtl?: DeclaredTtl;
  readonly toolVersion?: typeof ANY_VERSION;
}

/** The part of `openReplica()` in opening its database. */
export interface ReplicaSettings {
  readonly user: string;
  readonly optionNames: readonly string[];
  /** Adds `db.sync`, and returns the function that configures each session. */
  extend(db: object): (session: never) => void;
  /** The control method `sync`, for other tabs and connections. */
  serve(db: object): (...args: never[]) => unknown;
  /** Called after the upgrade, before other tabs are served. */
  onOpen(): void;
}

export const OPTION_NAMES = [
  'name',
  'storage',
  'durability',
  'readOnly',
  'region',
  'account',
  'seed',
  'clock',
  'history',
  'archive',
  'buckets',
  'encryptionKey',
  'credentials',
  'memoryLimitBytes',
  'cacheBytes',
  'compression',
  'staleMs',
  'readTimeoutMs',
  'onProgress',
  'onRequest',
  'cluster',
  'persistentStorage',
  'template',
  'version',
  'upgrade',
  'atomicUpgrade',
];
const CLUSTER_OPTION_NAMES = ['zones', 'network', 'throttling', 'transientStates', 'thresholds'];

/** The minimum at which a database with a few tables is usable. */
const MEMORY_BYTES_MIN = 64 * 2 ** 20;
const MEMORY_BYTES_MAX = 2 ** 32;
/** AWS's limit for PITR. */
const HISTORY_DAYS_MAX = 35;

/**
 * Validates options and applies defaults.
 *
 * @throws TypeError with the option's name, its value and what is expected
 */
export function settingsOn(host: Host, options: DatabaseOptions & SchemaOptions<never> = {}, mayBeReadOnly = false): Settings {
  expect(isRecord(options), 'options', options, 'an object');
  const replica: ReplicaSettings | undefined = Reflect.get(options, Symbol.for('snowglobe.replica'));
  rejectUnknown('option', options, [...OPTION_NAMES, ...(replica?.optionNames ?? [])]);
  const { name = 'snowglobe', durability = 'strict', region = 'local-1', clock = 'real', cluster = {} } = options;
  expect(typeof name === 'string' && name !== '', 'name', name, 'a non-empty string');
  expect(durability === 'strict' || durability === 'relaxed', 'durability', durability, "'strict' or 'relaxed'");
  expect(typeof region === 'string' && /^[a-z0-9-]{1,64}$/.test(region), 'region', region, 'a name such as us-east-1');
  const { account } = options;
  const isAccount = account === undefined || (typeof account === 'string' && /^\d{12}$/.test(account));
  expect(isAccount, 'account', account, 'a string of 12 digits');
  const seed = options.seed ?? randomSeed();
  expect(Number.isSafeInteger(seed) && seed >= 0, 'seed', seed, 'an integer from 0 to 2^53 - 1');
  const expectedClock =
    "'real', 'virtual', { virtual: a Date or epoch milliseconds }, or a function that returns epoch milliseconds";
  expect(isClock(clock), 'clock', clock, expectedClock);
  const { history, memoryLimitBytes } = options;
  const isDays = history === undefined || (Number.isInteger(history) && history >= 1 && history <= HISTORY_DAYS_MAX);
  expect(isDays, 'history', history, `an integer number of days from 1 to ${HISTORY_DAYS_MAX}`);
  const isLimit =
    memoryLimitBytes === undefined || (memoryLimitBytes >= MEMORY_BYTES_MIN && memoryLimitBytes <= MEMORY_BYTES_MAX);
  expect(isLimit, 'memoryLimitBytes', memoryLimitBytes, `a number of bytes from ${MEMORY_BYTES_MIN} to ${MEMORY_BYTES_MAX}`);
  const { cacheBytes, staleMs = 1_000, readTimeoutMs = 30_000, onProgress, onRequest } = options;
  const isSize = cacheBytes === undefined || (typeof cacheBytes === 'number' && cacheBytes >= 0);
  expect(isSize, 'cacheBytes', cacheBytes, 'a number of bytes, or Infinity');
  expect(typeof staleMs === 'number' && staleMs >= 0, 'staleMs', staleMs, 'a number of milliseconds, or Infinity');
  const isTimeout = typeof readTimeoutMs === 'number' && readTimeoutMs > 0;
  expect(isTimeout, 'readTimeoutMs', readTimeoutMs, 'a positive number of milliseconds, or Infinity');
  expect(onProgress === undefined || typeof onProgress === 'function', 'onProgress', onProgress, 'a function');
  expect(onRequest === undefined || typeof onRequest === 'function', 'onRequest', onRequest, 'a function');
  checkCluster(cluster);
  const missing = isCore && unsupportedOption('core', options);
  if (missing) throw missingFeature(`the option ${missing}`);
  const cwd: string = Reflect.get(options, CWD) ?? workingDirectory();
  const storage = resolved(storageOf(options.storage), cwd);
  // Chromium compresses whole values of IndexedDB, which saves more than compressing their blocks first.
  const { persistentStorage = false, readOnly = false, compression = storage !== 'indexeddb' && storage !== 'auto' } = options;
  expect(typeof compression === 'boolean', 'compression', compression, 'true or false');
  expect(typeof readOnly === 'boolean', 'readOnly', readOnly, 'true or false');
  expect(mayBeReadOnly || !readOnly, 'readOnly', readOnly, 'false except in Snowglobe.open()');
  expect(typeof persistentStorage === 'boolean', 'persistentStorage', persistentStorage, 'true or false');
  const [encryptionKey, ...previousKeys] = checkedKeys(options.encryptionKey);
  return {
    host,
    cwd,
    name,
    storage,
    ...followersOf(options),
    durability,
    readOnly,
    ...(Symbol.for('snowglobe.pinned') in options && { pinsState: true }),
    region,
    account,
    seed,
    isSeeded: seed === options.seed,
    clock,
    history,
    archive: isCore ? undefined : ownArchiveOf(options, storage, cwd),
    ...(!isCore && options.archive === false && { isArchiveOff: true }),
    buckets: isCore ? {} : bucketsOf(options.buckets),
    encryptionKey,
    previousKeys,
    credentials: isCore ? undefined : credentialsOf(options.credentials),
    memoryLimitBytes,
    cacheBytes,
    compression,
    staleMs,
    readTimeoutMs,
    onProgress,
    onRequest,
    cluster,
    persistentStorage,
    replica,
    ...schemaOf(options),
    ...Reflect.get(options, Symbol.for('snowglobe.schema')),
  };
}

function schemaOf(options: SchemaOptions<never>): Pick<Settings, keyof SchemaOptions<never>> {
  const { template, version, upgrade, atomicUpgrade = true } = options;
  const isTemplate = typeof template === 'string' || (typeof template === 'object' && template !== null);
  const isResolved = isTemplate && !(template instanceof Promise);
  expect(template === undefined || isResolved, 'template', template, 'an object, a JSON or YAML string, or a path');
  expect(version === undefined || (Number.isSafeInteger(version) && version > 0), 'version', version, 'a positive integer');
  expect(upgrade === undefined || typeof upgrade === 'function', 'upgrade', upgrade, 'a function');
  expect(upgrade === undefined || version !== undefined, 'version', version, 'a positive integer if there is an upgrade');
  expect(typeof atomicUpgrade === 'boolean', 'atomicUpgrade', atomicUpgrade, 'true or false');
  return { template, version, upgrade: upgrade as Settings['upgrade'], atomicUpgrade };
}

/** The tables of a template. `attribute` is empty in one without TTL. */
export type DeclaredTtl = readonly { readonly table: string; readonly attribute: string }[];

export const hasSchema = ({ template, version }: Settings): boolean => template !== undefined || version !== undefined;

/** @throws TypeError if there are schema options, which `caller` would ignore */
export function rejectSchema(settings: Settings, caller: string, advice: string): void {
  if (hasSchema(settings)) throw new TypeError(`${caller} does not support template, version and upgrade: ${advice}`);
}

/** The engine option `version` of an opening that has none. Like any version, it pauses sweeps from before the recovery. */
export const NO_VERSION = -1;
/** The version of a handle that runs TTL whichever is stored: `serve --run-ttl`, or a follower of 0.8.0 or earlier. */
export const ANY_VERSION = -2;

/** The options for the engine, with the clock's initial state. Storage is the host's concern. */
export function engineOptions(settings: Settings): object {
  const { name, region, account, seed, history, credentials, memoryLimitBytes, cluster } = settings;
  return {
    name,
    region,
    account,
    seed,
    history,
    // No upgrade would end a pause of the sweeps in a fork or a spread database.
    version:
      settings.isFork || settings.spread
        ? undefined
        : (settings.version ?? settings.objectVersion ?? settings.toolVersion ?? NO_VERSION),
    declaredTtl: settings.declaredTtl && JSON.stringify(settings.declaredTtl),
    credentials: credentials && expandSecrets(credentials),
    memoryLimitBytes,
    budgetHost: budgetHost(settings.host),
    // A virtual or custom clock may never advance, so the engine must not defer work there.
    clock: { ...clockStart(settings.clock), isPaced: settings.clock === 'real' },
    cluster,
    ...(settings.spread && { spread: settings.spread() }),
  };
}

/**
 * The options for an engine that continues an earlier state, from a storage or a snapshot. Its stream records are numbered by date, because
 * counted numbers would repeat after a restore, and in other tenants. Tests keep them, because they are reproducible. So does a spread
 * database, whose splits sample consecutive numbers.
 */
export function restoredEngineOptions(settings: Settings): object {
  const numbersByDate = !settings.isSeeded && !isVirtual(settings.clock) && !settings.isFork && !settings.spread;
  return { ...engineOptions(settings), numbersByDate };
}

const CACHE_BYTES = 32 * 1024 * 1024;

export const memoryLimitOf = ({ memoryLimitBytes, host }: Settings): number =>
  memoryLimitBytes ?? host.memoryBytes ?? MEMORY_BYTES_MAX;

/** The options for an engine that is stored. A virtual clock advances synchronously, so its database cannot wait for blocks by default. */
export function storedEngineOptions(settings: Settings): { cacheBytes: number; compresses: boolean } {
  const { cacheBytes, clock, compression, encryptionKey } = settings;
  // Checkpoints and merges need room beside the cache.
  const usual = isVirtual(clock) ? Number.POSITIVE_INFINITY : Math.min(CACHE_BYTES, memoryLimitOf(settings) / 8);
  return {
    ...restoredEngineOptions(settings),
    cacheBytes: cacheBytes ?? usual,
    compresses: compression && encryptionKey === undefined,
  };
}

/** Expands each secret to a `KeySecret`. */
function expandSecrets(credentials: Credentials): Credentials {
  const entries = Object.entries(credentials);
  return Object.fromEntries(
    entries.map(([id, secret]) => [id, typeof secret === 'string' ? { secretAccessKey: secret } : secret]),
  );
}

const hasFollowersField = (storage: unknown): storage is { directory: string; followers?: boolean } =>
  isRecord(storage) && 'followers' in storage && !isStorageAdapter(storage);

function followersOf(options: DatabaseOptions): Pick<Settings, 'followers'> {
  const { storage, readOnly, durability } = options;
  const { followers = false } = hasFollowersField(storage) ? storage : {};
  expect(typeof followers === 'boolean', 'storage.followers', followers, 'true or false');
  if (!followers || readOnly) return {};
  // One process's exit would lose the acknowledged writes of another.
  expect(durability !== 'relaxed', 'durability', durability, "'strict' with followers");
  return { followers: Symbol.for('snowglobe.tool') in options ? 'tool' : true };
}

function storageOf(storage: StorageOption = 'auto'): StorageOption {
  if (hasFollowersField(storage)) {
    const { followers: _, ...folder } = storage;
    if (isFolder(folder)) return folder;
  }
  const isName = storage === 'auto' || storage === 'memory' || storage === 'indexeddb' || storage === 'opfs';
  const isStore = isName || isFolder(storage) || isStorageAdapter(storage);
  if (!isStore) {
    // A client or a URL of PostgreSQL contains a password.
    const { query, unsafe } = Object(storage);
    const isPostgres = typeof storage === 'string' ? /^postgres/.test(storage) : typeof (query ?? unsafe) === 'function';
    expect(!isPostgres, 'storage', '(hidden)', 'an adapter, such as new PostgresStorage(client)');
  }
  expect(
    isStore,
    'storage',
    storage,
    "'auto', 'memory', 'indexeddb', 'opfs', { directory }, or an object with get, put, delete, list and batch",
  );
  return storage;
}

export const unsupportedArchive = (): TypeError =>
  new TypeError('the option archive is not supported in this storage: it requires a directory or a Durable Object');

/** An adapter is checked when it is opened. */
function ownArchiveOf(
  { archive, readOnly }: DatabaseOptions,
  storage: StorageOption,
  cwd: string,
): ArchiveSettings | undefined {
  if (archive === undefined || archive === false) return undefined;
  const settings = archiveOf(archive, cwd);
  if (typeof storage === 'string') throw unsupportedArchive();
  if (readOnly) throw new TypeError('the option archive is not supported with readOnly');
  return settings;
}

const ARCHIVE_DAYS_MAX = 3_650;

/** @throws TypeError as {@link settingsOn} does */
export function archiveOf(archive: ArchiveOptions, cwd: string): ArchiveSettings {
  // An object in place of an adapter may have credentials.
  const shown = (value: unknown) => (isRecord(value) ? '(hidden)' : value);
  expect(
    isRecord(archive) && !isStorageAdapter(archive),
    'archive',
    shown(archive),
    'an object such as { storage: { directory } }',
  );
  rejectUnknown('archive option', archive, ['storage', 'days', 'intervalMs', 'restoreIfEmpty', 'replaces']);
  const { storage, days, intervalMs = 10_000, restoreIfEmpty = false, replaces } = archive;
  const isTarget = isFolder(storage) || (isStorageAdapter(storage) && typeof storage.create === 'function');
  expect(
    isTarget,
    'archive.storage',
    shown(storage),
    '{ directory }, or an adapter with create(), such as R2Storage or S3Storage',
  );
  const isDays = days === undefined || (Number.isInteger(days) && days >= 1 && days <= ARCHIVE_DAYS_MAX);
  expect(isDays, 'archive.days', days, `an integer from 1 to ${ARCHIVE_DAYS_MAX}`);
  const isInterval = typeof intervalMs === 'number' && intervalMs >= 0 && intervalMs <= DAY_MS;
  expect(isInterval, 'archive.intervalMs', intervalMs, 'a number of milliseconds, at most one day');
  expect(typeof restoreIfEmpty === 'boolean', 'archive.restoreIfEmpty', restoreIfEmpty, 'true or false');
  const isIncarnation = replaces === undefined || (typeof replaces === 'string' && !restoreIfEmpty);
  expect(
    isIncarnation,
    'archive.replaces',
    replaces,
    restoreIfEmpty ? 'omitted with restoreIfEmpty' : 'the ID of an incarnation',
  );
  return { storage: resolved(storage, cwd), days, intervalMs, restoreIfEmpty, ...(replaces && { replaces }) };
}

export function rejectRestoreIfEmpty({ archive }: Settings): void {
  if (archive?.restoreIfEmpty)
    throw new TypeError('archive.restoreIfEmpty is not supported in a Durable Object: call restore()');
  if (archive?.replaces)
    throw new TypeError('archive.replaces is not supported in a Durable Object: call flushArchive({ restart: true })');
}

function bucketsOf(buckets: BucketsOption = {}): BucketsOption {
  if (typeof buckets === 'function') return buckets;
  expect(isRecord(buckets), 'buckets', buckets, 'an object that maps names to buckets, or a function');
  for (const [name, bucket] of Object.entries(buckets)) {
    const expected = '{ directory }, or an object with get, put and list';
    expect(isFolder(bucket) || isBucket(bucket), `buckets.${name}`, bucket, expected);
  }
  return buckets;
}

const resolved = <Storage>(storage: Storage, cwd: string): Storage | { directory: string } =>
  isFolder(storage) ? { directory: absolutePath(storage.directory, cwd) } : storage;

function isFolder(storage: unknown): storage is { directory: string } {
  if (!isRecord(storage) || Object.keys(storage).join() !== 'directory') return false;
  return typeof storage['directory'] === 'string' && storage['directory'] !== '';
}

/** The current key, then the previous ones. Empty without encryption. */
export const masterKeys = ({ encryptionKey, previousKeys }: Settings): MasterKey[] =>
  encryptionKey === undefined ? [] : [encryptionKey, ...previousKeys];

/** @throws TypeError */
export function checkedKeys(option: DatabaseOptions['encryptionKey']): MasterKey[] {
  if (!Array.isArray(option)) return option === undefined ? [] : [checkedKey(option as EncryptionKey)];
  if (option.length === 0) throw new TypeError('encryptionKey is an empty list; it must be [current, ...previous]');
  return Array.from(option, (key, index) => checkedKey(key, `encryptionKey[${index}]`));
}

/** @throws TypeError for an invalid key. The message never contains the key */
export function checkedKey(key: EncryptionKey, name = 'encryptionKey'): MasterKey {
  const bytes = isRecord(key) ? binaryBytes(key) : undefined;
  const invalid = bytes === undefined ? describeInvalidKey(key) : bytes.length !== 32 && `${bytes.length} bytes`;
  if (invalid) throw new TypeError(`${name} is ${invalid}; it must be 32 bytes, or a CryptoKey for AES-GCM`);
  // The caller may erase its key, and a Buffer's `slice()` makes no copy.
  return bytes ? new Uint8Array(bytes) : (key as CryptoKey);
}

/** Describes an unusable key; false if it is usable. */
function describeInvalidKey(key: unknown): string | false {
  if (key === undefined || key === null) return String(key);
  if (key instanceof Promise) return 'a promise';
  const { algorithm, usages = [] } = key as Partial<CryptoKey>;
  if (algorithm === undefined) return typeof key === 'string' ? 'a string' : `of type ${typeof key}`;
  if (algorithm.name !== 'AES-GCM') return `a CryptoKey for ${algorithm.name}`;
  // Without both usages, the data could not be read back.
  const missing = (['encrypt', 'decrypt'] as const).find((usage) => !usages.includes(usage));
  return missing !== undefined && `a CryptoKey without the '${missing}' usage`;
}

function credentialsOf(credentials: Credentials | undefined): Credentials | undefined {
  if (credentials === undefined) return undefined;
  const expected = 'a map from access key ID to secret access key, such as { AKIAEXAMPLE: secret }';
  expect(isRecord(credentials), 'credentials', '(hidden)', expected);
  const ids = Object.keys(credentials);
  // The AWS SDK's credentials object would otherwise pass as two keys named after its fields.
  expect(ids.length > 0 && !ids.includes('secretAccessKey'), 'credentials', '(hidden)', expected);
  for (const secret of Object.values(credentials)) checkSecret(secret);
  return credentials;
}

function checkSecret(secret: string | KeySecret): void {
  const key: Partial<KeySecret> = typeof secret === 'string' ? { secretAccessKey: secret } : secret;
  expect(isRecord(key), 'a secret in credentials', '(hidden)', 'a string or an object');
  const { secretAccessKey, sessionToken, principal, ...others } = key;
  rejectUnknown('credentials field', others, ['secretAccessKey', 'sessionToken', 'principal']);
  const isString = typeof secretAccessKey === 'string' && secretAccessKey !== '';
  expect(isString, 'credentials.secretAccessKey', '(hidden)', 'a non-empty string');
  const isToken = sessionToken === undefined || (typeof sessionToken === 'string' && sessionToken !== '');
  expect(isToken, 'credentials.sessionToken', '(hidden)', 'a non-empty string');
  const isArn =
    principal === undefined || (typeof principal === 'string' && /^arn:[\w-]+:(?:iam|sts)::\d{12}:.+$/.test(principal));
  expect(isArn, 'credentials.principal', principal, 'an ARN such as arn:aws:iam::123456789012:user/alice');
}

function checkCluster(cluster: ClusterOptions): void {
  expect(isRecord(cluster), 'cluster', cluster, 'an object');
  rejectUnknown('cluster option', cluster, CLUSTER_OPTION_NAMES);
  const { zones, network, throttling, transientStates, thresholds } = cluster;
  expect(
    zones === undefined || zones === 3,
    'cluster.zones',
    zones,
    '3: every partition has one replica in each of three zones',
  );
  expect(throttling === undefined || typeof throttling === 'boolean', 'cluster.throttling', throttling, 'true or false');
  expect(
    transientStates === undefined || typeof transientStates === 'boolean',
    'cluster.transientStates',
    transientStates,
    'true or false',
  );
  if (thresholds !== undefined) checkThresholds(thresholds);
  if (network !== undefined && !isCore) checkNetwork(network);
}

/** The minimum is a few turns of a busy event loop. */
const HEARTBEAT_MS_MIN = 10;
const HEARTBEAT_MS_MAX = 60_000;
/** A partition must hold at least a few items. */
const SPLIT_BYTES_MIN = 10_000;

function checkThresholds(thresholds: ThresholdOptions): void {
  expect(isRecord(thresholds), 'cluster.thresholds', thresholds, 'an object');
  rejectUnknown('cluster.thresholds option', thresholds, ['heartbeatMs', 'splitBytes', 'collectionBytes']);
  const { heartbeatMs, splitBytes, collectionBytes } = thresholds;
  const isInterval = typeof heartbeatMs === 'number' && heartbeatMs >= HEARTBEAT_MS_MIN && heartbeatMs <= HEARTBEAT_MS_MAX;
  const expected = `a number of milliseconds from ${HEARTBEAT_MS_MIN} to ${HEARTBEAT_MS_MAX}`;
  expect(heartbeatMs === undefined || isInterval, 'cluster.thresholds.heartbeatMs', heartbeatMs, expected);
  for (const [name, bytes, min] of [
    ['splitBytes', splitBytes, SPLIT_BYTES_MIN],
    ['collectionBytes', collectionBytes, 1],
  ] as const) {
    const isSize = typeof bytes === 'number' && bytes >= min && bytes <= Number.MAX_SAFE_INTEGER;
    expect(bytes === undefined || isSize, `cluster.thresholds.${name}`, bytes, `a number of bytes, at least ${min}`);
  }
}

/** @throws TypeError as {@link settingsOn} does */
export function checkNetwork(network: NetworkOptions): void {
  expect(isRecord(network), 'cluster.network', network, 'an object');
  rejectUnknown('cluster.network option', network, ['latencyMs', 'loss', 'reorder']);
  const { latencyMs, loss, reorder } = network;
  const isRange =
    latencyMs === undefined ||
    (Array.isArray(latencyMs) &&
      latencyMs.length === 2 &&
      latencyMs.every((ms) => typeof ms === 'number') &&
      latencyMs[0] >= 0 &&
      latencyMs[1] >= latencyMs[0] &&
      latencyMs[1] <= DAY_MS);
  expect(isRange, 'cluster.network.latencyMs', latencyMs, '[min, max] in milliseconds, at most one day');
  expect(isFraction(loss) && loss !== 1, 'cluster.network.loss', loss, 'a fraction from 0 to less than 1');
  expect(isFraction(reorder), 'cluster.network.reorder', reorder, 'a fraction from 0 to 1');
}

/** The maximum latency of a message. */
const DAY_MS = 86_400_000;

function isFraction(value: unknown): boolean {
  return value === undefined || (typeof value === 'number' && value >= 0 && value <= 1);
}

/**
 * Makes databases without a seed differ. Nothing derived from the seed is secret, and `crypto` would add 4 ms to Node's start-up because
 * it loads the streams module.
 */
function randomSeed(): number {
  return Math.floor(Math.random() * 2 ** 32);
}
