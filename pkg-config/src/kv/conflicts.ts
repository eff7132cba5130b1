// The retries of a call that has met a concurrent write.
import { brand } from '../base/error-brand.js';
import { retryDelay } from '../base/retry-delay.js';

export const ATTEMPTS = 50;
export const BACKOFF_MS_MAX = 480;

/**
 * Every attempt of an `update()` or a `transaction()` conflicted with another write. It stored none of its writes, so you can retry
 * it, unless its function has side effects.
 */
export class KvConflictError extends Error {
  override readonly name = 'KvConflictError';

  static {
    brand(KvConflictError, 'KvConflictError');
  }
}

export const conflictError = (action: string) =>
  new KvConflictError(`Cannot ${action}: ${ATTEMPTS} attempts conflicted. The function ran each time, with any side effects`);

/** Waits after a number of failed attempts. Resolves to `false` without waiting if a timer might never fire. */
export const backOff = (attempts: number) => retryDelay(Math.random() * Math.min(4 ** attempts, BACKOFF_MS_MAX));

interface Failure {
  name?: string;
  CancellationReasons?: { Code?: string }[];
}

export const hasReason = (error: Failure | undefined, code: string) =>
  error?.CancellationReasons?.some(({ Code }) => Code === code);

/** Whether a request had no effect because its condition failed, or because it is a transaction that met another write. */
export const isConflict = (error: Failure | undefined) =>
  error?.name === 'ConditionalCheckFailedException' ||
  hasReason(error, 'ConditionalCheckFailed') ||
  hasReason(error, 'TransactionConflict');
