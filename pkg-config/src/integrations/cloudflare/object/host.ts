// Hosts a database in a Durable Object: it connects the database with the object's RPC method, alarm, stream handler and sockets.

import { settingsOf } from '../../../api/settings.js';
import { Snowglobe } from '../../../api/snowglobe.js';
import { expect, isRecord } from '../../../base/checks.js';
import { isVirtual, makeClock } from '../../../base/clock.js';
import { DatabaseClosedError } from '../../../base/errors.js';
import { failureOf } from '../../../base/serialized-error.js';
import type { DocumentClient } from '../../../database/client/document-client.js';
import { isReady } from '../../../database/client/readiness.js';
import type { Backend, ResponseReader } from '../../../database/engine/backend.js';
import { blockingJob } from '../../../database/engine/restore-state.js';
import { schemaPolicy } from '../../../database/engine/schema-policy.js';
import { schemaState } from '../../../database/engine/schema-version.js';
import { Session } from '../../../database/engine/session.js';
import {
  type DatabaseOptions,
  rejectRestoreIfEmpty,
  type SchemaOptions,
  type Settings,
} from '../../../database/options/options.js';
import type { StoredDatabase } from '../../../database/owner/local-database.js';
import { rejectLostTables } from '../../../database/owner/lost-root.js';
import type { StorageAdapter } from '../../../database/storage/adapter.js';
import type { StreamHandler, SubscribeOptions } from '../../../database/streams/streams.js';
import { adoptRestoredTtl, storePauses } from '../../../database/template/ttl.js';
import { objectDatabase } from '../../../deployments/object.js';
import { DurableObjectStorage } from '../../../hosts/durable-object/durable-object.js';
import { SMALL_REQUEST_BYTES } from '../../../hosts/durable-object/in-flight.js';
import type { ObjectDatabase } from '../../../hosts/durable-object/object-database.js';
import { valueTableOf } from '../../../hosts/durable-object/value-table.js';
import { batchResponse, isBatch, parseBatch } from '../batch-frames.js';
import type { ObjectId, ObjectState } from '../platform.js';
import {
  failureFrame,
  goneFrame,
  isOpaque,
  malformed,
  type ParsedRequest,
  parseRequest,
  READY,
  STORED_BYTES,
  successFrame,
  withUnits,
} from '../protocol.js';
import { hintParser, ROOT, requestsUnits } from '../shard-map.js';
import { SharedAlarm } from './alarm.js';
import { APPLICATION_KEY } from './alarm-record.js';
import { AlarmWaker } from './alarm-waker.js';
import { type DestroyOptions, ObjectArchive } from './archive/object-archive.js';
import { CLOSED, closeEndpoint, isClosedTo } from './closed-endpoint.js';
import { isInTransaction, upgradeGates } from './critical-sections.js';
import { checkLayout } from './layout.js';
import { DELETED, LiveSockets } from './live-sockets.js';
import { LongLoad } from './long-load.js';
import { Maintenance } from './maintenance.js';
import { ExpiryTrigger } from './migration/expiry-trigger.js';
import { Migration } from './migration/migration.js';
import type { Initiator } from './migration/retries.js';
import { ObjectSync, type SyncOptions } from './object-sync.js';
import { RequestQueue } from './request-queue.js';
import { isOutage, isServerError, type PolicySource, Schema } from './schema.js';
import type { ServiceHost } from './service.js';
import { Services } from './services.js';
import { allShards } from './spread/all-shards.js';
import { checkSpread, conflictOf } from './spread/options.js';
import { encodeJson } from './spread/peers.js';
import { Spread } from './spread/spread.js';
import { statusFromObject } from './status-service.js';
import { storedBytesOf } from './stored-bytes.js';
import { StreamTrigger } from './stream-trigger.js';
import { TemplateGuard } from './template-guard.js';
import { TemplateUpgrade } from './template-upgrade.js';

/** The options of `Snowglobe.open()`, without those that the object determines. */
export type ObjectOptions = Omit<DatabaseOptions, 'storage' | 'durability'> & Omit<SchemaOptions<Snowglobe>, 'template'>;

/** The members of the application's class. */
export interface Application {
  readonly options: ObjectOptions;
  /** Calls `options()` again. A new shard passes the id of its root. */
  readonly newOptions?: (rootId?: ObjectId) => ObjectOptions | Promise<ObjectOptions>;
  readonly template: string | object | undefined;
  readonly onStream: StreamHandler | undefined;
  readonly stream: SubscribeOptions;
  readonly syncOptions?: (() => SyncOptions | Promise<SyncOptions>) | undefined;
  /** Whether the object is about to become a shard, and cannot look up its tenant yet. */
  readonly awaitsRoot?: boolean;
  /** `static spread`, and the object's bindings. */
  readonly spread?: unknown;
  readonly env?: unknown;
  /** `static storageLayout`. */
  readonly storageLayout?: unknown;
  /** The alarm, if the application can use it before the host exists. */
  readonly alarm?: SharedAlarm;
  /** Resolves when the object is initialised, and `onStream` may be called. */
  readonly initialised: Promise<unknown>;
}

/** The parts that are replaced if the engine fails or the application closes `db`. */
export interface Instance {
  readonly database: ObjectDatabase;
  readonly db: Snowglobe;
  readonly doc: DocumentClient;
  readonly sockets: LiveSockets;
  /** Set with the option `version`. */
  readonly migration: Migration | undefined;
}

/** The waits before a template is applied again: if the storage or the memory had no room for it, and after another storage error. */
const TEMPLATE_RETRY_MS = { full: 10 * 60_000, outage: 5_000 };

/** During a deployment, the root may serve replicas before another shard has registered this subscription. */
const SYNC_STREAM = { name: 'snowglobe:sync', startingPosition: 'TRIM_HORIZON', batchSize: 1_000 } as const;

const frames: ResponseReader<Uint8Array> = {
  read: ({ window, address, length }) => successFrame(window.current().subarray(address, address + length)),
};

const batchedFrames: ResponseReader<Uint8Array> = { ...frames, isBatched: true };

const NOT_SPREAD = { name: 'UnknownOperationException', status: 400, message: 'The class of this object has no static spread' };

/** @throws TypeError for invalid options */
function objectSettings(options: ObjectOptions, objectStorage: DurableObjectStorage): Settings {
  expect(isRecord(options), 'The result of options()', options, 'an object');
  const { storage, durability } = options as DatabaseOptions;
  expect(storage === undefined, 'storage', storage, "omitted: the database uses the object's storage");
  expect((durability ?? 'strict') === 'strict', 'durability', durability, "'strict' in a SnowglobeObject");
  const settings = settingsOf({ ...options, storage: objectStorage });
  if (settings.template !== undefined) throw new TypeError('options() does not support template: use static template');
  rejectRestoreIfEmpty(settings);
  return { ...settings, objectVersion: settings.version, version: undefined, upgrade: undefined };
}

/** With the default name, the application's alarm has the database's prefix. */
const hasDatabase = async ({ storage }: ObjectState, { name }: Settings): Promise<boolean> =>
  [...(await storage.list({ prefix: `${name}/`, limit: 2 })).keys()].some((key) => key !== APPLICATION_KEY);

/** The error for an option that keeps an existing database from splitting. It must stay online, whereas a new one is rejected. */
async function toleratedConflict(ctx: ObjectState, { spread, options }: Application): Promise<TypeError | undefined> {
  if (spread === undefined) return undefined;
  const settings = objectSettings(options, new DurableObjectStorage(ctx.storage));
  const conflict = conflictOf(settings);
  return conflict !== undefined && (await hasDatabase(ctx, settings)) ? conflict : undefined;
}

export class ObjectHost {
  readonly alarm: SharedAlarm;
  readonly spread: Spread | undefined;
  sync: ObjectSync | undefined;
  readonly #ctx: ObjectState;
  readonly #storage: DurableObjectStorage;
  readonly #settings: Settings;
  readonly #versioning: Pick<ObjectOptions, 'version' | 'upgrade'>;
  readonly #longLoad: LongLoad;
  readonly #maintenance: Maintenance;
  /** Set with the option `version`. */
  readonly #expiryTrigger: ExpiryTrigger | undefined;
  readonly #waker: AlarmWaker;
  readonly #triggers: readonly StreamTrigger[];
  readonly #archive: ObjectArchive;
  readonly #services: Services;
  readonly #serviceHost: ServiceHost;
  #template: Application['template'];
  readonly #guard = new TemplateGuard();
  readonly #parseHint = hintParser();
  readonly #queue: RequestQueue;
  readonly #newKey: () => Promise<Settings['encryptionKey']>;
  /** Set for one load after the template could not be stored. */
  #templateRetryMs: number | undefined;
  /** The part of the template that the last load has not applied. */
  #upgrade: TemplateUpgrade | undefined;
  /** The storage of the last load. */
  #guarded: StorageAdapter | undefined;
  #instance: Instance | undefined;
  #hasStarted = false;
  /** Set until {@link #checkEmpty} succeeds. If the storage fails at the start or in a deletion, each event repeats it. */
  #mayBeEmpty = true;
  /** Why the first load has failed. */
  #loadError: unknown;
  /** It stays `'destroyed'` until a request begins to create a new database. */
  #state: 'loading' | 'loaded' | 'destroyed' = 'loading';

  /** Resolves even if the database cannot be loaded: each request tries again. @throws TypeError for invalid options */
  static async start(ctx: ObjectState, application: Application): Promise<ObjectHost> {
    const conflict = await toleratedConflict(ctx, application);
    const members = conflict === undefined ? application : { ...application, spread: undefined };
    const host = new ObjectHost(ctx, members);
    if (!application.awaitsRoot) await host.#configureSync(application, host.#settings);
    const loaded = host.#loadFirst().catch((error) => {
      host.#loadError = error;
      console.error('snowglobe: the database could not be loaded', error);
    });
    await Promise.race([loaded, host.#longLoad.paused.promise]);
    if (conflict !== undefined) {
      if (host.#lacksSpread) throw conflict;
      console.warn(`snowglobe: this database stays in one object, because ${conflict.message}`);
    }
    host.#hasStarted = true;
    return host;
  }

  /** Whether the database has split, and is opened without `spread`. */
  get #lacksSpread(): boolean {
    return (this.#loadError as Error | undefined)?.name === 'SpreadRequiredError';
  }

  async #loadFirst(): Promise<void> {
    await this.#checkEmpty();
    if (this.#state !== 'destroyed') await this.#whenLoaded(() => {});
  }

  /** An empty object of a spread class may be a future or a deleted shard. Only a request tells whether it is to be a new database. */
  async #checkEmpty(): Promise<void> {
    const wasDestroyed = this.#settings.archive !== undefined && (await this.#archive.disposal.load());
    const isEmpty = (this.spread !== undefined || wasDestroyed) && !(await hasDatabase(this.#ctx, this.#settings));
    // After a concurrent check, a load may have begun.
    if (isEmpty && this.#mayBeEmpty) this.#state = 'destroyed';
    this.#mayBeEmpty = false;
  }

  private constructor(ctx: ObjectState, application: Application) {
    const { options, template, onStream, stream, initialised } = application;
    const spread = application.spread === undefined ? undefined : checkSpread(application.spread, application.env, ctx.id);
    this.#ctx = ctx;
    this.#storage = new DurableObjectStorage(ctx.storage);
    this.alarm = application.alarm ?? new SharedAlarm(ctx.storage);
    this.alarm.attach({
      nextTime: () => this.#nextTime(),
      run: (until, interrupted) => this.#work(until, interrupted),
      hasDatabase: () => this.#state !== 'destroyed' && !this.#mayBeEmpty,
    });
    this.#queue = new RequestQueue(this.alarm.pauses);
    this.#longLoad = new LongLoad(ctx.storage, this.alarm, () => this.#whenLoaded(() => {}));
    const waker = new AlarmWaker(this.alarm, () => this.#state === 'destroyed');
    this.#waker = waker;
    const settingsFrom = (given: ObjectOptions): Settings => {
      const checked = objectSettings(given, this.#storage);
      // A simulation must not depend on the isolate in which it wakes. A shard has state outside its engine.
      const mayKeep = (given.seed ?? given.cluster ?? spread) === undefined && checked.clock === 'real';
      const keepsEngineFor = mayKeep ? String(ctx.id) : undefined;
      const host = { ...checked.host, jobs: waker.jobs, endSlice: () => this.#longLoad.endSlice(), keepsEngineFor };
      const settings = { ...checked, host };
      if (spread === undefined) return settings;
      const conflict = conflictOf(settings);
      if (conflict !== undefined) throw conflict;
      return { ...settings, spread: () => ({ ...spread.engineOption(), hasArchive: settings.archive !== undefined }) };
    };
    this.#settings = settingsFrom(options);
    this.#versioning = options;
    const layout = checkLayout(application.storageLayout);
    valueTableOf(ctx.storage).isDefaultFor = (name) =>
      name === this.#settings.name && layout === 'table' && this.spread?.inheritedLayout !== 'key-value';
    this.#template = template;
    this.#newKey = async () =>
      settingsOf({ ...((await application.newOptions?.()) ?? options), storage: this.#storage }).encryptionKey;
    this.#maintenance = new Maintenance(waker, isVirtual(this.#settings.clock));
    const trigger =
      onStream &&
      new StreamTrigger(ctx.storage, waker, onStream, stream, initialised, {
        skipsRecord: (record, feed) => this.sync?.owns(record, feed) === true,
      });
    // The filters and failures of `onStream()` must not affect replicas. Nor does the order of keys matter, so a split needs no handover.
    const syncStream: SubscribeOptions = {
      ...SYNC_STREAM,
      onGap: (gap) => initialised.then(() => this.sync!.server.onGap(gap)),
    };
    const syncTrigger =
      application.syncOptions &&
      new StreamTrigger(ctx.storage, waker, (event) => this.sync!.server.onStream(event), syncStream, initialised, {
        retriesKey: 'snowglobe/sync-retries',
        functionName: SYNC_STREAM.name,
        skipsTable: (table) => !this.sync?.tables.includes(table),
      });
    this.#triggers = [trigger, syncTrigger].filter((one) => one !== undefined);
    if (options.version !== undefined) {
      const admit = (initiator: Initiator) =>
        this.#state === 'destroyed' ? undefined : this.#instance && this.instance.migration?.admit(initiator);
      upgradeGates.set(ctx.storage, () => admit('request'));
      for (const one of this.#triggers) {
        one.admit = () => admit('background');
        one.isSuspended = () => this.#instance?.migration?.isPrivate === true;
        one.restartTime = () => this.#instance?.migration?.backgroundTime ?? 0;
      }
      this.#expiryTrigger = new ExpiryTrigger(waker);
    }
    const serviceHost: ServiceHost = {
      ctx,
      alarm: this.alarm,
      waker,
      settings: this.#settings,
      layout,
      instance: () => this.instance,
      isEmpty: () => this.#state === 'destroyed',
      loaded: (use) => this.#loaded(use),
      templateGuard: this.#guard,
      reapplyTemplate: (session, change) => {
        void this.#instance?.migration?.forgetFailures();
        return this.#reapplyTemplate(session, change);
      },
      identity: () => this.spread?.identity,
      isRoot: () => this.spread?.isRoot ?? true,
      syncStream: () => this.sync && { name: SYNC_STREAM.name, tables: this.sync.tables },
      shardNumbers: async () => this.spread?.shardNumbers() ?? [ROOT],
      callShard: (shard, operation, body) =>
        this.spread?.callPeer(shard, operation, body) ?? this.#services.shardOperations.get(operation)!(body),
    };
    this.#archive = new ObjectArchive(serviceHost);
    Object.assign(this.#settings, { archiveHost: this.#archive.uploads });
    this.#services = new Services(serviceHost, this.#archive);
    this.#serviceHost = serviceHost;
    this.spread =
      spread &&
      new Spread(spread.namespace, {
        ...serviceHost,
        archive: this.#archive,
        shardOperations: this.#services.shardOperations,
        template: () => this.#template,
        trigger,
        initialised,
        hasStarted: () => this.#hasStarted,
        erase: () => this.#eraseAll(),
        settingsFor: async (root) => {
          const settings = settingsFrom((await application.newOptions?.(spread.namespace.idFromString(root))) ?? options);
          await this.#configureSync(application, settings);
          return settings;
        },
        restart: (settings, store) => this.#erase(() => this.#replaceDatabase(settings).then(store)),
      });
  }

  async #configureSync({ syncOptions, template }: Application, settings: Settings): Promise<void> {
    if (syncOptions === undefined) return;
    const feeds = () =>
      this.#loaded(async (session) => {
        await this.#upgrade?.run();
        return session.feeds();
      });
    const host = { ...this.#serviceHost, template, isSpread: this.spread !== undefined, feeds };
    this.sync = await ObjectSync.create(host, settings, await syncOptions());
    this.#template = this.sync.template;
  }

  get instance(): Instance {
    if (this.#instance?.database.backend.isOpen !== true) this.#instance = this.#open();
    return this.#instance;
  }

  #open(): Instance {
    if (this.#state === 'loaded') this.#state = 'loading';
    for (const trigger of this.#triggers) trigger.stop();
    this.#instance?.sockets.closeAll({ name: 'ServiceUnavailable', status: 503, message: 'The database is restarting' });
    // `db.changeKey()` may have replaced the key.
    const settings = this.#instance?.database.settings ?? this.#settings;
    const database = objectDatabase(this.#storage, settings, (loaded, storage) => this.#prepare(loaded, storage));
    // `options()` may depend on values that `destroy()` has deleted, such as the version of the key.
    database.beforeLoad = async () => {
      if (this.#mayBeEmpty) await this.#checkEmpty();
      this.spread?.beforeLoad();
      if (this.#state === 'destroyed') database.settings = { ...database.settings, encryptionKey: await this.#newKey() };
      this.#waker.isPaused = true;
    };
    const { backend } = database;
    const { clock } = backend;
    clock.onIdleDeadline = (deadline) => this.#state === 'loaded' && this.#maintenance.schedule(deadline - clock.now());
    const migration = this.#migrationOf(database);
    backend.hold = (request, resume, isLive, fail) =>
      migration?.hold(request, resume, fail) ??
      this.#guard.hold(backend.session, request, fail) ??
      this.#upgrade?.hold(request, resume, isLive);
    if (this.spread !== undefined) backend.admit = () => this.#rejectionInTransaction(backend);
    backend.holdControl = migration?.holdControl.bind(migration);
    // A backfill cannot finish without checkpoints.
    database.events.listen(({ state }) => state !== 'saved' && this.#upgrade?.postpone());
    database.onLoad = async (session, isUnchanged) => {
      adoptRestoredTtl(session);
      const versioned = migration?.attach(session, isUnchanged);
      this.#expiryTrigger?.attach(session, migration!, versioned!);
      if (this.spread === undefined) this.#upgrade?.attach(session);
      else this.spread.attach(session);
      for (const trigger of this.#triggers) trigger.attach(backend, session);
      const caughtUp = this.#maintenance.catchUp(session);
      this.#waker.resume();
      const attached = this.#services.attach(session);
      this.#state = 'loaded';
      await Promise.all([caughtUp, attached, versioned]);
    };
    const db: Snowglobe = Reflect.construct(Snowglobe, [
      Object.assign(database, { status: () => statusFromObject(this.#serviceHost) }),
      this.#settings,
      this.spread && { ...allShards(this.spread, backend), flushArchive: (restart: boolean) => this.#archive.flush(restart) },
    ]);
    closeEndpoint(db, this.#settings);
    const sockets = new LiveSockets(this.#ctx, backend, this.spread?.live);
    return { database, db, doc: db.documentClient(), sockets, migration };
  }

  /** A rollback cannot reach the other shards, which would reject this one from then on. */
  #rejectionInTransaction(backend: Backend): Error | undefined {
    if (!isInTransaction(this.#ctx.storage)) return undefined;
    const message =
      'A database with static spread cannot be used inside a transaction of ctx.storage. Move the request out of it, or use transactWrite()';
    return backend.serviceError('ValidationException', 400, message);
  }

  #migrationOf(database: ObjectDatabase): Migration | undefined {
    const { version, upgrade } = this.#versioning;
    if (version === undefined) return undefined;
    const open = (backend: Backend): Snowglobe =>
      Reflect.construct(Snowglobe, [
        {
          backend,
          events: database.events,
          status: () => statusFromObject(this.#serviceHost),
          changeKey: database.changeKey.bind(database),
          close: async () => {},
        },
        this.#settings,
      ]);
    return new Migration({
      storage: this.#ctx.storage,
      database,
      version,
      upgrade: upgrade as Settings['upgrade'],
      open,
      applyTemplate: async (session, policyOf) => {
        // Two applications at once would conflict.
        await this.#upgrade?.run();
        session.check();
        await this.#reapplyTemplate(session, async () => {}, policyOf);
      },
      checkKeys: (session) => this.#guard.checkKeys(session),
      markTemplate: async () => this.#upgrade?.markCommitted(),
      sweep: (session) => storePauses(session).then(() => this.#maintenance.catchUp(session)),
      onComplete: () => {
        for (const trigger of this.#triggers) trigger.restart(database.backend);
      },
    });
  }

  /** Runs on each engine before any request. Returns false if the engine has to be loaded again. */
  async #prepare({ engine, module, persistence }: StoredDatabase, storage: StorageAdapter): Promise<boolean> {
    const settings = this.#settings;
    // After a loss, an earlier release may have begun a new journal. A shard's tables are created elsewhere.
    const isShard = (): boolean => engine.shardIdentity() !== undefined;
    const isNew = !engine.hasHadTables() && !isShard();
    if (isNew) await rejectLostTables(storage, settings.name);
    await this.#guard.prepare(engine, settings, this.#template);
    // After an eviction of the engine, the template must not recreate what a running `upgrade` has deleted.
    const isApplied = this.#instance?.migration?.isInUpgrade === true && this.#upgrade?.isFinished !== false;
    const template = blockingJob(engine) === undefined && !isApplied ? this.#template : undefined;
    this.#guarded = storage;
    const retryMs = this.#templateRetryMs;
    const mayApply = retryMs === undefined;
    this.#templateRetryMs = undefined;
    this.#upgrade?.job.close();
    this.#upgrade = undefined;
    this.#state = 'loading';
    await this.alarm.refresh();
    this.#waker.isPaused = false;
    const clock = makeClock(settings.clock, engine.now());
    clock.onIdleDeadline = () => {};
    // The lease reports traps.
    const session = new Session(
      engine,
      { ...module, traps: undefined },
      clock,
      { seed: settings.seed, sequence: 0 },
      persistence,
    );
    try {
      const schema = template === undefined ? undefined : await Schema.ifChanged(storage, settings, template, this.#policyOf);
      this.#upgrade = await this.spread?.prepare(session, schema, mayApply);
      for (const trigger of this.#triggers) await trigger.prepare(session);
      // An upgrade may begin a backfill or enable TTL. Until here, deadlines are provisional: `catchUp()` follows.
      clock.onIdleDeadline = (deadline) => this.#maintenance.schedule(deadline - clock.now());
      if (schema === undefined || this.#upgrade !== undefined || (mayApply && (await schema.apply(session)))) return true;
      this.#upgrade = new TemplateUpgrade(schema, this.#waker);
      if (!mayApply) this.#upgrade.postpone(retryMs);
      return true;
    } catch (error) {
      if (template === undefined || !mayApply || !isServerError(error)) throw error;
      // It has nothing to read, and would report its tables as missing. The next request retries.
      if (isNew && isOutage(error)) throw error;
      // A full object must stay readable.
      console.error('snowglobe: the template could not be applied, and will be retried', error);
      this.#templateRetryMs = isOutage(error) ? TEMPLATE_RETRY_MS.outage : TEMPLATE_RETRY_MS.full;
      return false;
    } finally {
      await session.handOver();
    }
  }

  /** For the applications of the template outside an attempt of the upgrade. */
  readonly #policyOf: PolicySource = (session) => {
    const { version, upgrade } = this.#versioning;
    return schemaPolicy(session.use(schemaState), { version, awaitsUpgrade: upgrade !== undefined });
  };

  async #reapplyTemplate(session: Session, change: () => Promise<void>, policyOf = this.#policyOf): Promise<void> {
    if (this.#template === undefined) return change();
    const schema = await Schema.reset(this.#guarded!, this.#settings, this.#template, policyOf);
    // The first attempt reports an invalid template.
    await schema.read().catch(() => {});
    await change().finally(() => {
      this.#guard.doubt();
      if (!session.isOpen || session.use(blockingJob) !== undefined) return;
      this.#upgrade?.job.close();
      this.#upgrade = new TemplateUpgrade(schema, this.#waker);
      this.#upgrade.attach(session);
      return this.#upgrade.run();
    });
  }

  #whenLoaded(work: (session: Session) => void): Promise<void> {
    const { database } = this.instance;
    return database.whenReady(() => work(database.backend.session!));
  }

  async #loaded<Result>(use: (session: Session) => Result): Promise<Awaited<Result>> {
    const { database } = this.instance;
    if (database.isReady()) return await use(database.backend.session!);
    let result!: Promise<Result>;
    await this.#whenLoaded((session) => {
      result = (async () => use(session))();
      result.catch(() => {});
    });
    return await result;
  }

  /** Executes the frame of an RPC request. It never rejects. */
  execute(frame: unknown, hint?: unknown): Promise<Uint8Array | ReadableStream> {
    if (isBatch(frame)) return this.#executeBatch(frame, hint);
    const request = parseRequest(frame, this.#parseHint(hint));
    if ('status' in request) return Promise.resolve(failureFrame(request));
    return this.#execute(request, frames, requestsUnits(hint), false, true);
  }

  /** All calls start in this turn, so they keep their order and share a commit. */
  async #executeBatch(frame: Uint8Array, hintText: unknown): Promise<Uint8Array | ReadableStream> {
    const [batch, hint, hasUnits] = [parseBatch(frame), this.#parseHint(hintText), requestsUnits(hintText)];
    if (batch === undefined) return failureFrame(malformed('RPC request'));
    // Forwarded calls would lose their order, take an RPC each, and all wait for the slowest shard.
    if (hint !== undefined && this.spread?.isMisrouted(hint)) return this.spread.withRouting(goneFrame(), hint);
    let { followsLarge } = batch;
    const responses = batch.frames.map((call, at) => {
      const request = parseRequest(call, hint);
      if ('status' in request) return failureFrame(request);
      if (isOpaque(request.operation)) return failureFrame(malformed('RPC request'));
      followsLarge ||= request.bytes.length > SMALL_REQUEST_BYTES;
      return this.#execute(request, batchedFrames, hasUnits, followsLarge, at === 0);
    });
    return batchResponse(await Promise.all(responses));
  }

  /** @param isFirst whether it is the first call of its RPC, whose response carries the routing */
  async #execute(
    request: ParsedRequest,
    plain: ResponseReader<Uint8Array>,
    hasUnits: boolean,
    followsLarge: boolean,
    isFirst: boolean,
  ): Promise<Uint8Array> {
    const { spread } = this;
    // A client's request starts a new chain of calls too, and sooner than the alarm.
    if (isFirst && !isOpaque(request.operation)) this.alarm.resume();
    let response: Uint8Array;
    let units = Number.NaN;
    const reader = hasUnits ? { ...plain, onUnits: (consumed: number) => (units = consumed) } : plain;
    try {
      if (this.#mayBeEmpty) await this.#checkEmpty();
      if (request.hint !== undefined && request.hint.shard !== ROOT) {
        const isAddressee = spread?.isAddressee(request.hint) ?? false;
        if (isAddressee !== true && !(await isAddressee)) return goneFrame();
      }
      const { operation, bytes } = request;
      const execute = () => this.instance.database.backend.execute(request, reader).promise();
      if (isClosedTo(request, this.#settings)) response = failureFrame(CLOSED);
      else if (!isOpaque(operation)) response = await this.#queue.request(bytes.length, execute, followsLarge);
      else if (operation === READY) response = successFrame(Uint8Array.of(Number(await this.#isReady())));
      else if (operation === STORED_BYTES)
        response = successFrame(encodeJson(await storedBytesOf(this.#ctx.storage, this.instance)));
      else if (this.#services.operations.has(operation!))
        response = successFrame(await this.#services.operations.get(operation!)!(bytes));
      else if (spread === undefined) response = failureFrame(NOT_SPREAD);
      else response = await this.#queue.message(bytes.length, () => spread.execute(operation!, bytes));
    } catch (error) {
      response = failureFrame(failureOf(error));
    }
    if (!Number.isNaN(units)) response = withUnits(response, units);
    return spread === undefined || !isFirst ? response : spread.withRouting(response, request.hint);
  }

  /** A check must not create a database that was destroyed. */
  async #isReady(): Promise<boolean> {
    if (this.#state === 'destroyed') return true;
    const { backend } = this.instance.database;
    return (await isReady(backend, this.#settings)) && !(backend.session?.isOpen && backend.session.use(blockingJob));
  }

  #nextTime(): number | undefined {
    const backend = this.#instance?.database.backend;
    const isKnown = this.#state === 'loaded' && backend?.isOpen === true && backend.storageState().fault === undefined;
    return isKnown || this.#state === 'destroyed' ? this.#waker.nextTime : undefined;
  }

  async #work(until: number, interrupted: Promise<void>): Promise<void> {
    if (this.#mayBeEmpty) await this.#checkEmpty();
    if (this.#state === 'destroyed') return this.#waker.run(undefined, until, interrupted);
    const { database } = this.instance;
    const { backend } = database;
    const { discards } = database;
    let slice: Promise<void> | undefined;
    let hasEnded = false;
    const start = (): void => {
      if (hasEnded) return;
      slice = this.#waker.run(backend, until, interrupted);
      slice.catch(() => {});
    };
    try {
      const mayStayEvicted = backend.session === undefined && database.wasSaved && database.fault === undefined;
      if (mayStayEvicted && !this.#waker.needsEngine) start();
      else await Promise.race([this.#whenLoaded(start), interrupted]);
      // A long load continues in the next run.
      hasEnded = slice === undefined;
      if (hasEnded) return;
      await slice;
      // It waits for queued requests, which may wait for a call.
      await Promise.race([backend.flush(), interrupted]);
    } catch (error) {
      // `destroy()` and `db.close()` interrupt it.
      if (database.discards === discards && !(error instanceof DatabaseClosedError)) throw error;
    }
  }

  async destroy(options?: DestroyOptions): Promise<void> {
    const deletesArchive = this.#archive.deletes(options);
    if (this.#mayBeEmpty) await this.#checkEmpty();
    if (this.spread !== undefined) return this.spread.destroy(deletesArchive);
    // The other shards would stay forever.
    if (this.#lacksSpread) throw this.#loadError;
    return this.#archive.destroy(deletesArchive, false, () => this.#eraseAll());
  }

  #eraseAll(): Promise<void> {
    const { storage } = this.#ctx;
    return this.#archive.erase(
      (remove) => this.#erase(remove),
      // A shard's alarm must outlast its data, because it completes the deletion after a crash. The last call removes the alarm's metadata.
      () => Promise.all([this.spread && storage.deleteAll(), this.alarm.clear(), storage.deleteAll()]),
    );
  }

  /** Keeps what the application has stored, including its alarm. */
  async #replaceDatabase(settings: Settings): Promise<void> {
    const keys = await this.#storage.list(`${this.#settings.name}/`);
    await this.#storage.batch(keys.filter((key) => key !== APPLICATION_KEY).map((key) => ({ key })));
    valueTableOf(this.#ctx.storage).remove(this.#settings.name);
    // The application may hold `db` already, which refers to these settings.
    this.instance.database.settings = Object.assign(this.#settings, settings);
  }

  async #erase(remove: () => Promise<unknown>): Promise<void> {
    const { database, sockets, migration } = this.instance;
    sockets.closeAll(DELETED);
    this.sync?.sockets.closeAll();
    await database.discard(async () => {
      const wasEmpty = this.#state === 'destroyed';
      this.#state = 'destroyed';
      this.#queue.rejectAll(DELETED);
      migration?.reset();
      for (const trigger of this.#triggers) trigger.stop();
      this.#waker.isPaused = false;
      this.#maintenance.reset();
      this.#services.reset();
      try {
        await remove();
      } catch (error) {
        // A load would create a database in a shard that was erased before.
        if (wasEmpty) throw error;
        // The data may still be there, and have work. If it is gone, the alarm must not create a database.
        this.#state = 'loading';
        this.#mayBeEmpty = true;
        this.alarm.require(Date.now());
        throw error;
      }
    });
  }
}
