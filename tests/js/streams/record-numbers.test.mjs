// Which databases number their stream records by date, so that a restore or another tenant repeats no ID.

import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { MessageChannel } from 'node:worker_threads';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { NOTES, put } from '../../support/life-cycle.mjs';

const { TableName } = NOTES;
const template = { ...NOTES, StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' } };
const START = Date.UTC(2030, 0);
const HOUR_MS = 3_600_000;
const COUNTED = ['100000000000000100000', '100000000000000200000'];

let now;
beforeEach((t) => {
  now = START;
  t.mock.method(Date, 'now', () => now);
});

async function closed(t, opening) {
  const db = await opening;
  t.after(() => db.close().catch(() => {}));
  return db;
}

const open = (t, options) => closed(t, Snowglobe.open({ storage: 'memory', template, ...options }));

/** A second passes before each write. */
async function write(db, ids) {
  for (const id of ids) {
    now += 1_000;
    await put(db, id);
  }
}

async function recordsOf(db) {
  const records = [];
  const handler = ({ Records }) => void records.push(...Records);
  const subscription = db.streams.subscribe(TableName, handler, { startingPosition: 'TRIM_HORIZON' });
  await subscription.drained().finally(() => subscription.close());
  return records.map(({ eventID, dynamodb }) => ({ id: dynamodb.Keys.id.S, eventID, number: dynamodb.SequenceNumber }));
}

const numbersOf = async (db) => (await recordsOf(db)).map(({ number }) => number);
const STORAGES = { memory: () => 'memory', 'a storage': () => new MemoryStorage() };

for (const [from, source] of Object.entries(STORAGES)) {
  for (const [to, target] of Object.entries(STORAGES)) {
    test(`a snapshot of ${from} that is restored into ${to} repeats no ID and no position`, async (t) => {
      const db = await open(t, { storage: source() });
      await write(db, 'a');
      const snapshot = await db.snapshot();
      await write(db, 'bc');
      const handled = await recordsOf(db);

      const restored = await closed(t, Snowglobe.restore(snapshot, { storage: target() }));
      await write(restored, 'xyz');
      const [kept, ...later] = await recordsOf(restored);
      assert.deepEqual(kept, handled[0]);
      const isNew = ({ eventID, number }) => handled.every((old) => old.eventID !== eventID && old.number < number);
      assert.deepEqual(
        later.filter(isNew).map(({ id }) => id),
        [...'xyz'],
      );
    });
  }
}

test('stored databases whose streams begin in one millisecond have different IDs', async (t) => {
  const tenants = [await open(t, { storage: new MemoryStorage() }), await open(t, { storage: new MemoryStorage() })];
  for (const db of tenants) await write(db, 'ab');
  const records = (await Promise.all(tenants.map(recordsOf))).flat();
  assert.equal(new Set(records.map(({ eventID }) => eventID)).size, 4);
});

test('numbers ascend, and a subscription misses nothing, although the clock is set back', async (t) => {
  const [storage, seen] = [new MemoryStorage(), []];
  const options = { name: 'reader', startingPosition: 'TRIM_HORIZON', onGap: () => seen.push('gap') };
  for (const [ids, hours] of Object.entries({ ab: 0, cd: -5, ef: 6, gh: -48 })) {
    now += hours * HOUR_MS;
    const db = await open(t, { storage });
    await write(db, ids[0]);
    now -= HOUR_MS;
    await write(db, ids[1]);
    await db.streams.subscribe(TableName, ({ Records }) => void seen.push(...Records), options).drained();
    await db.close();
  }
  assert.deepEqual(
    seen.map((record) => record.dynamodb?.Keys.id.S),
    [...'abcdefgh'],
  );
  const numbers = seen.map(({ dynamodb }) => dynamodb.SequenceNumber);
  assert.deepEqual([...new Set(numbers)].sort(), numbers);
});

for (const [name, options] of Object.entries({ 'a seed': { seed: 1 }, 'a virtual clock': { clock: 'virtual' } })) {
  test(`with ${name}, a stored or restored database counts its records`, async (t) => {
    const db = await open(t, { storage: new MemoryStorage(), ...options });
    await write(db, 'a');
    const restored = await closed(t, Snowglobe.restore(await db.snapshot(), { storage: 'memory', ...options }));
    await write(restored, 'b');
    assert.deepEqual(await numbersOf(restored), COUNTED);
  });
}

test('a new database in memory counts its records, as do its local and remote forks', async (t) => {
  const db = await open(t, { storage: 'memory' });
  await write(db, 'a');
  const { port1, port2 } = new MessageChannel();
  t.after(() => port1.close());
  db.serve(port1);
  const remote = await closed(t, Snowglobe.connect(port2));
  for (const copy of [await closed(t, db.fork()), await closed(t, remote.fork()), db]) {
    await write(copy, 'b');
    assert.deepEqual(await numbersOf(copy), COUNTED);
  }
});

for (const seed of [undefined, 1]) {
  test(`the stored replicas of a global table ${seed ? 'count their records with a seed' : 'date their records'}`, async (t) => {
    const storage = new MemoryStorage();
    const openRegions = () => closed(t, Snowglobe.openRegions(['eu-west-1', 'us-east-1'], { storage, seed }));
    let regions = await openRegions();
    await regions.get('eu-west-1').createTable(template);
    await regions.get('eu-west-1').updateTable({ TableName, ReplicaUpdates: [{ Create: { RegionName: 'us-east-1' } }] });
    await regions.replicated();
    await write(regions.get('eu-west-1'), 'a');
    await regions.replicated();
    await regions.close();

    now -= HOUR_MS;
    regions = await openRegions();
    await write(regions.get('us-east-1'), 'b');
    await regions.replicated();
    for (const db of regions) {
      const [first, second, ...more] = await recordsOf(db);
      assert.deepEqual([first.id, second.id, more], ['a', 'b', []]);
      assert.ok(first.number < second.number);
      assert.equal(first.number === COUNTED[0], seed !== undefined);
    }
  });
}
