// The engine's interface for shards: see src/js/shard.rs.
import type { Session } from '../../../../database/engine/session.js';
import type { ShardIdentity } from '../../../../database/engine/shard.js';

/** The operations whose requests and responses are not trees. */
export const ShardOperation = { Peer: 1000, Shards: 1001, Destroy: 1002, Verify: 1003 } as const;

export const identityOf = (session: Session): ShardIdentity | undefined => session.use((engine) => engine.shardIdentity());
