// What may happen while the storage is busy: reads overtake a commit, and commits overtake a checkpoint.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { attribute, key } from '../../support/definitions.mjs';
import { incompressibleString } from '../../support/incompressible.mjs';
import { AppendingStorage, until } from '../../support/storage.mjs';

const TableName = 'Notes';
const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('pk', 'S'), attribute('sk', 'N'), attribute('tag', 'S')],
  KeySchema: [key('pk'), key('sk', 'RANGE')],
  GlobalSecondaryIndexes: [{ IndexName: 'byTag', KeySchema: [key('tag')], Projection: { ProjectionType: 'ALL' } }],
};
const turn = () => new Promise(setImmediate);

/** Holds back the calls that `isHeld` selects, until `release()`. */
function hold(storage, method, isHeld = () => true) {
  const original = storage[method];
  const held = { count: 0 };
  const released = new Promise((resolve) => {
    held.release = () => {
      delete storage[method];
      resolve();
    };
  });
  storage[method] = async (...args) => {
    if (isHeld(...args)) {
      held.count += 1;
      await released;
    }
    return original.apply(storage, args);
  };
  return held;
}

async function isSettled(promise) {
  let settled = false;
  promise.finally(() => (settled = true)).catch(() => {});
  for (let n = 0; n < 3; n += 1) await turn();
  return settled;
}

async function notes(t, storage = new AppendingStorage(), options = {}) {
  const db = await Snowglobe.open({ storage, ...options });
  t.after(() => db.close().catch(() => {}));
  await db.createTable(TABLE);
  const doc = db.documentClient();
  const put = (pk, more) => doc.put({ TableName, Item: { pk, sk: 0, tag: 't', ...more } });
  const get = (pk) => doc.get({ TableName, Key: { pk, sk: 0 }, ConsistentRead: true });
  return { storage, db, doc, put, get };
}

for (const isCheckpointed of [false, true]) {
  test(`a read waits for a commit only if it reads a changed item${isCheckpointed ? ', after a checkpoint' : ''}`, async (t) => {
    const { storage, db, doc, put, get } = await notes(t);
    await Promise.all(['same', 'updated', 'deleted'].map((pk) => put(pk)));
    if (isCheckpointed) await db.compact();
    const append = hold(storage, 'append');
    const writes = [put('updated', { n: 1 }), put('inserted'), doc.delete({ TableName, Key: { pk: 'deleted', sk: 0 } })];
    await until(() => append.count > 0);
    writes.push(put('later'));

    const query = (pk) =>
      doc.query({ TableName, KeyConditionExpression: 'pk = :pk', ExpressionAttributeValues: { ':pk': pk } });
    const batchGet = (pk) =>
      doc.batchGet({ RequestItems: { [TableName]: { Keys: ['other', pk].map((pk) => ({ pk, sk: 0 })) } } });
    const overHttp = (pk) =>
      db.fetch('http://localhost/', {
        method: 'POST',
        headers: {
          'content-type': 'application/x-amz-json-1.0',
          'x-amz-target': 'DynamoDB_20120810.GetItem',
          authorization: 'AWS4-HMAC-SHA256 Credential=a/20260101/local/dynamodb/aws4_request, SignedHeaders=host, Signature=0',
          'x-amz-date': '20260101T000000Z',
        },
        body: JSON.stringify({ TableName, Key: { pk: { S: pk }, sk: { N: '0' } } }),
      });
    const waiting = [
      doc.scan({ TableName }),
      doc.query({
        TableName,
        IndexName: 'byTag',
        KeyConditionExpression: 'tag = :t',
        ExpressionAttributeValues: { ':t': 't' },
      }),
      db.describeTable({ TableName }),
    ];
    for (const read of [get, query, batchGet, overHttp]) {
      for (const pk of ['same', 'absent']) assert.equal(await isSettled(read(pk)), true, `${read.name} ${pk}`);
      waiting.push(...['updated', 'inserted', 'deleted', 'later'].map(read));
    }
    for (const [at, read] of waiting.entries()) assert.equal(await isSettled(read), false, `read ${at}`);
    append.release();
    await Promise.all([...writes, ...waiting]);
  });
}

test('a read waits for an unstored change of its table only if its response may depend on that', async (t) => {
  const { storage, db, get } = await notes(t);
  const { TableArn } = (await db.describeTable({ TableName })).Table;
  for (const [change, overtakes] of [
    [() => db.updateTable({ TableName, TableClass: 'STANDARD_INFREQUENT_ACCESS' }), true],
    // A policy may grant access by tags.
    [() => db.tagResource({ ResourceArn: TableArn, Tags: [{ Key: 'team', Value: 'notes' }] }), false],
    [() => Promise.all([db.deleteTable({ TableName }), db.createTable(TABLE)]), false],
  ]) {
    const append = hold(storage, 'append');
    const changed = change();
    assert.equal(await isSettled(get('absent')), overtakes);
    append.release();
    await changed;
  }
});

test('a replica that lags does not show an unstored put that was deleted since', async (t) => {
  const { storage, db, doc, put } = await notes(t, new AppendingStorage(), { clock: 'virtual' });
  const { replicas } = db.cluster.describe().partitions[0];
  for (const { id, role } of replicas) if (role !== 'leader') db.cluster.slow(id, 100);
  const append = hold(storage, 'append');
  const Key = { pk: 'undone', sk: 0 };
  const shown = [];
  const requests = [put('other'), put('undone')];
  db.cluster.advance(1_000);
  requests.push(doc.delete({ TableName, Key }));
  for (let n = 0; n < 60; n += 1) {
    requests.push(doc.get({ TableName, Key }).then(({ Item }) => Item && shown.push(Item)));
    db.cluster.advance(10);
  }
  await turn();
  assert.deepEqual(shown, []);
  append.release();
  await Promise.all(requests);
  assert.notEqual(shown.length, 0);
});

test('a loop of reads does not starve a commit', async (t) => {
  const { storage, put, get } = await notes(t);
  const append = hold(storage, 'append');
  let isStored = false;
  const write = put('written').then(() => (isStored = true));
  setImmediate(append.release);
  for (let reads = 0; !isStored; reads += 1) {
    assert.ok(reads < 10_000);
    await get('other');
  }
  await write;
});

test('no number of cached reads waits for a commit', async (t) => {
  const { storage, put, get } = await notes(t);
  const append = hold(storage, 'append');
  const write = put('written');
  for (let reads = 0; reads < 1_000; reads += 1) await get('other');
  assert.equal(await isSettled(write), false);
  append.release();
  await write;
});

const CHECKPOINT_CALLS = {
  'a segment': ['put', (name) => name.includes('/segment/')],
  'the root': ['put', (name) => name.includes('/manifest/')],
  'a deletion': ['batch'],
};

for (const [name, call] of Object.entries(CHECKPOINT_CALLS)) {
  /** Writes until a checkpoint waits for the storage, and once more. */
  async function duringCheckpoint(t) {
    const opened = await notes(t);
    const held = hold(opened.storage, ...call);
    let count = 0;
    while (held.count === 0) await opened.put(`k${count++ % 5}`, { count, text: incompressibleString(100_000) }).then(turn);
    await opened.put('k0', { isLast: true });
    const expected = (await opened.doc.scan({ TableName })).Items;
    const assertRecovers = async () => {
      const db = await Snowglobe.open({ storage: opened.storage.recover() });
      const { Items } = await db.documentClient().scan({ TableName, FilterExpression: 'attribute_not_exists(isExtra)' });
      assert.deepEqual([Items, await db.verify()], [expected, []]);
      await db.close();
    };
    return { ...opened, held, assertRecovers };
  }

  test(`writes are committed while a checkpoint waits for ${name}, up to the limit of the journal`, async (t) => {
    const { db, put, held, assertRecovers } = await duringCheckpoint(t);
    await assertRecovers();
    let [write, count] = [undefined, 0];
    do write = put('extra', { isExtra: ++count, text: incompressibleString(100_000) });
    while ((await isSettled(write)) && count < 20);
    assert.ok(count < 10, `${count} writes`);
    held.release();
    await write;
    await db.close();
    await assertRecovers();
  });

  test(`a commit that fails while a checkpoint waits for ${name} is retried`, async (t) => {
    const { storage, db, put, get, held, assertRecovers } = await duringCheckpoint(t);
    db.on('storage', () => {});
    storage.append = () => Promise.reject(new Error('disk full'));
    await assert.rejects(put('k0', { isLost: true }), { name: 'InternalServerError' });
    assert.equal((await get('k0')).Item.isLast, true);
    held.release();
    await isSettled(new Promise(() => {}));
    assert.equal((await get('k0')).Item.isLast, true);
    await assertRecovers();
    delete storage.append;
    await db.flush();
    assert.equal((await get('k0')).Item.isLost, true);
    await put('k0', { isLast: true });
    await assertRecovers();
  });
}
