// A database in a Durable Object. Its engine is a cache of the storage: the registry may evict it, and the application may remove stored
// data. In both cases the next request reloads it, while clients, subscriptions and live queries stay valid.

import { deferred } from '../../base/deferred.js';
import { DatabaseClosedError } from '../../base/errors.js';
import { clearHostTimeout, elapsedMs, hostMicrotask, hostTimeout } from '../../base/host-timers.js';
import { StorageError } from '../../base/storage-error.js';
import type { Engine, EngineModule } from '../../database/engine/engine.js';
import type { Session } from '../../database/engine/session.js';
import { type Job, NEVER } from '../../database/jobs/job.js';
import { Jobs } from '../../database/jobs/jobs.js';
import { COMMIT_RETRY } from '../../database/jobs/kinds.js';
import { TimerWaker } from '../../database/jobs/wakers.js';
import { engineOptions, type Settings } from '../../database/options/options.js';
import { changeKeyOf, type StoredDatabase } from '../../database/owner/local-database.js';
import { release, share } from '../../database/owner/sharing.js';
import { type StorageEvent, StorageEvents } from '../../database/owner/storage-events.js';
import type { StorageAdapter } from '../../database/storage/adapter.js';
import type { MasterKey } from '../../database/storage/encryption/encrypted-storage.js';
import { type DurableObjectStorage, hostStorageOf } from './durable-object.js';
import { emptiedError, type GuardedStorage } from './guarded-storage.js';
import { Workload } from './lease.js';
import { unleased } from './leased-module.js';
import { EvictedError, type Loaded, load } from './load.js';
import { type ObjectPauses, pausesOf } from './pauses.js';
import { registry } from './registry.js';
import { type EngineSource, ReloadingBackend } from './reloading-backend.js';

/** Creates an engine and its persistence. */
export type Opener = (
  module: EngineModule,
  settings: Settings,
  storage: StorageAdapter,
  tell: (event: StorageEvent) => void,
) => Promise<StoredDatabase>;

/** How long an opening waits for another one in the same object that makes no progress. */
const HANDOVER_MS = 1_000;

/** The minimum time between two reloads that discard a batch for which the storage has no space. */
const DISCARD_MS = 5_000;

const RELOAD_MS = { first: 1_000, max: 60_000 };

const DELETED = 'the database was deleted';

/** By `ctx.storage` and name, the opening that may write. If a database is opened twice, the two take turns. */
const writers = new WeakMap<object, Map<string, ObjectDatabase>>();

export class ObjectDatabase implements EngineSource {
  readonly workload = new Workload();
  readonly pauses: ObjectPauses;
  readonly backend: ReloadingBackend;
  readonly closed = deferred();
  readonly events = new StorageEvents();
  /** Set while there is no engine, if the last one had unstored changes or the last load has failed. */
  fault: string | undefined;
  settings: Settings;
  /** Called before each load. It may replace {@link settings}. */
  beforeLoad: (() => Promise<void>) | undefined;
  /** Called after each load, before the requests that wait for it. `isUnchanged` says that it has the data of the previous engine. */
  onLoad: ((session: Session, isUnchanged: boolean) => Promise<void>) | undefined;
  /**
   * Called when an engine is unloaded in an atomic upgrade. The rest of that upgrade must not reach the next engine, which would store it.
   * It may be called inside a call of the engine.
   */
  onAttemptLost: (reason: Error, isEviction: boolean) => void = (reason) =>
    void this.#end(new Error(`the upgrade was interrupted, because ${reason.message}`, { cause: reason })).catch(() => {});
  /** Counts the calls of {@link discard}. */
  discards = 0;
  /** Counts the engines that have left an interrupted wasm instance. */
  #interruptions = 0;
  readonly #storage: DurableObjectStorage;
  readonly #writers: Map<string, ObjectDatabase>;
  readonly #reopen: Opener;
  readonly #jobs: Jobs;
  /** The stored jobs of the last engine, while there is none. */
  readonly #suspended: Jobs;
  #module: EngineModule | undefined;
  #onRewind: (() => void) | undefined;
  #loaded: Loaded | undefined;
  #loading: Promise<void> | undefined;
  /** The guard of the last engine, if that had stored everything. */
  #previous: GuardedStorage | undefined;
  readonly #waiting = new Set<Promise<unknown>>();
  /** The error of a shard's commit that does not fit. No reserve bounds its batches, so the retries might fail forever. */
  #overflow: StorageError | undefined;
  #discardTime = 0;
  #isShardFailing = false;
  /** Why the last checkpoint of the last engine has failed, unless its data was removed. */
  #checkpointError: unknown;
  /** Why nothing is loaded any more. */
  #ended: Error | undefined;

  /** The first request loads it. */
  constructor(storage: DurableObjectStorage, settings: Settings, reopen: Opener) {
    this.#storage = share(storage) as DurableObjectStorage;
    this.settings = settings;
    this.#reopen = reopen;
    this.#jobs = settings.host.jobs ?? new Jobs(new TimerWaker(settings.host.hasTimers));
    this.#suspended = this.#jobs.scope();
    const host = hostStorageOf(storage);
    this.pauses = pausesOf(host);
    this.backend = new ReloadingBackend(this, settings);
    this.#writers = writers.get(host) ?? new Map();
    writers.set(host, this.#writers);
  }

  /** `first` creates the first engine, and `reopen` the later ones. */
  static async open(storage: DurableObjectStorage, settings: Settings, first: Opener, reopen: Opener): Promise<ObjectDatabase> {
    const database = new ObjectDatabase(storage, settings, reopen);
    try {
      await database.#hold(database.#load(first));
    } catch (error) {
      await database.#end(error as Error);
      throw error;
    }
    database.settings = { ...settings, onProgress: undefined };
    return database;
  }

  onRewind(listener: () => void): void {
    this.#onRewind = listener;
  }

  emptyEngine(): Engine {
    return new this.#module!.Engine(engineOptions(this.settings));
  }

  checkLease(): void {
    if (this.#loaded !== undefined && registry.check(this.#loaded.lease)) this.#unload(new EvictedError());
  }

  get #current(): Loaded | undefined {
    this.checkLease();
    return this.#loaded;
  }

  isReady(): boolean {
    return (
      this.#current?.guard.isIntactNow() === true &&
      !this.#mustDiscard &&
      !this.#loaded!.lease.isStaying &&
      this.#dueCommitRetry === undefined
    );
  }

  /** After a failed commit, a shard rejects reads too, and no timer retries it. So a request waits for a retry that is due. */
  get #dueCommitRetry(): Job | undefined {
    if (!this.#isShardFailing) return undefined;
    return [...this.#loaded!.persistence.jobs.own].find(({ kind, waitMs }) => kind === COMMIT_RETRY && waitMs === 0);
  }

  get #mustDiscard(): boolean {
    return this.#overflow !== undefined && elapsedMs() >= this.#discardTime;
  }

  whenReady(work: () => void): Promise<void> {
    this.pauses.interrupt();
    return this.#hold(this.#verify(work));
  }

  /** Repeats idempotent work that has lost its engine because another object's request was terminated. */
  retryIfInterrupted<Result>(work: () => Promise<Result>): Promise<Result> {
    const [interruptions, { discards }] = [this.#interruptions, this];
    return work().catch((error) => {
      this.checkLease();
      if (interruptions === this.#interruptions || discards !== this.discards) throw error;
      return this.retryIfInterrupted(work);
    });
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

  async #verify(work: () => void): Promise<void> {
    const { discards } = this;
    let mayDiscard = this.#loaded !== undefined;
    for (;;) {
      if (this.#ended !== undefined) throw this.#ended;
      if (discards !== this.discards) throw new Error(DELETED);
      const loaded = this.#current;
      if (loaded === undefined) {
        this.#loading ??= this.#load(this.#reopen).finally(() => {
          this.#loading = undefined;
        });
        await this.#loading.catch((error) => {
          this.fault = String(error);
          throw error;
        });
        continue;
      }
      const isIntact = await loaded.guard.isIntact();
      if (loaded !== this.#current) continue;
      if (!isIntact) {
        const error = emptiedError(this.settings.name);
        if (loaded.lease.hasUnstoredWrites && this.events.state !== 'failing')
          this.events.tell({ state: 'failing', reason: error.reason, error });
        this.#unload(error);
        this.#checkpointError = undefined;
        continue;
      }
      if (loaded.lease.isStaying) {
        // While the storage fails, the engine keeps its relaxed writes, and serves.
        await loaded.persistence.save().catch(() => {});
        registry.sweep();
        if (loaded !== this.#current) continue;
      }
      if (mayDiscard && this.#mustDiscard) {
        mayDiscard = false;
        this.#discardTime = elapsedMs() + DISCARD_MS;
        this.#unload(this.#overflow!);
        continue;
      }
      const retry = this.#dueCommitRetry;
      if (retry !== undefined) {
        await retry.runIfDue();
        if (loaded !== this.#current) continue;
      }
      this.backend.resume();
      return work();
    }
  }

  async #load(open: Opener): Promise<void> {
    await this.#becomeWriter();
    if (this.beforeLoad !== undefined) await this.beforeLoad();
    const isIntact = (await this.#previous?.isIntact()) === true;
    if (this.#previous !== undefined && !isIntact) this.#checkpointError = undefined;
    const settings = { ...this.settings, host: { ...this.settings.host, jobs: this.#jobs } };
    // A rollback is ordinary, and with strict durability, only its own callers lose a write.
    const notify = (event: StorageEvent): void =>
      this.events.tell(event, event.reason !== 'emptied' || settings.durability !== 'strict');
    const loaded = await load(this.#storage, settings, (module, current, guard) => open(module, current, guard, notify), {
      workload: this.workload,
      onRevoked: () => this.checkLease(),
    });
    const { engine, persistence, lease, module } = loaded;
    const isUnchanged = isIntact && loaded.isModified !== true;
    if (lease.isRevoked || this.#ended !== undefined || this.#writers.get(settings.name) !== this) {
      registry.revoke(lease);
      void persistence.abandon(new EvictedError());
      return;
    }
    this.#loaded = loaded;
    this.#suspended.close();
    this.#module = module;
    this.#previous = undefined;
    this.fault = undefined;
    persistence.checkpointRetry.inherit(this.#checkpointError);
    this.backend.load(loaded, isUnchanged);
    // The session has set these.
    const session = this.backend.session!;
    const [{ onSettled }, { onFailure }] = [persistence.hooks, session];
    persistence.hooks.onSettled = (isCommitted) => {
      if (!lease.isRevoked) {
        const { isSaved, fault, error } = persistence.state();
        if (isSaved) lease.markSaved(unleased(engine));
        if (isSaved && lease.isStaying) hostMicrotask(() => registry.sweep());
        const isFull = fault !== undefined && error instanceof StorageError && error.reason === 'full';
        this.#overflow = isFull && session.isShard ? error : undefined;
        this.#isShardFailing = fault !== undefined && session.isShard;
      }
      onSettled(isCommitted);
    };
    session.onFailure = (failure) => {
      onFailure?.(failure);
      this.#abandon(failure);
    };
    if (!isUnchanged && this.backend.isOpen) this.#onRewind?.();
    if (this.events.state !== 'saved' || this.events.isGrowing) this.events.tell({ state: 'saved' });
    if (this.backend.isOpen) await this.onLoad?.(session, isUnchanged);
  }

  /** Drops the engine. Only called in this object's own context. */
  #unload(reason: Error): void {
    const loaded = this.#loaded;
    if (loaded === undefined) return;
    const { guard, persistence, lease } = loaded;
    this.#loaded = this.#overflow = undefined;
    this.#isShardFailing = false;
    registry.revoke(lease);
    if (lease.terms.module.termination?.isInterrupted) this.#interruptions += 1;
    this.#previous = lease.wasSaved ? guard : undefined;
    this.#checkpointError = persistence.checkpointRetry.error;
    for (const job of persistence.jobs.own) this.#suspend(job);
    void persistence.abandon(reason);
    if (!lease.wasSaved) this.fault = reason.message;
    this.backend.unload(reason);
    // Only an abandoned persistence knows this without its engine.
    if (persistence.attempt?.isActive) this.onAttemptLost(reason, reason instanceof EvictedError);
  }

  /** Deletes what a failed atomic upgrade has written, and frees its engine. It never rejects. */
  async discardAttempt(): Promise<void> {
    const loaded = this.#current;
    const attempt = loaded?.persistence.attempt;
    if (!attempt?.isActive) return;
    await attempt.discard();
    if (loaded === this.#loaded) this.#unload(new EvictedError());
  }

  /** Keeps the deadline of stored work, which would otherwise wait for the next request. The next engine takes it over. */
  #suspend({ kind, waitMs }: Job): void {
    if (!kind.isStored || waitMs === NEVER) return;
    const job: Job = this.#suspended.add(
      { ...kind, backoff: RELOAD_MS },
      {
        waitMs: () => 0,
        step: () => (this.#writers.get(this.settings.name) === this ? this.whenReady(() => {}) : job.close()),
      },
    );
    // With timers, two databases could keep evicting each other.
    job.pause(Math.max(waitMs, this.settings.host.jobs === undefined ? RELOAD_MS.first : 0));
  }

  /** Frees the engine, and runs `remove`, which deletes the stored data. Requests in flight fail, and later ones wait for it. */
  async discard(remove: () => Promise<unknown>): Promise<void> {
    this.pauses.interrupt();
    while (this.#loading !== undefined) await this.#loading.catch(() => {});
    this.discards += 1;
    this.backend.cancelTasks(DELETED);
    this.#closeJobs();
    this.#unload(new Error(DELETED));
    this.#previous = this.#checkpointError = undefined;
    this.#loading = remove()
      .then(() => {})
      .finally(() => {
        this.#loading = undefined;
      });
    await this.#loading;
  }

  #closeJobs(): void {
    this.#loaded?.persistence.jobs.close();
    this.#suspended.close();
  }

  /** Whether the last engine was evicted after it had stored everything. */
  get wasSaved(): boolean {
    return this.#previous !== undefined;
  }

  /** Waits until another opening of the same database has finished its work, and unloads it. */
  async #becomeWriter(): Promise<void> {
    const { name } = this.settings;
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
      await this.#current?.persistence.save();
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

  get encryption() {
    return this.#loaded?.encryption;
  }

  changeKey(key: MasterKey): Promise<void> {
    const change = async (): Promise<void> => {
      await changeKeyOf(this.#loaded, key);
      this.settings = { ...this.settings, encryptionKey: key };
    };
    return this.#hold(change());
  }

  async save(): Promise<void> {
    // An earlier rollback has failed the writes that were in flight. With strict durability, none is left to store.
    const { error } = this.#current?.persistence.state() ?? {};
    if (error instanceof StorageError && error.reason === 'emptied' && this.settings.durability === 'strict')
      this.#unload(error);
    await (this.#current?.persistence.save() ?? this.#storage.sync());
  }

  async close(): Promise<void> {
    await Promise.allSettled(this.#waiting);
    try {
      if (this.#ended === undefined) await (this.#current?.persistence.close() ?? this.#storage.sync());
    } finally {
      await this.#end(new DatabaseClosedError());
    }
  }

  #abandon(failure: Error): void {
    this.#loaded?.lease.noteTrap();
    this.#end(failure).catch(() => {});
    // The other databases reload in a new instance.
    registry.revokeIdle((module) => module === this.#module);
  }

  async #end(reason: Error): Promise<void> {
    if (this.#ended !== undefined) return;
    this.#ended = reason;
    this.#closeJobs();
    this.#unload(reason);
    if (this.#writers.get(this.settings.name) === this) this.#writers.delete(this.settings.name);
    this.closed.resolve();
    await release(this.#storage);
  }
}
