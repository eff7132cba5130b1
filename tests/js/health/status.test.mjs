// `db.status()` outside Durable Objects.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { ID_TABLE, until } from '../../support/storage.mjs';
import { MB, openOn, QuotaStorage, range } from '../support/quota-storage.mjs';
import { codesOf } from './support.mjs';

const STREAM = { StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } };
const codes = async (db) => codesOf(await db.status());
const shardOf = async (db) => (await db.status()).shards[0];
const untilHealthy = (db) => until(async () => (await codes(db)).length === 0);
const fail = () => {
  throw new Error('the disk is gone');
};

class SharedStorage extends QuotaStorage {
  isExclusive = false;

  async create(key, value) {
    return !this.entries.has(key) && this.put(key, value).then(() => true);
  }
}

// First, because the memory of the process never shrinks.
test('full memory is critical until data is deleted', async (t) => {
  const { db, create, put } = await openOn(t, 'memory', { memoryLimitBytes: 64 * MB });
  await create('Items');
  assert.deepEqual(await codes(db), []);
  const fill = async () => {
    for (const id of range(1_000)) await put('Items', id, 400_000);
  };
  await assert.rejects(fill(), { name: 'ServiceUnavailable' });
  assert.deepEqual(await codes(db), ['memoryFull']);
  const { memory } = await shardOf(db);
  assert.ok(memory.isFull && memory.usedBytes > 32 * MB && memory.limitBytes === 64 * MB);
  await db.deleteTable({ TableName: 'Items' });
  assert.deepEqual(await codes(db), []);
});

for (const entry of ['snowglobe', 'snowglobe/core']) {
  test(`${entry}: a database in memory is one shard`, async () => {
    const db = await (await import(entry)).Snowglobe.open({ name: 'shop', storage: 'memory' });
    await db.createTable({ ...ID_TABLE, ...STREAM });
    const status = await db.status();
    const shard = {
      name: 'shop',
      from: '0000000000000000',
      to: 'ffffffffffffffff',
      isReachable: true,
      storedBytes: 0,
      space: { usedBytes: 0, isFull: false },
      memory: { usedBytes: status.shards[0].memory.usedBytes, limitBytes: 2 ** 32, isFull: false },
      oldestMs: { lock: 0, indexChange: 0, streamRecord: 0, unshippedCommit: 0 },
      jobs: [],
      usesPreviousKey: false,
    };
    assert.deepEqual(status, { state: 'ok', problems: [], shards: [shard] });
    await db.close();
    await assert.rejects(db.status(), { name: 'DatabaseClosedError' });
  });
}

test('a directory reports its journal and its disk, and its removal without a request', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'snowglobe-'));
  const { db, create, put } = await openOn(t, { directory });
  await create('Items');
  await put('Items', 1, 5_000);
  const { storedBytes, space } = await shardOf(db);
  assert.ok(storedBytes > 5_000 && storedBytes < space.usedBytes && space.usedBytes < space.limitBytes);
  await rm(directory, { recursive: true });
  await until(async () => (await codes(db)).includes('storageFailing'));
});

for (const [name, Storage] of Object.entries({ 'one owner': QuotaStorage, 'a shared store': SharedStorage })) {
  test(`${name}: an outage is critical, and its end is noticed without a request`, async (t) => {
    const storage = new Storage();
    const { db, create, put } = await openOn(t, storage);
    await create('Items');
    storage.onChange = fail;
    await assert.rejects(put('Items', 1));
    const status = await db.status();
    assert.deepEqual(codesOf(status), ['storageFailing']);
    assert.match(status.problems[0].message, /the disk is gone/);
    const retry = status.shards[0].scheduledJobs.find(({ name }) => name === 'commitRetry');
    assert.ok(retry.failures > 0);
    assert.match(retry.error, /the disk is gone/);
    storage.onChange = () => {};
    await untilHealthy(db);
    assert.deepEqual(
      (await shardOf(db)).scheduledJobs.filter(({ failures }) => failures > 0),
      [],
    );
  });

  test(`${name}: a deletion schedules a cleanup`, async (t) => {
    const { db, create } = await openOn(t, new Storage());
    await create('Items');
    assert.deepEqual((await shardOf(db)).scheduledJobs, []);
    await db.deleteTable({ TableName: 'Items' });
    const [{ dueAt, ...job }] = (await shardOf(db)).scheduledJobs;
    assert.deepEqual(job, { name: 'cleanup', state: 'waiting', failures: 0 });
    assert.equal(Math.round((dueAt - Date.now()) / 3_600_000), 20);
  });

  test(`${name}: a full storage is critical`, async (t) => {
    const { db, create, fill } = await openOn(t, new Storage(4 * MB));
    await create('Items');
    await fill('Items');
    assert.deepEqual(await codes(db), ['storageFull']);
    assert.match((await db.status()).problems[0].action, /no backup, PITR or stream retains/);
    assert.ok((await shardOf(db)).storedBytes > MB);
  });

  test(`${name}: a named subscription lags while nobody has it open`, async (t) => {
    const storage = new Storage();
    let now = 1e12;
    const first = await openOn(t, storage, { clock: () => now });
    await first.create('Items', STREAM);
    const subscription = first.db.streams.subscribe('Items', () => {}, { name: 'audit' });
    await first.put('Items', 1);
    await subscription.drained();
    subscription.close();
    now += 60_000;
    await first.put('Items', 2);
    await first.db.compact();
    await first.db.close();
    now += 600_000;
    const { db } = await openOn(t, storage, { clock: () => now });
    const status = await db.status();
    assert.deepEqual(codesOf(status), ['streamLag']);
    assert.equal(status.problems[0].message, "The subscription 'audit' to 'Items' is 600 s behind");
    await db.streams.subscribe('Items', () => {}, { name: 'audit' }).drained();
    assert.equal((await shardOf(db)).oldestMs.streamRecord, 0);
  });
}

test('a subscription without a name lags while its handler runs', async (t) => {
  const { db, create, put } = await openOn(t, 'memory', { clock: 'virtual' });
  await create('Items', STREAM);
  let finish;
  const subscription = db.streams.subscribe('Items', () => new Promise((resolve) => (finish = resolve)));
  await put('Items', 1);
  await until(() => finish !== undefined);
  await db.cluster.advance(400_000);
  assert.equal((await shardOf(db)).oldestMs.streamRecord, 400_000);
  finish();
  await subscription.drained();
  assert.deepEqual(await codes(db), []);
});

test('failing checkpoints are a warning', async (t) => {
  const storage = new QuotaStorage();
  const { db, create, put } = await openOn(t, storage);
  await create('Items');
  storage.onChange = ([{ key }]) => key.includes('/manifest/') && fail();
  let id = 0;
  await until(() => put('Items', id++, 300_000).then(async () => (await codes(db)).join() === 'checkpointFailing'));
  storage.onChange = () => {};
  await db.compact();
  await untilHealthy(db);
});

const isCheckpoint = ({ key, value }) => value !== undefined && /\/(manifest|segments?)\//.test(key);
const OUTAGES = {
  async writes(storage, { put }) {
    storage.onChange = fail;
    await assert.rejects(put('Items', 0));
  },
  async space(storage, { put }) {
    storage.quota = 0;
    await assert.rejects(put('Items', 0, 300_000));
    storage.quota = Number.POSITIVE_INFINITY;
  },
};

// Concurrent, because a full storage is probed only after seconds.
describe('failing checkpoints', { concurrency: true }, () => {
  for (const [name, Storage] of Object.entries({ 'one owner': QuotaStorage, 'a shared store': SharedStorage })) {
    for (const [kind, interrupt] of Object.entries(OUTAGES)) {
      for (const isRepaired of [false, true]) {
        test(`${name}: after an outage of ${kind}, checkpoints are ${isRepaired ? 'healthy' : 'still failing'}`, async (t) => {
          const storage = new Storage();
          const opened = await openOn(t, storage);
          const { db, create, put } = opened;
          await create('Items');
          let attempts = 0;
          const failCheckpoints = (changes) => changes.some(isCheckpoint) && ++attempts && fail();
          storage.onChange = failCheckpoints;
          await put('Items', 0);
          await assert.rejects(db.compact());
          assert.deepEqual(await codes(db), ['checkpointFailing']);

          await interrupt(storage, opened);
          storage.onChange = isRepaired ? () => {} : failCheckpoints;
          await until(async () => (await db.status()).state !== 'critical');
          assert.deepEqual(await codes(db), isRepaired ? [] : ['checkpointFailing']);
          const before = attempts;
          await db.status();
          assert.equal(attempts, before);
        });
      }
    }
  }
});

test('a backfill that needs a damaged block is a failed job', async (t) => {
  const storage = new QuotaStorage();
  const first = await openOn(t, storage);
  await first.create('Items');
  await Promise.all(range(50).map((id) => first.put('Items', id)));
  await first.db.compact();
  await first.db.close();
  for (const value of storage.entries.values()) if (value.length > 10_000) value[5_000] ^= 0xff;
  const { db } = await openOn(t, storage);
  const Create = { IndexName: 'ById', KeySchema: ID_TABLE.KeySchema, Projection: { ProjectionType: 'ALL' } };
  const { AttributeDefinitions } = ID_TABLE;
  await db.updateTable({ TableName: 'Items', AttributeDefinitions, GlobalSecondaryIndexUpdates: [{ Create }] });
  await until(async () => (await codes(db)).includes('jobFailed'));
  assert.equal((await shardOf(db)).jobs[0].index, 'ById');
});

test('a previous key is reported until the data key is rewrapped', async (t) => {
  const [storage, current, previous] = [new QuotaStorage(), randomBytes(32), randomBytes(32)];
  const first = await openOn(t, storage, { encryptionKey: previous });
  await first.create('Items');
  await first.db.close();
  const reader = await openOn(t, storage, { encryptionKey: [current, previous], readOnly: true });
  assert.deepEqual(await codes(reader.db), ['previousKey']);
  await reader.db.close();
  assert.deepEqual(await codes((await openOn(t, storage, { encryptionKey: [current, previous] })).db), []);
});

test("a connection reports its owner's status, and an owner that has left", async (t) => {
  const storage = new QuotaStorage();
  const { db, create } = await openOn(t, storage);
  const { port1, port2 } = new MessageChannel();
  const stop = db.serve(port1);
  const remote = await Snowglobe.connect(port2);
  remote.on('storage', () => {});
  t.after(() => remote.close().finally(() => port1.close()));
  storage.onChange = fail;
  await assert.rejects(create('Items'));
  assert.deepEqual(await codes(remote), ['storageFailing']);
  stop();
  assert.deepEqual(await codes(remote), ['unreachable']);
});
