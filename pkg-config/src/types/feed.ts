// A stream, as the engine describes it to readers in the package.

/** One shard. */
export interface FeedShard {
  readonly id: string;
  readonly parent?: string;
  /** An iterator of the oldest record; it does not expire. */
  readonly oldest: string;
  /** One behind the newest record; absent once the shard has ended. */
  readonly newest?: string;
}

/** One stream of a table's changes. */
export interface Feed {
  readonly table: string;
  readonly arn: string;
  /** The Kinesis data stream it goes to, if it goes to one. */
  readonly kinesis?: string;
  /** Whether Kinesis is told times to the microsecond. */
  readonly isMicrosecond: boolean;
  /** Whether changes are recorded still. */
  readonly isRecording: boolean;
  /** Whether changes have been committed that are not recorded yet. */
  readonly isBehind: boolean;
  /** Parents before their children. */
  readonly shards: readonly FeedShard[];
}

/** Where an iterator has its record number: see `src/request/plan/iterator.rs`. */
const POSITION_OFFSET = 16;

/** The number of the next record that an iterator reads. */
export function positionOf(iterator: string): bigint {
  const record = Uint8Array.from(atob(iterator.slice(iterator.lastIndexOf('|') + 1)), (byte) => byte.charCodeAt(0));
  return new DataView(record.buffer).getBigUint64(POSITION_OFFSET, true);
}
