// The class of a database: open, fork, save, close, and the ways to reach its data.

import { expect, isRecord, refuseUnknown } from '../base/checks.js';
import { isVirtual, patientClock } from '../base/clock.js';
import { Caller, type CallOptions } from '../client/caller.js';
import type { DocumentClientOptions } from '../client/client-options.js';
import { type ClientConfig, DocumentClient } from '../client/document-client.js';
import { answerFetch, HttpEndpoint, type SdkRequestHandler, sdkRequestHandler } from '../client/http.js';
import { type LiveErrorHandler, type LiveHandler, type LiveItem, type LiveItems, openLive } from '../client/live-query.js';
import { methodName, type Operations, operationNames } from '../client/operations.js';
import type { Callback, DynamoRequest } from '../client/request.js';
import { type SdkClientConfig, sdkClientConfig } from '../client/sdk-config.js';
import { Cluster } from '../cluster/cluster.js';
import { type Fault, FaultControls, Faults } from '../cluster/faults.js';
import { binaryBytes } from '../codec/binary.js';
import { Decoder } from '../codec/decoder.js';
import { JsonEncoder } from '../codec/json-encoder.js';
import type { Backend } from '../engine/backend.js';
import type { Controls } from '../engine/control.js';
import type { Engine } from '../engine/engine.js';
import type { Session } from '../engine/session.js';
import type { StoredEngine } from '../engine/stored-format.js';
import { type Around, worldOf } from '../engine/test-hook.js';
import { type AutoscaleOptions, type Autoscaling, autoscaleRequest, autoscalingOf } from '../metrics/autoscale.js';
import { Metrics } from '../metrics/metrics.js';
import { checkedKey, type OpenOptions, type Settings, settingsOf } from '../options/options.js';
import type { StorageEventHandler } from '../persistence/storage-events.js';
import type { ConnectOptions } from '../remote/connection.js';
import { nextOwnerId } from '../remote/protocol.js';
import { DatabaseServer, type Served } from '../remote/server.js';
import { isPort, type Port } from '../remote/transport.js';
import type { EncryptionKey } from '../storage/encryption/encrypted-storage.js';
import { type PositionCommand, Positions } from '../streams/positions.js';
import { Streams } from '../streams/streams.js';
import { sleep, streamsAdvanced } from '../streams/waits.js';
import type { TemplateTable } from '../template/create.js';
import type { Parameters } from '../template/open-names.js';
import type { AttributeValue, GetItemInput, QueryInput, ScanInput } from '../types/api.js';
import { type Copy, forkOf, pastOf, snapshotOf } from './copies.js';
import { lazyModule } from './lazy-modules.js';
import { inMemory, type OpenDatabase, openDatabase, withSession } from './open.js';
import { Regions } from './regions.js';
import { runTransfers } from './transfers.js';

type Item = Record<string, AttributeValue>;

/** The options of {@link Snowglobe.createFrom}. */
export interface CreateFromOptions {
  /** Values of what the template leaves open: parameters without a default, imports, names that only AWS knows. */
  parameters?: Parameters;
}

/** The same methods, returning promises. */
type Promised<Methods> = {
  [Name in keyof Methods]: Methods[Name] extends (...args: infer Args) => infer Result
    ? (...args: Args) => Promise<Result extends Fault ? Omit<Fault, 'strikes'> & { readonly strikes: Promise<number> } : Result>
    : never;
};

/** A database that another thread owns. The methods whose results only the owner knows return promises. */
export type ConnectedSnowglobe = {
  readonly cluster: Promised<Pick<Cluster, 'contributors' | 'leaderOf'>>;
  readonly faults: Promised<Pick<Faults, 'next' | 'loseKey'>>;
  readonly metrics: Promised<Metrics>;
} & Snowglobe;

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
  private readonly backend: Backend;
  private readonly endpoint: HttpEndpoint;
  private readonly json: Caller;
  private readonly positions: Positions;
  private readonly servers = new Set<DatabaseServer>();
  private closing: Promise<void> | undefined;

  private constructor(
    private readonly opened: OpenDatabase,
    private readonly settings: Settings,
  ) {
    // The constructor is private to TypeScript only.
    if (opened?.backend === undefined) throw new TypeError('A database is opened with `await Snowglobe.open()`');
    const { backend } = opened;
    this.backend = backend;
    this.cluster = new Cluster(backend, settings.cluster.thresholds?.heartbeatMs);
    this.faults = new Faults(backend);
    this.metrics = new Metrics(backend);
    this.endpoint = new HttpEndpoint(backend);
    this.json = new Caller(backend, new JsonEncoder(backend.window, backend), new Decoder(backend.window, 'json'));
    this.positions = new Positions(backend);
    this.streams = new Streams(backend, this.json, this.positions);
    backend.onSession((session) => runTransfers(session, settings.buckets));
    opened.onRewind?.(() => this.streams.rewind());
    opened.serve?.(this.served());
  }

  /** @throws Error if the engine is not in this thread, or was evicted */
  private get session(): Session {
    const { session } = this.backend;
    if (session !== undefined) return session;
    throw new Error('This needs a database whose engine is in this thread: pass `await db.fork()` instead');
  }

  /** What the clients in other threads reach. */
  private served(): Served {
    const { backend, cluster, metrics } = this;
    const database: Controls['database'] = {
      flush: () => this.flush(),
      snapshot: () => this.snapshot(),
      at: async (ms: number) => {
        const past = await this.at(ms);
        return past.snapshot().finally(() => past.close());
      },
      changeKey: (key: EncryptionKey) => this.changeKey(key),
      position: (command: PositionCommand) => this.positions.runStored(command),
      streamsAdvanced: () => streamsAdvanced(backend),
      sleep: (ms: number) => sleep(backend, ms),
    };
    const controls = { cluster, metrics, faults: new FaultControls(backend), database };
    return { backend, controls, events: this.opened.events, watch: (handler) => cluster.watch(handler) };
  }

  /**
   * Opens a database. If its storage holds one of this name, its data is there.
   *
   * @throws TypeError for wrong options
   */
  static async open(options?: OpenOptions): Promise<Snowglobe> {
    const settings = settingsOf(options);
    return new Snowglobe(await openDatabase(settings, options?.seed), settings);
  }

  /**
   * Opens a database for each region, joined by a network: tables can have replicas in all of them. In one storage, each is a database of its
   * own, such as `shop@eu-west-1`.
   *
   * @throws TypeError for wrong options
   */
  static async openRegions(regions: readonly string[], options: OpenOptions = {}): Promise<Regions> {
    const [{ openRegions }, opener] = await Promise.all([lazyModule('regions'), lazyModule('storing')]);
    const joined = await openRegions(regions, options, opener, (local, settings, clock) => {
      const database = new Snowglobe(withSession(local, settings, clock), settings);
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
    const { restoreDatabase } = await lazyModule('storing');
    return new Snowglobe(await restoreDatabase(settings, options?.seed, snapshot), settings);
  }

  /** Returns a document client that is an `instanceof` the given class too, such as `DynamoDBDocument` of lib-dynamodb. */
  documentClient<Class extends object>(
    options: DocumentClientOptions & { instanceOf: { readonly prototype: Class } },
  ): DocumentClient & Class;
  /** Returns a document client, which takes and returns plain JavaScript values. */
  documentClient(options?: DocumentClientOptions): DocumentClient;
  documentClient(options?: DocumentClientOptions): DocumentClient {
    return new DocumentClient(this.backend, this.config(), options);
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
    this.backend.check();
    const { region, account, clock } = this.settings;
    const server = new DatabaseServer(this.served(), port, {
      owner: nextOwnerId(),
      options: { region, account, isVirtual: isVirtual(clock) },
      hasFailover: false,
      onEnd: () => this.servers.delete(server),
    });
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
  static async connect(port: Port, options?: ConnectOptions): Promise<ConnectedSnowglobe> {
    const { connect } = await lazyModule('storing');
    const connection = await connect(port, settingsOf({ storage: 'memory' }), options);
    const { region, account, isVirtual } = connection.options as Pick<OpenOptions, 'region' | 'account'> & { isVirtual?: true };
    const clock = isVirtual ? 'virtual' : 'real';
    const settings = settingsOf({ storage: 'memory', clock, ...(region && { region }), ...(account && { account }) });
    return new Snowglobe(connection, settings) as ConnectedSnowglobe;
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
    return this.openCopy(await this.backend.control('database.snapshot', [], forkOf));
  }

  /** Opens a copy in memory. The owner of a remote database sends a snapshot in its place. */
  private async openCopy(copy: Copy | Uint8Array): Promise<Snowglobe> {
    const settings: Settings = { ...this.settings, storage: 'memory', encryptionKey: undefined };
    if ('local' in copy) return new Snowglobe(withSession(copy.local, settings, copy.clock), settings);
    const { restoreDatabase } = await lazyModule('storing');
    return new Snowglobe(await restoreDatabase(settings, undefined, copy), settings);
  }

  /**
   * Returns the database as it was at a moment, to read: with all tables of today that can be restored to that second. Writes to it fail.
   * Tables remember their past if point-in-time recovery is enabled, or the option `history` is given.
   */
  async at(time: Date | number): Promise<Snowglobe> {
    const ms = typeof time === 'number' ? time : time?.getTime?.();
    if (!Number.isFinite(ms)) throw new TypeError(`db.at() takes a Date or milliseconds since 1970, not ${String(time)}`);
    const copy = await this.backend.control('database.at', [ms], (session) => pastOf(session, ms));
    const past = await this.openCopy(copy);
    // A snapshot does not record that it is read-only.
    if (!('local' in copy))
      past.session.use((engine) => (engine as Engine & StoredEngine).refuseWrites('this is a view of the past'));
    return past;
  }

  /** A copy as {@link fork} makes it, for `snowglobe/testing`, which controls its time and its network. */
  [worldOf](around: Around): Snowglobe {
    const { session } = this;
    const engine = around(session.use((original) => original.fork()));
    engine.setNetwork({});
    const settings: Settings = { ...this.settings, storage: 'memory', clock: 'virtual' };
    const clock = patientClock(Math.max(session.clock.now(), engine.now()));
    return new Snowglobe(withSession(inMemory(session.module, engine), settings, clock), settings);
  }

  /** Returns the whole database as bytes. {@link Snowglobe.restore} opens them. */
  async snapshot(): Promise<Uint8Array> {
    return this.backend.control('database.snapshot', [], snapshotOf);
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
      else await this.cluster.advance(1_000);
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
    return this.opened.events.on(event, handler);
  }

  /**
   * Changes the key of an encrypted database. Its data are not written again. If this is interrupted, either the former key opens the database
   * or the new one.
   *
   * @throws TypeError for anything but a key; Error if the database is not encrypted
   */
  async changeKey(key: EncryptionKey): Promise<void> {
    const checked = checkedKey(key);
    this.backend.check();
    await this.backend.control('database.changeKey', [checked], () => this.opened.changeKey?.(checked));
  }

  /** Resolves when every write answered so far is stored. */
  flush(): Promise<void> {
    return this.backend.flush();
  }

  /** Answers the requests under way, stores the data and closes the database. Later calls fail. Closing twice is fine. */
  close(): Promise<void> {
    this.closing ??= this.shutDown();
    return this.closing;
  }

  private async shutDown(): Promise<void> {
    this.streams.close();
    for (const server of [...this.servers]) server.leave();
    await this.backend.drain(typeof this.settings.clock !== 'function');
    this.cluster.close();
    await this.streams.finish();
    await this.opened.close();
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
