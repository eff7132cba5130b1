// The engine's description of a stream, for the package's stream readers.

export interface FeedShard {
  readonly id: string;
  readonly parent?: string;
  /** An iterator at the oldest record. It does not expire. */
  readonly oldest: string;
  /** An iterator just past the newest record; absent once the shard is closed. */
  readonly newest?: string;
  /** The same for a closed shard. An owner of 0.4.0 omits it. */
  readonly end?: string;
}

/** A change stream of a table. */
export interface Feed {
  readonly table: string;
  readonly arn: string;
  /** The destination Kinesis data stream, if any. */
  readonly kinesis?: string;
  /** Whether Kinesis records have timestamps with microsecond precision. */
  readonly isMicrosecond: boolean;
  /** Whether the stream still records changes. */
  readonly isRecording: boolean;
  /** Whether some committed changes are not in the stream yet. */
  readonly isBehind: boolean;
  /** Parents precede their children. */
  readonly shards: readonly FeedShard[];
}

/** The byte offset of the record number in an iterator: see `src/request/plan/iterator.rs`. */
const POSITION_OFFSET = 16;

/** The number of the next record that an iterator reads. */
export function positionOf(iterator: string): bigint {
  const record = Uint8Array.from(atob(iterator.slice(iterator.lastIndexOf('|') + 1)), (byte) => byte.charCodeAt(0));
  return new DataView(record.buffer).getBigUint64(POSITION_OFFSET, true);
}

/** The distance between consecutive record numbers of a shard: see `RecordNumber` in `src/table/stream.rs`. */
const LANES = 100000n;

/** The sequence number that precedes an iterator's next record. */
export const sequenceNumberBefore = (iterator: string): string => `1${String(positionOf(iterator) - LANES).padStart(20, '0')}`;
