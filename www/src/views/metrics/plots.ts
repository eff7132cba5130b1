// The six plots: which metrics they show, and how.
import type { Backend } from '../../backend/backend.js';
import type { PartitionDescription } from '../../backend/cluster.js';
import type { MetricPoint } from '../../backend/metrics.js';
import type { ColourName } from '../../parts/canvas.js';
import { regionTime } from '../../state/region.js';
import type { Scope } from './scope.js';

export interface LineKind {
  readonly name: string;
  readonly colour: ColourName;
  /** Metrics whose values are added. */
  readonly metrics: readonly string[];
  readonly statistic: string;
  /** True if it is told by the second. CloudWatch counts by the minute. */
  readonly isBySecond?: true;
  /** The tables and indexes whose values are added. Default: the page's scope. */
  readonly scopes?: readonly Scope[];
}

export interface PlotKind {
  readonly title: string;
  readonly unit: string;
  readonly shape: 'area' | 'line' | 'bars';
  /** True if it is measured for whole tables only. */
  readonly isOfTable?: boolean;
  readonly lines: readonly LineKind[];
}

const THROTTLES: LineKind = {
  name: 'events',
  colour: 'coral',
  metrics: ['ReadThrottleEvents', 'WriteThrottleEvents'],
  statistic: 'Sum',
};

const PLOTS: readonly PlotKind[] = [
  {
    title: 'Read capacity',
    unit: 'RCU',
    shape: 'area',
    lines: [{ name: 'consumed', colour: 'leaf', metrics: ['ConsumedReadCapacityUnits'], statistic: 'Sum', isBySecond: true }],
  },
  {
    title: 'Write capacity',
    unit: 'WCU',
    shape: 'area',
    lines: [{ name: 'consumed', colour: 'ice', metrics: ['ConsumedWriteCapacityUnits'], statistic: 'Sum', isBySecond: true }],
  },
  {
    title: 'Request latency',
    unit: 'ms',
    shape: 'line',
    isOfTable: true,
    lines: [
      { name: 'p99', colour: 'lamp', metrics: ['SuccessfulRequestLatency'], statistic: 'p99' },
      { name: 'p50', colour: 'muted', metrics: ['SuccessfulRequestLatency'], statistic: 'p50' },
    ],
  },
  {
    title: 'Throttle events',
    unit: 'per minute',
    shape: 'bars',
    lines: [THROTTLES],
  },
  {
    title: 'Stale reads',
    unit: 'per minute',
    shape: 'bars',
    lines: [{ name: 'reads', colour: 'coral', metrics: ['StaleReads'], statistic: 'Sum' }],
  },
  {
    title: 'Failed conditional checks',
    unit: 'per minute',
    shape: 'bars',
    isOfTable: true,
    lines: [{ name: 'requests', colour: 'lilac', metrics: ['ConditionalCheckFailedRequests'], statistic: 'Sum' }],
  },
];

/** CloudWatch counts a write that a GSI throttles only for the GSI. The table's write fails all the same, so its plot includes its indexes. */
export function plotsOf(scope: Scope, partitions: readonly PartitionDescription[]): readonly PlotKind[] {
  const names = new Set(
    partitions.flatMap(({ table, index }) => (table === scope.table && index !== undefined ? [index] : [])),
  );
  if (names.size === 0 || (scope.index ?? scope.partition) !== undefined) return PLOTS;
  const indexes = [...names].map((index) => ({ ...scope, index }));
  const lines: readonly LineKind[] = [
    { ...THROTTLES, scopes: [scope, ...indexes] },
    { ...THROTTLES, name: 'in indexes', colour: 'lamp', scopes: indexes },
  ];
  return PLOTS.map((kind) => (kind.lines.includes(THROTTLES) ? { ...kind, lines } : kind));
}

export const MINUTE_MS = 60_000;

/** How many of the last minutes can be shown. */
export const SPANS = { 15: '15 min', 60: '1 h', 180: '3 h' } as const;
export type Span = keyof typeof SPANS;

/** The span that an address has; an hour if it has none. */
export function spanOf(minutes: string | undefined): Span {
  return (Object.keys(SPANS).map(Number) as Span[]).find((span) => String(span) === minutes) ?? 60;
}

/** The values of a line by minutes, the oldest first; undefined where nothing was measured. */
export type Values = readonly (number | undefined)[];

/** Reads what a plot shows, from the minute `first` on. */
export async function readPlot(region: Backend, { lines, isOfTable }: PlotKind, scope: Scope, first: number, minutes: number) {
  const of = isOfTable === true ? { table: scope.table } : scope;
  return Promise.all(
    lines.map(async ({ metrics, statistic, isBySecond, scopes = [of] }) => {
      const queries = scopes.flatMap((place) =>
        metrics.map((metric) => region.measured('get', { metric, statistic, ...place, from: first })),
      );
      const values = new Array<number | undefined>(minutes).fill(undefined);
      for (const { at, value } of ((await Promise.all(queries)) as (readonly MetricPoint[])[]).flat()) {
        const minute = Math.round((at - first) / MINUTE_MS);
        // The present minute has not had all its seconds.
        const seconds = Math.max(1, Math.min(MINUTE_MS, regionTime() - at) / 1_000);
        if (minute >= 0 && minute < minutes) values[minute] = (values[minute] ?? 0) + value / (isBySecond ? seconds : 1);
      }
      return values as Values;
    }),
  );
}
