// `db.metrics`: DynamoDB's CloudWatch metrics, per minute of the database's time.

import { expect, isRecord, rejectUnknown, shown } from '../../base/checks.js';
import type { Backend } from '../../database/engine/backend.js';
import type { controlMethods } from '../../database/engine/control.js';
import type { MeasuredSeries } from '../../database/engine/engine.js';
import type { Session } from '../../database/engine/session.js';
import { prometheusText } from './prometheus.js';
import { type Replay, type ReplayQuery, trialOf } from './replay.js';
import { closeRequests, type RequestLogPage, readRequests } from './request-log.js';

/** A dimension of a metric. `index` is a GSI or a vector index. */
export type MetricDimension = 'table' | 'index' | 'operation' | 'partition' | 'region';

/** A statistic of a period. Latencies also have percentiles, such as `'p99.9'`, which are rounded up by at most 3.2 %. */
export type MetricStatistic = 'Sum' | 'Average' | 'Minimum' | 'Maximum' | 'SampleCount' | `p${number}`;

/** The definition of a metric. See docs/reference/metrics.md#all-metrics. */
export interface MetricDescription {
  /** Its name in CloudWatch. */
  metric: string;
  /** The unit of its values. */
  unit: 'Count' | 'Milliseconds' | 'Bytes' | 'Percent';
  /** The dimensions by which a query can select. */
  dimensions: MetricDimension[];
  /** The meaningful statistics, the most common first. */
  statistics: MetricStatistic[];
}

/** The query of {@link Metrics.get}. */
export interface MetricQuery {
  /** The metric's name in CloudWatch, such as `'ConsumedReadCapacityUnits'`. */
  metric: string;
  /** How the samples of a period are aggregated, such as `'Sum'` or `'p99'`. */
  statistic: MetricStatistic;
  /** The table's name. Default: all tables and indexes together. */
  table?: string | undefined;
  /** A GSI or a vector index of the table. Default: the table without its indexes. */
  index?: string | undefined;
  /** An operation, such as `'Query'`. Default: all together. */
  operation?: string | undefined;
  /** A partition id from `db.cluster.describe()`. Default: all partitions together. */
  partition?: number | undefined;
  /** The region to which writes were replicated. Default: all together. */
  region?: string | undefined;
  /** The start time, rounded down to a minute: a Date, an ISO 8601 string, or epoch milliseconds. Default: three hours ago. */
  from?: Date | number | string | undefined;
  /** The end time, which is exclusive. Default: now. */
  to?: Date | number | string | undefined;
  /** The period in milliseconds, a multiple of one minute. Default: one minute. */
  periodMs?: number | undefined;
}

/** The value of a statistic in one period. */
export interface MetricPoint {
  /** When the period began, in milliseconds since 1970. */
  at: number;
  /** The value of the requested statistic. */
  value: number;
}

/** The statistics of one minute, except percentiles. */
export interface MetricMinute {
  /** When the minute began, in milliseconds since 1970. */
  at: number;
  /** The sum of the samples. */
  Sum: number;
  /** `Sum` divided by `SampleCount`. */
  Average: number;
  /** The smallest sample. */
  Minimum: number;
  /** The largest sample. */
  Maximum: number;
  /** The number of samples. */
  SampleCount: number;
}

/** The time series of one metric and one set of dimensions. */
export interface MetricSeries {
  /** The metric's name in CloudWatch. */
  metric: string;
  /** The unit of its values. */
  unit: MetricDescription['unit'];
  /** The table's name. Like the other dimensions, it is absent if it does not apply. */
  table?: string;
  /** A GSI or a vector index of the table. */
  index?: string;
  /** An operation, such as `'Query'`. */
  operation?: string;
  /** A partition id from `db.cluster.describe()`. */
  partition?: number;
  /** The region to which writes were replicated. */
  region?: string;
  /** The minutes that have data, oldest first. */
  minutes: MetricMinute[];
}

/** The time range of {@link Metrics.snapshot}. */
export interface MetricSpan {
  /** The start time: a Date, an ISO 8601 string, or milliseconds since 1970. Default: three hours ago. */
  from?: Date | number | string | undefined;
  /** The end time. Default: now. */
  to?: Date | number | string | undefined;
}

/** The query of {@link Metrics.heat}. */
export interface HeatQuery {
  /** The table's name. */
  table: string;
  /** A GSI of the table. Default: the table itself. */
  index?: string | undefined;
  /** The number of minutes, at most 180. Default: 60. */
  minutes?: number | undefined;
}

/** The distribution of one minute's reads and writes over the hash space. */
export interface HeatMinute {
  /** When the minute began, in milliseconds since 1970. */
  at: number;
  /** The consumed read capacity units in each of 48 equal hash ranges. */
  reads: number[];
  /** The consumed write capacity units in the same ranges. */
  writes: number[];
}

const queryMembers = ['metric', 'statistic', 'table', 'index', 'operation', 'partition', 'region', 'from', 'to', 'periodMs'];
const statistics = ['Sum', 'Average', 'Minimum', 'Maximum', 'SampleCount'] as const;
const MINUTE_MS = 60_000;
/** The retention of metrics. */
const MINUTES_KEPT = 180;
/** The values per minute: see `numbers` in src/js/metrics.rs. */
const NUMBERS = 6;
const SHARES = 48;
/** The values per replayed minute: see `replayed` in src/js/metrics.rs. */
const REPLAYED = 6;

/** `db.metrics`: the metrics of the last three hours. If another tab or thread owns the database, the methods return promises. */
export class Metrics {
  constructor(private readonly backend: Backend) {}

  /** Lists all metrics with their units, dimensions and statistics. */
  describe(): MetricDescription[] {
    return this.control('describe', [], (reader) => reader.describe());
  }

  /**
   * Returns a statistic of a metric for each period that has data, oldest first. The last period may be incomplete.
   *
   * @throws TypeError for an unknown name; the message lists the valid ones
   */
  get(query: MetricQuery): MetricPoint[] {
    return this.control('get', [query], (reader) => reader.get(query));
  }

  /** Like {@link get}, but an unknown table has no data, and an unavailable percentile is NaN. */
  read(query: MetricQuery): MetricPoint[] {
    return this.control('read', [query], (reader) => reader.read(query));
  }

  /** Returns the totals since the database was opened, in the Prometheus text format. `snowglobe serve` offers them at `GET /metrics`. */
  prometheus(): string {
    return this.control('prometheus', [], (reader) => reader.prometheus());
  }

  /** Returns all time series per minute: one for each metric and set of dimensions that has data. */
  snapshot(span: MetricSpan = {}): MetricSeries[] {
    return this.control('snapshot', [span], (reader) => reader.snapshot(span));
  }

  /**
   * Returns a heat map of the reads and writes of a table or a GSI over its partition key hashes, per minute, oldest first.
   *
   * @throws TypeError if there is no such table or index; the message lists those that exist
   */
  heat(query: HeatQuery): HeatMinute[] {
    return this.control('heat', [query], (reader) => reader.heat(query));
  }

  /**
   * Replays the recorded traffic of a table or a GSI against another capacity. Returns each minute, oldest first, for whichever of `read`
   * and `write` is given.
   *
   * The table is not changed. The simulation models burst capacity, but has only totals per minute, so it ignores spikes and hot keys.
   *
   * @throws TypeError if there is no such table or index; the message lists those that exist
   */
  replay(query: ReplayQuery): Replay {
    return this.control('replay', [query], (reader) => reader.replay(query));
  }

  /**
   * Reads the request log. The first call, without a cursor, starts recording. Each later call returns the requests that have completed since
   * the call that returned its cursor. Recording stops when every reader has called {@link closeRequests} or has been idle for 90 seconds.
   *
   * @throws TypeError for an invalid cursor
   */
  requests(cursor?: string): RequestLogPage {
    return this.control('requests', [cursor], ({ session }) => readRequests(session, cursor));
  }

  /** Closes the reader of the request log that a cursor belongs to. */
  closeRequests(cursor: string): void {
    // biome-ignore lint/correctness/noVoidTypeReturn: a remote database returns a promise.
    return this.control('closeRequests', [cursor], ({ session }) => closeRequests(session, cursor));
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
  constructor(readonly session: Session) {}

  describe(): MetricDescription[] {
    return structuredClone([...this.known()]);
  }

  get(query: MetricQuery): MetricPoint[] {
    expect(isRecord(query), 'The argument of metrics.get()', query, "an object such as { metric, table, statistic: 'Sum' }");
    rejectUnknown('field of metrics.get()', query, queryMembers);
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
    expect(isPartition, 'partition', partition, 'a partition ID');
    expect(region === undefined || typeof region === 'string', 'region', region, "a region name such as 'eu-west-1'");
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
    rejectUnknown('field of metrics.snapshot()', span, ['from', 'to']);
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
    rejectUnknown('field of metrics.heat()', query, ['table', 'index', 'minutes']);
    const { table, index, minutes = 60 } = query;
    expect(typeof table === 'string', 'table', table, 'a table name');
    checkPlace(table, index);
    const isCount = Number.isInteger(minutes) && minutes > 0 && minutes <= MINUTES_KEPT;
    expect(isCount, 'minutes', minutes, `an integer from 1 to ${MINUTES_KEPT}`);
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
    rejectUnknown('field of metrics.replay()', query, ['table', 'index', 'read', 'write', 'from', 'to']);
    const { table, index } = query;
    expect(typeof table === 'string', 'table', table, 'a table name');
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

  /** The time range of a query, in milliseconds. */
  private span({ from, to }: MetricSpan): [number, number] {
    // The range includes the current minute.
    const now = this.session.inspect((engine) => engine.date());
    return [momentOf('from', from) ?? now - MINUTES_KEPT * MINUTE_MS, momentOf('to', to) ?? now + 1];
  }

  private checkMetric(metric: unknown): void {
    const names = this.known().map((known) => known.metric);
    if (names.includes(metric as string)) return;
    throw new TypeError(`Unknown metric ${shown(metric)}; use one of ${names.join(', ')}`);
  }

  private checkOperation(operation: unknown): void {
    if (operation === undefined) return;
    const isKnown = typeof operation === 'string' && this.session.operationNumber(operation) !== undefined;
    expect(isKnown, 'operation', operation, "an operation name such as 'GetItem'");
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
    throw new TypeError(`Unknown ${what}; available: ${known.join(', ') || 'none'}`);
  }
}

function checkPlace(table: unknown, index: unknown): void {
  expect(table === undefined || typeof table === 'string', 'table', table, 'a table name');
  expect(index === undefined || typeof index === 'string', 'index', index, 'an index name');
  if (index !== undefined && table === undefined) throw new TypeError('`index` requires `table`');
}

function momentOf(name: string, moment: Date | number | string | undefined): number | undefined {
  if (moment === undefined) return undefined;
  // JSON has dates as strings.
  const ms = typeof moment === 'string' ? Date.parse(moment) : Number(moment);
  expect(!Number.isNaN(ms), name, moment, 'a Date or epoch milliseconds');
  return Math.max(0, ms);
}

/** The percentile in millionths; undefined for another statistic. */
function percentileOf(statistic: unknown): number | undefined {
  if (statistics.includes(statistic as 'Sum')) return undefined;
  const [, text] = /^p(\d{1,3}(?:\.\d+)?)$/.exec(String(statistic)) ?? [];
  if (text !== undefined && Number(text) <= 100) return Math.round(Number(text) * 10_000);
  throw new TypeError(
    `Unknown statistic ${shown(statistic)}; use one of ${statistics.join(', ')}, or a percentile such as p99`,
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
