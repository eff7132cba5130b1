import type { Shipping } from '../engine/shipping.js';
import type { ActionOf, Batches, DatabaseEvent, Retained } from '../engine/stored-format.js';

/** Follows the commits of a single owner, for the archive. None of these methods may throw. */
export interface LogObserver extends Shipping {
  /** Called before a batch is written. */
  beforeWrite(batch: number): void;
  /** Awaited before a root that commits a batch is written. */
  beforeCommit(root: ActionOf<'commitRoot'>): Promise<void>;
  onBatches(stored: Batches): void;
  onRoot(stored: ActionOf<'commitRoot'>): void;
  /** Called before each garbage collection, which keeps the journal values that begin with the returned batch or later. */
  heldFrom(retained: Retained): number;
  onEvent(event: DatabaseEvent, error: unknown): void;
  /** The database has stored its last commit. */
  close(): Promise<void>;
  /** Resolves when it no longer writes to the storage. */
  abandon(): Promise<void>;
}
