// Losses and rollbacks of simulated objects, and the calls that watching their archive takes.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import { codesOf } from '../health/support.mjs';
import { load } from '../support/compiled.mjs';
import { ArchivedShop, DAY_MS, restore } from './archive-support.mjs';
import { sleep } from './simulated-object.mjs';
import { range, SPLIT_BYTES, TableName } from './spread-support.mjs';

const { openBucket } = await load('deployments/archive/bucket.js');
const { prune } = await load('database/archive/retention.js');
const { Slices } = await load('integrations/cloudflare/object/archive/slices.js');
const { progressOf } = await load('integrations/cloudflare/object/archive/rollback-guard.js');
const { polled } = await load('integrations/cloudflare/object/archive/calls.js');

const RESTART = JSON.parse(readFileSync(new URL('../../released/archive-restart.json', import.meta.url)));

console.warn = console.error = () => {};

const statusOf = (shop) => shop.wait(shop.db.status());
const codes = async (shop) => [...new Set(codesOf(await statusOf(shop)))];
const destroy = (shop) => shop.inside(shop.root, (host) => host.destroy());
const archived = (shop) =>
  shop.wait(restore({ values: shop.bucket.values }, async (doc) => (await doc.scan({ TableName })).Count));

async function shopOf(splitBytes) {
  const shop = new ArchivedShop({ splitBytes, archive: { days: 2 } });
  await shop.put(range(0, 30));
  await shop.untilAsleep();
  return shop;
}

/** Returns a function that rolls all objects back. */
function bookmark(shop) {
  const marks = new Map(shop.objects.map((object) => [object, object.bookmark()]));
  return () => shop.objects.map((object) => object.restore(marks.get(object) ?? { values: new Map() }));
}

async function pruneLater(shop) {
  await shop.root.advance(3 * DAY_MS);
  await shop.wait(prune(openBucket(shop.bucket), 'shop', { now: Date.now() }));
}

for (const [name, splitBytes] of Object.entries({ 'one object': undefined, 'a spread database': SPLIT_BYTES })) {
  describe(name, () => {
    test('keeps a long retention period after options() has dropped days', async () => {
      const shop = new ArchivedShop({ splitBytes, archive: { days: 365 } });
      await shop.put(range(0, 30));
      await shop.untilAsleep();
      const [at, { options }] = [Date.now(), shop.members];
      await shop.deploy({ options: { ...options, archive: { ...options.archive, days: undefined } } });
      for (const id of [30, 31]) {
        await shop.put([id]);
        await shop.untilAsleep();
        await shop.root.advance(50 * DAY_MS);
      }
      await pruneLater(shop);
      assert.ok((await statusOf(shop)).archive.from <= at);
    });

    test('that was lost is critical, and returns under its name after destroy()', async () => {
      const shop = await shopOf(splitBytes);
      const { incarnation } = (await statusOf(shop)).archive;
      await shop.untilAsleep();
      for (const object of shop.objects) object.restore({ values: new Map() });
      await shop.put([100]);
      assert.deepEqual(await codes(shop), ['archiveConflict']);
      await destroy(shop);
      await pruneLater(shop);
      await shop.wait(shop.db.restore({ incarnation }));
      await shop.untilAsleep();
      assert.deepEqual([await codes(shop), (await shop.items()).length, await archived(shop)], [[], 30, 30]);
    });

    test('that was restored expires with its ancestor after destroy()', async () => {
      const shop = await shopOf(splitBytes);
      for (const object of shop.objects) object.restore({ values: new Map() });
      await shop.wait(shop.db.restore({}));
      await shop.untilAsleep();
      await destroy(shop);
      assert.equal(shop.bucket.keys.filter((key) => key.startsWith('_databases/')).length, 2);
      await pruneLater(shop);
      assert.deepEqual(shop.bucket.keys, []);
    });

    test('keeps its archive if a rollback undoes destroy()', async () => {
      const shop = await shopOf(splitBytes);
      const rollBack = bookmark(shop);
      await destroy(shop);
      rollBack();
      await shop.put([100]);
      await shop.wait(shop.db.flushArchive());
      await pruneLater(shop);
      assert.equal(await archived(shop), 31);
    });

    test('that was rolled back takes no backup of the undone writes, and forks', async () => {
      const shop = await shopOf(splitBytes);
      const rollBack = bookmark(shop);
      await shop.put(range(30, 40));
      await shop.untilAsleep();
      rollBack();
      await assert.rejects(shop.wait(shop.db.createBackup({ TableName, BackupName: 'backup' })), /rolled back/);
      assert.deepEqual(await codes(shop), ['archiveStopped']);
      await shop.wait(shop.db.flushArchive({ restart: true }));
      assert.deepEqual([await codes(shop), await archived(shop)], [[], 30]);
      await shop.put(range(100, 140));
      await shop.untilAsleep();
      assert.deepEqual([await codes(shop), await archived(shop)], [[], 70]);
    });

    test('that is idle has no alarm, and status() calls the bucket once a day', async () => {
      const shop = await shopOf(splitBytes);
      await shop.root.advance(3 * DAY_MS);
      const { checkedAt } = (await statusOf(shop)).archive;
      assert.ok(Date.now() - checkedAt < 60_000);
      await shop.untilAsleep();
      shop.bucket.calls = {};
      await shop.root.advance(DAY_MS / 2);
      assert.deepEqual([(await statusOf(shop)).archive.checkedAt, shop.bucket.calls], [checkedAt, {}]);
      await shop.untilAsleep();
      assert.ok(shop.objects.every(({ disk }) => !disk.alarm));
      shop.bucket.values.delete(shop.bucket.keys.findLast((key) => key.includes('/base/')));
      await shop.root.advance(DAY_MS);
      assert.deepEqual(await codes(shop), ['archiveGap']);
      await shop.untilAsleep();
      assert.equal(await archived(shop), 30);
    });
  });
}

test('the shards that a rollback has not changed do not add later writes to the undone history', async () => {
  const shop = await shopOf(2_000);
  await shop.deploy({ splitBytes: 1e6 });
  const rollBack = bookmark(shop);
  await shop.put([30]);
  await shop.untilAsleep();
  rollBack();
  await shop.put(range(100, 120));
  await shop.untilAsleep();
  assert.deepEqual([await codes(shop), await archived(shop)], [['archiveStopped'], 31]);
  await shop.wait(shop.db.flushArchive({ restart: true }));
  assert.deepEqual([await codes(shop), await archived(shop)], [[], 50]);
});

test('a busy child that could not reach the root after a rollback stops once it can', async () => {
  const shop = await shopOf(2_000);
  await shop.deploy({ splitBytes: 1e6 });
  const rollBack = bookmark(shop);
  await shop.put([30]);
  await shop.untilAsleep();
  rollBack();
  const logsAfter = async (seconds) => {
    for (const _ of range(0, seconds / 5))
      await shop.put(range(100, 120), { at: Date.now() }).then(() => shop.root.advance(5_000));
    return shop.bucket.keys.filter((key) => key.includes('/log/')).length;
  };
  shop.fault = (operation) => (operation === '#archiveProgress' ? 'lose request' : undefined);
  assert.ok((await logsAfter(0)) < (await logsAfter(15)));
  shop.fault = () => undefined;
  assert.equal(await logsAfter(45), await logsAfter(15));
});

test('the alarm completes the stored plan of a restart, and a new restart replaces one that has diverged', async () => {
  for (const [name, record] of Object.entries(RESTART.upkeep)) {
    const shop = await shopOf(SPLIT_BYTES);
    shop.root.restore({
      values: new Map(shop.root.disk.values).set('snowglobe-archive:upkeep', record),
      alarm: { time: Date.now() },
    });
    if (name === 'diverged') await shop.wait(shop.db.flushArchive({ restart: true }));
    await shop.untilAsleep();
    const { incarnation } = (await statusOf(shop)).archive;
    assert.ok(name === 'diverged' ? incarnation > record.incarnation : incarnation === record.incarnation);
    assert.equal(await archived(shop), 30);
    const progress = await shop.inside(shop.root, ({ instance }) =>
      progressOf(instance.database.backend.session, record.incarnation),
    );
    assert.deepEqual(progress, RESTART.progress);
  }
});

test('the messages of a restart keep their names and their members', async () => {
  const shop = await shopOf(SPLIT_BYTES);
  const sent = new Set();
  shop.fault = (operation) => void sent.add(operation);
  await shop.wait(shop.db.flushArchive({ restart: true }));
  assert.deepEqual(
    RESTART.operations.filter((name) => !sent.has(name)),
    [],
  );
  const handler = polled((argument) => sleep(30_000).then(() => argument));
  for (const [request, response] of RESTART.poll)
    assert.deepEqual(JSON.parse(Buffer.from(await shop.wait(handler(Buffer.from(JSON.stringify(request)))))), response);
});

test('an object that restarts between writes repairs a lost base', async () => {
  const shop = await shopOf(undefined);
  shop.bucket.values.delete(shop.bucket.keys.find((key) => key.includes('/base/')));
  for (const id of range(30, 44)) {
    await shop.put([id]);
    await shop.root.advance(DAY_MS / 24);
  }
  assert.deepEqual([await archived(shop), await codes(shop)], [44, ['archiveGap']]);
});

test('a flush ends although its check takes longer than a call between shards may', async () => {
  const shop = await shopOf(SPLIT_BYTES);
  shop.bucket.latencyMs = () => 3_000;
  await shop.put([100]);
  await shop.wait(shop.db.flushArchive());
  assert.equal(await archived(shop), 31);
});

test('a restart that has failed in the root continues in the same incarnation', async () => {
  const shop = await shopOf(SPLIT_BYTES);
  shop.bucket.fault = (_method, _key, object) => (object === shop.root ? 'lose request' : undefined);
  await assert.rejects(shop.wait(shop.db.flushArchive({ restart: true })));
  shop.bucket.fault = () => undefined;
  await shop.wait(shop.db.flushArchive({ restart: true }));
  const incarnations = new Set(shop.bucket.keys.flatMap((key) => /^shop\/index\/(.*)\//.exec(key)?.[1] ?? []));
  assert.deepEqual([await codes(shop), incarnations.size], [[], 2]);
});

test("a child's gap covers the start of the root's window", async () => {
  const shop = await shopOf(SPLIT_BYTES);
  await shop.root.advance(DAY_MS);
  await shop.put(range(0, 30));
  await shop.root.advance(1.5 * DAY_MS);
  for (const key of shop.bucket.keys) if (key.includes('/1/base/')) shop.bucket.values.delete(key);
  await shop.wait(shop.db.flushArchive());
  const { from, gaps } = (await statusOf(shop)).archive;
  assert.equal(gaps[0].from, from);
});

test('work over many shards makes a bounded number of calls in each alarm', async () => {
  const shop = await shopOf(undefined);
  const [slices, bucket, counts] = [new Slices(), openBucket(shop.bucket), []];
  let done = 0;
  bucket.pace = slices.pace;
  while (done < 1_000) {
    await slices.run(async () => {
      for (; done < 1_000; done += 1) await bucket.get(shop.bucket.keys[0]);
    });
    counts.push(done);
  }
  assert.deepEqual(counts, [400, 800, 1_000]);
});
