// `status()` on simulated Durable Objects.

import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { loadFixture } from '../../released/spread.mjs';
import { INDEXED, itemOf, PLAIN, range, Shop, TableName } from '../cloudflare/spread-support.mjs';
import { codesOf } from './support.mjs';

const IDS = range(0, 30);
const statusOf = (shop, db = shop.db) => shop.wait(db.status());
const codes = async (shop) => codesOf(await statusOf(shop));
const ranges = (shards) => shards.map(({ name, from, to }) => [name, from, to]);
const down = ({ shards }) => shards.filter(({ isReachable }) => !isReachable).map(({ name }) => name);
const oldest = ({ shards }, kind) => Math.max(...shards.map(({ oldestMs }) => oldestMs?.[kind] ?? 0));

beforeEach((t) => {
  for (const method of ['warn', 'error']) t.mock.method(console, method, () => {});
});

async function spreadShop(members) {
  const shop = new Shop(members);
  await shop.put(IDS);
  await shop.untilAsleep();
  const shards = await shop.wait(shop.db.shards());
  const { Items } = await shop.wait(shop.doc.scan({ TableName }));
  return { shop, shards, last: shop.object(shards.at(-1).name), firstId: Items[0].id, lastId: Items.at(-1).id };
}

test('it lists the shards of shards(), from a client and from any object, and leaves no work', async () => {
  const { shop, shards, last } = await spreadShop({ splitBytes: 1_500 });
  assert.ok(shards.length > 2);
  const inside = await shop.inside(last, ({ instance }) => instance.db.status());
  for (const status of [await statusOf(shop, shop.connect()), inside]) {
    assert.deepEqual([codesOf(status), ranges(status.shards)], [[], ranges(shards)]);
    assert.ok(status.shards.every(({ storedBytes, memory }) => storedBytes > 0 && memory.usedBytes < memory.limitBytes));
  }
  await shop.untilAsleep();
});

test('a shard that fails or hangs is unreachable, and the others are reported', async () => {
  const { shop, shards, last } = await spreadShop();
  for (const fault of ['lose request', 'hang']) {
    for (const object of [last, shop.root]) {
      shop.fault = (_, callee) => (callee === object ? fault : undefined);
      const status = await statusOf(shop);
      assert.deepEqual(
        [codesOf(status), down(status), ranges(status.shards)],
        [['unreachable'], [`${object.id}`], ranges(shards)],
      );
    }
  }
  // A client without a map knows only the root.
  assert.deepEqual(ranges((await statusOf(shop, shop.connect())).shards), [['shop', '0'.repeat(16), 'f'.repeat(16)]]);
});

test('the age of a GSI change survives a restart', async () => {
  const { shop, firstId } = await spreadShop({ template: INDEXED });
  shop.fault = (operation) => (operation === '#peer' ? 'lose request' : undefined);
  for (const group of range(10, 20)) await shop.put([firstId], { group, text: '' });
  await shop.root.advance(120_000);
  await shop.deploy();
  const status = await statusOf(shop);
  assert.deepEqual(codesOf(status), ['indexLag']);
  assert.ok(oldest(status, 'indexChange') >= 120_000);
  shop.fault = () => undefined;
  await shop.untilAsleep();
  assert.deepEqual(await codes(shop), []);
});

test('the age of a lock survives a restart', async () => {
  const { shop, last, firstId, lastId } = await spreadShop();
  let calls = 0;
  shop.fault = (operation) => (operation !== '#peer' ? undefined : calls++ === 0 ? 'lose response' : 'lose request');
  const TransactItems = [firstId, lastId].map((id) => ({ Put: { TableName, Item: itemOf(id) } }));
  await assert.rejects(shop.wait(shop.doc.transactWrite({ TransactItems })));
  await shop.root.advance(120_000);
  await shop.deploy();
  const status = await statusOf(shop);
  assert.deepEqual([codesOf(status), status.problems[0].shard], [['oldLock'], `${last.id}`]);
  assert.ok(oldest(status, 'lock') >= 120_000);
  shop.fault = () => undefined;
  await shop.untilAsleep();
  assert.deepEqual(await codes(shop), []);
});

test('a split shows its stage, and is a problem if it does not advance', async () => {
  const shop = new Shop();
  shop.fault = (_, callee) => (callee === shop.root ? undefined : 'lose request');
  await shop.put(IDS);
  const status = await statusOf(shop);
  assert.deepEqual([codesOf(status), status.shards[0].split], [[], 'copying']);
  await shop.root.advance(3_700_000);
  assert.deepEqual(await codes(shop), ['splitStalled']);
});

test('it reads the times that an earlier release has stored', async () => {
  const shop = new Shop({ template: INDEXED });
  shop.fault = (_, __, caller) => caller && 'lose request';
  await loadFixture(shop, 'spread-times');
  assert.deepEqual(await codes(shop), ['indexLag', 'oldLock', 'splitStalled']);
  shop.fault = () => undefined;
  await shop.untilAsleep();
  assert.deepEqual(await codes(shop), []);
});

test('splits during the call cause no problem and no hole in the ranges', async () => {
  const shop = new Shop();
  let calls = 0;
  shop.latencyMs = () => 1 + ((calls++ * 7) % 23);
  for (const id of range(0, 50)) {
    await shop.put([id]);
    assert.deepEqual(await codes(shop), []);
  }
});

test('a shard that was rolled back is critical', async () => {
  const { shop, last, lastId } = await spreadShop();
  const bookmark = last.bookmark();
  await shop.put(IDS, { text: '' });
  await shop.untilAsleep();
  last.restore(bookmark);
  await assert.rejects(shop.put([lastId]));
  assert.deepEqual(await codes(shop), ['rolledBack']);
});

for (const [name, members] of Object.entries({ 'one object': { splitBytes: undefined }, 'a spread database': {} })) {
  test(`${name}: a failing onStream() lags`, async () => {
    let isFailing = true;
    const shop = new Shop({ ...members, onStream: () => assert.ok(!isFailing) });
    await shop.put(IDS);
    await shop.root.advance(400_000);
    await shop.deploy();
    assert.deepEqual(await codes(shop), ['streamLag']);
    isFailing = false;
    await shop.untilAsleep();
    assert.equal(oldest(await statusOf(shop), 'streamRecord'), 0);
  });

  test(`${name}: sync lags only behind the tables that it synchronizes`, async () => {
    const synced = { ...PLAIN, TableName: 'Synced' };
    const shop = new Shop({ ...members, syncOptions: () => ({ template: [synced], authorize: () => 'write' }) });
    await shop.put(IDS);
    await shop.root.advance(400_000);
    assert.deepEqual(await codes(shop), []);

    // The server cannot log a write without its table.
    await shop.wait(shop.db.deleteTable({ TableName: 'SnowglobeSync' }));
    await shop.wait(shop.doc.put({ TableName: 'Synced', Item: itemOf(1) }));
    await shop.root.advance(400_000);
    assert.deepEqual(await codes(shop), ['streamLag']);
  });

  test(`${name}: a failing storage is critical, also if the database cannot load`, async () => {
    const shop = new Shop(members);
    await shop.put([1]);
    shop.storageFault = (operation) => (operation === 'put' ? 'error' : undefined);
    await assert.rejects(shop.put([2]));
    assert.deepEqual(await codes(shop), ['storageFailing']);
    shop.storageFault = (operation) => (operation === 'get' ? 'error' : undefined);
    await shop.deploy();
    assert.deepEqual(await codes(shop), ['unreachable']);
    shop.storageFault = () => undefined;
    assert.deepEqual(await codes(shop), []);
  });

  test(`${name}: it does not create a destroyed database`, async () => {
    const { shop } = await spreadShop(members);
    await shop.inside(shop.root, (host) => host.destroy());
    const empty = { state: 'ok', problems: [], shards: [] };
    assert.deepEqual(await statusOf(shop), empty);
    assert.deepEqual(await shop.inside(shop.root, ({ instance }) => instance.db.status()), empty);
    assert.equal(shop.stored.length, 0);
    // Without `spread`, the constructor applies the template, whatever call has started the object.
    if (name === 'one object') return;
    await shop.deploy();
    assert.deepEqual(await statusOf(shop), empty);
    assert.equal(shop.stored.length, 0);
  });
}
