import type { DynamoDBServiceException } from '../../base/errors.js';

/** Interrupts the work of a session whose engine is no longer the database: another tab has taken over, or the engine was evicted. */
export class SupersededError extends Error {
  /** @param giveUp produces the outcome of a request that cannot be retried, if there is a more specific one than this error. Its
   * argument replaces the error of the storage. */
  constructor(
    message: string,
    readonly mayHaveWritten = true,
    readonly giveUp?: (failure?: DynamoDBServiceException) => unknown,
  ) {
    super(message);
  }
}
