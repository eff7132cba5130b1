// The result types of a shard's engine: see src/js/shard.rs.
import type { Route } from '../../base/types/routing.js';

export interface ShardMessage {
  readonly id: number;
  /** Undefined for a message that only waits for the storage. */
  readonly to: number | undefined;
  /** Whether it makes an empty object a shard. */
  readonly isBegin: boolean;
  /** Whether it ends a slice of background work, so that its reply may be delayed. */
  readonly endsSlice: boolean;
  readonly bytes: Uint8Array;
}

export interface ShardStatus {
  readonly hasCompletions: boolean;
  /** When it needs a tick; NaN for never. */
  readonly deadline: number;
  /** Whether work is outstanding that must resume after a crash. */
  readonly isBusy: boolean;
  /** Whether the object's storage is to be deleted. */
  readonly isErased: boolean;
}

export interface ShardIdentity {
  readonly database: string;
  readonly number: number;
  /** The id of the root's object. */
  readonly root: string;
  /** The shard that this one was split from; null in the root. */
  readonly parent: number | null;
  readonly isActive: boolean;
}

/** See src/shard/health.rs. */
export interface ShardHealth {
  readonly routes: readonly Route[];
  readonly split: 'preparing' | 'copying' | 'activating' | 'cleaning' | null;
  readonly splitSince: number | null;
  readonly lockSince: number | null;
  readonly indexChangeSince: number | null;
  readonly isDestroying: boolean;
  readonly rollback: string | null;
  readonly conflict: string | null;
}
