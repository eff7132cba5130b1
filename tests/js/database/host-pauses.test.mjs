// After a pause of the host, overdue work is dated to the present.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { DirectoryStorage, Snowglobe } from 'snowglobe';
import { ID_TABLE, until } from '../../support/storage.mjs';
import { Store } from '../shared/store.mjs';
import { LAYOUTS } from '../support/layouts.mjs';

const HOUR_MS = 3_600_000;
const { TableName } = ID_TABLE;
const STREAM_TABLE = { ...ID_TABLE, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } };

const realNow = Date.now;
let pausedMs = 0;
Date.now = () => realNow() + pausedMs;

/** Returns the start of the second in which the pause ends. */
function pause(ms) {
  pausedMs += ms;
  return Math.floor(Date.now() / 1000) * 1000;
}

async function open(t, options) {
  const db = await Snowglobe.open({ storage: 'memory', ...options });
  t.after(() => db.close());
  return db;
}

/** Puts an item that expires in an hour, and returns the records that a named subscription gets from then on. */
async function expiring(db, nowMs = Date.now()) {
  await db.createTable(STREAM_TABLE);
  await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } });
  const records = [];
  const options = { name: 'files', startingPosition: 'TRIM_HORIZON', onGap: () => records.push({ eventName: 'gap' }) };
  const subscription = db.streams.subscribe(TableName, ({ Records }) => void records.push(...Records), options);
  await db.documentClient().put({ TableName, Item: { id: 1, expires: Math.floor((nowMs + HOUR_MS) / 1000) } });
  await subscription.drained();
  records.length = 0;
  return async () => {
    await until(async () => (await db.scan({ TableName, ConsistentRead: true })).Count === 0);
    await subscription.drained();
    return records.map(({ eventName, dynamodb }) => [eventName, dynamodb?.ApproximateCreationDateTime * 1000]);
  };
}

function assertRemovedSince(records, resumedMs) {
  assert.deepEqual(
    records.map(([name]) => name),
    ['REMOVE'],
  );
  assert.ok(records[0][1] >= resumedMs && records[0][1] <= Date.now(), `${(resumedMs - records[0][1]) / HOUR_MS} hours ago`);
}

const STORAGES = {
  memory: () => 'memory',
  'a shared store': () => LAYOUTS.shared(new Store()),
  'a directory'() {
    const path = mkdtempSync(join(tmpdir(), 'snowglobe-pause-'));
    process.once('exit', () => rmSync(path, { recursive: true }));
    return DirectoryStorage.open(path);
  },
};

for (const [name, storageOf] of Object.entries(STORAGES)) {
  for (const hours of [8, 26]) {
    test(`in ${name}, a TTL deletion reaches its handler with the current date after ${hours} hours`, async (t) => {
      const delivered = await expiring(await open(t, { storage: await storageOf() }));
      const resumedMs = pause(hours * HOUR_MS);
      assertRemovedSince(await delivered(), resumedMs);
    });
  }
}

test('so does one whose block was being read when the pause began', async (t) => {
  const storage = LAYOUTS.locked(new Store());
  const db = await open(t, { storage, cacheBytes: 0 });
  const delivered = await expiring(db);
  await db.compact();
  let reads = 0;
  const resumed = new Promise((resolve) => {
    storage.after = (method) => {
      // The sweep reads the expiry index, and then the item.
      if (method !== 'get' || ++reads < 2) return;
      storage.after = undefined;
      resolve(pause(26 * HOUR_MS));
    };
  });
  pause(2 * HOUR_MS);
  db.cluster.describe();
  const resumedMs = await resumed;
  // A request would report the present before the read completes.
  await nextTurn();
  assertRemovedSince(await delivered(), resumedMs);
});

test('PITR history has the item until the pause ends', async (t) => {
  const db = await open(t, { history: 2 });
  const delivered = await expiring(db);
  const resumedMs = pause(26 * HOUR_MS);
  await delivered();
  const past = await db.at(new Date(resumedMs - HOUR_MS));
  t.after(() => past.close());
  assert.equal((await past.scan({ TableName })).Count, 1);
});

test('a stream whose table is deleted after the pause lasts a day from then', async (t) => {
  const db = await open(t, { cluster: { transientStates: true } });
  await db.createTable(STREAM_TABLE);
  pause(HOUR_MS);
  await db.deleteTable({ TableName });
  const resumedMs = pause(26 * HOUR_MS);
  const streams = async () => (await db.listStreams({})).Streams.length;
  assert.deepEqual([(await db.listTables()).TableNames, await streams()], [[], 1]);
  assert.ok(db.cluster.trace().findLast(({ event }) => event === 'tableDeleted').at >= resumedMs);
  pause(23 * HOUR_MS);
  assert.equal(await streams(), 1);
  pause(2 * HOUR_MS);
  assert.equal(await streams(), 0);
});

for (const latencyMs of [0, 20]) {
  test(`a pause causes no election and fails no request, with a latency of ${latencyMs} ms`, async (t) => {
    const db = await open(t);
    await db.createTable(ID_TABLE);
    db.cluster.setNetwork({ latencyMs: [0, latencyMs] });
    // With a follower down, the partition stays active, and its leader needs every heartbeat.
    const [{ leader, replicas }] = db.cluster.describe().partitions;
    db.cluster.pause(replicas.find(({ id }) => id !== leader).id);
    for (const [id, ms] of [1_200, 5_000, 60_000, HOUR_MS / 6].entries()) {
      const written = db.documentClient().put({ TableName, Item: { id } });
      pause(ms);
      await written;
    }
    assert.deepEqual(
      db.cluster.trace().filter(({ event }) => ['leaderLost', 'election'].includes(event)),
      [],
    );
  });
}

test('on a virtual clock, a clock function and fake timers, a deletion keeps its own date', async (t) => {
  const startMs = Date.UTC(2031, 0, 1);
  let elapsedMs = 0;
  const clocks = [
    [{ clock: { virtual: startMs } }, (db, ms) => db.cluster.advance(ms)],
    [{ clock: () => startMs + elapsedMs }, (_, ms) => (elapsedMs += ms)],
    [{}, (_, ms) => t.mock.timers.setTime(startMs + ms)],
  ];
  for (const [options, advance] of clocks) {
    if (options.clock === undefined) t.mock.timers.enable({ apis: ['Date'], now: startMs });
    const db = await open(t, options);
    const delivered = await expiring(db, startMs);
    advance(db, 8 * HOUR_MS);
    assert.deepEqual(await delivered(), [['REMOVE', startMs + HOUR_MS + 5_000]]);
  }
});
