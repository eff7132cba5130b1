// The limits of item files. They bound the time and memory that one record can take before DynamoDB's own limits reject it.
import { FileError } from './file-error.js';

/** The length of the prefix from which the format and the CSV header are detected. */
export const HEAD_CHARACTERS = 2 ** 22;

/** The length of a CSV row or JSON value. An item has 400 KB, but escapes, type descriptors and indentation multiply that. */
export const RECORD_CHARACTERS_MAX = 2 ** 24;

export const COLUMNS_MAX = 100_000;

export const VALUE_TOO_LARGE = 'the value exceeds the item size limit of 400 KB';

export const formatLimit = (limit: number): string => limit.toLocaleString('en');

/** @param subject such as `this row` */
export function recordTooLong(line: number, subject: string): FileError {
  const limit = formatLimit(RECORD_CHARACTERS_MAX);
  return new FileError(line, `${subject} exceeds the limit of ${limit} characters; an item can have at most 400 KB`);
}

/**
 * The buffer length at which a parser should retry an incomplete record. Each attempt copies the buffer, so one per chunk would take
 * quadratic time.
 */
export function retryLength(pending: number): number {
  return pending < 2 ** 16 ? 0 : Math.min(2 * pending, RECORD_CHARACTERS_MAX + 1);
}
