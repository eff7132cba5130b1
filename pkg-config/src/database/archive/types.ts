// The terms that writers and readers of an archive share. See docs/internals/archive.md.

/** One life of a database, from its creation to its deletion or loss. */
export interface ArchiveId {
  /** The id of the root object, or the database's name. */
  readonly source: string;
  readonly incarnation: string;
}

export interface ShardId extends ArchiveId {
  readonly shard: number;
}

/** The effect of a commit batch on cuts, as src/archive derives it. That of a base describes its whole state. */
export interface Change {
  /** In epoch milliseconds. */
  readonly time: number;
  /** A step of the clock since the previous batch, which only the uploader knows. */
  readonly reading?: ClockReading | undefined;
  readonly hasRows?: boolean;
  /** Whether it changes a table's definition or the shard's range. */
  readonly hasCatalog?: boolean;
  /** Whether it may change an item or the schema, as opposed to bookkeeping. */
  readonly hasData?: boolean;
  /** Present if a restore into this database begins or ends. */
  readonly isRestoring?: boolean;
  readonly revision?: number;
  /** By shard, the revision that a cut with this batch must include. */
  readonly needs?: Readonly<Record<number, number>>;
  /** The locks and commit decisions that it stores (true) or removes (false). */
  readonly pending?: Readonly<Record<string, boolean>>;
}

/** A commit batch, and the number of the log value that has it. */
export interface Progress {
  readonly log: number;
  readonly group: number;
}

export interface Position extends Progress {
  readonly shard: number;
}

/** A consistent state of all shards. It can be stored as JSON. */
export interface Cut {
  /** The time of its last commit. If a lagging shard has held others back, the time up to which it is complete. */
  readonly time: number;
  /** The root comes first. */
  readonly positions: readonly Position[];
}

/** Commits from `from` until before `to` were not archived. */
export interface Gap {
  readonly from: number;
  readonly to: number;
}

export interface RestorableWindow {
  readonly earliest: number;
  readonly latest: number;
  /** At most the last eight of each shard. */
  readonly gaps: readonly Gap[];
}

export const ROOT_SHARD = 0;

/** If two clocks differ by more than this, one of them has jumped. */
export const SKEW_MS = 60_000;

export const isAtOrBefore = (a: Progress, b: Progress): boolean => a.log < b.log || (a.log === b.log && a.group <= b.group);

/** The latest date before a backward step of the clock, and the earliest one after it. Both follow the batch `group`. */
export interface ClockReading {
  readonly group: number;
  readonly from: number;
  readonly to: number;
}
