// Stores the pages of long pulls in a table of the replica, which exists only while there are any. See docs/internals/sync.md.
import { randomId } from '../keys.js';
import { isOutOfSpace, syncError } from '../protocol.js';
import type { Download, Subscription } from './outbox.js';
import { type ReplicaStore, type Row, STEP_ROWS_MAX } from './store.js';

/** ListTables omits it: see src/request/plan/table/mod.rs. */
export const PAGES_TABLE = 'snowglobe.sync.pages';
/** In UTF-16 units, so that a part fits an item. */
const PART_LENGTH_MAX = 128 * 1024;
/** On average. No step exceeds the pages that were in memory. */
const STEP_BYTES = 384 * 1024;
const GARBAGE_PARTS_MAX = 8;

/** The pages of a partition that are neither stored nor visible yet. */
export interface Pulled {
  /** The subscription that they continue. */
  base: Subscription;
  cursor: Subscription['cursor'];
  /** Whether they replace the partition's items and its download. */
  isReset: boolean;
  /** By item id. */
  readonly rows: Map<string, Row>;
  /** The ids of the partitions that their transactions have also written. */
  readonly ties: Set<string>;
  /** The ids of the partitions whose logs have proved that they lack no transaction of these pages. A further page voids that. */
  untied?: readonly string[] | undefined;
  /** Whether the partition has further items to load. */
  isUnfinished?: boolean | undefined;
  /** Estimated from the lengths of their responses. */
  bytes: number;
}

/** The pages that remove a partition's items. */
export const emptied = (base: Subscription): Pulled => ({
  base,
  cursor: undefined,
  isReset: true,
  rows: new Map(),
  ties: new Set(),
  bytes: 0,
});

/** False if the partition was unsubscribed or reset after its pages were requested. */
export const continues = ({ base }: Pulled, subscription: Subscription | undefined): boolean =>
  subscription !== undefined && base.cursor === subscription.cursor && base.download === subscription.download;

const partKey = (id: string, number: number) => ({ download: { S: id }, part: { N: String(number) } });

function lostPage(): Error {
  const error = () => syncError('StorageError', 'A stored page of a pull is lost');
  return Object.assign(error(), { cause: Object.assign(error(), { reason: 'damaged' }) });
}

/** One commit of an installation. */
export interface Step {
  /** The JSON of its write requests, without brackets. */
  requests: string;
  /** Those of its parts. */
  readonly deletions: Row[];
}

export class Pages {
  constructor(private readonly store: ReplicaStore) {
    store.outbox.keyNames.set(PAGES_TABLE, ['download', 'part']);
  }

  /** Moves pages to the partition's download. */
  append(partition: string, pulled: Pulled): Promise<void> {
    return this.withSpace(() => this.#append(partition, pulled));
  }

  /** Retries a change that does not fit, if there are pages to free. */
  withSpace(change: () => Promise<void>): Promise<void> {
    return change().catch(async (error) =>
      isOutOfSpace(error) && (await this.collectGarbage()) ? change() : Promise.reject(error),
    );
  }

  async #append(partition: string, pulled: Pulled): Promise<void> {
    const { store } = this;
    const { outbox } = store;
    const { base, cursor, isReset } = pulled;
    const empty: Download = {
      id: randomId(),
      base: base.cursor,
      cursor,
      isReset,
      first: 0,
      end: 0,
      items: 0,
      bytes: 0,
      ...(!isReset && { ties: [] }),
    };
    const old = (isReset ? undefined : outbox.downloadOf(base)) ?? empty;
    const parts: Row[] = [];
    let { bytes } = old;
    for (let text of this.#stepsOf(pulled)) {
      bytes += text.length;
      while (text) {
        const length = PART_LENGTH_MAX - Number(/[\ud800-\udbff]/.test(text.charAt(PART_LENGTH_MAX - 1)));
        const key = partKey(old.id, old.end + parts.length);
        parts.push({
          table: PAGES_TABLE,
          key,
          item: { ...key, text: { S: text.slice(0, length) }, isLast: { BOOL: text.length <= length } },
        });
        text = text.slice(length);
      }
    }
    if (parts.length > 0) await this.#createTable();
    await store.commit(() => {
      const items = old.items + pulled.rows.size;
      const ties = old.ties && [...new Set([...old.ties, ...pulled.ties])];
      outbox.downloads.set(old.id, { ...old, cursor, end: old.end + parts.length, items, bytes, ties });
      outbox.update(partition, { download: old.id });
      pulled.rows.clear();
      Object.assign(pulled, { base: outbox.subscriptions.get(partition), isReset: false, bytes: 0 });
    }, parts);
  }

  /** The requests of each commit that will install the rows. */
  *#stepsOf({ rows, bytes }: Pulled): Generator<string> {
    const requests = [...rows.values()].map((row) => this.store.requestOf(row));
    const steps = Math.max(requests.length / STEP_ROWS_MAX, bytes / STEP_BYTES);
    const count = Math.ceil(requests.length / Math.ceil(steps));
    for (let at = 0; at < requests.length; at += count) yield JSON.stringify(requests.slice(at, at + count)).slice(1, -1);
  }

  async #createTable(): Promise<void> {
    const { db } = this.store;
    if (await db.describeTable({ TableName: PAGES_TABLE }).catch(ignoreMissing)) return;
    await db.createTable({
      TableName: PAGES_TABLE,
      BillingMode: 'PAY_PER_REQUEST',
      AttributeDefinitions: [
        { AttributeName: 'download', AttributeType: 'S' },
        { AttributeName: 'part', AttributeType: 'N' },
      ],
      KeySchema: [
        { AttributeName: 'download', KeyType: 'HASH' },
        { AttributeName: 'part', KeyType: 'RANGE' },
      ],
    });
  }

  /** The step of a download that starts at the part `first`. @throws StorageError if a part is lost, as it can be in a salvage */
  async stepAt(id: string, first: number): Promise<Step> {
    const step: Step = { requests: '', deletions: [] };
    for (;;) {
      const key = partKey(id, first + step.deletions.length);
      const found = await this.store.db
        .getItem({ TableName: PAGES_TABLE, Key: key, ConsistentRead: true })
        .catch(ignoreMissing);
      if (!found?.Item) throw lostPage();
      step.requests += found.Item.text!.S;
      step.deletions.push({ table: PAGES_TABLE, key, item: null });
      if (found.Item.isLast!.BOOL) return step;
    }
  }

  /** Deletes the table if no download needs it, which frees its space without a merge. Returns whether it is gone. */
  async dropIfUnused(): Promise<boolean> {
    const { db, outbox } = this.store;
    if (outbox.needsPages) return false;
    await db.deleteTable({ TableName: PAGES_TABLE }).catch(ignoreMissing);
    return true;
  }

  /** Frees the downloads that no subscription names, and the installed parts of the others. Returns whether there were any. */
  async collectGarbage(): Promise<boolean> {
    const { store } = this;
    const { downloads, activeDownloads } = store.outbox;
    const isDropped = downloads.size > activeDownloads.length && (await this.dropIfUnused());
    let hasFreed = false;
    for (const { id, first, end } of [...downloads.values()]) {
      const isActive = activeDownloads.some(([, active]) => active.id === id);
      try {
        if (!isDropped && (await this.#deleteParts(id, isActive ? first : end))) hasFreed = true;
      } catch (error) {
        // Damaged pages stay until the table is deleted.
        if (isDamage(error)) continue;
        throw error;
      }
      if (isActive) continue;
      await store.commit(() => downloads.delete(id));
      hasFreed = true;
    }
    return hasFreed;
  }

  /** Deletes the parts before `end`. Returns whether there were any. */
  async #deleteParts(id: string, end: number): Promise<boolean> {
    const { store } = this;
    let next = 0;
    while (next < end) {
      const found = await store.db
        .query({
          TableName: PAGES_TABLE,
          ConsistentRead: true,
          Limit: GARBAGE_PARTS_MAX,
          KeyConditionExpression: 'download = :id AND part BETWEEN :next AND :last',
          ProjectionExpression: 'part',
          ExpressionAttributeValues: { ':id': { S: id }, ':next': { N: `${next}` }, ':last': { N: `${end - 1}` } },
        })
        .catch(ignoreMissing);
      if (!found?.Count) break;
      const numbers = found.Items!.map(({ part }) => Number(part!.N));
      const rows = numbers.map((number) => ({ table: PAGES_TABLE, key: partKey(id, number), item: null }));
      await store.commit(() => {}, rows);
      next = numbers.at(-1)! + 1;
    }
    return next > 0;
  }
}

function ignoreMissing(error: Error): undefined {
  if (error.name !== 'ResourceNotFoundException') throw error;
}

export const isDamage = (error: unknown): boolean => Object(error).cause?.reason === 'damaged';
