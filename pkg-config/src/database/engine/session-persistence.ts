// The interface through which a session stores its database. Single owners, tabs, Durable Objects and shared stores implement it.

import type { Jobs } from '../jobs/jobs.js';
import type { StorageState } from './backend.js';
import type { Shipping } from './shipping.js';

/** The origin of a response: a request that may have changed something, any other request, or a reader of the state such as a live query. */
export type ResponseKind = 'write' | 'read' | 'state';

/** The calls from a persistence to its session. */
export interface SessionHooks {
  /** The engine has trapped while its changes were read. */
  onTrap(cause: unknown): void;
  /** Changes were stored, or could not be. `isCommitted` says that the storage has no fault, which saves reading its state. */
  onSettled(isCommitted?: boolean): void;
  /** A fault of the storage has begun or ended. The engine may be in the middle of a call. */
  onFaultChange(): void;
  /** A write may have stopped waiting, or the engine needs the time. */
  onResume(): void;
  /** Whether a write waits for the storage's budgets. */
  isHolding(): boolean;
  /** Reads the database's clock. */
  now(): number;
}

export const noHooks = (): SessionHooks => ({
  onTrap() {},
  onSettled() {},
  onFaultChange() {},
  onResume() {},
  isHolding: () => false,
  now: Date.now,
});

/** The state of one call of `compact()` between its slices. It outlives engines. */
export interface CompactionProgress {
  isDone: boolean;
  /** The trees whose merge has yet to begin; undefined before the first slice. */
  unmerged: string | undefined;
}

/** A single owner's atomic upgrade, whose changes are private until one root commits them. Closing the persistence discards them. */
export interface UpgradeAttempt {
  /** True from {@link begin} until that root is stored, and so for good after a failure. */
  readonly isActive: boolean;
  /** The storage's error, if that has ended it. */
  readonly failure: unknown;
  /** Stores the current state, to which a failure returns. */
  begin(): Promise<void>;
  /** If it rejects, the root may still be stored. */
  publish(): Promise<void>;
  /** Stops the engine for good, and deletes the attempt's segments unless its root was sent. It never rejects. */
  discard(): Promise<void>;
}

/** Stores a session's database. No member is optional, so that a wrapper cannot omit one. */
export interface SessionPersistence {
  /** Called after anything that may have changed the database. `needsCheckpoint`: a backfill has produced data to store. */
  touch(needsCheckpoint: boolean): void;
  /** Called if a write waits for the storage's budgets. */
  wake(): void;
  /** Resolves when the reserve has followed the demand, as far as it can. */
  whenReserved(): Promise<unknown> | undefined;
  /** Starts to delete obsolete data, if that was due at the engine's last call. */
  cleanUp(): void;
  /** Without a lock, a backfill cannot store its output before the first write. This makes that write, if one is in progress. */
  claimForBackfill(): void;
  /**
   * A promise that the response must await, if any. It rejects if the response must not be sent. See `Session.lastOrder`.
   * `isOnlyRequest`: it was executed within its call and no other is in flight, so its commit may run before this returns.
   */
  whenStored(kind: ResponseKind, order?: number, isOnlyRequest?: boolean): Promise<void> | undefined;
  state(): StorageState;
  /** Checks the storage, so that {@link state} is current. */
  probe(): Promise<void>;
  /** Rejects if a single block still cannot be read, although the storage works. */
  probeBlocks(): Promise<void>;
  /** Checks whether a full storage has space again, unless that was done recently; or whether another one has space for a rejected write. It never rejects. */
  probeSpace(): Promise<void> | undefined;
  /** An owner does not know whether the previous one has found the storage full. Unless it has committed first, this writes `bytes` until they have fitted once. */
  hasFreeSpace(bytes: number): Promise<boolean> | undefined;
  /** Why newer checkpoints than the one that was opened could not be read. */
  readonly damagedCheckpoints: readonly Error[];
  /** False if the first write migrates an earlier format, or takes the database over from another process. */
  readonly mayWriteUnasked: boolean;
  /** Resolves once the current state is stored. In an attempt it stores nothing, because that state commits with the attempt. */
  save(): Promise<void>;
  /** Migrates the stored data to the current format, merges its runs, and deletes what is obsolete. With `progress`, it takes one slice. */
  compact(progress?: CompactionProgress): Promise<void>;
  close(): Promise<void>;
  /** Releases the storage without writing. */
  abandon(failure: Error): Promise<void>;
  readonly jobs: Jobs;
  /** For `status()`: see owner/checkpoint-retry.ts. Undefined if the database is read-only. */
  readonly checkpointRetry: { readonly isDue: boolean; runIfDue(): Promise<void> | undefined } | undefined;
  /** Undefined in a shared store, and if the database is read-only. */
  readonly attempt: UpgradeAttempt | undefined;
  /** Set with the option `archive`. */
  readonly shipper: Shipping | undefined;
  /** The session fills them in. */
  readonly hooks: SessionHooks;
}
