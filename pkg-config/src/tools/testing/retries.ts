// Lost responses, as an AWS SDK client sees them.
//
// The engine executes a write that is sent twice back to back, under one request number. The client receives a retryable error, and its
// retry receives the response of the second execution. So the client counts two attempts, and a plan's numbers do not depend on the client.
import { hostMicrotask } from '../../base/host-timers.js';
import type { HttpRequest, HttpResponse } from '../../database/client/http.js';
import { sdkCaller } from './places.js';

/** The id that all attempts of an AWS SDK call share; undefined for other clients. */
export const invocationOf = ({ headers }: HttpRequest): string | undefined => headers['amz-sdk-invocation-id'];

/** Whether the client says that it will make no further attempt. */
export function isLastAttempt({ headers }: HttpRequest): boolean {
  const field = (name: string): number => Number(new RegExp(`${name}=(\\d+)`).exec(headers['amz-sdk-request'] ?? '')?.[1]);
  return field('attempt') >= field('max');
}

/** A response that every AWS SDK retries. */
export function serverError(message: string): HttpResponse {
  const body = JSON.stringify({ __type: 'com.amazonaws.dynamodb.v20120810#InternalServerError', message });
  return { status: 500, headers: { 'content-type': 'application/x-amz-json-1.0' }, body: new TextEncoder().encode(body) };
}

/**
 * An estimate of the AWS SDK's retry quota. A retry that ends in an error, such as a failed condition, spends tokens, and each success
 * earns one. A client without tokens stops retrying, also in later tests, so combinations leave it a reserve.
 */
const QUOTA = { tokens: 500, reserve: 300, retryCost: 14 };
let tokens = QUOTA.tokens;

export const isRetryQuotaLow = (): boolean => tokens < QUOTA.reserve;

/** Accounts for the final response of an AWS SDK call. */
export function trackRetryQuota({ status }: HttpResponse, isRetry: boolean): void {
  if (isRetry && status >= 400) tokens = Math.max(0, tokens - QUOTA.retryCost);
  else if (!isRetry && status < 400) tokens = Math.min(QUOTA.tokens, tokens + 1);
}

/** The responses that wait for their clients' retries. */
export class LostResponses {
  private readonly lost = new Map<string, { readonly request: number; readonly response: HttpResponse }>();

  /** Keeps a response for the retry, and returns what the client receives instead. */
  lose(invocation: string, request: number, response: HttpResponse): HttpResponse {
    this.lost.set(invocation, { request, response });
    return serverError('The response was lost');
  }

  /** The response for a retry; undefined for any other request. */
  take(invocation: string): HttpResponse | undefined {
    const lost = this.lost.get(invocation);
    this.lost.delete(invocation);
    return lost?.response;
  }

  /** The requests that were not retried: a custom retry strategy need not follow the header. */
  get unretried(): number[] {
    return [...this.lost.values()].map(({ request }) => request);
  }
}

type SetTimeout = typeof globalThis.setTimeout;

/** The functions that {@link skipBackoff} has wrapped. */
const wrapped = new WeakMap<SetTimeout, SetTimeout>();
const spent = new WeakSet<SetTimeout>();

/** The global `setTimeout`, regardless of {@link skipBackoff}. */
export function unpatchedSetTimeout(): SetTimeout {
  let current = globalThis.setTimeout;
  while (wrapped.has(current)) current = wrapped.get(current)!;
  return current;
}

/**
 * Lets the AWS SDK's next retry start without delay. Its backoff is random, would make up most of a run's time, and never ends under fake
 * timers. Returns a function that restores `setTimeout` if no retry has come.
 */
export function skipBackoff(): () => void {
  const original = globalThis.setTimeout;
  const finish = (): void => {
    spent.add(wrapper);
    // Concurrent retries nest their wrappers, and may finish in any order.
    while (spent.has(globalThis.setTimeout)) globalThis.setTimeout = wrapped.get(globalThis.setTimeout)!;
  };
  const wrapper: SetTimeout = new Proxy(original, {
    apply(target, self, args: Parameters<SetTimeout>) {
      if (spent.has(wrapper) || !/retry/i.test(sdkCaller() ?? '')) return Reflect.apply(target, self, args);
      finish();
      return hostMicrotask(args[0]);
    },
  });
  wrapped.set(wrapper, original);
  globalThis.setTimeout = wrapper;
  return finish;
}
