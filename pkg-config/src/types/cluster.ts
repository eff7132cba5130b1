// What `db.cluster` tells of the cluster: its partitions and replicas, and the keys that are asked for most.

/** One of the three replicas of a partition. */
export interface ReplicaDescription {
  id: number;
  /** The availability zone it is in. */
  zone: string;
  /** What it does for the partition. `'log'`: it holds the log, but no rows. `'down'`: it was killed or paused. */
  role: 'leader' | 'follower' | 'log' | 'down';
  /** Whether it asks the others for their votes. */
  isCandidate: boolean;
  /** Three positions in the partition's log: what the replica has, what a majority has, and what reads see. */
  appended: number;
  committed: number;
  applied: number;
}

/** A partition of a table, or of a global or vector index. */
export interface PartitionDescription {
  id: number;
  table: string;
  /** The index, if it is a partition of an index. */
  index?: string;
  /** The first and the last hash of the partition keys that belong to it, in hexadecimal. */
  hashRange: [from: string, to: string];
  /** The id of the replica that leads. It is null while nobody does. */
  leader: number | null;
  /** The number of its present leadership, or of the last one. Each election has a greater one. */
  ballot: number;
  /** How many requests wait for a leader. */
  waiting: number;
  replicas: ReplicaDescription[];
}

/** The cluster at one moment. */
export interface ClusterDescription {
  /** The database's time, in milliseconds since 1970. */
  now: number;
  partitions: PartitionDescription[];
}

/** A key, and how often it was asked for or throttled. */
export interface Contributor {
  /** Attributes of the key by name, as the API shows values. */
  key: Record<string, { S: string } | { N: string } | { B: Uint8Array }>;
  /** How often it was counted. The number is never too low. */
  count: number;
  /** The part of `count` that may belong to other keys: 0 unless more keys were asked for than are kept. */
  excess: number;
}

/** The most frequent keys: at most 100 in each list, the most frequent first. Without a sort key, the lists of items are empty. */
export interface Contributors {
  accessedPartitions: Contributor[];
  accessedItems: Contributor[];
  throttledPartitions: Contributor[];
  throttledItems: Contributor[];
}
