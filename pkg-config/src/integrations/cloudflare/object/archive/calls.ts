// The archive's calls between shards. All are idempotent, and may outlast the timeout of one call.
import { delay } from '../../../../base/host-timers.js';
import { errorOf, summaryOf } from '../../../../base/serialized-error.js';
import { isRetryable, retryWaitMs } from '../../rpc-retries.js';
import type { OperationHandler, ServiceHost } from '../service.js';
import { decodeJson, encodeJson, within } from '../spread/peers.js';

/** Below the timeout of a call. */
const RESPONSE_MS = 20_000;

/** Bounds the replies that are kept for callers that never return. */
const TICKETS_MAX = 256;

interface Call {
  readonly argument?: string | undefined;
  readonly ticket?: string | undefined;
}

/** While the work continues, a ticket for the next call. An error travels as a value, so that it keeps its class and is not retried. */
type Reply<Result> = { result: Result } | { error: ReturnType<typeof summaryOf> } | { ticket: string };

const replyOf = <Result>(work: Promise<Result>): Promise<Reply<Result>> =>
  work.then(
    (result) => ({ result }),
    (error) => ({ error: summaryOf(error) }),
  );

/**
 * Serves {@link poll}. A call with a ticket waits for the same work: on a slow bucket, a new one would never finish in time either. Any other
 * starts `work`, and may get the failure of an earlier one, which it would otherwise never see.
 */
export function polled(work: (argument: string | undefined) => Promise<unknown>): OperationHandler {
  const waiting = new Set<(reply: Reply<unknown>) => void>();
  const started = new Map<string, Promise<Reply<unknown>>>();
  let calls = 0;
  return async (body) => {
    const call = decodeJson<Call>(body);
    // After a reset, it may name another caller's work. That has begun after this caller's first call, and so serves it too.
    const ticket = call.ticket !== undefined && started.has(call.ticket) ? call.ticket : `${++calls} ${call.argument}`;
    const outcome = started.get(ticket) ?? replyOf(work(call.argument));
    started.delete(ticket);
    const { promise: response, resolve: respond } = Promise.withResolvers<Reply<unknown>>();
    waiting.add(respond);
    void outcome.then((reply) => {
      for (const resolve of 'error' in reply ? waiting : [respond]) resolve(reply);
    });
    const reply = await within(RESPONSE_MS, response, () => null).finally(() => waiting.delete(respond));
    if (reply !== null) return encodeJson(reply);
    if (started.set(ticket, outcome).size > TICKETS_MAX) started.delete(started.keys().next().value!);
    return encodeJson({ ticket });
  };
}

export async function poll<Result>(host: ServiceHost, shard: number, operation: string, argument?: string): Promise<Result> {
  let ticket: string | undefined;
  for (let failures = 0; ;) {
    const body = encodeJson({ argument, ticket } satisfies Call);
    const reply = await host.callShard(shard, operation, body).then(decodeJson<Reply<Result>>, async (error) => {
      // These calls are too few to need jitter.
      const waitMs = retryWaitMs(failures++, isRetryable(error), () => 1);
      if (waitMs === undefined) throw error;
      await delay(waitMs);
      return null;
    });
    if (reply === null) continue;
    if ('error' in reply) throw errorOf(reply.error);
    if (!('ticket' in reply)) return reply.result;
    ticket = reply.ticket;
  }
}
