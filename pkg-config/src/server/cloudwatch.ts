// The three operations of CloudWatch that read metrics: GetMetricData, GetMetricStatistics and ListMetrics, of the namespace `AWS/DynamoDB`.
import type { MetricDimension, MetricPoint, MetricStatistic, Metrics } from '../metrics/metrics.js';

const NAMESPACE = 'AWS/DynamoDB';
const LIST_PAGE = 500;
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

interface DataQuery {
  Id: string;
  MetricStat?: { Metric: Metric; Period: number; Stat: string };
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
function known(metrics: Metrics, { Namespace, MetricName, Dimensions = [] }: Metric) {
  const kind = metrics.describe().find(({ metric }) => metric === MetricName);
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
  if (Number.isNaN(ms)) throw new CloudWatchError('MissingRequiredParameterException', `The parameter ${name} is required.`);
  return ms;
}

/** A period in milliseconds. Numbers are of whole minutes. */
function period(seconds: unknown): number {
  const isPeriod =
    Number.isInteger(seconds) && ([1, 5, 10, 20, 30].includes(seconds as number) || (seconds as number) % 60 === 0);
  if (!isPeriod || (seconds as number) <= 0) throw invalid('The parameter Period must be a multiple of 60.');
  return Math.max(60, seconds as number) * 1000;
}

function read(metrics: Metrics, metric: Metric, statistic: string, span: { from: number; to: number }, periodMs: number) {
  if (!(span.from < span.to)) throw invalid('The parameter StartTime must be less than the parameter EndTime.');
  const series = known(metrics, metric);
  if (!/^(?:Sum|Average|Minimum|Maximum|SampleCount|p\d{1,2}(?:\.\d+)?|p100)$/.test(statistic)) {
    throw invalid(`The value ${statistic} for parameter Stat is not supported.`);
  }
  if (series === undefined) return [];
  const { unit: _, ...query } = series;
  const points = metrics.read({ ...query, ...span, periodMs, statistic: statistic as MetricStatistic });
  return points.filter(({ value }) => !Number.isNaN(value));
}

function getMetricData(metrics: Metrics, input: GetMetricData): unknown {
  const { MetricDataQueries: queries = [], ScanBy, NextToken, MaxDatapoints = DATA_POINTS_MAX } = input;
  const span = { from: moment('StartTime', input.StartTime), to: moment('EndTime', input.EndTime) };
  const skipped = Number(NextToken ?? 0);
  if (!Number.isInteger(skipped) || skipped < 0) throw invalid('The parameter NextToken is invalid.');
  if (queries.length === 0) throw invalid('The parameter MetricDataQueries must have at least one element.');
  let [at, isCut] = [0, false];
  const results = queries.map(({ Id, MetricStat, Label }) => {
    if (MetricStat === undefined)
      throw invalid(`Snowglobe does not support metric math expressions: ${Id} must have a MetricStat.`);
    const { Metric, Period, Stat } = MetricStat;
    const points = read(metrics, Metric, Stat, span, period(Period));
    if (ScanBy !== 'TimestampAscending') points.reverse();
    const own = points.filter(() => at++ >= skipped && at <= skipped + MaxDatapoints);
    isCut ||= at > skipped + MaxDatapoints;
    return {
      Id,
      Label: Label ?? Metric.MetricName,
      Timestamps: own.map((point) => new Date(point.at)),
      Values: own.map(({ value }) => value),
      StatusCode: isCut ? 'PartialData' : 'Complete',
    };
  });
  const shown = results.filter((_, place) => queries[place]!.ReturnData !== false);
  return { MetricDataResults: shown, Messages: [], NextToken: isCut ? String(skipped + MaxDatapoints) : undefined };
}

function getMetricStatistics(metrics: Metrics, input: GetMetricStatistics): unknown {
  const { Statistics = [], ExtendedStatistics = [] } = input;
  const span = { from: moment('StartTime', input.StartTime), to: moment('EndTime', input.EndTime) };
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
  const unit = known(metrics, input)?.unit;
  const points = new Map<number, Record<string, unknown>>();
  const each = (statistic: string, note: (point: Record<string, unknown>, value: number) => void): void => {
    for (const { at, value } of read(metrics, input, statistic, span, periodMs) as MetricPoint[]) {
      const point = points.get(at) ?? { Timestamp: new Date(at), Unit: unit };
      note(point, value);
      points.set(at, point);
    }
  };
  for (const name of Statistics) {
    each(name, (point, value) => {
      point[name] = value;
    });
  }
  for (const name of ExtendedStatistics) {
    each(name, (point, value) => {
      point['ExtendedStatistics'] = { ...(point['ExtendedStatistics'] as object | undefined), [name]: value };
    });
  }
  return { Label: input.MetricName, Datapoints: [...points.values()] };
}

function listMetrics(metrics: Metrics, input: Metric & { NextToken?: string }): unknown {
  const { Namespace = NAMESPACE, MetricName, Dimensions = [], NextToken = '0' } = input;
  const from = Number(NextToken);
  if (!Number.isInteger(from) || from < 0) throw invalid('The parameter NextToken is invalid.');
  const all = metrics.snapshot().filter(({ partition }) => partition === undefined);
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
export function callCloudWatch(metrics: Metrics, operation: string, input: unknown): unknown {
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
