// Writes one batch of items. Unless it may replace them, it skips those that the table already has, and stops at one that differs.
import type { Item } from '../../base/formats/item.js';
import type { TableKeys } from '../../base/formats/reader.js';
import { differences, isKvItem, withNewVersion } from '../../kv/recognition.js';
import { backOff, type Client, type Document, ServiceError } from './client.js';
import { readStored } from './existing-items.js';

export interface WriteEntry {
  readonly item: Item;
  /** The same item for `putPlain`. */
  readonly plain?: object;
  /** Set if an earlier entry has the same key. */
  readonly earlier?: unknown;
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

/** The table has an item with this key and other content. */
export class ConflictError<Entry> extends Error {
  /** @param names the attributes that differ */
  constructor(
    readonly entry: Entry,
    readonly names: readonly string[],
  ) {
    super();
  }
}

/** Receives the outcome of consecutive entries. Requests may complete out of order. */
export interface WriteObserver<Entry> {
  /** The table has these items. `written` are those that it did not have before. */
  stored(entries: readonly Entry[], written: readonly Entry[]): void;
  /** A request failed in a way that does not show whether these items were written. */
  unconfirmed(entries: readonly Entry[]): void;
}

export interface WritePolicy {
  readonly replaces: boolean;
  /** Whether the table had no items at the start, so that reading before each write is pointless. */
  readonly wasEmpty: boolean;
  /** Whether the items of a key-value store get new versions. */
  readonly renewsVersions: boolean;
}

export class TableWriter<Entry extends WriteEntry> {
  constructor(
    readonly client: Client,
    private readonly table: TableKeys,
    private readonly policy: WritePolicy,
    private readonly observer?: WriteObserver<Entry>,
  ) {}

  /** Takes up to 25 entries with distinct keys. @throws InvalidItemError, ConflictError, after the entries before it are stored */
  async put(batch: readonly Entry[]): Promise<void> {
    const { replaces, wasEmpty } = this.policy;
    // An unchanged item of a key-value store keeps its version, so that the conditional writes of its readers succeed.
    const skipsEqual = !replaces || batch.some((entry) => !isNative(entry) && isKvItem(this.table, entry.item));
    const mayExist = !wasEmpty || batch.some(({ earlier }) => earlier !== undefined);
    const due = skipsEqual && mayExist ? await this.findDue(batch) : batch;
    // A batch cannot have conditions, so it is safe only if nobody else can write.
    const isDone =
      due !== undefined &&
      (due.length === 0 || (await (replaces || this.client.isExclusive ? this.putAll(due) : this.insertAll(due))));
    if (isDone) return this.observer?.stored(batch, due);
    // One item fails the whole request. Individual puts identify it.
    for (const entry of batch) {
      const isWritten = await this.putOne(entry);
      this.observer?.stored([entry], isWritten ? [entry] : []);
    }
  }

  /** The entries that the table does not have as they are. Undefined if one is invalid, or conflicts with the table. */
  private async findDue(batch: readonly Entry[]): Promise<Entry[] | undefined> {
    const { client, table } = this;
    try {
      const items = batch.map(({ item }) => item);
      const stored = await readStored(client, table, items);
      const differs = stored.map((old, index) => old !== undefined && differences(table, items[index]!, old).length > 0);
      if (!this.policy.replaces && differs.includes(true)) return undefined;
      return batch.filter((_, index) => stored[index] === undefined || differs[index]);
    } catch (error) {
      if (isInvalidRequest(error)) return undefined;
      throw error;
    }
  }

  private itemOf({ item }: Entry): Item {
    return this.policy.renewsVersions ? withNewVersion(this.table, item) : item;
  }

  private putRequest(entry: Entry): Document {
    const put = { TableName: this.table.name, Item: this.itemOf(entry) };
    if (this.policy.replaces) return put;
    return {
      ...put,
      ConditionExpression: 'attribute_not_exists(#key)',
      ExpressionAttributeNames: { '#key': this.table.keys[0] },
    };
  }

  /** Returns false if the request is invalid. */
  private async putAll(entries: readonly Entry[]): Promise<boolean> {
    let attempt = 1;
    try {
      if (this.arePlain(entries)) {
        const items = entries.map(({ plain }) => plain!);
        if (await this.client.putPlain!(this.table.name!, items)) return true;
        attempt += 1;
      }
      let RequestItems: Document = {
        [this.table.name!]: entries.map((entry) => ({ PutRequest: { Item: this.itemOf(entry) } })),
      };
      for (; ; attempt += 1) {
        RequestItems = ((await this.client.call('BatchWriteItem', { RequestItems }))['UnprocessedItems'] ?? {}) as Document;
        if (Object.keys(RequestItems).length === 0) return true;
        await backOff(attempt);
      }
    } catch (error) {
      if (isInvalidRequest(error)) return false;
      if (attempt > 1 || !isRejection(error)) this.observer?.unconfirmed(entries);
      throw error;
    }
  }

  private arePlain(entries: readonly Entry[]): boolean {
    return this.client.putPlain !== undefined && entries.every(isNative);
  }

  /** Returns false if the transaction is invalid or cancelled. */
  private async insertAll(entries: readonly Entry[]): Promise<boolean> {
    try {
      await this.client.call('TransactWriteItems', {
        TransactItems: entries.map((entry) => ({ Put: this.putRequest(entry) })),
      });
      return true;
    } catch (error) {
      if (!isRejection(error)) this.observer?.unconfirmed(entries);
      else if (error.name === 'TransactionCanceledException' || isInvalidRequest(error)) return false;
      throw error;
    }
  }

  /** Returns false if the table already has an equal item. */
  private async putOne(entry: Entry): Promise<boolean> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        await this.client.call('PutItem', this.putRequest(entry));
        return true;
      } catch (error) {
        if (!isRejection(error)) this.observer?.unconfirmed([entry]);
        if (isInvalidRequest(error)) throw new InvalidItemError(entry, error.message);
        if ((error as Error).name !== 'ConditionalCheckFailedException') throw error;
      }
      const [stored] = await readStored(this.client, this.table, [entry.item]);
      const names = stored && differences(this.table, entry.item, stored);
      if (names?.length === 0) return false;
      if (names !== undefined) throw new ConflictError(entry, names);
      // Another writer has deleted the item since the put.
      await backOff(attempt);
    }
  }
}

/** An item that may belong to a key-value store needs `itemOf`. */
function isNative({ plain }: WriteEntry): boolean {
  return plain !== undefined && !('val' in plain || 'doc' in plain);
}

function isRejection(error: unknown): error is ServiceError {
  return error instanceof ServiceError && !error.isTransient;
}

/** Status 413: items can exceed the request size limit when they are large as JSON. */
function isInvalidRequest(error: unknown): error is ServiceError {
  return isRejection(error) && (error.status === 413 || /^(?:Validation|Serialization)Exception$/.test(error.name));
}
