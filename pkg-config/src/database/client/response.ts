// The version 2 SDK's response object. The handlers of `.on()` get it, and the data of `.promise()` has it as `$response`.
import { base64 } from '../../base/bytes.js';
import type { ErrorMetadata } from '../../base/errors.js';
import type { Callback, DynamoRequest } from './request.js';

/** It reads the holder, because `value` is the result of a Buffer's `toJSON()`. */
function withBase64(this: Record<string, unknown>, name: string, value: unknown): unknown {
  const original = this[name];
  return original instanceof Uint8Array ? base64(original) : value;
}

/** Code for SDK v2, such as ElectroDB, reads the cancellation reasons from the body. */
function bodyOf(error: Error): string {
  const { __type, message, Item, CancellationReasons } = error as Error & Record<string, unknown>;
  return JSON.stringify({ __type, message, Item, CancellationReasons }, withBase64);
}

/** A response with its metadata, as in AWS SDK v2. */
export class RequestResponse<Output> {
  readonly retryCount = 0;
  readonly redirectCount = 0;

  /** @internal */
  constructor(
    readonly request: DynamoRequest<Output>,
    readonly data: Output | null,
    readonly error: Error | null,
  ) {}

  private get metadata(): ErrorMetadata | undefined {
    return ((this.data ?? this.error) as { $metadata?: ErrorMetadata } | null)?.$metadata;
  }

  get requestId(): string | undefined {
    return this.metadata?.requestId;
  }

  /** In-process calls have no HTTP response, so `headers` is empty. Only a failure has a `body`: the error as JSON, with binary values in base64. */
  get httpResponse(): { statusCode: number | undefined; headers: Record<string, string>; body?: string } {
    return { statusCode: this.metadata?.httpStatusCode, headers: {}, ...(this.error && { body: bodyOf(this.error) }) };
  }

  /** Whether another page follows. */
  hasNextPage(): boolean {
    return this.following() !== undefined;
  }

  /** Requests the next page, or returns null if there is none. */
  nextPage(callback?: Callback<Output>): DynamoRequest<Output> | null {
    const next = this.following()?.();
    if (next === undefined || callback === undefined) return next ?? null;
    return next.send(callback);
  }

  private following(): (() => DynamoRequest<Output>) | undefined {
    return this.data === null ? undefined : this.request.nextPage?.(this.data);
  }
}
