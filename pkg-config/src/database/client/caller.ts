// Makes one call: encodes the request into the backend's request area, and decodes the response where it lies. On a local database in memory,
// all of that happens before the caller gets the promise, unless the call waits for simulated latency or for the bytes of a Blob.

import { Decoder } from '../../base/codec/decoder.js';
import type { DocumentEncoder } from '../../base/codec/encoder.js';
import { HalfPairError } from '../../base/codec/half-pairs.js';
import { JsonEncoder } from '../../base/codec/json-encoder.js';
import { requestShape } from '../../base/codec/request-shapes.js';
import type { Shape } from '../../base/codec/shapes.js';
import { AbortError, DynamoDBServiceException, type ErrorMetadata, serviceException } from '../../base/errors.js';
import { hostMicrotask } from '../../base/host-timers.js';
import type { EncodedResponse, RequestChannel } from '../engine/backend.js';
import { Pending } from '../engine/pending.js';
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
  readonly abortSignal?: AbortSignalLike | undefined;
}

export class Caller {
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
  call<Output>(operation: Operation, request: unknown): DynamoRequest<Output> {
    const backend = this.backend;
    if (backend.busy) return this.later(operation, request);
    try {
      backend.check();
      if (operation.number === undefined) throw unknownOperation(operation, backend.metadata(400));
      backend.busy = true;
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
      return result instanceof Pending ? this.pending(operation, result) : DynamoRequest.done(result);
    } catch (error) {
      backend.busy = false;
      return DynamoRequest.failed(this.explained(operation, error));
    }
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
    if (error instanceof HalfPairError) return refusedText(error, this.backend.metadata(400));
    const isUnknown = error instanceof DynamoDBServiceException && error.name === 'UnknownOperationException';
    return isUnknown ? unknownOperation(operation, error.$metadata) : error;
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
    const { backend } = this;
    let isEnded = false;
    let close = (): void => {};
    const give = (error: unknown): void => {
      if (isEnded) return;
      isEnded = true;
      fail(error as Error);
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

  private pending<Output>(operation: Operation, pending: Pending<Output>): DynamoRequest<Output> {
    const { request, resolve, reject } = deferred<Output>();
    request.cancel = (reason) => pending.cancel(reason);
    pending.listen(resolve, (error) => reject(this.explained(operation, error)));
    return request;
  }

  /** A caller's code (a getter in an item, a `wrapNumbers` function) made a call while another one was being written or read. */
  private later<Output>(operation: Operation, request: unknown): DynamoRequest<Output> {
    const { request: made, resolve, reject } = deferred<Output>();
    whenFree(this.backend, () => this.call<Output>(operation, request).then(resolve, reject));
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
