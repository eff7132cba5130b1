// The progress of a subscription by the times of its records. After a rollback, its shards may be gone, and 0.4.0 reuses sequence numbers.
import type { ChangeRecord } from '../../base/types/streams.js';

export class TimeProgress {
  /** By shard: the time of the last record that was delivered. */
  readonly #deliveredUntil = new Map<string, number>();
  /** After a rollback: the shards that have reached that time again. */
  #caughtUp: Set<string> | undefined;
  readonly #startMs: number;

  /** The times of records are whole seconds. */
  constructor(dateMs: number) {
    this.#startMs = dateMs - (dateMs % 1_000);
  }

  /** To be called before all shards are read again from their oldest records. */
  rewind(): void {
    this.#caughtUp = new Set();
  }

  /** Whether to deliver the next record of a shard. Those of the last second that was delivered are repeated. */
  isNew(shard: string, record: ChangeRecord, isReadFromOldest: boolean): boolean {
    const ms = record.dynamodb?.ApproximateCreationDateTime?.getTime() ?? 0;
    const from = this.#deliveredUntil.get(shard) ?? (isReadFromOldest ? 0 : this.#startMs);
    if (this.#caughtUp?.has(shard) === false && ms < from) return false;
    this.#caughtUp?.add(shard);
    return true;
  }

  /** To be called after a delivery. A rollback discards the records that are only read. */
  advance(shard: string, ms: number): void {
    this.#deliveredUntil.set(shard, ms);
  }
}
