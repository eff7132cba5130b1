// A database in a Durable Object. Its engine is a cache of the storage: the registry may evict it, and the application may remove stored
// data. In both cases the next request reloads it, while clients, subscriptions and live queries stay valid.

import { DatabaseClosedError, isTrap } from '../base/errors.js';
import { clearHostTimeout, hostMicrotask, hostTimeout } from '../base/host-timers.js';
import { StorageError } from '../base/storage-error.js';
import { changeKeyOf, type DatabaseKeeper, type Kept, type Reloadable } from '../database/open.js';
import type { Engine, EngineModule } from '../engine/engine.js';
import type { ResponseKind, Session, StorageState } from '../engine/session.js';
import { engineOptions, type Settings } from '../options/options.js';
import { release, share } from '../persistence/sharing.js';
import { type StorageEvent, StorageEvents } from '../persistence/storage-events.js';
import type { StorageAdapter } from '../storage/adapter.js';
import { type DurableObjectStorage, hostStorageOf } from '../storage/durable-object.js';
import type { OwnKey } from '../storage/encryption/encrypted-storage.js';
import type { LocalDatabase } from '../tabs/tab.js';
import { emptiedError, type GuardedStorage } from './guarded-storage.js';
import { Workload } from './lease.js';
import { unleased } from './leased-module.js';
import { EvictedError, type Loaded, load } from './load.js';
import { registry } from './registry.js';
import { type EngineSource, ReloadingEngine } from './reloading-engine.js';

/** Creates an engine and its persistence. */
export type Opener = (
  module: EngineModule,
  settings: Settings,
  storage: StorageAdapter,
  tell: (event: StorageEvent) => void,
) => Promise<LocalDatabase>;

/** How long an opening waits for another one in the same object that makes no progress. */
const HANDOVER_MS = 1_000;

/** By `ctx.storage` and name, the opening that may write. If a database is opened twice, the two take turns. */
const writers = new WeakMap<object, Map<string, ObjectDatabase>>();

export class ObjectDatabase implements DatabaseKeeper, EngineSource, Reloadable {
  readonly workload = new Workload();
  onTrap: (cause: unknown) => void = () => {};
  onSettled: () => void = () => {};
  readonly #engine = new ReloadingEngine(this);
  readonly #events = new StorageEvents();
  readonly #storage: DurableObjectStorage;
  readonly #writers: Map<string, ObjectDatabase>;
  readonly #reopen: Opener;
  #settings: Settings;
  #module: EngineModule | undefined;
  #session: Session | undefined;
  #rewound: (() => void) | undefined;
  #loaded: Loaded | undefined;
  #loading: Promise<void> | undefined;
  /** The guard of the last engine, if that had stored everything. */
  #previous: GuardedStorage | undefined;
  readonly #waiting = new Set<Promise<unknown>>();
  #isFailing = false;
  /** Set while there is no engine, if the last one had unstored changes or the last load has failed. */
  #fault: string | undefined;
  /** Why nothing is loaded any more. */
  #ended: Error | undefined;

  private constructor(storage: DurableObjectStorage, settings: Settings, reopen: Opener) {
    this.#storage = storage;
    this.#settings = settings;
    this.#reopen = reopen;
    const host = hostStorageOf(storage);
    this.#writers = writers.get(host) ?? new Map();
    writers.set(host, this.#writers);
  }

  /** `first` creates the first engine, and `reopen` the later ones. */
  static async open(storage: DurableObjectStorage, settings: Settings, first: Opener, reopen: Opener): Promise<Kept> {
    const database = new ObjectDatabase(share(storage) as DurableObjectStorage, settings, reopen);
    try {
      await database.#hold(database.#load(first));
    } catch (error) {
      await database.#end(error as Error);
      throw error;
    }
    database.#settings = { ...settings, onProgress: undefined };
    const engine = database.#engine;
    return {
      module: engine.module,
      engine: engine as unknown as Engine,
      keeper: database,
      events: database.#events,
      reloadable: database,
    };
  }

  get module(): EngineModule {
    return this.#module!;
  }

  connect(session: Session, rewound: () => void): void {
    this.#rewound = rewound;
    this.#session = session;
    this.#engine.onBufferReplaced = () => {
      session.base = 0;
      session.limit = 0;
    };
  }

  notify(): void {
    try {
      this.#session?.pass();
    } catch {
      // A clock function that throws fails the next call, too, which has a caller to tell.
    }
  }

  withEmptyEngine<Result>(use: (engine: Engine) => Result): Result {
    const engine = new this.module.Engine(engineOptions(this.#settings));
    try {
      return use(engine);
    } finally {
      engine.free();
    }
  }

  checkLease(): void {
    if (this.#loaded?.lease.isRevoked === true) this.#unload(new EvictedError());
  }

  get #current(): Loaded | undefined {
    this.checkLease();
    return this.#loaded;
  }

  isReady(): boolean {
    return this.#current?.guard.isIntactNow() === true;
  }

  whenReady<Result>(work: () => Result): Promise<Result> {
    return this.#hold(this.#verify(work));
  }

  withEngine<Result>(work: () => Result): Result | Promise<Result> {
    if (this.#engine.isQueueEmpty && this.isReady()) return work();
    return this.#engine.queueExecuted().then(() => this.whenReady(work));
  }

  /** Keeps the engine from being evicted as idle while `work` runs. */
  #hold<Result>(work: Promise<Result>): Promise<Result> {
    const held = work.finally(() => {
      this.#waiting.delete(held);
      this.workload.waiters = this.#waiting.size;
    });
    this.#waiting.add(held);
    this.workload.waiters = this.#waiting.size;
    return held;
  }

  async #verify<Result>(work: () => Result): Promise<Result> {
    for (;;) {
      if (this.#ended !== undefined) throw this.#ended;
      const loaded = this.#current;
      if (loaded === undefined) {
        this.#loading ??= this.#load(this.#reopen).finally(() => {
          this.#loading = undefined;
        });
        await this.#loading.catch((error) => {
          this.#fault = String(error);
          throw error;
        });
        continue;
      }
      const isIntact = await loaded.guard.isIntact();
      if (loaded !== this.#current) continue;
      if (!isIntact) {
        const error = emptiedError(this.#settings.name);
        if (loaded.lease.hasUnstoredWrites && !this.#isFailing) this.#tell({ state: 'failing', reason: error.reason, error });
        this.#unload(error);
        continue;
      }
      try {
        return work();
      } catch (error) {
        if (isTrap(error)) this.onTrap(error);
        throw error;
      }
    }
  }

  async #load(open: Opener): Promise<void> {
    await this.#becomeWriter();
    const isUnchanged = (await this.#previous?.isIntact()) === true;
    const settings = this.#settings;
    const loaded = await load(
      this.#storage,
      settings,
      (module, guard) => open(module, settings, guard, (event) => this.#tell(event)),
      {
        workload: this.workload,
        onRevoked: () => this.checkLease(),
      },
    );
    const { engine, keeper, lease, module } = loaded;
    if (this.#ended !== undefined || this.#writers.get(settings.name) !== this) {
      registry.revoke(lease);
      void keeper.abandon(new EvictedError());
      return;
    }
    this.#loaded = loaded;
    this.#module = module;
    this.#previous = undefined;
    keeper.onTrap = (cause) => this.onTrap(cause);
    keeper.onSettled = () => {
      if (!lease.isRevoked && keeper.state().isSaved) lease.markSaved(unleased(engine));
      this.onSettled();
    };
    this.#engine.attach(engine, module, isUnchanged);
    if (!isUnchanged && this.#session?.isOpen === true) this.#rewound?.();
    if (this.#isFailing) this.#tell({ state: 'saved' });
    if (this.#fault === undefined) return;
    this.#fault = undefined;
    this.onSettled();
  }

  #tell(event: StorageEvent): void {
    if (event.state !== 'growing') this.#isFailing = event.state === 'failing';
    this.#events.tell(event);
  }

  /** Drops the engine. Only called in this object's own context. */
  #unload(reason: Error): void {
    const loaded = this.#loaded;
    if (loaded === undefined) return;
    const { guard, keeper, lease } = loaded;
    this.#loaded = undefined;
    registry.revoke(lease);
    this.#previous = lease.wasSaved ? guard : undefined;
    void keeper.abandon(reason);
    if (!lease.wasSaved) this.#fault = reason.message;
    const hasFailedRequests = this.#engine.detach(lease.summary, reason, lease.wasSaved);
    // The session may be in the middle of a call.
    if (hasFailedRequests || !lease.wasSaved) hostMicrotask(() => this.notify());
  }

  /** Waits until another opening of the same database has finished its work, and unloads it. */
  async #becomeWriter(): Promise<void> {
    const { name } = this.#settings;
    for (let other = this.#writers.get(name); other !== undefined && other !== this; other = this.#writers.get(name)) {
      if (other.#isBusy && (await other.#makesProgress())) continue;
      if (other.#current?.lease.hasUnstoredWrites === true && (await other.#loaded?.guard.isIntact())) {
        throw new StorageError('busy', `the database "${name}" is open in this object, and has writes that it cannot store`);
      }
      if (other !== this.#writers.get(name)) continue;
      other.#unload(new Error('the database was opened again in the same object'));
      other.#previous = undefined;
      break;
    }
    this.#writers.set(name, this);
  }

  get #isBusy(): boolean {
    return this.#waiting.size > 0 || this.#current?.lease.isIdle === false;
  }

  /** Waits for the work in flight. Returns false if that fails or takes too long. */
  async #makesProgress(): Promise<boolean> {
    const finish = async (): Promise<boolean> => {
      await Promise.allSettled(this.#waiting);
      await this.#current?.keeper.save();
      // A checkpoint or a request with simulated latency has no promise to wait for.
      if (this.#isBusy) await new Promise((resolve) => hostTimeout(resolve, 1));
      return true;
    };
    const { usedTick } = this.workload;
    let timer: ReturnType<typeof hostTimeout> | undefined;
    const timeout = new Promise<boolean>((resolve) => {
      timer = hostTimeout(() => resolve(this.workload.usedTick !== usedTick), HANDOVER_MS);
    });
    return Promise.race([finish().catch(() => false), timeout]).finally(() => clearHostTimeout(timer));
  }

  changeKey(key: OwnKey): Promise<void> {
    const change = async (): Promise<void> => {
      await this.whenReady(() => changeKeyOf(this.#loaded?.encryption, key));
      this.#settings = { ...this.#settings, encryptionKey: key };
    };
    return this.#hold(change());
  }

  touch(): void {
    this.#current?.keeper.touch();
  }

  whenStored(kind: ResponseKind): Promise<void> | undefined {
    return this.#current?.keeper.whenStored(kind);
  }

  state(): StorageState {
    return this.#current?.keeper.state() ?? { isSaved: true, savedAtElapsed: undefined, fault: this.#fault };
  }

  async save(): Promise<void> {
    await this.#engine.queueExecuted();
    await (this.#current?.keeper.save() ?? this.#storage.sync());
  }

  async close(): Promise<void> {
    await Promise.allSettled(this.#waiting);
    try {
      if (this.#ended === undefined) await (this.#current?.keeper.close() ?? this.#storage.sync());
    } finally {
      await this.#end(new DatabaseClosedError());
    }
  }

  abandon(failure: Error): void {
    this.#loaded?.lease.noteTrap();
    this.#end(failure).catch(() => {});
    // The other databases reload in a new instance.
    registry.revokeIdle((module) => module === this.#module);
  }

  async #end(reason: Error): Promise<void> {
    if (this.#ended !== undefined) return;
    this.#ended = reason;
    this.#unload(reason);
    if (this.#writers.get(this.#settings.name) === this) this.#writers.delete(this.#settings.name);
    await release(this.#storage);
  }
}
