// The return value of every call: a promise that is also the version 2 SDK's request object. The call has already been sent when
// the caller gets it, while version 2 waited for `.promise()` or `.send()`. It is sent once, however often the caller asks for
// its promise.
import { AbortError } from '../../base/errors.js';
import { RequestResponse } from './response.js';

/** `callback(error, data)`, as both SDKs call it. */
export type Callback<Output> = (error: Error | null, data?: Output) => void;

/** Returns a function that requests the following page, or undefined after the last page. */
export type NextPage<Output> = {
  // A method's parameter is bivariant, so a request is assignable to one with a wider output.
  method(page: Output): (() => DynamoRequest<Output>) | undefined;
}['method'];

/** A response with the `$response` object of AWS SDK v2. */
export type WithResponse<Output> = Output & { readonly $response: RequestResponse<Output> };

/** A request that has been sent: a promise of its response, with the methods of an AWS SDK v2 request. */
export class DynamoRequest<Output> extends Promise<Output> {
  // Declared, so that a call that needs neither does not make them.
  /** @internal Set by the caller for paginated operations. */
  declare nextPage?: NextPage<Output>;
  /** @internal Set while the call is pending. */
  declare cancel?: ((reason: unknown) => void) | undefined;

  // `await` and `then` look at the constructor: with the built-in one they take no more turns than for a plain promise, and
  // `then` gives a plain promise.
  static {
    Object.defineProperty(DynamoRequest.prototype, 'constructor', { value: Promise, writable: true, configurable: true });
  }

  /** @internal A request that succeeded with `output`. */
  static done<Output>(output: Output): DynamoRequest<Output> {
    return new DynamoRequest<Output>((resolve) => resolve(output));
  }

  /** @internal A request that failed with `error`. */
  static failed<Output>(error: unknown): DynamoRequest<Output> {
    return new DynamoRequest<Output>((_, reject) => reject(error));
  }

  /** Resolves to the response, with the AWS SDK v2 response object as the non-enumerable `$response`. */
  promise(): Promise<WithResponse<Output>> {
    return this.then((data) => {
      if (typeof data === 'object' && data !== null) {
        Object.defineProperty(data, '$response', { value: new RequestResponse(this, data, null), configurable: true });
      }
      return data as WithResponse<Output>;
    });
  }

  /** Calls `callback` with the response or the error. */
  send(callback?: Callback<Output>): this {
    // Without a callback nobody hears of a failure, as in version 2; with one, what it throws is its own.
    this.then(
      (data) => callback?.(null, data),
      (error: Error) => callback?.(error),
    );
    return this;
  }

  /** Calls `handler` when the request succeeds (`success`), fails (`error`, `extractError`), or in either case (`complete`). */
  on(event: 'success' | 'error' | 'complete' | (string & {}), handler: (response: never, again: never) => void): this {
    const call = handler as unknown as (response: unknown, again?: unknown) => void;
    this.then(
      (data) => {
        if (event === 'success' || event === 'complete') call(new RequestResponse(this, data, null));
      },
      (error: Error) => {
        const response = new RequestResponse<Output>(this, null, error);
        if (event === 'error') call(error, response);
        else if (event === 'complete' || event === 'extractError') call(response);
      },
    );
    return this;
  }

  /** Rejects a pending request. The operation may still be executed. */
  abort(reason?: unknown): this {
    this.cancel?.(new AbortError(reason));
    return this;
  }

  /**
   * Calls `callback` with each page until it returns false or no pages remain, and then once with null. If `callback` declares a
   * third parameter, it must call that function to get the next page.
   */
  eachPage(callback: (error: Error | null, page: Output | null, done?: (goOn?: boolean) => void) => unknown): void {
    const waits = callback.length > 2;
    const visit = (request: DynamoRequest<Output>): void => {
      request.then(
        (page) => {
          const goOn = (answer?: unknown): void => {
            if (answer === false) return;
            const next = this.nextPage?.(page);
            if (next === undefined) callback(null, null, () => undefined);
            else visit(next());
          };
          if (waits) callback(null, page, goOn);
          else goOn(callback(null, page));
        },
        (error: Error) => callback(error, null, () => undefined),
      );
    };
    visit(this);
  }
}

/** A call that will be answered, with the means to answer it. */
export interface Deferred<Output> {
  readonly request: DynamoRequest<Output>;
  resolve(output: Output): void;
  reject(error: unknown): void;
}

/** The `withResolvers()` of zone.js ignores subclasses. */
export function deferred<Output>(): Deferred<Output> {
  let resolve!: (output: Output) => void;
  let reject!: (error: unknown) => void;
  const request = new DynamoRequest<Output>((resolveIt, rejectIt) => {
    resolve = resolveIt;
    reject = rejectIt;
  });
  return { request, resolve, reject };
}
