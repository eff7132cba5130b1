// Delivers the updates of live queries to their subscribers: soon after each change, once it is stored, and never in the middle of a call.
//
// Updates are differences, so none may be skipped: while the storage fails, they are held until it recovers. A query whose first result is
// not stored by then is opened again, and the engine serves it from the stored state.

import { DatabaseClosedError } from '../base/errors.js';
import { hostMicrotask } from '../base/host-timers.js';
import { Status } from '../engine/engine.js';
import type { Session } from '../engine/session.js';

/** Somebody who follows a live query. */
export interface Follower {
  /** Reads what is new at `address`, while the registers still point to it; returns what hands it on. */
  take(address: number): () => void;
  /** The query has ended: it cannot be answered any more, or the database is closed. Reads the error at `address`, if the engine has one. */
  fail(error: unknown, address?: number): void;
}

/** A subscriber's query. */
interface Query {
  readonly follower: Follower;
  readonly operation: number;
  /** Its request, until the first result or error is delivered; only if the storage may fail before that. */
  request: Uint8Array | undefined;
  /** Its id in the engine, while it is open there. */
  id: number | undefined;
  /** Resolves when the updates that are held have been delivered. Replaced when the query is opened again. */
  queue: { delivered: Promise<void> | undefined };
}

export class Followers {
  readonly #session: Session;
  readonly #queries = new Set<Query>();
  readonly #byId = new Map<number, Query>();
  #unwatch: (() => void) | undefined;
  #isDue = false;

  constructor(session: Session) {
    this.#session = session;
  }

  /**
   * Follows the query whose request has been written. Returns what ends that.
   *
   * @throws DynamoDBServiceException if the engine refuses it
   */
  open(operation: number | undefined, length: number, follower: Follower): () => void {
    const session = this.#session;
    const query: Query = {
      follower,
      operation: operation ?? Number.MAX_SAFE_INTEGER,
      request: session.isStorageFailing ? undefined : session.copyRequest(length),
      id: undefined,
      queue: { delivered: undefined },
    };
    this.#begin(query, length);
    this.#queries.add(query);
    this.#unwatch ??= session.onTouched(() => this.#deliverSoon());
    this.#deliverSoon();
    return () => this.#close(query);
  }

  #begin(query: Query, length: number): void {
    const session = this.#session;
    if (session.use((engine) => engine.openLive(query.operation, length)) !== Status.Failed) {
      query.id = session.ticket;
      this.#byId.set(query.id, query);
      return;
    }
    const failure = session.takeFailure();
    const stored = session.whenStateStored();
    if (stored === undefined) throw failure;
    this.#hold(query, stored, () => this.#fail(query, failure));
  }

  /** Discards what is held for the queries without a first result, and opens them on the stored state. */
  #reopen(): void {
    for (const query of [...this.#queries]) {
      const { request } = query;
      if (request === undefined) continue;
      query.request = undefined;
      query.queue = { delivered: undefined };
      try {
        this.#closeInEngine(query);
        this.#begin(query, this.#session.writeRequest(request));
      } catch (error) {
        this.#fail(query, error);
      }
    }
  }

  #closeInEngine(query: Query): void {
    const { id } = query;
    if (id === undefined) return;
    query.id = undefined;
    this.#byId.delete(id);
    if (this.#session.isOpen) this.#session.use((engine) => engine.closeLive(id));
  }

  /** Returns false if the query had ended already. */
  #close(query: Query): boolean {
    if (!this.#queries.delete(query)) return false;
    this.#closeInEngine(query);
    if (this.#queries.size === 0) {
      this.#unwatch?.();
      this.#unwatch = undefined;
    }
    return true;
  }

  #fail(query: Query, error: unknown, address?: number): void {
    if (this.#close(query)) query.follower.fail(error, address);
  }

  /** Ends all queries. Whoever has closed the database needs not be told. */
  closeAll(reason: unknown): void {
    for (const query of [...this.#queries]) {
      if (reason instanceof DatabaseClosedError) this.#close(query);
      else this.#fail(query, reason);
    }
  }

  #deliverSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    hostMicrotask(() => {
      this.#isDue = false;
      this.#deliver();
    });
  }

  #deliver(): void {
    const session = this.#session;
    if (!session.isOpen) return;
    if (session.busy) {
      // A request is being written. Its caller's code has let others run meanwhile.
      this.#deliverSoon();
      return;
    }
    if (session.isStorageFailing) this.#reopen();
    while (session.isOpen && session.use((engine) => engine.nextLive()) !== 0) this.#hand(session.ticket);
  }

  #hand(id: number): void {
    const session = this.#session;
    const query = this.#byId.get(id);
    if (query === undefined) return;
    const stored = session.whenStateStored();
    const isHeld = stored !== undefined || query.queue.delivered !== undefined;
    let tell: () => void;
    if (session.status === Status.Done) {
      tell = this.#take(query);
    } else {
      // The engine has ended the query.
      query.id = undefined;
      this.#byId.delete(id);
      const failure = isHeld ? session.takeFailure() : undefined;
      tell = () => this.#fail(query, failure, isHeld ? undefined : session.answer);
    }
    if (isHeld) this.#hold(query, stored, tell);
    else this.#tell(query, tell);
  }

  /** Reads the update that the registers point to; returns what delivers it. */
  #take(query: Query): () => void {
    const session = this.#session;
    session.busy = true;
    try {
      return query.follower.take(session.answer);
    } catch (error) {
      // Later changes would be put into a list that lacks this one.
      this.#closeInEngine(query);
      return () => this.#fail(query, error);
    } finally {
      session.busy = false;
    }
  }

  #hold(query: Query, stored: Promise<void> | undefined, tell: () => void): void {
    const { queue } = query;
    const isLast = query.id === undefined;
    // Changes are given up when another tab takes over, which then sends the whole result.
    const isStored = stored?.catch(() => this.#session.whenRecovered());
    const delivered: Promise<void> = Promise.all([queue.delivered, isStored]).then(([, outcome]) => {
      if (queue.delivered === delivered) queue.delivered = undefined;
      // A query that the engine has ended gets no further result, so its error is delivered in any case.
      if (query.queue === queue && (outcome !== false || isLast)) this.#tell(query, tell);
    });
    queue.delivered = delivered;
  }

  #tell(query: Query, tell: () => void): void {
    query.request = undefined;
    if (this.#queries.has(query)) tell();
  }
}
