// The object's side of `static spread`: it makes the object a shard, serves the calls of its peers, and erases it. The protocol itself is in
// the engine (src/shard).
import { makeClock } from '../../../../base/clock.js';
import { copyOf } from '../../../../database/engine/backend.js';
import { engineModule } from '../../../../database/engine/engine.js';
import { Pending } from '../../../../database/engine/pending.js';
import { Session } from '../../../../database/engine/session.js';
import type { ShardIdentity } from '../../../../database/engine/shard.js';
import { NEVER } from '../../../../database/jobs/job.js';
import { engineOptions, type Settings } from '../../../../database/options/options.js';
import type { Namespace } from '../../platform.js';
import { failureFrame, goneFrame, SHARDS, successFrame, WITH_STORED_BYTES, withRouting } from '../../protocol.js';
import { type Hint, needsRouting, ROOT, shardName } from '../../shard-map.js';
import type { ContinuousWork } from '../alarm-waker.js';
import type { ObjectArchive } from '../archive/object-archive.js';
import type { StorageLayout } from '../layout.js';
import type { Schema } from '../schema.js';
import type { OperationHandler, ServiceHost } from '../service.js';
import { storedBytesOf } from '../stored-bytes.js';
import type { StreamTrigger } from '../stream-trigger.js';
import type { TemplateUpgrade } from '../template-upgrade.js';
import { type CrossCheck, type Maintainer, type MaintenanceTask, maintenanceTasks } from './all-shards.js';
import { type Begin, checkOptions, storeBegin } from './begin.js';
import { Carrier } from './carrier.js';
import { identityOf, ShardOperation } from './engine.js';
import { LiveForwarder } from './live.js';
import { type Addressee, decodeJson, encodeJson, NO_BYTES, Peers, parseCall, UNKNOWN_CALL } from './peers.js';
import { StreamHandover } from './stream-handover.js';
import { SpreadTemplate } from './template.js';

/** A comparison of the GSIs pauses for 2 ms after each 256 KB, so it reads at most 64 MB in this time. */
const RENEWAL_MS = 500;

/** The parts of the `ObjectHost`. */
export interface ShardObject extends ServiceHost {
  readonly archive: ObjectArchive;
  readonly shardOperations: ReadonlyMap<string, OperationHandler>;
  template(): string | object | undefined;
  readonly trigger: StreamTrigger | undefined;
  /** Resolves after the application's constructor. */
  readonly initialised: Promise<unknown>;
  /** False during the first load, which precedes any code of the application. */
  hasStarted(): boolean;
  /** Deletes all stored values and the alarm. */
  erase(): Promise<void>;
  /** Calls `options()` and `syncOptions()` again, for the database of that root. */
  settingsFor(root: string): Promise<Settings>;
  /** Deletes only the database, and changes {@link settings}. No load begins before `store` has ended. */
  restart(settings: Settings, store: () => Promise<void>): Promise<void>;
}

export class Spread implements Maintainer, ContinuousWork {
  readonly live: LiveForwarder;
  /** In a child that has just begun, the layout of its parent. So a split never locks out the release that wrote the database. */
  inheritedLayout: StorageLayout | undefined;
  readonly #object: ShardObject;
  readonly #peers: Peers;
  readonly #template: SpreadTemplate;
  readonly #handover: StreamHandover | undefined;
  /** That of the current engine, or else of the last one. */
  #carrier: Carrier | undefined;
  /** Any shard but the root is a child. An object counts as a root until its data or a `Begin` message says otherwise. */
  #role: 'root' | 'child' | 'erased child' = 'root';
  #becomingChild: Promise<void> | undefined;

  constructor(namespace: Namespace, object: ShardObject) {
    this.#object = object;
    this.#peers = new Peers(namespace, object.ctx.id, object.alarm);
    this.#template = new SpreadTemplate(object, this.#peers);
    this.#handover = object.trigger && new StreamHandover(object, object.trigger, this.#peers, () => this.#role !== 'root');
    this.live = new LiveForwarder(object, this.#peers, () => this.#carrier);
    object.waker.add('shard', this);
  }

  /** @throws Error in a shard that was erased: work in flight, such as `onStream()`, would leave a new database that nobody deletes */
  beforeLoad(): void {
    if (this.#role === 'erased child' && this.#object.isEmpty()) throw new Error('the database was deleted');
  }

  /** Runs in each load. Returns an upgrade if the load must not apply the template. */
  async prepare(session: Session, schema: Schema | undefined, mayApplyTemplate: boolean): Promise<TemplateUpgrade | undefined> {
    if ((identityOf(session)?.number ?? ROOT) !== ROOT) this.#role = 'child';
    const isChild = this.#role !== 'root';
    if (isChild) await this.#handover?.prepare();
    return this.#template.prepare(session, schema, mayApplyTemplate, isChild);
  }

  /** Follows a new engine. */
  attach(session: Session): void {
    this.#carrier = new Carrier(session, this.#peers, this.#object, () => this.#erase());
    this.#template.start(session, this.#object.instance().database.backend);
    void this.#handover?.run(this.#carrier.identity);
  }

  get nextTime(): number {
    return Math.min(this.#carrier?.nextTime ?? NEVER, this.#handover?.nextTime ?? NEVER);
  }

  get needsEngine(): boolean {
    return this.nextTime !== NEVER;
  }

  async run(): Promise<void> {
    const carrier = this.#carrier;
    if (carrier?.session.isOpen !== true) return;
    await Promise.all([carrier.run(), this.#handover?.run(carrier.identity)]);
  }

  #loaded<Result>(use: (carrier: Carrier) => Result): Promise<Awaited<Result>> {
    return this.#object.loaded(() => use(this.#carrier!));
  }

  get isRoot(): boolean {
    return this.#role === 'root';
  }

  get identity(): ShardIdentity | undefined {
    return this.#carrier?.identity;
  }

  async shardNumbers(): Promise<number[]> {
    return (await this.#listShards()).map(({ number }) => number);
  }

  /** Returns undefined if that shard is this object. */
  callPeer(shard: number, operation: string, body: Uint8Array): Promise<Uint8Array> | undefined {
    const { identity } = this;
    return identity === undefined || identity.number === shard ? undefined : this.#peers.call(identity, shard, operation, body);
  }

  /** Whether this is the active shard that a client's hint names. */
  isAddressee({ database, shard }: Hint): boolean | Promise<boolean> {
    const matches = ({ identity }: Carrier): boolean =>
      identity?.isActive === true && identity.number === shard && identity.database === database;
    if (this.#object.isEmpty()) return false;
    // An active shard keeps its identity until it is erased.
    return (this.#carrier !== undefined && matches(this.#carrier)) || this.#loaded(matches);
  }

  /** Whether the sender of a hint takes this shard for the owner of keys that it would have to forward. */
  isMisrouted({ database, shard, to }: Hint): boolean {
    const routing = this.#carrier?.routing;
    return routing?.number === shard && (database === routing.database ? to !== routing.to : shard === ROOT);
  }

  withRouting(response: Uint8Array, hint: Hint | undefined): Uint8Array {
    const routing = hint && this.#carrier?.routing;
    return routing !== undefined && needsRouting(hint, routing) ? withRouting(response, JSON.stringify(routing)) : response;
  }

  /** Executes an operation whose name starts with `#`, and returns the frame of its response. */
  async execute(name: string, bytes: Uint8Array): Promise<Uint8Array> {
    if (name === SHARDS)
      return successFrame(encodeJson(await (bytes[0] === WITH_STORED_BYTES ? this.#measureShards() : this.#listShards())));
    const call = parseCall(name);
    switch (call?.operation) {
      case 'begin':
        if (this.#role === 'erased child' || !this.#peers.isNamed(call)) return goneFrame();
        return successFrame(await this.#begin(decodeJson(bytes)));
      case 'peer':
        return successFrame(await this.#receive(call, bytes));
      case 'destroy':
        if (await this.#isShard(call)) await this.destroy(bytes[0] === 1);
        return successFrame(NO_BYTES);
      case 'template':
        return this.#respond(call, () => this.#template.confirm(bytes));
      case 'handled':
        return this.#respond(call, () => this.#handover?.mayChildrenStart() ?? true);
      case 'live':
        return this.#respond(call, () => this.live.grant(bytes));
      case 'maintain':
        return this.#respond(call, () => this.#maintainHere(decodeJson(bytes)));
      case 'pace':
        return this.#respond(call, () => this.#carrier?.archivePace?.awaitUploads());
      case 'measure':
        return this.#respond(call, () => this.#storedBytes(call.number));
      default: {
        const handler = call && this.#object.shardOperations.get(call.operation);
        if (handler === undefined) return failureFrame(UNKNOWN_CALL);
        return (await this.#isShard(call!)) ? successFrame(await handler(bytes)) : goneFrame();
      }
    }
  }

  /** Only the client knows the root's name. */
  #listShards(): Promise<{ number: number; name: string | undefined }[]> {
    return this.#loaded(async (carrier) =>
      decodeJson<{ number: number }[]>(await carrier.execute(ShardOperation.Shards, NO_BYTES)).map((shard) => ({
        ...shard,
        name: shard.number === ROOT ? undefined : shardName(carrier.identity!.database, shard.number),
      })),
    );
  }

  async #measureShards(): Promise<object[]> {
    const shards = await this.#listShards();
    return Promise.all(shards.map(async (shard) => ({ ...shard, storedBytes: await this.#storedBytes(shard.number) })));
  }

  async #storedBytes(shard: number): Promise<number> {
    const identity = this.#carrier?.identity;
    if (identity === undefined || shard === identity.number)
      return storedBytesOf(this.#object.ctx.storage, this.#object.instance());
    return decodeJson(await this.#peers.call(identity, shard, 'measure', NO_BYTES));
  }

  async #isShard({ database, number }: Addressee): Promise<boolean> {
    return (
      !this.#object.isEmpty() && this.#loaded(({ identity }) => identity?.database === database && identity.number === number)
    );
  }

  async #respond(addressee: Addressee, result: () => unknown): Promise<Uint8Array> {
    return (await this.#isShard(addressee)) ? successFrame(encodeJson(await result())) : goneFrame();
  }

  async #begin(begin: Begin): Promise<Uint8Array> {
    this.#becomingChild ??= this.#becomeChild(begin).catch((error) => {
      // The parent's retries keep this instance in memory, so they must not all get this failure.
      this.#becomingChild = undefined;
      throw error;
    });
    await this.#becomingChild;
    return this.#loaded((carrier) => carrier.execute(ShardOperation.Peer, Uint8Array.from(begin.message)));
  }

  /** The application's constructor may have created a database in the new object, which the engine would not accept as a child. */
  async #becomeChild(begin: Begin): Promise<void> {
    const object = this.#object;
    if (!object.isEmpty() && (await this.#loaded(({ identity }) => identity !== undefined))) return;
    const settings = await object.settingsFor(begin.root);
    await checkOptions(begin, settings);
    this.#role = 'child';
    this.inheritedLayout = begin.layout ?? 'key-value';
    await object.restart(settings, () => storeBegin(object.ctx, begin));
  }

  async #receive(addressee: Addressee, message: Uint8Array): Promise<Uint8Array> {
    let isShard = false;
    const reply = this.#object.isEmpty()
      ? await this.#replyWithoutDatabase(message)
      : await this.#loaded((carrier) => {
          isShard = carrier.identity !== undefined;
          // Its reply might confirm a change that is only in memory.
          const fault = carrier.session.storageState()?.fault;
          if (fault === undefined) return carrier.execute(ShardOperation.Peer, message);
          carrier.session.tick();
          throw new Error(fault);
        });
    // A split that was abandoned before it reached this object, or a late message to an erased one. It may have woken the constructor.
    if (!isShard && this.#peers.isNamed(addressee)) await this.#erase(true);
    void this.#handover?.run(this.#carrier?.identity);
    if (this.#carrier?.routing !== undefined) this.#template.follow(this.#carrier.session);
    return reply;
  }

  /** A load would create a database, so an engine in memory replies. */
  async #replyWithoutDatabase(message: Uint8Array): Promise<Uint8Array> {
    const { settings } = this.#object;
    const module = await engineModule();
    const session = new Session(new module.Engine(engineOptions(settings)), module, makeClock('real', 0), {
      seed: 0,
      sequence: 0,
    });
    try {
      const reply = session.executeOnce(ShardOperation.Peer, message, { read: copyOf });
      if (reply instanceof Pending) throw new Error('the database was deleted');
      return reply;
    } finally {
      await session.drain(false);
      await session.close();
    }
  }

  async #erase(isChild = this.#role !== 'root'): Promise<void> {
    if (isChild) this.#role = 'erased child';
    try {
      await this.#object.erase();
    } finally {
      this.#carrier = undefined;
    }
  }

  /** Deletes every shard, the root last. Once the root has begun, it finishes even if this call fails. */
  async destroy(deletesArchive: boolean): Promise<void> {
    const { archive } = this.#object;
    const destroyHere = async (): Promise<unknown> =>
      this.#object.isEmpty()
        ? this.#erase()
        : this.#loaded((carrier) => (carrier.identity ? carrier.execute(ShardOperation.Destroy, NO_BYTES) : this.#erase()));
    if (this.#object.isEmpty()) return archive.destroy(deletesArchive, false, destroyHere);
    await this.#loaded(async ({ identity, isRetired }) => {
      if (identity === undefined || identity.number === ROOT) await archive.destroy(deletesArchive, isRetired, destroyHere);
      // This shard's engine is erased before the root responds.
      else await this.#peers.callUntimed(identity, ROOT, 'destroy', Uint8Array.of(Number(deletesArchive)));
    });
  }

  async crossCheck(): Promise<CrossCheck> {
    const { alarm } = this.#object;
    // Messages renew the CPU limit of the other shards, but this one gets none.
    const renew = (): void => {
      void alarm.nextRun();
      cancel = alarm.pauses.timeout(renew, RENEWAL_MS);
    };
    let cancel = alarm.pauses.timeout(renew, RENEWAL_MS);
    try {
      return decodeJson(await this.#loaded((carrier) => carrier.execute(ShardOperation.Verify, NO_BYTES)));
    } finally {
      cancel();
    }
  }

  async maintain<Result>(task: MaintenanceTask): Promise<Result[]> {
    const shards = await this.#listShards();
    const identity = this.#carrier?.identity;
    const results: unknown[] = [];
    for (const { number } of shards) {
      if (identity === undefined || number === identity.number) results.push(await this.#maintainHere(task));
      else results.push(decodeJson(await this.#peers.callUntimed(identity, number, 'maintain', encodeJson(task))));
    }
    return results as Result[];
  }

  async #maintainHere(task: MaintenanceTask): Promise<unknown> {
    return this.#object.instance().database.backend.control<unknown>(`database.${task}`, [], maintenanceTasks[task]);
  }
}
