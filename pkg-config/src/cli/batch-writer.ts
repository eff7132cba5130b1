// Writes items into a table, many at once.
import type { Item } from '../formats/item.js';
import { backOff, type Document, type Region, ServiceError } from './client.js';

/** What BatchWriteItem takes. */
const BATCH_MAX = 25;
/** Requests that are under way together. */
const BATCHES_MAX = 8;

/** An item that the region refuses. */
export class RefusedItem extends Error {
  constructor(
    /** Its place among all items that were written. */
    readonly place: number,
    message: string,
  ) {
    super(message);
  }
}

export class BatchWriter {
  /** How many items have been handed over. */
  count = 0;
  private batch: Item[] = [];
  /** The keys of all items that are not written yet: of two items with one key, the later one is to stay. */
  private readonly pending = new Set<string>();
  private readonly underWay = new Set<Promise<void>>();
  private failure: unknown;

  constructor(
    private readonly region: Region,
    private readonly table: string,
    private readonly keys: readonly string[],
  ) {}

  /** @throws RefusedItem, also for an item that was handed over before */
  async write(items: readonly Item[]): Promise<void> {
    for (const item of items) {
      const key = this.keyOf(item);
      if (this.pending.has(key)) await this.flush();
      this.pending.add(key);
      this.batch.push(item);
      this.count += 1;
      if (this.batch.length === BATCH_MAX) this.send();
      while (this.underWay.size >= BATCHES_MAX) await Promise.race(this.underWay);
      if (this.failure !== undefined) throw this.failure;
    }
  }

  /** Resolves when all items are written. @throws RefusedItem */
  async flush(): Promise<void> {
    this.send();
    await Promise.all(this.underWay);
    if (this.failure !== undefined) throw this.failure;
  }

  private keyOf(item: Item): string {
    return JSON.stringify(this.keys.map((name) => item[name]));
  }

  private send(): void {
    if (this.batch.length === 0) return;
    const batch = this.batch;
    const first = this.count - batch.length;
    this.batch = [];
    const sent = this.put(batch, first)
      .catch((error: unknown) => {
        this.failure ??= error;
      })
      .finally(() => {
        this.underWay.delete(sent);
        for (const item of batch) this.pending.delete(this.keyOf(item));
      });
    this.underWay.add(sent);
  }

  private async put(batch: readonly Item[], first: number): Promise<void> {
    let requests: unknown = { [this.table]: batch.map((Item) => ({ PutRequest: { Item } })) };
    try {
      for (let attempt = 1; ; attempt += 1) {
        const { UnprocessedItems } = await this.region.call('BatchWriteItem', { RequestItems: requests });
        if (Object.keys((UnprocessedItems as Document | undefined) ?? {}).length === 0) return;
        requests = UnprocessedItems;
        await backOff(attempt);
      }
    } catch (error) {
      // Items that are long as JSON can be too much for one request.
      const isTooLong = error instanceof ServiceError && error.status === 413;
      if (!isTooLong && !(error instanceof ServiceError && error.name === 'ValidationException')) throw error;
      await this.putSingly(batch, first);
    }
  }

  /** One wrong item has the whole batch refused. One by one, it shows which it is. */
  private async putSingly(batch: readonly Item[], first: number): Promise<void> {
    for (const [at, Item] of batch.entries()) {
      try {
        await this.region.call('PutItem', { TableName: this.table, Item });
      } catch (error) {
        if (error instanceof ServiceError && error.name === 'ValidationException')
          throw new RefusedItem(first + at, error.message);
        throw error;
      }
    }
  }
}
