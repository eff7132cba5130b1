// The archive of a SnowglobeObject on simulated objects: its alarm, outages, retention and destroy().

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import { scanAll } from '../../support/ledger.mjs';
import { scaled } from '../../support/scale.mjs';
import { load } from '../support/compiled.mjs';
import { ArchivedShop, DAY_MS, restore } from './archive-support.mjs';
import { sleep, time } from './simulated-object.mjs';
import { itemOf, PLAIN, range, SPLIT_BYTES, TableName } from './spread-support.mjs';

const { journalPrefix } = await load('database/storage/keys.js');
const { registry } = await load('hosts/durable-object/registry.js');

console.warn = console.error = () => {};

const { StreamSpecification: _, ...template } = PLAIN;
const IDS = range(0, 40);
const DOWN = () => 'lose request';
const UP = () => undefined;

async function shopOf(members, ids = IDS) {
  const shop = new ArchivedShop({ template, ...members });
  await shop.put(ids);
  await shop.untilAsleep();
  return shop;
}

const restoredIds = async (shop, at, incarnation) =>
  (await shop.wait(restore({ values: shop.bucket.values, at, incarnation }, (doc) => scanAll(doc, TableName)))).map(
    ({ id }) => id,
  );
const destroy = (shop, options) => shop.inside(shop.stored.at(-1) ?? shop.root, (host) => host.destroy(options));
const alarms = (shop) => shop.objects.flatMap(({ disk }) => disk.alarm ?? []);
const numbers = async (shop) => (await shop.settledShards()).map(({ number }) => number).sort((a, b) => a - b);

for (const [name, splitBytes] of Object.entries({ 'one object': undefined, 'a spread database': SPLIT_BYTES })) {
  describe(name, () => {
    test('the alarm uploads within the interval after a reset or an eviction, and then ends', async () => {
      const shop = await shopOf({ splitBytes, archive: { intervalMs: 3_000 } });
      for (const [id, interrupt] of [() => shop.deploy({}), () => registry.revokeIdle(() => true)].entries()) {
        await shop.put([IDS.length + id]);
        await interrupt();
        await shop.root.advance(3_100);
        assert.deepEqual(await restoredIds(shop), range(0, IDS.length + id + 1));
      }
      await shop.root.advance(3 * DAY_MS);
      assert.deepEqual(alarms(shop), []);
      // A witness may still have a revision to store.
      await shop.items();
      await shop.untilAsleep();
      shop.bucket.calls = {};
      await shop.items();
      await shop.root.advance(40 * DAY_MS);
      assert.deepEqual(shop.bucket.calls, {});
    });

    for (const fault of scaled([splitBytes ? 'hang' : 'lose request'], ['lose request', 'hang'])) {
      test(`a bucket that fails (${fault}) delays no write, and gets all of them later`, async () => {
        const shop = await shopOf({ splitBytes });
        shop.bucket.fault = () => fault;
        shop.bucket.calls = {};
        for (const id of range(40, 60)) {
          const start = time.now;
          await shop.put([id]);
          assert.ok(time.now - start < 100);
          await shop.root.advance(30_000);
        }
        const calls = Object.values(shop.bucket.calls).reduce((sum, count) => sum + count);
        assert.ok(calls <= 20 * shop.objects.length, `${calls} calls`);
        await assert.rejects(shop.wait(shop.db.flushArchive()), { name: 'InternalServerError', message: /the archive/ });
        shop.bucket.fault = UP;
        await shop.untilAsleep();
        assert.deepEqual(await restoredIds(shop), range(0, 60));
      });
    }

    test('flushArchive() works through connect() and in any object, also if it takes longer than a call may', async () => {
      const shop = await shopOf({ splitBytes, archive: { intervalMs: 3_600_000 } });
      await shop.put(range(40, 50));
      await shop.inside(shop.objects.at(-1), ({ instance }) => instance.db.flushArchive());
      assert.deepEqual(await restoredIds(shop), range(0, 50));
      await shop.put(range(50, 55));
      shop.bucket.latencyMs = (method) => (method === 'put' ? 25_000 : 5);
      await shop.wait(shop.db.flushArchive());
      assert.deepEqual(await restoredIds(shop), range(0, 55));
    });

    test('destroy() uploads the rest, a new incarnation follows, and its retention erases the old one', async () => {
      const shop = await shopOf({ splitBytes, archive: { days: 2 } });
      await shop.put(range(40, 50));
      shop.bucket.fault = DOWN;
      await assert.rejects(destroy(shop), /was not deleted/);
      shop.bucket.fault = UP;
      await destroy(shop);
      const destroyedAt = time.now;
      assert.deepEqual([shop.stored, alarms(shop)], [[], []]);
      assert.deepEqual(await restoredIds(shop), range(0, 50));
      const old = shop.bucket.keys;
      await shop.root.advance(1_000);
      await shop.put([100]);
      await shop.root.advance(DAY_MS);
      assert.deepEqual([await restoredIds(shop, destroyedAt), await restoredIds(shop)], [range(0, 50), [100]]);
      await shop.root.advance(3 * DAY_MS);
      await shop.put([101]);
      await shop.untilAsleep();
      assert.ok(!old.some((key) => shop.bucket.values.has(key)));
      assert.deepEqual(await restoredIds(shop), [100, 101]);
    });

    test("destroy({ archive: 'delete' }) erases all incarnations, on the alarm if the bucket is down", async () => {
      for (const fault of [UP, DOWN]) {
        const shop = await shopOf({ splitBytes });
        await destroy(shop);
        await shop.put(IDS);
        await shop.root.advance(1_000);
        shop.bucket.fault = fault;
        const destroyed = destroy(shop, { archive: 'delete' });
        if (fault === UP) await destroyed;
        else {
          await assert.rejects(destroyed, /The database is deleted/);
          await shop.root.advance(600_000);
          shop.bucket.fault = UP;
          await shop.untilAsleep();
        }
        assert.deepEqual([shop.bucket.keys, shop.stored.length, alarms(shop)], [[], 0, []]);
      }
    });

    test('an erasure that the alarm completes spares the next database', async () => {
      const shop = await shopOf({ splitBytes });
      const old = shop.bucket.keys;
      shop.bucket.fault = (method) => (method === 'delete' ? DOWN() : UP());
      await assert.rejects(destroy(shop, { archive: 'delete' }), /The database is deleted/);
      await shop.put([100]);
      await shop.root.advance(60_000);
      shop.bucket.fault = UP;
      await shop.untilAsleep();
      assert.ok(!old.some((key) => shop.bucket.values.has(key)));
      assert.deepEqual(await restoredIds(shop), [100]);
    });

    test('a database that was rolled back keeps its archive, and can be destroyed', async () => {
      const shop = await shopOf({ splitBytes });
      const bookmark = shop.root.bookmark();
      await shop.put(range(40, 50));
      await shop.untilAsleep();
      shop.root.restore(bookmark);
      await shop.put([100]).catch(() => {});
      await shop.root.advance(60_000);
      await destroy(shop);
      assert.deepEqual((await restoredIds(shop)).slice(0, 50), range(0, 50));
    });
  });
}

test('invalid calls delete nothing', async () => {
  const shop = await shopOf({ splitBytes: undefined, options: { archive: undefined } }, [1]);
  await assert.rejects(shop.wait(shop.db.flushArchive()), { name: 'TypeError', message: /option archive/ });
  for (const options of [{ archive: 'delete' }, { archive: true }, null, 'closed', { reason: 'closed' }])
    await assert.rejects(destroy(shop, options), TypeError);
  await shop.deploy({ options: { archive: { storage: shop.bucket } } });
  for (const options of ['delete', { archiv: 'delete' }]) await assert.rejects(destroy(shop, options), TypeError);
  assert.deepEqual(await shop.items(), [itemOf(1)]);
});

test('a slow onAlarm() does not delay uploads', async () => {
  let calls = 0;
  const shop = await shopOf({ splitBytes: undefined, onAlarm: () => sleep(300_000).then(() => (calls += 1)) }, [1]);
  await shop.inside(shop.root, ({ alarm }) => alarm.setApplicationTime(time.now));
  for (const id of [2, 3]) {
    await shop.put([id]);
    await shop.root.advance(10_100);
    assert.deepEqual(await restoredIds(shop), range(1, id + 1));
  }
  await shop.untilAsleep();
  assert.equal(calls, 1);
});

test('a load skips a long journal that waits for the bucket, and all of it is uploaded later', async () => {
  const shop = await shopOf({ splitBytes: undefined }, [0]);
  shop.bucket.fault = DOWN;
  const [times, last] = [[], scaled(149, 299)];
  for (const id of range(1, last + 1)) {
    await shop.put([id], { bytes: randomBytes(100_000) });
    await shop.root.advance(100);
    times[id] = time.now;
  }
  await shop.deploy({});
  let listed = 0;
  const { application } = shop.root;
  shop.root.application = (instance) => {
    const { storage } = instance.ctx;
    const { list } = storage;
    storage.list = async (options) => {
      const values = await list(options);
      listed += values.size;
      return values;
    };
    return application(instance);
  };
  assert.equal((await shop.wait(shop.doc.get({ TableName, Key: { id: last } }))).Item.id, last);
  assert.ok(listed < 100, `${listed} values`);
  shop.bucket.fault = UP;
  await shop.untilAsleep();
  assert.deepEqual(await restoredIds(shop, times[20]), range(0, 21));
  assert.ok([...shop.root.disk.values.keys()].filter((key) => key.startsWith(journalPrefix('snowglobe'))).length < 100);
});

test('the stored records of the first release with archives keep their meaning', async () => {
  const records = JSON.parse(readFileSync(new URL('../../released/object-archive.json', import.meta.url)));
  const wakeWith = async (shop, values) => {
    shop.root.restore({ values: new Map([...shop.root.disk.values, ...Object.entries(values)]), alarm: { time: time.now } });
    await shop.untilAsleep();
  };
  const shop = await shopOf();
  const incarnation = shop.objects[1].disk.values.get('snowglobe-shard:incarnation');
  shop.bucket.values.set(`shop/${incarnation}/99/key`, new Uint8Array(1));
  await wakeWith(shop, records.root);
  assert.ok(shop.bucket.keys.some((key) => key.includes('/window/')) && !shop.archivedShards.includes(99));
  await destroy(shop);
  await wakeWith(shop, records.destroyed);
  assert.deepEqual([shop.bucket.keys, shop.stored.length], [[], 0]);
});

test("the alarm completes a destroy({ archive: 'delete' }) that a reset has interrupted", async () => {
  const shop = await shopOf();
  shop.fault = DOWN;
  await assert.rejects(shop.inside(shop.root, (host) => host.destroy({ archive: 'delete' })));
  assert.equal(shop.root.disk.values.get('snowglobe-archive:deletes'), true);
  shop.fault = UP;
  await shop.deploy({});
  await shop.untilAsleep();
  assert.deepEqual([shop.bucket.keys, shop.stored.length, alarms(shop)], [[], 0, []]);
});

test('deleteAll() starts a new incarnation, and a write that is rolled back is not archived', async () => {
  const shop = await shopOf({ splitBytes: undefined, archive: { intervalMs: 1_000 } }, [1]);
  const before = time.now;
  await shop.root.advance(1_000);
  await shop.inside(shop.root, (_host, { ctx }) => ctx.storage.deleteAll());
  await shop.put([2]);
  await shop.inside(shop.root, (host, instance) =>
    instance.rollBack(() => host.instance.doc.put({ TableName, Item: itemOf(3) }).then(() => sleep(2_000))),
  );
  await shop.put([4]);
  await shop.untilAsleep();
  // Unlike destroy(), it looks like a loss.
  await assert.rejects(restoredIds(shop), /several histories/);
  const { incarnation } = (await shop.wait(shop.db.status())).archive;
  assert.deepEqual([await restoredIds(shop, before), await restoredIds(shop, undefined, incarnation)], [[1], [2, 4]]);
});

test('an archive that is added to a spread database reaches the shards that sleep or are down', async () => {
  const shop = await shopOf({ splitBytes: 2_000, options: { archive: undefined } });
  await shop.deploy({ splitBytes: 100_000, options: { archive: { storage: shop.bucket } } });
  shop.fault = (_operation, callee) => (callee === shop.objects[1] ? DOWN() : UP());
  await shop.inside(shop.objects.at(-1), () => {});
  await shop.root.advance(120_000);
  const before = time.now;
  const hasWindow = () => shop.bucket.keys.some((key) => key.includes('/window/'));
  assert.deepEqual([shop.archivedShards.includes(1), hasWindow()], [false, false]);
  shop.fault = UP;
  await shop.untilAsleep();
  assert.deepEqual(await restoredIds(shop), IDS);
  assert.ok(hasWindow());
  await assert.rejects(restoredIds(shop, before - DAY_MS), { name: 'InvalidRestoreTimeException' });
});

test('the shards keep one incarnation if the root loses the progress of its uploads', async () => {
  const shop = await shopOf();
  assert.ok(shop.root.disk.values.delete('snowglobe/archive'));
  await shop.put(range(40, 50));
  await shop.wait(shop.db.flushArchive());
  assert.deepEqual(await restoredIds(shop), range(0, 50));
});

test('the daily run makes sleeping shards fill a bucket that was emptied', async () => {
  const shop = await shopOf({ splitBytes: 2_000 });
  await shop.root.advance(4 * DAY_MS);
  shop.bucket.values.clear();
  await shop.put([40]);
  await shop.untilAsleep();
  assert.deepEqual(await restoredIds(shop), range(0, 41));
});

test('sleeping shards upload what they wrote while the option was removed', async () => {
  const shop = await shopOf({ splitBytes: 2_000 });
  await shop.deploy({ options: {} });
  await shop.put(range(40, 60));
  await shop.untilAsleep();
  await shop.deploy({ options: { archive: { storage: shop.bucket } } });
  await shop.put([60]);
  await shop.untilAsleep();
  assert.deepEqual(await restoredIds(shop), range(0, 61));
});

test('a flush replaces the bases that the bucket has lost', async () => {
  const shop = await shopOf({ splitBytes: 2_000 });
  for (const key of shop.bucket.values.keys()) if (key.includes('/base/')) shop.bucket.values.delete(key);
  await shop.wait(shop.db.flushArchive());
  assert.deepEqual(await restoredIds(shop), range(0, 40));
});

for (const isReported of [true, false]) {
  test(`the archive of an abandoned child is deleted, ${isReported ? 'on its report' : 'by retention'}`, async () => {
    const shop = new ArchivedShop({ template });
    shop.fault = (operation) => (operation === '#peer' ? DOWN() : UP());
    await shop.put(IDS);
    await shop.root.advance(15_000);
    assert.deepEqual(shop.archivedShards, [0, 1]);
    shop.fault = (operation) => (operation === '#archiveAbandoned' && !isReported ? DOWN() : UP());
    await shop.deploy({});
    await shop.untilAsleep();
    assert.equal(shop.archivedShards.includes(1), !isReported);
    await shop.root.advance(DAY_MS);
    await shop.put(IDS);
    assert.deepEqual(await numbers(shop), shop.archivedShards);
    assert.deepEqual(await restoredIds(shop), IDS);
  });
}

test('the archive of a shard that has lost its storage is kept, also by destroy()', async () => {
  const shop = await shopOf();
  await shop.root.advance(2 * DAY_MS);
  shop.objects[1].restore({ values: new Map() });
  for (const id of IDS) await shop.put([id]).catch(() => {});
  await shop.root.advance(600_000);
  await destroy(shop);
  assert.deepEqual(await restoredIds(shop), IDS);
});

test('the objects of an isolate take turns at large uploads, also if one is reset in its turn', async () => {
  const shop = new ArchivedShop({ template, splitBytes: undefined });
  const tenants = range(0, 6).map((number) => shop.object(`tenant ${number}`));
  const putAll = async (Item) => {
    for (const tenant of tenants) await shop.inside(tenant, ({ instance }) => instance.doc.put({ TableName, Item }));
  };
  await putAll({ id: 0 });
  await shop.untilAsleep();
  const uploading = new Set();
  shop.bucket.latencyMs = (method, _key, object) => (method === 'put' && uploading.add(object) ? 60_000 : 5);
  await putAll({ id: 1, bytes: randomBytes(200_000) });
  await shop.root.advance(30_000);
  assert.equal(uploading.size, 2);
  [...uploading][0].reset();
  await shop.root.advance(10_000);
  assert.equal(uploading.size, 3);
  await shop.untilAsleep();
  assert.equal([...shop.bucket.values.values()].filter(({ length }) => length > 200_000).length, tenants.length);
});
