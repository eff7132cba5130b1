// The items against which a table's requests are executed.
import type { Snowglobe } from 'snowglobe';
import type { Identity, Item, ItemMaker } from './items.js';
import { DAY_SECONDS } from './load.js';
import { sum } from './numbers.js';
import type { Workload } from './workload.js';

const FILLED_ITEMS_MAX = 200_000;
const FILLED_BYTES_MAX = 256 * 2 ** 20;
/** What AWS adds to each stored item and index entry. */
const ITEM_OVERHEAD_BYTES = 100;
const BATCH = 25;
/** With a longer period, two items of a key rarely have the same remainder anyway. */
const PERIOD_MAX = 10_000;
/** The number of items whose sizes are averaged. */
const PROBES = 8;

/** Tracks the newest item of each key. */
export class Dataset {
  readonly newest = new Map<number, Identity>();
  /** The number of keys that had items at the start or were created since. */
  count: number;
  private readonly maker: ItemMaker;
  /** The number of initial items that are written, and of their keys. */
  private readonly filled: number;
  private readonly filledKeys: number;
  private n: number;

  constructor(private readonly workload: Workload) {
    this.maker = workload.maker;
    const { bytes, stored, storedKeys } = this.maker;
    this.filled = Math.min(stored, FILLED_ITEMS_MAX, Math.ceil(FILLED_BYTES_MAX / bytes));
    // If not all items fit, fewer keys are filled, so that a query still finds as many items.
    const depth = Math.min(stored / storedKeys, workload.limit);
    this.filledKeys = this.filled === stored ? storedKeys : Math.min(storedKeys, Math.ceil(this.filled / depth));
    this.n = stored - this.filled;
    this.count = storedKeys;
  }

  /**
   * The key that represents `key` when one write in `stride` is executed. One key in `stride` receives them all, so that it is written as
   * often as in the whole load. Key 0 is the hot key, and represents only itself.
   */
  representative(key: number, stride: number): number {
    const { storedKeys } = this.maker;
    const filled = key < storedKeys ? key % this.filledKeys : key;
    const first = key < storedKeys ? 1 : storedKeys;
    return filled === 0 ? 0 : filled - ((filled - first) % stride);
  }

  /** Creates `stride` keys, and returns their representative. */
  createKeys(stride: number): number {
    const key = this.representative(this.count + stride - 1, stride);
    this.count = key + stride;
    return key;
  }

  /** Skips sequence numbers until the next one follows that of a key's newest item by `gap`, as far as `{n%4}` and the like can tell. */
  skipTo(key: number, gap: number): void {
    const { period } = this.maker;
    const previous = this.newest.get(key);
    if (previous !== undefined && period <= PERIOD_MAX) this.n += (((previous.n + gap - this.n) % period) + period) % period;
  }

  /** A new item, which becomes the newest of its key. */
  next(key: number, ms: number): Identity {
    const identity = { key, n: this.n, ms };
    this.n += 1;
    this.newest.set(key, identity);
    return identity;
  }

  /** Writes the initial items, with times spread over the previous day. */
  async fill(db: Snowglobe): Promise<void> {
    const { maker, filled } = this;
    const names = [...maker.key.partition, ...maker.key.sort];
    for (let first = 0; first < filled; first += BATCH) {
      // A batch may have each key once.
      const batch = new Map<string, { PutRequest: { Item: Item } }>();
      for (let at = first; at < Math.min(filled, first + BATCH); at += 1) {
        const identity = this.next(at % this.filledKeys, (at / filled - 1) * DAY_SECONDS * 1_000);
        batch.set(maker.text(names, identity), { PutRequest: { Item: maker.item(identity) } });
      }
      await db.batchWriteItem({ RequestItems: { [this.workload.table.TableName]: [...batch.values()] } });
    }
  }
}

/** The billed bytes of one item in each place, by the item's size in the plan. Size 0 is an item that an update created. */
export type ItemSizes = ReadonlyMap<number, readonly number[]>;

/** Measures items in the table, which must be empty, and leaves it empty. */
export async function measureSizes(db: Snowglobe, workload: Workload): Promise<ItemSizes> {
  const { maker, places, table } = workload;
  const { TableName } = table;
  const puts = workload.schedulesOf('put').map(({ line }) => line.bytes ?? maker.bytes);
  const billed = (items = 0, bytes = 0): number => bytes + items * ITEM_OVERHEAD_BYTES;
  const sizes = new Map<number, number[]>();
  for (const bytes of new Set([0, maker.bytes, ...puts])) {
    const averages = places.map(() => 0);
    for (let probe = 0; probe < PROBES; probe += 1) {
      const key = Math.floor(((probe + 0.5) / PROBES) * maker.keys);
      const item = maker.item({ key, n: maker.stored + key, ms: 0 }, bytes);
      await db.putItem({ TableName, Item: bytes === 0 ? maker.keyOf(item) : item });
      const { Table } = await db.describeTable({ TableName });
      const { LocalSecondaryIndexes: local = [], GlobalSecondaryIndexes: global = [] } = Table!;
      for (const [at, { index }] of places.entries()) {
        const indexes = index === undefined ? local : global.filter(({ IndexName }) => IndexName === index);
        const own = index === undefined ? billed(Table!.ItemCount, Table!.TableSizeBytes) : 0;
        averages[at]! += (own + sum(indexes.map((one) => billed(one.ItemCount, one.IndexSizeBytes)))) / PROBES;
      }
      await db.deleteItem({ TableName, Key: maker.keyOf(item) });
    }
    sizes.set(bytes, averages);
  }
  return sizes;
}
