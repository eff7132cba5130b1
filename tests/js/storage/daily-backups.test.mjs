// With a daily backup, the storage follows the distinct data. TEST_SCALE=full plays 100 days, at 10 MB and 100 MB.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { DailyBackups } from '../../support/daily-backups.mjs';
import { scaled } from '../../support/scale.mjs';
import { Store } from '../shared/store.mjs';
import { LAYOUTS } from '../support/layouts.mjs';

/** The layout, the number of items, and their size. */
const SMALL = [
  ['locked', 1_000, 10_000],
  // The merges of some backups take a further step, and one that is taken during the erasure gets a merge of its own.
  ['locked', 100, 100_000],
];
const LARGE = [
  // The table's newer runs are in the size class of the one that it shares.
  ['locked', 10_000, 1_000],
  ['shared', 1_000, 10_000],
  ['locked', 10_000, 10_000],
];

for (const [layout, items, itemBytes] of scaled(SMALL, [...SMALL, ...LARGE])) {
  test(`${layout}: 30 daily backups of ${items} items of ${itemBytes} bytes take less than twice the distinct data`, async () => {
    const store = new Store();
    const app = new DailyBackups({ storage: LAYOUTS[layout](store) }, items, itemBytes);
    while (app.day < scaled(40, 100)) {
      await app.liveADay(Snowglobe);
      // Until the first cleanup, the log or the reserve of the initial load can be as large as the data.
      if (app.day <= 3) continue;
      assert.ok(store.bytes < 2 * app.distinctBytes, `day ${app.day}: ${store.bytes} bytes for ${app.distinctBytes}`);
      // A side run for each of 90 sets of backups, and no segment for each step of a merge in it.
      const segments = store.keys('segment').filter((key) => !key.includes('.')).length;
      assert.ok(segments < 130 + app.distinctBytes / 500_000, `day ${app.day}: ${segments} segments`);
    }
    const [stored, erased] = [Buffer.concat([...store.values.values()]), app.erasedTexts.slice(-20)];
    assert.ok(erased.length > 5);
    assert.deepEqual(
      erased.filter((text) => stored.includes(text)),
      [],
    );
    for (const age of [0, 14, 29]) assert.deepEqual(await app.wrongItems(Snowglobe, age), []);
    assert.deepEqual(await app.visit(Snowglobe, (db) => db.verify()), []);
  });
}
