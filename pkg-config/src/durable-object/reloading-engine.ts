// The engine of a database that can be evicted. Its session keeps it for life, while the wasm engine behind it is freed and reloaded.
// Requests are copied through a buffer of its own, and wait in order while there is no verified engine. Tickets, counters and live queries
// are numbered here, so that they outlast a reload.
import { type Engine, type EngineModule, Register, Status } from '../engine/engine.js';
import { Areas, errorTree } from '../remote/areas.js';
import type { Summary, Workload } from './lease.js';

/** The database that loads engines. */
export interface EngineSource {
  readonly workload: Workload;
  /** The latest wasm instance. */
  readonly module: EngineModule;
  /** Detaches the engine if it was evicted. */
  checkLease(): void;
  /** Whether an engine is attached and is known to match the storage. */
  isReady(): boolean;
  /** Runs `work` as soon as that holds, but never synchronously. Rejects if the database cannot be loaded. */
  whenReady<Result>(work: () => Result): Promise<Result>;
  /** Has the session collect responses. */
  notify(): void;
  /** Calls an engine that has no tables. */
  withEmptyEngine<Result>(use: (engine: Engine) => Result): Result;
}

interface Attached {
  readonly engine: Engine;
  readonly module: EngineModule;
  readonly registers: number;
  /** The engine's tickets and query ids, with those that the session knows. */
  readonly tickets: Map<number, number>;
  readonly queries: Map<number, number>;
}

/** A response that the session has not collected. */
interface Response {
  readonly ticket: number;
  readonly status: number;
  readonly isWrite: number;
  readonly bytes: Uint8Array;
}

/** Calls the engine, with the request in its request area, and returns a status. */
type Invocation = (engine: Engine, now: number) => number;

interface Request {
  readonly bytes: Uint8Array;
  readonly now: number;
  readonly invoke: Invocation;
}

type Method = (...args: unknown[]) => unknown;

const NOTHING = new Uint8Array(0);
/** The engine's limit. */
const REQUEST_BYTES_MAX = 256 * 1024 * 1024;
/** A larger buffer is released after use: an isolate may have hundreds of them. */
const BUFFER_BYTES_KEPT = 256 * 1024;
/** The bit of {@link Register.Timed} that says that an export or import waits for the host. */
const TRANSFER_WAITS = 2;

/** Metrics and faults are not stored. Without an engine, these methods return what a new one does. */
const STATELESS = new Set([
  ...['now', 'catalogVersion', 'activity', 'describe', 'feeds', 'measuredPlaces', 'view', 'hasPostponed'],
  ...[
    'metricKinds',
    'measured',
    'allMeasured',
    'totalMeasured',
    'heat',
    'skewMaxMs',
    'strikes',
    'clearFault',
    'clearFaults',
    'heal',
  ],
]);

const failure = (ticket: number, message: string): Response => ({
  ticket,
  status: Status.Failed,
  isWrite: 0,
  bytes: errorTree('InternalServerError', 500, message),
});

export class ReloadingEngine {
  /** Stands in for the module: its memory is the buffer. */
  readonly module: EngineModule;
  /** Called when the request area has moved. */
  onBufferReplaced: () => void = () => {};
  readonly #source: EngineSource;
  #areas = new Areas();
  #isShrinkDue = false;
  #attached: Attached | undefined;
  #summary: Summary | undefined;
  /** While it is set, only a request causes another attempt. */
  #hasLoadFailed = false;
  #lastTicket = 0;
  readonly #queue: (Request & { readonly ticket: number })[] = [];
  /** Resolves when the requests at the head of the queue have been executed. */
  #round: Promise<void> | undefined;
  #responses: Response[] = [];
  readonly #queries = new Map<number, { readonly operation: number; readonly bytes: Uint8Array; isOpened: boolean }>();
  readonly #updates: Response[] = [];
  /** Whether the engine may have updates of live queries that the session has not collected. */
  #mayHaveUpdates = false;
  readonly #transfers = new Set<string>();
  #timed = 0;
  #recorded = 0;
  #engineRecorded: number | undefined;
  #noted = 0;
  /** The events of earlier engines. */
  #notedBefore = 0;
  #isObserved = false;
  #callersClock: [number, number] | undefined;

  constructor(source: EngineSource) {
    this.#source = source;
    const buffer = (): ArrayBuffer => this.#areas.buffer;
    const memory = Object.defineProperty({}, 'buffer', { get: buffer });
    this.module = { memory, operations: () => source.module.operations() } as EngineModule;
  }

  /** Continues with a loaded engine. `isUnchanged` says that it has the same data as the previous one. */
  attach(engine: Engine, module: EngineModule, isUnchanged: boolean): void {
    ReloadingEngine.#forwardMethodsOf(module);
    const attached = { engine, module, registers: engine.registers(), tickets: new Map(), queries: new Map() };
    this.#attached = attached;
    this.#summary = undefined;
    this.#hasLoadFailed = false;
    this.#notedBefore = this.#noted;
    this.#engineRecorded = undefined;
    if (this.#isObserved) engine.observe(true);
    if (this.#callersClock !== undefined) engine.setCallersClock(...this.#callersClock);
    for (const [id, { isOpened }] of this.#queries) if (isOpened) this.#openQuery(attached, id);
    if (isUnchanged && !this.#mayHaveUpdates) {
      // The subscribers have these results already.
      for (let update = this.#nextUpdate(attached); update !== undefined; update = this.#nextUpdate(attached)) {
        if (update.status === Status.Failed) this.#updates.push(update);
      }
    }
    this.#openNewQueries(attached);
  }

  /** Continues without an engine. The requests that it has not answered fail with `reason`; returns whether there are any. */
  detach(summary: Summary | undefined, reason: Error, wasSaved: boolean): boolean {
    // Updates that waited for the storage are dropped, and whole results take their place.
    this.#mayHaveUpdates ||= !wasSaved;
    const unanswered = [...this.#responses.map(({ ticket }) => ticket), ...(this.#attached?.tickets.values() ?? [])];
    this.#responses = unanswered.map((ticket) =>
      failure(ticket, `The request may or may not have been executed: ${reason.message}`),
    );
    this.#attached = undefined;
    this.#summary = summary;
    this.#transfers.clear();
    this.#timed = 0;
    this.#source.workload.unfinished = 0;
    return unanswered.length > 0;
  }

  get isQueueEmpty(): boolean {
    return this.#queue.length === 0;
  }

  /** Resolves when the requests that are in the queue now have left it. */
  async queueExecuted(): Promise<void> {
    const last = this.#queue.at(-1);
    while (last !== undefined && this.#queue.includes(last)) await this.#round;
  }

  get #current(): Attached | undefined {
    this.#source.checkLease();
    return this.#attached;
  }

  registers(): number {
    return 0;
  }

  requestBuffer(capacity: number): number {
    if (capacity <= REQUEST_BYTES_MAX) {
      const address = this.#areas.request(capacity);
      this.#shrinkSoon();
      return address;
    }
    this.#publish({
      ticket: 0,
      status: Status.Failed,
      isWrite: 0,
      bytes: errorTree('RequestEntityTooLargeException', 413, ''),
    });
    return 0;
  }

  call(operation: number, length: number, now: number): number {
    return this.#submit({
      bytes: this.#areas.written(length),
      now,
      invoke: (engine, at) => engine.call(operation, length, at),
    });
  }

  exchange(length: number, now: number, callersNow: number): number {
    const invoke: Invocation = (engine, at) => engine.exchange(length, at, callersNow);
    return this.#submit({ bytes: this.#areas.written(length), now, invoke });
  }

  putLine(id: string, line: Uint8Array, now: number): number {
    const own = line.slice();
    return this.#submit({ bytes: NOTHING, now, invoke: (engine, at) => engine.putLine(id, own, at) });
  }

  #submit(request: Request): number {
    const ticket = this.#nextTicket();
    if (this.#queue.length === 0 && this.#source.isReady()) return this.#publish(this.#execute(request, ticket));
    this.#queue.push({ ...request, bytes: request.bytes.slice(), ticket });
    this.#drainSoon();
    return this.#publish({ ticket, status: Status.Pending, isWrite: 0, bytes: NOTHING });
  }

  #nextTicket(): number {
    this.#lastTicket = (this.#lastTicket + 1) >>> 0;
    return this.#lastTicket;
  }

  /** The bytes of the response are a view of wasm memory. */
  #execute({ bytes, now, invoke }: Request, ticket: number): Response {
    const attached = this.#attached!;
    this.#mayHaveUpdates = true;
    if (this.#writeRequest(attached, bytes)) invoke(attached.engine, now);
    const response = this.#readResponse(attached);
    if (response.status === Status.Pending) attached.tickets.set(response.ticket, ticket);
    this.#countUnfinished();
    return { ...response, ticket };
  }

  /** Returns false if there is no memory for it. The engine's registers then have the error. */
  #writeRequest({ engine, module }: Attached, bytes: Uint8Array): boolean {
    const address = engine.requestBuffer(Math.max(bytes.length, 1));
    if (address !== 0) new Uint8Array(module.memory.buffer).set(bytes, address);
    return address !== 0;
  }

  #readResponse({ module, registers }: Attached): Response {
    const { buffer } = module.memory;
    const words = new Uint32Array(buffer, registers, 8);
    const word = (register: number): number => words[register]!;
    if (word(Register.Recorded) !== this.#engineRecorded) this.#recorded += 1;
    this.#engineRecorded = word(Register.Recorded);
    this.#noted = this.#notedBefore + word(Register.Noted);
    this.#timed = word(Register.Timed);
    const bytes = new Uint8Array(buffer, word(Register.Address), word(Register.Length));
    return { ticket: word(Register.Ticket), status: word(Register.Status), isWrite: word(Register.IsWrite), bytes };
  }

  #countUnfinished(): void {
    const waiting = (this.#timed & TRANSFER_WAITS) === 0 ? 0 : 1;
    this.#source.workload.unfinished = (this.#attached?.tickets.size ?? 0) + this.#transfers.size + waiting;
  }

  #registersOf({ status, ticket, isWrite }: Omit<Response, 'bytes'>): number[] {
    return [status, 0, 0, ticket, this.#timed, this.#recorded, this.#noted, isWrite];
  }

  /** Puts a response where the session reads it. */
  #publish(response: Response): number {
    this.#areas.load(this.#registersOf(response), response.bytes);
    this.#shrinkSoon();
    return response.status;
  }

  /** The session writes and reads the buffer synchronously, so only the registers are in use between microtasks. */
  #shrinkSoon(): void {
    if (this.#isShrinkDue || this.#areas.buffer.byteLength <= BUFFER_BYTES_KEPT) return;
    this.#isShrinkDue = true;
    void Promise.resolve().then(() => {
      this.#isShrinkDue = false;
      const { buffer } = this.#areas;
      this.#areas = new Areas();
      this.#areas.note(new Uint32Array(buffer, 0, 8));
      // Views notice the new buffer when theirs is detached.
      structuredClone(buffer, { transfer: [buffer] });
      this.onBufferReplaced();
    });
  }

  /** Loads the database if necessary, and executes what waits for it. */
  #drainSoon(): void {
    if (this.#round !== undefined) return;
    // The check of the storage covers only the requests that came before it.
    let remaining = this.#queue.length;
    const execute = (): void => {
      const attached = this.#attached!;
      for (; remaining > 0; remaining -= 1) {
        const request = this.#queue[0]!;
        const response = this.#execute({ ...request, now: Math.max(request.now, attached.engine.now()) }, request.ticket);
        if (response.status !== Status.Pending) this.#responses.push({ ...response, bytes: response.bytes.slice() });
        this.#queue.shift();
      }
      this.#openNewQueries(attached);
      this.#endRound();
    };
    this.#round = this.#source.whenReady(execute).catch((error) => {
      this.#failWaiting(remaining, error);
      this.#endRound();
    });
  }

  #endRound(): void {
    this.#round = undefined;
    if (this.#queue.length > 0) this.#drainSoon();
    this.#source.notify();
  }

  /** The next request tries to load the database again. */
  #failWaiting(count: number, error: unknown): void {
    const message = `The database could not be loaded: ${error instanceof Error ? error.message : String(error)}`;
    for (const { ticket } of this.#queue.splice(0, count)) this.#responses.push(failure(ticket, message));
    for (const [id, { isOpened }] of this.#queries) {
      if (isOpened) continue;
      this.#queries.delete(id);
      this.#updates.push(failure(id, message));
    }
    this.#hasLoadFailed = true;
  }

  step(now: number): number {
    const attached = this.#current;
    let completed = this.#responses.length;
    if (attached !== undefined) {
      this.#mayHaveUpdates = true;
      completed += attached.engine.step(now);
      this.#readResponse(attached);
      this.#countUnfinished();
    } else if (now >= this.nextDeadline()) this.#drainSoon();
    this.#areas.note(this.#registersOf({ ticket: 0, status: Status.Done, isWrite: 0 }));
    return completed;
  }

  nextDeadline(): number {
    // A virtual clock would jump to the deadline while requests wait for the storage.
    if (this.#round !== undefined) return Number.NaN;
    const attached = this.#current;
    if (attached !== undefined) return attached.engine.nextDeadline();
    return this.#hasLoadFailed ? Number.NaN : (this.#summary?.nextDeadline ?? Number.NaN);
  }

  nextCompletion(): number {
    const attached = this.#current;
    let response = this.#responses.shift();
    if (response === undefined && attached !== undefined && attached.engine.nextCompletion() !== 0) {
      const completion = this.#readResponse(attached);
      response = { ...completion, ticket: attached.tickets.get(completion.ticket) ?? 0 };
      attached.tickets.delete(completion.ticket);
      this.#countUnfinished();
    }
    if (response === undefined) return 0;
    this.#publish(response);
    return 1;
  }

  /** An invalid query is reported as its first update. */
  openLive(operation: number, length: number): number {
    const id = this.#nextTicket();
    this.#queries.set(id, { operation, bytes: this.#areas.written(length).slice(), isOpened: false });
    if (this.#queue.length === 0 && this.#source.isReady()) this.#openQuery(this.#attached!, id);
    else this.#drainSoon();
    return this.#publish({ ticket: id, status: Status.Done, isWrite: 0, bytes: NOTHING });
  }

  #openNewQueries(attached: Attached): void {
    for (const [id, { isOpened }] of this.#queries) if (!isOpened) this.#openQuery(attached, id);
  }

  #openQuery(attached: Attached, id: number): void {
    const query = this.#queries.get(id)!;
    this.#mayHaveUpdates ||= !query.isOpened;
    query.isOpened = true;
    if (this.#writeRequest(attached, query.bytes)) attached.engine.openLive(query.operation, query.bytes.length);
    const response = this.#readResponse(attached);
    if (response.status === Status.Done) attached.queries.set(response.ticket, id);
    else {
      this.#queries.delete(id);
      this.#updates.push({ ...response, ticket: id, bytes: response.bytes.slice() });
    }
  }

  nextLive(): number {
    const attached = this.#current;
    const update = this.#updates.shift() ?? (attached && this.#nextUpdate(attached));
    if (update !== undefined) {
      this.#publish(update);
      return 1;
    }
    if (attached !== undefined) this.#mayHaveUpdates = false;
    else if (this.#mayHaveUpdates && !this.#hasLoadFailed && this.#queries.size > 0) this.#drainSoon();
    return 0;
  }

  #nextUpdate(attached: Attached): Response | undefined {
    if (attached.engine.nextLive() === 0) return undefined;
    const update = this.#readResponse(attached);
    const id = attached.queries.get(update.ticket) ?? 0;
    if (update.status !== Status.Failed) return { ...update, ticket: id };
    attached.queries.delete(update.ticket);
    this.#queries.delete(id);
    return { ...update, ticket: id, bytes: update.bytes.slice() };
  }

  closeLive(id: number): void {
    this.#queries.delete(id);
    const attached = this.#current;
    for (const [engineId, own] of attached?.queries ?? []) {
      if (own !== id) continue;
      attached!.queries.delete(engineId);
      attached!.engine.closeLive(engineId);
    }
  }

  trace(after: number): unknown {
    const events = this.#current?.engine.trace(Math.max(after - this.#notedBefore, 0)) as { noted: number } | undefined;
    return events === undefined ? { noted: this.#noted, notes: [] } : { ...events, noted: this.#notedBefore + events.noted };
  }

  observe(isObserved: boolean): void {
    this.#isObserved = isObserved;
    this.#current?.engine.observe(isObserved);
  }

  setCallersClock(untilSeconds: number, aheadSeconds: number): void {
    this.#callersClock = [untilSeconds, aheadSeconds];
    this.#current?.engine.setCallersClock(untilSeconds, aheadSeconds);
  }

  takeTransfer(): string | undefined {
    const taken = this.#current?.engine.takeTransfer();
    if (taken !== undefined) this.#transfers.add(taken.slice(0, taken.indexOf(' ')));
    return taken;
  }

  /** A reloaded engine has ended the jobs of the previous one as failed. */
  endTransfer(...args: Parameters<Engine['endTransfer']>): void {
    const attached = this.#current;
    if (this.#transfers.delete(args[0])) attached?.engine.endTransfer(...args);
  }

  endImport(...args: Parameters<Engine['endImport']>): void {
    const attached = this.#current;
    if (this.#transfers.delete(args[0])) attached?.engine.endImport(...args);
  }

  /** The database frees its engine when it is closed. */
  free(): void {}

  #forward(name: string, args: unknown[]): unknown {
    const call = (engine: Engine): unknown => (Reflect.get(engine, name) as Method).apply(engine, args);
    const attached = this.#current;
    if (attached !== undefined) return call(attached.engine);
    if (this.#summary !== undefined && name in this.#summary) return structuredClone(Reflect.get(this.#summary, name));
    if (STATELESS.has(name)) return this.#source.withEmptyEngine(call);
    this.#drainSoon();
    throw new Error(
      'The database was evicted from memory, and this method cannot wait for it to reload. Await a request, such as db.listTables(), and call it again',
    );
  }

  /** Defines every other method of the wasm engine. */
  static #forwardMethodsOf(module: EngineModule): void {
    for (const name of Object.getOwnPropertyNames(module.Engine.prototype)) {
      if (name in ReloadingEngine.prototype) continue;
      Object.defineProperty(ReloadingEngine.prototype, name, {
        value(this: ReloadingEngine, ...args: unknown[]) {
          return this.#forward(name, args);
        },
      });
    }
  }
}
