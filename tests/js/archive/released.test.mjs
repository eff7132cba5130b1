// The frozen buckets and objects of tests/released/archives.mjs.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { IDS, KEY, LONG_ITEM, newShop, piecesOf, restorePoint } from '../../released/archives.mjs';
import { loadFixture } from '../../released/spread.mjs';
import { scanAll } from '../../support/ledger.mjs';
import { restore, SimulatedBucket } from '../cloudflare/archive-support.mjs';
import { itemOf, PLAIN, TableName } from '../cloudflare/spread-support.mjs';
import { load } from '../support/compiled.mjs';
import { ttlStatus } from './restore-support.mjs';

const { supersededKey } = await load('database/archive/shipping-state.js');
const { verifyArchive } = await load('database/archive/verification.js');

const itemsOf = (version) => IDS.map((id) => itemOf(id, { version }));
const restoredItems = (shop, options) =>
  shop.wait(restore({ values: shop.bucket.values, ...options }, (doc) => scanAll(doc, TableName)));

async function open(fixture, members) {
  const shop = newShop({ splitBytes: 100_000, ...members });
  return [shop, await loadFixture(shop, fixture)];
}

for (const [fixture, keys] of [['archive-plain'], ['archive-encrypted', [KEY]]]) {
  test(`${fixture}: a spread database is restored on both sides of a gap, but not within it`, async () => {
    const [shop, { early, inGap }] = await open(fixture);
    assert.deepEqual(await restoredItems(shop, { keys, at: early }), itemsOf(2));
    assert.deepEqual(await restoredItems(shop, { keys }), itemsOf(4).slice(0, 6));
    await assert.rejects(restoredItems(shop, { keys, at: inGap }), { name: 'InvalidRestoreTimeException', message: /gap/ });
    if (keys !== undefined) await assert.rejects(restoredItems(shop), { reason: 'key' });
  });

  test(`${fixture}: all values are intact and keep their meaning`, async () => {
    const [shop, { inGap }] = await open(fixture);
    const { archive, cut } = await shop.wait(restorePoint(shop, keys));
    const { values, problems } = await shop.wait(verifyArchive(archive));
    assert.deepEqual([values, problems], [shop.bucket.keys.filter((key) => /^shop\/\d/.test(key)).length, []]);
    assert.ok((await shop.wait(archive.destruction())).time > inGap);
    assert.match((await shop.wait(archive.history(cut.positions[0]))).baseName, /^\w+-\w+$/, 'the base within the chain');
    // Only the head marker reveals this loss.
    shop.bucket.values.delete(shop.bucket.keys.findLast((key) => key.includes('/0/log/')));
    await assert.rejects(restoredItems(shop, { keys }), { reason: 'damaged' });
  });
}

for (const [fixture, keys] of [['archive-chunks'], ['archive-chunks-encrypted', [KEY]]]) {
  test(`${fixture}: a value of several chunks is restored, and its last chunk is checked`, async () => {
    const [shop] = await open(fixture, { splitBytes: undefined, options: { encryptionKey: keys } });
    const damaged = [...shop.bucket.values].map(([key, value]) => [
      key,
      value.length > 66_000 ? value.with(-50, ~value.at(-50)) : value,
    ]);
    await assert.rejects(restoredItems(shop, { keys, values: damaged }), { reason: 'damaged' });
    await shop.wait(shop.build.connect(shop, 'shop').restore());
    await shop.untilAsleep();
    await shop.put([1]);
    assert.deepEqual(await shop.items(), [LONG_ITEM, itemOf(1)]);
  });
}

for (const fixture of ['archive-cursors', 'archive-locked-cursors']) {
  test(`${fixture}: a stored cursor continues with the same rows`, async () => {
    const [shop, pieces] = await open(fixture);
    const labelsOf = (list) => list.flatMap(({ labels }) => labels).sort();
    for (const [index, { cursor }] of pieces.entries())
      assert.deepEqual(labelsOf(await shop.wait(piecesOf(shop, cursor))), labelsOf(pieces.slice(index + 1)));
  });
}

test('an interrupted check of emptiness releases its table, and the restore can be repeated', async () => {
  const [shop] = await open('archive-checking');
  // A mark of another scope would let the job fill the table.
  await shop.untilAsleep();
  assert.deepEqual(await shop.items(), []);
  await shop.wait(shop.build.connect(shop, 'shop').restore());
  await shop.untilAsleep();
  assert.deepEqual(await shop.items(), itemsOf(2));
});

test('a restore into a spread database resumes, and rejects a late slice', async () => {
  const [shop, { to, frame }] = await open('archive-restoring');
  shop.bucket.fault = () => 'lose request';
  await shop.wait(shop.get(to).snowglobe(new Uint8Array(Buffer.from(frame, 'base64'))));
  await assert.rejects(shop.items(), /being restored/);
  shop.bucket.fault = () => undefined;
  await shop.untilAsleep();
  assert.deepEqual(await shop.items(), itemsOf(2));
});

test('a template leaves the TTL of a restored table disabled', async () => {
  const [shop] = await open('archive-restored', { splitBytes: undefined, template: PLAIN });
  await shop.untilAsleep();
  assert.ok((await shop.wait(shop.db.describeTable({ TableName }))).Table.StreamSpecification.StreamEnabled);
  assert.equal(await shop.wait(ttlStatus(shop.db)), 'DISABLED');
});

test('the journal that a load skips is uploaded', async () => {
  const [shop, { held }] = await open('archive-restored', { splitBytes: undefined });
  assert.match(await supersededKey(new SimulatedBucket(shop.root.disk.values), 'snowglobe'), /journal/);
  assert.deepEqual(await shop.items(), itemsOf(4));
  await shop.untilAsleep();
  assert.deepEqual(await restoredItems(shop, { at: held }), itemsOf(3));
});

test("the alarm completes a destroy({ archive: 'delete' })", async () => {
  const [shop] = await open('archive-deleting');
  await shop.untilAsleep();
  assert.deepEqual([shop.bucket.keys, shop.stored.length], [[], 0]);
});

test('shards keep their stored incarnation without the progress value', async () => {
  const [shop] = await open('archive-restoring');
  assert.ok(shop.root.disk.values.delete('snowglobe/archive'));
  await shop.untilAsleep();
  await shop.put(IDS, { version: 3 });
  await shop.wait(shop.db.flushArchive());
  assert.equal(shop.bucket.keys.filter((key) => key.startsWith('_databases/')).length, 2, 'the source and the target');
  const { incarnation } = (await shop.wait(shop.db.status())).archive;
  assert.deepEqual(await restoredItems(shop, { incarnation }), itemsOf(3));
});

test('the restore of one table resumes, and the failure of another is reported', async () => {
  const [shop, BackupArn] = await open('archive-tables', { splitBytes: undefined });
  shop.bucket.latencyMs = () => 1_000;
  const { Table } = await shop.wait(shop.db.describeTable({ TableName: 'Copy' }));
  assert.deepEqual([Table.TableStatus, Table.RestoreSummary.SourceBackupArn], ['CREATING', BackupArn]);
  await shop.untilAsleep();
  assert.deepEqual(await shop.items({ TableName: 'Copy' }), itemsOf(2));
  const { state, table } = (await shop.wait(shop.db.status())).restore;
  assert.deepEqual([state, table], ['failed', 'Failed']);
});
