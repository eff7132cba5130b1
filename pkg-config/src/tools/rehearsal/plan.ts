// What is to be rehearsed: the members of a plan, their defaults, and errors that say what is wrong with them.
import type { AutoscaleOptions } from 'snowglobe';
import { expect, isRecord, rejectUnknown } from '../../base/checks.js';
import type { CreateTableInput } from '../../base/types/api.js';
import type { Parameters } from '../../database/template/open-names.js';
import { checkTemplate } from './items.js';
import { type Prices, pricesOf } from './prices.js';
import { checkSettings, type TableSettings } from './table-settings.js';

/**
 * Requests per second: a number, or numbers by hour of the day, such as `{ 0: 20, 12: 300, 20: 900 }`. Rates are interpolated
 * linearly, also across midnight.
 */
export type Rate = number | Record<string, number>;

/**
 * The distribution of requests over the keys.
 *
 * - `'uniform'`: all keys have the same load.
 * - `'zipf'`: the nth key has 1/n of the first key's load.
 * - `'latest'`: new keys are favoured, and each put creates one.
 * - A number, such as `0.3`: the fraction of requests that go to one hot key.
 */
export type Spread = 'uniform' | 'zipf' | 'latest' | number;

/**
 * The request type.
 *
 * - `put` puts an item. If it equals the stored one, no index is written.
 * - `update`, `delete` and `get` act on the newest item of a key. An update does not change index keys.
 * - `query` reads the newest items of a partition key.
 * - `scan` reads the first items of the table.
 * - `streamRead` is a GetRecords call, which is billed but not executed. Calls by AWS Lambda are free.
 */
export type RequestKind = 'put' | 'update' | 'delete' | 'get' | 'query' | 'scan' | 'streamRead';

/** One type of request and its rate over the day. */
export interface LoadLine {
  /** The request type, such as `'put'` or `'query'`. */
  request: RequestKind;
  /** The table's name. */
  table: string;
  /** Requests per second: a number, or numbers by hour of the day. */
  rate: Rate;
  /** The distribution of requests over the keys; default `'uniform'`. */
  keys?: Spread;
  /** The size of the items that are put, if it differs from the table's item size. */
  bytes?: number;
  /** The index to query or scan. */
  index?: string;
  /** Maximum number of items that a query or scan reads; default 10. */
  limit?: number;
  /** Whether reads are strongly consistent. */
  consistent?: boolean;
  /** Whether each put, update, delete or get is an action of a transaction, which consumes twice the units. */
  transactional?: boolean;
}

/**
 * Describes the items of a table.
 * The values of `attributes` can have these placeholders:
 *
 * - `{key}` is the number that the request drew from its key distribution, and `{n}` is the item's sequence number.
 * - `{n%4}` and `{key%10}` are remainders.
 * - `{day}`, `{hour}`, `{minute}` and `{time}` are the time of the put: in ISO 8601, or in epoch milliseconds in a number attribute.
 */
export interface ItemsPlan {
  /** Item size in bytes; default 400. An attribute `data` pads the item to this size. */
  bytes?: number;
  /** Number of distinct values of `{key}`, such as your users or products; default 1,000, and at most 10 million. */
  keys?: number;
  /** Initial number of items, which may exceed `keys`; by default one per key. At most 200,000 are written, but all are billed. */
  stored?: number;
  /**
   * Time to live: the number of days from the put of an item to its expiry, which limits storage. The initial items expire evenly over
   * this time. By default, items do not expire.
   */
  ttlDays?: number;
  /** Attribute values by name, as strings with placeholders. A sort key defaults to `{time}`, and other keys to `{key}`. */
  attributes?: Record<string, string>;
}

/** The input of CreateTable, and further settings that affect the bill. */
export type TablePlan = CreateTableInput & TableSettings & { TableName: string };

/**
 * The input of CreateTable with {@link TableSettings}, or overrides for a table of the same name. `null` removes a field, and
 * `BillingMode: 'PAY_PER_REQUEST'` removes the provisioned throughput. Unused attribute definitions are allowed.
 */
export type TableChange = { [Member in keyof TablePlan]?: TablePlan[Member] | null } & { TableName: string };

/** A design's overrides of the plan. */
export interface DesignPlan {
  /** Merged with the plan's tables, by name. */
  tables?: TableChange[];
  /** Merged with the plan's items, by table name. */
  items?: Record<string, ItemsPlan>;
  /** Replaces the plan's load. */
  load?: LoadLine[];
  /** Replaces the plan's `autoscale`. */
  autoscale?: AutoscaleOptions[];
}

/** A load, and the tables to run it against. */
export interface RehearsalPlan {
  /** New tables, or overrides for those in the template. */
  tables?: TableChange[];
  /**
   * A template with further tables, as accepted by `db.createFrom()`. In a plan file, a path is relative to that file. The template's
   * auto scaling is ignored.
   */
  template?: string | object;
  /** Values that the template does not resolve, as in `db.createFrom()`. The flag `--parameter` overrides them. */
  parameters?: Parameters;
  /** The items of each table, by table name. */
  items?: Record<string, ItemsPlan>;
  /** The traffic: one line for each kind of request. */
  load: LoadLine[];
  /**
   * Arguments of `db.autoscale()`, one per table or index, such as `{ TableName: 'Visits', write: { min: 1, max: 40 } }`. Capacity lags
   * behind a spike by minutes.
   */
  autoscale?: AutoscaleOptions[];
  /** Duration of the load in hours, from midnight; default 24, and at most 168. */
  hours?: number;
  /** Seed for all random choices; default 1. */
  seed?: number;
  /** Named variants, which run in sequence. */
  designs?: Record<string, DesignPlan>;
  /** Overrides for the built-in prices. */
  prices?: Partial<Prices>;
}

/** A plan with nothing left open. */
export interface CheckedPlan {
  readonly hours: number;
  readonly seed: number;
  readonly prices: Required<Prices>;
  readonly designs: readonly Design[];
}

/** One variant, complete. */
export interface Design {
  readonly name: string;
  readonly tables: readonly TablePlan[];
  readonly items: Readonly<Record<string, ItemsPlan>>;
  readonly load: readonly LoadLine[];
  readonly autoscale: readonly AutoscaleOptions[];
}

const PLAN = ['tables', 'template', 'parameters', 'items', 'load', 'autoscale', 'hours', 'seed', 'designs', 'prices'];
const DESIGN = ['tables', 'items', 'load', 'autoscale'];
const ITEMS = ['bytes', 'keys', 'stored', 'ttlDays', 'attributes'];
const LINE = ['request', 'table', 'rate', 'keys', 'bytes', 'index', 'limit', 'consistent', 'transactional'];
export const REQUESTS = ['put', 'update', 'delete', 'get', 'query', 'scan', 'streamRead'];
const SPREADS = ['uniform', 'zipf', 'latest'];
/** A week. */
const HOURS_MAX = 168;
const ITEM_BYTES_MAX = 400 * 1024;
const KEYS_MAX = 10_000_000;

/** @throws TypeError that names the member, says what it is and what it could be */
export function checkPlan(plan: RehearsalPlan): void {
  expect(isRecord(plan), 'The plan', plan, 'an object such as { tables, load }');
  rejectUnknown('plan field', plan, PLAN);
  const { template, parameters = {}, hours, seed, designs } = plan;
  const isTemplate = template === undefined || typeof template === 'string' || isRecord(template);
  expect(isTemplate, 'template', template, 'the path of a template, or an object');
  expect(isRecord(parameters), 'parameters', parameters, 'an object with a value for each name');
  checkParts('', plan);
  expect(plan.load !== undefined, 'load', plan.load, 'an array of requests');
  expectWhole('hours', hours, HOURS_MAX, 1);
  expectWhole('seed', seed, Number.MAX_SAFE_INTEGER);
  expect(designs === undefined || isRecord(designs), 'designs', designs, 'an object that maps names to designs');
  for (const [name, design] of Object.entries(designs ?? {})) {
    expect(isRecord(design), `designs.${name}`, design, 'an object such as { tables }');
    rejectUnknown(`field of designs.${name}`, design, DESIGN);
    checkParts(`designs.${name}.`, design);
  }
}

/** The parts that a plan and its designs may both have. */
function checkParts(where: string, { tables = [], items = {}, load = [], autoscale = [] }: DesignPlan): void {
  expect(Array.isArray(tables), `${where}tables`, tables, 'an array of CreateTable requests');
  for (const [at, table] of tables.entries()) {
    const isNamed = isRecord(table) && typeof table.TableName === 'string';
    expect(isNamed, `${where}tables[${at}]`, table, 'a CreateTable request with a TableName');
    checkSettings(`${where}tables[${at}]`, table);
  }
  expect(isRecord(items), `${where}items`, items, 'an object keyed by table name');
  for (const [table, plan] of Object.entries(items)) checkItems(`${where}items.${table}`, plan);
  expect(Array.isArray(autoscale), `${where}autoscale`, autoscale, 'an array of db.autoscale() arguments');
  for (const [at, options] of autoscale.entries()) {
    expect(
      isRecord(options),
      `${where}autoscale[${at}]`,
      options,
      'an object such as { TableName, write: { min: 1, max: 100 } }',
    );
  }
  expect(Array.isArray(load), `${where}load`, load, 'an array of requests');
  for (const [at, line] of load.entries()) checkLine(`${where}load[${at}]`, line);
}

function checkItems(where: string, plan: ItemsPlan): void {
  expect(isRecord(plan), where, plan, 'an object such as { bytes: 400 }');
  rejectUnknown(`field of ${where}`, plan, ITEMS);
  const { bytes, keys, stored, ttlDays, attributes = {} } = plan;
  expectWhole(`${where}.bytes`, bytes, ITEM_BYTES_MAX, 1);
  expectWhole(`${where}.keys`, keys, KEYS_MAX, 1);
  expectWhole(`${where}.stored`, stored, Number.MAX_SAFE_INTEGER);
  const isTtl = ttlDays === undefined || (Number.isFinite(ttlDays) && ttlDays > 0);
  expect(isTtl, `${where}.ttlDays`, ttlDays, 'a positive number of days');
  expect(isRecord(attributes), `${where}.attributes`, attributes, 'an object that maps attribute names to strings');
  for (const [name, text] of Object.entries(attributes)) checkTemplate(`${where}.attributes.${name}`, text);
}

function checkLine(where: string, line: LoadLine): void {
  expect(isRecord(line), where, line, "an object such as { request: 'put', table, rate }");
  rejectUnknown(`field of ${where}`, line, LINE);
  const { request, table, rate, keys, bytes, index, limit, consistent, transactional = false } = line;
  expect(REQUESTS.includes(request), `${where}.request`, request, `one of ${REQUESTS.join(', ')}`);
  expect(typeof table === 'string', `${where}.table`, table, 'a table name');
  checkRate(`${where}.rate`, rate);
  const isSpread = keys === undefined || SPREADS.includes(keys as string) || isWithin(keys, 0, 1);
  expect(isSpread, `${where}.keys`, keys, `${SPREADS.join(', ')}, or the fraction of requests that go to one key, from 0 to 1`);
  expectWhole(`${where}.bytes`, bytes, ITEM_BYTES_MAX, 1);
  const reads = request === 'query' || request === 'scan';
  expect(
    index === undefined || (reads && typeof index === 'string'),
    `${where}.index`,
    index,
    'an index name, for query and scan only',
  );
  expect(limit === undefined || reads, `${where}.limit`, limit, 'omitted: it applies only to query and scan');
  expectWhole(`${where}.limit`, limit, 100_000, 1);
  expect(consistent === undefined || typeof consistent === 'boolean', `${where}.consistent`, consistent, 'true or false');
  expect(typeof transactional === 'boolean', `${where}.transactional`, transactional, 'true or false');
  const isAction = !transactional || !(reads || request === 'streamRead');
  expect(isAction, `${where}.transactional`, transactional, 'omitted: it applies only to put, update, delete and get');
}

function checkRate(where: string, rate: Rate): void {
  const wanted = 'requests per second: a number, or numbers by hour of the day such as { 0: 20, 20: 900 }';
  if (!isRecord(rate)) {
    expect(isWithin(rate, 0, RATE_MAX), where, rate, wanted);
    return;
  }
  const points = Object.entries(rate);
  expect(points.length > 0, where, rate, wanted);
  for (const [hour, value] of points) {
    expect(hour !== '' && isWithin(Number(hour), 0, 24), where, rate, `${wanted}; '${hour}' is not an hour`);
    expect(isWithin(value, 0, RATE_MAX), `${where}.${hour}`, value, 'a number of requests per second');
  }
}

/** More than the quota of an account serves. */
const RATE_MAX = 1_000_000;

function isWithin(value: unknown, min: number, max: number): boolean {
  return typeof value === 'number' && value >= min && value <= max;
}

function expectWhole(name: string, value: unknown, max: number, min = 0): void {
  const isWhole = value === undefined || (Number.isSafeInteger(value) && isWithin(value, min, max));
  expect(isWhole, name, value, `an integer from ${min} to ${max}`);
}

/**
 * Puts a plan and its designs together. `found` are the tables of its template.
 *
 * @throws TypeError if a load has a table that is not there
 */
export function completePlan(plan: RehearsalPlan, found: readonly TablePlan[]): CheckedPlan {
  const { hours = 24, seed = 1, prices = {}, designs = {} } = plan;
  const common = mergedTables(found, plan.tables);
  const variants = Object.entries(designs);
  if (variants.length === 0) variants.push(['the plan', {}]);
  return {
    hours,
    seed,
    prices: pricesOf(prices),
    designs: variants.map(([name, design]) => {
      const items = { ...plan.items };
      for (const [table, own] of Object.entries(design.items ?? {})) {
        const attributes = { ...items[table]?.attributes, ...own.attributes };
        items[table] = { ...items[table], ...own, attributes };
      }
      const whole = {
        name,
        tables: mergedTables(common, design.tables).map(withoutSpare),
        items,
        load: design.load ?? plan.load,
        autoscale: design.autoscale ?? plan.autoscale ?? [],
      };
      checkNames(whole);
      return whole;
    }),
  };
}

/** Tables with members of others in their place. */
function mergedTables(tables: readonly TablePlan[], others: readonly TableChange[] = []): TablePlan[] {
  const merged = new Map(tables.map((table) => [table.TableName, table]));
  for (const other of others) {
    const known = merged.get(other.TableName);
    const before = known !== undefined && other.BillingMode === 'PAY_PER_REQUEST' ? withoutCapacity(known) : known;
    const members = Object.entries({ ...before, ...other }).filter(([, value]) => value !== null);
    merged.set(other.TableName, Object.fromEntries(members) as unknown as TablePlan);
  }
  return [...merged.values()];
}

/** CreateTable takes no capacity on demand. A design that goes on demand should not have to take away what the plan has set. */
function withoutCapacity({ ProvisionedThroughput: _, GlobalSecondaryIndexes, ...table }: TablePlan): TablePlan {
  if (!Array.isArray(GlobalSecondaryIndexes)) return table;
  const indexes = GlobalSecondaryIndexes.map(({ ProvisionedThroughput: __, ...index }) => index);
  return { ...table, GlobalSecondaryIndexes: indexes };
}

/** Without definitions of attributes that no key has: another design may need them. */
function withoutSpare(table: TablePlan): TablePlan {
  const {
    KeySchema = [],
    GlobalSecondaryIndexes = [],
    LocalSecondaryIndexes = [],
    VectorIndexes,
    AttributeDefinitions,
  } = table;
  if (VectorIndexes !== undefined || !Array.isArray(AttributeDefinitions)) return table;
  const schemas = [...GlobalSecondaryIndexes, ...LocalSecondaryIndexes].flatMap((index) => index.KeySchema ?? []);
  const used = new Set([...KeySchema, ...schemas].map(({ AttributeName }) => AttributeName));
  return { ...table, AttributeDefinitions: AttributeDefinitions.filter(({ AttributeName }) => used.has(AttributeName)) };
}

function checkNames({ name, tables, items, load, autoscale }: Design): void {
  const names = tables.map(({ TableName }) => TableName);
  const known = `available: ${names.join(', ') || 'none'}`;
  for (const table of Object.keys(items)) {
    if (!names.includes(table)) throw new TypeError(`items refers to the table '${table}', which is not in ${name}; ${known}`);
  }
  for (const [at, { TableName }] of autoscale.entries()) {
    if (!names.includes(TableName)) {
      throw new TypeError(`autoscale[${at}] refers to the table '${TableName}', which is not in ${name}; ${known}`);
    }
  }
  for (const [at, { table, index }] of load.entries()) {
    const found = tables.find(({ TableName }) => TableName === table);
    if (found === undefined)
      throw new TypeError(`load[${at}] refers to the table '${table}', which is not in ${name}; ${known}`);
    const indexes = [...(found.GlobalSecondaryIndexes ?? []), ...(found.LocalSecondaryIndexes ?? [])].map(
      ({ IndexName }) => IndexName,
    );
    if (index !== undefined && !indexes.includes(index)) {
      throw new TypeError(
        `load[${at}] refers to the index '${index}', which is not in ${table}; available: ${indexes.join(', ') || 'none'}`,
      );
    }
  }
}
