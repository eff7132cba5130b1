// Answers the calls of other tabs and of workers, on the database that is open here.

import { clearHostTimeout, hostMicrotask, hostTimeout } from '../base/host-timers.js';
import { Rerouted } from '../base/rerouted.js';
import type { Cluster } from '../cluster/cluster.js';
import { type Engine, Status } from '../engine/engine.js';
import type { Session } from '../engine/session.js';
import type { StoredEngine } from '../engine/stored-format.js';
import type { StorageEvents } from '../persistence/storage-events.js';
import type { OwnKey } from '../storage/encryption/encrypted-storage.js';
import type { PositionCommand } from '../streams/positions.js';
import type { ClusterDescription } from '../types/cluster.js';
import { errorTree } from './areas.js';
import { Presence } from './presence.js';
import {
  type Addressed,
  type Call,
  drawId,
  type GuestMessage,
  type News,
  type OwnerMessage,
  PROTOCOL,
  type SharedOptions,
} from './protocol.js';
import { Line, type Port } from './transport.js';

/** The database that is served. */
export interface Served {
  readonly session: Session;
  readonly cluster: Cluster;
  readonly events: StorageEvents;
  readonly options: SharedOptions;
  /** Whether another owner may take over, who answers what is open, and has to know what was answered. */
  readonly isStored: boolean;
  flush(): Promise<void>;
  snapshot(): Promise<Uint8Array>;
  changeKey(key: OwnKey): Promise<void>;
  /** Runs a command on a named subscription, and resolves once it is stored. */
  position(command: PositionCommand): Promise<string[]>;
}

/** The description of the cluster is told again after this time, if anything has happened. */
const DESCRIBE_MS = 100;

/** One guest. */
export class DatabaseServer {
  readonly #database: Served;
  readonly #owner: number;
  readonly #link = drawId();
  readonly #line: Line<OwnerMessage, GuestMessage & Addressed>;
  readonly #ended: () => void;
  /** Set if a worker serves through a port. Tabs learn of their owner's end by the database's lock. */
  readonly #presence: Presence | undefined;
  /** What the guest knows. */
  #told = { recorded: Number.NaN, noted: 0, catalog: Number.NaN };
  #description: ReturnType<typeof hostTimeout> | undefined;
  #isDue = false;
  /** Ends the queries that the guest follows. */
  readonly #followed = new Map<number, () => void>();
  #untouch: (() => void) | undefined;
  #unwatch: (() => void) | undefined;
  #unhear: (() => void) | undefined;

  /** `owner` names this owner in everything that it says. */
  constructor(database: Served, owner: number, port: Port, ended: () => void = () => {}) {
    this.#database = database;
    this.#owner = owner;
    this.#ended = ended;
    this.#presence = database.isStored ? undefined : Presence.ofWorker(owner);
    this.#line = new Line<OwnerMessage, GuestMessage & Addressed>(
      port,
      (message) => this.#hear(message),
      () => this.end(),
    );
  }

  /** Answers a guest that has asked who the owner is. */
  welcome(): void {
    const { options, session, events } = this.#database;
    if (!session.isOpen) return;
    const { chronicle, cluster, feeds, ...counts } = this.#news(true)!;
    const news = { ...counts, feeds: feeds!, chronicle: chronicle!, cluster: cluster! };
    const owner = this.#owner;
    const presence = this.#presence;
    const link = this.#link;
    this.#line.say({ kind: 'welcome', owner, link, protocol: PROTOCOL, options, news, ...(presence && { hasPresence: true }) });
    void presence?.hold().then((lock) => this.#line.say({ kind: 'presence', owner, lock }));
    this.#untouch ??= session.onTouched(() => this.#touch());
    this.#unhear ??= events.listen(({ state, reason, error }) => {
      const cause = error && { message: error.message };
      this.#say({ ...this.#counts(), storage: { state, ...(reason && { reason }), ...cause } });
    });
  }

  /** Says that the database is given up here, and ends. */
  leave(): void {
    this.#line.say({ kind: 'leave', owner: this.#owner });
    this.end();
  }

  end(): void {
    this.#line.end();
    this.#presence?.release();
    clearHostTimeout(this.#description);
    for (const unfollow of this.#followed.values()) unfollow();
    this.#followed.clear();
    this.#untouch?.();
    this.#unwatch?.();
    this.#unhear?.();
    this.#untouch = this.#unwatch = this.#unhear = undefined;
    this.#ended();
  }

  #hear(message: GuestMessage & Addressed): void {
    if (message.to !== undefined && message.to !== this.#owner) return;
    switch (message.kind) {
      case 'who':
        this.welcome();
        break;
      case 'call':
        void this.#answer(message);
        break;
      case 'ask':
        void this.#reply(message);
        break;
      case 'order':
        this.#obey(message.method, message.arguments);
        break;
      case 'follow':
        void this.#follow(message);
        break;
      case 'unfollow':
        this.#followed.get(message.number)?.();
        this.#followed.delete(message.number);
        break;
      case 'bye':
        // A tab may be back already, and then has to introduce itself again.
        if (this.#database.isStored) this.leave();
        else this.end();
        break;
    }
  }

  /** Whether the database is closed here, and the next owner will answer. */
  get #isLeftToNext(): boolean {
    const { session, isStored } = this.#database;
    return isStored && !session.isOpen;
  }

  async #answer(call: Call, mayRetry = true): Promise<void> {
    const { session } = this.#database;
    // Somebody's request is being written.
    while (session.busy) await undefined;
    try {
      const known = call.isAgain ? this.#engine((engine) => engine.keptAnswer(call.from, call.number)) : undefined;
      const status = known ?? this.#call(call);
      if (status === Status.Pending) this.#wait(call, mayRetry);
      else await this.#send(call, status, mayRetry && known === undefined);
    } catch (error) {
      this.#refuse(call, error);
    }
  }

  async #follow({ number, operation, request }: Extract<GuestMessage, { kind: 'follow' }>): Promise<void> {
    const { session } = this.#database;
    while (session.busy) await undefined;
    const say = (status: number, response: Uint8Array): void =>
      this.#line.saySoon({ kind: 'change', owner: this.#owner, number, status, response });
    const fail = (error: unknown): void => {
      const { name, message } = error as Error;
      this.#followed.delete(number);
      if (!this.#isLeftToNext) say(Status.Failed, errorTree(name, 400, message));
    };
    try {
      session.check();
      this.#followed.get(number)?.();
      const length = this.#write(request);
      const end = session.followers.open(session.operationNumber(operation), length, {
        take: () => {
          const response = session.answerBytes();
          return () => say(Status.Done, response);
        },
        fail: (error, address) => {
          if (address === undefined) fail(error);
          else {
            this.#followed.delete(number);
            say(Status.Failed, session.answerBytes());
          }
        },
      });
      this.#followed.set(number, end);
    } catch (error) {
      fail(error);
    }
  }

  #write(request: Uint8Array): number {
    const { session } = this.#database;
    session.requestBuffer(request.length);
    session.window.current().set(request, session.base);
    return request.length;
  }

  #engine<Result>(use: (engine: Engine & StoredEngine) => Result): Result {
    return this.#database.session.use((engine) => use(engine as Engine & StoredEngine));
  }

  #call(call: Call): number {
    const { session } = this.#database;
    session.check();
    const length = this.#write(call.request);
    if (call.operation === undefined) return this.#keep(call, session.exchange(length));
    const number = session.operationNumber(call.operation);
    return this.#keep(call, session.call(number ?? Number.MAX_SAFE_INTEGER, length));
  }

  /** A write that is sent again to another owner must not happen twice. */
  #keep({ from, number, answered }: Call, status: number): number {
    if (this.#database.isStored && this.#database.session.isWrite) {
      this.#engine((engine) => engine.keepAnswer(from, number, answered));
    }
    return status;
  }

  #wait(call: Call, mayRetry: boolean): void {
    const finish = (status: number): void => {
      this.#keep(call, status);
      this.#send(call, status, mayRetry).catch((error) => this.#refuse(call, error));
    };
    this.#database.session.wait({
      done: () => finish(Status.Done),
      refused: () => finish(Status.Failed),
      failed: (error) => this.#refuse(call, error),
    });
  }

  /** Sends the answer that the registers have, once all that it shows is stored. If that fails, a read is retried on the stored state. */
  async #send(call: Call, status: number, mayRetry: boolean): Promise<void> {
    const { session } = this.#database;
    const { number } = call;
    const { isWrite } = session;
    const response = session.answerBytes();
    try {
      await session.whenStored(status === Status.Failed);
    } catch (error) {
      if (error instanceof Rerouted) {
        // Another tab sends its call to the new owner itself.
        if (this.#database.isStored) return;
        error.resend();
        return this.#wait(call, mayRetry);
      }
      if (isWrite || !mayRetry) throw error;
      return this.#answer(call, false);
    }
    // What has come of the call is told first, so that the caller can go on with it.
    this.#tell();
    this.#line.saySoon({ kind: 'answer', owner: this.#owner, number, status, response });
  }

  #refuse({ number }: Call, error: unknown): void {
    if (this.#isLeftToNext) return;
    const { session } = this.#database;
    const { message } = session.isOpen ? session.notStored(error) : (error as Error);
    const response = errorTree('InternalServerError', 500, message);
    this.#line.saySoon({ kind: 'answer', owner: this.#owner, number, status: Status.Failed, response });
  }

  async #reply({ number, question, key, command }: Extract<GuestMessage, { kind: 'ask' }>): Promise<void> {
    const owner = this.#owner;
    try {
      const value = await (question === 'position' ? this.#database.position(command!) : this.#database[question](key!));
      this.#line.say({ kind: 'told', owner, number, ...(value && { value }) });
    } catch (error) {
      if (this.#isLeftToNext) return;
      this.#line.say({ kind: 'told', owner, number, problem: String((error as Error).message) });
    }
  }

  #obey(method: string, given: readonly unknown[]): void {
    const { session, cluster } = this.#database;
    if (method === 'observe') {
      this.#unwatch?.();
      this.#unwatch = given[0] === true ? cluster.watch((view) => this.#say({ ...this.#counts(), view })) : undefined;
      return;
    }
    try {
      const obey = (engine: Engine): unknown =>
        (engine as unknown as Record<string, (...given: unknown[]) => unknown>)[method]!(...given);
      if (session.change(obey) !== false) return;
      throw new TypeError(`cluster.${method}() finds nothing by the name ${given.join(', ')}`);
    } catch (error) {
      const problem = String((error as Error).message);
      this.#line.say({ kind: 'told', owner: this.#owner, number: 0, problem });
    }
  }

  #touch(): void {
    this.#description ??= hostTimeout(() => {
      this.#description = undefined;
      const { session } = this.#database;
      if (session.isOpen) this.#say({ ...this.#counts(), cluster: this.#describe() });
    }, DESCRIBE_MS);
    if (this.#isDue) return;
    this.#isDue = true;
    hostMicrotask(() => {
      this.#isDue = false;
      if (this.#database.session.isOpen) this.#tell();
    });
  }

  #tell(): void {
    const news = this.#news(false);
    if (news !== undefined) this.#say(news);
  }

  #say(news: News): void {
    this.#line.saySoon({ kind: 'news', owner: this.#owner, news });
  }

  #counts(): Pick<News, 'aheadMs' | 'recorded' | 'noted'> {
    const { session } = this.#database;
    return { aheadMs: session.clock.now() - Date.now(), ...session.counts };
  }

  /** The cluster as it is. `session.describe()` would let time pass, which touches the database: each description would ask for the next. */
  #describe(): ClusterDescription {
    return this.#engine((engine) => engine.describe()) as ClusterDescription;
  }

  /** What the guest does not know yet, or everything. */
  #news(isWhole: boolean): News | undefined {
    const { session } = this.#database;
    const counts = this.#counts();
    const catalog = this.#engine((engine) => engine.catalogVersion());
    const told = isWhole ? { recorded: Number.NaN, noted: 0, catalog: Number.NaN } : this.#told;
    const [isRecorded, isNoted] = [counts.recorded !== told.recorded, counts.noted !== told.noted];
    const isRedefined = catalog !== told.catalog;
    if (!isRecorded && !isNoted && !isRedefined) return undefined;
    this.#told = { recorded: counts.recorded, noted: counts.noted, catalog };
    return {
      ...counts,
      ...((isRecorded || isRedefined) && { feeds: session.feeds() }),
      ...((isNoted || isWhole) && { chronicle: session.chronicle(told.noted) }),
      ...((isNoted || isRedefined) && { cluster: this.#describe() }),
    };
  }
}
