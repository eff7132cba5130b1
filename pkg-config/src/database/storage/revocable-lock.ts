// How a database reaches the lock of an exclusive storage that can lose it. Only built-in storages have one.
import type { StorageError } from '../../base/storage-error.js';

/** Registered, because the bundle for encryption has its own copy of this module. */
export const revocableLock = Symbol.for('snowglobe.revocableLock');
export const relock = Symbol('relock');

/** A lock that can be deleted or taken over. The storage checks it for its own writes. */
export interface RevocableLock {
  /** Undefined, or a promise that resolves, if no later owner has written yet. Otherwise it rejects with `taken`. */
  confirmRead(): Promise<void> | undefined;
  /** Whether the data that it protected does not exist any more. */
  isDataDeleted(): Promise<boolean>;
  /** Calls the listener, in a microtask, when the lock is found to be lost. Returns a function that removes it. */
  onLost(listener: (error: StorageError) => void): () => void;
}

interface LockedStorage {
  readonly [revocableLock]: RevocableLock | undefined;
  [relock](isUnused: boolean): Promise<void>;
}

export const lockOf = (storage: object): RevocableLock | undefined =>
  revocableLock in storage ? (storage as LockedStorage)[revocableLock] : undefined;

/** Takes the lock again if the storage was closed, as it is with its last database, or if it has lost it and no database uses it. */
export async function relocked<Storage extends object>(storage: Storage, isUnused: boolean): Promise<Storage> {
  if (relock in storage) await (storage as unknown as LockedStorage)[relock](isUnused);
  return storage;
}
