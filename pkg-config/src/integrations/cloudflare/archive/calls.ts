// The archive's calls between shards. All are idempotent, and may outlast the timeout of one call.
import { delay } from '../../../base/host-timers.js';
import { errorOf, summaryOf } from '../../../base/serialized-error.js';
import type { OperationHandler, ServiceHost } from '../service.js';
import { decodeJson, encodeJson, NO_BYTES, within } from '../spread/peers.js';

/** Below the timeout of a call. */
const RESPONSE_MS = 20_000;
const RETRY_MS = [50, 200, 800];

/** Null while the work continues. An error travels as a value, so that it keeps its class and is not retried. */
type Reply<Result> = { result: Result } | { error: ReturnType<typeof summaryOf> } | null;

const replyOf = <Result>(work: Promise<Result>): Promise<Reply<Result>> =>
  work.then(
    (result) => ({ result }),
    (error) => ({ error: summaryOf(error) }),
  );

/** Serves {@link poll}. A repeated call starts `work` again, and may get the failure of an earlier one, which it would otherwise never see. */
export function polled(work: (body: Uint8Array) => Promise<unknown>): OperationHandler {
  const waiting = new Set<(reply: Reply<unknown>) => void>();
  return async (body) => {
    let respond!: (reply: Reply<unknown>) => void;
    const response = new Promise<Reply<unknown>>((resolve) => {
      respond = resolve;
    });
    waiting.add(respond);
    void replyOf(work(body)).then((reply) => {
      for (const resolve of 'error' in reply! ? waiting : [respond]) resolve(reply);
    });
    return encodeJson(await within(RESPONSE_MS, response, () => null).finally(() => waiting.delete(respond)));
  };
}

export async function poll<Result>(
  host: ServiceHost,
  shard: number,
  operation: string,
  body: Uint8Array = NO_BYTES,
): Promise<Result> {
  for (let failures = 0; ; ) {
    const reply = await host.callShard(shard, operation, body).then(decodeJson<Reply<Result>>, async (error) => {
      if (failures === RETRY_MS.length) throw error;
      await delay(RETRY_MS[failures++]!);
      return null;
    });
    if (reply === null) continue;
    if ('error' in reply) throw errorOf(reply.error);
    return reply.result;
  }
}
