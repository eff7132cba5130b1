// Internal codes for the causes of a `ServiceUnavailable` that need special handling. `Unavailable::code` sets them in the engine.

export type FailureCode = 'memoryFull' | 'storageFull' | 'rolledBack';

/** The property is not enumerable, so the error keeps the shape of AWS's. */
export const withFailureCode = <Failure extends Error>(error: Failure, value: FailureCode | undefined): Failure =>
  value === undefined ? error : Object.defineProperty(error, 'failureCode', { value });

/** The code of an error, which may be serialized. Earlier releases send and store only a message. */
export function failureCodeOf(error: unknown): FailureCode | undefined {
  const { failureCode, message } = Object(error);
  if (failureCode !== undefined) return failureCode;
  if (/^The storage is full\./.test(message)) return 'storageFull';
  if (/^Not enough memory/.test(message)) return 'memoryFull';
  return /rolled back/.test(message) ? 'rolledBack' : undefined;
}
