// The class of a database: open, fork, save, close, and the ways to reach its data.

import { joined } from '../base/bytes.js';
import { expect, isRecord, refuseUnknown } from '../base/checks.js';
import { type Clock, makeClock, patientClock } from '../base/clock.js';
import { breather } from '../base/host-timers.js';
import { Caller, type CallOptions } from '../client/caller.js';
import type { DocumentClientOptions } from '../client/client-options.js';
import { type ClientConfig, DocumentClient } from '../client/document-client.js';
import { answerFetch, HttpEndpoint, type SdkRequestHandler, sdkRequestHandler } from '../client/http.js';
import { type LiveErrorHandler, type LiveHandler, type LiveItem, type LiveItems, openLive } from '../client/live-query.js';
import { methodName, type Operations, operationNames } from '../client/operations.js';
import type { Callback, DynamoRequest } from '../client/request.js';
import { type SdkClientConfig, sdkClientConfig } from '../client/sdk-config.js';
import { Cluster } from '../cluster/cluster.js';
import { Faults } from '../cluster/faults.js';
import { binaryBytes } from '../codec/binary.js';
import { Decoder } from '../codec/decoder.js';
import { JsonEncoder } from '../codec/json-encoder.js';
import type { Engine } from '../engine/engine.js';
import { Session } from '../engine/session.js';
import { type Around, worldOf } from '../engine/test-hook.js';
import { type AutoscaleOptions, type Autoscaling, autoscaleRequest, autoscalingOf } from '../metrics/autoscale.js';
import { Metrics } from '../metrics/metrics.js';
import { checkedKey, type OpenOptions, type Settings, settingsOf } from '../options/options.js';
import { type StorageEventHandler, StorageEvents } from '../persistence/storage-events.js';
import type { ConnectOptions } from '../remote/connection.js';
import { drawOwner } from '../remote/protocol.js';
import { DatabaseServer, type Served } from '../remote/server.js';
import type { SharedDatabase } from '../remote/shared-database.js';
import { isPort, type Port } from '../remote/transport.js';
import type { EncryptedStorage, EncryptionKey } from '../storage/encryption/encrypted-storage.js';
import { Positions } from '../streams/positions.js';
import { Streams } from '../streams/streams.js';
import type { TemplateTable } from '../template/create.js';
import type { Parameters } from '../template/open-names.js';
import type { TransferHost } from '../transfers/transfers.js';
import type { AttributeValue, GetItemInput, QueryInput, ScanInput } from '../types/api.js';
import { lazyModule } from './lazy-modules.js';
import { changeKeyOf, type DatabaseKeeper, type Kept, openKept, type Reloadable } from './open.js';
import { Regions } from './regions.js';

type Item = Record<string, AttributeValue>;

/** The options of {@link Snowglobe.createFrom}. */
export interface CreateFromOptions {
  /** Values of what the template leaves open: parameters without a default, imports, names that only AWS knows. */
  parameters?: Parameters;
}

// The operations' methods are made from their names below.
/** A DynamoDB region in this process. Every operation of the API is a method that takes and returns DynamoDB JSON. */
export interface Snowglobe extends Operations {}

// biome-ignore lint/suspicious/noUnsafeDeclarationMerging: see above.
export class Snowglobe {
  /** The partitions and replicas inside, their events, their network and their time. */
  readonly cluster: Cluster;
  /** Errors, throttling and delays for chosen requests. */
  readonly faults: Faults;
  /** What was measured in the last three hours, as CloudWatch tells it. */
  readonly metrics: Metrics;
  /** Calls functions with the changes of tables. */
  readonly streams: Streams;
  private readonly session: Session;
  private readonly endpoint: HttpEndpoint;
  private readonly json: Caller;
  private readonly positions: Positions;
  private closing: Promise<void> | undefined;

  private readonly keeper: DatabaseKeeper | undefined;
  private readonly events: StorageEvents;
  /** Set if the database is shared with other tabs, or is elsewhere. */
  private readonly tab: SharedDatabase | undefined;
  private readonly encryption: EncryptedStorage | undefined;
  private readonly reloadable: Reloadable | undefined;
  private readonly servers = new Set<DatabaseServer>();

  private constructor(
    kept: Kept,
    private readonly settings: Settings,
    clock: Clock,
  ) {
    // The constructor is private to TypeScript only.
    if (kept?.engine === undefined) throw new TypeError('A database is opened with `await Snowglobe.open()`');
    const { module, engine, keeper, events, tab } = kept;
    this.keeper = keeper;
    this.events = events;
    this.tab = tab;
    this.encryption = kept.encryption;
    this.session = new Session(engine, module, clock, settings.seed, keeper);
    this.reloadable = kept.reloadable;
    this.reloadable?.connect(this.session, () => this.streams.rewind());
    this.cluster = new Cluster(this.session, settings.cluster.thresholds?.heartbeatMs);
    this.faults = new Faults(this.session);
    this.metrics = new Metrics(this.session);
    this.endpoint = new HttpEndpoint(this.session);
    const { window } = this.session;
    this.json = new Caller(this.session, new JsonEncoder(window, this.session), new Decoder(window, 'json'));
    this.positions = new Positions({
      session: this.session,
      forward: (command) => (this.isElsewhere ? tab!.position(command) : undefined),
      withEngine: (work) => (this.reloadable === undefined ? work() : this.reloadable.withEngine(work)),
      flush: () => this.flush(),
    });
    this.streams = new Streams(this.session, this.json, this.positions);
    this.session.onTransfer = () => this.transfer();
    tab?.serve(this.served());
  }

  /** What those need who use this database from another tab or a worker. */
  private served(): Omit<Served, 'options' | 'isStored'> {
    const { session, cluster, events } = this;
    return {
      session,
      cluster,
      events,
      flush: () => this.flush(),
      snapshot: () => this.snapshot(),
      changeKey: (key) => this.changeKey(key),
      position: (command) => this.positions.runStored(command),
    };
  }

  /** Carries out exports and imports that have been begun. */
  private transfer(): void {
    const { session } = this;
    // The engine may be in the middle of a call.
    session.onTransfer = undefined;
    const host: TransferHost = {
      use: (use) => session.use(use),
      change: (change) => session.change(change),
      putLine: (id, line) => session.putLine(id, line),
      now: () => session.clock.now(),
      isOpen: () => session.isOpen,
      buckets: this.settings.buckets,
    };
    void lazyModule('transfers').then(async ({ beginTransfers }) => {
      // An export must not publish unstored writes.
      if (session.isOpen) await session.whenStateStored()?.catch(() => {});
      await session.whenRecovered();
      session.onTransfer = () => this.transfer();
      if (session.isOpen) beginTransfers(host);
    });
  }

  /**
   * Opens a database. If its storage holds one of this name, its data is there.
   *
   * @throws TypeError for wrong options
   */
  static async open(options?: OpenOptions): Promise<Snowglobe> {
    const settings = settingsOf(options);
    const kept = await openKept(settings, options?.seed);
    return new Snowglobe(kept, settings, makeClock(settings.clock, kept.engine.now()));
  }

  /**
   * Opens a database for each region, joined by a network: tables can have replicas in all of them. In one storage, each is a database of its
   * own, such as `shop@eu-west-1`.
   *
   * @throws TypeError for wrong options
   */
  static async openRegions(regions: readonly string[], options: OpenOptions = {}): Promise<Regions> {
    const [{ openRegions }, opener] = await Promise.all([lazyModule('regions'), lazyModule('storing')]);
    const joined = await openRegions(regions, options, opener, (kept, settings, clock) => {
      const database = new Snowglobe(kept, settings, clock);
      return { name: settings.region, database, session: database.session, endpoint: database.endpoint };
    });
    return new Regions(joined);
  }

  /**
   * Opens a database with the data of a snapshot: in memory, or in the storage that the options name. The storage must not have a database
   * of that name.
   *
   * @throws TypeError for wrong options; SnapshotError if the bytes are not a complete snapshot
   */
  static async restore(bytes: Uint8Array, options?: OpenOptions): Promise<Snowglobe> {
    const given = settingsOf(options);
    const settings: Settings = options?.storage === undefined ? { ...given, storage: 'memory' } : given;
    // Bytes of another realm too, such as those that a test runner's file system gives.
    const snapshot = typeof bytes === 'object' && bytes !== null ? binaryBytes(bytes) : undefined;
    if (snapshot === undefined) throw new TypeError('Snowglobe.restore() takes the bytes that db.snapshot() returned');
    const { restoreKept } = await lazyModule('storing');
    const kept = await restoreKept(settings, options?.seed, snapshot);
    return new Snowglobe(kept, settings, makeClock(settings.clock, kept.engine.now()));
  }

  /** Returns a document client that is an `instanceof` the given class too, such as `DynamoDBDocument` of lib-dynamodb. */
  documentClient<Class extends object>(
    options: DocumentClientOptions & { instanceOf: { readonly prototype: Class } },
  ): DocumentClient & Class;
  /** Returns a document client, which takes and returns plain JavaScript values. */
  documentClient(options?: DocumentClientOptions): DocumentClient;
  documentClient(options?: DocumentClientOptions): DocumentClient {
    return new DocumentClient(this.session, this.config(), options);
  }

  private config(): ClientConfig {
    const { region } = this.settings;
    return { region: async () => region, requestHandler: this.requestHandler() };
  }

  /** Returns a handler for `new DynamoDBClient({ requestHandler })`: the AWS SDK's version 3, unmodified, without a network. */
  requestHandler(): SdkRequestHandler {
    return sdkRequestHandler(this.endpoint);
  }

  /** Returns the options for an AWS SDK client: `new DynamoDBClient(db.clientConfig())`. */
  clientConfig(): SdkClientConfig {
    return sdkClientConfig(this.settings, this.requestHandler());
  }

  /** Returns an object that answers HTTP requests, for servers. */
  httpEndpoint(): HttpEndpoint {
    return this.endpoint;
  }

  /**
   * Calls `handler` with the item of a key in DynamoDB JSON: now, and whenever it changes. Returns a function that ends this. An error ends it,
   * too, and goes to `failed`, or is reported as uncaught. `doc.live()` does the same with plain values.
   */
  live(query: GetItemInput, handler: LiveHandler<LiveItem<Item>>, failed?: LiveErrorHandler): () => void;
  /** The same with all items of a Query or a Scan. */
  live(query: QueryInput | ScanInput, handler: LiveHandler<LiveItems<Item>>, failed?: LiveErrorHandler): () => void;
  live(query: unknown, handler: LiveHandler<never>, failed?: LiveErrorHandler): () => void {
    return openLive(this.json, query, handler, failed);
  }

  /**
   * Lets a worker, or the page of this worker, use the database by `Snowglobe.connect(port)`: `port` is a MessagePort, a worker, or the global
   * scope inside a worker. Returns a function that ends this.
   *
   * @throws TypeError for anything else
   */
  serve(port: Port): () => void {
    if (!isPort(port)) throw new TypeError('db.serve() takes a MessagePort, a worker, or the global scope inside a worker');
    this.session.check();
    const { region, account } = this.settings;
    const served: Served = { ...this.served(), options: { region, account }, isStored: false };
    const server = new DatabaseServer(served, drawOwner(), port, () => this.servers.delete(server));
    this.servers.add(server);
    server.welcome();
    return () => server.leave();
  }

  /**
   * Uses a database that another thread has open, and serves by `db.serve(port)`. It has the same methods, and all clients work. What changes
   * there is seen here at once.
   *
   * @throws TypeError for anything but a port; Error if the database is closed there, or if nobody serves one for `timeoutMs`
   */
  static async connect(port: Port, options?: ConnectOptions): Promise<Snowglobe> {
    const { Connection, keptBy } = await lazyModule('storing');
    const connection = await Connection.open(port, options);
    const { region, account } = connection.known as Pick<OpenOptions, 'region' | 'account'>;
    const settings = settingsOf({ storage: 'memory', ...(region && { region }), ...(account && { account }) });
    return new Snowglobe(keptBy(connection), settings, makeClock('real', 0));
  }

  /** Answers a web request in DynamoDB's protocol: `export default { fetch: (request) => db.fetch(request) }`. */
  async fetch(input: Request | string | URL, init?: RequestInit): Promise<Response> {
    const isRequest = init === undefined && typeof input === 'object' && !(input instanceof URL);
    return answerFetch(this.endpoint, isRequest ? input : new Request(input, init));
  }

  /**
   * Returns a copy of this database in memory. Later changes to one are not in the other. The copy's clock starts at this one's time. Functions
   * that get changes or events of this database get none of the copy's. The copy has no faults.
   */
  async fork(): Promise<Snowglobe> {
    const settings: Settings = { ...this.settings, storage: 'memory' };
    if (this.isElsewhere) {
      const { restoreKept } = await lazyModule('storing');
      const kept = await restoreKept(settings, undefined, await this.snapshot());
      return new Snowglobe(kept, settings, makeClock(settings.clock, kept.engine.now()));
    }
    const clock = this.session.clock.fork();
    const engine = await this.storedCopy((original) => original.fork()).catch((error) => this.throwUnlessMoved(error));
    return engine === undefined ? this.fork() : new Snowglobe(this.inMemory(engine), settings, clock);
  }

  /** If another tab has taken over while a copy was made, that tab is asked for it. */
  private throwUnlessMoved(error: unknown): undefined {
    if (!this.isElsewhere) throw error;
  }

  /** Takes a copy of the database, and returns it once it is stored. If it cannot be, the copy is of the last stored state. */
  private async storedCopy<Copy extends { free(): void } | undefined>(take: (engine: Engine) => Copy): Promise<Copy> {
    const { session } = this;
    for (;;) {
      session.check();
      const state = session.storageState();
      if (state?.isTaken === true) throw session.unavailable(state.error);
      const [copy, stored] = await this.withEngine((engine) => [take(engine), session.whenStateStored()] as const);
      try {
        await stored;
        return copy;
      } catch {
        if (!session.hasFailed) copy?.free();
      }
    }
  }

  /** Uses the engine, synchronously unless it has to be reloaded. */
  private withEngine<Result>(use: (engine: Engine) => Result): Result | Promise<Result> {
    const work = (): Result => this.session.use(use);
    this.session.check();
    return this.reloadable === undefined ? work() : this.reloadable.withEngine(work);
  }

  /** Whether another tab or a worker has the database open. */
  private get isElsewhere(): boolean {
    return this.tab !== undefined && this.tab.here === undefined;
  }

  private inMemory(engine: Engine): Kept {
    const { module } = this.tab?.here ?? this.reloadable ?? this.session;
    return { module, engine, keeper: undefined, events: new StorageEvents() };
  }

  /**
   * Returns the database as it was at a moment, to read: with all tables of today that can be restored to that second. Writes to it fail.
   * Tables remember their past if point-in-time recovery is enabled, or the option `history` is given.
   */
  async at(time: Date | number): Promise<Snowglobe> {
    const ms = typeof time === 'number' ? time : time?.getTime?.();
    if (!Number.isFinite(ms)) throw new TypeError(`db.at() takes a Date or milliseconds since 1970, not ${String(time)}`);
    const now = Math.max(
      this.session.clock.now(),
      this.session.use((present) => present.now()),
    );
    if (ms > now) throw new RangeError(`${new Date(ms).toISOString()} is still to come: db.at() shows the past`);
    const engine = await this.storedCopy((present) => present.at(Math.floor(ms / 1000)));
    if (engine === undefined) {
      throw new RangeError(
        `No table remembers ${new Date(ms).toISOString()}. Enable point-in-time recovery, or open the database with the option history`,
      );
    }
    const settings: Settings = { ...this.settings, storage: 'memory' };
    return new Snowglobe(this.inMemory(engine), settings, this.session.clock.fork());
  }

  /** A copy as {@link fork} makes it, for `snowglobe/testing`: time and the network are in the hands of who shakes it. */
  [worldOf](around: Around): Snowglobe {
    const engine = around(this.session.use((original) => original.fork()));
    engine.setNetwork({});
    const settings: Settings = { ...this.settings, storage: 'memory', clock: 'virtual' };
    const clock = patientClock(Math.max(this.session.clock.now(), engine.now()));
    return new Snowglobe(this.inMemory(engine), settings, clock);
  }

  /** Returns the whole database as bytes. {@link Snowglobe.restore} opens them. */
  async snapshot(): Promise<Uint8Array> {
    if (this.isElsewhere) {
      this.session.check();
      return this.tab!.snapshot();
    }
    const job = await this.storedCopy((engine) => engine.startSnapshot()).catch((error) => this.throwUnlessMoved(error));
    if (job === undefined) return this.snapshot();
    const pieces: Uint8Array[] = [];
    const breath = breather();
    try {
      for (let piece = job.nextPiece(); piece !== undefined; piece = this.session.use(() => job.nextPiece())) {
        pieces.push(piece);
        await breath(piece.length);
      }
    } finally {
      if (!this.session.hasFailed) job.free();
    }
    return joined(pieces);
  }

  /**
   * Creates the tables of a template: an object, a text, or the path of a file or of the folder `cdk.out`. It may be a template of
   * CloudFormation, SAM or the CDK, a plan or a state of Terraform, or saved answers of DescribeTable. Tables that exist are left as they are.
   *
   * @throws Error that lists what the template leaves open; TypeError for wrong options
   */
  async createFrom(template: string | URL | object, options: CreateFromOptions = {}): Promise<TemplateTable[]> {
    expect(isRecord(options), 'options', options, 'an object');
    refuseUnknown('option', options, ['parameters']);
    const { parameters = {} } = options;
    expect(isRecord(parameters), 'parameters', parameters, 'an object with a value for each name');
    const { region, account = '000000000000', clock } = this.settings;
    const wait = async (): Promise<void> => {
      if (clock === 'real') await new Promise((resolve) => setTimeout(resolve, 50));
      else this.cluster.advance(1_000);
    };
    const call = (name: string, input: unknown): Promise<object> => this.run(name, input, []) as Promise<object>;
    const { createFrom } = await lazyModule('template');
    return createFrom({ call, wait }, { region, account }, template, parameters);
  }

  /**
   * Has the provisioned capacity of a table or a global index follow its use, as Application Auto Scaling does. Returns what holds from now on.
   * Without `read` and `write`, it only tells.
   *
   * @throws TypeError for wrong options; ResourceNotFoundException if there is no such table or index
   */
  async autoscale(options: AutoscaleOptions): Promise<Autoscaling> {
    const answer = await this.run('UpdateTableReplicaAutoScaling', autoscaleRequest(options), []);
    return autoscalingOf(answer as object, options.IndexName);
  }

  /**
   * Calls `handler` when changes cannot be stored any more, and when they can again. Returns a function that ends this. Without a handler, the
   * host's log says so.
   */
  on(event: 'storage', handler: StorageEventHandler): () => void {
    return this.events.on(event, handler);
  }

  /**
   * Changes the key of an encrypted database. Its data are not written again. If this is interrupted, either the former key opens the database
   * or the new one.
   *
   * @throws TypeError for anything but a key; Error if the database is not encrypted
   */
  async changeKey(key: EncryptionKey): Promise<void> {
    const checked = checkedKey(key);
    this.session.check();
    await ((this.tab ?? this.reloadable)?.changeKey(checked) ?? changeKeyOf(this.encryption, checked));
  }

  /** Resolves when every write answered so far is stored. */
  async flush(): Promise<void> {
    this.session.check();
    await this.keeper?.save();
  }

  /** Answers the requests under way, stores the data and closes the database. Later calls fail. Closing twice is fine. */
  close(): Promise<void> {
    this.closing ??= this.shut();
    return this.closing;
  }

  private async shut(): Promise<void> {
    this.streams.close();
    for (const server of [...this.servers]) server.leave();
    await this.session.drain(typeof this.settings.clock !== 'function');
    this.cluster.close();
    await this.streams.finish();
    // After a failure of the engine, this only waits until the storage is closed.
    try {
      await this.keeper?.close();
    } finally {
      if (!this.session.hasFailed) this.session.engine.free();
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Runs an operation by its name, in DynamoDB JSON. The camelCased methods are this with the name filled in. */
  private run(
    name: string,
    input: unknown,
    rest: [(CallOptions | Callback<unknown>)?, Callback<unknown>?],
  ): DynamoRequest<unknown> {
    const options = typeof rest[0] === 'object' ? rest[0] : undefined;
    const callback = typeof rest[0] === 'function' ? rest[0] : rest[1];
    const request = this.json.callWith<unknown>(this.json.operation(name), input, options?.abortSignal);
    return callback === undefined ? request : request.send(callback);
  }

  static {
    for (const name of operationNames) {
      Object.defineProperty(Snowglobe.prototype, methodName(name), {
        value(this: Snowglobe, input: unknown, ...rest: [(CallOptions | Callback<unknown>)?, Callback<unknown>?]) {
          return this.run(name, input, rest);
        },
        writable: true,
        configurable: true,
      });
    }
  }
}
