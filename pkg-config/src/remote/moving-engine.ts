// An engine whose database may move: it is in this tab, or in another one. Whoever calls it does not see the difference, except that what
// would have to be told at once, and only the owner knows, cannot be told elsewhere.
import { operationNames } from '../client/operations.js';
import type { ClusterView } from '../cluster/watch.js';
import { type Engine, type EngineModule, Register, Status } from '../engine/engine.js';
import type { StoredEngine } from '../engine/stored-format.js';
import type { EncryptedStorage } from '../storage/encryption/encrypted-storage.js';
import type { Ownership } from '../storage/ownership.js';
import type { ClusterDescription } from '../types/cluster.js';
import { Areas, errorTree } from './areas.js';
import type { Answer, NumberedCall, RemoteDatabase } from './client.js';
import type { News } from './protocol.js';

/** An engine in this tab, with what reaches its memory. */
export interface LocalEngine {
  readonly module: EngineModule;
  readonly engine: Engine & StoredEngine;
  /** Set if the database is stored encrypted. */
  readonly encryption?: EncryptedStorage;
}

/** A call that the engine of this tab has run. It is kept until its response is sent, in case that engine turns out to be a former owner's. */
export interface LocalCall extends NumberedCall {
  /** How many storage writes were started before it. None of them has its changes. */
  readonly writesBefore: number;
  /** Set if it is another tab's, which sends it to the next owner itself. */
  isForeign?: true;
}

interface OwnedEngine extends LocalEngine {
  readonly ownership: Ownership;
}

/** Longest request: as the engine has it. */
const REQUEST_BYTES_MAX = 256 * 1024 * 1024;
/** Tickets of calls, wherever they run. */
const TICKETS = 2 ** 31;

const ticketOf = (number: number): number => TICKETS + (number % TICKETS);

/** What a request has come to that was not answered at once. */
interface Completion {
  readonly registers: ArrayLike<number>;
  readonly response: Uint8Array;
  readonly call?: LocalCall;
}

/** Methods that change the cluster. Their callers need no answer. */
const ORDERS = [
  'setNetwork',
  'kill',
  'loseZone',
  'corrupt',
  'restart',
  'pause',
  'resume',
  'cut',
  'mend',
  'heal',
  'slow',
  'skewClock',
  'promote',
  'split',
] as const;

/** Methods whose answers only the owner knows. */
const OWN = [
  'contributors',
  'leaderOf',
  'standings',
  'skewMaxMs',
  'metricKinds',
  'measured',
  'replayed',
  'allMeasured',
  'totalMeasured',
  'measuredPlaces',
  'heat',
  'setFault',
  'loseKey',
  'clearFault',
  'clearFaults',
  'strikes',
  'shake',
  'asked',
  'fork',
  'at',
  'startSnapshot',
  'subscriptions',
  'retire',
] as const;

/** Methods for the jobs of the owner: a database that is elsewhere has none. */
const JOBS = ['startExport', 'startImport', 'putLine', 'isCancelled', 'endTransfer', 'endImport'] as const;

type Tabled = (typeof ORDERS)[number] | (typeof OWN)[number] | (typeof JOBS)[number];

// The methods of the lists are made from their names below.
export interface MovingEngine extends Pick<Engine, Tabled> {}

// biome-ignore lint/suspicious/noUnsafeDeclarationMerging: see above.
export class MovingEngine implements Engine {
  readonly #areas = new Areas();
  readonly #remote: RemoteDatabase;
  #here: (OwnedEngine & { readonly registers: number; readonly numbers: ReadonlyMap<string, number> }) | undefined;
  #completions: Completion[] = [];
  /** News of queries that are followed. */
  #changes: Completion[] = [];
  /** The queries that the engine here follows, with the numbers that they have with any owner. */
  readonly #followed = new Map<number, number>();
  /** Calls that the engine here has not answered, by its own tickets. */
  readonly #pending = new Map<number, LocalCall>();
  /** The call that the last response is for, if the engine here has run it. */
  lastCall: LocalCall | undefined;
  #views: ClusterView[] = [];
  #viewCount = 0;
  #isObserved = false;

  /** Stands in for the module: its memory is the engine's own. */
  readonly module: EngineModule;

  constructor(remote: RemoteDatabase) {
    this.#remote = remote;
    const areas = this.#areas;
    this.module = {
      memory: {
        get buffer() {
          return areas.buffer;
        },
      },
      operations: () => operationNames,
    } as unknown as EngineModule;
  }

  /** The engine of this tab; undefined if another one has the database. */
  get here(): LocalEngine | undefined {
    return this.#here;
  }

  /** Takes the database in. Calls that an earlier owner has not answered are carried out, unless it has done so. */
  moveHere(local: OwnedEngine, calls: readonly NumberedCall[], now: number): void {
    const numbers = new Map(local.module.operations().map((name, number) => [name, number]));
    this.#here = { ...local, registers: local.engine.registers(), numbers };
    this.#areas.noteMove();
    if (this.#isObserved) local.engine.observe(true);
    this.#followHere();
    for (const call of calls) this.#repeat(call, now);
  }

  /** Follows here what was followed elsewhere. */
  #followHere(): void {
    const { engine, numbers } = this.#here!;
    for (const { number, operation, request } of this.#remote.followed) {
      if (!this.#write(request)) continue;
      if (engine.openLive(numbers.get(operation)!, request.length) === Status.Done) {
        this.#followed.set(this.#word(Register.Ticket), number);
      } else {
        this.change({ number, status: Status.Failed, response: this.#response().slice() });
        this.#remote.unfollow(number);
      }
    }
  }

  /** Takes in the news of a query that another tab follows for this one. */
  change({ number, status, response }: Answer): void {
    this.#changes.push({ registers: [status, 0, 0, ticketOf(number), 0, 0, 0, 0], response });
  }

  /** Follows a query here for as long as the database is here, and by its owner otherwise: it has a number with the owner in any case. */
  openLive(operation: number, length: number): number {
    const here = this.#here;
    const name = operationNames[operation] ?? '';
    const request = this.#areas.written(length);
    if (here !== undefined) {
      const status = this.#write(request) ? here.engine.openLive(here.numbers.get(name)!, length) : Status.Failed;
      if (status === Status.Failed) {
        this.#take();
        return status;
      }
    }
    const number = this.#remote.follow(name, request.slice());
    if (here !== undefined) this.#followed.set(this.#word(Register.Ticket), number);
    const { recorded, noted } = this.#remote.news;
    this.#areas.load([Status.Done, 0, 0, ticketOf(number), 0, recorded, noted, 0], new Uint8Array(0));
    return Status.Done;
  }

  nextLive(): number {
    const change = this.#changes.shift();
    if (change !== undefined) {
      this.#areas.load(change.registers, change.response);
      return 1;
    }
    if (this.#here === undefined || this.#here.engine.nextLive() === 0) return 0;
    const registers = this.#registers().slice();
    const own = registers[Register.Ticket]!;
    const number = this.#followed.get(own) ?? 0;
    registers[Register.Ticket] = ticketOf(number);
    this.#areas.load(registers, this.#response());
    if (registers[Register.Status] === Status.Failed) {
      // It has ended. A later owner is not to follow it again.
      this.#followed.delete(own);
      this.#remote.unfollow(number);
    }
    return 1;
  }

  closeLive(id: number): void {
    const number = id - TICKETS;
    this.#remote.unfollow(number);
    for (const [own, of] of this.#followed) {
      if (of !== number) continue;
      this.#followed.delete(own);
      this.#here?.engine.closeLive(own);
    }
  }

  /** Tells a new owner what this tab wants to know. */
  introduce(): void {
    this.#areas.noteMove();
    if (this.#isObserved) this.observe(true);
  }

  #repeat(sent: NumberedCall, now: number): void {
    const { engine, numbers, ownership } = this.#here!;
    const { number, operation, request } = sent;
    const call: LocalCall = { number, operation, request, writesBefore: ownership.writes };
    if (engine.keptAnswer(this.#remote.id, number) === undefined && this.#write(request)) {
      if (operation === undefined) engine.exchange(request.length, now, now);
      else engine.call(numbers.get(operation) ?? Number.MAX_SAFE_INTEGER, request.length, now);
    }
    if (this.#word(Register.Status) === Status.Pending) {
      this.#pending.set(this.#word(Register.Ticket), call);
      return;
    }
    const registers = this.#registers().slice();
    registers[Register.Ticket] = ticketOf(number);
    this.#completions.push({ registers, response: this.#response().slice(), call });
  }

  /**
   * Gives the database away. Returns a function that settles the pending calls, to be called when the storage is closed: those without
   * an effect are sent to the next owner, and the others fail.
   */
  moveAway(): () => void {
    const { ownership } = this.#here!;
    const calls = [...this.#pending.values()];
    this.#here = undefined;
    this.lastCall = undefined;
    this.#pending.clear();
    this.#followed.clear();
    return () => {
      const message = 'Another tab has taken over the database before this call was answered. It may have been carried out';
      const response = errorTree('InternalServerError', 500, message);
      for (const call of calls) {
        if (!call.isForeign && ownership.storedNothingAfter(call.writesBefore)) this.#remote.resend(call);
        else this.complete({ number: call.number, status: Status.Failed, response });
      }
    };
  }

  /** Takes in an answer of the owner. */
  complete({ number, status, response }: Answer): void {
    const { recorded, noted } = this.#remote.news;
    this.#completions.push({ registers: [status, 0, 0, ticketOf(number), 0, recorded, noted, 0], response });
  }

  registers(): number {
    return 0;
  }

  requestBuffer(capacity: number): number {
    if (capacity <= REQUEST_BYTES_MAX) return this.#areas.request(capacity);
    this.#areas.load([Status.Failed, 0, 0, 0, 0, 0, 0, 0], errorTree('RequestEntityTooLargeException', 413, ''));
    return 0;
  }

  call(operation: number, length: number, now: number): number {
    const name = operationNames[operation];
    const here = this.#here;
    if (here === undefined) return this.#send(name, length);
    const call = this.#localCall(name, length);
    if (this.#write(call.request)) here.engine.call(here.numbers.get(name!) ?? Number.MAX_SAFE_INTEGER, length, now);
    return this.#takeResponse(call);
  }

  exchange(length: number, now: number, callersNow: number): number {
    const here = this.#here;
    if (here === undefined) return this.#send(undefined, length);
    const call = this.#localCall(undefined, length);
    if (this.#write(call.request)) here.engine.exchange(length, now, callersNow);
    return this.#takeResponse(call);
  }

  #localCall(operation: string | undefined, length: number): LocalCall {
    const request = this.#areas.written(length).slice();
    return { number: this.#remote.nextNumber(), operation, request, writesBefore: this.#here!.ownership.writes };
  }

  #takeResponse(call: LocalCall): number {
    this.lastCall = call;
    const status = this.#take();
    if (status !== Status.Pending) return status;
    this.#pending.set(this.#word(Register.Ticket), call);
    this.#areas.setTicket(ticketOf(call.number));
    return status;
  }

  #send(operation: string | undefined, length: number): number {
    return this.#loadPending(this.#remote.call(operation, this.#areas.written(length).slice()));
  }

  /** Sends a call that has had no effect here to the next owner. */
  resend(call: LocalCall): void {
    this.#remote.resend(call);
    this.#loadPending(call.number);
  }

  #loadPending(number: number): number {
    const { recorded, noted } = this.#remote.news;
    this.#areas.load([Status.Pending, 0, 0, ticketOf(number), 0, recorded, noted, 0], new Uint8Array(0));
    return Status.Pending;
  }

  /** Writes a request into the module's memory; false if there is no room, which the registers say then. */
  #write(request: Uint8Array): boolean {
    const { engine, module } = this.#here!;
    const address = engine.requestBuffer(request.length);
    if (address !== 0) new Uint8Array(module.memory.buffer).set(request, address);
    return address !== 0;
  }

  #registers(): Uint32Array {
    return new Uint32Array(this.#here!.module.memory.buffer, this.#here!.registers, 8);
  }

  #word(register: number): number {
    return this.#registers()[register]!;
  }

  #response(): Uint8Array {
    return new Uint8Array(this.#here!.module.memory.buffer, this.#word(Register.Address), this.#word(Register.Length));
  }

  /** Takes over what the engine here has answered. */
  #take(): number {
    const registers = this.#registers();
    this.#areas.load(registers, this.#response());
    return registers[Register.Status]!;
  }

  step(now: number): number {
    const here = this.#here;
    if (here === undefined) {
      const { recorded, noted } = this.#remote.news;
      this.#areas.note([0, 0, 0, 0, 0, recorded, noted, 0]);
      return this.#completions.length;
    }
    const completed = here.engine.step(now);
    this.#areas.note(this.#registers());
    return completed + this.#completions.length;
  }

  nextCompletion(): number {
    const completion = this.#completions.shift();
    if (completion !== undefined) {
      this.#areas.load(completion.registers, completion.response);
      this.lastCall = completion.call;
      return 1;
    }
    if (this.#here === undefined || this.#here.engine.nextCompletion() === 0) return 0;
    const own = this.#word(Register.Ticket);
    this.lastCall = this.#pending.get(own);
    this.#pending.delete(own);
    this.#take();
    if (this.lastCall !== undefined) this.#areas.setTicket(ticketOf(this.lastCall.number));
    return 1;
  }

  setCallersClock(untilSeconds: number, aheadSeconds: number): void {
    this.#here?.engine.setCallersClock(untilSeconds, aheadSeconds);
  }

  now(): number {
    return this.#here?.engine.now() ?? Date.now() + this.#remote.news.aheadMs;
  }

  nextDeadline(): number {
    if (this.#completions.length > 0) return this.now();
    return this.#here?.engine.nextDeadline() ?? Number.NaN;
  }

  hasPostponed(): boolean {
    return this.#here?.engine.hasPostponed() ?? false;
  }

  describe(): unknown {
    return this.#here?.engine.describe() ?? this.#remote.news.cluster ?? { partitions: [] };
  }

  feeds(): unknown {
    return this.#here?.engine.feeds() ?? this.#remote.news.feeds ?? [];
  }

  trace(after: number): unknown {
    if (this.#here !== undefined) return this.#here.engine.trace(after);
    const { noted, notes } = this.#remote.news.chronicle ?? { noted: 0, notes: [] };
    return { noted, notes: notes.slice(Math.max(notes.length - Math.max(noted - after, 0), 0)) };
  }

  catalogVersion(): number {
    return this.#here?.engine.catalogVersion() ?? 0;
  }

  keepAnswer(sender: number, number: number, answered: number): void {
    if (this.lastCall !== undefined) this.lastCall.isForeign = true;
    this.#here?.engine.keepAnswer(sender, number, answered);
  }

  keptAnswer(sender: number, number: number): number | undefined {
    const status = this.#here?.engine.keptAnswer(sender, number);
    this.lastCall = undefined;
    if (status !== undefined) this.#take();
    return status;
  }

  observe(isObserved: boolean): void {
    this.#isObserved = isObserved;
    if (this.#here !== undefined) this.#here.engine.observe(isObserved);
    else this.#remote.say({ kind: 'order', method: 'observe', arguments: [isObserved] });
  }

  activity(): number {
    return this.#here?.engine.activity() ?? this.#viewCount;
  }

  /** Takes in a view that the owner has sent. */
  see({ view }: News): void {
    if (view === undefined) return;
    this.#views.push(view);
    this.#viewCount += 1;
  }

  view(isWhole: boolean): unknown {
    if (this.#here !== undefined) return this.#here.engine.view(isWhole);
    const seen = this.#views.splice(0);
    const { partitions } = this.describe() as ClusterDescription;
    const whole = isWhole ? { partitions, network: QUIET } : {};
    const news = ['events', 'messages', 'traffic'] as const;
    return {
      now: this.now(),
      ...whole,
      ...Object.assign({}, ...seen),
      ...Object.fromEntries(news.map((name) => [name, seen.flatMap((view) => view[name] as unknown[])])),
    };
  }

  takeTransfer(): string | undefined {
    return this.#here?.engine.takeTransfer();
  }

  free(): void {
    this.#here?.engine.free();
  }

  static {
    const method = (name: Tabled, elsewhere: (engine: MovingEngine, given: unknown[]) => unknown): void => {
      Object.defineProperty(MovingEngine.prototype, name, {
        value(this: MovingEngine, ...given: unknown[]) {
          const here = this.#here?.engine as Record<Tabled, (...given: unknown[]) => unknown> | undefined;
          return here === undefined ? elsewhere(this, given) : here[name](...given);
        },
      });
    };
    for (const name of ORDERS) {
      method(name, (engine, given) => {
        engine.#remote.say({ kind: 'order', method: name, arguments: given });
        return true;
      });
    }
    for (const name of OWN) {
      method(name, () => {
        throw new Error(
          'Another tab or worker has this database open, and only there can this be told: metrics, faults, who leads a partition, the past',
        );
      });
    }
    for (const name of JOBS) {
      method(name, () => {
        throw new Error('The jobs of a database are done by the tab that has it open');
      });
    }
  }
}

/** A network to which nothing was done, until the owner says what it is like. */
const QUIET = { latencyMs: [0, 0], loss: 0, reorder: 0, cuts: [], slow: [], clocks: [], lostZones: [] };
