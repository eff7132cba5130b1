// The local backend: one engine in this thread. It executes requests in place, and completes those that wait for blocks, budgets or time.
// It accepts no more requests once it is closed or superseded, or the engine has trapped.

import { withCause } from '../../base/cause.js';
import type { Clock } from '../../base/clock.js';
import { Decoder } from '../../base/codec/decoder.js';
import { BUFFER_BYTES_KEPT } from '../../base/codec/host-buffers.js';
import { MemoryWindow } from '../../base/codec/memory.js';
import { failed } from '../../base/deferred.js';
import { isCore } from '../../base/edition.js';
import { EngineFailedError } from '../../base/engine-errors.js';
import { DatabaseClosedError, type DynamoDBServiceException, serviceException } from '../../base/errors.js';
import { type FailureCode, failureCodeOf, withFailureCode } from '../../base/failure-code.js';
import { hostMicrotask } from '../../base/host-timers.js';
import { StorageError } from '../../base/storage-error.js';
import { TerminatedError } from '../../base/terminated-error.js';
import { endPause, hasSlices } from '../../base/time-slice.js';
import { isTrap } from '../../base/trap.js';
import {
  Backend,
  type EncodedRequest,
  type EncodedResponse,
  type EventLog,
  type RequestId,
  type RequestIds,
  type ResponseReader,
  type StorageState,
  type Subscriber,
} from './backend.js';
import type { ControlName } from './control.js';
import { type Engine, type EngineModule, Flag, Register, Status } from './engine.js';
import { type Loader, loaders } from './loader.js';
import { Pending } from './pending.js';
import { type CallGate, type ReplicaOwner, SYNC_STATUS } from './replica-hooks.js';
import { Responder } from './responder.js';
import { updateSweeps } from './schema-version.js';
import { decodeRequest, holdAtGate } from './session-gate.js';
import { SessionLoads } from './session-loads.js';
import type { ResponseKind, SessionPersistence } from './session-persistence.js';
import { SessionTenant } from './session-tenant.js';
import { SessionTime } from './session-time.js';
import { SessionTimer } from './session-timer.js';
import { SliceQueue } from './slice-queue.js';
import { Subscribers } from './subscribers.js';
import { SupersededError } from './superseded-error.js';

/** Under memory pressure, larger requests and responses are freed at once. */
const PRESSURE_BYTES_KEPT = 16 * 1024;
/** Larger ones are freed in any case, because nothing relieves a database in memory. */
const IDLE_BYTES_KEPT = 4 * 1024 * 1024;

interface Waiter {
  readonly order: number;
  /** Runs while the registers describe the response. */
  complete(): void;
  fail(error: unknown): void;
}

/** Stands for an HTTP exchange in place of an operation number. */
const EXCHANGE = -1;
/** The engine rejects it with UnknownOperationException. */
const UNKNOWN = Number.MAX_SAFE_INTEGER;

/** Marks all closed sessions. A stack trace for each would take a third of the time to fork and close. */
let closedError: DatabaseClosedError | undefined;

/** Not at the top level: workerd would parse the whole Worker again at each cold start, for the position in the stack. */
function closedMarker(): DatabaseClosedError {
  if (closedError !== undefined) return closedError;
  closedError = new DatabaseClosedError();
  // The frames would keep their receivers, and so a wasm instance, alive.
  closedError.stack = String(closedError);
  return closedError;
}

/** State shared by the sessions of one wasm instance. */
const instances = new WeakMap<object, { readonly window: MemoryWindow; readonly numbers: Map<string, number> }>();

function instanceOf({ memory, operations, termination }: EngineModule) {
  if (!instances.has(memory)) {
    const numbers = new Map(operations().map((name, number) => [name, number]));
    const window = new MemoryWindow(memory);
    termination?.onDiscard.push(() => window.renew());
    instances.set(memory, { window, numbers });
  }
  return instances.get(memory)!;
}

/** @internal */
export class Session extends Backend implements EncodedResponse {
  declare rejection: Error | undefined;
  private readonly registers: number;
  private readonly responder: Responder;
  private readonly timer = new SessionTimer(this);
  private readonly engineTime = new SessionTime(this);
  /** Set if the database is stored. */
  readonly tenant: SessionTenant | undefined;
  private readonly errorDecoder: Decoder;
  private readonly numbers: Map<string, number>;
  private readonly waiting = new Map<number, Waiter>();
  /** The orders of the aborted requests that the engine has not completed, by ticket. */
  private readonly abortedOrders = new Map<number, number>();
  private onIdle: (() => void) | undefined;
  /** The storage's fault when it last settled. */
  private fault: string | undefined;
  private jobs = 0;
  /** The last values of {@link recordCount} and {@link eventCount}. */
  private records = 0;
  private events = 0;
  /** Set if the engine has stored rows. */
  readonly loader: Loader | undefined;
  readonly loads = new SessionLoads(this, () => this.onIdle?.());
  /** Whether a write waits for the storage's budgets. */
  private isHolding = false;
  /** Requests are numbered in the order in which they reach the engine. */
  lastOrder = 0;
  /** Runs at `close()`, while the storage is still readable. It must not reject. */
  beforeClose: (() => Promise<void>) | undefined;
  /** Set in browsers, or by `holdCalls`. On any other clock than the real one, the order of events must not depend on elapsed time. */
  queue: SliceQueue | undefined;
  /** Set by `openReplica()`. */
  replica: ReplicaOwner | undefined;
  /** See {@link setGate}. */
  gate: CallGate | undefined;
  /** Created by the first live query. */
  subscribers: Subscribers | undefined;
  /** Called when exports or imports wait for the host. */
  onTransfer: (() => void) | undefined;
  /** Called when a backup job waits for the host. */
  onBackupJob: (() => void) | undefined;
  /** Called when the engine has trapped. */
  onFailure: ((failure: Error) => void) | undefined;
  /** Called by {@link isOpen}, so that the session of an engine that was evicted without notice is superseded in time. */
  revalidate: (() => void) | undefined;
  private releaseInstance: (() => void) | undefined;
  /** Set if the engine is a shard of a spread database, and can forward requests. */
  isShard = false;
  /** Returns what the response to a write has to wait for besides the storage, if anything. */
  afterWrite: (() => Promise<void> | undefined) | undefined;

  constructor(
    readonly engine: Engine,
    readonly module: EngineModule,
    clock: Clock,
    ids: RequestIds,
    readonly persistence?: SessionPersistence,
  ) {
    const { window, numbers } = instanceOf(module);
    super(window, clock, ids);
    updateSweeps(engine);
    if (persistence !== undefined) {
      const { hooks } = persistence;
      hooks.now = () => clock.now();
      hooks.isHolding = () => this.isHolding;
      hooks.onTrap = (cause) => void this.fail(cause);
      hooks.onSettled = (isCommitted) => this.storageSettled(isCommitted);
      hooks.onFaultChange = () => hostMicrotask(() => this.rejection === undefined && this.notify());
      hooks.onResume = () => {
        this.resume(() => true);
        this.onIdle?.();
      };
      persistence.cleanUp();
      this.tenant = new SessionTenant(this);
    }
    this.loader = loaders.get(engine);
    this.registers = engine.registers();
    this.errorDecoder = new Decoder(window, 'json');
    this.numbers = numbers;
    if (hasSlices && clock.isReal) this.queue = new SliceQueue();
    this.responder = new Responder(this);
  }

  /** For a database that cannot reload: it continues in its wasm instance after another database's request was terminated there. */
  retainInstance(): void {
    this.releaseInstance = this.module.termination?.retain(this);
  }

  get session(): Session {
    return this;
  }

  onSession(configure: (session: Session) => void): void {
    configure(this);
  }

  override get isOpen(): boolean {
    this.revalidate?.();
    return this.rejection === undefined;
  }

  get isSuperseded(): boolean {
    return this.rejection instanceof SupersededError;
  }

  register(word: number): number {
    return this.window.word(this.registers + word * 4);
  }

  // The registers, which describe the engine's last response.

  get address(): number {
    return this.register(Register.Address);
  }

  get length(): number {
    return this.register(Register.Length);
  }

  get ticket(): number {
    return this.register(Register.Ticket);
  }

  get status(): number {
    return this.register(Register.Status);
  }

  /** The memory budget frees an engine without notice, and watchers may read the following registers afterwards. */
  private get isFreed(): boolean {
    return (this.engine as { readonly __wbg_ptr?: number }).__wbg_ptr === 0;
  }

  get recordCount(): number {
    if (!this.isFreed) this.records = this.register(Register.Recorded);
    return this.records;
  }

  get eventCount(): number {
    if (!this.isFreed) this.events = this.register(Register.Noted);
    return this.events;
  }

  get hasShardWork(): boolean {
    return !this.isFreed && (this.register(Register.Timed) & Flag.Shard) !== 0;
  }

  /** Decodes the last response, which is an error. */
  readError(): DynamoDBServiceException {
    const { name, message, status, failureCode, ...members } = this.errorDecoder.decodeTree(this.address) as {
      name: string;
      message?: string;
      status: number;
      failureCode?: FailureCode;
    };
    const failure = { name, message, status, metadata: this.metadata(status), members, isTracedLater: status === 400 };
    const error = withFailureCode(serviceException(failure), failureCode);
    if (status === 400) return error;
    if (failureCodeOf(error) === 'storageFull') return withCause(error, new StorageError('full', error.message));
    const isUnreadable = status === 500 && this.loader !== undefined && this.engine.isUnreadable();
    const cause = status === 503 ? this.storageState()?.error : isUnreadable ? this.loader?.latestFailure : undefined;
    return cause === undefined ? error : withCause(error, cause);
  }

  requestBuffer(capacity: number): void {
    // A termination must not leave the address of a freed area.
    this.base = this.limit = 0;
    try {
      this.base = this.engine.requestBuffer(capacity);
    } catch (error) {
      throw this.fail(error);
    }
    this.limit = this.base === 0 ? 0 : this.base + capacity;
    if (this.base === 0) throw this.readError();
    // The request may fail to encode.
    this.trimBuffers();
  }

  /** Copies a request into the request area, and returns its length. */
  writeRequest(bytes: Uint8Array): number {
    this.check();
    if (bytes.length > this.limit - this.base) this.requestBuffer(bytes.length);
    this.window.current().set(bytes, this.base);
    return bytes.length;
  }

  operationNumber(name: string): number | undefined {
    return this.numbers.get(name);
  }

  call<Result>(
    { name, number }: { readonly name?: string; readonly number: number | undefined },
    length: number,
    reader: ResponseReader<Result>,
    id?: RequestId,
  ): Result | Pending<Result> {
    if (this.gate || this.queue?.isBlocked)
      return this.execute({ operation: name, bytes: this.copyRequest(length), id }, reader);
    const operation = number ?? UNKNOWN;
    const startedAt = this.responder.startTime();
    const status = this.run(operation, length);
    if (status === Status.Done && this.persistence === undefined) {
      this.responder.countLatency(startedAt);
      return reader.read(this);
    }
    try {
      return this.responder.respond(status, {
        operation,
        length,
        reader,
        startedAt,
        id,
        mayRetry: true,
        bytes: undefined,
      });
    } finally {
      // A burst over many databases would otherwise leave a request area in each, before the budget can relieve any.
      if (this.isOversized(this.limit - this.base) && this.rejection === undefined) this.releaseRequest();
    }
  }

  /** `id` is that of a first attempt. */
  override callFrom<Result>(
    name: string,
    bytes: Uint8Array,
    reader: ResponseReader<Result>,
    id?: RequestId,
  ): Result | Pending<Result> {
    return this.call({ name, number: this.operationNumber(name) }, this.writeRequest(bytes), reader, id);
  }

  exchange<Result>(length: number, reader: ResponseReader<Result>): Result | Pending<Result> {
    return this.call({ number: EXCHANGE }, length, reader);
  }

  execute<Result>(
    request: EncodedRequest,
    reader: ResponseReader<Result>,
    startedAt = this.responder.startTime(),
    onStart?: () => void,
  ): Result | Pending<Result> {
    if (this.queue?.isBlocked) return this.queue.add((this.execute<Result>).bind(this, request, reader, startedAt, onStart));
    const held =
      this.gate && holdAtGate(this, request, (this.executeNow<Result>).bind(this, request, reader, startedAt, onStart));
    return held || this.executeNow(request, reader, startedAt, onStart);
  }

  private executeNow<Result>(
    request: EncodedRequest,
    reader: ResponseReader<Result>,
    startedAt: number,
    onStart?: () => void,
  ): Result | Pending<Result> {
    onStart?.();
    const { operation: name, bytes, id } = request;
    if (!isCore && reader.onUnits !== undefined) this.use((engine) => engine.measureUnits());
    const operation = name === undefined ? EXCHANGE : (this.numbers.get(name) ?? UNKNOWN);
    const execution = { operation, length: bytes.length, reader, startedAt, id, mayRetry: true, bytes };
    const cached = id?.isRetry ? this.useStored((engine) => engine.keptAnswer(id.client, id.number)) : undefined;
    if (cached !== undefined)
      return this.responder.respond(cached, { ...execution, id: undefined, mayRetry: false, isReplay: true });
    return this.responder.respond(this.runCopy(operation, bytes), execution);
  }

  /** Executes an operation that has a number and no name. It is not retried. */
  executeOnce<Result>(operation: number, bytes: Uint8Array, reader: ResponseReader<Result>): Result | Pending<Result> {
    const execution = {
      operation,
      length: bytes.length,
      reader,
      startedAt: this.responder.startTime(),
      id: undefined,
      mayRetry: false,
      bytes,
    };
    return this.responder.respond(this.runCopy(operation, bytes), execution);
  }

  /** Many engines may share the memory, so none keeps the area of a large request. */
  runCopy(operation: number, bytes: Uint8Array): number {
    return this.run(operation, this.writeRequest(bytes), bytes.length > BUFFER_BYTES_KEPT || this.isOversized(bytes.length));
  }

  /** Whether memory is too scarce to keep a buffer of this size. */
  isOversized(bytes: number): boolean {
    return bytes > PRESSURE_BYTES_KEPT && (this.register(Register.Timed) & Flag.MemoryPressure) !== 0;
  }

  releaseRequest(): void {
    this.base = this.limit = 0;
    this.engine.releaseRequest();
  }

  /** Not within a call. Returns the bytes that it has freed. */
  releaseBuffers(): number {
    const bytes = this.limit - this.base + this.length;
    this.releaseRequest();
    this.engine.releaseResponse();
    return bytes;
  }

  private trimBuffers(): void {
    if (this.limit - this.base + this.length > IDLE_BYTES_KEPT) this.releaseBuffersLater();
  }

  /** It is separate, because each call allocates the scope of a closure. */
  private releaseBuffersLater(): void {
    hostMicrotask(() => this.isOpen && this.releaseBuffers());
  }

  /** Executes the request in the request area, and returns a {@link Status}. */
  private run(operation: number, length: number, releasesArea = false): number {
    const now = this.engineTime.now();
    const callersNow = operation === EXCHANGE ? this.clock.callersNow() : 0;
    try {
      const status =
        operation === EXCHANGE ? this.engine.exchange(length, now, callersNow) : this.engine.call(operation, length, now);
      if (releasesArea) this.releaseRequest();
      this.trimBuffers();
      this.afterCall();
      return status;
    } catch (error) {
      throw this.fail(error);
    }
  }

  /** Waits until the engine completes the last request. `read` runs while the registers describe the response. */
  whenComplete<Result>(read: () => Result | Pending<Result>, mayWrite = true, order = ++this.lastOrder): Pending<Result> {
    const { ticket } = this;
    const pending = new Pending<Result>();
    // The next engine can repeat a read that was waiting for blocks. A tab still has its engine, which knows if a write has not started.
    const hadNoEffect = (): boolean => !mayWrite || (this.queue !== undefined && this.engine.cancel(ticket));
    const fail = (error: unknown): void =>
      pending.reject(error instanceof SupersededError && hadNoEffect() ? new SupersededError(error.message, false) : error);
    this.waiting.set(ticket, { order, complete: () => pending.adopt(read), fail });
    pending.onCancel = () => {
      if (!this.waiting.delete(ticket)) return;
      if (this.persistence !== undefined) this.abortedOrders.set(ticket, order);
      const cancel = () => this.resume(() => this.engine.cancel(ticket));
      // A listener may abort a request within a tick.
      if (this.isLoading || this.isHolding) this.loads.runLater(cancel);
      if (this.waiting.size === 0) this.onIdle?.();
    };
    this.timer.schedule();
    return pending;
  }

  /** Puts the item of one line of a bulk operation. Returns its error, or a promise of that. */
  putLine(id: string, line: Uint8Array): DynamoDBServiceException | undefined | Promise<unknown> {
    this.check();
    const now = this.engineTime.now();
    try {
      this.engine.putLine(id, line, now);
      this.afterCall();
    } catch (error) {
      throw this.fail(error);
    }
    const read = () => (this.status === Status.Done ? undefined : this.readError());
    if (this.status !== Status.Pending) return read();
    return new Promise((resolve) => this.whenComplete(read).listen(resolve, resolve));
  }

  subscribe(operation: string, request: Uint8Array, subscriber: Subscriber): () => void {
    if (operation === SYNC_STATUS && this.replica) return this.replica.subscribe(subscriber);
    if (this.queue?.isBlocked) {
      let close: (() => void) | undefined;
      const opened = this.queue.add(() => this.subscribe(operation, request, subscriber));
      opened.listen(
        (closeQuery) => (close = closeQuery),
        (error) => error !== closedError && subscriber.fail(error),
      );
      return () => (close === undefined ? opened.cancel(closedMarker()) : close());
    }
    const open = (receiver: Subscriber): (() => void) => {
      this.subscribers ??= new Subscribers(this);
      return this.subscribers.open(this.numbers.get(operation) ?? UNKNOWN, { operation, bytes: request }, receiver);
    };
    return operation === 'GetItem' && this.replica
      ? this.replica.openLiveGet(decodeRequest(request), subscriber, open)
      : open(subscriber);
  }

  /** The response as DynamoDB JSON. */
  decode({ window, address }: EncodedResponse): unknown {
    return this.errorDecoder.decode(address, {}, window);
  }

  control<Result>(name: ControlName, _args: readonly unknown[], run: (session: Session) => Result): Result {
    // Only the methods of `database` are asynchronous.
    if (!name.startsWith('database.')) this.runQueue();
    else if (this.queue?.isBlocked) return this.queue.add(() => this.control(name, _args, run)).promise() as Result;
    const held = this.gate && holdAtGate(this, { operation: name, bytes: new Uint8Array() }, () => run(this));
    return held ? (held.promise() as Result) : run(this);
  }

  /** The live queries that a gate covers pause, and get a whole result afterwards. */
  setGate(gate: CallGate | undefined): void {
    this.gate = gate;
    this.subscribers?.applyGate();
  }

  /** Queues new calls until `work` has ended, which must have a deadline. */
  holdCalls(work: Promise<void>): void {
    if (this.clock.isReal) this.queue ??= new SliceQueue();
    this.queue?.yieldTo(work);
  }

  /** Runs the calls that wait for a time slice, unless the request area is in use. */
  runQueue(): void {
    if (!this.busy) this.queue?.runAll();
  }

  /** Calls the engine. A trap fails the session; any other error is the caller's. */
  use<Result>(use: (engine: Engine) => Result): Result {
    this.check();
    try {
      return use(this.engine);
    } catch (error) {
      throw isTrap(error) ? this.fail(error) : error;
    }
  }

  /** Also works while the session drains, because requests still complete then. */
  useStored<Result>(use: (engine: Engine) => Result): Result {
    if (this.hasFailed || this.isSuperseded) throw this.rejection;
    try {
      return use(this.engine);
    } catch (error) {
      throw this.fail(error);
    }
  }

  /** Like {@link use}, after everything that is due has happened. */
  inspect<Result>(read: (engine: Engine) => Result): Result {
    this.check();
    this.tick();
    return this.use(read);
  }

  /** Like {@link inspect}, for a change: afterwards it completes the requests that the change has unblocked, and reschedules the clock. */
  change<Result>(change: (engine: Engine) => Result): Result {
    const result = this.inspect(change);
    this.tick();
    return result;
  }

  /** Reports the result of the host's work. It never throws, and also works while the session drains. */
  completeWith(report: (engine: Engine) => void): void {
    this.resume(() => report(this.engine));
  }

  eventLog(after: number): EventLog {
    return this.hasFailed ? { noted: after, notes: [] } : (this.engine.trace(after) as EventLog);
  }

  get hasWaitingRequests(): boolean {
    return this.waiting.size > 0;
  }

  /** Whether a request up to this order is still waiting in the engine. */
  isWaitingThrough(order: number): boolean {
    const [first] = this.waiting.values();
    return first !== undefined && first.order <= order;
  }

  /** Whether a request may be partly executed. */
  get isMidWrite(): boolean {
    return this.useStored(() => this.engine.isMidWrite());
  }

  /** Whether anything in the engine is waiting for the storage: for blocks, or for its budgets. */
  get isLoading(): boolean {
    return this.loads.rounds > 0 || (this.isHolding && this.waiting.size > 0);
  }

  /** The number of requests that wait in the engine, plus the jobs of {@link track}. */
  get unfinished(): number {
    return this.waiting.size + this.jobs;
  }

  /** Counts a job of the host, such as an export, as unfinished while it runs. */
  async track(job: Promise<unknown>): Promise<void> {
    this.jobs += 1;
    this.notify();
    try {
      await job;
    } finally {
      this.jobs -= 1;
      if (this.isOpen) this.notify();
    }
  }

  storageState(): StorageState | undefined {
    return this.persistence?.state();
  }

  /** Resolves once all state that a response can reveal is stored. It rejects if the response must not be sent. */
  whenStored(kind: ResponseKind, order?: number, isOnlyRequest?: boolean): Promise<void> | undefined {
    if (this.persistence === undefined)
      return kind === 'write' && this.afterWrite && !this.hasFailed ? this.afterWrite() : undefined;
    if (this.hasFailed) return undefined;
    let stored: Promise<void> | undefined;
    try {
      stored = this.persistence.whenStored(kind, order, isOnlyRequest);
    } catch (error) {
      return failed(this.fail(error));
    }
    const also = kind === 'write' ? this.afterWrite?.() : undefined;
    return also === undefined ? stored : Promise.all([stored, also]).then(() => {});
  }

  get isStorageFailing(): boolean {
    return this.fault !== undefined && this.rejection === undefined;
  }

  /** Resolves when the storage stops failing: with true if the unstored changes were stored, with false if they were abandoned. */
  whenRecovered(): Promise<boolean> {
    if (!this.isStorageFailing) return Promise.resolve(false);
    return new Promise((resolve) => {
      const unwatch = this.onChange(() => {
        if (this.isStorageFailing) return;
        unwatch();
        resolve(this.fault === undefined);
      });
    });
  }

  private storageSettled(isCommitted = false): void {
    if (this.isSuperseded) return;
    const { fault, error, isTaken }: Partial<StorageState> = isCommitted ? {} : this.persistence!.state();
    const hasChanged = fault !== this.fault;
    this.fault = fault;
    if (isTaken === true) this.subscribers?.closeAll(this.unavailable(error));
    // Readers see another state now. The tick updates the registers, which wakes stream subscriptions.
    if (hasChanged) this.tickInBackground();
    else this.notify();
    // TTL sweeps may have paused for this commit.
    if (this.rejection === undefined && this.engine.hasPostponed()) this.timer.schedule();
  }

  /** The error for a request that changed nothing, and whose response could not be confirmed. */
  unavailable(cause: unknown): DynamoDBServiceException {
    return this.storageFailure('ServiceUnavailable', 503, 'The storage cannot confirm that the response is current', cause);
  }

  storageFailure(name: string, status: number, summary: string, cause: unknown): DynamoDBServiceException {
    return withCause(this.serviceError(name, status, `${summary}: ${cause instanceof Error ? cause.message : cause}`), cause);
  }

  async flush(): Promise<void> {
    this.check();
    if (this.queue?.isBlocked) return this.queue.add(() => this.flush()).promise();
    const earlier = this.whenExecuted();
    if (earlier !== undefined) await earlier;
    await this.persistence?.save();
  }

  /** Resolves once the earlier writes have been executed; undefined if they have. */
  whenExecuted(): Promise<void> | undefined {
    const earlier = this.isOpen && this.inOrder(() => {});
    return earlier instanceof Pending ? earlier.promise() : undefined;
  }

  /** Calls `run` after the earlier writes have been executed, and before the later ones are. */
  inOrder<Result>(run: () => Result): Result | Pending<Result> {
    return this.loader !== undefined && this.use((engine) => engine.marker()) === Status.Pending
      ? this.whenComplete(run)
      : run();
  }

  /** Repeats a call of the engine for as long as it returns undefined because it needs blocks. */
  async useLoaded<Result>(use: (engine: Engine) => Result | undefined, isJob = true): Promise<Result> {
    return this.loader === undefined ? this.use(use)! : this.loader.until(() => this.use(use), isJob);
  }

  /** Makes a call that may unblock queued requests, and completes those. */
  resume(unblock: () => unknown): void {
    const isStopped = (): boolean =>
      this.hasFailed || this.isSuperseded || (this.rejection !== undefined && this.waiting.size === 0);
    if (this.queue !== undefined && this.waiting.size > 1) endPause();
    try {
      // The host may have paused while the work was waiting for the storage.
      if (this.clock.isHost && !isStopped()) this.engineTime.now();
      let isPaused = !isStopped() && unblock() !== false;
      while (isPaused && !isStopped()) {
        isPaused = this.engine.runQueued();
        this.loads.wakeJobsIfLoaded();
        this.tickInBackground();
      }
    } catch (error) {
      this.fail(error);
    }
  }

  private afterCall(): void {
    const timed = this.register(Register.Timed);
    if ((timed & ~Flag.MemoryPressure) !== 0) {
      this.attendStorage(timed);
      this.timer.schedule();
      this.loads.start();
      if ((timed & Flag.Transfer) !== 0) this.onTransfer?.();
    }
    this.persistence?.touch((timed & Flag.NeedsCheckpoint) !== 0);
    if (this.watchers.size > 0) this.notify();
  }

  /** Sets the TTL timer without a request. Overdue items are deleted in the next tick, so that the caller can subscribe to a stream first. */
  resumeTtl(): void {
    if (this.isOpen && !Number.isNaN(this.use((engine) => engine.sweep()))) this.timer.schedule();
  }

  private attendStorage(flags: number): void {
    this.isHolding = (flags & Flag.Holding) !== 0;
    if (this.isHolding) this.persistence?.wake();
    if (this.isHolding && (flags & Flag.LacksMemory) !== 0) void this.tenant?.retryAfterPause();
    if ((flags & Flag.NeedsCleanup) !== 0) this.persistence?.cleanUp();
    if ((flags & Flag.BackupJob) !== 0) this.onBackupJob?.();
  }

  /** Whether a request waits for time to pass. A virtual clock must not advance for a write that waits for the storage. */
  get awaitsClock(): boolean {
    return this.waiting.size > 0 && (!this.isHolding || this.engine.isMidWrite());
  }

  nextTick(): Promise<void> {
    return this.timer.nextTick();
  }

  sleepUntil(until: number): Promise<void> {
    return this.timer.sleepUntil(until);
  }

  /** A tick without a caller: an error of the clock function goes to the requests that wait. */
  tickInBackground(): void {
    try {
      this.tick();
    } catch (error) {
      this.releaseWaiters(error);
    }
  }

  tick(): void {
    if (this.rejection !== undefined && this.waiting.size === 0) return;
    this.timer.beginTick();
    const now = this.engineTime.now();
    try {
      this.engine.step(now);
      while (this.engine.nextCompletion() !== 0) this.complete();
      this.attendStorage(this.register(Register.Timed));
      this.loads.start();
      this.persistence?.touch((this.register(Register.Timed) & Flag.NeedsCheckpoint) !== 0);
      const tickWaiters = this.timer.takeTickWaiters();
      this.timer.wakeSleepers(now);
      this.timer.schedule();
      if (this.watchers.size > 0) this.notify();
      for (const resolve of tickWaiters) resolve();
      if ((this.register(Register.Timed) & Flag.Transfer) !== 0) this.onTransfer?.();
    } catch (error) {
      this.fail(error);
    }
  }

  private complete(): void {
    const { ticket } = this;
    this.trimBuffers();
    const waiter = this.waiting.get(ticket);
    if (waiter === undefined) {
      const order = this.abortedOrders.get(ticket);
      if (this.abortedOrders.delete(ticket)) this.responder.noteAborted(order!);
      return;
    }
    this.waiting.delete(ticket);
    waiter.complete();
    if (this.waiting.size === 0) this.onIdle?.();
  }

  /** After a trap, the engine's state is undefined, so it is never called again. */
  fail(cause: unknown): Error {
    const isInterrupted = this.module.termination?.check();
    // A database that can reload supersedes its session instead.
    if (isInterrupted) this.revalidate?.();
    if (this.hasFailed || this.isSuperseded) return this.rejection!;
    const failure = new EngineFailedError(isInterrupted ? new TerminatedError() : cause);
    let isStopped = false;
    const stop = (): void => {
      if (isStopped) return;
      this.stop(failure);
      this.loader?.stop(failure);
      void this.persistence?.abandon(failure);
      this.module.traps?.noteTrap();
      this.onFailure?.(failure);
      this.releaseInstance?.();
      isStopped = true;
    };
    // After a stack overflow, there may be too little stack left to finish this now.
    hostMicrotask(stop);
    stop();
    return failure;
  }

  /** Ends the session, because its engine is no longer the database. The caller releases the engine and the storage. */
  supersede(reason: string): void {
    if (this.hasFailed) return;
    this.stop(new SupersededError(reason));
    this.notify();
  }

  private stop(reason: Error): void {
    this.rejection = reason;
    this.replica?.stop(reason);
    this.subscribers?.closeAll(reason);
    this.clock.cancel();
    this.releaseWaiters(reason);
    this.queue?.rejectAll(this.isSuperseded ? new SupersededError(reason.message, false) : reason);
  }

  private releaseWaiters(reason: unknown): void {
    const waiters = [...this.waiting.values()];
    this.waiting.clear();
    for (const waiter of waiters) waiter.fail(reason);
    for (const resolve of this.timer.takeTickWaiters()) resolve();
    this.loads.wakeJobs();
    this.timer.wakeSleepers(Number.POSITIVE_INFINITY);
    this.onIdle?.();
  }

  /** Ends the session, and leaves its engine to another one, which could not complete the rounds that this one has taken. */
  async handOver(): Promise<void> {
    while (this.isLoading && this.rejection === undefined) {
      this.loads.isDeferred = this.waiting.size === 0;
      await new Promise<void>((resolve) => (this.onIdle = resolve));
    }
    await this.drain(false);
  }

  async drain(mayWait: boolean): Promise<void> {
    this.runQueue();
    const held = mayWait && this.gate?.whenEmpty();
    if (held) await held;
    this.rejection ??= closedMarker();
    this.replica?.stop(this.rejection);
    this.subscribers?.closeAll(this.rejection);
    this.timer.wakeSleepers(Number.POSITIVE_INFINITY);
    this.loads.wakeJobs();
    // Blocks load without the clock, so the requests that wait for them can complete in any case.
    while (this.waiting.size > 0 && (mayWait || this.loads.rounds > 0 || (this.isHolding && !this.isMidWrite))) {
      await new Promise<void>((resolve) => {
        this.onIdle = resolve;
      });
    }
    if (this.waiting.size > 0) this.stop(new DatabaseClosedError());
    this.clock.cancel();
  }

  async close(): Promise<void> {
    // After a trap, this only waits until the storage is closed.
    try {
      if (this.loads.held !== undefined) await this.loads.held;
      if (this.beforeClose !== undefined) await this.beforeClose();
      const released = this.responder.whenReleased();
      if (released !== undefined) await released;
      await this.persistence?.close();
    } finally {
      this.loader?.stop(new DatabaseClosedError());
      if (!this.hasFailed) this.freeEngine();
    }
  }

  private freeEngine(): void {
    try {
      this.engine.free();
    } catch (error) {
      // A terminated request has left it borrowed.
      if (!this.module.termination?.check()) throw error;
    }
    this.releaseInstance?.();
  }
}
