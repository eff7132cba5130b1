// The leader election's interface to a browser's storage, and its implementation for IndexedDB.
import type { StorageError } from '../../../base/storage-error.js';
import type { StorageAdapter } from '../../../database/storage/adapter.js';
import type { Ownership } from '../../../database/storage/ownership.js';
import { type HeldLock, holdLock, hostLocks } from '../../remote/web-lock.js';
import { IndexedDbStorage } from '../indexeddb.js';
import { storeName } from '../indexeddb-connection.js';

/** The storage of a leader. Closing it releases its lock. */
export interface LeaderStorage extends StorageAdapter {
  readonly ownership: Ownership;
  readonly lock: HeldLock | undefined;
  /** The database's random id. Undefined if there was no room for it. */
  readonly instance: string | undefined;
  /** Set if only the leader can delete the data. */
  erase?(): Promise<void>;
}

export interface Site {
  /** The name of the database's lock and channel. */
  readonly name: string;
  /** Queues for the leader's lock. With `mustExist`, a missing database is not created. */
  lock(signal: AbortSignal, mustExist: () => boolean): Promise<HeldLock>;
  /** Without a lock, it waits for one briefly. @throws StorageError `emptied` if the database is not the `expected` instance */
  open(lock?: HeldLock, expected?: string): Promise<LeaderStorage>;
  isDeleted(instance: string): Promise<boolean>;
  /** Set if a leader cannot be fenced, and so keeps the storage until it releases it. */
  readonly exclusive?: {
    /** Takes the lock ahead of the queue, unless the storage is in use. */
    tryLock(mustExist: boolean): Promise<HeldLock | undefined>;
    busyError(): StorageError;
  };
}

export function indexedDbSite(database: string): Site {
  const name = storeName(database);
  return {
    name,
    lock: (signal) => holdLock(hostLocks()!, name, { signal }),
    open: (lock, expected) => IndexedDbStorage.open(database, lock, expected),
    isDeleted: (instance) => IndexedDbStorage.isDeleted(database, instance),
  };
}
