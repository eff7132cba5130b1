// `db.metrics`: what CloudWatch tells about DynamoDB, by minutes of the database's time.

import { expect, isRecord, refuseUnknown, shown } from '../base/checks.js';
import type { Backend } from '../engine/backend.js';
import type { controlMethods } from '../engine/control.js';
import type { MeasuredSeries } from '../engine/engine.js';
import type { Session } from '../engine/session.js';
import { prometheusText } from './prometheus.js';
import { type Replay, type ReplayQuery, trialOf } from './replay.js';

/** What a metric is told apart by. `index` is a global or vector index. */
export type MetricDimension = 'table' | 'index' | 'operation' | 'partition' | 'region';

/** What is told of the numbers of a period: `p99` is what 99 % of them are not above, `p99.9` what 99.9 % are not. */
export type MetricStatistic = 'Sum' | 'Average' | 'Minimum' | 'Maximum' | 'SampleCount' | `p${number}`;

/** A metric. */
export interface MetricDescription {
  /** Its name in CloudWatch. */
  metric: string;
  unit: 'Count' | 'Milliseconds' | 'Bytes' | 'Percent';
  dimensions: MetricDimension[];
  /** The statistics that mean something, the most usual one first. */
  statistics: MetricStatistic[];
}

/** Which numbers {@link Metrics.get} returns. */
export interface MetricQuery {
  /** The metric's name in CloudWatch, such as `'ConsumedReadCapacityUnits'`. */
  metric: string;
  statistic: MetricStatistic;
  /** The table. By default it is all tables and indexes together. */
  table?: string | undefined;
  /** A global or vector index of the table. By default it is the table without its indexes. */
  index?: string | undefined;
  /** The operation, such as `'Query'`. By default it is all together. */
  operation?: string | undefined;
  /** The id of a partition, as `db.cluster.describe()` has it. By default it is all partitions together. */
  partition?: number | undefined;
  /** The region to which writes were replicated. By default it is all together. */
  region?: string | undefined;
  /** Where to begin, as a date, its ISO text, or in milliseconds since 1970. By default it is three hours ago. */
  from?: Date | number | string | undefined;
  /** Where to end. By default it is now. */
  to?: Date | number | string | undefined;
  /** The length of a period in milliseconds: whole minutes, one by default. */
  periodMs?: number | undefined;
}

/** The value of a statistic in one period. */
export interface MetricPoint {
  /** When the period began, in milliseconds since 1970. */
  at: number;
  value: number;
}

/** All statistics of one minute but percentiles. */
export interface MetricMinute {
  /** When the minute began, in milliseconds since 1970. */
  at: number;
  Sum: number;
  Average: number;
  Minimum: number;
  Maximum: number;
  SampleCount: number;
}

/** The numbers of one metric with certain dimensions. */
export interface MetricSeries {
  metric: string;
  unit: MetricDescription['unit'];
  table?: string;
  index?: string;
  operation?: string;
  partition?: number;
  region?: string;
  /** The minutes with numbers, the oldest first. */
  minutes: MetricMinute[];
}

/** Which minutes {@link Metrics.snapshot} returns. */
export interface MetricSpan {
  /** Where to begin, as a date, its ISO text, or in milliseconds since 1970. By default it is three hours ago. */
  from?: Date | number | string | undefined;
  /** Where to end. By default it is now. */
  to?: Date | number | string | undefined;
}

/** What {@link Metrics.heat} is about. */
export interface HeatQuery {
  table: string;
  /** A global index of the table. By default it is the table itself. */
  index?: string | undefined;
  /** How many minutes to return: 60 by default, 180 at most. */
  minutes?: number | undefined;
}

/** Where a table or an index was read and written in one minute. */
export interface HeatMinute {
  /** When the minute began, in milliseconds since 1970. */
  at: number;
  /** The read units that were consumed in each of 48 equal shares of all hashes. */
  reads: number[];
  /** The write units. */
  writes: number[];
}

const queryMembers = ['metric', 'statistic', 'table', 'index', 'operation', 'partition', 'region', 'from', 'to', 'periodMs'];
const statistics = ['Sum', 'Average', 'Minimum', 'Maximum', 'SampleCount'] as const;
const MINUTE_MS = 60_000;
/** For how many minutes the engine keeps metrics. */
const MINUTES_KEPT = 180;
/** Numbers that the engine tells of each minute: see `numbers` in src/js/metrics.rs. */
const NUMBERS = 6;
const SHARES = 48;
/** Numbers of a minute that was played again: see `replayed` in src/js/metrics.rs. */
const REPLAYED = 6;

/** `db.metrics`: what the database has measured in the last three hours. */
export class Metrics {
  constructor(private readonly backend: Backend) {}

  /** Returns all metrics: the name, the unit, the dimensions and the statistics of each. */
  describe(): MetricDescription[] {
    return this.control('describe', [], (reader) => reader.describe());
  }

  /**
   * Returns a statistic of a metric for each period with numbers, the oldest first. The last period may still go on.
   *
   * @throws TypeError for names that there are not; it says which there are
   */
  get(query: MetricQuery): MetricPoint[] {
    return this.control('get', [query], (reader) => reader.get(query));
  }

  /** The same of a table that nobody may know, and with NaN for percentiles that are not known. */
  read(query: MetricQuery): MetricPoint[] {
    return this.control('read', [query], (reader) => reader.read(query));
  }

  /**
   * Returns everything that was counted since the database was opened, in the text format of Prometheus. `snowglobe serve` answers
   * `GET /metrics` with it.
   */
  prometheus(): string {
    return this.control('prometheus', [], (reader) => reader.prometheus());
  }

  /** Returns everything that was measured, minute by minute: of each metric, once for all its dimensions that have numbers. */
  snapshot(span: MetricSpan = {}): MetricSeries[] {
    return this.control('snapshot', [span], (reader) => reader.snapshot(span));
  }

  /**
   * Returns where among the hashes of its partition keys a table or a global index was read and written, for each of the last minutes, the
   * oldest first.
   *
   * @throws TypeError if there is no such table or index; it says which there are
   */
  heat(query: HeatQuery): HeatMinute[] {
    return this.control('heat', [query], (reader) => reader.heat(query));
  }

  /**
   * Plays what was asked of a table or a global index again, as if its capacity had been set otherwise. Returns each minute, the oldest first,
   * for the reads and the writes that a capacity was given for.
   *
   * @throws TypeError if there is no such table or index; it says which there are
   */
  replay(query: ReplayQuery): Replay {
    return this.control('replay', [query], (reader) => reader.replay(query));
  }

  private control<Result>(method: Method, args: readonly unknown[], read: (reader: MetricsReader) => Result): Result {
    this.backend.check();
    return this.backend.control(`metrics.${method}`, args, (session) => read(new MetricsReader(session)));
  }
}

type Method = (typeof controlMethods.metrics)[number];

/** The same for all engines. */
let kinds: readonly MetricDescription[] | undefined;

/** Implements {@link Metrics} where the engine is. */
class MetricsReader {
  constructor(private readonly session: Session) {}

  describe(): MetricDescription[] {
    return structuredClone([...this.known()]);
  }

  get(query: MetricQuery): MetricPoint[] {
    expect(isRecord(query), 'The argument of metrics.get()', query, "an object such as { metric, table, statistic: 'Sum' }");
    refuseUnknown('member of metrics.get()', query, queryMembers);
    this.checkMetric(query.metric);
    const points = this.read(query);
    if (points.length === 0 && query.table !== undefined) this.checkKnown(query.table, query.index);
    if (points.some(({ value }) => Number.isNaN(value))) {
      throw new TypeError(`${query.metric} has no percentiles; use one of ${statistics.join(', ')}`);
    }
    return points;
  }

  read(query: MetricQuery): MetricPoint[] {
    const { metric, statistic, table, index, operation, partition, region, periodMs = MINUTE_MS } = query;
    const percentile = percentileOf(statistic);
    checkPlace(table, index);
    this.checkOperation(operation);
    const isPartition = partition === undefined || (Number.isInteger(partition) && partition >>> 0 === partition);
    expect(isPartition, 'partition', partition, 'the id of a partition');
    expect(region === undefined || typeof region === 'string', 'region', region, "the name of a region, such as 'eu-west-1'");
    const minutes = periodMs / MINUTE_MS;
    const isPeriod = Number.isInteger(minutes) && minutes > 0 && minutes >>> 0 === minutes;
    expect(isPeriod, 'periodMs', periodMs, 'a whole number of minutes in milliseconds, such as 60000');
    const [from, to] = this.span(query);
    const asked = { metric, table, index, operation, partition, region, from, to, minutes, percentile: percentile ?? 0 };
    const numbers = this.session.use((engine) => engine.measured(asked));
    return rowsOf(numbers, NUMBERS).map((row) => ({
      at: row[0]!,
      value: percentile === undefined ? minuteOf(row)[statistic as (typeof statistics)[number]] : row[5]!,
    }));
  }

  prometheus(): string {
    const totals = this.session.inspect((engine) => engine.totalMeasured()) as MeasuredSeries[];
    return prometheusText(this.known(), totals);
  }

  snapshot(span: MetricSpan): MetricSeries[] {
    expect(isRecord(span), 'The argument of metrics.snapshot()', span, 'an object such as { from, to }');
    refuseUnknown('member of metrics.snapshot()', span, ['from', 'to']);
    const [from, to] = this.span(span);
    const all = this.session.use((engine) => engine.allMeasured(from, to)) as MeasuredSeries[];
    const units = new Map(this.known().map(({ metric, unit }) => [metric, unit]));
    return all.map(({ metric, numbers, ...dimensions }) => ({
      metric,
      unit: units.get(metric)!,
      ...dimensions,
      minutes: rowsOf(numbers, NUMBERS).map(minuteOf),
    }));
  }

  heat(query: HeatQuery): HeatMinute[] {
    expect(isRecord(query), 'The argument of metrics.heat()', query, 'an object such as { table }');
    refuseUnknown('member of metrics.heat()', query, ['table', 'index', 'minutes']);
    const { table, index, minutes = 60 } = query;
    expect(typeof table === 'string', 'table', table, 'the name of a table');
    checkPlace(table, index);
    const isCount = Number.isInteger(minutes) && minutes > 0 && minutes <= MINUTES_KEPT;
    expect(isCount, 'minutes', minutes, `a whole number from 1 to ${MINUTES_KEPT}`);
    const numbers = this.session.inspect((engine) => engine.heat(table, index, minutes));
    this.checkKnown(table, index);
    return rowsOf(numbers, 1 + 2 * SHARES).map(([at, ...units]) => ({
      at: at!,
      reads: units.slice(0, SHARES),
      writes: units.slice(SHARES),
    }));
  }

  replay(query: ReplayQuery): Replay {
    expect(isRecord(query), 'The argument of metrics.replay()', query, 'an object such as { table, write: 10 }');
    refuseUnknown('member of metrics.replay()', query, ['table', 'index', 'read', 'write', 'from', 'to']);
    const { table, index } = query;
    expect(typeof table === 'string', 'table', table, 'the name of a table');
    checkPlace(table, index);
    const [from, to] = this.span(query);
    const replay: Replay = {};
    for (const access of ['read', 'write'] as const) {
      if (query[access] === undefined) continue;
      const tried = { table, index, from, to, isWrite: access === 'write', ...trialOf(access, query[access]) };
      const rows = rowsOf(
        this.session.use((engine) => engine.replayed(tried)),
        REPLAYED,
      );
      replay[access] = rows.map(([at, seconds, requests, units, throttled, capacity]) => {
        const minute = { at: at!, seconds: seconds!, requests: requests!, units: units!, throttled: throttled! };
        return Number.isNaN(capacity) ? minute : { ...minute, capacity: capacity! };
      });
    }
    this.checkKnown(table, index);
    return replay;
  }

  private known(): readonly MetricDescription[] {
    kinds ??= this.session.use((engine) => engine.metricKinds()) as MetricDescription[];
    return kinds;
  }

  /** The moments of a query, as the engine takes them. */
  private span({ from, to }: MetricSpan): [number, number] {
    // The present minute is one of those that are asked for.
    const now = this.session.inspect((engine) => engine.now());
    return [momentOf('from', from) ?? now - MINUTES_KEPT * MINUTE_MS, momentOf('to', to) ?? now + 1];
  }

  private checkMetric(metric: unknown): void {
    const names = this.known().map((known) => known.metric);
    if (names.includes(metric as string)) return;
    throw new TypeError(`There is no metric ${shown(metric)}; use one of ${names.join(', ')}`);
  }

  private checkOperation(operation: unknown): void {
    if (operation === undefined) return;
    const isKnown = typeof operation === 'string' && this.session.operationNumber(operation) !== undefined;
    expect(isKnown, 'operation', operation, "the name of an operation, such as 'GetItem'");
  }

  /** @throws TypeError if a table or an index neither exists nor has existed while metrics were kept */
  private checkKnown(table: string, index: string | undefined): void {
    const places = this.session.use((engine) => engine.measuredPlaces());
    if (places.includes(index === undefined ? table : `${table}/${index}`)) return;
    const [what, known] = places.includes(table)
      ? [
          `index ${shown(index)} of ${table}`,
          places.filter((place) => place.startsWith(`${table}/`)).map((place) => place.slice(table.length + 1)),
        ]
      : [`table ${shown(table)}`, places.filter((place) => !place.includes('/'))];
    throw new TypeError(`There is no ${what}; there are ${known.join(', ') || 'none'}`);
  }
}

function checkPlace(table: unknown, index: unknown): void {
  expect(table === undefined || typeof table === 'string', 'table', table, 'the name of a table');
  expect(index === undefined || typeof index === 'string', 'index', index, 'the name of an index');
  if (index !== undefined && table === undefined) throw new TypeError('index needs the table that it is of');
}

function momentOf(name: string, moment: Date | number | string | undefined): number | undefined {
  if (moment === undefined) return undefined;
  // JSON has dates as texts.
  const ms = typeof moment === 'string' ? Date.parse(moment) : Number(moment);
  expect(!Number.isNaN(ms), name, moment, 'a date, or milliseconds since 1970');
  return Math.max(0, ms);
}

/** The percentile in millionths; undefined for another statistic. */
function percentileOf(statistic: unknown): number | undefined {
  if (statistics.includes(statistic as 'Sum')) return undefined;
  const [, text] = /^p(\d{1,3}(?:\.\d+)?)$/.exec(String(statistic)) ?? [];
  if (text !== undefined && Number(text) <= 100) return Math.round(Number(text) * 10_000);
  throw new TypeError(
    `There is no statistic ${shown(statistic)}; use one of ${statistics.join(', ')}, or a percentile such as p99`,
  );
}

function rowsOf(numbers: ArrayLike<number>, length: number): number[][] {
  return Array.from({ length: numbers.length / length }, (_, row) =>
    Array.from({ length }, (__, column) => numbers[row * length + column]!),
  );
}

function minuteOf(row: readonly number[]): MetricMinute {
  const [at, count, sum, minimum, maximum] = row as [number, number, number, number, number];
  const Average = count === 0 ? 0 : sum / count;
  return { at, Sum: sum, Average, Minimum: minimum, Maximum: maximum, SampleCount: count };
}
