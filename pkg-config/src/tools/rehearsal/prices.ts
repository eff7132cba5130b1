// What AWS charges, and the bill of a day.
import { expect, isRecord, rejectUnknown } from '../../base/checks.js';

/** Prices in US dollars. Replicated writes cost the same as other writes. */
export interface Prices {
  /** The region of the prices, in which the load runs. Default: `'us-east-1'`. */
  region: string;
  /** The date of the prices. Default: `'2026-10-28'`. */
  date: string;
  /** A million on-demand write request units. Default: 0.625. */
  millionWrites: number;
  /** A million on-demand read request units. Default: 0.125. */
  millionReads: number;
  /** A provisioned write capacity unit for an hour. Default: 0.00065. */
  writeHour: number;
  /** A provisioned read capacity unit for an hour. Default: 0.00013. */
  readHour: number;
  /** A GB-month of storage. Default: 0.25. */
  storageMonth: number;
  /** A million GetRecords calls. Default: 0.2. */
  millionStreamReads: number;
  /** `millionWrites` in the Standard-Infrequent Access (Standard-IA) table class. Default: 0.78. */
  infrequentMillionWrites?: number;
  /** `millionReads` in the Standard-IA class. Default: 0.155. */
  infrequentMillionReads?: number;
  /** `writeHour` in the Standard-IA class. Default: 0.00081. */
  infrequentWriteHour?: number;
  /** `readHour` in the Standard-IA class. Default: 0.00016. */
  infrequentReadHour?: number;
  /** `storageMonth` in the Standard-IA class. Default: 0.1. */
  infrequentStorageMonth?: number;
  /** A GB-month of point-in-time recovery. Default: 0.2. */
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
  /** The table or index that is charged. */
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
  /** The average cost of a day in the first month. */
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
