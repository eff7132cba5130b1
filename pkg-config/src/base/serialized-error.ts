// Errors as plain values, for messages between tabs, threads and Durable Objects. Releases exchange them, so fields can only be added.
// They include causes, so they are only for the application's own code, never for a network client.
import { withCause } from './cause.js';
import { DynamoDBServiceException, type ErrorMetadata, type ServiceFailure, serviceException } from './errors.js';
import { type FailureCode, withFailureCode } from './failure-code.js';
import { StorageError, type StorageErrorReason } from './storage-error.js';

/** A chain of causes may be cyclic. */
export const CAUSES_MAX = 4;

export interface ErrorSummary {
  readonly name: string;
  readonly message: string;
  /** Set for a StorageError. */
  readonly reason?: StorageErrorReason;
  /** Such as `ENOSPC`. */
  readonly code?: string;
  readonly cause?: ErrorSummary | undefined;
}

/** An error of DynamoDB's API. */
export interface Failure extends Omit<ServiceFailure, 'metadata'> {
  readonly cause?: ErrorSummary;
  readonly failureCode?: FailureCode;
}

export type SerializedError = Failure | ErrorSummary;

export function summaryOf(error: unknown, causesMax = CAUSES_MAX): ErrorSummary {
  const { name = 'Error', message = error, code, cause } = Object(error);
  return {
    name: stringOf(name),
    message: stringOf(message),
    ...(error instanceof StorageError ? { reason: error.reason } : typeof code === 'string' && { code }),
    ...(cause !== undefined && causesMax > 0 && { cause: summaryOf(cause, causesMax - 1) }),
  };
}

/** A cause may be any value, such as an object without a prototype. */
function stringOf(value: unknown): string {
  try {
    return String(value);
  } catch {
    return '';
  }
}

/** Serializes the error of a request. One that is not of DynamoDB's API becomes the cause of an `InternalServerError`. */
export function failureOf(error: unknown): Failure {
  if (!(error instanceof DynamoDBServiceException)) {
    const cause = summaryOf(error);
    return { name: 'InternalServerError', status: 500, message: cause.message, cause };
  }
  const { name, message, statusCode, cause, ...fields } = error;
  // The receiver derives these.
  const { $fault, $metadata, $retryable, __type, code, requestId, time, retryable, ...members } = fields;
  const { failureCode } = error as Pick<Failure, 'failureCode'>;
  return {
    name,
    message,
    status: statusCode,
    members,
    ...(failureCode && { failureCode }),
    ...(cause !== undefined && { cause: summaryOf(cause) }),
  };
}

export function deserializeError(error: SerializedError, metadata: (status: number) => ErrorMetadata): Error {
  if (!('status' in error)) return errorOf(error);
  const exception = withFailureCode(serviceException({ ...error, metadata: metadata(error.status) }), error.failureCode);
  return error.cause ? withCause(exception, errorOf(error.cause)) : exception;
}

export function errorOf({ name, message, reason, code, cause }: ErrorSummary): Error {
  const options = cause && { cause: errorOf(cause) };
  if (reason !== undefined) return new StorageError(reason, message, options);
  const Class = [TypeError, RangeError].find((known) => known.name === name);
  return Object.assign(new (Class ?? Error)(message, options), !Class && { name }, code && { code });
}
