// What AWS charges, and the bill of a day.
import { expect, isRecord, rejectUnknown } from '../base/checks.js';

/** Prices in US dollars. */
export interface Prices {
  /** The region and the date for which the prices apply. */
  region: string;
  date: string;
  /** On demand: a million write request units. */
  millionWrites: number;
  /** On demand: a million read request units. */
  millionReads: number;
  /** Provisioned: a write capacity unit for an hour. */
  writeHour: number;
  /** Provisioned: a read capacity unit for an hour. */
  readHour: number;
  /** A gigabyte for a month. */
  storageMonth: number;
  /** A million calls of GetRecords. */
  millionStreamReads: number;
}

/** As the examples on https://aws.amazon.com/dynamodb/pricing have them, for tables of the class Standard, without the free tier. */
const KNOWN: Prices = {
  region: 'us-east-1',
  date: '2026-10-28',
  millionWrites: 0.625,
  millionReads: 0.125,
  writeHour: 0.00065,
  readHour: 0.00013,
  storageMonth: 0.25,
  millionStreamReads: 0.2,
};

/** The known prices with others in their place. @throws TypeError for wrong ones */
export function pricesOf(given: Partial<Prices>): Prices {
  expect(isRecord(given), 'prices', given, 'an object such as { millionWrites: 0.625 }');
  rejectUnknown('field of prices', given, Object.keys(KNOWN));
  for (const [name, value] of Object.entries(given)) {
    const isText = name === 'region' || name === 'date';
    const isFine = isText ? typeof value === 'string' : typeof value === 'number' && value >= 0;
    expect(isFine, `prices.${name}`, value, isText ? 'a string' : 'a price in US dollars');
  }
  return { ...KNOWN, ...given };
}

/** What is charged for a table or a global index. */
export interface Usage {
  /** The table, or `table/index`. */
  readonly place: string;
  /** The capacity that was set, in units times hours; undefined on demand. */
  readonly provisioned: { readonly reads: number; readonly writes: number } | undefined;
  readonly reads: number;
  readonly writes: number;
  /** What is stored at the end. */
  readonly bytes: number;
  readonly streamReads: number;
}

/** A line item of the monthly bill. */
export interface Charge {
  place: string;
  /** What is charged, such as `write units`. */
  what: string;
  /** The quantity per month. */
  quantity: number;
  /** The cost in US dollars. */
  cost: number;
}

/** The cost of a load, in US dollars. */
export interface Bill {
  day: number;
  /** The cost of 30 such days. */
  month: number;
  /** The line items of the month. */
  charges: Charge[];
}

const MONTH_DAYS = 30;
const MONTH_HOURS = MONTH_DAYS * 24;
const GIGABYTE = 2 ** 30;

/** The bill for a load of some hours that comes again and again. */
export function billOf(usages: readonly Usage[], hours: number, prices: Prices): Bill {
  const times = MONTH_HOURS / hours;
  const charges = usages.flatMap(({ place, provisioned, reads, writes, bytes, streamReads }) => {
    const line = (what: string, quantity: number, price: number): Charge => ({ place, what, quantity, cost: quantity * price });
    const capacity =
      provisioned === undefined
        ? [
            line('write units', writes * times, prices.millionWrites / 1e6),
            line('read units', reads * times, prices.millionReads / 1e6),
          ]
        : [
            line('hours of a write unit', provisioned.writes * times, prices.writeHour),
            line('hours of a read unit', provisioned.reads * times, prices.readHour),
          ];
    return [
      ...capacity,
      line('GB stored', bytes / GIGABYTE, prices.storageMonth),
      line('reads of the stream', streamReads * times, prices.millionStreamReads / 1e6),
    ].filter(({ quantity }) => quantity > 0);
  });
  const month = charges.reduce((sum, { cost }) => sum + cost, 0);
  return { day: month / MONTH_DAYS, month, charges };
}
