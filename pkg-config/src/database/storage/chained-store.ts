// A shared store in which one call can check some keys while it reads or writes others. Its log is then a chain: each call requires the last
// slot that its instance has seen, so a store that was rolled back accepts nothing that builds on a lost write.
import type { SharedStorage, StorageOperation } from './adapter.js';

/** A key, and the stored bytes with which its value begins. */
export interface Link {
  readonly key: string;
  readonly start: Uint8Array;
}

/** The values that a write builds on. */
export interface Condition {
  readonly after: Link | undefined;
  /** They only have to exist. */
  readonly keys: readonly string[];
  /** If set, no other {@link ChainedStore.server} accepts the write. */
  readonly server?: string | undefined;
  /**
   * For a slot in a store with a queue. It `ends` this writer's turn, if there is one. If it `yields`, it fails during that of another.
   * A retry never yields, because the lock may be that of its own first transmission, which can still commit.
   */
  readonly turn?: 'ends' | 'yields' | undefined;
}

/** The result of {@link ChainedStore.readAfter}. */
export interface Successors {
  readonly listed: string[];
  readonly values: Map<string, Uint8Array> | undefined;
}

export interface QueueLimits {
  /** A writer waits only if it gets one of so many seats. */
  readonly seats: number;
  readonly waitMs: number;
  /** The store ends the turn if its holder is silent for so long. */
  readonly idleMs: number;
}

export interface Admission {
  readonly hasWaited: boolean;
}

/** Gives the writers of a database turns, in the order of their arrival. A turn excludes only the writes that yield. */
export interface WriterQueue {
  readonly hasTurn: boolean;
  /** Waits for a turn, and then reads like {@link ChainedStore.readAfter}. Returns undefined if no seat is free. It does not retry. */
  enter(after: Link, last: string, prefix: string, limits: QueueLimits): Promise<(Successors & Admission) | undefined>;
  /** Ends the turn, or the wait for it. */
  leave(): void;
}

/** Each call sees one state of the store, and `listed` has the keys of `prefix` in that state. */
export interface ChainedStore extends SharedStorage {
  /** Identifies the primary server of the latest listing. A failover or a restart changes it for good. */
  readonly server: string;
  readonly queue: WriterQueue | undefined;
  /** `after` cannot be deleted before the key is created. Returns the listing, or undefined if it has created nothing. */
  createIf(key: string, value: Uint8Array, condition: Condition, prefix: string): Promise<string[] | undefined>;
  /** Does nothing if the condition fails. */
  batchIf(operations: readonly StorageOperation[], condition: Condition): Promise<void>;
  /** The values of the keys after `after` and up to `last` that have its length. There are none unless `after` is stored. */
  readAfter(after: Link, last: string, prefix: string): Promise<Successors>;
  /** Ends the error `emptied` for this database, once the store exists again. It never creates the store. */
  acceptReplacement(): void;
}

/** By adapter: connects one database. An application's wrapper has no entry, because it may change the keys or the values. */
export const chainedStores = new WeakMap<object, () => Promise<ChainedStore | undefined>>();
