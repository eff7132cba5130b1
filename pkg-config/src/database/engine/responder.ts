// Turns a session's responses into the outcomes of its requests. It holds each one until the storage has what it shows, and measures its latency.

import { BUFFER_BYTES_KEPT } from '../../base/codec/host-buffers.js';
import { isCore } from '../../base/edition.js';
import type { DynamoDBServiceException } from '../../base/errors.js';
import { elapsedMs } from '../../base/host-timers.js';
import type { RequestId, ResponseReader } from './backend.js';
import { Register, Status } from './engine.js';
import { addHint, mistakeOf } from './hints.js';
import { Pending } from './pending.js';
import type { Session } from './session.js';
import { SupersededError } from './superseded-error.js';

/** A request whose response cannot be returned synchronously. */
interface Execution<Result> {
  readonly operation: number;
  readonly length: number;
  readonly reader: ResponseReader<Result>;
  readonly id: RequestId | undefined;
  /** On the scale of `elapsedMs()`. */
  readonly startedAt: number;
  /** A read whose response cannot be confirmed is retried once, and then sees the stored state. */
  readonly mayRetry: boolean;
  /** The copy for that retry. */
  bytes: Uint8Array | undefined;
  /** Set if another shard may have executed it as a write, whatever the response says. It is never executed again. */
  isForwarded?: boolean;
  /** Set once the deduplication cache has it. A queued write that is rejected must then replace its entry, whose outcome is unknown. */
  isCached?: boolean;
  /** Set if the response is that of an earlier write, from the deduplication cache. */
  readonly isReplay?: boolean;
}

interface HeldResponse<Result> {
  readonly result: Result;
  readonly error: DynamoDBServiceException | undefined;
  readonly isWrite: boolean;
  readonly mayHaveWritten: boolean;
  readonly order: number;
}

export class Responder {
  readonly #session: Session;
  /** Whether SuccessfulRequestLatency is measured. On any other clock than the real one, it is simulated. */
  readonly #isTimed: boolean;
  /** The latest write that was acknowledged after its commit. */
  #acknowledgedOrder = 0;
  /** The responses that wait for the storage, and have not been aborted. */
  readonly #heldResponses = new Set<object>();
  #onReleased: (() => void) | undefined;

  constructor(session: Session) {
    this.#session = session;
    this.#isTimed = !isCore && session.clock.isReal === true;
    if (!isCore && this.#isTimed) session.engine.measureLatency();
  }

  /** Turns the response that the registers describe into the request's outcome. It has no closures, whose scope each call would allocate. */
  respond<Result>(status: number, execution: Execution<Result>, resumedOrder?: number): Result | Pending<Result> {
    const session = this.#session;
    const order = resumedOrder ?? ++session.lastOrder;
    const { reader, id } = execution;
    const isWrite = session.register(Register.IsWrite) !== 0;
    if (id !== undefined && (isWrite || execution.isCached)) this.#cacheResponse(id, execution);
    if (status === Status.Pending) return this.#respondLater(execution, isWrite, order);
    if (!isCore) reader.onUnits?.(session.engine.consumedUnits());
    const error = status === Status.Failed ? session.readError() : undefined;
    if (error !== undefined && mistakeOf(error) !== undefined) {
      // The area no longer holds a request that has waited.
      if (resumedOrder === undefined) execution.bytes ??= session.copyRequest(execution.length);
      addHint(error, session, execution.operation, execution.bytes);
    }
    const result = (error ?? reader.read(session)) as Result;
    // With a storage, the result outlives the next call, so it is a copy.
    const isCopied = session.persistence !== undefined && session.rejection === undefined;
    if (isCopied && (session.length > BUFFER_BYTES_KEPT || session.isOversized(session.length)))
      session.engine.releaseResponse();
    const mayHaveWritten = isWrite && error === undefined && reader.isRejection?.(result) !== true;
    const isUnreadable = error === undefined ? reader.isUnreadable?.(result) : session.loader && session.engine.isUnreadable();
    const isOnlyRequest =
      !reader.isBatched && resumedOrder === undefined && this.#heldResponses.size === 0 && !session.hasWaitingRequests;
    const stored =
      reader.skipsStorage || (isUnreadable && this.#isReadOutage)
        ? undefined
        : session.whenStored(mayHaveWritten ? 'write' : 'read', order, isOnlyRequest);
    if (stored !== undefined) return this.#hold(stored, execution, { result, error, isWrite, mayHaveWritten, order });
    this.countLatency(execution.startedAt);
    if (error === undefined) return result;
    if (!reader.acceptsRejected) throw error;
    const rejected = new Pending<Result>();
    rejected.reject(error);
    return rejected;
  }

  /** The registers describe the response of an aborted request. If it has written, earlier reads must not be repeated after its commit. */
  noteAborted(order: number): void {
    const session = this.#session;
    if (session.status !== Status.Done || session.register(Register.IsWrite) === 0) return;
    session.whenStored('write', order)?.then(
      () => (this.#acknowledgedOrder = order),
      () => {},
    );
  }

  startTime(): number {
    return this.#isTimed ? elapsedMs() : 0;
  }

  /** Counts the last response in SuccessfulRequestLatency. The engine ignores one that is an error. */
  countLatency(startedAt: number): void {
    if (isCore || !this.#isTimed || this.#session.rejection !== undefined) return;
    try {
      this.#session.engine.settleReceipt(elapsedMs() - startedAt);
    } catch (error) {
      throw this.#session.fail(error);
    }
  }

  #cacheResponse<Result>(id: RequestId, execution: Execution<Result>): void {
    execution.isCached = true;
    this.#session.useStored((engine) => engine.keepAnswer(id.client, id.number, id.acknowledged));
  }

  #respondLater<Result>(execution: Execution<Result>, isWrite: boolean, order: number): Pending<Result> {
    const session = this.#session;
    if (session.persistence !== undefined) execution.bytes ??= session.copyRequest(execution.length);
    if (session.isShard) execution.isForwarded = !session.module.isRead(execution.operation);
    return session.whenComplete(() => this.respond(session.status, execution, order), execution.isForwarded ?? isWrite, order);
  }

  /** Holds a response until the storage has confirmed it. */
  #hold<Result>(stored: Promise<void>, execution: Execution<Result>, response: HeldResponse<Result>): Pending<Result> {
    const session = this.#session;
    const { result, error, isWrite, mayHaveWritten, order } = response;
    const { reader } = execution;
    const isForwarded = execution.isForwarded === true;
    const mayRetry = execution.mayRetry && !isWrite && !isForwarded;
    // A large write must not keep its request beside the copies of its commit.
    execution.bytes = mayRetry ? (execution.bytes ?? session.copyRequest(execution.length)) : undefined;
    const unconfirmed = (cause: unknown): Result | Pending<Result> => {
      const isInDoubt = isWrite || isForwarded || execution.isReplay;
      const giveUp = (failure = isInDoubt ? this.#notStored(cause) : session.unavailable(cause)): Result => {
        if (error !== undefined || reader.unconfirmed === undefined) throw failure;
        return reader.unconfirmed(result, failure);
      };
      if (session.isSuperseded) throw new SupersededError(session.rejection!.message, mayHaveWritten || isForwarded, giveUp);
      // A retry would see a write that was called later.
      if (!mayRetry || order < this.#acknowledgedOrder) return giveUp();
      return this.respond(session.runCopy(execution.operation, execution.bytes!), { ...execution, mayRetry: false });
    };
    const pending = new Pending<Result>();
    const release = (): void => {
      this.#heldResponses.delete(pending);
      if (this.#heldResponses.size === 0) this.#onReleased?.();
    };
    if (!isCore && this.#isTimed && session.rejection === undefined) {
      session.engine.holdReceipt(order);
      const count = (ms: number): void => {
        try {
          if (session.isOpen) session.use((engine) => engine.releaseReceipt(order, ms));
        } catch {
          // After a trap, `use` has failed the session.
        }
      };
      stored.then(
        () => count(elapsedMs() - execution.startedAt),
        () => count(Number.NaN),
      );
    }
    this.#heldResponses.add(pending);
    pending.onCancel = release;
    stored.then(
      () => {
        if (mayHaveWritten) this.#acknowledgedOrder = order;
        if (error === undefined) pending.resolve(result);
        else pending.reject(error);
        release();
      },
      (cause) => {
        // An aborted request is not retried.
        if (this.#heldResponses.has(pending)) pending.adopt(() => unconfirmed(cause));
        release();
      },
    );
    return pending;
  }

  /** Whether the storage itself has failed the last unreadable block. Such an error shows no data, whereas a missing block may show a takeover. */
  get #isReadOutage(): boolean {
    const { reason = 'failed' } = Object(this.#session.loader?.latestFailure) as { reason?: unknown };
    return reason === 'failed' && this.#session.storageState()?.isTaken !== true;
  }

  /** The error for a write that could not be stored. */
  #notStored(cause: unknown): DynamoDBServiceException {
    return this.#session.storageFailure(
      'InternalServerError',
      500,
      'The change may be lost, because it could not be stored',
      cause,
    );
  }

  /** Resolves once no response is held; undefined if none is. */
  whenReleased(): Promise<void> | undefined {
    return this.#heldResponses.size > 0 ? new Promise((resolve) => (this.#onReleased = resolve)) : undefined;
  }
}
