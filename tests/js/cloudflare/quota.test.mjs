// Storage errors that end, such as those of a daily quota, leave no trace in the instance that has met them.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { beforeEach, test } from 'node:test';
import { scaled } from '../../support/scale.mjs';
import { OUTAGES, Quota } from '../../support/storage-quota.mjs';
import { Instance } from './simulated-instance.mjs';
import { PLAIN, range, Shop, TableName } from './spread-support.mjs';

let quota;

beforeEach((t) => {
  for (const level of ['error', 'warn']) t.mock.method(console, level, () => {});
  quota = new Quota();
  const { start } = Instance.prototype;
  t.mock.method(Instance.prototype, 'start', function () {
    quota.applyTo(this.ctx.storage);
    return start.call(this);
  });
});

/** An eviction would hide what the instance has cached. */
function residentShop(members) {
  const shop = new Shop({ splitBytes: undefined, ...members });
  shop.root.idleMs = Number.POSITIVE_INFINITY;
  return shop;
}

const database = (shop, method) => shop.inside(shop.root, ({ instance }) => instance.db[method]());

/** Wakes the object by `work`, with an outage from each storage call in turn. `check` runs after the outage. */
async function atEachCall(shop, outage, work, check) {
  const bookmark = shop.root.bookmark();
  // At the reduced scale, the outages take turns.
  const stride = scaled(Object.keys(OUTAGES).length, 1);
  const first = Object.keys(OUTAGES).indexOf(outage) % stride;
  for (let at = first; ; at += stride) {
    shop.root.restore(bookmark);
    quota.begin(outage, at);
    const failure = await work().catch((error) => error);
    const { problems } = await shop.wait(shop.db.status());
    const [call, { instance }] = [quota.end()[at], shop.root];
    if (call === undefined) return assert.ok(at > first && failure === undefined, failure);
    try {
      assert.doesNotMatch(`${failure} ${JSON.stringify(problems)}`, /missing|damaged|full|SQLite|NotFound/i);
      await check();
      assert.equal(shop.root.instance, instance);
    } catch (cause) {
      throw new Error(`after a failure of call ${at}, ${call}`, { cause });
    }
  }
}

async function assertHealthy(shop, ids, storageLayout) {
  await shop.root.advance(60_000);
  // An object has no timer for retrying a failed commit. A request starts that, and does not wait for it.
  await shop.items();
  await shop.put([100]);
  quota.end();
  await shop.put([101]);
  assert.ok(quota.end().includes('kv.put'), 'a write uses the synchronous API');
  const found = (await shop.items()).map(({ id }) => id);
  const lost = [...ids, 100, 101].filter((id) => !found.includes(id));
  const { problems, shards } = await shop.wait(shop.db.status());
  assert.deepEqual([lost, problems, shards[0].storageLayout, await database(shop, 'verify')], [[], [], storageLayout, []]);
}

for (const outage of Object.keys(OUTAGES)) {
  for (const storageLayout of ['table', 'key-value']) {
    test(`${storageLayout} layout: a wake, a write and a checkpoint recover from a failure of ${outage}`, async () => {
      const shop = residentShop({ storageLayout });
      await shop.put(range(0, 3), { data: randomBytes(20_000) });
      await database(shop, 'compact');
      await shop.put([3]);
      let acknowledged;
      const work = async () => {
        acknowledged = range(0, 4);
        await shop.put([4]);
        acknowledged.push(4);
        await database(shop, 'compact');
      };
      await atEachCall(shop, outage, work, () => assertHealthy(shop, acknowledged, storageLayout));
    });
  }

  test(`a new object gets its tables and its layout after a failure of ${outage}`, async () => {
    const shop = residentShop();
    await atEachCall(
      shop,
      outage,
      () => shop.put([0]),
      () => assertHealthy(shop, [], 'table'),
    );
  });

  test(`a changed template is applied within a minute after a failure of ${outage}`, async () => {
    const shop = residentShop();
    await shop.put([0]);
    await shop.deploy({ template: [PLAIN, { ...PLAIN, TableName: 'Returns' }] });
    await atEachCall(
      shop,
      outage,
      () => shop.put([1]),
      async () => {
        await assertHealthy(shop, [0], 'table');
        await shop.root.advance(60_000);
        assert.deepEqual((await shop.wait(shop.db.listTables())).TableNames, [TableName, 'Returns']);
      },
    );
  });
}

test('an empty object of a spread class does not become a database', async () => {
  const shop = residentShop({ splitBytes: 2 ** 30 });
  quota.begin('all calls', 0);
  assert.match((await shop.wait(shop.db.status())).problems[0].message, /Exceeded allowed rows/);
  quota.end();
  assert.deepEqual([(await shop.wait(shop.db.status())).state, shop.stored.length], ['ok', 0]);
});

for (const call of ['databaseSize', 'space_probe']) {
  test(`a full object is not reset after a failure of ${call}`, async () => {
    const shop = residentShop();
    quota.fails = (name) => name.includes(call);
    await shop.put([0]);
    assert.ok(quota.end().some((name) => name.includes(call)));
    shop.limits.storageBytes = 40_000;
    await assert.rejects(shop.put(range(1, 20), { data: randomBytes(10_000) }), /full/);
    assert.deepEqual(shop.exceeded, []);
  });
}

test('an object without SQLite works whatever its error says', async () => {
  const shop = residentShop();
  quota.message = 'Not supported';
  quota.fails = (name) => /^(kv\.|databaseSize|[A-Z])/.test(name);
  await shop.put([0], { data: randomBytes(20_000) });
  await database(shop, 'compact');
  await shop.deploy();
  assert.deepEqual([(await shop.items()).length, (await shop.wait(shop.db.status())).problems], [1, []]);
});
