// Reports a transaction that may have committed as an `InternalServerError`, whatever error its last retry has met. An application takes any
// other error for a rejection, and repeats the transaction with a new token.

import type { Failure } from '../../../base/serialized-error.js';
import { errorResponse, type HttpRequest, type HttpResponse } from '../../../database/client/http.js';

export const TRANSACTIONS = new Set(['TransactWriteItems', 'ExecuteTransaction']);

/** Whether an attempt may have been executed. `ServiceUnavailable` and client errors are rejections. */
export const isAmbiguous = ({ status }: Pick<Failure, 'status'>): boolean => status >= 500 && status !== 503;

/**
 * Whether the error of a retry shows that no earlier attempt commits. Most errors precede the lookup of the token. A cancellation follows it,
 * but in a spread database, the earlier attempt may still be waiting for a lock.
 */
export const settles = ({ name }: Failure, isSpread: boolean): boolean =>
  name === 'IdempotentParameterMismatchException' || (name === 'TransactionCanceledException' && !isSpread);

export const unknownOutcome = ({ name, message = name }: Failure, ClientRequestToken: unknown): Failure => ({
  name: 'InternalServerError',
  status: 500,
  message: `The transaction may or may not have executed. Retry it with this error's ClientRequestToken. The last attempt failed with: ${message}`,
  members: { ClientRequestToken },
});

/** The calls of AWS's SDKs that have had an ambiguous attempt, the oldest first. An endpoint reconnects for each attempt. */
const invocationsInDoubt = new Set<string>();
const INVOCATIONS_MAX = 1_000;
const UUID_LENGTH = 36;

/** The rule for HTTP clients, which send their own tokens and retries. */
export function httpOutcome({ headers, body }: HttpRequest, response: HttpResponse, isSpread: boolean): HttpResponse {
  if (response.status < 400 || !TRANSACTIONS.has(headers['x-amz-target']?.split('.')[1] ?? '')) return response;
  const invocation = headers['amz-sdk-invocation-id'] ?? '';
  if (!isAmbiguous(response) && !invocationsInDoubt.has(invocation)) return response;
  const token = stringField(body, 'ClientRequestToken');
  const name = errorNameIn(response);
  const last = { name, status: response.status, message: stringField(response.body, '[Mm]essage') ?? name };
  if (token === undefined || settles(last, isSpread)) return response;
  if (invocation.length === UUID_LENGTH) invocationsInDoubt.add(invocation);
  if (invocationsInDoubt.size > INVOCATIONS_MAX) invocationsInDoubt.delete(invocationsInDoubt.values().next().value!);
  const { members, message = '', ...error } = unknownOutcome(last, token);
  return errorResponse(response, { name: error.name, message, $metadata: { httpStatusCode: error.status } }, members);
}

export const errorNameIn = ({ status, body }: { status: number; body: Uint8Array }): string =>
  stringField(body, '__type')?.split('#')[1] ?? `status ${status}`;

/** Finds a field without parsing a stranger's JSON. An attribute of the same name has an object as its value. */
function stringField(json: Uint8Array, name: string): string | undefined {
  const field = new RegExp(String.raw`"${name}"\s*:\s*("(?:[^"\\\0-\x1f]|\\["\\/bfnrt]|\\u[\da-fA-F]{4}){0,1000}")`);
  const literal = field.exec(new TextDecoder().decode(json))?.[1];
  return literal && JSON.parse(literal);
}
