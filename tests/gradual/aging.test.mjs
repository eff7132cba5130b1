// The calendar of a healthy application costs about as much as it does on the previous release.

import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { excessesOf } from '../js/budgets/aging/checks.mjs';
import { DEPLOYMENTS, runCalendar } from '../js/budgets/aging/run.mjs';
import { PACKAGES } from './releases.mjs';

const COSTS = ['calls', 'writtenBytes', 'downloadedBytes'];

for (const name of DEPLOYMENTS) {
  test(`${name}: no week has more than 1.5 times the storage calls, written bytes or downloads of old`, async (t) => {
    const { weeks: baseline } = await runCalendar(t, name, dirname(PACKAGES.old));
    const { weeks } = await runCalendar(t, name);
    assert.ok(baseline.some(({ calls, writtenBytes }) => calls > 0 && writtenBytes > 0));
    const excesses = weeks.flatMap((week, at) =>
      excessesOf(week, baseline[at], COSTS).map((excess) => `week ${at}, ${excess}`),
    );
    assert.deepEqual(excesses, []);
  });
}
