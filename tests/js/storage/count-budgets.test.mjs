// The benchmark's targets for reads, bytes and round trips, on an eighth of its data and cache. Time is virtual, so each count is the same on every run.

import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { orderSizes } from '../../../bench/sizes.mjs';
import { host } from '../model/host.mjs';

host.installImmediates();
const { COUNTS, loadOrders, measureCounts, measureRoundTrips, ROUND_TRIPS } = await import(
  '../../../bench/slow-storage/counts.mjs'
);

const SCALE = 1 / 8;
/** The reserve and the previous checkpoint retain whole segments, which are a larger share of a small database. */
const BUDGETS = {
  ...COUNTS,
  loadSpace: { ...COUNTS.loadSpace, target: 1.25 },
  overwriteSpace: { ...COUNTS.overwriteSpace, target: 1.25 },
};
/** tests/js/scheduler/round-trips.test.mjs asserts the same targets for these, on a cold cache. */
const COVERED = /^(BatchGetItem|Scan page|Get, 256|Query of 20, 32|Overwrite, 32)/;

const inVirtualTime = (promise) => host.until(promise).then(() => promise);

const loaded = await inVirtualTime(loadOrders(orderSizes(200_000, SCALE)));
const counts = await inVirtualTime(measureCounts(loaded));
after(() => inVirtualTime(loaded.db.close()));

for (const [name, { title, target }] of Object.entries(BUDGETS)) {
  test(`${title}: at most ${target}`, (t) => {
    t.diagnostic(`${counts[name]}`);
    assert.ok(counts[name] <= target, `${counts[name]}`);
  });
}

for (const row of ROUND_TRIPS.filter(({ title }) => !COVERED.test(title))) {
  test(`${row.title}: at most ${row.target} round trips`, async (t) => {
    loaded.storage.delayMs = 20;
    const length = row.inFlight === 1 ? row.length : row.length * SCALE;
    const { trips } = await inVirtualTime(measureRoundTrips(loaded, { ...row, length }));
    t.diagnostic(`${trips}`);
    assert.ok(trips > 0.5 && trips <= row.target, `${trips} round trips`);
  });
}
