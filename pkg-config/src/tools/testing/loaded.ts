// `loaded()`: tables and items that are made once for a file of tests, and a database for each test that begins with them.
//
// Outside of tests, as in a `beforeAll` hook, the present database is the one that all tests get copies of. In a test it is that test's copy.
import { Cluster, DocumentClient, type DocumentClientOptions, Faults, type OpenOptions, Snowglobe, Streams } from 'snowglobe';
import { expect, isRecord } from '../../base/checks.js';
import type { HttpRequest, HttpResponse, SdkRequestHandler } from '../../database/client/http.js';
import { sdkClientConfig } from '../../database/client/sdk-config.js';
import { currentRun } from './context.js';
import { answerClients, isEndpoint } from './endpoint.js';
import { follower } from './follower.js';
import { hostModule } from './host.js';
import { serverError } from './retries.js';
import { findRunner, type IsOver, type Runner } from './runner.js';

/** The options of {@link loaded}: those of `Snowglobe.open()`, and `endpoint`. `storage` defaults to `'memory'`. */
export interface LoadedOptions extends OpenOptions {
  /**
   * The endpoint of the application's own AWS SDK clients, whose requests are routed to the test's database. Not needed for the
   * endpoints in `AWS_ENDPOINT_URL_DYNAMODB` and `AWS_ENDPOINT_URL`.
   */
  endpoint?: string;
}

/** Creates the tables and fixtures. */
export type Seed = (db: Snowglobe) => unknown;

/**
 * Runs `seed` once, and returns a database that refers to a fresh copy of the result in each test of this file. It can be used,
 * and clients can be created from it, before any test runs.
 *
 * If `seed` throws, the first test fails. See docs/guide/testing.md.
 *
 * @throws TypeError if `seed` is not a function or `endpoint` is invalid; Error if no test runner is found
 */
export function loaded(seed: Seed, options: LoadedOptions = {}): Snowglobe {
  if (typeof seed !== 'function') throw new TypeError('loaded() expects a function: loaded(async (db) => { ... })');
  expect(isRecord(options), 'The second argument of loaded()', options, 'an object');
  const { endpoint, ...others } = options;
  expect(endpoint === undefined || isEndpoint(endpoint), 'endpoint', endpoint, "a URL such as 'http://localhost:8000'");
  const runner = findRunner();
  const database = new Loaded(seed, { ...others, storage: options.storage ?? 'memory' }, runner);
  all.push(database);
  answerClients(database.view.clientConfig(), endpoint, (request) => latest().exchange(request));
  runner.beforeAll(() => database.prepare());
  runner.beforeEach((isOver) => database.start(isOver));
  return database.view;
}

/** All that this file of tests has loaded. */
const all: Loaded[] = [];

/** The one that is used by a test, or was loaded last: an endpoint does not say which is meant. */
function latest(): Loaded {
  return all.find((database) => database.runFork) ?? all.findLast((database) => database.isTested) ?? all.at(-1)!;
}

/** The copy that a test has, and a way to put another database in its place. */
export interface Stage {
  readonly db: Snowglobe;
  /** Shows another database until the returned function is called. */
  show(db: Snowglobe): () => void;
  readonly isOver: IsOver;
}

/** The stage that a loaded database has in the running test: this one, or by default the test's. */
export function stageOf(view: Snowglobe | undefined): Stage | undefined {
  const database = view === undefined ? all.findLast(({ isTested }) => isTested) : all.find((one) => one.view === view);
  return database?.stage;
}

/** The database of a test, or of several that run together. */
class Copy {
  own: Snowglobe | undefined;
  /** Where its requests go: to `own`, or to the fork of a run of `shake`. */
  db: Snowglobe | undefined;
  /** Of the tests that use it. */
  readonly ends: (IsOver | undefined)[] = [];
  made: Promise<void> = Promise.resolve();

  get isOver(): boolean {
    return this.ends.every((isOver) => isOver?.() === true);
  }
}

class Loaded {
  readonly view: Snowglobe;
  private origin: Snowglobe | undefined;
  private beginning: Promise<Snowglobe> | undefined;
  private copy: Copy | undefined;
  /** The forks that have taken the place of a test's copy. */
  private readonly shown = new WeakSet<Snowglobe>();
  /** Knows the copy of each test among several that run together. */
  private readonly contexts: import('node:async_hooks').AsyncLocalStorage<Copy> | undefined;

  constructor(
    private readonly seed: Seed,
    private readonly options: OpenOptions,
    runner: Runner,
  ) {
    const hooks = runner.hasContexts ? hostModule('node:async_hooks') : undefined;
    this.contexts = hooks && new hooks.AsyncLocalStorage();
    this.view = this.follow();
  }

  /** The copy that the caller's test has. */
  private get present(): Copy | undefined {
    const own = this.contexts?.getStore();
    const copy = own === undefined || own.isOver ? this.copy : own;
    return copy?.isOver === true ? undefined : copy;
  }

  get isTested(): boolean {
    return this.present !== undefined;
  }

  get stage(): Stage | undefined {
    const copy = this.present;
    const db = copy?.own;
    if (copy === undefined || db === undefined) return undefined;
    const show = (other: Snowglobe): (() => void) => {
      this.shown.add(other);
      copy.db = other;
      return () => {
        copy.db = db;
      };
    };
    return { db, show, isOver: () => copy.isOver };
  }

  /** The database of the run that the caller belongs to. Work that outlives its run stays there, whatever the run had forked. */
  get runFork(): Snowglobe | undefined {
    const run = currentRun();
    return run !== undefined && (run.hasEnded || this.shown.has(run.db)) ? run.db : undefined;
  }

  private readonly now = (): Snowglobe | undefined => this.runFork ?? this.present?.db ?? this.origin;

  /** Makes the tables and items, once. */
  private readonly begin = (): Promise<Snowglobe> => {
    this.beginning ??= this.load();
    return this.beginning;
  };

  private async load(): Promise<Snowglobe> {
    const { seed, options } = this;
    const db = await Snowglobe.open(options);
    try {
      await seed(db);
      this.origin = await db.fork();
      return this.origin;
    } finally {
      await db.close();
    }
  }

  /** Begins before other hooks need it. A failure is told in the first test. */
  async prepare(): Promise<void> {
    await this.begin().catch(() => undefined);
  }

  /** Gives a test its copy. */
  start(isOver?: IsOver): Promise<void> {
    const shared = this.contexts === undefined && isOver !== undefined ? this.present : undefined;
    const copy = shared ?? new Copy();
    copy.ends.push(isOver);
    if (shared !== undefined) return copy.made;
    const former = this.copy;
    this.copy = copy;
    // This has to happen before anything is awaited.
    this.contexts?.enterWith(copy);
    copy.made = this.fill(copy, former);
    return copy.made;
  }

  private async fill(copy: Copy, former: Copy | undefined): Promise<void> {
    copy.own = await (await this.begin()).fork();
    copy.db = copy.own;
    // Nobody waits for requests that a test has left behind.
    if (former?.isOver === true) void former.own?.close().catch(() => undefined);
  }

  /** Answers a request of a client that knows nothing of tests. It is told, too, why there is no database. */
  async exchange(request: HttpRequest): Promise<HttpResponse> {
    try {
      const db = this.now() ?? (await this.begin());
      return await db.httpEndpoint().exchange(request);
    } catch (error) {
      return serverError(`loaded(): ${error}`);
    }
  }

  /** A database that is always the present one. */
  private follow(): Snowglobe {
    const { now, begin } = this;
    const part = <Name extends 'cluster' | 'faults' | 'streams'>(name: Name, { prototype }: { prototype: Snowglobe[Name] }) =>
      follower<Snowglobe[Name]>(prototype, { now: () => now()?.[name] });
    const requestHandler: SdkRequestHandler = {
      metadata: { handlerProtocol: 'http/1.1' },
      // Awaited, because stacks lead through functions that wait, but not through promises that are passed on.
      handle: async (request, options) => await (now() ?? (await begin())).requestHandler().handle(request, options),
      destroy: () => undefined,
      updateHttpClientConfig: () => undefined,
      httpHandlerConfigs: () => ({}),
    };
    const { region = 'local-1', credentials } = this.options;
    const documentClient = (options?: DocumentClientOptions): DocumentClient => {
      const clients = new WeakMap<Snowglobe, DocumentClient>();
      const clientOf = (db: Snowglobe): DocumentClient => {
        const client = clients.get(db) ?? db.documentClient(options);
        clients.set(db, client);
        return client;
      };
      const present = (): DocumentClient | undefined => {
        const db = now();
        return db && clientOf(db);
      };
      const own = { createSet: DocumentClient.prototype.createSet };
      return follower<DocumentClient>(prototypeOf(options), { now: present, first: () => begin().then(clientOf) }, own);
    };
    return follower<Snowglobe>(
      Snowglobe.prototype,
      { now, first: begin },
      {
        cluster: part('cluster', Cluster),
        faults: part('faults', Faults),
        streams: part('streams', Streams),
        documentClient: documentClient as Snowglobe['documentClient'],
        requestHandler: () => requestHandler,
        // What all tests begin with stays open.
        close: async () => (this.runFork ?? this.present?.db)?.close(),
        clientConfig: () => sdkClientConfig({ region, credentials }, requestHandler),
      },
    );
  }
}

/** What a document client with these options inherits. */
function prototypeOf(options: DocumentClientOptions | undefined): DocumentClient {
  const { prototype } = DocumentClient;
  const base = options?.instanceOf?.prototype;
  return base === undefined ? prototype : Object.create(base, Object.getOwnPropertyDescriptors(prototype));
}
