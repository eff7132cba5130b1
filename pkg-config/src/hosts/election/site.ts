// The leader election's interface to a storage and its host.
import type { StorageError } from '../../base/storage-error.js';
import type { StorageAdapter } from '../../database/storage/adapter.js';
import type { Ownership } from '../../database/storage/ownership.js';
import type { MutexFactory } from '../../database/streams/mutex.js';
import type { FailoverBackend } from '../remote/failover.js';
import type { Port } from '../remote/transport.js';
import type { HeldLock, LockManagerLike } from '../remote/web-lock.js';
import type { optionMismatch } from './options.js';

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
  /** Set if a follower can read the storage itself. Both methods reject if that fails. */
  readonly direct?: { isDeleted(instance: string | undefined): Promise<boolean>; probe(): Promise<unknown> };
  /** Set if the storage has a lock of its own, which a follower may be unable to take. */
  readonly exclusive?: {
    /** Takes the lock ahead of the queue, unless the storage is in use. */
    tryLock(mustExist: boolean): Promise<HeldLock | undefined>;
    busyError(): StorageError;
  };
}
