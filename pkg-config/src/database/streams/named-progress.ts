// Resumes a named subscription after a rollback. Its stored position may be lost by then, and another instance may have registered the
// name again at a later record.
import { type Feed, positionOf } from '../../base/types/feed.js';

/** An iterator for each shard. Other shards are read from their oldest records. */
type Iterators = ReadonlyMap<string, string>;

export class NamedProgress {
  /** Where it has first started. A closed shard is not simply skipped, because a rollback can reopen it. */
  readonly origin: ReadonlyMap<string, string | undefined>;
  /** How far this instance has come. */
  #handled = new Map<string, string>();
  /** The stored positions that it has found after a rollback. The records before them may be unhandled. */
  #untrusted: Iterators = new Map();

  /** `skipped` are the streams whose present records it does not read. */
  constructor(skipped: readonly Feed[]) {
    this.origin = new Map(skipped.flatMap(({ shards }) => shards.map(({ id, newest, end }) => [id, newest ?? end])));
  }

  advance(shard: string, iterator: string): void {
    this.#handled.set(shard, iterator);
  }

  /** Where to read: at the stored positions, or after a rollback at its own if they are earlier. */
  resume(stored: Iterators, restored: readonly Feed[] | undefined): Iterators {
    const start = new Map(stored);
    if (restored !== undefined) {
      this.#untrusted = stored;
      const ends = new Set(restored.flatMap(({ shards }) => shards.map(({ end }) => end)));
      for (const shard of stored.keys()) {
        const own = this.#handled.get(shard);
        if (own === undefined) start.delete(shard);
        else if (!ends.has(own) && this.isCatchingUp(shard, own)) start.set(shard, own);
      }
    }
    this.#handled = new Map(start);
    return start;
  }

  /** Whether it must deliver the next record, whatever position is stored. */
  isCatchingUp(shard: string, iterator: string): boolean {
    const stored = this.#untrusted.get(shard);
    return stored !== undefined && positionOf(iterator) < positionOf(stored);
  }
}
