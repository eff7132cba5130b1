// Counts the bucket calls of an archived tenant, on a simulated Durable Object and simulated time. It prints the rows of docs/internals/archive.md.

import { ArchivedShop, DAY_MS } from '../tests/js/cloudflare/archive-support.mjs';
import { incompressibleString } from '../tests/support/incompressible.mjs';

const HOUR_MS = DAY_MS / 24;
const MONTH_MS = 30 * DAY_MS;
const ITEMS = 1_000;

/** The warm-up of the hourly tenant exceeds its retention period, so its count includes pruning. */
const TENANTS = {
  Idle: { everyMs: MONTH_MS, warmUpMs: 0, countedMs: MONTH_MS, isIdle: true },
  'A write every hour': { everyMs: HOUR_MS, warmUpMs: 3 * DAY_MS, countedMs: 10 * DAY_MS },
  'Busy: 4 KB every 2 seconds': { everyMs: 2_000, warmUpMs: 0, countedMs: 3 * HOUR_MS },
};

for (const [name, { everyMs, warmUpMs, countedMs, isIdle }] of Object.entries(TENANTS)) {
  const shop = new ArchivedShop({ splitBytes: undefined, archive: { days: 2 } });
  let count = 0;
  const run = async (ms) => {
    for (const end = count + ms / everyMs; count < end; count += 1) {
      if (!isIdle) await shop.put([count % ITEMS], { text: incompressibleString(4_000, count) });
      await shop.root.advance(everyMs);
    }
  };
  await shop.put([0]);
  await shop.untilAsleep();
  await run(warmUpMs);
  shop.bucket.calls = {};
  await run(countedMs);
  const perMonth = (method) => Math.round(((shop.bucket.calls[method] ?? 0) * MONTH_MS) / countedMs).toLocaleString('en');
  console.log(`| ${name} | ${['put', 'list', 'get', 'delete'].map(perMonth).join(' | ')} |`);
}
