// The table layout on simulated objects: its fixture, faults during a migration, shards and bookmarks.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { beforeEach, test } from 'node:test';
import { FIXTURE_IDS, loadFixture } from '../../released/spread.mjs';
import { load } from '../support/compiled.mjs';
import { dropTable, isSql, rowsOf } from './simulated-sql.mjs';
import { itemOf, range, Shop, TableName } from './spread-support.mjs';

const { DurableObjectStorage } = await load('hosts/durable-object/durable-object.js');

beforeEach((t) => {
  for (const level of ['error', 'warn']) t.mock.method(console, level, () => {});
});

/** The tables that have large values of an object. */
function placesOf({ disk: { values } }) {
  const hasValues = [...values.keys()].some((key) => !isSql(key) && /\/(segment|reserve)\//.test(key));
  return [hasValues && 'key-value', rowsOf(values).length > 0 && 'table'].filter(Boolean).join();
}

const database = (shop, method) => shop.inside(shop.root, ({ instance }) => instance.db[method]());
const migrate = (shop) => shop.wait(shop.db.migrateLayout());

async function shopWith(ids, members, more) {
  const shop = new Shop({ splitBytes: undefined, ...members });
  await shop.put(ids, more);
  await database(shop, 'compact');
  return shop;
}

async function assertHealthy(shop, ids) {
  const found = (await shop.items()).map(({ id }) => id);
  assert.deepEqual([found, await database(shop, 'verify')], [ids, []]);
}

test('the fixture opens, and completes its migration', async () => {
  const shop = new Shop({ splitBytes: undefined });
  await loadFixture(shop, 'object-table');
  const items = FIXTURE_IDS.map((id) => itemOf(id, { version: 1 }));
  assert.deepEqual([placesOf(shop.root), await shop.items()], ['key-value,table', items]);
  await assertHealthy(shop, FIXTURE_IDS);
  await migrate(shop);
  await shop.deploy();
  assert.deepEqual([placesOf(shop.root), await shop.items()], ['table', items]);
});

for (const fault of ['crash', 'late crash', 'error']) {
  test(`a migration loses nothing by a ${fault.replace('error', 'storage error')} at any call`, async () => {
    const ids = range(0, 8);
    const options = { encryptionKey: fault === 'late crash' ? new Uint8Array(32) : undefined };
    const shop = await shopWith(ids, { storageLayout: 'key-value', options }, { data: randomBytes(20_000) });
    await shop.deploy({ storageLayout: undefined });
    const bookmark = shop.root.bookmark();
    const states = new Set();
    for (let at = 0, left = -1; left < 0; at += 1) {
      shop.root.restore(bookmark);
      await shop.wait(shop.doc.get({ TableName, Key: { id: -1 } }));
      left = at;
      shop.storageFault = () => (left-- === 0 ? fault : undefined);
      // Unlike the client, it does not retry.
      await shop.inside(shop.root, (_, { ctx }) => new DurableObjectStorage(ctx.storage).migrateLayout()).catch(() => {});
      shop.storageFault = () => undefined;
      await shop.deploy();
      states.add(placesOf(shop.root));
      await assertHealthy(shop, ids);
      await migrate(shop);
      assert.equal(placesOf(shop.root), 'table');
    }
    assert.deepEqual([...states], fault === 'crash' ? ['key-value', 'table'] : ['key-value', 'key-value,table', 'table']);
    await assertHealthy(shop, ids);
  });
}

test('an open database follows a migration through a wrapper of its storage', async () => {
  const shop = await shopWith([0, 1], { storageLayout: 'key-value' });
  await shop.inside(shop.root, (_, { ctx }) => new DurableObjectStorage({ ...ctx.storage }).migrateLayout());
  assert.equal(placesOf(shop.root), 'table');
  await assertHealthy(shop, [0, 1]);
});

test('a large migration takes several requests, each within the CPU limit', async () => {
  const shop = await shopWith([0], { storageLayout: 'key-value' });
  await shop.deploy({ storageLayout: undefined });
  const value = new Uint8Array(2 ** 20);
  for (const part of range(0, 70)) shop.root.disk.values.set(`snowglobe/segment/00000000-00000001-00000000.${part}`, value);
  // Enough to write about 40 MB.
  shop.limits.cpuMs = 1_400;
  await migrate(shop);
  assert.deepEqual([placesOf(shop.root), shop.exceeded], ['table', []]);
});

test('a new shard has the layout of its parent, and a migration reaches all shards', async () => {
  const shop = await shopWith([0], { storageLayout: 'key-value' });
  const grow = async (count) => {
    const before = shop.stored.length;
    await shop.put(range(0, count));
    assert.ok((await shop.settledShards()).length > before);
    await database(shop, 'compact');
    return [...new Set(shop.stored.map(placesOf))];
  };
  await shop.deploy({ storageLayout: undefined, splitBytes: 4_000 });
  assert.deepEqual(await grow(22), ['key-value']);
  await migrate(shop);
  assert.deepEqual([...new Set(shop.stored.map(placesOf))], ['table']);
  assert.deepEqual(await grow(60), ['table']);
  await assertHealthy(shop, range(0, 60));
});

test('a bookmark restores the layout with the data', async () => {
  const shop = await shopWith([0], { storageLayout: 'key-value' });
  const before = shop.root.bookmark();
  await shop.deploy({ storageLayout: undefined });
  await migrate(shop);
  await shop.put([1]);
  await database(shop, 'compact');
  const after = shop.root.bookmark();
  shop.root.restore(before);
  await database(shop, 'compact');
  assert.equal(placesOf(shop.root), 'key-value');
  await assertHealthy(shop, [0]);
  shop.root.restore(after);
  await assertHealthy(shop, [0, 1]);
});

test('a missing table is damage, even before the first checkpoint', async () => {
  const shop = new Shop({ splitBytes: undefined });
  await shop.put([0]);
  await shop.deploy();
  dropTable(shop.root.disk.values);
  await assert.rejects(shop.items(), ({ cause }) => cause.reason === 'damaged');
});

test('status() reports the layout, and a table that was dropped while the database is loaded', async () => {
  const shop = new Shop({ splitBytes: undefined });
  await shop.put([0]);
  const status = () => shop.wait(shop.db.status());
  assert.equal((await status()).shards[0].storageLayout, 'table');
  await shop.inside(shop.root, () => dropTable(shop.root.instance.state.values));
  const [{ code, severity, message }] = (await status()).problems;
  assert.deepEqual([code, severity], ['storageFailing', 'critical']);
  assert.match(message, /snowglobe_values/);
});

test('an object without a database stores nothing for a migration', async () => {
  const shop = new Shop();
  await migrate(shop);
  assert.deepEqual(shop.stored, []);
});

test('an unknown layout is rejected', async () => {
  const shop = new Shop({ storageLayout: 'sql' });
  await assert.rejects(shop.items(), /static storageLayout.*'table' or 'key-value'/);
});
