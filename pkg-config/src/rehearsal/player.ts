// Plays the load of one design on a database of its own, second by second of a virtual clock.
//
// Where the load is too large, every n-th second is played, one after another and at its full rate: so limits by the second are met as in the
// whole load. What a table saves up and what a month stores is put in proportion.
import { Snowglobe } from 'snowglobe';
import { breather } from '../base/host-timers.js';
import type { ProvisionedThroughput, ProvisionedThroughputDescription, UpdateTableInput } from '../types/api.js';
import { type Identity, type Item, ItemMaker, keyNames, textOf } from './items.js';
import { type Choice, choiceOf, drawFrom } from './keys.js';
import { Arrivals } from './load.js';
import type { Design, LoadLine, TablePlan } from './plan.js';
import { type Access, type BusyKey, PlaceTally, type Refusals, RefusalTally } from './tally.js';

/** A partition split. */
export interface SplitNote {
  place: string;
  /** When it happened, in hours since the start. */
  hour: number;
  /** `reads` or `writes` for a hot partition, `size` for a large one, `warmThroughput` if that was raised. */
  reason: string;
}

/** What was counted for a table or an index, in what was played. */
export interface PlayedPlace {
  readonly place: string;
  readonly reads: readonly number[];
  readonly writes: readonly number[];
  /** The capacity that was set, on average in each hour; undefined on demand. */
  readonly provisioned: { readonly reads: number[]; readonly writes: number[] } | undefined;
  /** What is stored when the load ends, of the whole load. */
  readonly bytes: number;
}

/** What was counted while a design was played. */
export interface Played {
  /** How many seconds of each hour were played. */
  readonly seconds: readonly number[];
  readonly requests: readonly number[];
  readonly refused: readonly number[];
  readonly refusals: readonly Refusals[];
  readonly places: readonly PlayedPlace[];
  readonly keys: readonly BusyKey[];
  readonly splits: readonly SplitNote[];
}

/** How a load is played. */
export interface Pace {
  readonly hours: number;
  readonly seed: number;
  /** Of so many seconds, one is played. */
  readonly every: number;
  /** Is told of each request, some at a time. */
  readonly onPlayed: (requests: number) => void;
}

/** A table is filled with no more than that. */
const FILLED_ITEMS_MAX = 200_000;
const FILLED_BYTES_MAX = 256 * 2 ** 20;
/** What AWS adds to each stored item. */
const ITEM_OVERHEAD_BYTES = 100;
const BATCH = 25;
const DAY_MS = 86_400_000;
const DEFAULT_LIMIT = 10;

/** The items of a table: who they are, and which key has which. */
class Shelf {
  readonly maker: ItemMaker;
  /** How many items the table is filled with. */
  readonly filled: number;
  /** The newest item of each key. */
  readonly newest: Identity[] = [];
  /** How many keys there are by now. */
  count: number;
  private n: number;

  constructor(table: TablePlan, items: Design['items']) {
    this.maker = new ItemMaker(table, items[table.TableName]);
    const { bytes, stored } = this.maker;
    this.filled = Math.min(stored, FILLED_ITEMS_MAX, Math.ceil(FILLED_BYTES_MAX / bytes));
    this.n = stored - this.filled;
    // A key that is read has an item.
    this.count = Math.min(this.maker.keys, this.filled || this.maker.keys);
  }

  /** An item that is still to be written. */
  next(key: number, ms: number): Identity {
    const n = this.n;
    this.n += 1;
    return { key, n, ms };
  }

  /** Others may ask for the item from now on. */
  keep(item: Identity): void {
    this.newest[item.key] = item;
    this.count = Math.max(this.count, item.key + 1);
  }

  /** The items that are there when the day begins, written evenly over the day before. */
  *beginning(): Generator<Item> {
    for (let at = 0; at < this.filled; at += 1) {
      const item = this.next(at % this.count, (at / this.filled - 1) * DAY_MS);
      this.keep(item);
      yield this.maker.item(item);
    }
  }
}

/** Opens a database with the tables of a design and the items that they begin with. */
async function openFilled({ tables }: Design, shelves: ReadonlyMap<string, Shelf>, seed: number): Promise<Snowglobe> {
  // Filling a table is not part of its load.
  const source = await Snowglobe.open({ storage: 'memory', clock: 'virtual', seed });
  try {
    for (const table of tables) {
      await source.createTable(table).catch((cause: Error) => {
        throw new Error(`The table ${table.TableName} cannot be created: ${cause.message}`, { cause });
      });
      let batch = new Map<string, { PutRequest: { Item: Item } }>();
      const write = async (): Promise<void> => {
        if (batch.size > 0) await source.batchWriteItem({ RequestItems: { [table.TableName]: [...batch.values()] } });
        batch = new Map();
      };
      const { partition, sort } = keyNames(table.KeySchema);
      for (const item of shelves.get(table.TableName)!.beginning()) {
        // A batch may have each key once.
        batch.set(JSON.stringify([textOf(item[partition]), sort && textOf(item[sort])]), { PutRequest: { Item: item } });
        if (batch.size === BATCH) await write();
      }
      await write();
    }
    return await Snowglobe.restore(await source.snapshot(), { clock: 'virtual', seed, cluster: { throttling: true } });
  } finally {
    await source.close();
  }
}

/** A kind of requests that is being played. */
interface Line {
  readonly plan: LoadLine;
  readonly shelf: Shelf;
  readonly choose: Choice;
  /** What the latest one has consumed, by place: a refused one would have done the same. */
  usual: ReadonlyMap<PlaceTally, number>;
}

export async function playDesign(design: Design, pace: Pace): Promise<Played> {
  const shelves = new Map(design.tables.map((table) => [table.TableName, new Shelf(table, design.items)]));
  const db = await openFilled(design, shelves, pace.seed);
  try {
    return await new Player(db, design, shelves, pace).play();
  } finally {
    await db.close();
  }
}

function keyOf({ key: { partition, sort } }: ItemMaker, item: Item): Item {
  return sort === undefined ? { [partition]: item[partition]! } : { [partition]: item[partition]!, [sort]: item[sort]! };
}

/**
 * A table saves what it did not use in 300 seconds. If every n-th second is played, it must save an n-th of that. A moment with an n-th of its
 * capacity takes away what is too much: these are the updates that lead there and back.
 */
function poursOf(tables: readonly TablePlan[], every: number): UpdateTableInput[] {
  const part = (units = 1): number => Math.max(1, Math.floor(units / every));
  const less = (full: ProvisionedThroughput): ProvisionedThroughput => ({
    ReadCapacityUnits: part(full.ReadCapacityUnits),
    WriteCapacityUnits: part(full.WriteCapacityUnits),
  });
  // An update that changes nothing is refused.
  const isLess = ({ ReadCapacityUnits, WriteCapacityUnits }: ProvisionedThroughput): boolean =>
    part(ReadCapacityUnits) !== ReadCapacityUnits || part(WriteCapacityUnits) !== WriteCapacityUnits;
  const provisioned = tables.filter(({ BillingMode }) => BillingMode !== 'PAY_PER_REQUEST');
  return provisioned.flatMap(({ TableName, ProvisionedThroughput: own, GlobalSecondaryIndexes = [] }) => {
    const indexes = GlobalSecondaryIndexes.filter((index) => isLess(index.ProvisionedThroughput!));
    if (!isLess(own!) && indexes.length === 0) return [];
    return [less, (full: ProvisionedThroughput) => full].map((change) => ({
      TableName,
      ...(isLess(own!) && { ProvisionedThroughput: change(own!) }),
      ...(indexes.length > 0 && {
        GlobalSecondaryIndexUpdates: indexes.map((index) => ({
          Update: { IndexName: index.IndexName, ProvisionedThroughput: change(index.ProvisionedThroughput!) },
        })),
      }),
    }));
  });
}

class Player {
  private readonly places = new Map<string, PlaceTally>();
  private readonly refusals: RefusalTally;
  private readonly requests: number[];
  private readonly lines: readonly Line[];
  private readonly arrivals: Arrivals;
  private readonly splits: SplitNote[] = [];
  /** The capacity that moves by itself, by place. */
  private readonly capacity = new Map<string, { reads: number[]; writes: number[] }>();
  private readonly pours: readonly UpdateTableInput[];
  private hour = 0;

  constructor(
    private readonly db: Snowglobe,
    private readonly design: Design,
    private readonly shelves: ReadonlyMap<string, Shelf>,
    private readonly pace: Pace,
  ) {
    const { hours, seed } = pace;
    for (const { TableName, KeySchema, GlobalSecondaryIndexes = [] } of design.tables) {
      this.places.set(TableName, new PlaceTally(TableName, keyNames(KeySchema), hours));
      for (const index of GlobalSecondaryIndexes) {
        const place = `${TableName}/${index.IndexName}`;
        this.places.set(place, new PlaceTally(place, keyNames(index.KeySchema), hours));
      }
    }
    this.pours = poursOf(design.tables, pace.every);
    this.refusals = new RefusalTally(hours);
    this.requests = Array(hours).fill(0);
    const draw = drawFrom(seed);
    const played = design.load.filter(({ request }) => request !== 'streamRead');
    this.lines = played.map((plan) => {
      const shelf = shelves.get(plan.table)!;
      return { plan, shelf, choose: choiceOf(plan.keys ?? 'uniform', shelf.count, draw), usual: new Map() };
    });
    this.arrivals = new Arrivals(
      played.map(({ rate }) => rate),
      draw,
    );
  }

  async play(): Promise<Played> {
    const { db, pace, requests, places } = this;
    for (const options of this.design.autoscale) await db.autoscale(options);
    const before = await this.sizes();
    const start = db.cluster.describe().now;
    db.cluster.on('split', ({ at, table, index, reason = '' }) => {
      const hour = ((at - start) * pace.every) / 3_600_000;
      this.splits.push({ place: index === undefined ? table : `${table}/${index}`, hour, reason });
    });
    const breath = breather();
    const seconds: number[] = Array(pace.hours).fill(0);
    for (let second = 0; second < pace.hours * 3_600; second += pace.every) {
      const hour = Math.floor(second / 3_600);
      if (hour !== this.hour) {
        this.endHour(seconds[this.hour]!);
        this.hour = hour;
      }
      // A second stands for those around it.
      const coming = this.arrivals.at(second + (pace.every - 1) / 2);
      if (second % 60 === 0 && this.design.autoscale.length > 0) await this.noteCapacity(hour);
      for (const [at, line] of coming.entries()) await this.request(this.lines[line]!, (second + at / coming.length) * 1_000);
      seconds[hour]! += 1;
      requests[hour]! += coming.length;
      pace.onPlayed(coming.length);
      await this.pourOff();
      db.cluster.advance(1_000);
      // A request takes about as long as a kilobyte of other work.
      await breath((coming.length + 1) * 1024);
    }
    this.endHour(seconds[this.hour]!);
    const after = await this.sizes();
    const tallies = [...places.values()];
    return {
      seconds,
      requests,
      refused: this.refusals.hours,
      refusals: this.refusals.all,
      places: tallies.map(({ place, reads, writes }) => ({
        place,
        reads,
        writes,
        provisioned: this.provisioned(place),
        bytes: this.stored(place, before.get(place)!, after.get(place)!),
      })),
      keys: tallies.flatMap(({ busiest }) => busiest).sort((a, b) => b.share - a.share),
      splits: this.splits,
    };
  }

  private endHour(seconds: number): void {
    for (const place of this.places.values()) place.endHour(this.hour, seconds);
  }

  private async request(line: Line, ms: number): Promise<void> {
    const { plan, shelf, choose } = line;
    const isPut = plan.request === 'put';
    const key = isPut && plan.keys === 'latest' ? shelf.count : choose(shelf.count);
    const identity = isPut ? shelf.next(key, ms) : (shelf.newest[key] ?? { key, n: 0, ms });
    const item = isPut ? shelf.maker.item(identity, plan.bytes) : shelf.maker.attributes(identity);
    const access = plan.request === 'get' || plan.request === 'query' || plan.request === 'scan' ? 'reads' : 'writes';
    try {
      const { ConsumedCapacity } = await this.send(plan, shelf, item);
      if (isPut) shelf.keep(identity);
      this.consumed(line, item, access, ConsumedCapacity);
    } catch (error) {
      this.refused(line, item, access, error as Failure);
    }
  }

  private send(plan: LoadLine, { maker }: Shelf, item: Item): Promise<{ ConsumedCapacity?: Capacity | undefined }> {
    const { db } = this;
    const { table: TableName, consistent: ConsistentRead = false } = plan;
    const ReturnConsumedCapacity = 'INDEXES';
    switch (plan.request) {
      case 'put':
        return db.putItem({ TableName, ReturnConsumedCapacity, Item: item });
      case 'get':
        return db.getItem({ TableName, ReturnConsumedCapacity, Key: keyOf(maker, item), ConsistentRead });
      case 'delete':
        return db.deleteItem({ TableName, ReturnConsumedCapacity, Key: keyOf(maker, item) });
      case 'update':
        return db.updateItem({
          TableName,
          ReturnConsumedCapacity,
          Key: keyOf(maker, item),
          UpdateExpression: 'ADD updates :one',
          ExpressionAttributeValues: { ':one': { N: '1' } },
        });
      default:
        return this.sendPage(plan, maker, item);
    }
  }

  private sendPage(plan: LoadLine, maker: ItemMaker, item: Item): Promise<{ ConsumedCapacity?: Capacity | undefined }> {
    const { table: TableName, index, limit: Limit = DEFAULT_LIMIT, consistent: ConsistentRead = false } = plan;
    const place = index === undefined ? {} : { IndexName: index };
    const page = { TableName, ...place, Limit, ConsistentRead, ReturnConsumedCapacity: 'INDEXES' } as const;
    if (plan.request === 'scan') return this.db.scan(page);
    const name = index === undefined ? maker.key.partition : this.partitionOf(TableName, index);
    return this.db.query({
      ...page,
      KeyConditionExpression: '#key = :key',
      ExpressionAttributeNames: { '#key': name },
      ExpressionAttributeValues: { ':key': item[name]! },
      ScanIndexForward: false,
    });
  }

  private partitionOf(table: string, index: string): string {
    const own = this.places.get(`${table}/${index}`);
    return (own ?? this.places.get(table)!).key.partition;
  }

  private consumed(line: Line, item: Item, access: Access, capacity: Capacity = {}): void {
    const { table } = line.plan;
    const usual = new Map<PlaceTally, number>();
    const count = (place: PlaceTally, units: number): void => {
      if (units === 0) return;
      place.consume(access, units, this.hour);
      if (line.plan.request !== 'scan') place.ask(access, units, textOf(item[place.key.partition]));
      usual.set(place, units);
    };
    // A local index is billed with its table.
    let own = capacity.Table?.CapacityUnits ?? 0;
    for (const name in capacity.LocalSecondaryIndexes) own += capacity.LocalSecondaryIndexes[name]!.CapacityUnits ?? 0;
    count(this.places.get(table)!, own);
    for (const name in capacity.GlobalSecondaryIndexes) {
      count(this.places.get(`${table}/${name}`)!, capacity.GlobalSecondaryIndexes[name]!.CapacityUnits ?? 0);
    }
    line.usual = usual;
  }

  private refused(line: Line, item: Item, access: Access, error: Failure): void {
    const reasons = error.ThrottlingReasons ?? error.throttlingReasons;
    if (reasons === undefined) throw error;
    this.refusals.hours[this.hour]! += 1;
    for (const { reason = '', resource = '' } of reasons) {
      const [, table = '', index] = /:table\/([^/]+)(?:\/index\/(.+))?$/.exec(resource) ?? [];
      this.refusals.count(index === undefined ? table : `${table}/${index}`, reason, this.hour);
    }
    for (const [place, units] of line.usual) place.ask(access, units, textOf(item[place.key.partition]));
  }

  /** Notes for a minute what capacity each table and index has. */
  private async noteCapacity(hour: number): Promise<void> {
    for (const { TableName } of this.design.tables) {
      const { Table } = await this.db.describeTable({ TableName });
      const note = (place: string, units: ProvisionedThroughputDescription = {}): void => {
        const capacity = this.capacity.get(place) ?? { reads: this.requests.map(() => 0), writes: this.requests.map(() => 0) };
        capacity.reads[hour]! += (units.ReadCapacityUnits ?? 0) / 60;
        capacity.writes[hour]! += (units.WriteCapacityUnits ?? 0) / 60;
        this.capacity.set(place, capacity);
      };
      note(TableName, Table!.ProvisionedThroughput);
      for (const index of Table!.GlobalSecondaryIndexes ?? [])
        note(`${TableName}/${index.IndexName}`, index.ProvisionedThroughput);
    }
  }

  private provisioned(place: string): PlayedPlace['provisioned'] {
    const [name, index] = place.split('/');
    const table = this.design.tables.find(({ TableName }) => TableName === name)!;
    if (table.BillingMode === 'PAY_PER_REQUEST') return undefined;
    const noted = this.capacity.get(place);
    if (noted !== undefined) return noted;
    const owner = index === undefined ? table : table.GlobalSecondaryIndexes?.find(({ IndexName }) => IndexName === index);
    const { ReadCapacityUnits = 0, WriteCapacityUnits = 0 } = owner?.ProvisionedThroughput ?? {};
    return { reads: this.requests.map(() => ReadCapacityUnits), writes: this.requests.map(() => WriteCapacityUnits) };
  }

  /** See {@link poursOf}. */
  private async pourOff(): Promise<void> {
    for (const pour of this.pours) await this.db.updateTable(pour);
  }

  /** What each table and index stores, with what AWS adds to each item. */
  private async sizes(): Promise<Map<string, number>> {
    const sizes = new Map<string, number>();
    const size = (items = 0, bytes = 0): number => bytes + items * ITEM_OVERHEAD_BYTES;
    for (const { TableName } of this.design.tables) {
      const { Table } = await this.db.describeTable({ TableName });
      const { LocalSecondaryIndexes: local = [], GlobalSecondaryIndexes: global = [] } = Table!;
      const own = size(Table!.ItemCount, Table!.TableSizeBytes);
      sizes.set(
        TableName,
        local.reduce((sum, { ItemCount, IndexSizeBytes }) => sum + size(ItemCount, IndexSizeBytes), own),
      );
      for (const { IndexName, ItemCount, IndexSizeBytes } of global) {
        sizes.set(`${TableName}/${IndexName}`, size(ItemCount, IndexSizeBytes));
      }
    }
    return sizes;
  }

  /** What a place would store after the whole load, if the table had all its items from the start. */
  private stored(place: string, before: number, after: number): number {
    const { filled, maker } = this.shelves.get(place.split('/')[0]!)!;
    return (filled === 0 ? 0 : (before * maker.stored) / filled) + (after - before) * this.pace.every;
  }
}

type Units = { CapacityUnits?: number | undefined };

interface Capacity {
  readonly Table?: Units | undefined;
  readonly LocalSecondaryIndexes?: Record<string, Units> | undefined;
  readonly GlobalSecondaryIndexes?: Record<string, Units> | undefined;
}

interface Failure extends Error {
  readonly ThrottlingReasons?: readonly { reason?: string; resource?: string }[];
  readonly throttlingReasons?: readonly { reason?: string; resource?: string }[];
}
