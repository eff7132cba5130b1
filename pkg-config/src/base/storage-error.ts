// The error of a storage that cannot be opened or used.
import { brand } from './error-brand.js';

/** Why a storage could not be opened or used. For the meaning and the remedy of each value, see docs/reference/errors.md#storage-errors. */
export type StorageErrorReason = 'busy' | 'denied' | 'damaged' | 'newer' | 'key' | 'full' | 'failed' | 'taken' | 'emptied';

/** A database's storage cannot be opened or used. Branch on `reason`, not on the message. */
export class StorageError extends Error {
  override readonly name = 'StorageError';
  readonly code = 'StorageError';
  /** The kind of failure: see docs/reference/errors.md#storage-errors. */
  readonly reason: StorageErrorReason;

  constructor(reason: StorageErrorReason, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.reason = reason;
  }

  static {
    brand(StorageError, 'StorageError');
  }
}

/** The reason and message for each system error code, and for the error names of browsers and Deno. */
const KNOWN_ERRORS: readonly (readonly [StorageErrorReason, string, readonly string[]])[] = [
  ['full', 'is full', ['ENOSPC', 'EDQUOT', 'QuotaExceededError', 'SQLITE_FULL', 'NS_ERROR_FILE_NO_DEVICE_SPACE']],
  [
    'denied',
    'is not accessible to this program',
    ['EACCES', 'EPERM', 'EROFS', 'ERR_ACCESS_DENIED', 'NotCapable', 'PermissionDenied', 'SecurityError'],
  ],
  ['busy', 'is in use', ['EBUSY']],
  ['damaged', 'cannot be read', ['SyntaxError']],
  ['newer', 'was written by a newer release', ['VersionError']],
];

/** Wraps an error of the host's storage. `store` describes the storage in the message, such as "the database folder /data". */
export function storageError(store: string, cause: unknown): StorageError {
  // The bundle of the command line has its own copy of the class.
  if ((cause as StorageError | undefined)?.code === 'StorageError') return cause as StorageError;
  const { name = '', code, message = String(cause) } = (cause ?? {}) as { name?: string; code?: unknown; message?: string };
  const known = KNOWN_ERRORS.find(([, , codes]) => codes.includes(name) || codes.includes(String(code)));
  const [reason, description] = known ?? ['failed', 'cannot be used'];
  return new StorageError(reason, `${store} ${description}: ${message || name}`, { cause });
}

/** Whether an error of any origin means that a storage is out of space. */
export function isFull(error: unknown): boolean {
  // `node:sqlite` has one `code` for all errors, and SQLite's own as a number.
  const { code, errcode } = (error ?? {}) as { code?: unknown; errcode?: unknown };
  return storageError('', error).reason === 'full' || (code === 'ERR_SQLITE_ERROR' && errcode === 13);
}

export function ignoreFull(error: unknown): undefined {
  if (isFull(error)) return undefined;
  throw error;
}

/** The first StorageError among an error and its causes, if it has that reason. */
export function storageCause(error: unknown, reason: StorageError['reason']): StorageError | undefined {
  if (error instanceof StorageError) return error.reason === reason ? error : undefined;
  return error instanceof Error ? storageCause(error.cause, reason) : undefined;
}

/** Awaits an operation of the host's storage. @throws StorageError if it fails */
export async function fromStore<T>(store: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (cause) {
    throw storageError(store, cause);
  }
}

export const isBusy = (error: unknown): error is StorageError => error instanceof StorageError && error.reason === 'busy';
