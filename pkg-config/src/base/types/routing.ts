// How the keys of a spread database map to its shards.

/** The first hash of a shard, which never changes, and the shard's number. */
export type Route = readonly [from: string, shard: number];

export interface KeyedIndex {
  readonly name: string;
  /** The attributes of the partition key. */
  readonly partition: readonly string[];
}

export interface KeyedTable extends KeyedIndex {
  /** GSIs and vector indexes. Any other index is partitioned like its table. */
  readonly indexes: readonly KeyedIndex[];
}

/** The routes and partition keys of one shard: the result of `engine.shardRouting()`. */
export interface Routing {
  readonly database: string;
  /** The version of `tables`. */
  readonly catalog: number;
  /** The shard's own number, and its last hash. */
  readonly number: number;
  readonly to: string;
  readonly routes: readonly Route[];
  readonly tables: readonly KeyedTable[];
}
