// The request channel of a handle. It opens the database on first use, and queues all work in order until then. Requests are queued
// encoded, so that later changes to their arguments have no effect. See docs/internals/ownership.md.

import { BUFFER_BYTES_KEPT, REQUEST_BYTES_MAX, RequestBuffer } from '../../base/codec/host-buffers.js';
import { DatabaseClosedError, type ErrorMetadata, serviceException } from '../../base/errors.js';
import { delay, elapsedMs, isFake } from '../../base/host-timers.js';
import { responseMetadata } from '../../base/metadata.js';
import { nextTurn } from '../../base/next-turn.js';
import { isTransient } from '../../base/transient.js';
import type { Backend, EncodedRequest, RequestChannel, ResponseReader, Subscriber } from '../engine/backend.js';
import { Pending } from '../engine/pending.js';
import type { StorageEvents } from '../owner/storage-events.js';

export interface Opened<Database> {
  readonly db: Database;
  readonly backend: Backend;
  readonly events: StorageEvents;
}

/** `signal` is aborted if the handle is closed and no call waits for the database. */
export type Opener<Database> = (signal: AbortSignal) => Promise<Opened<Database>>;

/** Added to the size of each queued call, for its closures and its promise. */
const CALL_BYTES = 1_024;
/** The queue is drained in slices of this size. Slices of time would make a virtual clock nondeterministic. */
const SLICE_BYTES = 512 * 1_024;
/** Up to this size, a request takes the path of the database's own clients. After a larger one, the request areas may have to be released. */
const DIRECT_BYTES_MAX = 16 * 1_024;
const RETRY_MS_STEP = 250;
const RETRY_MS_MAX = 5_000;
/** A call that is so much older than the successful attempt is that of an ended request. Its write must not apply hours later. */
export const ORPHAN_MS = 30_000;

export class LazyChannel<Database extends { close(): Promise<void> }> implements RequestChannel {
  readonly #buffer = new RequestBuffer();
  readonly window = this.#buffer.window;
  readonly base = 0;
  limit = 0;
  /** Set once the database is open. The queue may not be empty yet. */
  opened: Opened<Database> | undefined;
  /** Called before a call is queued. It may throw to reject it. */
  onQueue: (() => void) | undefined;
  /** Set on a host where an attempt ends with its request. Returns whether a later call may start another one beside it. */
  mayOverlap: (() => boolean) | undefined;
  /** Set while the open database needs this work before any further call. If it fails, the queued calls do, and the next one repeats it. */
  preparation: (() => Promise<void>) | undefined;
  #newest: object | undefined;
  readonly #open: Opener<Database>;
  readonly #queue = new Map<Pending<unknown>, { start(opened: Opened<Database>): unknown; size: number; queuedAt: number }>();
  #queuedBytes = 0;
  /** The current attempt. It ends when the queue is empty, and never rejects. */
  #attempt: Promise<void> | undefined;
  #abort: AbortController | undefined;
  #retryMs = 0;
  #failure: { readonly error: unknown } | undefined;
  #isClosed = false;
  #isBusy = false;
  #sequence = 0;

  constructor(open: Opener<Database>) {
    this.#open = open;
  }

  get busy(): boolean {
    return this.opened?.backend.busy ?? this.#isBusy;
  }

  set busy(isBusy: boolean) {
    if (this.opened === undefined) this.#isBusy = isBusy;
    else this.opened.backend.busy = isBusy;
  }

  get isDistant(): boolean {
    return this.opened === undefined || this.opened.backend.isDistant === true;
  }

  get isDrained(): boolean {
    return this.opened !== undefined && this.#queue.size === 0 && this.preparation === undefined;
  }

  check(): void {
    if (this.#isClosed) throw new DatabaseClosedError();
    if (this.#failure !== undefined) throw this.#failure.error;
    this.opened?.backend.check();
  }

  metadata(status: number): ErrorMetadata {
    return this.opened?.backend.metadata(status) ?? responseMetadata(status, 0, ++this.#sequence);
  }

  #serviceError(name: string, status: number, message: string): Error {
    return serviceException({ name, status, metadata: this.metadata(status), message });
  }

  requestBuffer(capacity: number): void {
    if (capacity > REQUEST_BYTES_MAX) throw this.#serviceError('RequestEntityTooLargeException', 413, '');
    this.limit = 0;
    this.#buffer.resize(capacity);
    this.limit = capacity;
  }

  copyRequest(length: number): Uint8Array<ArrayBuffer> {
    const bytes = this.window.current().slice(0, length);
    if (this.limit > BUFFER_BYTES_KEPT) this.requestBuffer(0);
    return bytes;
  }

  operationNumber(): number {
    return 0;
  }

  call<Result>({ name }: { readonly name?: string }, length: number, reader: ResponseReader<Result>): Result | Pending<Result> {
    if (this.isDrained && name !== undefined && length <= DIRECT_BYTES_MAX)
      return this.opened!.backend.callFrom(name, this.window.current().subarray(0, length), reader);
    return this.execute({ operation: name, bytes: this.copyRequest(length) }, reader);
  }

  execute<Result>(request: EncodedRequest, reader: ResponseReader<Result>): Result | Pending<Result> {
    return this.#run(({ backend }) => backend.execute(request, reader), CALL_BYTES + request.bytes.length);
  }

  exchange<Result>(length: number, reader: ResponseReader<Result>): Result | Pending<Result> {
    return this.call({}, length, reader);
  }

  subscribe(operation: string, bytes: Uint8Array, subscriber: Subscriber): () => void {
    return this.observe(
      ({ backend }) => backend.subscribe(operation, bytes, subscriber),
      (error) => error instanceof DatabaseClosedError || subscriber.fail(error),
    );
  }

  /** Calls a method of the database in its turn. */
  async invoke<Result>(method: (db: Database) => Result | Promise<Result>): Promise<Result> {
    const result = this.#run(({ db }) => method(db), CALL_BYTES);
    return result instanceof Pending ? result.promise() : result;
  }

  /**
   * Starts a subscription in its turn, and returns the function that stops it. If that or {@link close} comes first, `fail` gets a
   * DatabaseClosedError.
   */
  observe(start: (opened: Opened<Database>) => () => void, fail: (error: unknown) => void): () => void {
    this.check();
    let stop: (() => void) | undefined;
    const queued = this.#run((opened) => {
      stop = start(opened);
      return undefined;
    }, 0);
    queued?.listen(() => {}, fail);
    return () => (stop === undefined ? queued?.cancel(new DatabaseClosedError()) : stop());
  }

  /** @param size 0 for a subscription */
  #run<Result>(start: (opened: Opened<Database>) => Result | Pending<Result>, size: number): Result | Pending<Result> {
    if (this.isDrained) return start(this.opened!);
    this.check();
    if (size > 0) this.onQueue?.();
    if (this.#queuedBytes + size > REQUEST_BYTES_MAX)
      throw this.#serviceError('ServiceUnavailable', 503, 'Too many requests are queued: await db.ready() first');
    const pending = new Pending<unknown>();
    this.#queue.set(pending, { start, size, queuedAt: elapsedMs() });
    this.#queuedBytes += size;
    pending.onCancel = () => this.#remove(pending);
    if (this.mayOverlap?.()) {
      // The calls of one turn share an attempt.
      this.#newest = pending;
      this.#attempt = Promise.resolve().then(() => (this.#newest === pending ? this.#openAndDrain() : undefined));
    }
    this.#attempt ??= this.#openAndDrain();
    return pending as Pending<Result>;
  }

  #remove(pending: Pending<unknown>): void {
    this.#queuedBytes -= this.#queue.get(pending)?.size ?? 0;
    this.#queue.delete(pending);
    this.#abortIfUnused();
  }

  #abortIfUnused(): void {
    if (this.#isClosed && this.opened === undefined && this.#queue.size === 0) this.#abort?.abort();
  }

  async #openAndDrain(): Promise<void> {
    const orphanedAt = this.mayOverlap ? elapsedMs() - ORPHAN_MS : 0;
    try {
      this.#abort = new AbortController();
      this.#abortIfUnused();
      // The first call is still being encoded.
      await (this.#retryMs > 0 && !isFake && delay(this.#retryMs));
      if (this.#abort.signal.aborted) return;
      this.opened ??= await this.#open(this.#abort.signal);
      const { preparation } = this;
      if (preparation) await preparation();
      if (this.preparation === preparation) this.preparation = undefined;
    } catch (error) {
      if (this.opened !== undefined && this.preparation === undefined) return this.#openAndDrain();
      this.#attempt = undefined;
      this.#retryMs = Math.min(2 * this.#retryMs + RETRY_MS_STEP, RETRY_MS_MAX);
      if (!isTransient(error) && this.opened === undefined) this.#failure = { error };
      // An error handler may queue a call for the next attempt.
      for (const pending of [...this.#queue.keys()]) pending.cancel(error);
      return;
    }
    const { opened } = this;
    let sliceBytes = 0;
    this.#retryMs = 0;
    for (const [pending, { start, size, queuedAt }] of this.#queue) {
      if (this.preparation) return this.#openAndDrain();
      this.#remove(pending);
      pending.adopt(() => {
        opened.backend.check();
        if (size > 0 && queuedAt < orphanedAt)
          throw this.#serviceError('ServiceUnavailable', 503, 'The request timed out while the database was opening');
        return start(opened);
      });
      sliceBytes += size;
      if (sliceBytes < SLICE_BYTES) continue;
      sliceBytes = 0;
      await nextTurn();
    }
    this.#attempt = undefined;
  }

  /** Queued calls count as in flight, so they are completed first. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const [pending, { size }] of this.#queue) if (size === 0) pending.cancel(new DatabaseClosedError());
    this.#abortIfUnused();
    if (this.opened === undefined || this.#queue.size > 0) await this.#attempt;
    await this.opened?.db.close();
  }
}
