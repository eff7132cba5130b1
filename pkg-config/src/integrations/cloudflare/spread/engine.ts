// The engine's interface for shards: see src/js/shard.rs.
import type { Engine } from '../../../database/engine/engine.js';
import type { Session } from '../../../database/engine/session.js';
import type { Route, Routing } from '../shard-map.js';

/** The operations whose requests and responses are not trees. */
export const ShardOperation = { Peer: 1000, Shards: 1001, Destroy: 1002, Verify: 1003 } as const;

export interface ShardMessage {
  readonly id: number;
  /** Undefined for a message that only waits for the storage. */
  readonly to: number | undefined;
  /** Whether it makes an empty object a shard. */
  readonly isBegin: boolean;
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

export interface ShardEngine extends Engine {
  /** The message must not be sent before all changes so far are stored. */
  takeMessage(): ShardMessage | undefined;
  /** `undefined` reports a failure. */
  deliverReply(id: number, bytes: Uint8Array | undefined): void;
  /** A message for the log. */
  takeWarning(): string | undefined;
  shardStatus(): ShardStatus;
  /** Undefined without `spread`. */
  shardHealth(): ShardHealth | undefined;
  /** Undefined before the first split. */
  shardIdentity(): ShardIdentity | undefined;
  /** Changes with {@link shardRouting}. It is 0 unless the shard is active. */
  routingVersion(): number;
  shardRouting(): Routing;
  /** Whether a GSI or a vector index exists here, and its backfill is complete. It also works without `spread`. */
  isIndexReadable(table: string, index: string): boolean;
  /** The shard that owns the first key of the request in the request area; undefined if it is this one, or the request is invalid. */
  locate(operation: number, length: number): number | undefined;
}

export const useShard = <Result>(session: Session, use: (engine: ShardEngine) => Result): Result =>
  session.use(use as (engine: Engine) => Result);

export const identityOf = (session: Session): ShardIdentity | undefined =>
  useShard(session, (engine) => engine.shardIdentity());
