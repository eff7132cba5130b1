// The types that `db.cluster` returns: partitions, replicas and the most frequently accessed keys.

/** One of the three replicas of a partition. */
export interface ReplicaDescription {
  id: number;
  /** Its availability zone. */
  zone: string;
  /** Its role in the partition. `'log'`: it holds the log but no rows. `'down'`: it was killed or paused. */
  role: 'leader' | 'follower' | 'log' | 'down';
  /** Whether it is standing for election. */
  isCandidate: boolean;
  /** The three log indexes: stored on this replica, stored on a quorum, and visible to reads. */
  appended: number;
  committed: number;
  applied: number;
}

/** A partition of a table, a global secondary index or a vector index. */
export interface PartitionDescription {
  id: number;
  table: string;
  /** The index name; absent for the base table. */
  index?: string;
  /** The first and last partition key hash that it covers, in hexadecimal. */
  hashRange: [from: string, to: string];
  /** The id of the leader, or null if there is none. */
  leader: number | null;
  /** The current or most recent leadership term. It increases with each election. */
  ballot: number;
  /** The number of requests waiting for a leader. */
  waiting: number;
  replicas: ReplicaDescription[];
}

/** A snapshot of the cluster's state. */
export interface ClusterDescription {
  /** Database time, in epoch milliseconds. */
  now: number;
  partitions: PartitionDescription[];
}

/** A key and how often it was accessed or throttled. */
export interface Contributor {
  /** The key attributes, in DynamoDB JSON. */
  key: Record<string, { S: string } | { N: string } | { B: Uint8Array }>;
  /** The count. It may overestimate, but never underestimates. */
  count: number;
  /** The most by which `count` may overestimate: 0 unless more keys were accessed than are tracked. */
  excess: number;
}

/** The most frequent keys, in descending order and at most 100 per list. The item lists are empty if there is no sort key. */
export interface Contributors {
  accessedPartitions: Contributor[];
  accessedItems: Contributor[];
  throttledPartitions: Contributor[];
  throttledItems: Contributor[];
}
