// A plan of what a region has really been asked in its last hours.

import type { Document } from '../../database/template/definition.js';
import type { HeatMinute, HeatQuery, MetricMinute, MetricSeries } from '../../emulator/metrics/metrics.js';
import type { ItemsPlan, LoadLine, Rate, RehearsalPlan, RequestKind, TablePlan } from './plan.js';
import { tablePlanOf } from './table-settings.js';

/** A region that tells what it has measured. */
export interface Recorded {
  call(operation: string, input: object): Promise<Document>;
  snapshot(): Promise<MetricSeries[]>;
  heat(query: HeatQuery): Promise<HeatMinute[]>;
}

const MINUTE_MS = 60_000;
const HOUR_MINUTES = 60;
/** For so long a region keeps what it has measured. */
const MINUTES_KEPT = 180;
/** More keys than this, a plan does not have. */
const KEYS_MAX = 10_000_000;
/** From this share of the requests on, one key is worth telling. */
const HOT_SHARE = 0.1;

/** The operations on one place, as plans call them. */
const SINGLE: Readonly<Record<string, RequestKind>> = {
  PutItem: 'put',
  UpdateItem: 'update',
  DeleteItem: 'delete',
  GetItem: 'get',
  Query: 'query',
  Scan: 'scan',
};

/** A number for each minute of the record. */
type Counts = readonly number[];

/** The minutes from the first request to the last. */
class Span {
  private readonly first: number;
  readonly minutes: number;

  constructor(series: readonly MetricSeries[]) {
    const moments = series.flatMap(({ minutes }) => minutes.map(({ at }) => at));
    this.first = moments.reduce((one, other) => Math.min(one, other), Number.POSITIVE_INFINITY);
    const last = moments.reduce((one, other) => Math.max(one, other), Number.NEGATIVE_INFINITY);
    this.minutes = moments.length === 0 ? 0 : (last - this.first) / MINUTE_MS + 1;
  }

  counts(series: readonly MetricSeries[], member: 'SampleCount' | 'Sum'): Counts {
    const counts = new Array<number>(this.minutes).fill(0);
    for (const { at, [member]: count } of series.flatMap(({ minutes }) => minutes)) {
      const minute = (at - this.first) / MINUTE_MS;
      if (counts[minute] !== undefined) counts[minute] += count;
    }
    return counts;
  }
}

/**
 * Describes what a region was asked in the last three hours, and the tables as they are now. Batches, transactions and statements are taken for
 * single puts and gets that use as many units.
 *
 * @throws Error if it was asked nothing
 */
export async function recordedPlan(region: Recorded): Promise<RehearsalPlan> {
  const { definitionAt, recoveryAt } = await import('../../database/template/template.js');
  const call: Recorded['call'] = (operation, input) => region.call(operation, input);
  const all = await region.snapshot();
  const asked = all.filter(({ table, operation }) => table !== undefined && operation !== undefined);
  const span = new Span(asked);
  const tables: TablePlan[] = [];
  const items: Record<string, ItemsPlan> = {};
  const load: LoadLine[] = [];
  for (const table of new Set(asked.flatMap((series) => series.table ?? []))) {
    const definition = await definitionAt(call, table);
    // It was deleted since.
    if (definition === undefined) continue;
    const { Table } = await region.call('DescribeTable', { TableName: table });
    const measured = all.filter(
      (series) => series.table === table && series.index === undefined && series.partition === undefined,
    );
    const found = itemsOf(Table as { ItemCount: number; TableSizeBytes: number });
    const keys = hottestOf(await region.heat({ table, minutes: MINUTES_KEPT }));
    const lines = [...requestsOf(measured, span, found.bytes)].filter(([, counts]) => counts.some((count) => count > 0));
    if (lines.length === 0) continue;
    tables.push(tablePlanOf({ ...definition, recovery: await recoveryAt(call, table) }));
    items[table] = found;
    for (const [request, counts] of lines) {
      const limit = request === 'query' || request === 'scan' ? returnedBy(measured, request) : undefined;
      const line: LoadLine = { request, table, rate: rateOf(counts) };
      load.push({ ...line, ...(keys !== undefined && { keys }), ...(limit !== undefined && { limit }) });
    }
  }
  if (load.length === 0) throw new Error('No table received requests in the last three hours, so there is no load to record');
  return { hours: Math.ceil(span.minutes / HOUR_MINUTES), tables, items, load };
}

function itemsOf({ ItemCount, TableSizeBytes }: { ItemCount: number; TableSizeBytes: number }): ItemsPlan {
  if (ItemCount === 0) return {};
  return { bytes: Math.ceil(TableSizeBytes / ItemCount), keys: Math.min(ItemCount, KEYS_MAX), stored: ItemCount };
}

/** How many requests of each kind a table got, throttled ones too. */
function requestsOf(measured: readonly MetricSeries[], span: Span, bytes = 1): Map<RequestKind, Counts> {
  const count = (metric: string, member: 'SampleCount' | 'Sum', operation?: string): Counts =>
    span.counts(
      measured.filter((series) => series.metric === metric && series.operation === operation),
      member,
    );
  const requests = new Map(
    Object.entries(SINGLE).map(([operation, kind]) => [
      kind,
      sum(count('SuccessfulRequestLatency', 'SampleCount', operation), count('ThrottledRequests', 'Sum', operation)),
    ]),
  );
  if (measured.every(({ operation }) => operation === undefined || operation in SINGLE)) return requests;
  const of = (kind: RequestKind): Counts => requests.get(kind)!;
  const writes = sum(of('put'), of('update'), of('delete'));
  const writeUnits = Math.ceil(bytes / 1_024);
  requests.set('put', sum(of('put'), beyond(count('ConsumedWriteCapacityUnits', 'Sum'), writes, writeUnits)));
  // What queries and scans have read of the rest is not known.
  if (sum(of('query'), of('scan')).some((queries) => queries > 0)) return requests;
  const readUnits = Math.ceil(bytes / 4_096) / 2;
  requests.set('get', sum(of('get'), beyond(count('ConsumedReadCapacityUnits', 'Sum'), of('get'), readUnits)));
  return requests;
}

function sum(first: Counts, ...others: Counts[]): Counts {
  return first.map((count, minute) => others.reduce((total, other) => total + other[minute]!, count));
}

/** How many requests there must have been beside those that are `known`, if each takes so many units. */
function beyond(units: Counts, known: Counts, unitsEach: number): Counts {
  return units.map((used, minute) => Math.max(0, Math.round(used / unitsEach) - known[minute]!));
}

/** How many items a query or a scan has returned, on average. */
function returnedBy(measured: readonly MetricSeries[], request: 'query' | 'scan'): number | undefined {
  const series = measured.filter(
    ({ metric, operation = '' }) => metric === 'ReturnedItemCount' && SINGLE[operation] === request,
  );
  const minutes = series.flatMap((one) => one.minutes);
  const total = (member: keyof MetricMinute): number => minutes.reduce((all, minute) => all + minute[member], 0);
  return minutes.length === 0 ? undefined : Math.max(1, Math.round(total('Sum') / total('SampleCount')));
}

/** The share of the load that one key has, if a part of the hashes has much more than the others. */
function hottestOf(minutes: readonly HeatMinute[]): number | undefined {
  const units: number[] = [];
  for (const { reads, writes } of minutes) {
    for (const [part, read] of reads.entries()) units[part] = (units[part] ?? 0) + read + writes[part]!;
  }
  const total = units.reduce((all, one) => all + one, 0);
  const sorted = units.toSorted((one, other) => one - other);
  const usual = sorted[Math.floor(sorted.length / 2)];
  if (usual === undefined || total === 0) return undefined;
  const share = (sorted.at(-1)! - usual) / total;
  return share < HOT_SHARE ? undefined : Number(share.toFixed(2));
}

/** Numbers in a plan have so many parts of one: few enough to be read, and enough that no second and no request is lost. */
const PARTS = 100_000;

/** Requests a second, by hours since the record began. */
function rateOf(counts: Counts): Rate {
  const rate: Record<string, number> = {};
  const set = (parts: number, count: number): void => {
    rate[parts / PARTS] = Math.ceil((count / 60) * PARTS) / PARTS;
  };
  for (const [minute, count] of [...counts, 0].entries()) {
    const before = counts[minute - 1];
    if (count === before) continue;
    const begins = Math.floor((minute / HOUR_MINUTES) * PARTS);
    // Between two hours of a plan the rate changes evenly.
    if (before !== undefined) set(begins - 1, before);
    set(begins, count);
  }
  return { ...rate, 24: 0 };
}
