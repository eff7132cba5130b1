// An attempt that keeps its changes in memory until its commit would exceed the limit. All databases of a process share that, so this test
// has a file of its own.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { census, doublePrices, fill, template, wholeAt } from '../../support/doubled-prices.mjs';
import { wasmMemoryBytes } from '../support/wasm-memory.mjs';

const MB = 2 ** 20;
const DATA = { count: 4_000, bytes: 10_500 };

test('a database of ten times its cache upgrades in bounded memory', async (t) => {
  const options = { storage: new MemoryStorage(), template, cacheBytes: 4 * MB };
  {
    await using db = await Snowglobe.open({ ...options, version: 1 });
    await fill(db, DATA);
    assert.ok((await db.storageStats()).storedBytes > 9 * options.cacheBytes);
  }
  const before = wasmMemoryBytes();
  await using db = await Snowglobe.open({ ...options, version: 2, upgrade: (db) => doublePrices(db) });
  const report = `wasm memory: ${before / MB} MB before the upgrade, ${wasmMemoryBytes() / MB} MB after`;
  t.diagnostic(report);
  // A change holds the old and the new item.
  assert.ok(wasmMemoryBytes() < DATA.count * DATA.bytes, report);
  assert.deepEqual(await census(db), wholeAt(2, DATA.count));
});
