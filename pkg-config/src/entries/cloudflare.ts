// `snowglobe/cloudflare`. The class is in the entry, because only workerd can import its base class.
import { DurableObject } from 'cloudflare:workers';
import type { Snowglobe } from '../api/snowglobe.js';
import type { GetInput, QueryInput, ScanInput } from '../base/types/document.js';
import type { StreamEvent } from '../base/types/streams.js';
import type { DocumentClient } from '../database/client/document-client.js';
import type { HandlerAnswer, SubscribeOptions } from '../database/streams/streams.js';
import {
  AlarmApi,
  type DestroyOptions,
  defineHandler,
  foreignSocketRejection,
  isOrWraps,
  kvTable,
  MISCONFIGURED,
  nameHandler,
  ObjectHost,
  type ObjectOptions,
  OPTION_NAMES,
  rootIdOf,
  type SpreadOptions,
  type StorageLayout,
  type SyncOptions,
  watchCriticalSections,
  watchRemovals,
} from '../integrations/cloudflare/cloudflare.js';
import type { AlarmInfo, HibernatingSocket, ObjectState } from '../integrations/cloudflare/platform.js';
import type { SyncUser } from '../integrations/sync/server/types.js';
import './workerd.js';

export { type ListTenantsOptions, listTenants, type TenantPage } from '../integrations/cloudflare/cloudflare.js';
export * from './cloudflare-client.js';
export type { DestroyOptions, ObjectOptions, SpreadOptions, StorageLayout, SyncOptions };

type State = ConstructorParameters<typeof DurableObject>[0];
/** `DurableObjectId`, for an application that has Cloudflare's types. */
type IdOf<Context> = Context extends { readonly id: infer Id } ? Id : unknown;

const checkedClasses = new WeakSet<object>();
const classesWithCheckedOptions = new WeakSet<object>();

const HOOKS = ['options', 'syncOptions', 'onStream', 'onAlarm'] as const;

/** Without them, the data has no protection. A static member with another option's name, such as `version`, may be the class's own. */
const PROTECTIONS = ['encryptionKey', 'archive', 'credentials'] as const;

const ignoredStatic = ({ constructor: Class }: SnowglobeObject, name: string, remedy: string): string | undefined =>
  Reflect.get(Class, name) === undefined ? undefined : `static ${name} of ${Class.name} is ignored. ${remedy}`;

function warnIfStatic(object: SnowglobeObject, name: string, remedy: string): void {
  const message = ignoredStatic(object, name, remedy);
  if (message !== undefined) console.warn(`snowglobe: ${message}`);
}

function rejectIfStatic(object: SnowglobeObject, name: string, remedy: string): void {
  const message = ignoredStatic(object, name, remedy);
  if (message !== undefined) throw new TypeError(`${MISCONFIGURED}${message}, or rename it`);
}

/** A class that defines the method may read the static member there. */
function rejectStaticHooks(object: SnowglobeObject): void {
  for (const name of HOOKS) {
    if (object[name] === SnowglobeObject.prototype[name])
      rejectIfStatic(object, name, `Define an instance method ${name}() instead`);
  }
  if (typeof Reflect.get(object.constructor, 'alarm') === 'function' && object.onAlarm === undefined && !hasPlainAlarm(object))
    rejectIfStatic(object, 'alarm', 'Define an instance method alarm() instead');
}

/** A static member with the name of an option has an effect only if `options()` returns that option. */
function checkStaticOptions(object: SnowglobeObject, options: ObjectOptions): void {
  const remedy = 'Return it from an instance method options()';
  for (const name of PROTECTIONS) if (!(name in Object(options))) rejectIfStatic(object, name, remedy);
  if (classesWithCheckedOptions.has(object.constructor)) return;
  classesWithCheckedOptions.add(object.constructor);
  for (const name of OPTION_NAMES) {
    if (name in SnowglobeObject || name === 'template') continue;
    if (/^(?:storage|durability|readOnly)$/.test(name)) warnIfStatic(object, name, 'A SnowglobeObject has no such option');
    else if (!(name in Object(options))) warnIfStatic(object, name, remedy);
  }
}

/** These mistakes would otherwise have no symptom but a missing table, or items that never expire. */
function warnOfMistakes(object: SnowglobeObject, statics: Record<'template' | 'spread' | 'storageLayout', unknown>): void {
  const { constructor: Class } = object;
  if (checkedClasses.has(Class)) return;
  checkedClasses.add(Class);
  for (const [name, value] of Object.entries(statics)) {
    if (value !== undefined || !Object.hasOwn(object, name)) continue;
    console.warn(`snowglobe: the ${name} of ${Class.name} is ignored, because it is not static`);
  }
}

/** Whether the class has its own `alarm()` and no `onAlarm()`, like any other Durable Object. */
const hasPlainAlarm = (object: SnowglobeObject): boolean =>
  object.onAlarm === undefined && !isOrWraps(Object.getPrototypeOf(object).alarm, SnowglobeObject.prototype.alarm);

function rethrowAsMisconfigured(error: unknown): never {
  throw error instanceof TypeError ? new TypeError(MISCONFIGURED + error.message, { cause: error }) : error;
}

/** Invalid options are left as they are, for the host to reject. */
function withBoundCallbacks(stream: SubscribeOptions, object: SnowglobeObject): SubscribeOptions {
  let bound = stream;
  for (const name of ['onFailure', 'onGap'] as const) {
    const callback = stream?.[name];
    if (typeof callback === 'function') bound = { ...bound, [name]: callback.bind(object) };
  }
  return bound;
}

const defineOwn = (object: object, name: string, value: unknown) =>
  Object.defineProperty(object, name, { value, configurable: true, writable: true });

/** Calls the method that an own property hides. */
function callOfClass(object: object, name: string, ...args: unknown[]): unknown {
  const method: unknown = Reflect.get(Object.getPrototypeOf(object), name, object);
  if (typeof method !== 'function') throw new TypeError(`${object.constructor.name} has no ${name}() method`);
  return method.apply(object, args);
}

/**
 * A Durable Object with a database. Extend it, and call it through `connect()`. It has no `fetch` method, so nothing is reachable over HTTP
 * unless the application adds one.
 */
// biome-ignore lint/suspicious/noExplicitAny: a class without a type argument can use any binding.
export class SnowglobeObject<Env = any> extends DurableObject<Env> {
  /**
   * The tables, in any form that `db.createFrom()` accepts, except a file path. After it changes, each object adds the missing tables,
   * GSIs, vector indexes, streams, TTL and PITR at its next wake. Nothing is ever removed.
   */
  static template: string | object | undefined;
  /** The options of `db.streams.subscribe()` for {@link onStream}. In `onFailure` and `onGap`, `this` is the object. */
  static stream: SubscribeOptions | undefined;
  /**
   * Lets the database split over many objects of this class, by size and by load, while it serves requests. It is a preview.
   *
   * After the first split, it cannot be removed. Requests would fail with `InternalServerError`, and `destroy()` and `Snowglobe.open()`
   * with `SpreadRequiredError`, until you add it again.
   */
  static spread: SpreadOptions | undefined;
  /**
   * Where a new database in a SQLite-backed object keeps its large values. The default, `'table'`, is faster. `'key-value'` keeps it readable
   * by earlier releases. An existing database keeps its layout until `connect().migrateLayout()`.
   */
  static storageLayout: StorageLayout | undefined;

  #started: ObjectHost | undefined;
  #rootId: unknown;
  readonly #alarms: AlarmApi;
  /** The `fetch` that a class with `spread` gets. */
  readonly #shardFetch: ((request: Request) => unknown) | undefined;

  constructor(ctx: State, env: Env) {
    super(ctx, env);
    const state = ctx as unknown as ObjectState;
    watchRemovals(state.storage);
    this.#rootId = state.id;
    // They return secrets and rules, and RPC does not expose own properties.
    defineOwn(this, 'options', this.options);
    if (typeof this.syncOptions === 'function') defineOwn(this, 'syncOptions', this.syncOptions);
    // An override need not call the inherited method. The host looks this one up before it is known whether a field opts in to sync.
    defineOwn(this, 'webSocketMessage', (socket: WebSocket, message: unknown) =>
      this.#receiveSync(socket, message) ? undefined : callOfClass(this, 'webSocketMessage', socket, message),
    );
    const alarm = nameHandler((info?: AlarmInfo): unknown => {
      // The host passes `info`, so this is the application's own call, unless a wrapper has dropped the argument.
      if (info === undefined && isOrWraps(this.alarm, alarm)) return callOfClass(this, 'alarm');
      return this.#alarms.run(info, (own) => callOfClass(this, 'alarm', own), !hasPlainAlarm(this));
    }, 'alarm');
    const isAlarmHidden = defineHandler(this, 'alarm', alarm);
    const { template, stream = {}, spread, storageLayout } = new.target as typeof SnowglobeObject;
    if (spread !== undefined) {
      // A socket can only be opened through `fetch`, and other shards forward live queries.
      const value = (request: Request) => this.#host.spread?.live.redeem(request) ?? callOfClass(this, 'fetch', request);
      defineOwn(this, 'fetch', value);
      this.#shardFetch = nameHandler(value, 'fetch');
    }
    const started = state.blockConcurrencyWhile(async () => {
      // The subclass initialises its fields first.
      await undefined;
      rejectStaticHooks(this);
      if (isAlarmHidden()) {
        throw new TypeError(
          `${MISCONFIGURED}alarm of ${new.target.name} is a field, which would stop backups and TTL. Make it a method`,
        );
      }
      warnOfMistakes(this, { template, spread, storageLayout });
      await this.#alarms.start(hasPlainAlarm(this), spread !== undefined);
      if (spread !== undefined) this.#rootId = await rootIdOf(state, spread, env);
      // An object that is about to become a shard cannot look up its tenant yet.
      const options = async (rootId = this.#rootId) => {
        this.#rootId = rootId;
        if (spread !== undefined && rootId === undefined) return {};
        const result = await this.options();
        checkStaticOptions(this, result);
        return result;
      };
      this.#started = await ObjectHost.start(state, {
        options: await options(),
        newOptions: options,
        template,
        onStream: this.onStream?.bind(this),
        stream: withBoundCallbacks(stream, this),
        syncOptions: typeof this.syncOptions === 'function' ? this.syncOptions.bind(this) : undefined,
        awaitsRoot: spread !== undefined && this.#rootId === undefined,
        spread,
        storageLayout,
        env,
        alarm: this.#alarms.shared,
        initialised,
      }).catch(rethrowAsMisconfigured);
    });
    watchCriticalSections(state, started);
    this.#alarms = new AlarmApi(state.storage);
    // This queues behind a `blockConcurrencyWhile()` in the subclass's constructor. If the start fails, the host resets the object.
    const initialised: Promise<unknown> = started.then(() => state.blockConcurrencyWhile(async () => {})).catch(() => {});
  }

  get #host(): ObjectHost {
    if (this.#started !== undefined) return this.#started;
    throw new Error(
      `${MISCONFIGURED}The database is not open yet. In a constructor, use it inside ctx.blockConcurrencyWhile(); options() cannot use it, nor can a field's initializer`,
    );
  }

  /**
   * The id of the object that callers `connect()` to. It is `this.ctx.id`, except in the other shards of a spread database. Use it to
   * identify the tenant in {@link options} and {@link onStream}, but not in the constructor: a new shard learns it afterwards.
   *
   * Do not rely on the id's `name`, which local workerd omits when an alarm wakes the object.
   */
  get rootId(): IdOf<State> {
    return this.#rootId as IdOf<State>;
  }

  /** The database. */
  get db(): Snowglobe {
    return this.#host.instance.db;
  }

  /** A document client for the database. For typed tables, use `this.db.documentClient<Tables>()`. */
  get doc(): DocumentClient {
    return this.#host.instance.doc;
  }

  /**
   * Override it to return options of `Snowglobe.open()`, such as `archive`, `credentials` or an `encryptionKey` from `this.env`. It runs
   * at each wake, and cannot use the database. `storage`, `durability` and `readOnly` are not supported.
   *
   * With `version` and `upgrade`, each tenant is migrated at its next request: see docs/reference/durable-objects.md#migrations.
   *
   * A tenant that gets its first `encryptionKey` serves no request until its data is encrypted.
   *
   * Leave out `cluster` and auto scaling. These simulations delay the template and {@link onStream}, and lose their state at an
   * eviction.
   */
  options(): ObjectOptions | Promise<ObjectOptions> {
    return {};
  }

  /**
   * Define it to serve offline sync, which is a preview. Like {@link options}, it runs at each wake, and cannot use the database. Its
   * rules can, and should read through the `doc` that they receive.
   *
   * The object adds the synchronized tables and `SnowglobeSync`, also to an existing tenant. A definition in `static template` takes
   * precedence.
   *
   * A table that declares no stream gets a `KEYS_ONLY` stream, which {@link onStream} skips while the table is synchronized. To get
   * images later, declare the stream, and replace it with UpdateTable. Rounds fail while a stream is disabled, and replicas reload
   * after it is replaced, or if records expire unread. Failures and filters of {@link onStream} do not affect replicas.
   */
  // biome-ignore lint/suspicious/noExplicitAny: an override chooses the type of its users.
  syncOptions?(): SyncOptions<any> | Promise<SyncOptions<any>>;

  /**
   * Define it to receive the changes of all tables with a stream, as a Lambda function does: at least once, and in order for each item.
   * That includes its own writes. A record's `eventSourceARN` identifies its table.
   */
  onStream?(event: StreamEvent): HandlerAnswer | Promise<HandlerAnswer>;

  /** Define it instead of {@link alarm} for a handler that is retried with exponential backoff until it succeeds. */
  onAlarm?(): unknown;

  /**
   * Sets the same alarm as `ctx.storage.setAlarm()`. `null` clears it.
   *
   * @throws TypeError if `time` is not a Date, epoch milliseconds or null
   */
  async setAlarm(time: Date | number | null): Promise<void> {
    const ms = time instanceof Date ? time.getTime() : time;
    if (ms !== null && !Number.isFinite(ms)) throw new TypeError('setAlarm() expects a Date, epoch milliseconds or null');
    await this.#alarms.set(ms);
  }

  /** Like `ctx.storage.getAlarm()`, it returns the time of your alarm, or null if none is set or its handler is running. */
  getAlarm(): Promise<number | null> {
    return this.#alarms.get();
  }

  /**
   * Returns the response to a WebSocket upgrade request. The socket serves a live query to `followLive()`, and lets the object hibernate.
   * If the request's `Origin` has another host than its URL, the response is 403.
   */
  acceptLive(request: Request, query: GetInput | QueryInput | ScanInput): Response {
    if (typeof request?.headers?.get !== 'function') {
      throw new TypeError('acceptLive() expects the request, to check its Origin: acceptLive(request, query)');
    }
    if (this.#shardFetch !== undefined && !isOrWraps(Reflect.get(this, 'fetch'), this.#shardFetch)) {
      throw new TypeError('With static spread, acceptLive() requires fetch() to be a method of the class, not a field');
    }
    return foreignSocketRejection(request) ?? this.#host.instance.sockets.accept(query);
  }

  /**
   * Serves a replica's POST request, or its WebSocket for hints. `user` is the authenticated user, or undefined if nobody is signed in.
   * A Worker can call it by RPC, except for a socket.
   *
   * A socket stores `user`, which must be small plain data, and reconnects periodically to renew it. `authorize` runs before each hint,
   * so a revoked user gets none, and their replica empties at its next poll.
   *
   * @throws TypeError if the class has no {@link syncOptions}, or `user` is invalid
   */
  async acceptSync<User extends SyncUser>(request: Request, user: User | null | undefined): Promise<Response> {
    const { sync } = this.#host;
    if (sync === undefined) throw new TypeError(`acceptSync() requires a syncOptions() method in ${this.constructor.name}`);
    return sync.accept(request, user);
  }

  #receiveSync(socket: WebSocket, message: unknown): boolean {
    return this.#started?.sync?.sockets.receive(socket as unknown as HibernatingSocket, message) === true;
  }

  /**
   * Deletes everything that the object has stored, including your own keys and the alarm, and ends its requests and live queries. With
   * `spread`, it does so for every shard. An archive gets the last writes and is retained, unless `archive` is `'delete'`.
   *
   * The next request creates a new database, but your constructor runs again only after an eviction.
   */
  destroy(options?: DestroyOptions): Promise<void> {
    return this.#host.destroy(options);
  }

  /**
   * The RPC method that `connect()` calls. Its arguments and result are opaque, so an override must pass them on unchanged. One call can
   * carry several requests: count them with `onRequest`.
   */
  snowglobe(frame: Uint8Array, hint?: string): Promise<Uint8Array> {
    return this.#host.execute(frame, hint) as Promise<Uint8Array>;
  }

  /**
   * Override it, with a method, to handle the alarm of `ctx.storage.setAlarm()`. It is not called for the database's own work. If it throws,
   * it is retried up to six times. The inherited method calls {@link onAlarm}.
   */
  alarm(_info?: { readonly isRetry: boolean; readonly retryCount: number }): void | Promise<void> {
    return Promise.resolve(this.onAlarm?.()).then(() => {});
  }

  /**
   * Override it for your own sockets. If you define it as a class field, call the inherited method, which serves the sockets of
   * {@link acceptSync}.
   */
  webSocketMessage(socket: WebSocket, message: string | ArrayBuffer): void | Promise<void> {
    this.#receiveSync(socket, message);
  }

  /** Completes the closing handshake, and ends a live query. If you override it, call it too. */
  webSocketClose(socket: WebSocket, _code?: number, _reason?: string, _wasClean?: boolean): void | Promise<void> {
    this.#host.instance.sockets.close(socket as unknown as HibernatingSocket, 1000);
  }

  /** Ends a live query. If you override it, call it too. */
  webSocketError(socket: WebSocket, _error?: unknown): void | Promise<void> {
    this.#host.instance.sockets.close(socket as unknown as HibernatingSocket, 1011);
  }
}

nameHandler(SnowglobeObject.prototype.alarm, 'alarm');

/** A {@link SnowglobeObject} with the table of `snowglobe/kv`. Export it from the Worker, and pass its binding to `openKv()`. */
// biome-ignore lint/suspicious/noExplicitAny: a class without a type argument can use any binding.
export class KvObject<Env = any> extends SnowglobeObject<Env> {
  static override template: string | object | undefined = kvTable;
}
