// A session connects one engine with all its users: it passes calls on, keeps those without an answer, and lets time pass for
// them. It takes no more calls when the database is closed or the engine has failed.

import type { Clock } from '../base/clock.js';
import {
  DatabaseClosedError,
  type DynamoDBServiceException,
  EngineFailedError,
  type ErrorMetadata,
  isTrap,
  serviceException,
} from '../base/errors.js';
import { hostMicrotask } from '../base/host-timers.js';
import { responseMetadata } from '../base/metadata.js';
import type { Chronicle } from '../cluster/events.js';
import { Decoder } from '../codec/decoder.js';
import { MemoryWindow } from '../codec/memory.js';
import { Followers } from '../live/followers.js';
import type { Feed } from '../types/feed.js';
import { type Engine, type EngineModule, Register, Status } from './engine.js';

/** Somebody who waits for a ticket. */
export interface Waiter {
  /** Reads the answer at `address`; runs while the registers still point to it. */
  done(address: number): void;
  failed(error: unknown): void;
  /** Takes an error as the engine has written it, instead of `failed`. */
  refused?(address: number): void;
}

/** What a response is to: a request that may have changed something, any other request, or a reader of the whole state, such as a live query. */
export type ResponseKind = 'write' | 'read' | 'state';

/** Keeps a session's database in a store. */
export interface SessionKeeper {
  /** Told after whatever may have changed the database. */
  touch(): void;
  /** What a response has to wait for; undefined if nothing. It rejects if the response must not be sent. */
  whenStored(kind: ResponseKind): Promise<void> | undefined;
  /** To be called if the engine fails while it is asked for what is to be stored. */
  onTrap: (cause: unknown) => void;
  /** Told when the engine has failed. */
  abandon(failure: Error): void;
  /** What is stored. */
  state(): StorageState;
  /** To be called when that has changed without a call. */
  onSettled: () => void;
}

/** Whether everything is stored. */
export interface StorageState {
  readonly isSaved: boolean;
  /** When the storage last took changes, as `elapsedMs()` counts. */
  readonly savedAtElapsed: number | undefined;
  /** Why it takes none. */
  readonly fault: string | undefined;
  /** The storage's error, in the thread that owns the database. */
  readonly error?: unknown;
  /** Whether another process has the database, so that every call fails. */
  readonly isTaken?: boolean;
}

const withCause = <Failure extends Error>(failure: Failure, cause: unknown): Failure =>
  Object.defineProperty(failure, 'cause', { value: cause, configurable: true, writable: true });

const windows = new WeakMap<object, MemoryWindow>();

function windowOf(memory: EngineModule['memory']): MemoryWindow {
  const known = windows.get(memory);
  if (known !== undefined) return known;
  const made = new MemoryWindow(memory);
  windows.set(memory, made);
  return made;
}

const numbers = new WeakMap<object, Map<string, number>>();

/** The numbers of the operations, by name. */
function numbersOf(module: EngineModule): Map<string, number> {
  const known = numbers.get(module);
  if (known !== undefined) return known;
  const made = new Map(module.operations().map((name, number) => [name, number]));
  numbers.set(module, made);
  return made;
}

export class Session {
  readonly window: MemoryWindow;
  private readonly registers: number;
  private readonly errorDecoder: Decoder;
  private readonly numbers: Map<string, number>;
  private readonly waiting = new Map<number, Waiter>();
  /** Why no more calls are taken. */
  private refusal: Error | undefined;
  private whenIdle: (() => void) | undefined;
  private sequence = 0;
  /** Told when a count in the registers has changed; those who name none are told after every call. */
  private readonly watchers = new Set<{ word: number | undefined; count: number; told: () => void }>();
  /** Told at the end of the next step of time; while somebody waits for it, a virtual clock moves. */
  private passing: (() => void)[] = [];
  /** Those who wait for a moment. */
  private readonly sleepers = new Set<{ until: number; wake: () => void }>();
  /** The deadline that the clock was last asked to come back for when nobody waited for it. */
  private quietDeadline = Number.NaN;
  /** How far the engine knows the region's time to be ahead of the callers'. */
  private aheadSeconds = 0;
  private followed: Followers | undefined;
  /** The storage's fault when it last settled. */
  private fault: string | undefined;
  /** Told when exports or imports wait for the host. */
  onTransfer: (() => void) | undefined;
  /** Returns what the response to a write has to wait for beside the storage, if anything. */
  afterWrite: (() => Promise<void> | undefined) | undefined;
  /** True while a request is written or an answer read: a caller's code that runs then must not call the engine. */
  busy = false;

  constructor(
    readonly engine: Engine,
    readonly module: EngineModule,
    readonly clock: Clock,
    readonly seed: number,
    private readonly keeper: SessionKeeper | undefined = undefined,
  ) {
    if (keeper !== undefined) {
      keeper.onTrap = (cause) => void this.fail(cause);
      keeper.onSettled = () => this.settled();
    }
    this.window = windowOf(module.memory);
    this.registers = engine.registers();
    this.errorDecoder = new Decoder(this.window, 'json');
    this.numbers = numbersOf(module);
  }

  /** The request area, shared by all who write requests to this engine. */
  base = 0;
  limit = 0;

  /** Makes the request area hold `capacity` bytes. @throws DynamoDBServiceException for a request that is too large, or finds memory full */
  requestBuffer(capacity: number): void {
    try {
      this.base = this.engine.requestBuffer(capacity);
    } catch (error) {
      throw this.fail(error);
    }
    this.limit = this.base === 0 ? 0 : this.base + capacity;
    if (this.base === 0) throw this.takeFailure();
  }

  /** The number under which the engine knows an operation; undefined when it doesn't. */
  operationNumber(name: string): number | undefined {
    return this.numbers.get(name);
  }

  /** @throws the reason when no calls are taken any more. */
  check(): void {
    if (this.refusal !== undefined) throw this.refusal;
  }

  /** Whether calls are taken. */
  get isOpen(): boolean {
    return this.refusal === undefined;
  }

  private register(word: number): number {
    return this.window.word(this.registers + word * 4);
  }

  /** Address of the answer to the last call. */
  get answer(): number {
    return this.register(Register.Address);
  }

  /** The ticket of the last call. */
  get ticket(): number {
    return this.register(Register.Ticket);
  }

  /** What the last call came to: a {@link Status}. */
  get status(): number {
    return this.register(Register.Status);
  }

  /** Those who follow live queries. */
  get followers(): Followers {
    this.followed ??= new Followers(this);
    return this.followed;
  }

  /** The answer to the last call as bytes. */
  answerBytes(): Uint8Array<ArrayBuffer> {
    const address = this.answer;
    return this.window.current().slice(address, address + this.register(Register.Length));
  }

  /** Whether the last call may have changed something. */
  get isWrite(): boolean {
    return this.register(Register.IsWrite) !== 0;
  }

  /** How much streams have recorded, and how much the trace has noted. */
  get counts(): { readonly recorded: number; readonly noted: number } {
    return { recorded: this.register(Register.Recorded), noted: this.register(Register.Noted) };
  }

  /** `$metadata` for an answer. */
  metadata(status: number): ErrorMetadata {
    return responseMetadata(status, this.seed, ++this.sequence);
  }

  /** The database's time, also if the engine has not been called for a while. */
  time(): number {
    return Math.max(
      this.clock.now(),
      this.use((engine) => engine.now()),
    );
  }

  /**
   * The time, by which the engine is called next. Asked outside of what a trap fails, because a clock may be a caller's function: what
   * that throws is no failure of the engine.
   */
  private now(): number {
    const now = this.clock.now();
    const { aheadSeconds, callersUntilSeconds } = this.clock;
    if (aheadSeconds !== this.aheadSeconds) {
      this.engine.setCallersClock(callersUntilSeconds, aheadSeconds);
      this.aheadSeconds = aheadSeconds;
    }
    return now;
  }

  /** Runs the operation whose request has been written; returns a status. */
  call(operation: number, length: number): number {
    const now = this.now();
    try {
      const status = this.engine.call(operation, length, now);
      this.after();
      return status;
    } catch (error) {
      throw this.fail(error);
    }
  }

  /** Puts the item of a bulk operation's line. Returns the error that it came to, or a promise of it. */
  putLine(id: string, line: Uint8Array): DynamoDBServiceException | undefined | Promise<unknown> {
    this.check();
    const now = this.now();
    let status: number;
    try {
      status = this.engine.putLine(id, line, now);
      this.after();
    } catch (error) {
      throw this.fail(error);
    }
    if (status === Status.Pending) {
      return new Promise((resolve) => void this.wait({ done: () => resolve(undefined), failed: resolve }));
    }
    return status === Status.Done ? undefined : this.takeFailure();
  }

  /** Runs the HTTP exchange whose request has been written; returns a status. */
  exchange(length: number): number {
    const now = this.now();
    const callersNow = this.clock.callersNow();
    try {
      const status = this.engine.exchange(length, now, callersNow);
      this.after();
      return status;
    } catch (error) {
      throw this.fail(error);
    }
  }

  /**
   * What the response to the last call has to wait for: whatever it can show must be stored. Undefined if it is. If this rejects, the response
   * must not be sent: a write fails with {@link notStored}, and another request is retried once, which then reads the stored state.
   */
  whenStored(isRefused = false): Promise<void> | undefined {
    if (this.keeper === undefined || this.hasFailed) return undefined;
    if (isRefused || !this.isWrite) return this.keeper.whenStored('read');
    const stored = this.keeper.whenStored('write');
    const also = this.afterWrite?.();
    return also === undefined ? stored : Promise.all([stored, also]).then(() => {});
  }

  /** The same for what was just read from the engine without a request. */
  whenStateStored(): Promise<void> | undefined {
    return this.hasFailed ? undefined : this.keeper?.whenStored('state');
  }

  /** Whether changes cannot be stored at present. */
  get isStorageFailing(): boolean {
    // A tab that has handed the database over has no storage error.
    return this.fault !== undefined && this.keeper!.state().error !== undefined;
  }

  /** Resolves when the storage does not fail any more: with true if the unstored changes were stored, with false if they were given up. */
  whenRecovered(): Promise<boolean> {
    if (!this.isStorageFailing) return Promise.resolve(false);
    return new Promise((resolve) => {
      const unwatch = this.onTouched(() => {
        if (this.isStorageFailing) return;
        unwatch();
        resolve(this.fault === undefined);
      });
    });
  }

  /** A copy of the request that was just sent, for a retry; undefined in memory, where there is none. */
  copyRequest(length: number): Uint8Array | undefined {
    return this.keeper === undefined ? undefined : this.window.current().slice(this.base, this.base + length);
  }

  /** Writes such a copy into the request area; returns its length. */
  writeRequest(request: Uint8Array): number {
    if (request.length > this.limit - this.base) this.requestBuffer(request.length);
    this.window.current().set(request, this.base);
    return request.length;
  }

  /** What follows when changes were stored, or could not be. */
  private settled(): void {
    const { fault, error, isTaken } = this.keeper!.state();
    const hasChanged = fault !== this.fault;
    this.fault = fault;
    if (isTaken === true) this.followed?.closeAll(this.unavailable(error));
    // Readers see another state now. The step updates the registers, which wakes stream subscribers.
    if (hasChanged) this.passOnTime();
    else this.tellWatchers();
  }

  /** What is stored; undefined for a database in memory. */
  storageState(): StorageState | undefined {
    return this.keeper?.state();
  }

  /** The error for a call whose change could not be stored. */
  notStored(cause: unknown): DynamoDBServiceException {
    return this.storageFailure('InternalServerError', 500, 'The change may be lost, because it could not be stored', cause);
  }

  /** The error for a call that has changed nothing, and whose response could not be confirmed. */
  unavailable(cause: unknown): DynamoDBServiceException {
    return this.storageFailure('ServiceUnavailable', 503, 'The storage cannot confirm that the response is current', cause);
  }

  private storageFailure(name: string, status: number, what: string, cause: unknown): DynamoDBServiceException {
    const message = `${what}: ${cause instanceof Error ? cause.message : cause}`;
    return withCause(serviceException({ name, status, metadata: this.metadata(status), message }), cause);
  }

  /** What follows on every call. */
  private after(): void {
    const timed = this.register(Register.Timed);
    if (timed !== 0) {
      this.schedule();
      if (timed > 1) this.onTransfer?.();
    }
    this.keeper?.touch();
    if (this.watchers.size > 0) this.tellWatchers();
  }

  private tellWatchers(): void {
    for (const watcher of [...this.watchers]) {
      // Not even equal to itself.
      const count = watcher.word === undefined ? Number.NaN : this.register(watcher.word);
      if (count === watcher.count) continue;
      watcher.count = count;
      watcher.told();
    }
  }

  /** Has `told` called when streams have recorded something; returns what ends that. It must not call the engine there and then. */
  onRecorded(told: () => void): () => void {
    return this.watch(Register.Recorded, told);
  }

  /** The same for what the trace notes. */
  onNoted(told: () => void): () => void {
    return this.watch(Register.Noted, told);
  }

  /** Has `told` called whenever the database may have changed, or more of it is stored. It must not call the engine there and then. */
  onTouched(told: () => void, isObserver = true): () => void {
    return this.watch(undefined, told, isObserver);
  }

  /** An observer keeps the database running after the application has dropped it. The package's own bookkeeping is none. */
  private watch(word: number | undefined, told: () => void, isObserver = true): () => void {
    const watcher = { word, count: word === undefined ? Number.NaN : this.register(word), told };
    this.watchers.add(watcher);
    const release = isObserver ? this.clock.retain() : undefined;
    return () => {
      if (this.watchers.delete(watcher)) release?.();
    };
  }

  /** Every stream that can be read, whatever the network. */
  feeds(): readonly Feed[] {
    return this.use((engine) => engine.feeds() as readonly Feed[]);
  }

  /** What was noted after the first `after` notes, as far as it is kept; nothing more once the engine has failed. */
  chronicle(after: number): Chronicle {
    return this.hasFailed ? { noted: after, notes: [] } : (this.engine.trace(after) as Chronicle);
  }

  /** Resolves once what is due next has happened. */
  nextPass(): Promise<void> {
    return new Promise((resolve) => {
      this.passing.push(resolve);
      this.schedule();
    });
  }

  /** The error that the last call came to. */
  takeFailure(): DynamoDBServiceException {
    return this.readFailure(this.answer);
  }

  /** The error at an address. */
  readFailure(address: number): DynamoDBServiceException {
    const { name, message, status, ...members } = this.errorDecoder.decodeTree(address) as {
      name: string;
      message?: string;
      status: number;
    };
    const failure = { name, status, metadata: this.metadata(status), members };
    const error = serviceException(message === undefined ? failure : { ...failure, message });
    const cause = status === 503 ? this.storageState()?.error : undefined;
    return cause === undefined ? error : withCause(error, cause);
  }

  /** Keeps the ticket of the last call for `waiter`; returns what takes it back. */
  wait(waiter: Waiter): () => void {
    const ticket = this.register(Register.Ticket);
    this.waiting.set(ticket, waiter);
    this.schedule();
    return () => {
      if (this.waiting.delete(ticket)) this.settleIdle();
    };
  }

  /** Resolves at a moment of the database's time, or when no more calls are taken. A virtual clock moves there as the application lets it. */
  sleepUntil(until: number): Promise<void> {
    return new Promise((wake) => {
      this.sleepers.add({ until, wake });
      this.schedule();
    });
  }

  /** The moment at which something happens next in the database; NaN if nothing is going on. */
  nextDeadline(): number {
    return this.use((engine) => engine.nextDeadline());
  }

  /** Asks the clock to come back for the next event. */
  private schedule(): void {
    let deadline = this.engine.nextDeadline();
    const isAwaited = this.waiting.size > 0 || this.passing.length > 0;
    const needed = isAwaited || this.sleepers.size > 0;
    // Timers of the region's own stay while calls come and go.
    if (!needed && deadline === this.quietDeadline) return;
    this.quietDeadline = needed ? Number.NaN : deadline;
    for (const { until } of this.sleepers) if (!(deadline <= until)) deadline = until;
    if (Number.isNaN(deadline)) this.clock.cancel();
    else this.clock.schedule(deadline, needed, () => this.passOnTime(), !isAwaited);
  }

  private wakeSleepers(now: number): void {
    for (const sleeper of [...this.sleepers]) {
      if (sleeper.until > now) continue;
      this.sleepers.delete(sleeper);
      sleeper.wake();
    }
  }

  /** Looks at the engine as it is now: whatever is due has happened. */
  look<Result>(look: (engine: Engine) => Result): Result {
    this.check();
    this.pass();
    return this.use(look);
  }

  /** The same for what changes the cluster. Requests that this answers are answered, and the clock comes back for what follows. */
  change<Result>(change: (engine: Engine) => Result): Result {
    const result = this.look(change);
    this.pass();
    return result;
  }

  /** Moves a virtual clock to `time`, stopping at each event on the way so that it happens at its own time. */
  advanceTo(time: number): void {
    for (;;) {
      const deadline = this.use((engine) => engine.nextDeadline());
      // Also leaves on NaN: nothing is to happen any more.
      if (!(deadline <= time)) break;
      const before = this.clock.now();
      this.clock.advanceTo(deadline);
      this.pass();
      this.check();
      const after = this.engine.nextDeadline();
      // An event that is still due did not take place; time goes on rather than stand still with it.
      if (after <= deadline && before === this.clock.now()) break;
    }
    this.clock.advanceTo(time);
    this.pass();
  }

  /** The clock's call. A caller's clock that throws there has nobody to throw to but those who wait for the time to come. */
  private passOnTime(): void {
    try {
      this.pass();
    } catch (error) {
      this.forsake(error);
    }
  }

  /** Lets happen what is due. @throws what a caller's clock throws */
  pass(): void {
    if (this.refusal !== undefined && this.waiting.size === 0) return;
    this.quietDeadline = Number.NaN;
    const now = this.now();
    try {
      this.engine.step(now);
      while (this.engine.nextCompletion() !== 0) this.complete();
      this.keeper?.touch();
      const passing = this.passing;
      this.passing = [];
      if (this.sleepers.size > 0) this.wakeSleepers(now);
      this.schedule();
      if (this.watchers.size > 0) this.tellWatchers();
      for (const passed of passing) passed();
      if (this.register(Register.Timed) > 1) this.onTransfer?.();
    } catch (error) {
      this.fail(error);
    }
  }

  /** The cluster as it is now. */
  describe(): unknown {
    return this.look((engine) => engine.describe());
  }

  /** What Contributor Insights have counted; undefined if there is no such table or index. */
  contributors(table: string, index?: string): unknown {
    return this.look((engine) => engine.contributors(table, index));
  }

  private complete(): void {
    const ticket = this.register(Register.Ticket);
    const waiter = this.waiting.get(ticket);
    // Aborted by its caller: nobody is interested any more.
    if (waiter === undefined) return;
    this.waiting.delete(ticket);
    const address = this.answer;
    try {
      if (this.register(Register.Status) === Status.Done) waiter.done(address);
      else if (waiter.refused !== undefined) waiter.refused(address);
      else waiter.failed(this.readFailure(address));
    } catch (error) {
      waiter.failed(error);
    }
    this.settleIdle();
  }

  private settleIdle(): void {
    if (this.waiting.size === 0) this.whenIdle?.();
  }

  /** The engine trapped: its state may be anything, so it is never called again. */
  private fail(cause: unknown): Error {
    if (this.refusal instanceof EngineFailedError) return this.refusal;
    const failure = new EngineFailedError(cause);
    let isStopped = false;
    const stop = (): void => {
      if (isStopped) return;
      this.stop(failure);
      this.keeper?.abandon(failure);
      this.module.traps?.noteTrap();
      isStopped = true;
    };
    // After a stack overflow, there may be too little stack left to finish this now.
    hostMicrotask(stop);
    stop();
    return failure;
  }

  private stop(reason: Error): void {
    this.refusal = reason;
    this.followed?.closeAll(reason);
    this.clock.cancel();
    this.forsake(reason);
  }

  /** Lets nobody wait any longer. */
  private forsake(reason: unknown): void {
    const waiters = [...this.waiting.values()];
    this.waiting.clear();
    for (const waiter of waiters) waiter.failed(reason);
    for (const passed of this.passing.splice(0)) passed();
    this.wakeSleepers(Number.POSITIVE_INFINITY);
    this.whenIdle?.();
  }

  /** Runs `use` on the engine, which a trap fails; any other error is the caller's. */
  use<Result>(use: (engine: Engine) => Result): Result {
    this.check();
    try {
      return use(this.engine);
    } catch (error) {
      if (isTrap(error)) throw this.fail(error);
      throw error;
    }
  }

  /** Whether the engine has trapped. */
  get hasFailed(): boolean {
    return this.refusal instanceof EngineFailedError;
  }

  /** Refuses new calls and waits for those under way; where a caller's clock may stand still for ever, these fail instead. */
  async drain(mayWait: boolean): Promise<void> {
    this.refusal ??= new DatabaseClosedError();
    this.followed?.closeAll(this.refusal);
    this.wakeSleepers(Number.POSITIVE_INFINITY);
    if (this.waiting.size > 0 && !mayWait) this.stop(this.refusal);
    if (this.waiting.size > 0) {
      await new Promise<void>((resolve) => {
        this.whenIdle = resolve;
      });
    }
    this.clock.cancel();
  }
}
