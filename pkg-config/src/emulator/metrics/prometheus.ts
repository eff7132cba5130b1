// Metrics in the Prometheus text format.
import type { MeasuredSeries } from '../../database/engine/engine.js';
import type { MetricDescription } from './metrics.js';

/** The prefix of every metric name, as in Prometheus's CloudWatch exporter. */
const PREFIX = 'aws_dynamodb_';

/** Converts `ConsumedReadCapacityUnits` to `aws_dynamodb_consumed_read_capacity_units`. */
function nameOf(metric: string): string {
  return PREFIX + metric.replace(/(?!^)[A-Z]/g, '_$&').toLowerCase();
}

function labels({ table, index, operation, region }: MeasuredSeries): string {
  const all = Object.entries({ table, index, operation, receiving_region: region }).filter(([, value]) => value !== undefined);
  // Table, index and region names contain no characters that need escaping in a label.
  return all.length === 0 ? '' : `{${all.map(([name, value]) => `${name}="${value}"`).join(',')}}`;
}

/** Formats the metrics since the database was opened: counters, summaries of durations, and gauges of current table settings. */
export function prometheusText(kinds: readonly MetricDescription[], totals: readonly MeasuredSeries[]): string {
  const lines: string[] = [];
  for (const { metric, unit, statistics } of kinds) {
    const own = totals.filter((series) => series.metric === metric);
    if (own.length === 0) continue;
    const name = nameOf(metric);
    const head = (full: string, type: string): void => {
      lines.push(`# HELP ${full} ${metric} of Amazon CloudWatch`, `# TYPE ${full} ${type}`);
    };
    if (unit === 'Milliseconds') {
      // Prometheus measures durations in seconds.
      head(`${name}_seconds`, 'summary');
      for (const series of own) {
        const [, count, sum] = series.numbers as [number, number, number];
        lines.push(`${name}_seconds_sum${labels(series)} ${sum / 1000}`, `${name}_seconds_count${labels(series)} ${count}`);
      }
    } else if (statistics[0] === 'Sum') {
      head(`${name}_total`, 'counter');
      for (const series of own) lines.push(`${name}_total${labels(series)} ${series.numbers[2]}`);
    } else {
      head(name, 'gauge');
      for (const series of own) lines.push(`${name}${labels(series)} ${series.numbers[4]}`);
    }
  }
  return `${lines.join('\n')}\n`;
}
