// The version 2 SDK's response object. The handlers of `.on()` get it, and the data of `.promise()` has it as `$response`.
import type { ErrorMetadata } from '../../base/errors.js';
import type { Callback, DynamoRequest } from './request.js';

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

  /** In-process calls have no HTTP response, so only the status code is meaningful. */
  get httpResponse(): { statusCode: number | undefined; headers: Record<string, string> } {
    return { statusCode: this.metadata?.httpStatusCode, headers: {} };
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
