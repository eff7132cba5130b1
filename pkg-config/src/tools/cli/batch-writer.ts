// Groups items into batches, and writes these concurrently.
import type { Item } from '../../base/formats/item.js';
import type { TableWriter, WriteEntry } from './table-writer.js';

/** The item limit of BatchWriteItem. */
const BATCH_MAX = 25;
/** A batch ends with the item that reaches this length, because 25 large entries of a key-value store would exceed a request. */
const BATCH_CHARACTERS = 4_000_000;

/** The length of an item's top-level strings and binary values, which is where a large entry has its value. */
function scalarLength(item: Item): number {
  let length = 0;
  for (const value of Object.values(item)) length += (Object(value).S ?? Object(value).B)?.length ?? 0;
  return length;
}

/** Items with the same key are written in order only if `flush` separates them. After a failure, no further batch is sent. */
export class BatchWriter<Entry extends WriteEntry> {
  private batch: Entry[] = [];
  private readonly inFlight = new Set<Promise<void>>();
  private readonly failures: { position: number; error: unknown }[] = [];
  private batches = 0;
  private characters = 0;

  constructor(private readonly target: TableWriter<Entry>) {}

  /** @throws the errors of `TableWriter`, also for an item of an earlier call */
  async write(entries: readonly Entry[]): Promise<void> {
    for (const entry of entries) {
      // A plain line is short, and its `item` would have to be converted.
      if (entry.plain === undefined) this.characters += scalarLength(entry.item);
      if (this.batch.push(entry) < BATCH_MAX && this.characters < BATCH_CHARACTERS) continue;
      this.send();
      while (this.inFlight.size >= this.target.client.concurrency) await Promise.race(this.inFlight);
      if (this.failures.length > 0) await this.flush();
    }
  }

  /** Resolves when all items are written. Rejects when no request is in flight any more, with the failure of the earliest batch. */
  async flush(): Promise<void> {
    this.send();
    await Promise.all(this.inFlight);
    const [first] = this.failures.sort((one, other) => one.position - other.position);
    if (first !== undefined) throw first.error;
  }

  private send(): void {
    const { batch, batches: position } = this;
    if (batch.length === 0 || this.failures.length > 0) return;
    this.batch = [];
    this.characters = 0;
    this.batches += 1;
    const sent: Promise<void> = this.target
      .put(batch)
      .catch((error: unknown) => void this.failures.push({ position, error }))
      .then(() => void this.inFlight.delete(sent));
    this.inFlight.add(sent);
  }
}
