// The leader election's interface to a storage and its host, and its implementation for IndexedDB.
import type { StorageError } from '../../../base/storage-error.js';
import type { StorageAdapter } from '../../../database/storage/adapter.js';
import type { Ownership } from '../../../database/storage/ownership.js';
import type { MutexFactory } from '../../../database/streams/mutex.js';
import type { FailoverBackend } from '../../remote/failover.js';
import { tabMutex } from '../../remote/mutex.js';
import type { Port } from '../../remote/transport.js';
import { type HeldLock, holdLock, hostLocks, type LockManagerLike } from '../../remote/web-lock.js';
import { IndexedDbStorage } from '../indexeddb.js';
import { emptiedError, storeName } from '../indexeddb-connection.js';
import { optionMismatch } from './options.js';

export interface Channel extends Port {
  close(): void;
}

/** The storage of a leader. Closing it releases its lock. */
export interface LeaderStorage extends StorageAdapter {
  readonly ownership: Ownership;
  readonly lock: HeldLock | undefined;
  /** The database's random id. Undefined if there was no room for it. */
  readonly instance: string | undefined;
  /** Set for IndexedDB, which WebKit can lose with its network process. */
  readonly connection?: { readonly isUnrecoverable: boolean; onServerLost: () => void };
  /** Set if only the leader can delete the data. */
  erase?(): Promise<void>;
}

export interface Site {
  /** The name of the database's lock and channel. */
  readonly name: string;
  /** For presence locks, and to steal the leader's. */
  readonly locks: LockManagerLike | undefined;
  /** Replaces the usual backend. */
  readonly backend?: FailoverBackend;
  /** The channel between a client and the leader, or else that of all tabs. */
  channel(client?: number): Channel;
  readonly mutex: MutexFactory;
  /** Set if its mutexes are Web Locks. */
  readonly mutexScope?: string;
  readonly mismatch: typeof optionMismatch;
  emptiedError(database: string): StorageError;
  /** Queues for the leader's lock. With `mustExist`, a missing database is not created. */
  lock(signal: AbortSignal, mustExist: () => boolean): Promise<HeldLock>;
  /** Without a lock, it waits for one briefly. @throws StorageError `emptied` if the database is not the `expected` instance */
  open(lock?: HeldLock, expected?: string): Promise<LeaderStorage>;
  isDeleted(instance: string): Promise<boolean>;
  /** Set if the storage has a lock of its own, which a follower may be unable to take. */
  readonly exclusive?: {
    /** Takes the lock ahead of the queue, unless the storage is in use. */
    tryLock(mustExist: boolean): Promise<HeldLock | undefined>;
    busyError(): StorageError;
  };
}

/** The members that IndexedDB and OPFS have in common. */
export const browserSite = (name: string): Omit<Site, 'lock' | 'open' | 'isDeleted'> => ({
  name,
  locks: hostLocks(),
  channel: (client) => new BroadcastChannel(client === undefined ? name : `${name}:${client}`),
  mutex: (mutex) => tabMutex(mutex, name),
  mutexScope: name,
  mismatch: optionMismatch,
  emptiedError,
});

export function indexedDbSite(database: string, timeoutMs: number): Site {
  const name = storeName(database);
  return {
    ...browserSite(name),
    lock: (signal) => holdLock(hostLocks()!, name, { signal }),
    open: (lock, expected) => IndexedDbStorage.open(database, lock, expected, timeoutMs),
    isDeleted: (instance) => IndexedDbStorage.isDeleted(database, instance, timeoutMs).catch(() => false),
  };
}
