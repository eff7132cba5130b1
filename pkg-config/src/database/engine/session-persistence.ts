// The interface through which a session stores its database. Single owners, tabs, Durable Objects and shared stores implement it.
import type { StorageState } from './backend.js';

/** The origin of a response: a request that may have changed something, any other request, or a reader of the state such as a live query. */
export type ResponseKind = 'write' | 'read' | 'state';

/** Stores a session's database. */
export interface SessionPersistence {
  /** Called after anything that may have changed the database. `needsCheckpoint`: a backfill has produced data to store. */
  touch(needsCheckpoint: boolean): void;
  /** Called if a write waits for the storage's budgets. */
  wake?(): void;
  /** Resolves when the reserve has followed the demand, as far as it can. */
  whenReserved?(): Promise<unknown> | undefined;
  /** Deletes obsolete data, if that is due. It never rejects. */
  cleanUp?(): Promise<void>;
  /** A promise that the response must await, if any. It rejects if the response must not be sent. See `Session.lastOrder`. */
  whenStored(kind: ResponseKind, order?: number): Promise<void> | undefined;
  state(): StorageState;
  /** Checks the storage, so that {@link state} is current. */
  probe?(): Promise<void>;
  /** Why newer checkpoints than the one that was opened could not be read. */
  readonly damagedCheckpoints?: readonly Error[];
  /** False if the first write migrates an earlier format, or takes the database over from another process. */
  readonly mayWriteUnasked?: boolean;
  /** Resolves once the current state is stored. */
  save(): Promise<void>;
  /** Migrates the stored data to the current format, merges its runs, and deletes what is obsolete. */
  compact(): Promise<void>;
  close(): Promise<void>;
  /** Releases the storage without writing. */
  abandon(failure: Error): Promise<void>;
  /** Set by the session. Called if the engine traps while its changes are read. */
  onTrap: (cause: unknown) => void;
  /** Set by the session. Called when changes were stored, or could not be. */
  onSettled: () => void;
  /** Set by the session. Called when a write may have stopped waiting, or the engine needs the time. */
  onResume?: () => void;
}
