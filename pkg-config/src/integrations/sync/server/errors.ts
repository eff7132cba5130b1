// Decides which errors a client sees, which reject a write, and which are retried.

import { backoffMs } from '../../../base/backoff.js';
import { delay } from '../../../base/host-timers.js';
import type { CancellationReason } from '../../../base/types/api.js';
import type { SyncError } from '../protocol.js';

/** Fails a request without rejecting its writes. The text of any other error stays on the server. */
export class RequestError extends Error {
  constructor(
    readonly status: number,
    override readonly name: string,
    message: string,
  ) {
    super(message);
  }
}

export const malformed = (message: string, status = 400) => new RequestError(status, 'SerializationException', message);
export const overLimit = (message: string) => new RequestError(413, 'LimitExceededException', message);
export const unauthorized = () => new RequestError(401, 'UnauthorizedException', "The replica's user is not signed in");
export const busy = () => new RequestError(503, 'PartitionBusyException', 'A partition has too many concurrent requests');

export const invalid = (message: string): SyncError => ({ name: 'ValidationException', message });
export const ACCESS_DENIED: SyncError = { name: 'AccessDeniedException', message: 'The user is not authorized for this write' };

export const reasonsOf = (error: unknown): CancellationReason[] => Object(error).CancellationReasons ?? [];
export const isConditionFailure = (reason?: CancellationReason): boolean => reason?.Code === 'ConditionalCheckFailed';
export const isConflict = (error: unknown): boolean => reasonsOf(error).some(({ Code }) => Code === 'TransactionConflict');

/** The database errors whose names a client may see, each with its code in a cancelled transaction. Messages can contain ARNs. */
const VISIBLE_ERRORS: [name: string, code?: string][] = [
  ['ThrottlingException', 'ThrottlingError'],
  ['ProvisionedThroughputExceededException', 'ProvisionedThroughputExceeded'],
  ['ItemCollectionSizeLimitExceededException', 'ItemCollectionSizeLimitExceeded'],
  ['RequestLimitExceeded'],
  ['ResourceNotFoundException'],
];

function visibleName(cause: unknown): string {
  const names = [Object(cause).name, ...reasonsOf(cause).map(({ Code }) => Code)];
  return VISIBLE_ERRORS.find((aliases) => aliases.some((alias) => alias && names.includes(alias)))?.[0] ?? 'ServiceUnavailable';
}

export const isThrottling = (error: unknown): boolean => /^(?:Thrott|Provisioned|RequestLimit)/.test(visibleName(error));

export const unavailable = (cause: unknown) =>
  new RequestError(503, visibleName(cause), 'The sync server could not complete the request; its log has the cause');

/** The verdict in a transaction's error, if there is one. Only its first `count` actions are the client's. */
export function verdictOf(error: unknown, count: number): SyncError | undefined {
  const { name, message, $metadata } = Object(error);
  // An inaccessible KMS key is an outage, although it has this name.
  if (name === 'ValidationException') return /^KMS /.test(message) ? undefined : invalid(message);
  if ($metadata?.httpStatusCode === 413) return invalid('The write exceeds the request size limit');
  const reasons = reasonsOf(error);
  if (reasons.slice(count).some(({ Code }) => Code !== 'None')) return undefined;
  if (reasons.some(isConditionFailure))
    return { name: 'ConditionalCheckFailedException', message: 'The conditional request failed' };
  const reason = reasons.find(({ Code }) => Code === 'ValidationError');
  return reason && invalid(reason.Message ?? message);
}

const ATTEMPTS_MAX = 16;
const BACKOFF_MS = { first: 1, max: 200 };

const THROTTLED_MS = 1000;

/** For a long job that would otherwise start again. */
export async function retryThrottled<Result>(attempt: () => Promise<Result>): Promise<Result> {
  for (let count = 1; ; count++, await delay(THROTTLED_MS)) {
    try {
      return await attempt();
    } catch (error) {
      if (count === ATTEMPTS_MAX || !isThrottling(error)) throw error;
    }
  }
}

/** Repeats `attempt` while it resolves to undefined, which stands for a conflict. */
export async function retryConflicts<Result>(attempt: () => Promise<Result | undefined>): Promise<Result> {
  for (let count = 0; count < ATTEMPTS_MAX; count++) {
    if (count > 1) await delay(Math.random() * backoffMs(BACKOFF_MS, count));
    const result = await attempt();
    if (result !== undefined) return result;
  }
  throw busy();
}
