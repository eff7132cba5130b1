// The error of a storage that cannot be opened or used.

/**
 * What kept a store from being opened or used:
 * - `busy`: another tab, worker or process has the database open
 * - `denied`: this page or program may not store anything there
 * - `damaged`: what is stored cannot be read as a whole
 * - `newer`: a later release has written it
 * - `key`: it is encrypted, and the option `encryptionKey` is missing or another one
 * - `full`: there is no room left
 * - `failed`: the store has refused for another reason
 * - `taken`: another process has saved the database since it was opened here
 * - `emptied`: the stored data were deleted from outside
 */
export type StorageErrorReason = 'busy' | 'denied' | 'damaged' | 'newer' | 'key' | 'full' | 'failed' | 'taken' | 'emptied';

/** A database's store that cannot be opened or used. `reason` is for programs, the message for people. */
export class StorageError extends Error {
  override readonly name = 'StorageError';
  readonly code = 'StorageError';
  readonly reason: StorageErrorReason;

  constructor(reason: StorageErrorReason, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.reason = reason;
  }
}

/** What a failure of a host's own store means, by the codes of systems and the names that browsers and Deno give. */
const MEANINGS: readonly (readonly [StorageErrorReason, string, readonly string[]])[] = [
  ['full', 'has no room left', ['ENOSPC', 'EDQUOT', 'QuotaExceededError']],
  [
    'denied',
    'may not be used by this program',
    ['EACCES', 'EPERM', 'EROFS', 'ERR_ACCESS_DENIED', 'NotCapable', 'PermissionDenied', 'SecurityError'],
  ],
  ['busy', 'is in use', ['EBUSY']],
  ['damaged', 'cannot be read', ['SyntaxError']],
  ['newer', 'was made by a later release', ['VersionError']],
];

/** The error for a failure of a host's own store. `store` names it for people, such as "the database folder /data". */
export function storageError(store: string, cause: unknown): StorageError {
  if (cause instanceof StorageError) return cause;
  const { name = '', code, message = String(cause) } = (cause ?? {}) as { name?: string; code?: unknown; message?: string };
  const known = MEANINGS.find(([, , words]) => words.includes(name) || words.includes(String(code)));
  const [reason, sentence] = known ?? ['failed', 'cannot be used'];
  return new StorageError(reason, `${store} ${sentence}: ${message}`, { cause });
}

/** Waits for what a host's own store does. @throws StorageError if it fails */
export async function fromStore<T>(store: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (cause) {
    throw storageError(store, cause);
  }
}
