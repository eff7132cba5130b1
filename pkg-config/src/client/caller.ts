// Makes one call: writes the request into the engine's memory, calls the engine and reads its answer where it lies, all before
// the caller gets the promise. Only a call that must wait (for simulated latency, or for the bytes of a Blob) takes longer.

import { AbortError, type DynamoDBServiceException, type ErrorMetadata, serviceException } from '../base/errors.js';
import { hostMicrotask } from '../base/host-timers.js';
import { Rerouted } from '../base/rerouted.js';
import type { Decoder } from '../codec/decoder.js';
import type { DocumentEncoder } from '../codec/encoder.js';
import { HalfPairError } from '../codec/half-pairs.js';
import { requestShape } from '../codec/request-shapes.js';
import type { Shape } from '../codec/shapes.js';
import { Status } from '../engine/engine.js';
import type { Session } from '../engine/session.js';
import { type Deferred, DynamoRequest, deferred } from './request.js';

/** An operation as a caller knows it. */
export interface Operation {
  readonly name: string;
  /** Undefined for an operation that the engine does not know. */
  readonly number: number | undefined;
  readonly shape: Shape;
}

/** A standard `AbortSignal`, or the AWS SDK's legacy equivalent. */
export interface AbortSignalLike {
  readonly aborted: boolean;
  readonly reason?: unknown;
  addEventListener?(type: 'abort', listener: () => void): void;
  removeEventListener?(type: 'abort', listener: () => void): void;
  onabort?: unknown;
}

/** Per-call options, as in AWS SDK v2 and v3. */
export interface CallOptions {
  readonly abortSignal?: AbortSignalLike | undefined;
}

export class Caller {
  constructor(
    private readonly session: Session,
    private readonly encoder: DocumentEncoder,
    private readonly decoder: Decoder,
  ) {}

  /** The operation of that name. */
  operation(name: string): Operation {
    return { name, number: this.session.operationNumber(name), shape: requestShape(name) };
  }

  /** Makes a call. Whatever goes wrong comes out of the promise. */
  call<Output>(operation: Operation, request: unknown): DynamoRequest<Output> {
    const session = this.session;
    if (session.busy) return this.later(operation, request);
    try {
      session.check();
      if (operation.number === undefined) throw unknownOperation(operation, session.metadata(400));
      session.busy = true;
      const length = this.encoder.encode(request, operation.shape);
      if (length === 0) {
        session.busy = false;
        return this.afterBlobs(operation, request);
      }
      return this.send(operation, length, true);
    } catch (error) {
      session.busy = false;
      return DynamoRequest.failed(error instanceof HalfPairError ? refusedText(error, session.metadata(400)) : error);
    }
  }

  /** Sends the request that has been written. The session is busy. */
  private send<Output>(operation: Operation, length: number, mayRetry: boolean): DynamoRequest<Output> {
    const session = this.session;
    const status = session.call(operation.number!, length);
    if (status === Status.Done) {
      const output = this.read<Output>(session.answer);
      session.busy = false;
      const stored = session.whenStored();
      if (stored === undefined) return DynamoRequest.done(output);
      return this.once(stored, operation, length, mayRetry, (request) => request.resolve(output));
    }
    session.busy = false;
    if (status === Status.Pending) return this.pending(operation, mayRetry ? session.copyRequest(length) : undefined);
    const told = session.takeFailure();
    const failure = told.name === 'UnknownOperationException' ? unknownOperation(operation, told.$metadata) : told;
    const stored = session.whenStored(true);
    if (stored === undefined) return DynamoRequest.failed(failure);
    return this.once(stored, operation, length, mayRetry, (request) => request.reject(failure));
  }

  /** The same, to be given up when `signal` says so. */
  callWith<Output>(operation: Operation, request: unknown, signal: AbortSignalLike | undefined): DynamoRequest<Output> {
    if (signal === undefined) return this.call(operation, request);
    if (signal.aborted) return DynamoRequest.failed(new AbortError(signal.reason));
    const made = this.call<Output>(operation, request);
    if (made.cancel !== undefined) {
      // Returns nothing: a rejected promise from a listener counts as an error of its own in Node.
      onAbort(signal, made, () => {
        made.abort(signal.reason);
      });
    }
    return made;
  }

  /**
   * Follows the query that a request is for: `take` gets what is new, and `fail` the error that ends it. Returns what ends it before.
   * Whatever goes wrong comes to `fail`.
   */
  follow<News>(operation: Operation, request: unknown, take: (news: News) => void, fail: (error: Error) => void): () => void {
    const { session } = this;
    let isEnded = false;
    let close = (): void => {};
    const give = (error: unknown): void => {
      if (isEnded) return;
      isEnded = true;
      fail(error as Error);
    };
    const open = (): void => {
      if (isEnded) return;
      if (session.busy) {
        hostMicrotask(open);
        return;
      }
      try {
        session.check();
        session.busy = true;
        let length: number;
        try {
          length = this.encoder.encode(request, operation.shape);
        } finally {
          session.busy = false;
        }
        if (length === 0) {
          this.encoder.readBlobs().then(open, give);
          return;
        }
        close = session.followers.open(operation.number, length, {
          take: (address) => {
            const news = this.decoder.decode(address, {}) as News;
            return () => take(news);
          },
          fail: (error, address) => give(address === undefined ? error : session.readFailure(address)),
        });
      } catch (error) {
        // Whoever has called gets what ends the query first.
        hostMicrotask(() => give(error));
      }
    };
    open();
    return () => {
      isEnded = true;
      close();
    };
  }

  private read<Output>(address: number): Output {
    return this.decoder.decode(address, { $metadata: this.session.metadata(200) }) as Output;
  }

  /** A call that is answered once everything it can show is stored. */
  private once<Output>(
    stored: Promise<void>,
    operation: Operation,
    length: number,
    mayRetry: boolean,
    answer: (request: Deferred<Output>) => void,
  ): DynamoRequest<Output> {
    const made = deferred<Output>();
    const sent = mayRetry && !this.session.isWrite ? this.session.copyRequest(length) : undefined;
    stored.then(() => answer(made), this.onUnconfirmed(made, operation, sent));
    made.request.cancel = made.reject;
    return made.request;
  }

  /** Returns what to do if the last response must not be sent. `sent` is its request, if that may be retried. */
  private onUnconfirmed<Output>(made: Deferred<Output>, operation: Operation, sent: Uint8Array | undefined) {
    const { session } = this;
    const { isWrite } = session;
    return (cause: unknown): void => {
      if (cause instanceof Rerouted) {
        cause.resend();
        this.pending<Output>(operation, sent).then(made.resolve, made.reject);
      } else if (isWrite) made.reject(session.notStored(cause));
      else if (sent === undefined) made.reject(session.unavailable(cause));
      else this.retry<Output>(operation, sent).then(made.resolve, made.reject);
    };
  }

  private retry<Output>(operation: Operation, sent: Uint8Array): DynamoRequest<Output> {
    const { session } = this;
    try {
      session.check();
      session.busy = true;
      return this.send(operation, session.writeRequest(sent), false);
    } catch (error) {
      session.busy = false;
      return DynamoRequest.failed(error);
    }
  }

  private pending<Output>(operation: Operation, sent: Uint8Array | undefined): DynamoRequest<Output> {
    const made = deferred<Output>();
    const { request, resolve, reject } = made;
    const takeBack = this.session.wait({
      done: (address) => {
        request.cancel = undefined;
        this.session.busy = true;
        let output: Output;
        try {
          output = this.read(address);
        } finally {
          this.session.busy = false;
        }
        const stored = this.session.whenStored();
        if (stored === undefined) resolve(output);
        else stored.then(() => resolve(output), this.onUnconfirmed(made, operation, sent));
      },
      refused: (address) => {
        request.cancel = undefined;
        const error = this.session.readFailure(address);
        const stored = this.session.whenStored(true);
        if (stored === undefined) reject(error);
        else stored.then(() => reject(error), this.onUnconfirmed(made, operation, sent));
      },
      failed: (error) => {
        request.cancel = undefined;
        reject(error);
      },
    });
    request.cancel = (reason) => {
      request.cancel = undefined;
      takeBack();
      reject(reason);
    };
    return request;
  }

  /** A caller's code (a getter in an item, a `wrapNumbers` function) made a call while another one was being written or read. */
  private later<Output>(operation: Operation, request: unknown): DynamoRequest<Output> {
    const { request: made, resolve, reject } = deferred<Output>();
    hostMicrotask(() => this.call<Output>(operation, request).then(resolve, reject));
    return made;
  }

  private afterBlobs<Output>(operation: Operation, request: unknown): DynamoRequest<Output> {
    const { request: made, resolve, reject } = deferred<Output>();
    this.encoder
      .readBlobs()
      .then(() => this.call<Output>(operation, request))
      .then(resolve, reject);
    return made;
  }
}

/** AWS sends no message with this error. In the process, callers are told what is missing. */
function unknownOperation({ name }: Operation, metadata: ErrorMetadata): DynamoDBServiceException {
  const message = `Snowglobe cannot do this yet: ${name}`;
  return serviceException({ name: 'UnknownOperationException', status: 400, metadata, message });
}

/** What the endpoint answers to a request with such a text. */
function refusedText({ message }: HalfPairError, metadata: ErrorMetadata): DynamoDBServiceException {
  return serviceException({ name: 'SerializationException', status: 400, metadata, message });
}

/** Calls `abort` once when the signal fires before `settled` does. */
export function onAbort(signal: AbortSignalLike, settled: Promise<unknown>, abort: () => void): void {
  if (typeof signal.addEventListener === 'function') {
    signal.addEventListener('abort', abort);
    const forget = (): void => signal.removeEventListener?.('abort', abort);
    settled.then(forget, forget);
  } else {
    signal.onabort = abort;
  }
}
