// Simulated objects that are full, or that hold obsolete data.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { beforeEach, test } from 'node:test';
import { load } from '../support/compiled.mjs';
import { PLAIN, range, Shop, TableName } from './spread-support.mjs';

const { DurableObjectStorage } = await load('hosts/durable-object/durable-object.js');

const MB = 2 ** 20;
const DAY_MS = 86_400_000;
const template = { ...PLAIN, StreamSpecification: undefined };

beforeEach((t) => {
  for (const level of ['error', 'warn']) t.mock.method(console, level, () => {});
});

const itemOf = (id, bytes = 20_000) => ({ id, data: randomBytes(bytes) });
const put = (shop, id, bytes) => shop.wait(shop.doc.put({ TableName, Item: itemOf(id, bytes) }));
const remove = (shop, id) => shop.wait(shop.doc.delete({ TableName, Key: { id } }));
const storedBytes = ({ disk }) => [...disk.values.values()].reduce((sum, { length = 0 }) => sum + length, 0);

async function splitShop(table = template) {
  const shop = new Shop({ template: table });
  await shop.put(range(0, 22));
  assert.ok((await shop.settledShards()).length > 1);
  await shop.deploy({ splitBytes: 2 ** 30 });
  return shop;
}

test('the alarm erases deleted items within a day, and only debt sets it', async () => {
  const shop = new Shop({ template, splitBytes: undefined });
  let alarmWrites = 0;
  shop.storageFault = (operation) => void (operation === 'setAlarm' && alarmWrites++);
  for (const id of range(0, 10)) await put(shop, id);
  assert.equal(alarmWrites, 0);
  for (const id of range(0, 10)) {
    await remove(shop, id);
    await shop.root.advance(60_000);
  }
  assert.ok(storedBytes(shop.root) > 200_000);
  await shop.root.advance(DAY_MS - 600_000);
  assert.ok(storedBytes(shop.root) < 20_000, `${storedBytes(shop.root)}`);
  assert.deepEqual([alarmWrites, shop.root.alarmRuns, shop.root.disk.alarm], [1, 1, undefined]);
});

test('a long cleanup stays within the CPU limit, and resumes after each eviction', async () => {
  const shop = new Shop({ template, splitBytes: undefined });
  for (const id of range(0, 160)) await put(shop, id, 390_000);
  for (const id of range(0, 10)) await remove(shop, id);
  shop.root.idleMs = 1_000;
  await shop.root.advance(60_000);
  // Enough to rewrite about 50 MB.
  shop.limits.cpuMs = 2_400;
  await shop.root.advance(DAY_MS);
  const { alarmRuns } = shop.root;
  assert.ok(alarmRuns > 1);
  // After a load, it assumes that items were deleted meanwhile. One more run finds none.
  await shop.root.advance(DAY_MS);
  assert.ok(shop.root.alarmRuns <= alarmRuns + 1);
  assert.deepEqual([shop.exceeded, shop.root.disk.alarm], [[], undefined]);
});

test('the alarms of all shards end once the data that a split has moved is erased', async () => {
  const shop = await splitShop();
  await shop.root.advance(30 * DAY_MS);
  for (const { disk } of shop.objects) assert.equal(disk.alarm, undefined);
});

test('full shards read and delete, and then accept writes again', async () => {
  const shop = await splitShop();
  shop.limits.storageBytes = MB / 2;
  const ids = range(0, 30 * shop.objects.length);
  const failures = [];
  for (const id of ids) await put(shop, id).catch(({ message }) => failures.push(message));
  assert.match(failures.at(-1), /full/);
  await shop.deploy();
  assert.equal((await shop.wait(shop.doc.scan({ TableName, Limit: 25 }))).Count, 25);
  for (const id of ids) await remove(shop, id);
  await shop.root.advance(2_000);
  for (const id of range(0, 10)) await put(shop, id);
  assert.ok(!shop.exceeded.includes('storageBytes'));
});

for (const isSpread of [false, true]) {
  test(`compact() drops the closed streams that fill ${isSpread ? 'all shards' : 'an object'}`, async () => {
    const shop = isSpread ? await splitShop(PLAIN) : new Shop({ template: PLAIN, splitBytes: undefined });
    shop.limits.storageBytes = MB / 2;
    const failures = [];
    for (const at of range(0, 50 * shop.objects.length)) {
      await put(shop, at % (3 * shop.objects.length), 10_000).catch(({ message }) => failures.push(message));
    }
    assert.match(failures.at(-1), /full.*the stream of the table/);
    await shop.inside(shop.root, ({ instance: { db } }) =>
      db.updateTable({ TableName, StreamSpecification: { StreamEnabled: false } }),
    );
    await shop.inside(shop.root, ({ instance: { db } }) => db.compact({ dropClosedStreams: true }));
    for (const object of shop.objects) assert.ok(storedBytes(object) < MB / 4, `${storedBytes(object)}`);
    for (const id of range(0, 10)) await put(shop, id, 10_000);
  });
}

test('a shard discards a batch that cannot fit', async () => {
  const shop = await splitShop();
  shop.limits.storageBytes = 300_000;
  await assert.rejects(put(shop, 0, 390_000), /full/);
  await remove(shop, 0);
  await shop.root.advance(2_000);
  await put(shop, 0, 100);
  assert.equal((await shop.items()).length, 22);
});

test('shards with no byte free expire items, and can be scanned and destroyed', async () => {
  const shop = await splitShop();
  for (const id of range(0, 40)) await put(shop, id);
  await shop.put(range(40, 50), { ttl: Math.floor(Date.now() / 1000) + 60 });
  await shop.deploy();
  for (const object of shop.objects) object.limits = { ...shop.limits, storageBytes: storedBytes(object) };
  await shop.root.advance(600_000);
  assert.equal((await shop.items()).length, 40);
  await shop.inside(shop.root, (host) => host.destroy());
  assert.deepEqual(shop.stored, []);
});

/** The storage of a hosted object, whose limit no test can set. */
function hostedStorage(databaseSize, limit) {
  const calls = { probes: 0, resets: 0 };
  const exec = (_query, bytes) => {
    calls.probes += 1;
    throw new Error(sql.databaseSize + bytes > limit ? 'SQLITE_FULL' : 'integer overflow');
  };
  const sql = { databaseSize, exec };
  const put = async (_key, { length }) => {
    if (sql.databaseSize + length > limit) throw new Error(`SQLITE_FULL in reset ${++calls.resets}`);
    sql.databaseSize += length;
  };
  const storage = new DurableObjectStorage({ sql, put, list() {} });
  const value = new Uint8Array(50_000);
  const write = async (megabytes) => {
    for (let count = 0; count < megabytes * 20; count += 1) await storage.put('key', value);
  };
  return { calls, write };
}

test('a hosted object probes only when it is large, or after a reset at a low limit', async () => {
  const small = hostedStorage(0, 10e9);
  await small.write(20);
  assert.equal(small.calls.probes, 0);

  const large = hostedStorage(10e9 - 20e6, 10e9);
  await large.write(19);
  await assert.rejects(large.write(2), { reason: 'full' });
  assert.ok(large.calls.probes < 40 && large.calls.resets === 0, JSON.stringify(large.calls));

  for (const resets of [1, 0]) {
    const { calls, write } = hostedStorage(0, 1e6);
    await assert.rejects(write(2), { reason: 'full' });
    assert.equal(calls.resets, resets);
  }
});
