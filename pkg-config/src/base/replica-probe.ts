// Lets `snowglobe/kv` recognise a sync replica behind any client, also from another bundle.

/** A method of the request channels that may lead to a replica. */
export const REPLICA_PROBE = Symbol.for('snowglobe.replica');

/** Resolves for a replica, and rejects with a TypeError for another database. */
export type ReplicaProbe = () => Promise<unknown>;
