// Makes one call: encodes the request into the backend's request area, and decodes the response where it lies. On a local database in memory,
// all of that happens before the caller gets the promise, unless the call waits for simulated latency or for the bytes of a Blob.

import { rejectWithCaller, withCaller, withFramesOf } from '../../base/caller-stack.js';
import { isRecord } from '../../base/checks.js';
import { Decoder } from '../../base/codec/decoder.js';
import type { DocumentEncoder } from '../../base/codec/encoder.js';
import { HalfPairError } from '../../base/codec/half-pairs.js';
import { REQUEST_BYTES_MAX } from '../../base/codec/host-buffers.js';
import { JsonEncoder } from '../../base/codec/json-encoder.js';
import { NestingError } from '../../base/codec/nesting.js';
import { requestShape } from '../../base/codec/request-shapes.js';
import type { Shape } from '../../base/codec/shapes.js';
import { AbortError, DynamoDBServiceException, type ErrorMetadata, serviceException } from '../../base/errors.js';
import { hostMicrotask } from '../../base/host-timers.js';
import { isSettling, settleLater } from '../../base/settle-order.js';
import type { EncodedResponse, RequestChannel } from '../engine/backend.js';
import { Pending } from '../engine/pending.js';
import { warnOfIgnoredFields } from './ignored-fields.js';
import type { Observer } from './observer.js';
import { DynamoRequest, deferred } from './request.js';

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
  /** Stops waiting for the response. The request may still be executed. */
  readonly abortSignal?: AbortSignalLike | undefined;
}

/** Only a client's first requests are checked for ignored fields, so that a busy one pays nothing. */
const CHECKED_REQUESTS = 100;

export class Caller {
  readonly acceptsRejected = true;
  private checksLeft = CHECKED_REQUESTS;

  constructor(
    private readonly backend: RequestChannel,
    private readonly encoder: DocumentEncoder,
    private readonly decoder: Decoder,
    private readonly observer?: Observer,
  ) {}

  /** The operation of that name. */
  operation(name: string): Operation {
    return { name, number: this.backend.operationNumber(name), shape: requestShape(name) };
  }

  /** Makes a call. Whatever goes wrong comes out of the promise. */
  call<Output>(operation: Operation, request: unknown, signal?: AbortSignalLike): DynamoRequest<Output> {
    const backend = this.backend;
    if (signal?.aborted) return DynamoRequest.failed(withCaller(new AbortError(signal.reason), this.call));
    if (backend.busy) return this.later(operation, request);
    let failure: unknown;
    try {
      backend.check();
      if (operation.number === undefined) throw unknownOperation(operation, backend.metadata(400));
      backend.busy = true;
      if (this.checksLeft > 0 || operation.name === 'CreateTable') {
        this.checksLeft -= 1;
        if (isRecord(request)) warnOfIgnoredFields(backend, operation.name, request);
      }
      const prepared = backend.prepare === undefined ? request : backend.prepare(operation.name, request);
      const length = this.encoder.encode(prepared, operation.shape);
      if (length === 0) {
        backend.busy = false;
        return this.afterBlobs(operation, request);
      }
      const result = (this.observer?.(operation.name, request, length, this) ?? backend.call(operation, length, this)) as
        | Output
        | Pending<Output>;
      backend.busy = false;
      if (!(result instanceof Pending)) return DynamoRequest.done(result);
      if (!result.error || isSettling()) return this.pending(operation, result, signal);
      // Each frame below this one would add to the cost of the stack trace.
      failure = result.error;
    } catch (error) {
      backend.busy = false;
      failure = error;
    }
    return DynamoRequest.failed(withCaller(this.explained(operation, failure), this.call));
  }

  read(response: EncodedResponse): unknown {
    return this.decode(response, { $metadata: this.backend.metadata(200) });
  }

  private decode({ address, window }: EncodedResponse, into: object): unknown {
    const { backend } = this;
    const wasBusy = backend.busy;
    backend.busy = true;
    try {
      return this.decoder.decode(address, into, window);
    } finally {
      backend.busy = wasBusy;
    }
  }

  private explained(operation: Operation, error: unknown): unknown {
    if (error instanceof HalfPairError) return refusal('SerializationException', error, this.backend.metadata(400));
    if (error instanceof NestingError) return refusal('ValidationException', error, this.backend.metadata(400));
    if (!(error instanceof DynamoDBServiceException)) return error;
    if (error.name === 'UnknownOperationException') return unknownOperation(operation, error.$metadata);
    // A Durable Object names its own limit.
    return error.statusCode === 413 && !error.message.includes('limit') ? tooLarge(error) : error;
  }

  /**
   * Follows the query that a request is for: `take` gets what is new, and `fail` the error that ends it. Returns what ends it before.
   * Whatever goes wrong comes to `fail`.
   */
  follow<News>(operation: Operation, request: unknown, take: (news: News) => void, fail: (error: Error) => void): () => void {
    const { backend } = this;
    // Nothing awaits a live query, so its caller is known only now.
    const origin = new Error();
    let isEnded = false;
    let close = (): void => {};
    const give = (error: unknown): void => {
      if (isEnded) return;
      isEnded = true;
      fail(withFramesOf(this.explained(operation, error), origin) as Error);
    };
    const read = (response: EncodedResponse): (() => void) => {
      const update = this.decode(response, {}) as News;
      return () => take(update);
    };
    const open = (): void => {
      if (isEnded) return;
      if (backend.busy) {
        whenFree(backend, open);
        return;
      }
      try {
        backend.check();
        backend.busy = true;
        let length: number;
        try {
          length = this.encoder.encode(request, operation.shape);
        } finally {
          backend.busy = false;
        }
        if (length === 0) {
          this.encoder.readBlobs().then(open, give);
          return;
        }
        close = backend.subscribe(operation.name, backend.copyRequest(length), {
          acceptsParts: true,
          read,
          fail: give,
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

  private pending<Output>(operation: Operation, pending: Pending<Output>, signal?: AbortSignalLike): DynamoRequest<Output> {
    const made = deferred<Output>();
    made.request.cancel = (reason) => pending.cancel(reason);
    // A second handler on the request would hide its caller from the stack.
    const forget = signal && listenForAbort(signal, () => pending.cancel(new AbortError(signal.reason)));
    pending.listen(
      (output) => {
        forget?.();
        if (isSettling()) void settleLater(made.resolve, output);
        else made.resolve(output);
      },
      (error) => {
        forget?.();
        rejectWithCaller(made, this.explained(operation, error));
      },
    );
    return made.request;
  }

  /** A caller's code (a getter in an item, a `wrapNumbers` function) made a call while another one was being written or read. */
  private later<Output>(operation: Operation, request: unknown): DynamoRequest<Output> {
    const made = deferred<Output>();
    whenFree(this.backend, () =>
      this.call<Output>(operation, request).then(made.resolve, (error) => rejectWithCaller(made, error)),
    );
    return made.request;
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

/** A channel is busy only within a synchronous call. So a flag that is still set in a microtask is that of a terminated request. */
export function whenFree(channel: RequestChannel, run: () => void): void {
  hostMicrotask(() => {
    channel.busy = false;
    run();
  });
}

/** A caller that takes and returns DynamoDB JSON. */
export const jsonCaller = (channel: RequestChannel, observer?: Observer): Caller =>
  new Caller(channel, new JsonEncoder(channel.window, channel), new Decoder(channel.window, 'json'), observer);

/** AWS sends no message with this error. In the process, callers are told what is missing. */
function unknownOperation({ name }: Operation, metadata: ErrorMetadata): DynamoDBServiceException {
  const message = `Snowglobe does not support this operation: ${name}`;
  return serviceException({ name: 'UnknownOperationException', status: 400, metadata, message });
}

/** AWS sends no message with this error either. */
function tooLarge({ name, $metadata: metadata }: DynamoDBServiceException): DynamoDBServiceException {
  const message = `The request exceeds the limit of ${REQUEST_BYTES_MAX / 2 ** 20} MB. An item can have at most 400 KB`;
  return serviceException({ name, status: 413, metadata, message });
}

/** The error response for a request that the encoder has rejected. */
function refusal(
  name: string,
  { message, hint }: Error & { hint?: string },
  metadata: ErrorMetadata,
): DynamoDBServiceException {
  return serviceException({ name, status: 400, metadata, message, members: hint ? { hint } : {} });
}

/** Calls `abort` once when the signal fires before `settled` does. */
export function onAbort(signal: AbortSignalLike, settled: Promise<unknown>, abort: () => void): void {
  const forget = listenForAbort(signal, abort);
  if (forget !== undefined) settled.then(forget, forget);
}

/** Returns the function that removes the listener, unless the signal is a legacy one. */
function listenForAbort(signal: AbortSignalLike, abort: () => void): (() => void) | undefined {
  if (typeof signal.addEventListener !== 'function') {
    signal.onabort = abort;
    return undefined;
  }
  signal.addEventListener('abort', abort);
  return () => signal.removeEventListener?.('abort', abort);
}
