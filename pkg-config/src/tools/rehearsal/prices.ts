// What AWS charges, and the bill of a day.
import { expect, isRecord, rejectUnknown } from '../../base/checks.js';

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
  /** `millionWrites` in the Standard-Infrequent Access table class. */
  infrequentMillionWrites?: number;
  /** `millionReads` in that class. */
  infrequentMillionReads?: number;
  /** `writeHour` in that class. */
  infrequentWriteHour?: number;
  /** `readHour` in that class. */
  infrequentReadHour?: number;
  /** `storageMonth` in that class. */
  infrequentStorageMonth?: number;
  /** Point-in-time recovery of a gigabyte for a month. */
  recoveryMonth?: number;
}

/** As the examples on https://aws.amazon.com/dynamodb/pricing have them, without the free tier. */
const KNOWN: Required<Prices> = {
  region: 'us-east-1',
  date: '2026-10-28',
  millionWrites: 0.625,
  millionReads: 0.125,
  writeHour: 0.00065,
  readHour: 0.00013,
  storageMonth: 0.25,
  millionStreamReads: 0.2,
  infrequentMillionWrites: 0.78,
  infrequentMillionReads: 0.155,
  infrequentWriteHour: 0.00081,
  infrequentReadHour: 0.00016,
  infrequentStorageMonth: 0.1,
  recoveryMonth: 0.2,
};

/** The known prices with others in their place. @throws TypeError for wrong ones */
export function pricesOf(given: Partial<Prices>): Required<Prices> {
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
  /** The average size in the month. */
  readonly bytes: number;
  readonly streamReads: number;
  readonly isInfrequentAccess?: boolean;
  /** Whether its writes are those of a global table. They cost the same. */
  readonly isReplicated?: boolean;
  readonly hasRecovery?: boolean;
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
  /** The cost of the first 30 days. */
  month: number;
  /** The line items of the month. */
  charges: Charge[];
}

const MONTH_DAYS = 30;
export const MONTH_HOURS = MONTH_DAYS * 24;
export const GIGABYTE = 2 ** 30;

/** The bill for a load of some hours that comes again and again. */
export function billOf(usages: readonly Usage[], hours: number, all: Required<Prices>): Bill {
  const times = MONTH_HOURS / hours;
  const charges = usages.flatMap((usage) => {
    const { place, provisioned, reads, writes, bytes, streamReads } = usage;
    const prices = usage.isInfrequentAccess ? infrequentAccess(all) : all;
    const write = usage.isReplicated ? 'replicated write' : 'write';
    const line = (what: string, quantity: number, price: number): Charge => ({ place, what, quantity, cost: quantity * price });
    const capacity =
      provisioned === undefined
        ? [
            line(`${write} units`, writes * times, prices.millionWrites / 1e6),
            line('read units', reads * times, prices.millionReads / 1e6),
          ]
        : [
            line(`hours of a ${write} unit`, provisioned.writes * times, prices.writeHour),
            line('hours of a read unit', provisioned.reads * times, prices.readHour),
          ];
    return [
      ...capacity,
      line('GB stored', bytes / GIGABYTE, prices.storageMonth),
      line('GB of point-in-time recovery', usage.hasRecovery ? bytes / GIGABYTE : 0, prices.recoveryMonth),
      line('reads of the stream', streamReads * times, prices.millionStreamReads / 1e6),
    ].filter(({ quantity }) => quantity > 0);
  });
  const month = charges.reduce((sum, { cost }) => sum + cost, 0);
  return { day: month / MONTH_DAYS, month, charges };
}

function infrequentAccess(prices: Required<Prices>): Required<Prices> {
  return {
    ...prices,
    millionWrites: prices.infrequentMillionWrites,
    millionReads: prices.infrequentMillionReads,
    writeHour: prices.infrequentWriteHour,
    readHour: prices.infrequentReadHour,
    storageMonth: prices.infrequentStorageMonth,
  };
}
