// Background work keeps up with what is owed, and deleted items do not slow down reads.

import assert from 'node:assert/strict';
import { incompressibleString } from '../../support/incompressible.mjs';
import { host } from '../model/host.mjs';
import { NEW_INDEX, putAll, range, TableName, TRIP_MS, testsOn } from './gated-database.mjs';

const MB = 2 ** 20;
const job = (sk) => ({ pk: 'queue', sk, text: incompressibleString(1_000, sk) });
const JOBS = 3_000;
/** They keep the deleted jobs below the share of obsolete entries that causes a merge, and make the table larger than one compaction step. */
const others = range(40_000).map((n) => ({ pk: `p${n}`, sk: 0, text: incompressibleString(800, n) }));
const testQueue = await testsOn([...range(JOBS).map(job), ...others], { cacheBytes: MB });

const deleteJobs = (doc, numbers) => Promise.all(numbers.map((sk) => doc.delete({ TableName, Key: { pk: 'queue', sk } })));
const HEAD = { TableName, KeyConditionExpression: 'pk = :pk', ExpressionAttributeValues: { ':pk': 'queue' }, Limit: 1 };

for (const [ScanIndexForward, first, head] of [
  [true, 0, JOBS - 10],
  [false, 10, 9],
]) {
  testQueue(`a query skips the deleted items of a queue, ${ScanIndexForward ? 'forward' : 'backward'}`, async (context) => {
    await deleteJobs(context.doc, range(JOBS - 10, first));
    await context.reopen();
    const { db, doc, storage } = context;
    const query = async (Limit) => (await doc.query({ ...HEAD, ScanIndexForward, Limit })).Items.map(({ sk }) => sk);
    storage.delayMs = TRIP_MS;
    const start = host.elapsed;
    assert.deepEqual(await query(1), [head]);
    const [trips, { readBytes, runs }] = [Math.round((host.elapsed - start) / TRIP_MS), await db.storageStats()];
    assert.ok(runs > 1 && trips <= 6 && readBytes < MB / 2, `${runs} runs, ${trips} round trips, ${readBytes} bytes`);
    await putAll(doc, [job(JOBS / 2)]);
    assert.deepEqual(await query(2), [JOBS / 2, head]);
  });
}

testQueue('compact() erases a single deleted item from a large table', async ({ db, doc }) => {
  await deleteJobs(doc, [0]);
  await db.compact();
  assert.equal((await db.storageStats()).runs, 1);
});

testQueue('the backfill of an index without entries resumes after a restart', async (context) => {
  const sparse = JSON.parse(JSON.stringify(NEW_INDEX).replaceAll('"sk"', '"absent"'));
  const isActive = async () =>
    (await context.db.describeTable({ TableName })).Table.GlobalSecondaryIndexes[0].IndexStatus === 'ACTIVE';
  context.storage.delayMs = 10;
  await context.db.updateTable(sparse);
  let restarts = 0;
  while (!(await isActive())) {
    await host.sleep(10);
    if ((await context.db.storageStats()).readBytes < 16 * MB) continue;
    assert.ok(++restarts <= 3);
    await context.reopen();
  }
  assert.ok(restarts > 0);
});

testQueue('db.at() reads on demand, and its view outlives the database', async (context) => {
  await context.reopen({ history: 1 });
  const { db, doc } = context;
  await host.sleep(2_000);
  const before = Date.now();
  await host.sleep(2_000);
  await deleteJobs(doc, range(600));
  await host.sleep(2_000);
  const { readBytes } = await db.storageStats();
  await (await db.at(before)).close();
  const past = await db.at(before);
  const get = async (sk) => (await past.documentClient().get({ TableName, Key: { pk: 'queue', sk } })).Item;
  assert.deepEqual(await get(0), job(0));
  const read = (await db.storageStats()).readBytes - readBytes;
  assert.ok(read < 2 * MB, `${read} bytes`);
  await db.close();
  assert.deepEqual(await get(JOBS - 1), job(JOBS - 1));
  await past.close();
});

const test = await testsOn([], { cacheBytes: MB });
const enableTtl = (db) => db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' } });
const expiring = (numbers, seconds, bytes = 0) =>
  numbers.map((n) => ({ pk: `p${n}`, sk: 0, text: incompressibleString(bytes), ttl: Math.floor(Date.now() / 1000) + seconds }));
const itemCount = async (db) => (await db.describeTable({ TableName })).Table.ItemCount;

test('TTL keeps up with 500 items per second', async ({ db, doc }) => {
  await enableTtl(db);
  for (const second of range(20)) {
    await Promise.all([putAll(doc, expiring(range(500, 500 * second), 1)), host.sleep(1_000)]);
    assert.ok((await itemCount(db)) <= 7 * 500);
  }
});

/** Counts the storage's writes from now on. */
function countWrites(storage) {
  const [counter, batch] = [{ writes: 0 }, storage.batch.bind(storage)];
  storage.batch = (operations) => {
    counter.writes += 1;
    return batch(operations);
  };
  return counter;
}

test('TTL runs after an opening without a request, and writes nothing before an item expires', async (context) => {
  await enableTtl(context.db);
  await putAll(context.doc, expiring(range(10), 60));
  await context.db.compact();
  await context.db.close();
  const counter = countWrites(context.storage);
  await context.reopen();
  await host.sleep(50_000);
  assert.equal(counter.writes, 0);
  await host.sleep(20_000);
  await context.reopen({ readOnly: true });
  assert.equal(await itemCount(context.db), 0);
});

test('a short opening deletes the items that expired while the database was closed', async (context) => {
  await enableTtl(context.db);
  await context.db.updateTable({ TableName, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } });
  await putAll(context.doc, expiring(range(10), 60));
  const now = Date.now() + 3_600_000;
  await context.reopen({ clock: () => now });
  const events = [];
  context.db.streams.subscribe(TableName, ({ Records }) => void events.push(...Records.map(({ eventName }) => eventName)));
  await host.sleep(100);
  assert.deepEqual(events, Array(10).fill('REMOVE'));
});

test('after a long sleep, a failed read does not repeat every missed sweep', async (context) => {
  await enableTtl(context.db);
  await putAll(context.doc, expiring(range(100), 60));
  await context.db.compact();
  let now = Date.now();
  await context.reopen({ clock: () => now });
  const { db, storage } = context;
  db.on('storage', () => {});
  storage.gate = () => Promise.reject(new Error('offline'));
  now += 24 * 3_600_000;
  await db.listTables();
  const [job] = (await db.storageStats()).jobs;
  assert.ok(job.failures <= 3, JSON.stringify(job));
  storage.gate = () => {};
  now += 120_000;
  assert.equal(await itemCount(db), 0);
});

test('TTL deletes a backlog only as fast as the storage commits it', async (context) => {
  await enableTtl(context.db);
  await putAll(context.doc, expiring(range(200), 60, 100_000));
  await context.reopen();
  const { db, storage } = context;
  const batch = storage.batch.bind(storage);
  const resumed = host.sleep(120_000);
  storage.batch = (operations) => resumed.then(() => batch(operations));
  await Promise.all([db.listTables(), host.sleep(100_000)]);
  const [{ done }] = (await db.storageStats()).jobs;
  assert.ok(done > 0 && done < 130, `${done} deleted`);
  await resumed;
  await host.sleep(1_000);
  assert.equal(await itemCount(db), 0);
});

test('with a custom clock, one request does not delete a whole backlog', async (context) => {
  await enableTtl(context.db);
  await putAll(context.doc, expiring(range(2_500), 60, 5_000));
  let now = Date.now() + 3_600_000;
  await context.reopen({ clock: () => now });
  now += 5_000;
  assert.ok((await itemCount(context.db)) > 0);
  await host.sleep(1_000);
  assert.equal(await itemCount(context.db), 0);
});

test('TTL deletes an item that a checkpoint stores behind a sweep which is waiting for a block', async (context) => {
  await enableTtl(context.db);
  await putAll(context.doc, expiring(range(10), 60));
  await context.db.compact();
  await context.reopen();
  const { db, doc, storage } = context;
  const [release] = await Promise.all([storage.holdRead(), db.listTables()]);
  // They fill the write buffer.
  await putAll(doc, expiring(range(3, 10), -3_600, 300_000));
  await host.sleep(1_000);
  release();
  await host.sleep(15_000);
  assert.equal(await itemCount(db), 0);
});

test('with latency, TTL continues although its replies arrive after the commit', async (context) => {
  await enableTtl(context.db);
  await putAll(context.doc, expiring(range(200), 60, 100_000));
  await context.reopen({ cluster: { network: { latencyMs: [5, 5] } } });
  await Promise.all([context.db.listTables(), host.sleep(100_000)]);
  assert.equal(await itemCount(context.db), 0);
});
