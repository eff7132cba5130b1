// Writes items to a table with concurrent BatchWriteItem requests.
import type { Item } from '../../base/formats/item.js';
import { backOff, type Client, type Document, ServiceError } from './client.js';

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

/** An item failed DynamoDB's validation. */
export class InvalidItemError<Entry> extends Error {
  constructor(
    readonly entry: Entry,
    message: string,
  ) {
    super(message);
  }
}

/** Receives the outcome of consecutive entries. Requests may complete out of order. */
export interface WriteObserver<Entry> {
  written(entries: readonly Entry[]): void;
  /** A request failed in a way that does not show whether these items were written. */
  unconfirmed(entries: readonly Entry[]): void;
}

/** Items with the same key are written in order only if `flush` separates them. After a failure, no further batch is sent. */
export class BatchWriter<Entry extends { readonly item: Item }> {
  private batch: Entry[] = [];
  private readonly inFlight = new Set<Promise<void>>();
  private readonly failures: { position: number; error: unknown }[] = [];
  private batches = 0;
  private characters = 0;

  constructor(
    private readonly client: Client,
    private readonly table: string,
    private readonly observer?: WriteObserver<Entry>,
  ) {}

  /** @throws InvalidItemError, also for an item of an earlier call */
  async write(entries: readonly Entry[]): Promise<void> {
    for (const entry of entries) {
      this.characters += scalarLength(entry.item);
      if (this.batch.push(entry) < BATCH_MAX && this.characters < BATCH_CHARACTERS) continue;
      this.send();
      while (this.inFlight.size >= this.client.concurrency) await Promise.race(this.inFlight);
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
    const sent: Promise<void> = this.put(batch)
      .catch((error: unknown) => void this.failures.push({ position, error }))
      .then(() => void this.inFlight.delete(sent));
    this.inFlight.add(sent);
  }

  private async put(batch: readonly Entry[]): Promise<void> {
    let RequestItems: Document = { [this.table]: batch.map(({ item }) => ({ PutRequest: { Item: item } })) };
    for (let attempt = 1; ; attempt += 1) {
      try {
        RequestItems = ((await this.client.call('BatchWriteItem', { RequestItems }))['UnprocessedItems'] ?? {}) as Document;
      } catch (error) {
        if (isInvalidRequest(error)) return this.putIndividually(batch);
        if (attempt > 1 || !isRejection(error)) this.observer?.unconfirmed(batch);
        throw error;
      }
      if (Object.keys(RequestItems).length === 0) return this.observer?.written(batch);
      await backOff(attempt);
    }
  }

  /** One invalid item fails the whole batch. Individual puts identify it. */
  private async putIndividually(batch: readonly Entry[]): Promise<void> {
    for (const entry of batch) {
      try {
        await this.client.call('PutItem', { TableName: this.table, Item: entry.item });
      } catch (error) {
        if (!isRejection(error)) this.observer?.unconfirmed([entry]);
        throw isInvalidRequest(error) ? new InvalidItemError(entry, error.message) : error;
      }
      this.observer?.written([entry]);
    }
  }
}

function isRejection(error: unknown): error is ServiceError {
  return error instanceof ServiceError && !error.isTransient;
}

/** Status 413: items can exceed the request size limit when they are large as JSON. */
function isInvalidRequest(error: unknown): error is ServiceError {
  return isRejection(error) && (error.status === 413 || /^(?:Validation|Serialization)Exception$/.test(error.name));
}
