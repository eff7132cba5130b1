// `compact({ dropClosedStreams: true })`. The tests of tabs and Durable Objects have their own cases.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Store } from '../shared/store.mjs';
import { isFull, MB, openOn, QuotaStorage, range, releasedStorage } from '../support/quota-storage.mjs';

const STREAM = { StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' } };
const DROP = { dropClosedStreams: true };
const TRIMMED = { name: 'TrimmedDataAccessException' };
const HOLDER = /the stream of the table Drafts \(\d+ KB\).*dropClosedStreams/;
const OPTIONS = { clock: () => Date.UTC(2030, 0) };

const disable = (db, TableName) => db.updateTable({ TableName, StreamSpecification: { StreamEnabled: false } });
const count = async (db, iterator) => (await db.getRecords(iterator)).Records.length;

async function iteratorOf(db, TableName, ShardIteratorType = 'TRIM_HORIZON') {
  const [{ StreamArn }] = (await db.listStreams({ TableName })).Streams;
  const [{ ShardId, SequenceNumberRange }] = (await db.describeStream({ StreamArn })).StreamDescription.Shards;
  const SequenceNumber = ShardIteratorType === 'AT_SEQUENCE_NUMBER' ? SequenceNumberRange.StartingSequenceNumber : undefined;
  const { ShardIterator } = await db.getShardIterator({ StreamArn, ShardId, ShardIteratorType, SequenceNumber });
  return { ShardIterator };
}

for (const [name, storageOf] of [
  ['locked', () => new QuotaStorage(8 * MB)],
  ['fenced', () => new QuotaStorage(2 * MB, false)],
  ['shared', () => Object.assign(new Store(), { quota: 2 * MB }).adapter()],
]) {
  test(`${name}: a storage that is full of stream records names them, and drops them only on request`, async (t) => {
    const storage = storageOf();
    const { db, create, put, fill } = await openOn(t, storage, OPTIONS);
    await create('Drafts', STREAM);
    await create('Others');
    await assert.rejects(async () => {
      for (;;) await put('Drafts', 0);
    }, isFull);
    await disable(db, 'Drafts');
    await db.deleteTable({ TableName: 'Drafts' });
    await db.compact();
    const first = await fill('Others', 0, 5_000);
    await assert.rejects(put('Others', -1, 300_000), HOLDER);
    assert.match((await db.status()).problems.find(({ code }) => code === 'storageFull').message, HOLDER);
    const iterator = await iteratorOf(db, 'Drafts');
    assert.ok((await count(db, iterator)) > 0);

    await db.compact(DROP);
    assert.equal((await db.status()).state, 'ok');
    for (const id of range(20, first)) await put('Others', id);
    await db.close();
    const next = await openOn(t, storage, OPTIONS);
    await assert.rejects(count(next.db, iterator), TRIMMED);
    assert.deepEqual(await next.db.verify(), []);
  });
}

/** Each stream has a record in a segment, and one in the journal. */
async function withStreams(t, storage) {
  const { db, create, put } = await openOn(t, storage, OPTIONS);
  const tables = ['Enabled', 'Disabled', 'Deleted'];
  for (const table of tables) await create(table, STREAM).then(() => put(table, 0, 10));
  await db.compact();
  for (const table of tables) await put(table, 1, 10);
  const [oldest, latest] = [await iteratorOf(db, 'Disabled'), await iteratorOf(db, 'Disabled', 'LATEST')];
  await disable(db, 'Disabled');
  await db.deleteTable({ TableName: 'Deleted' });
  return { db, oldest, latest };
}

async function assertDropped(db) {
  assert.equal(await count(db, await iteratorOf(db, 'Enabled')), 2);
  for (const table of ['Disabled', 'Deleted']) {
    assert.equal(await count(db, await iteratorOf(db, table)), 0);
    await assert.rejects(iteratorOf(db, table, 'AT_SEQUENCE_NUMBER'), TRIMMED);
  }
}

test('in memory: only the readers that have missed a record fail, and a fork keeps its records', async (t) => {
  const { db, oldest, latest } = await withStreams(t, 'memory');
  const fork = await db.fork();
  t.after(() => fork.close());
  await db.compact(DROP);
  await assertDropped(db);
  await assert.rejects(count(db, oldest), TRIMMED);
  assert.deepEqual([await count(db, latest), await count(fork, oldest)], [0, 2]);
});

test('the drop survives a concurrent checkpoint, and any crash after its commit', async (t) => {
  const storage = new QuotaStorage();
  const { db } = await withStreams(t, storage);
  const crashes = [];
  const write = storage.batch.bind(storage);
  let dropped;
  storage.batch = async (operations) => {
    if (dropped !== undefined) return write(operations).then(() => void crashes.push(storage.copy()));
    if (operations[0].key.includes('/segment/')) {
      dropped = db.compact(DROP);
      while (crashes.length === 0) await new Promise(setImmediate);
    }
    return write(operations);
  };
  await db.compact();
  await dropped;
  await assertDropped(db);
  assert.ok(crashes.length > 3);
  for (const crash of crashes) await assertDropped((await openOn(t, crash, OPTIONS)).db);
});

test('a released journal with a drop opens without the records', async (t) => {
  await assertDropped((await openOn(t, releasedStorage('dropped-stream'), OPTIONS)).db);
});

test('invalid options and a read-only database drop nothing', async (t) => {
  const storage = new QuotaStorage();
  const { db, oldest } = await withStreams(t, storage);
  for (const options of [true, { dropClosedStreams: 'no' }, { dropStreams: true }]) {
    await assert.rejects(db.compact(options), TypeError);
  }
  await db.close();
  const reader = await openOn(t, storage, { ...OPTIONS, readOnly: true });
  await assert.rejects(reader.db.compact(DROP), { reason: 'denied' });
  assert.equal(await count(reader.db, oldest), 2);
});
