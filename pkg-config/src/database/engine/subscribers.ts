// Delivers the updates of live queries to their subscribers: soon after each change, once it is stored, and never during an engine call.
//
// Updates are differences, so none may be skipped: while the storage fails, they are held until it recovers. A query whose first result is
// not stored by then is reopened, and the engine serves it from the stored state.

import { responseWindow } from '../../base/codec/host-buffers.js';
import { DatabaseClosedError } from '../../base/errors.js';
import { hostMicrotask } from '../../base/host-timers.js';
import { nextSlice } from '../../base/time-slice.js';
import type { EncodedRequest, Subscriber } from './backend.js';
import { type LargeUpdate, Status } from './engine.js';
import { addHint } from './hints.js';
import type { Session } from './session.js';
import { isGated } from './session-gate.js';

/** A live query has no page limit. In a browser, a larger update is encoded, posted and decoded in parts, which wait for time slices. */
const WHOLE_UPDATE_BYTES_MAX = 1024 * 1024;
const PART_BYTES = 256 * 1024;

/** It returns a promise if it delivers in parts. */
type Delivery = () => unknown;

interface Query {
  readonly subscriber: Subscriber;
  readonly operation: number;
  /** Its request, until the first result or error is delivered; only if the storage may fail before that. */
  request: Uint8Array | undefined;
  readonly original: EncodedRequest;
  isPaused: boolean;
  /** Its id in the engine, while it is open there. */
  id: number | undefined;
  /** Whether no update has been read since it was opened there. */
  isFirst?: boolean;
  /** Resolves when the held updates have been delivered. Replaced when the query is reopened. */
  queue: { delivered: Promise<void> | undefined; hasDiscarded?: boolean };
  /** Its large updates that are not delivered yet. */
  backlog: number;
  /** The latest delivery in parts. */
  parts?: Promise<void>;
}

export class Subscribers {
  #session: Session;
  readonly #queries = new Set<Query>();
  readonly #byId = new Map<number, Query>();
  /** The queries with an update that is held, or that was discarded because it could not be confirmed. */
  readonly #unconfirmed = new Set<Query>();
  #unwatch: (() => void) | undefined;
  #isDue = false;
  #turn: Promise<void> | undefined;

  constructor(session: Session) {
    this.#session = session;
  }

  /** Opens a query, and returns the function that closes it. @throws DynamoDBServiceException if the engine rejects it */
  open(operation: number, original: EncodedRequest, subscriber: Subscriber): () => void {
    const session = this.#session;
    const request = original.bytes;
    const query: Query = {
      subscriber,
      operation,
      request: session.persistence === undefined || session.isStorageFailing ? undefined : request,
      original,
      isPaused: isGated(session.gate, original),
      id: undefined,
      queue: { delivered: undefined },
      backlog: 0,
    };
    this.#openInEngine(query, request);
    this.#queries.add(query);
    this.#unwatch ??= session.onChange(() => this.#deliverSoon());
    this.#deliverSoon();
    // A shard that has just loaded has a message for its witness.
    if (session.hasShardWork) session.tickInBackground();
    return () => this.#close(query);
  }

  /** Continues on the next session of the same engine. The previous one never confirms the updates that are held, so their queries restart. */
  moveTo(session: Session): void {
    this.#session = session;
    session.subscribers = this;
    this.#unwatch?.();
    this.#unwatch &&= session.onChange(() => this.#deliverSoon());
    for (const query of [...this.#unconfirmed]) {
      if (!this.#unconfirmed.delete(query)) continue;
      query.queue = { delivered: undefined };
      this.#restart(query, query.original.bytes);
    }
    this.#deliverSoon();
  }

  applyGate(): void {
    for (const query of [...this.#queries]) {
      const { isPaused, original } = query;
      query.isPaused = isGated(this.#session.gate, original);
      if (query.isPaused !== isPaused) this.#restart(query, original.bytes);
    }
    this.#deliverSoon();
  }

  /** Whether a subscriber may lack an update. */
  get isBehind(): boolean {
    return [...this.#queries].some(({ queue }) => this.#isDue || queue.delivered !== undefined);
  }

  /** Discards the updates that the engine has now, because the subscribers have them from an earlier engine. Errors are delivered. */
  skipUpdates(): void {
    const session = this.#session;
    while (session.use((engine) => engine.nextLive()) !== 0) if (session.status !== Status.Done) this.#dispatch();
  }

  /** Ends all queries. Subscribers are not notified if the application has closed the database. */
  closeAll(reason: unknown): void {
    for (const query of [...this.#queries]) {
      if (reason instanceof DatabaseClosedError) this.#close(query);
      else this.#fail(query, reason);
    }
  }

  #openInEngine(query: Query, request: Uint8Array): void {
    if (query.isPaused) return;
    const session = this.#session;
    const length = session.writeRequest(request);
    if (session.use((engine) => engine.openLive(query.operation, length)) !== Status.Failed) {
      query.id = session.ticket;
      query.isFirst = true;
      this.#byId.set(query.id, query);
      return;
    }
    const failure = session.readError();
    addHint(failure, session, query.operation, request);
    const stored = session.whenStored('state');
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
      this.#restart(query, request);
    }
  }

  #restart(query: Query, request: Uint8Array): void {
    try {
      this.#closeInEngine(query);
      this.#openInEngine(query, request);
    } catch (error) {
      this.#fail(query, error);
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
    this.#unconfirmed.delete(query);
    this.#closeInEngine(query);
    if (this.#queries.size === 0) {
      this.#unwatch?.();
      this.#unwatch = undefined;
    }
    return true;
  }

  #fail(query: Query, error: unknown): void {
    if (this.#close(query)) query.subscriber.fail(error);
  }

  #deliverSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    hostMicrotask(() => this.#dispatchAll());
  }

  #dispatchAll(): void {
    const session = this.#session;
    if (!session.isOpen) return;
    this.#isDue = false;
    if (session.isStorageFailing) this.#reopen();
    const bytesMax = session.queue && WHOLE_UPDATE_BYTES_MAX;
    while (session.isOpen && session.use((engine) => engine.nextLive(bytesMax)) !== 0) this.#dispatch();
    // A query that is waiting for stored rows continues with the tick after they are loaded.
    if (session.isOpen) session.loads.start();
  }

  /** Delivers or holds the update that the registers describe. */
  #dispatch(): void {
    const session = this.#session;
    const id = session.ticket;
    const query = this.#byId.get(id);
    if (query === undefined) return;
    const stored = session.whenStored('state');
    if (session.status === Status.Pending) return void this.#holdLarge(query, stored);
    let deliver: () => void;
    if (session.status === Status.Done) {
      deliver = this.#read(query);
    } else {
      // The engine has ended the query.
      query.id = undefined;
      this.#byId.delete(id);
      const failure = session.readError();
      deliver = () => this.#fail(query, failure);
    }
    if (stored !== undefined || query.queue.delivered !== undefined) this.#hold(query, stored, deliver);
    else this.#deliver(query, deliver);
  }

  #read(query: Query): () => void {
    const { isFirst } = query;
    query.isFirst = false;
    try {
      return query.subscriber.read(this.#session, isFirst);
    } catch (error) {
      // Later updates would be applied to a result that lacks this one.
      this.#closeInEngine(query);
      return () => this.#fail(query, error);
    }
  }

  #holdLarge(query: Query, stored: Promise<void> | undefined): void {
    const update = this.#session.use((engine) => engine.takeLargeUpdate()!);
    // Each update retains its rows, so requests wait for a query that has fallen behind.
    const throttle = (): void => {
      if (query.backlog > 1 && query.parts) this.#session.queue?.yieldTo(query.parts);
    };
    const release = (): void => {
      query.backlog -= 1;
      update.free();
    };
    query.backlog += 1;
    throttle();
    this.#hold(query, stored, () => {
      query.parts = this.#deliverParts(query, update);
      throttle();
      return query.parts;
    });
    // After a trap, it cannot be freed, and its wasm instance is discarded.
    query.queue.delivered!.then(release).catch(() => {});
  }

  async #deliverParts(query: Query, update: LargeUpdate): Promise<void> {
    const { subscriber } = query;
    try {
      for (let hasChanges = true; hasChanges;) {
        await this.#takeTurn();
        if (!this.#queries.has(query)) return;
        const part = this.#session.use(() => update.nextPart(subscriber.acceptsParts ? PART_BYTES : undefined));
        hasChanges = update.hasChanges();
        subscriber.read({ window: responseWindow(part), address: 0, length: part.length })();
      }
    } catch (error) {
      this.#fail(query, error);
    }
  }

  /** Queries take turns, so that only one part starts after a slice is used, however many wait. */
  #takeTurn(): Promise<void> {
    this.#turn = Promise.resolve(this.#turn).then(nextSlice);
    return this.#turn;
  }

  #hold(query: Query, stored: Promise<void> | undefined, deliver: Delivery): void {
    const { queue } = query;
    const isLast = query.id === undefined;
    this.#unconfirmed.add(query);
    // Changes are abandoned when another tab takes over, which then sends the whole result.
    const isStored = stored?.catch(() => this.#session.whenRecovered());
    const delivered: Promise<void> = Promise.all([queue.delivered, isStored]).then(async ([, outcome]) => {
      // A query that the engine has ended gets no further result, so its error is delivered in any case.
      const parts = query.queue === queue && (outcome !== false || isLast) && this.#deliver(query, deliver);
      if (parts instanceof Promise) await parts;
      queue.hasDiscarded ||= outcome === false;
      if (queue.delivered !== delivered) return;
      queue.delivered = undefined;
      if (query.queue === queue && !queue.hasDiscarded) this.#unconfirmed.delete(query);
    });
    queue.delivered = delivered;
  }

  #deliver(query: Query, deliver: Delivery): unknown {
    query.request = undefined;
    return this.#queries.has(query) && deliver();
  }
}
