// The option `onRequest` of a database. Only the application's clients get an observer, so internal requests are not reported.
import { elapsedMs } from '../../base/host-timers.js';
import { firstTable, JSON_BYTES_MAX, type RequestEventHandler, reportRequest } from '../../base/request-event.js';
import type { Backend, ResponseReader } from '../engine/backend.js';
import { Pending } from '../engine/pending.js';

/** Executes and reports the request in the request area. Without `operation`, `request` is an HTTP request. */
export type Observer = <Result>(
  operation: string | undefined,
  request: unknown,
  length: number,
  reader: ResponseReader<Result>,
) => Result | Pending<Result>;

interface HttpMessage {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

function jsonOf({ body }: HttpMessage): { __type?: string } | undefined {
  try {
    return body.length > JSON_BYTES_MAX ? undefined : JSON.parse(new TextDecoder().decode(body));
  } catch {
    return undefined;
  }
}

const tableOf = (input: unknown): string | undefined =>
  firstTable((...path) => {
    const field = path.reduce<unknown>((parent, step) => (parent as Record<string, unknown> | undefined)?.[step], input);
    return typeof field === 'string' ? field : field ? Object.keys(field)[0] : undefined;
  });

const httpError = (response: HttpMessage & { readonly status: number }): string =>
  jsonOf(response)?.__type?.split('#')[1] ?? `status ${response.status}`;

export function observerOf(
  channel: Pick<Backend, 'copyRequest' | 'execute'>,
  shard: string,
  handler: RequestEventHandler | undefined,
): Observer | undefined {
  if (typeof handler !== 'function') return undefined;
  return <Result>(name: string | undefined, request: unknown, length: number, reader: ResponseReader<Result>) => {
    const startedAt = elapsedMs();
    const operation = name ?? (request as HttpMessage).headers['x-amz-target']?.split('.')[1] ?? '';
    const table = tableOf(name === undefined ? jsonOf(request as HttpMessage) : request);
    let units: number | undefined;
    const { promise: finished, resolve: finish } = Promise.withResolvers<string | undefined>();
    // Through a promise of this call, the handler runs outside the engine, and in the caller's asynchronous context, where its trace is.
    void finished.then((error) =>
      reportRequest(handler, { operation, table, shard, error, units, duration: elapsedMs() - startedAt }),
    );
    const succeed = (result: Result): Result => {
      finish(reader.isRejection?.(result) ? httpError(result as never) : undefined);
      return result;
    };
    const fail = (error: unknown): unknown => {
      finish(Object(error).name ?? 'Error');
      return error;
    };
    const metered: ResponseReader<Result> = Object.create(reader);
    metered.onUnits = (consumed) => {
      units = Number.isNaN(consumed) ? undefined : consumed;
    };
    try {
      const result = channel.execute({ operation: name, bytes: channel.copyRequest(length) }, metered);
      if (!(result instanceof Pending)) return succeed(result);
      const pending = new Pending<Result>();
      pending.cancel = (reason) => result.cancel(reason);
      result.listen(
        (value) => pending.resolve(succeed(value)),
        (error) => pending.reject(fail(error)),
      );
      return pending;
    } catch (error) {
      throw fail(error);
    }
  };
}
