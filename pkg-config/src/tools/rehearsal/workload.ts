// A table of a design, with its items and the lines of the load that access it.
import type { GlobalSecondaryIndex } from '../../base/types/api.js';
import { ItemMaker, type KeyNames, keyNames } from './items.js';
import { probabilityOf } from './keys.js';
import { accessOf, Schedule } from './load.js';
import { sum } from './numbers.js';
import type { Design, RequestKind, TablePlan } from './plan.js';

/** A table or a GSI: each has its own capacity, partitions and bill. An LSI counts towards its table. */
export interface Place {
  /** The table, or `table/index`. */
  readonly name: string;
  readonly index: string | undefined;
  readonly key: KeyNames;
  readonly settings: Pick<GlobalSecondaryIndex, 'ProvisionedThroughput' | 'OnDemandThroughput' | 'WarmThroughput'>;
}

export const DEFAULT_LIMIT = 10;

export class Workload {
  readonly maker: ItemMaker;
  /** The table, then its GSIs. */
  readonly places: readonly Place[];
  /** The lines that consume capacity. */
  readonly schedules: readonly Schedule[];
  /** The number of GetRecords calls. */
  readonly streamReads: number;

  constructor(
    readonly table: TablePlan,
    { items, load }: Design,
    readonly hours: number,
  ) {
    const { TableName, KeySchema, GlobalSecondaryIndexes = [] } = table;
    this.maker = new ItemMaker(table, items[TableName]);
    this.places = [
      { name: TableName, index: undefined, key: keyNames(KeySchema), settings: table },
      ...GlobalSecondaryIndexes.map((settings) => {
        const index = settings.IndexName;
        return { name: `${TableName}/${index}`, index, key: keyNames(settings.KeySchema), settings };
      }),
    ];
    const all = load.filter((line) => line.table === TableName).map((line) => new Schedule(line, hours));
    this.schedules = all.filter(({ line }) => line.request !== 'streamRead');
    this.streamReads = totalOf(all) - totalOf(this.schedules);
  }

  schedulesOf(...requests: RequestKind[]): Schedule[] {
    return this.schedules.filter(({ line }) => requests.includes(line.request));
  }

  get writes(): Schedule[] {
    return this.schedules.filter(({ line }) => accessOf(line) === 'writes');
  }

  /** The average puts per second to one of the initial keys. */
  putRate(key: number): number {
    const puts = this.schedulesOf('put').filter((schedule) => !createsKeys(schedule));
    return sum(puts.map(({ average, line }) => average * probabilityOf(line.keys ?? 'uniform', this.maker.keys, key, key + 1)));
  }

  /** The most items that one request reads. */
  get limit(): number {
    return Math.max(1, ...this.schedulesOf('query', 'scan').map(({ line }) => line.limit ?? DEFAULT_LIMIT));
  }

  /** The key of the table or GSI that a query reads. An LSI has the table's partition key. */
  queriedKey(index: string | undefined): KeyNames {
    return (this.places.find((place) => place.index === index) ?? this.places[0]!).key;
  }
}

export function totalOf(schedules: readonly Schedule[]): number {
  return sum(schedules.map(({ total }) => total));
}

/** Whether each request of a line creates a key. */
export function createsKeys({ line }: Schedule): boolean {
  return line.request === 'put' && line.keys === 'latest';
}
