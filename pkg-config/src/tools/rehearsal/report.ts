// The report of a rehearsal, and its text form.
import { shownCount, shownMoney, shownShare, sum } from './numbers.js';
import type { SplitNote } from './partitions.js';
import type { Bill, Prices } from './prices.js';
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
  /** Stored size at the end of the simulated hours, including AWS's per-item overhead. */
  bytes: number;
}

/** The change in the size of a table or a global secondary index during the first month. */
export interface StorageGrowth {
  /** The table, or `table/index`. */
  place: string;
  /** The size at the start, in GB. */
  from: number;
  /** The size after 30 days, in GB. */
  to: number;
  /** How much more its storage costs in the second month than in the first, in US dollars, including replicas and PITR. */
  increase: number;
}

/** The results for one design. */
export interface DesignReport {
  /** Its name in the plan's `designs`. */
  name: string;
  /** Requests by hour. */
  requests: number[];
  /** Throttled requests by hour. */
  refused: number[];
  /** The consumption of each table and global secondary index. */
  places: PlaceReport[];
  /** Why requests were throttled. */
  reasons: Refusals[];
  /** The busiest partition keys, the hottest first. */
  keys: BusyKey[];
  /** Partition splits. */
  splits: SplitNote[];
  /** The estimated AWS bill. */
  bill: Bill;
  /** The tables and indexes whose size changes. */
  growth: StorageGrowth[];
  /** What AWS may charge for, or deduct, that the bill does not include. */
  notPriced: string[];
}

/** The results of a rehearsal. */
export interface RehearsalReport {
  /** The duration of the load. */
  hours: number;
  /** The seed of the run. */
  seed: number;
  /** The sampling ratio: at least one request in this many was executed. All counts are for the whole load. */
  every: number;
  /** The prices that were applied. */
  prices: Prices;
  /** The results of each design. A plan without `designs` has one. */
  designs: DesignReport[];
}

/** An hour of the rehearsal as a clock shows it: from the second day on, with the day. */
export function shownHour(hour: number): string {
  const minutes = Math.floor(hour * 60 + 1e-6);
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

/** What was executed, in a sentence. */
export function shownLoad({ hours, seed, every }: RehearsalReport): string {
  const sample =
    every === 1
      ? 'Every request was executed'
      : `At least one request in ${shownCount(every)} was executed, and all counts are for the whole load`;
  return `${hours} hour${hours === 1 ? '' : 's'} of load, seed ${seed}. ${sample}.`;
}

export function shownPrices({ region, date }: Prices): string {
  return `Prices: ${region}, ${date}, without the free tier. The bill is for the first 30 days, with storage at its average size.`;
}

/** What the bill of any design leaves out. */
export function notPricedIn({ designs }: RehearsalReport): string[] {
  return [...new Set(designs.flatMap(({ notPriced }) => notPriced))];
}

export function shownGrowth({ place, from, to, increase }: StorageGrowth): string {
  const size = (gigabytes: number): string => (gigabytes < 0.001 ? '0' : shownQuantity(gigabytes));
  const change = `${place} ${to < from ? 'shrinks' : 'grows'} from ${size(from)} to ${size(to)} GB in the first month.`;
  const cost = Math.abs(increase) < 0.005 ? 'the same' : `${shownMoney(Math.abs(increase))} ${increase < 0 ? 'less' : 'more'}`;
  return `${change} Its storage costs ${cost} in the second.`;
}

/** The splits, one entry for each minute, place and reason. */
export function shownSplits(splits: readonly SplitNote[]): string[] {
  const counts = new Map<string, number>();
  for (const { place, hour, reason, key } of splits) {
    const text = `${shownHour(hour)}: \0 of ${place} (${reason}${key === undefined ? '' : `, by sort key within '${key}'`})`;
    counts.set(text, (counts.get(text) ?? 0) + 1);
  }
  return [...counts].map(([text, count]) => text.replace('\0', count === 1 ? 'a partition' : `${count} partitions`));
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
  lines.push('', shownPrices(prices), 'Not priced:', ...notPricedIn(report).map((text) => `  - ${printable(text)}`));
  return `${lines.join('\n')}\n`;
}

function shownThrottled({ requests, refused }: DesignReport): string {
  const count = sum(refused);
  return count === 0 ? 'none' : `${shownCount(count)} (${shownShare(count / sum(requests))})`;
}

function designLines({ name, places, reasons, keys, splits, bill, growth }: DesignReport): string[] {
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
    lines.push(keys[0] === undefined ? 'No key is hot.' : `No key is hot. The busiest: ${printable(shownKey(keys[0]))}`);
  }
  for (const split of shownSplits(splits)) lines.push(`Split at ${printable(split)}`);
  const charges = bill.charges.map(({ place, what, quantity, cost }) => [
    shownMoney(cost),
    shownQuantity(quantity),
    what,
    place,
  ]);
  lines.push('A month:', ...aligned(charges, [0, 1]).map((line) => `  ${line}`));
  for (const one of growth) lines.push(`Growth: ${shownGrowth(one)}`);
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
