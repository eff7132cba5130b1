// Rollbacks that meet a lazy handle at one exact step. The model covers the others, in tests/js/model/rollbacks.mjs.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ID_TABLE } from '../../support/storage.mjs';
import { host } from '../model/host.mjs';
import { load } from '../support/compiled.mjs';
import { preload } from '../support/preload.mjs';
import { generator } from '../support/random.mjs';
import { FATES, ObjectStore } from './hosts/object-store.mjs';
import { chainedAdapter } from './hosts/services.mjs';

host.installImmediates();
const entry = await load('entries/node.js');
const { chainedStores } = await load('database/storage/chained-store.js');
await preload(entry);

const { TableName } = ID_TABLE;
const template = { ...ID_TABLE, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } };
const put = (db, id) => db.documentClient().put({ TableName, Item: { id } });

async function idsOf(db) {
  const { Items } = await db.documentClient().scan({ TableName, ConsistentRead: true });
  return Items.map(({ id }) => id).sort((a, b) => a - b);
}

function subscribe(db, options) {
  const ids = new Set();
  const handler = ({ Records }) => Records.map(({ dynamodb }) => ids.add(Number(dynamodb.Keys.id.N)));
  return { ids, subscription: db.streams.subscribe(TableName, handler, options) };
}

function simulate(name, run) {
  const store = new ObjectStore(generator(1));
  store.travelMs = () => 5;
  const handles = [];
  function lazy(options) {
    const storage = chainedAdapter(store.connect(), {}, (adapter) => chainedStores.set(adapter, async () => adapter));
    handles.push(entry.Snowglobe.lazy({ template, ...options, storage }));
    handles.at(-1).on('storage', () => {});
    return handles.at(-1);
  }
  /** Returns a function that returns the store to its present state. */
  function savepoint() {
    const saved = [...store.values];
    return () => {
      for (const key of [...store.values.keys()]) store.set(key, undefined);
      for (const [key, value] of saved) store.set(key, value);
    };
  }
  test(name, () => host.until(run({ store, lazy, savepoint }).finally(() => Promise.all(handles.map((db) => db.close())))));
}

simulate('close() ends while its checkpoint finds a rollback', async ({ store, lazy, savepoint }) => {
  const db = lazy();
  await put(db, 1);
  const rollBack = savepoint();
  await put(db, 2);
  const hasSegment = new Promise((resolve) => store.keepUndo(([key]) => key.includes('/segment/') && resolve()));
  const compaction = assert.rejects(db.compact());
  await hasSegment;
  rollBack();
  await Promise.all([db.close(), compaction]);
  assert.deepEqual(await idsOf(lazy()), [1]);
});

/** Returns a handle that has found the rollback of its upgrade. `upgrade` is called from then on. */
async function undoneUpgrade({ lazy, savepoint }, upgrade) {
  const first = lazy({ version: 1 });
  await put(first, 1);
  await first.close();
  const rollBack = savepoint();
  let isRolledBack = false;
  const db = lazy({ version: 2, atomicUpgrade: false, upgrade: (db) => isRolledBack && upgrade(db) });
  await idsOf(db);
  const subscribed = subscribe(db);
  await put(db, 2);
  rollBack();
  isRolledBack = true;
  await assert.rejects(put(db, 3));
  return { db, ...subscribed };
}

simulate('an upgrade starts over if the renewal of its lease finds another rollback', async (world) => {
  let attempts = 0;
  const { db, ids, subscription } = await undoneUpgrade(world, async (db) => {
    const rollBack = world.savepoint();
    await put(db, 10);
    if (++attempts === 1) rollBack();
    await host.sleep(8_000);
    await put(db, 11);
  });
  await assert.rejects(put(db, 4), { reason: 'taken' });
  assert.deepEqual([await idsOf(db), await db.version()], [[1, 10, 11], 2]);
  await subscription.drained();
  assert.ok(ids.has(11));
});

simulate('status() and ready() fail while the upgrade does', async (world) => {
  let error = new Error('the upgrade has failed');
  const { db } = await undoneUpgrade(world, () => error && Promise.reject(error));
  await assert.rejects(put(db, 4), error);
  await assert.rejects(db.status(), error);
  await assert.rejects(db.ready(), error);
  error = undefined;
  await db.ready();
  assert.equal((await db.status()).state, 'ok');
});

simulate('an unnamed subscription delivers the records that it has read before a rollback', async ({ lazy, savepoint }) => {
  const db = lazy({ staleMs: 0 });
  for (const id of [1, 2, 3]) await put(db, id).then(() => host.sleep(2_000));
  const rollBack = savepoint();
  await put(db, 4);
  const { ids, subscription } = subscribe(db, { startingPosition: 'TRIM_HORIZON' });
  // The first GetRecords is confirmed by then, and the second is not.
  await host.sleep(12);
  rollBack();
  await host.sleep(3_000);
  await subscription.drained();
  assert.deepEqual([...ids].sort(), [1, 2, 3]);
});

simulate('status() finds a rollback, also of a table with a stream', async ({ lazy, savepoint }) => {
  const [db, reasons] = [lazy(), []];
  db.on('storage', ({ reason }) => reasons.push(reason));
  await put(db, 1);
  const rollBack = savepoint();
  await put(db, 2);
  rollBack();
  await db.status();
  assert.equal(reasons[0], 'taken');
});

simulate('stale reads continue after one has missed a lost segment', async ({ lazy, savepoint }) => {
  const db = lazy({ cacheBytes: 0, staleMs: Number.POSITIVE_INFINITY });
  await put(db, 1);
  const rollBack = savepoint();
  await put(db, 2);
  await db.compact();
  rollBack();
  const get = () => db.documentClient().get({ TableName, Key: { id: 2 } });
  await get().catch(() => {});
  assert.equal((await get()).Item, undefined);
});

const idOf = ({ dynamodb }) => Number(dynamodb.Keys.id.N);

async function readShard(db, position = { ShardIteratorType: 'TRIM_HORIZON' }) {
  const StreamArn = (await db.describeTable({ TableName })).Table.LatestStreamArn;
  const [{ ShardId }] = (await db.describeStream({ StreamArn })).StreamDescription.Shards;
  return db.getRecords(await db.getShardIterator({ StreamArn, ShardId, ...position }));
}

simulate('new records follow the lost ones, even if no instance sees the rollback', async ({ lazy, savepoint }) => {
  const first = lazy();
  await put(first, 1);
  const rollBack = savepoint();
  await Promise.all([2, 3, 4].map((id) => put(first, id)));
  const { Records: seen, NextShardIterator: ShardIterator } = await readShard(first);
  await first.close();
  rollBack();
  const db = lazy();
  // The same change as a lost one is still another record.
  for (const id of [2, 5]) await put(db, id);
  const { Records } = await readShard(db);
  const unseen = Records.filter(({ eventID }) => !seen.some((record) => record.eventID === eventID));
  assert.deepEqual(unseen.map(idOf), [2, 5]);
  assert.deepEqual((await db.getRecords({ ShardIterator })).Records, unseen);
  const after = { ShardIteratorType: 'AFTER_SEQUENCE_NUMBER', SequenceNumber: seen.at(-1).dynamodb.SequenceNumber };
  assert.deepEqual((await readShard(db, after)).Records, unseen);
  await db.compact();
  assert.deepEqual((await readShard(lazy())).Records, Records);
});

/** Delays the next request of a method by a second. */
function delayNext(store, delayed) {
  store.travelMs = ({ method }) => {
    if (method !== delayed) return 5;
    store.travelMs = () => 5;
    return 1_000;
  };
}

for (const [name, method] of [
  ['is in flight', 'create'],
  ['waits for a read', 'read'],
]) {
  simulate(`the record of a write that ${name} at a failover follows the lost ones`, async ({ store, lazy, savepoint }) => {
    const [db, other] = [lazy(), lazy()];
    await put(db, 1);
    const rollBack = savepoint();
    delayNext(store, method);
    const read = method === 'read' && idsOf(db);
    await host.sleep(1);
    const write = put(db, 2);
    await host.sleep(20);
    await put(other, 3);
    const { Records, NextShardIterator: ShardIterator } = await readShard(other);
    assert.deepEqual(Records.map(idOf), [1, 3]);
    await other.close();
    rollBack();
    store.server += 1;
    await Promise.all([read, write]);
    assert.deepEqual((await db.getRecords({ ShardIterator })).Records.map(idOf), [2]);
  });
}

for (const fate of FATES) {
  simulate(`a write succeeds once if its statement is ${fate} at a failover without a loss`, async ({ store, lazy }) => {
    const db = lazy();
    await put(db, 1);
    const fates = [fate];
    store.faultOf = ({ method }) => (method === 'create' ? fates.pop() : undefined);
    const write = db.documentClient().put({ TableName, Item: { id: 2 }, ConditionExpression: 'attribute_not_exists(id)' });
    await host.sleep(7);
    assert.deepEqual(fates, []);
    store.server += 1;
    await write;
    await store.settle();
    assert.deepEqual((await readShard(db)).Records.map(idOf), [1, 2]);
  });
}

simulate('an instance with a seed counts its records, also beside one without', async ({ lazy }) => {
  const [seeded, other] = [lazy({ seed: 1 }), lazy()];
  for (const [id, db] of [seeded, seeded, other, seeded].entries()) await put(db, id);
  const { Records } = await readShard(seeded);
  const numbers = Records.map(({ dynamodb }) => BigInt(dynamodb.SequenceNumber) - 10n ** 20n);
  assert.deepEqual([numbers[0], numbers[1], numbers[3] - numbers[2]], [100_000n, 200_000n, 100_000n]);
  assert.deepEqual((await readShard(other)).Records, Records);
});

const setStream = (db, StreamEnabled) =>
  db.updateTable({ TableName, StreamSpecification: StreamEnabled ? template.StreamSpecification : { StreamEnabled } });
const replaceStream = (db) => setStream(db, false).then(() => setStream(db, true));

/** `lost` precedes the first start. `meanwhile` runs in another instance, before the subscriber finds the rollback. */
const UNDONE_STARTS = {
  alone: {},
  'with earlier records': { lost: (db) => put(db, 2) },
  'with the end of a stream': { lost: replaceStream },
  'and the stream is replaced': { lost: replaceStream, meanwhile: replaceStream },
  'and another instance starts it': { meanwhile: (db, options) => subscribe(db, options).subscription.drained() },
};

for (const [name, { lost, meanwhile }] of Object.entries(UNDONE_STARTS)) {
  for (const exclusive of [false, true]) {
    const title = `${exclusive ? 'an exclusive' : 'a named'} subscription misses nothing if its first start is undone ${name}`;
    simulate(title, async ({ lazy, savepoint }) => {
      const [db, options] = [lazy({ staleMs: 60_000 }), { name: 'audit', exclusive }];
      await put(db, 1);
      const rollBack = savepoint();
      await lost?.(db);
      const { ids, subscription } = subscribe(db, options);
      await put(db, 3);
      await subscription.drained();
      await host.sleep(20_000);
      rollBack();
      const other = lazy();
      for (const id of [4, 5]) await put(other, id);
      await meanwhile?.(other, options);
      other.streams.close();
      await put(other, 6);
      await host.sleep(130_000);
      await subscription.drained();
      assert.deepEqual([...ids], [3, 4, 5, 6]);
    });
  }
}

simulate('a named subscription repeats no record whose position survives a rollback', async ({ lazy, savepoint }) => {
  const db = lazy();
  await put(db, 1);
  const { ids, subscription } = subscribe(db, { name: 'audit' });
  await put(db, 2);
  await replaceStream(db);
  await put(db, 3);
  await subscription.drained();
  const rollBack = savepoint();
  await put(db, 4);
  await subscription.drained();
  ids.clear();
  rollBack();
  await assert.rejects(put(db, 5));
  await put(db, 6);
  await subscription.drained();
  assert.deepEqual([...ids], [6]);
});

simulate('TRIM_HORIZON misses nothing if no subscriber sees that its first start is undone', async ({ lazy, savepoint }) => {
  const [first, options] = [lazy(), { name: 'audit', startingPosition: 'TRIM_HORIZON' }];
  await first.ready();
  const rollBack = savepoint();
  await subscribe(first, options).subscription.drained();
  await first.close();
  rollBack();
  const db = lazy();
  await put(db, 1);
  const { ids, subscription } = subscribe(db, options);
  await subscription.drained();
  assert.deepEqual([...ids], [1]);
});

simulate(
  'a handler that stores its IDs in the database misses nothing, even if they are reused',
  async ({ lazy, savepoint }) => {
    const db = lazy({ seed: 1 });
    await db.createTable({
      ...ID_TABLE,
      TableName: 'Handled',
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    });
    const [doc, handled] = [db.documentClient({ params: { TableName: 'Handled' } }), []];
    async function handler({ Records }) {
      for (const record of Records) {
        const { Attributes } = await doc.put({ Item: { id: record.eventID }, ReturnValues: 'ALL_OLD' });
        if (Attributes === undefined) handled.push(record);
      }
    }
    const rollBack = savepoint();
    const subscription = db.streams.subscribe(TableName, handler, { name: 'audit' });
    await put(db, 1);
    await subscription.drained();
    rollBack();
    await put(lazy({ seed: 1 }), 2);
    await host.sleep(3_000);
    await subscription.drained();
    assert.deepEqual(handled.map(idOf), [1, 2]);
    assert.equal(handled[0].eventID, handled[1].eventID);
  },
);
