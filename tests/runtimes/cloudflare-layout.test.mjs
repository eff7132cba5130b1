// The table layout, and the migration to it, in workerd.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { bundle, here, json, startWorkerd, worker } from './connect/workers.mjs';

const KEY_VALUE = { storageLayout: 'key-value' };
const MARKER = 'snowglobe/manifest/001ffffffffffffd';
const COLLIDING_KEYS = ['shop/segment/00000001-00000001-9107685d', 'shop/segment/00000001-00000001-fad7e762'];
const MISSING_TABLE = /the SQL table snowglobe_values, which holds data of the database "snowglobe", is missing/;

let workerd;
before(async () => {
  const modules = await bundle({ entryPoints: [here('../workerd/layout-tenant.mjs')] });
  const options = worker(modules, ['Shop'], { compatibilityFlags: ['experimental'] });
  options.durableObjects.LEGACY = { className: 'Legacy' };
  workerd = startWorkerd(options);
});
after(() => workerd.dispose());

let tenants = 0;

/** An object with a checkpoint of so many items. `restart` changes its class. */
async function tenant(items, config, binding = 'SHOP') {
  const name = `${++tenants}`;
  const call = (...command) =>
    json(workerd.dispatchFetch('http://shop/', { method: 'POST', body: JSON.stringify([binding, name, ...command]) }));
  call.restart = async (changed) => {
    await call('abort').catch(() => {});
    await call('configure', changed);
  };
  await call('configure', config);
  await call('put', 0, items);
  await call('database', 'compact');
  return call;
}

async function assertIn(call, place, name = 'snowglobe') {
  const { [place]: there, ...elsewhere } = await call('places', name);
  assert.deepEqual([there > 0, Object.values(elsewhere)], [true, [0]]);
}

async function assertHealthy(call, items) {
  assert.deepEqual([await call('count'), await call('database', 'verify')], [items, []]);
}

test('a new object has its segments and reserve in the table, and reads them after an eviction', async () => {
  const call = await tenant(20);
  await assertIn(call, 'rows');
  await call.restart();
  await assertHealthy(call, 20);
  const keys = await call('adapter', 'list', '');
  assert.equal(keys.length, (await call('keys', '')).length - 1 + (await call('places')).rows);
  assert.ok(!keys.includes(MARKER) && keys.some((key) => key.includes('/reserve/')));
  for (const prefix of [
    'snow',
    'snowglobe/',
    'snowglobe/se',
    'snowglobe/segment/',
    'snowglobe/segment/0000',
    'snowglobe/reserve/',
  ])
    assert.deepEqual(
      await call('adapter', 'list', prefix),
      keys.filter((key) => key.startsWith(prefix)),
    );
});

test('an object keeps the key-value layout until it is migrated, also after an interruption', async () => {
  const call = await tenant(150, KEY_VALUE);
  await assert.rejects(call('migrateLayout'), /ValidationException: migrateLayout\(\) contradicts/);
  await call.restart();
  await call('put', 150, 10);
  await call('database', 'compact');
  assert.deepEqual(await call('sql', "SELECT name FROM sqlite_master WHERE name LIKE 'snowglobe%'"), []);
  await assert.rejects(call('interruptMigration'), /reset by the test/);
  const { rows, values } = await call('places');
  assert.ok(rows > 0 && values > 0);
  await assertHealthy(call, 160);
  await Promise.all([call('migrateLayout'), call('put', 160, 40)]);
  await assertIn(call, 'rows');
  await call.restart(KEY_VALUE);
  await assertHealthy(call, 200);
});

test('a migration that is rolled back leaves the key-value layout', async () => {
  const call = await tenant(10, KEY_VALUE);
  await call('adapter', 'migrateLayout', 'other');
  await call('rollBack', 'adapter', 'migrateLayout');
  await call('put', 10, 10);
  await call('database', 'compact');
  await assertIn(call, 'values');
  await call.restart();
  await assertHealthy(call, 20);
});

test('a full object migrates, and then recovers by deletions', async () => {
  const pages = 500;
  const call = await tenant(1, { ...KEY_VALUE, pages });
  await assert.rejects(call('put', 1, 1_000), /full/);
  await call.restart({ pages });
  const items = await call('count');
  await call('migrateLayout');
  await assertIn(call, 'rows');
  await assertHealthy(call, items);
  await call('remove', items);
  await call('database', 'compact');
  await call('put', 0, 10);
});

test('with no page free, a migration fails without a reset, and changes nothing', async () => {
  const call = await tenant(10, { ...KEY_VALUE, pages: 500 });
  for (let bytes = 2 ** 20, tables = 0; bytes > 1; tables += 1)
    await call('sql', `CREATE TABLE own${tables} AS SELECT zeroblob(${bytes})`).catch(() => (bytes /= 2));
  await call.restart({ pages: 500 });
  await assert.rejects(call('migrateLayout'), /the Durable Object's storage is full/);
  await assertIn(call, 'values');
  await call('sql', 'DROP TABLE own0');
  await call('migrateLayout');
  await assertHealthy(call, 10);
});

for (const removal of ['deleteAll', 'deleteKeys', 'destroy']) {
  test(`after ${removal}(), the object has a new database`, async () => {
    const call = await tenant(20);
    await call(removal);
    assert.deepEqual([await call('count'), await call('places')], [0, { rows: 0, values: 0 }]);
    await call('put', 0, 5);
    await call('database', 'compact');
    await assertIn(call, 'rows');
    await call.restart();
    await assertHealthy(call, 5);
  });
}

test('a checkpoint that is rolled back is forgotten', async () => {
  const call = await tenant(10);
  await call('put', 10, 5);
  await call('rollBack', 'database', 'compact');
  await assertHealthy(call, 15);
});

test('a missing table is damage, and the database can still be deleted', async () => {
  for (const removal of [['destroy'], ['deleteDatabase', 'snowglobe']]) {
    const call = await tenant(5);
    await call('sql', 'DROP TABLE snowglobe_values');
    await call.restart();
    await assert.rejects(call('count'), MISSING_TABLE);
    await assert.rejects(call('migrateLayout'), MISSING_TABLE);
    await call(...removal);
    await call.restart();
    await assertHealthy(call, 0);
  }
});

test('a missing marker is damage, which a migration repairs', async () => {
  const call = await tenant(5);
  await call('deleteKeys', MARKER);
  await call.restart();
  await assert.rejects(call('count'), /cannot be read/);
  await call('adapter', 'migrateLayout');
  await assertHealthy(call, 5);
});

test('each database of an object has a layout of its own, and is deleted alone', async () => {
  const call = await tenant(5);
  const name = 'snowglobe/segment';
  assert.equal(await call('other', name, 3), 3);
  await assertIn(call, 'values', name);
  assert.equal(await call('adapter', 'migrateLayout', name), true);
  await assertIn(call, 'rows', name);
  assert.equal(await call('other', name, 4), 4);
  await call('deleteDatabase', name);
  assert.deepEqual([await call('places', name), await call('keys', name)], [{ rows: 0, values: 0 }, []]);
  await call.restart();
  await assertHealthy(call, 5);
});

test('of two keys with one rowid, the second stays in the key-value table', async () => {
  const call = await tenant(1);
  await call('roundTrip', COLLIDING_KEYS);
  assert.equal(await call('adapter', 'migrateLayout', 'shop'), true);
  assert.deepEqual(await call('places', 'shop'), { rows: 1, values: 1 });
  assert.deepEqual(await call('roundTrip', COLLIDING_KEYS), COLLIDING_KEYS);
  await call('adapter', 'delete', COLLIDING_KEYS[1]);
  assert.deepEqual(await call('adapter', 'list', 'shop/'), [COLLIDING_KEYS[0]]);
  assert.deepEqual(await call('roundTrip', COLLIDING_KEYS), COLLIDING_KEYS);
  assert.deepEqual(await call('places', 'shop'), { rows: 1, values: 1 });
});

test('an object without SQLite has the key-value layout, and cannot migrate', async () => {
  const call = await tenant(5, {}, 'LEGACY');
  await assert.rejects(call('migrateLayout'), /ValidationException: migrateLayout\(\) requires a SQLite-backed object/);
  await assert.rejects(call('adapter', 'migrateLayout'), /requires a SQLite-backed object/);
  assert.deepEqual(await call('keys', MARKER), []);
  await assertHealthy(call, 5);
});

for (const storageLayout of ['table', 'key-value']) {
  test(`${storageLayout} layout: an object recovers from a quota that runs out at any call of a wake and a write`, async () => {
    const config = { storageLayout, hasQuota: true };
    const call = await tenant(3, config);
    for (let at = 0; ; at += 1) {
      await call.restart(config);
      await call('quota', 'begin', 'all calls', at);
      await call('put', 0, 1).catch((error) => assert.match(error.message, /Exceeded allowed rows/));
      if ((await call('quota', 'end')).length <= at) return assert.ok(at > 10);
      await call('database', 'flush');
      await call('put', 0, 1);
      await assertHealthy(call, 3);
      const { problems, shards } = await call('database', 'status');
      assert.deepEqual([at, problems, shards[0].storageLayout], [at, [], storageLayout]);
    }
  });
}
