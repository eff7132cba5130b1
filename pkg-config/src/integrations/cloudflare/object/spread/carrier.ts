// Does the I/O of one loaded shard: it sends the engine's messages, delivers their replies, and keeps its timer and its share of the alarm.
import { type Deferred, deferred } from '../../../../base/deferred.js';
import { clearHostTimeout, hostMicrotask, hostTimeout } from '../../../../base/host-timers.js';
import type { Routing } from '../../../../base/types/routing.js';
import { copyOf, type EncodedResponse } from '../../../../database/engine/backend.js';
import { Pending } from '../../../../database/engine/pending.js';
import type { Session } from '../../../../database/engine/session.js';
import type { ShardIdentity, ShardMessage, ShardStatus } from '../../../../database/engine/shard.js';
import { NEVER } from '../../../../database/jobs/job.js';
import type { Settings } from '../../../../database/options/options.js';
import { type ValueTable, valueTableOf } from '../../../../hosts/durable-object/value-table.js';
import { ROOT } from '../../shard-map.js';
import { RECOVERY_MS, type SharedAlarm } from '../alarm.js';
import type { ServiceHost } from '../service.js';
import { ArchivePace } from './archive-pace.js';
import { beginOf } from './begin.js';
import { identityOf } from './engine.js';
import { encodeJson, NO_BYTES, type Peers } from './peers.js';

/** A deadline within this time gets a timer. The alarm covers later ones, so that the object can hibernate. */
const TIMER_MS_MAX = 2_000;
/** The minimum time between two logged failures. The engine retries, so an outage causes many. */
const LOG_MS = 60_000;

const IDLE: ShardStatus = { hasCompletions: false, deadline: Number.NaN, isBusy: false, isErased: false };

export class Carrier {
  /** Set once the engine has demanded that the storage is deleted. */
  erasure: Promise<void> | undefined;
  /** Set if the database has an archive. */
  readonly archivePace: ArchivePace | undefined;
  readonly #peers: Peers;
  readonly #table: ValueTable;
  readonly #alarm: SharedAlarm;
  readonly #settings: Settings;
  readonly #erase: () => Promise<void>;
  /** The latest status. It outlives an engine that is evicted. */
  #status = IDLE;
  #hadWork = false;
  #isDue = false;
  #messagesInFlight = 0;
  #timer: { readonly time: number; readonly handle: ReturnType<typeof hostTimeout> } | undefined;
  /** Keeps the engine in memory while it works: a reload would start a split over. */
  #pin: Deferred | undefined;
  #idle: Deferred | undefined;
  #identity: ShardIdentity | undefined;
  #routing: { readonly version: number; readonly routing: Routing } | undefined;
  #loggedAt = Number.NEGATIVE_INFINITY;

  /** Resumes the engine's stored work. */
  constructor(
    readonly session: Session,
    peers: Peers,
    { ctx, alarm, settings }: Pick<ServiceHost, 'ctx' | 'alarm' | 'settings'>,
    erase: () => Promise<void>,
  ) {
    this.#peers = peers;
    this.archivePace = settings.archive && new ArchivePace(session, peers, alarm);
    this.#table = valueTableOf(ctx.storage);
    this.#alarm = alarm;
    this.#settings = settings;
    this.#erase = erase;
    session.isShard = true;
    session.onChange(() => this.#noticeChange(), false);
    session.tick();
    this.#workSoon();
  }

  /** Undefined before the first split. Once it is active, it stays so here. */
  get identity(): ShardIdentity | undefined {
    if (this.#identity?.isActive !== true && this.session.isOpen) this.#identity = identityOf(this.session);
    return this.#identity;
  }

  /** Undefined unless it is an active shard that is still loaded. */
  get routing(): Routing | undefined {
    const { session } = this;
    const version = session.isOpen ? session.use((engine) => engine.routingVersion()) : 0;
    if (version === 0) return undefined;
    if (version !== this.#routing?.version)
      this.#routing = { version, routing: session.use((engine) => engine.shardRouting()) };
    return this.#routing.routing;
  }

  /** Whether `destroy()` has stopped it. A child that was loaded in that state looks like one that is not active yet. */
  get isRetired(): boolean {
    const { identity } = this;
    return (identity?.isActive === true || identity?.number === ROOT) && this.session.isOpen && this.routing === undefined;
  }

  /** When it needs the alarm. */
  get nextTime(): number {
    const { deadline, isBusy } = this.#status;
    const waitMs = Number.isNaN(deadline) || this.#timer !== undefined ? NEVER : deadline - this.session.clock.now();
    return Date.now() + Math.min(waitMs, isBusy ? RECOVERY_MS : NEVER);
  }

  /** Does what is due. Resolves when the engine has no more work, or only waits for a distant deadline. */
  run(): Promise<void> | undefined {
    if (!this.session.isOpen) return undefined;
    this.session.tick();
    this.#workSoon();
    this.#idle ??= deferred();
    return this.#idle.promise;
  }

  /** Executes a {@link ShardOperation}. If that erases the shard, the response follows the erasure. */
  async execute(operation: number, bytes: Uint8Array): Promise<Uint8Array> {
    let response: Uint8Array | undefined;
    const read = (encoded: EncodedResponse): void => {
      response = copyOf(encoded);
    };
    try {
      const result = this.session.executeOnce(operation, bytes, { read });
      // Otherwise the engine would look idle while it waits for other shards, and could be freed.
      if (result instanceof Pending) await this.session.track(result.promise());
      if (this.#status.isErased) this.#beginErasure();
    } catch (error) {
      if (response === undefined || this.erasure === undefined) throw error;
    }
    await this.erasure;
    return response!;
  }

  /** Runs after each call of the engine, and so before the journal write that the alarm must cover. */
  #noticeChange(): void {
    const { hasShardWork } = this.session;
    if (!hasShardWork && !this.#hadWork) return;
    this.#hadWork = hasShardWork;
    if (this.session.isOpen) {
      this.#readStatus();
      if (this.#status.isBusy) this.#alarm.require(Date.now() + RECOVERY_MS);
    }
    this.#workSoon();
  }

  #readStatus(): void {
    this.#status = this.session.use((engine) => engine.shardStatus());
  }

  #workSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    hostMicrotask(() => {
      try {
        if (this.session.isOpen) this.#work();
      } catch (error) {
        // The session has reported a trap.
        if (this.session.isOpen) throw error;
      } finally {
        this.#isDue = false;
        if (!this.session.isOpen) this.#stop();
      }
    });
  }

  #stop(): void {
    this.#settle(NEVER, false);
    // `db.close()` waits for the calls of peers, which cannot complete without messages.
    if (this.session.hasWaitingRequests) this.session.supersede('the database was closed');
  }

  #work(): void {
    const { session } = this;
    if (this.#status.hasCompletions) session.tickInBackground();
    const take = () => session.use((engine) => engine.takeMessage());
    for (let message = take(); message !== undefined; message = take()) void this.#carry(message);
    const warning = session.use((engine) => engine.takeWarning());
    if (warning !== undefined) console.warn(`snowglobe: ${warning}`);
    this.#readStatus();
    const { hasCompletions, deadline, isErased } = this.#status;
    if (isErased) {
      this.#beginErasure();
      return;
    }
    const waitMs = hasCompletions ? 0 : Number.isNaN(deadline) ? NEVER : deadline - session.clock.now();
    const isAwaited = session.hasWaitingRequests && waitMs !== NEVER;
    // An engine that waits for blocks gets a tick when they are loaded.
    const needsTimer = (waitMs <= TIMER_MS_MAX || isAwaited) && !(session.isLoading && waitMs <= 0);
    const time = needsTimer ? Date.now() + Math.min(Math.max(waitMs, 0), TIMER_MS_MAX) : NEVER;
    this.#settle(time, needsTimer || session.isLoading || this.#messagesInFlight > 0);
    if (!session.isLoading) this.#alarm.require(this.nextTime);
  }

  #beginErasure(): void {
    this.#status = IDLE;
    if (this.erasure !== undefined) return;
    this.erasure = this.#erase();
    // The next load erases it again.
    this.erasure.catch((error) => console.error('snowglobe: a shard could not be deleted, and will be retried', error));
  }

  #settle(timerTime: number, isWorking: boolean): void {
    if (timerTime !== (this.#timer?.time ?? NEVER)) {
      clearHostTimeout(this.#timer?.handle);
      const fire = (): void => {
        this.#timer = undefined;
        if (this.session.isOpen) this.session.tickInBackground();
        this.#workSoon();
      };
      this.#timer = timerTime === NEVER ? undefined : { time: timerTime, handle: hostTimeout(fire, timerTime - Date.now()) };
    }
    if (isWorking && this.#status.isBusy) {
      if (this.#pin !== undefined) return;
      this.#pin = deferred();
      void this.session.track(this.#pin.promise);
      return;
    }
    this.#pin?.resolve();
    this.#idle?.resolve();
    this.#pin = this.#idle = undefined;
  }

  /** Never retries: the engine knows which messages may be repeated. */
  async #carry(message: ShardMessage): Promise<void> {
    const { session } = this;
    this.#messagesInFlight += 1;
    const reply = await this.#send(message).catch((error) => this.#logFailure(error));
    this.#messagesInFlight -= 1;
    try {
      session.use((engine) => engine.deliverReply(message.id, reply));
      session.tickInBackground();
    } catch (error) {
      if (session.isOpen) throw error;
    } finally {
      this.#workSoon();
    }
  }

  /** The object's output gate then holds the call until the stored values are durable. */
  async #send({ to, isBegin, endsSlice, bytes }: ShardMessage): Promise<Uint8Array> {
    const { session, identity } = this;
    // A message shows the current state, which a failing storage does not have.
    const fault = session.storageState()?.fault;
    if (fault !== undefined) throw new Error(fault);
    await session.whenStored('write');
    if (to === undefined) {
      if (endsSlice) await Promise.all([this.archivePace?.awaitUploads(), this.archivePace?.awaitReceivers(identity)]);
      return NO_BYTES;
    }
    if (!isBegin) {
      const reply = await this.#peers.call(identity!, to, 'peer', bytes);
      this.archivePace?.countSent(to, bytes.length);
      if (endsSlice) await this.archivePace?.awaitReceivers(identity);
      return reply;
    }
    const begin = await beginOf(identity!.root, this.#settings, bytes);
    const { archive, archiveHost } = this.#settings;
    const incarnation = archive && (await archiveHost!.identity()).incarnation;
    const layout = this.#table.holds(this.#settings.name) ? 'table' : 'key-value';
    return this.#peers.call(identity!, to, 'begin', encodeJson({ ...begin, incarnation, layout }));
  }

  #logFailure(error: unknown): undefined {
    if (!this.session.isOpen || Math.abs(Date.now() - this.#loggedAt) < LOG_MS) return;
    this.#loggedAt = Date.now();
    console.warn('snowglobe: a message to another shard failed', error);
  }
}
