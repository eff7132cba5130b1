// In a storage without a lock, a process that has lost the database gives an error instead of a wrong response.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { incompressibleString } from '../../support/incompressible.mjs';
import { ID_TABLE, until } from '../../support/storage.mjs';

const { TableName } = ID_TABLE;
const Key = { id: 1 };
const isTaken = (error) => /^(InternalServerError|ServiceUnavailable)$/.test(error.name) && error.cause.reason === 'taken';

async function open(storage, options) {
  const db = await Snowglobe.open({ storage, ...options });
  db.on('storage', () => {});
  return db;
}
const put = (db, v, id = 1, text = '') => db.documentClient().put({ TableName, Item: { id, v, text } });
const read = async (db, id = 1, ConsistentRead = true) =>
  (await db.documentClient().get({ TableName, Key: { id }, ConsistentRead })).Item?.v;

/** A storage with `v: 1`. */
async function filled() {
  const storage = new MemoryStorage();
  const db = await open(storage);
  await db.createTable({ ...ID_TABLE, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } });
  await put(db, 1);
  await db.close();
  return storage;
}

/** A view of a storage in which the first call that `matches` waits for `resume()`. */
function stalling(storage, matches) {
  const view = { isStalled: false };
  for (const method of ['get', 'put', 'delete', 'list', 'batch']) {
    view[method] = async (...given) => {
      if (!view.isStalled && matches(method, ...given)) {
        view.isStalled = true;
        await new Promise((resolve) => {
          view.resume = resolve;
        });
      }
      return storage[method](...given);
    };
  }
  return view;
}
const stallingGroup = (storage) => stalling(storage, (method, key) => method === 'put' && key.includes('/journal/'));

const REQUESTS = {
  'a consistent get': (doc) => doc.get({ TableName, Key, ConsistentRead: true }),
  'a consistent scan': (doc) => doc.scan({ TableName, ConsistentRead: true }),
  'a consistent batch': (doc) => doc.batchGet({ RequestItems: { [TableName]: { Keys: [Key], ConsistentRead: true } } }),
  'a consistent SELECT': (doc) => doc.executeStatement({ Statement: `SELECT * FROM ${TableName}`, ConsistentRead: true }),
  'a transactional read': (doc) => doc.transactGet({ TransactItems: [{ Get: { TableName, Key } }] }),
  'a delete of a missing item': (doc) => doc.delete({ TableName, Key: { id: 2 } }),
  'a failed condition': (doc) => doc.put({ TableName, Item: { id: 2 }, ConditionExpression: 'attribute_exists(id)' }),
  'a get in a missing table': (doc) => doc.get({ TableName: 'Other', Key }),
  ListTables: (_, db) => db.listTables({}),
};

for (const [name, request] of Object.entries(REQUESTS)) {
  test(`${name} fails once another process has written`, async () => {
    for (const [hasWritten, options] of [
      [false, {}],
      [true, {}],
      [true, { durability: 'relaxed' }],
      [false, { cluster: { network: { latencyMs: [1, 2] } } }],
    ]) {
      const storage = await filled();
      const former = await open(storage, options);
      if (hasWritten) await put(former, 1, 3).then(() => former.flush());
      await request(former.documentClient(), former).catch((error) => assert.equal(error.$metadata.httpStatusCode, 400));
      await former.flush();
      const owner = await open(storage);
      await put(owner, 2, 2);
      await assert.rejects(request(former.documentClient(), former), isTaken);
      await Promise.all([former.close().catch(({ reason }) => assert.equal(reason, 'taken')), owner.close()]);
    }
  });
}

test('a put of the item that is there already fails, too', async () => {
  const storage = await filled();
  const former = await open(storage);
  await put(former, 5);
  const owner = await open(storage);
  await put(owner, 6);
  await assert.rejects(put(former, 5), isTaken);
  await Promise.allSettled([former.close(), owner.close()]);
});

test('a reader notices the next write of the present owner, also after checkpoints have replaced it', async () => {
  for (const writes of [1, 36]) {
    const storage = await filled();
    const owner = await open(storage);
    await put(owner, 2);
    const reader = await open(storage);
    const keys = await storage.list('');
    assert.equal(await read(reader), 2);
    assert.deepEqual(await storage.list(''), keys, 'the check writes nothing');
    for (let v = 0; v < writes; v += 1) await put(owner, 3, 1, incompressibleString(390_000));
    await owner.close();
    await assert.rejects(read(reader), isTaken);
    await reader.close();
  }
});

test('eventually consistent reads cost no storage call, and concurrent consistent ones share a check', async (t) => {
  const storage = await filled();
  const db = await open(storage);
  await put(db, 2);
  await until(async () => (await storage.list('snowglobe/term/')).length === 1);
  const list = t.mock.method(storage, 'list');
  await db.documentClient().get({ TableName, Key });
  await db.documentClient().scan({ TableName });
  assert.equal(list.mock.callCount(), 0);
  await Promise.all(Array.from({ length: 20 }, () => read(db)));
  assert.equal(list.mock.callCount(), 1);
  await db.close();
});

test('a consistent read that cannot check ownership fails, and the database continues', async () => {
  const storage = await filled();
  const db = await open(storage);
  const { list } = storage;
  storage.list = () => Promise.reject(new Error('offline'));
  await assert.rejects(read(db), { name: 'ServiceUnavailable', message: /offline/ });
  storage.list = list;
  await put(db, 2);
  assert.equal(await read(db), 2);
  await db.close();
});

test('after taken, every call fails, and live queries and subscribers get the error', async (t) => {
  t.mock.method(console, 'error', () => {});
  const storage = await filled();
  const former = await Snowglobe.open({ storage, history: 1 });
  const doc = former.documentClient();
  const [events, live] = [[], []];
  former.on('storage', ({ state, reason }) => events.push([state, reason]));
  const follow = () =>
    doc.live(
      { TableName, Key },
      ({ Item }) => live.push(Item.v),
      (error) => live.push(isTaken(error)),
    );
  follow();
  const subscription = former.streams.subscribe(TableName, () => assert.fail('nothing was stored'));
  await until(() => live.length === 1);
  const owner = await open(storage);
  await put(owner, 2);
  await assert.rejects(put(former, 3), isTaken);

  for (const call of [
    () => doc.get({ TableName, Key }),
    () => put(former, 4),
    () => former.describeTable({ TableName }),
    () => former.fork(),
    () => former.snapshot(),
    () => former.at(Date.now() - 1),
    () => subscription.drained(),
  ]) {
    await assert.rejects(call, (error) => error.name === 'ServiceUnavailable' && isTaken(error), String(call));
  }
  const headers = { 'x-amz-target': 'DynamoDB_20120810.ListTables', 'content-type': 'application/x-amz-json-1.0' };
  assert.equal((await former.fetch('http://local/', { method: 'POST', headers, body: '{}' })).status, 503);
  follow();
  await until(() => live.length === 3);
  assert.deepEqual([live, events], [[1, true, true], [['failing', 'taken']]]);
  await assert.rejects(former.flush(), { reason: 'taken' });
  await assert.rejects(former.close(), { reason: 'taken' });
  await owner.close();
});

for (const action of ['write', 'consistent read', 'stale read']) {
  test(`late groups of two former owners do not change what a third has shown: a ${action}`, async () => {
    const storage = await filled();
    const [slowA, slowB] = [stallingGroup(storage), stallingGroup(storage)];
    const a = await open(slowA);
    const writeA = assert.rejects(put(a, 'a', 2), isTaken);
    await until(() => slowA.isStalled);
    const b = await open(slowB);
    const writeB = put(b, 'b', 3).catch(() => {});
    await until(() => slowB.isStalled);
    // A's group arrives after B has continued without it, and C reads it before B's group arrives.
    slowA.resume();
    await writeA;
    const c = await open(storage);
    if (action === 'write') await put(c, 'c', 4);
    const shown = await Promise.all([2, 3, 4].map((id) => read(c, id, action !== 'stale read')));
    slowB.resume();
    await writeB;
    const last = await open(storage);
    assert.deepEqual([await read(last, 2), await read(last, 3), await read(last, 4)], shown);
    await Promise.allSettled([a, b, c, last].map((db) => db.close()));
  });
}

test('an opening writes only if a pending claim continues from another state', async () => {
  for (const [claim, writes] of [
    ['1-2', false],
    ['\0', false],
    ['1-1', true],
  ]) {
    const storage = await filled();
    await storage.put('snowglobe/term/00000002-00000000', new TextEncoder().encode(claim));
    const { length } = await storage.list('snowglobe/journal/');
    const db = await open(storage);
    assert.equal(await read(db, 1, false), 1);
    await db.close();
    assert.equal((await storage.list('snowglobe/journal/')).length > length, writes, claim);
  }
});

test('an opening starts over if checkpoints delete what it is reading', async () => {
  const storage = await filled();
  const owner = await open(storage);
  const slow = stalling(storage, (method) => method === 'get');
  const opening = open(slow);
  await until(() => slow.isStalled);
  await put(owner, 2);
  await until(async () => (await storage.list('snowglobe/term/')).length === 1);
  for (let v = 0; v < 36; v += 1) await put(owner, 2, 1, incompressibleString(390_000));
  await owner.close();
  slow.resume();
  const db = await opening;
  assert.equal(await read(db), 2);
  await db.close();
});

test('a subscription outlives an ownership check that fails', async (t) => {
  const storage = await filled();
  // With latency, every response is checked.
  const db = await open(storage, { cluster: { network: { latencyMs: [1, 1] } } });
  t.after(() => db.close());
  const { list } = storage;
  let calls = 0;
  storage.list = (prefix) => (++calls <= 3 ? Promise.reject(new Error('no network')) : list.call(storage, prefix));
  const ids = [];
  const handle = ({ Records }) => void ids.push(...Records.map(({ dynamodb }) => dynamodb.Keys.id.N));
  await db.streams.subscribe(TableName, handle, { startingPosition: 'TRIM_HORIZON' }).drained();
  assert.deepEqual(ids, ['1']);
  assert.ok(calls > 3);
});
