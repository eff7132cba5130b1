// An object has no timer for a trim. It releases the inputs of an import's last merges at once, and then stays idle.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incompressibleString } from '../../support/incompressible.mjs';
import { assertCompact, INDEXED, importItems, importsEndingAt, TableName } from '../support/imports.mjs';
import { Shop } from './spread-support.mjs';

const DAY_MS = 86_400_000;

for (const { name, template, count } of importsEndingAt([200, 400], [200])) {
  test(`${name}: the idle object keeps no merged segments, and needs no alarm for that`, async () => {
    const shop = new Shop({ template, splitBytes: undefined });
    const { root } = shop;
    const operations = [];
    shop.storageFault = (operation) => void operations.push(operation);
    await shop.wait(importItems(shop.doc, count));
    await root.advance(100);
    assert.ok(!operations.splice(0).includes('setAlarm'));
    const stored = new Map(root.disk.values);
    await root.advance(2 * DAY_MS);
    assert.deepEqual([operations, root.alarmRuns, root.instance], [[], 0, undefined]);
    await shop.inside(root, ({ instance: { db } }) => db.compact());
    assertCompact(stored, root.disk.values);
  });
}

test('under steady overwrites, the object keeps its reserve, whose rows would be billed again', async () => {
  const shop = new Shop({ template: INDEXED, splitBytes: undefined });
  const reserveRows = [];
  for (let write = 0; write < 400; write += 1) {
    // The reserve of compressible items is mostly for their journal, which is empty in a checkpoint that only releases segments.
    const Item = { id: write % 100, group: write % 7, text: incompressibleString(1_000).repeat(8) };
    await shop.wait(shop.doc.put({ TableName, Item }));
    if (write >= 200) reserveRows.push([...shop.root.disk.values.keys()].filter((key) => key.includes('reserve')).length);
  }
  const [least, most] = [Math.min(...reserveRows), Math.max(...reserveRows)];
  assert.ok(least > most / 2, `the reserve has ${least} to ${most} rows`);
});
