// The three operations of CloudWatch that read metrics: GetMetricData, GetMetricStatistics and ListMetrics, of the namespace `AWS/DynamoDB`.
import type { MetricDimension, MetricPoint, MetricStatistic, Metrics } from '../../emulator/metrics/metrics.js';
import { MetricMath, type TimeSeries } from './metric-math/evaluate.js';
import { MetricMathError } from './metric-math/parse.js';

const NAMESPACE = 'AWS/DynamoDB';
const LIST_PAGE = 500;
const QUERIES_MAX = 500;
/** Most numbers that GetMetricData returns at once, and GetMetricStatistics at all. */
const DATA_POINTS_MAX = 100_800;
const STATISTICS_POINTS_MAX = 1_440;

/** A request that CloudWatch refuses. */
export class CloudWatchError extends Error {
  constructor(
    override readonly name: string,
    message: string,
  ) {
    super(message);
  }
}

const invalid = (message: string): CloudWatchError => new CloudWatchError('InvalidParameterValueException', message);

interface Dimension {
  Name: string;
  Value?: string;
}

interface Metric {
  Namespace?: string;
  MetricName?: string;
  Dimensions?: Dimension[];
}

interface MetricStat {
  Metric: Metric;
  Period: number;
  Stat: string;
}

interface DataQuery {
  Id: string;
  MetricStat?: MetricStat;
  Expression?: string;
  Label?: string;
  ReturnData?: boolean;
}

interface GetMetricData {
  MetricDataQueries?: DataQuery[];
  StartTime?: Date;
  EndTime?: Date;
  NextToken?: string;
  ScanBy?: 'TimestampDescending' | 'TimestampAscending';
  MaxDatapoints?: number;
}

interface GetMetricStatistics extends Metric {
  StartTime?: Date;
  EndTime?: Date;
  Period?: number;
  Statistics?: string[];
  ExtendedStatistics?: string[];
}

/** CloudWatch's names of the dimensions. */
const dimensionNames: Readonly<Record<string, Exclude<MetricDimension, 'partition'>>> = {
  TableName: 'table',
  GlobalSecondaryIndexName: 'index',
  VectorIndexName: 'index',
  Operation: 'operation',
  ReceivingRegion: 'region',
};

/** A metric as `db.metrics` knows it; undefined if there is none with exactly these dimensions. */
async function known(metrics: Metrics, { Namespace, MetricName, Dimensions = [] }: Metric) {
  const kind = (await metrics.describe()).find(({ metric }) => metric === MetricName);
  if (Namespace !== NAMESPACE || kind === undefined) return undefined;
  const named = Dimensions.map(({ Name, Value }) => [dimensionNames[Name], Value] as const);
  const dimensions = Object.fromEntries(named) as Partial<Record<(typeof dimensionNames)[string], string>>;
  // CloudWatch adds nothing up: a metric by operation has no numbers without one. Only an index may be left out.
  const isWhole = kind.dimensions.every((name) => name in dimensions || name === 'index' || name === 'partition');
  const isKnown = named.every(([name]) => name !== undefined && kind.dimensions.includes(name));
  return isWhole && isKnown ? { metric: kind.metric, unit: kind.unit, ...dimensions } : undefined;
}

function moment(name: string, value: unknown): number {
  // In JSON it is a number of seconds.
  const ms = value instanceof Date ? value.getTime() : typeof value === 'number' ? value * 1000 : Number.NaN;
  if (Math.abs(ms) > 8.64e15) throw invalid(`The parameter ${name} is out of range.`);
  if (Number.isNaN(ms)) throw new CloudWatchError('MissingRequiredParameterException', `The parameter ${name} is required.`);
  return ms;
}

interface Span {
  readonly from: number;
  readonly to: number;
}

function spanOf(input: { StartTime?: Date; EndTime?: Date }): Span {
  const span = { from: moment('StartTime', input.StartTime), to: moment('EndTime', input.EndTime) };
  if (span.from >= span.to) throw invalid('The parameter StartTime must be less than the parameter EndTime.');
  return span;
}

/** A period in milliseconds. Numbers are of whole minutes. */
function period(seconds: unknown): number {
  const isPeriod =
    Number.isInteger(seconds) && ([1, 5, 10, 20, 30].includes(seconds as number) || (seconds as number) % 60 === 0);
  if (!isPeriod || (seconds as number) <= 0) throw invalid('The parameter Period must be a multiple of 60.');
  return Math.max(60, seconds as number) * 1000;
}

async function read(metrics: Metrics, metric: Metric, statistic: string, span: Span, periodMs: number) {
  const series = await known(metrics, metric);
  if (!/^(?:Sum|Average|Minimum|Maximum|SampleCount|p\d{1,2}(?:\.\d+)?|p100)$/.test(statistic)) {
    throw invalid(`The value ${statistic} for parameter Stat is not supported.`);
  }
  if (series === undefined) return [];
  const { unit: _, ...query } = series;
  const points = await metrics.read({ ...query, ...span, periodMs, statistic: statistic as MetricStatistic });
  return points.filter(({ value }) => !Number.isNaN(value));
}

/** The default label: the metric's name, and whatever distinguishes the query from others of that metric, except its unit. */
function labelOf(own: MetricStat, queries: readonly DataQuery[]): string {
  const { MetricName, Dimensions = [] } = own.Metric;
  const others = queries.flatMap(({ MetricStat }) =>
    MetricStat && MetricStat.Metric.MetricName === MetricName ? [MetricStat] : [],
  );
  const dimension = (name: string) => (stat: MetricStat) => stat.Metric.Dimensions?.find(({ Name }) => Name === name)?.Value;
  const names = Object.keys(dimensionNames).filter((name) => Dimensions.some(({ Name }) => Name === name));
  const parts = [...names.map(dimension), (stat: MetricStat) => stat.Stat, (stat: MetricStat) => stat.Period];
  const distinct = parts.filter((part) => others.some((other) => part(other) !== part(own)));
  return [MetricName, ...distinct.map((part) => part(own))].join(' ');
}

/** The time series that a request returns, each with the id of its query. */
async function evaluate(metrics: Metrics, queries: readonly DataQuery[], span: Span): Promise<(TimeSeries & { Id: string })[]> {
  const sources = new Map<string, TimeSeries | string>();
  for (const { Id, MetricStat, Expression, Label } of queries) {
    if (sources.has(Id)) throw invalid(`The Id ${Id} is used by more than one query.`);
    if (MetricStat === undefined && typeof Expression === 'string') sources.set(Id, Expression);
    else if (MetricStat !== undefined && Expression === undefined) {
      const periodMs = period(MetricStat.Period);
      const points = (await read(metrics, MetricStat.Metric, MetricStat.Stat, span, periodMs)).map(
        ({ at, value }) => [at, value] as const,
      );
      sources.set(Id, { label: Label ?? labelOf(MetricStat, queries), periodMs, points });
    } else throw invalid(`The query ${Id} must have either a MetricStat or an Expression.`);
  }
  const math = new MetricMath(sources, span);
  return queries.flatMap(({ Id, Expression, Label, ReturnData }) => {
    if (ReturnData === false) return [];
    try {
      const result = math.result(Id);
      if (!Array.isArray(result)) return [{ ...result, Id, label: Expression === undefined ? result.label : (Label ?? Id) }];
      math.charge(result.reduce((points, one) => points + 1 + one.points.length, 0));
      return result.map((one) => ({ ...one, Id, label: `${Label ?? Id} ${one.label}`.trim() }));
    } catch (error) {
      if (!(error instanceof MetricMathError)) throw error;
      throw new CloudWatchError('ValidationError', `Error in expression '${Id}': ${error.message}`);
    }
  });
}

async function getMetricData(metrics: Metrics, input: GetMetricData): Promise<unknown> {
  const { MetricDataQueries: queries = [], ScanBy, NextToken, MaxDatapoints = DATA_POINTS_MAX } = input;
  const span = spanOf(input);
  const skipped = Number(NextToken ?? 0);
  if (!Number.isInteger(skipped) || skipped < 0) throw invalid('The parameter NextToken is invalid.');
  if (queries.length === 0) throw invalid('The parameter MetricDataQueries must have at least one element.');
  if (queries.length > QUERIES_MAX) throw invalid(`The parameter MetricDataQueries must have at most ${QUERIES_MAX} elements.`);
  let [at, isCut] = [0, false];
  const results = (await evaluate(metrics, queries, span)).map(({ Id, label, points }) => {
    const ordered = ScanBy === 'TimestampAscending' ? points : [...points].reverse();
    const own = ordered.filter(() => at++ >= skipped && at <= skipped + MaxDatapoints);
    isCut ||= at > skipped + MaxDatapoints;
    return {
      Id,
      Label: label,
      Timestamps: own.map(([at]) => new Date(at)),
      Values: own.map(([, value]) => value),
      StatusCode: isCut ? 'PartialData' : 'Complete',
    };
  });
  return { MetricDataResults: results, Messages: [], NextToken: isCut ? String(skipped + MaxDatapoints) : undefined };
}

async function getMetricStatistics(metrics: Metrics, input: GetMetricStatistics): Promise<unknown> {
  const { Statistics = [], ExtendedStatistics = [] } = input;
  const span = spanOf(input);
  const periodMs = period(input.Period);
  if (Statistics.length + ExtendedStatistics.length === 0) {
    throw new CloudWatchError(
      'MissingRequiredParameterException',
      'The parameter Statistics or ExtendedStatistics is required.',
    );
  }
  if ((span.to - span.from) / periodMs > STATISTICS_POINTS_MAX) {
    throw new CloudWatchError(
      'InvalidParameterCombinationException',
      `You have requested up to ${Math.ceil((span.to - span.from) / periodMs)} datapoints, which exceeds the limit of 1,440. You may reduce the datapoints requested by increasing Period, or decreasing the time range.`,
    );
  }
  const unit = (await known(metrics, input))?.unit;
  const points = new Map<number, Record<string, unknown>>();
  const each = async (statistic: string, note: (point: Record<string, unknown>, value: number) => void): Promise<void> => {
    for (const { at, value } of (await read(metrics, input, statistic, span, periodMs)) as MetricPoint[]) {
      const point = points.get(at) ?? { Timestamp: new Date(at), Unit: unit };
      note(point, value);
      points.set(at, point);
    }
  };
  for (const name of Statistics) {
    await each(name, (point, value) => {
      point[name] = value;
    });
  }
  for (const name of ExtendedStatistics) {
    await each(name, (point, value) => {
      point['ExtendedStatistics'] = { ...(point['ExtendedStatistics'] as object | undefined), [name]: value };
    });
  }
  return { Label: input.MetricName, Datapoints: [...points.values()] };
}

async function listMetrics(metrics: Metrics, input: Metric & { NextToken?: string }): Promise<unknown> {
  const { Namespace = NAMESPACE, MetricName, Dimensions = [], NextToken = '0' } = input;
  const from = Number(NextToken);
  if (!Number.isInteger(from) || from < 0) throw invalid('The parameter NextToken is invalid.');
  const all = (await metrics.snapshot()).filter(({ partition }) => partition === undefined);
  const listed = all.map(({ metric, table, index, operation, region }) => {
    const indexName = metric.startsWith('Vector') ? 'VectorIndexName' : 'GlobalSecondaryIndexName';
    const own = { TableName: table, [indexName]: index, Operation: operation, ReceivingRegion: region };
    const dimensions = Object.entries(own).flatMap(([Name, Value]) => (Value === undefined ? [] : [{ Name, Value }]));
    return { Namespace: NAMESPACE, MetricName: metric, Dimensions: dimensions };
  });
  const wanted = listed.filter(
    (one) =>
      one.Namespace === Namespace &&
      (MetricName === undefined || one.MetricName === MetricName) &&
      Dimensions.every(({ Name, Value }) =>
        one.Dimensions.some((own) => own.Name === Name && (Value === undefined || own.Value === Value)),
      ),
  );
  const next = from + LIST_PAGE;
  return { Metrics: wanted.slice(from, next), NextToken: next < wanted.length ? String(next) : undefined };
}

const operations: Readonly<Record<string, (metrics: Metrics, input: never) => unknown>> = {
  GetMetricData: getMetricData,
  GetMetricStatistics: getMetricStatistics,
  ListMetrics: listMetrics,
};

/** Answers an operation. Moments are dates. @throws CloudWatchError */
export async function callCloudWatch(metrics: Metrics, operation: string, input: unknown): Promise<unknown> {
  const call = Object.hasOwn(operations, operation) ? operations[operation] : undefined;
  if (call === undefined) {
    const answered = Object.keys(operations).join(', ');
    throw new CloudWatchError(
      'UnknownOperationException',
      `Snowglobe supports the CloudWatch operations ${answered}, not ${operation}.`,
    );
  }
  return call(metrics, input as never);
}
