// Writes items to a table with concurrent BatchWriteItem requests.
import type { Item } from '../formats/item.js';
import { backOff, type Client, type Document, ServiceError } from './client.js';

/** The item limit of BatchWriteItem. */
const BATCH_MAX = 25;
/** The maximum number of requests in flight. */
const BATCHES_MAX = 8;

/** An item failed DynamoDB's validation. */
export class InvalidItemError extends Error {
  constructor(
    /** The item's index among all items passed to the writer. */
    readonly index: number,
    message: string,
  ) {
    super(message);
  }
}

export class BatchWriter {
  /** The number of items passed to `write`. */
  count = 0;
  private batch: Item[] = [];
  /** The keys of the items not yet written. Of two items with the same key, the later one must win. */
  private readonly pending = new Set<string>();
  private readonly inFlight = new Set<Promise<void>>();
  private failure: unknown;

  constructor(
    private readonly client: Client,
    private readonly table: string,
    private readonly keys: readonly string[],
  ) {}

  /** @throws RefusedItem, also for an item of an earlier call */
  async write(items: readonly Item[]): Promise<void> {
    for (const item of items) {
      const key = this.keyOf(item);
      if (this.pending.has(key)) await this.flush();
      this.pending.add(key);
      this.batch.push(item);
      this.count += 1;
      if (this.batch.length === BATCH_MAX) this.send();
      while (this.inFlight.size >= BATCHES_MAX) await Promise.race(this.inFlight);
      if (this.failure !== undefined) throw this.failure;
    }
  }

  /** Resolves when all items are written. @throws RefusedItem */
  async flush(): Promise<void> {
    this.send();
    await Promise.all(this.inFlight);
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
        this.inFlight.delete(sent);
        for (const item of batch) this.pending.delete(this.keyOf(item));
      });
    this.inFlight.add(sent);
  }

  private async put(batch: readonly Item[], first: number): Promise<void> {
    let requests: unknown = { [this.table]: batch.map((Item) => ({ PutRequest: { Item } })) };
    try {
      for (let attempt = 1; ; attempt += 1) {
        const { UnprocessedItems } = await this.client.call('BatchWriteItem', { RequestItems: requests });
        if (Object.keys((UnprocessedItems as Document | undefined) ?? {}).length === 0) return;
        requests = UnprocessedItems;
        await backOff(attempt);
      }
    } catch (error) {
      // A batch can exceed the request size limit when its items are large as JSON.
      const isTooLarge = error instanceof ServiceError && error.status === 413;
      if (!isTooLarge && !(error instanceof ServiceError && error.name === 'ValidationException')) throw error;
      await this.putIndividually(batch, first);
    }
  }

  /** One invalid item fails the whole batch. Individual puts identify it. */
  private async putIndividually(batch: readonly Item[], first: number): Promise<void> {
    for (const [index, Item] of batch.entries()) {
      try {
        await this.client.call('PutItem', { TableName: this.table, Item });
      } catch (error) {
        if (error instanceof ServiceError && error.name === 'ValidationException')
          throw new InvalidItemError(first + index, error.message);
        throw error;
      }
    }
  }
}
