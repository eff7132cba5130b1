// The report of a rehearsal: what was counted, in proportion to the whole load, and as text.
import { shownCount, shownMoney, shownShare } from './numbers.js';
import type { Design } from './plan.js';
import type { Played, SplitNote } from './player.js';
import { type Bill, billOf, type Prices } from './prices.js';
import type { BusyKey, Refusals } from './tally.js';

/** The consumption of a table or a global secondary index. */
export interface PlaceReport {
  /** The table, or `table/index`. */
  place: string;
  /** Provisioned capacity by hour; absent in on-demand mode. */
  provisioned?: { reads: number[]; writes: number[] };
  /** Consumed read units by hour. */
  reads: number[];
  /** Consumed write units by hour. */
  writes: number[];
  /** Stored size at the end, including AWS's per-item overhead. */
  bytes: number;
}

/** The results for one design. */
export interface DesignReport {
  name: string;
  /** Requests by hour. */
  requests: number[];
  /** Throttled requests by hour. */
  refused: number[];
  places: PlaceReport[];
  /** Why requests were throttled. One request may have several reasons. */
  reasons: Refusals[];
  /** The busiest partition keys, the hottest first. */
  keys: BusyKey[];
  /** Partition splits. */
  splits: SplitNote[];
  bill: Bill;
}

/** The results of a rehearsal. */
export interface RehearsalReport {
  hours: number;
  seed: number;
  /** The sampling ratio: one second in this many was executed. All counts are extrapolated to the whole load. */
  every: number;
  prices: Prices;
  designs: DesignReport[];
}

/** What all designs have in common, and the calls of GetRecords by table. */
interface Frame {
  readonly hours: number;
  readonly prices: Prices;
  readonly streamReads: ReadonlyMap<string, number>;
}

const HOUR_SECONDS = 3_600;

/** Puts what was played in proportion to the whole load, and adds the bill. */
export function reportOf(design: Design, played: Played, frame: Frame): DesignReport {
  const { hours, prices, streamReads } = frame;
  const whole = (counts: readonly number[]): number[] =>
    counts.map((count, hour) => {
      const seconds = played.seconds[hour]!;
      return seconds === HOUR_SECONDS ? count : Math.round((count * HOUR_SECONDS) / seconds);
    });
  const places = played.places.map(({ place, provisioned, reads, writes, bytes }): PlaceReport => {
    return { place, ...(provisioned && { provisioned }), reads: whole(reads), writes: whole(writes), bytes };
  });
  const usages = places.map(({ place, provisioned, reads, writes, bytes }) => ({
    place,
    provisioned: provisioned && { reads: sum(provisioned.reads), writes: sum(provisioned.writes) },
    reads: sum(reads),
    writes: sum(writes),
    bytes,
    streamReads: streamReads.get(place) ?? 0,
  }));
  return {
    name: design.name,
    requests: whole(played.requests),
    refused: whole(played.refused),
    places,
    reasons: played.refusals.map((one) => ({ ...one, hours: whole(one.hours) })),
    keys: [...played.keys],
    splits: [...played.splits],
    bill: billOf(usages, hours, prices),
  };
}

export function sum(counts: readonly number[]): number {
  return counts.reduce((total, count) => total + count, 0);
}

/** An hour of the rehearsal as a clock shows it: from the second day on, with the day. */
export function shownHour(hour: number): string {
  const minutes = Math.floor(hour * 60);
  const clock = [Math.floor(minutes / 60) % 24, minutes % 60].map((part) => String(part).padStart(2, '0')).join(':');
  return hour < 24 ? clock : `day ${Math.floor(hour / 24) + 1}, ${clock}`;
}

/** Hours that follow each other as one span: `08:00-11:00`. */
export function shownHours(hours: readonly number[]): string {
  const spans: [number, number][] = [];
  for (const hour of hours) {
    const last = spans.at(-1);
    if (last !== undefined && last[1] === hour) last[1] = hour + 1;
    else spans.push([hour, hour + 1]);
  }
  return spans.map(([from, to]) => `${shownHour(from)}-${to === 24 ? '24:00' : shownHour(to)}`).join(', ');
}

/** What was played, in a sentence. */
export function shownLoad({ hours, seed, every }: RehearsalReport): string {
  const sample =
    every === 1
      ? 'Every request was played'
      : `One second of every ${shownCount(every)} was played, and all counts are for the whole load`;
  return `${hours} hour${hours === 1 ? '' : 's'} of load, seed ${seed}. ${sample}.`;
}

export function shownPrices({ region, date }: Prices): string {
  return `Prices: ${region}, ${date}, without the free tier. A month has 30 days like this.`;
}

/** The hours in which something was counted. */
export function hoursWith(counts: readonly number[]): number[] {
  return counts.flatMap((count, hour) => (count > 0 ? [hour] : []));
}

/** What a reason of throttling means. */
export function meaningOf(reason: string): string {
  const access = reason.includes('Read') ? 'reads' : 'writes';
  if (reason.includes('KeyRange')) return `more ${access} than one partition serves`;
  if (reason.includes('MaxOnDemand')) return `${access} above the ceiling that is set`;
  if (reason.includes('Provisioned')) return `${access} above the capacity that is set`;
  return `${access} above the quota of the account`;
}

export function shownKey({ place, key, perSecond, access, share, hour }: BusyKey): string {
  const unit = access === 'reads' ? 'read' : 'write';
  return `${place}, key '${key}': ${shownCount(perSecond)} ${unit} units a second at ${shownHour(hour)}, ${shownShare(share)} of what a partition serves`;
}

const BARS = '▁▂▃▄▅▆▇█';

/** A bar for each hour. */
function bars(counts: readonly number[]): string {
  const most = Math.max(...counts);
  if (most === 0) return BARS.charAt(0).repeat(counts.length);
  return counts.map((count) => BARS.charAt(Math.min(BARS.length - 1, Math.floor((count / most) * BARS.length)))).join('');
}

/** The report for a terminal. */
export function reportText(report: RehearsalReport): string {
  const { designs, prices } = report;
  const rows = [
    ['', ...designs.map(({ name }) => printable(name))],
    ['Cost a month', ...designs.map(({ bill }) => shownMoney(bill.month))],
    ['Cost a day', ...designs.map(({ bill }) => shownMoney(bill.day))],
    ['Requests', ...designs.map(({ requests }) => shownCount(sum(requests)))],
    ['Throttled', ...designs.map(shownThrottled)],
    ['Hot keys', ...designs.map(({ keys }) => String(keys.filter(({ isHot }) => isHot).length))],
    ['Splits', ...designs.map(({ splits }) => String(splits.length))],
  ];
  const lines = [shownLoad(report), '', ...aligned(rows, [...rows[0]!.keys()].slice(1))];
  for (const design of designs) lines.push('', ...designLines(design));
  return `${[...lines, '', shownPrices(prices)].join('\n')}\n`;
}

function shownThrottled({ requests, refused }: DesignReport): string {
  const count = sum(refused);
  return count === 0 ? 'none' : `${shownCount(count)} (${shownShare(count / sum(requests))})`;
}

function designLines({ name, places, reasons, keys, splits, bill }: DesignReport): string[] {
  const lines = [printable(name), '='.repeat(printable(name).length)];
  const units = places.flatMap(({ place, reads, writes }) =>
    [
      [place, 'reads', bars(reads), shownCount(sum(reads)), 'units'],
      [place, 'writes', bars(writes), shownCount(sum(writes)), 'units'],
    ].filter((_, at) => sum([reads, writes][at]!) > 0),
  );
  lines.push(...aligned(units, [3]));
  for (const { place, reason, hours } of reasons) {
    lines.push(
      `Throttled: ${shownCount(sum(hours))} ${meaningOf(reason)}, ${shownHours(hoursWith(hours))} (${place}: ${reason})`,
    );
  }
  const hot = keys.filter(({ isHot }) => isHot);
  for (const key of hot) lines.push(`Hot ${shownHours(key.hotHours)}: ${printable(shownKey(key))}`);
  if (hot.length === 0) {
    lines.push(keys[0] === undefined ? 'No key is busy.' : `No key is hot. The busiest: ${printable(shownKey(keys[0]))}`);
  }
  for (const { place, hour, reason } of splits) lines.push(`Split at ${shownHour(hour)}: a partition of ${place} (${reason})`);
  const charges = bill.charges.map(({ place, what, quantity, cost }) => [
    shownMoney(cost),
    shownQuantity(quantity),
    what,
    place,
  ]);
  lines.push('A month:', ...aligned(charges, [0, 1]).map((line) => `  ${line}`));
  return lines;
}

export function shownQuantity(quantity: number): string {
  if (quantity >= 1e6)
    return `${(quantity / 1e6).toLocaleString('en', { maximumFractionDigits: quantity < 1e8 ? 1 : 0 })} million`;
  return quantity < 100 ? quantity.toLocaleString('en', { maximumSignificantDigits: 3 }) : shownCount(quantity);
}

/** Columns, of which some end together, as numbers do. The others begin together. */
function aligned(rows: readonly (readonly string[])[], right: readonly number[]): string[] {
  const widths: number[] = [];
  for (const row of rows) for (const [at, cell] of row.entries()) widths[at] = Math.max(widths[at] ?? 0, cell.length);
  const pad = (cell: string, at: number): string =>
    right.includes(at) ? cell.padStart(widths[at]!) : cell.padEnd(widths[at]!);
  return rows.map((row) => row.map(pad).join('  ').trimEnd());
}

/** A text without characters that move the cursor of a terminal. */
function printable(text: string): string {
  return text.replaceAll(/\p{Cc}/gu, ' ');
}
