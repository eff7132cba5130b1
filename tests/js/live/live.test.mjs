// `db.live()` and `doc.live()`: results now, and whenever they change.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { MessageChannel } from 'node:worker_threads';
import { MemoryStorage, Snowglobe } from 'snowglobe';

const TABLE = {
  TableName: 'Tasks',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [
    { AttributeName: 'place', AttributeType: 'S' },
    { AttributeName: 'id', AttributeType: 'N' },
  ],
  KeySchema: [
    { AttributeName: 'place', KeyType: 'HASH' },
    { AttributeName: 'id', KeyType: 'RANGE' },
  ],
};
const HOME = {
  TableName: 'Tasks',
  KeyConditionExpression: 'place = :place',
  ExpressionAttributeValues: { ':place': 'home' },
};

async function open(t, options) {
  const db = await Snowglobe.open({ storage: 'memory', ...options });
  t.after(() => db.close());
  await db.createTable(TABLE);
  return db;
}
const turn = () => new Promise((resolve) => setImmediate(resolve));
const put = (doc, id, more = {}) => doc.put({ TableName: 'Tasks', Item: { place: 'home', id, ...more } });

describe('live queries', () => {
  for (const [name, change] of Object.entries({
    reverse: (items) => items.reverse(),
    sort: (items) => items.sort((a, b) => b.id - a.id),
    shift: (items) => items.shift(),
    push: (items) => items.push({ id: 9 }),
  })) {
    test(`${name}() on a result does not affect later ones`, async (t) => {
      const doc = (await open(t)).documentClient();
      for (const id of [1, 2, 3]) await put(doc, id);
      const results = [];
      doc.live(HOME, ({ Items }) => {
        results.push(Items.map(({ id }) => id).join(''));
        change(Items);
      });
      await doc.delete({ TableName: 'Tasks', Key: { place: 'home', id: 1 } });
      await put(doc, 4);
      await turn();
      assert.deepEqual(results, ['123', '23', '234']);
    });
  }

  test('a query tells its result now and after each change, and keeps items that have not changed', async (t) => {
    const doc = (await open(t)).documentClient();
    await put(doc, 2);
    const results = [];
    const stop = doc.live(HOME, (result) => results.push(result));
    await put(doc, 1, { done: false });
    await put(doc, 1, { done: true });
    await doc.put({ TableName: 'Tasks', Item: { place: 'work', id: 1 } });
    await doc.delete({ TableName: 'Tasks', Key: { place: 'home', id: 2 } });
    await turn();
    assert.deepEqual(
      results.map(({ Items, Count }) => [Count, ...Items.map(({ id, done }) => (done ? `${id} done` : id))]),
      [
        [1, 2],
        [2, 1, 2],
        [2, '1 done', 2],
        [1, '1 done'],
      ],
    );
    assert.equal(results[1].Items[1], results[2].Items[1]);
    stop();
    await put(doc, 3);
    await turn();
    assert.equal(results.length, 4);
  });

  test('a key tells its item, and a scan with a filter those that pass', async (t) => {
    const db = await open(t);
    const doc = db.documentClient();
    const items = [];
    const names = [];
    doc.live({ TableName: 'Tasks', Key: { place: 'home', id: 1 } }, (result) => items.push(result));
    db.live(
      { TableName: 'Tasks', FilterExpression: 'id > :n', ExpressionAttributeValues: { ':n': { N: '1' } }, Select: 'COUNT' },
      (result) => names.push(result),
    );
    await put(doc, 1, { bytes: new Uint8Array([1]) });
    await put(doc, 2);
    await turn();
    assert.deepEqual(items, [{}, { Item: { place: 'home', id: 1, bytes: new Uint8Array([1]) } }]);
    assert.deepEqual(names, [{ Count: 0 }, { Count: 1 }]);
  });

  test('an error of a function that reads the items ends the query', async (t) => {
    const db = await open(t);
    const refused = new RangeError('no seven');
    const wrapNumbers = (text) => {
      if (text === '7') throw refused;
      return Number(text);
    };
    const doc = db.documentClient({ unmarshallOptions: { wrapNumbers } });
    const told = [];
    doc.live(
      HOME,
      ({ Count }) => told.push(Count),
      (error) => told.push(error),
    );
    const others = [];
    db.documentClient().live(HOME, ({ Count }) => others.push(Count));
    await turn();
    for (const id of [1, 7, 2]) await put(db.documentClient(), id);
    await turn();
    assert.deepEqual(told, [0, 1, refused]);
    assert.deepEqual(others, [0, 1, 2, 3]);
  });

  test('with a limit, rows move in', async (t) => {
    const doc = (await open(t)).documentClient();
    for (const id of [1, 2, 3, 4]) await put(doc, id);
    const results = [];
    doc.live({ ...HOME, Limit: 2, ScanIndexForward: false }, ({ Items }) => results.push(Items.map(({ id }) => id)));
    await turn();
    await doc.delete({ TableName: 'Tasks', Key: { place: 'home', id: 4 } });
    await put(doc, 0);
    await put(doc, 9);
    await turn();
    assert.deepEqual(results, [
      [4, 3],
      [3, 2],
      [9, 3],
    ]);
  });

  test('a result of many items', async (t) => {
    const doc = (await open(t)).documentClient();
    for (let id = 0; id < 5_000; id += 25) {
      const writes = Array.from({ length: 25 }, (_, n) => ({ PutRequest: { Item: { place: 'home', id: id + n } } }));
      await doc.batchWrite({ RequestItems: { Tasks: writes } });
    }
    let last;
    doc.live(HOME, (result) => {
      last = result;
    });
    await put(doc, 2_500.5);
    await turn();
    assert.equal(last.Count, 5_001);
    assert.deepEqual(
      last.Items.slice(2_499, 2_502).map(({ id }) => id),
      [2_499, 2_500, 2_500.5],
    );
  });

  test('errors end it, and go to the third argument', async (t) => {
    const db = await open(t);
    const doc = db.documentClient();
    const errors = [];
    const failed = (error) => errors.push([error.name, error.message]);
    doc.live({ TableName: 'None' }, () => assert.fail(), failed);
    doc.live({ ...HOME, KeyConditionExpression: 'id = :place' }, () => assert.fail(), failed);
    let told = 0;
    doc.live(HOME, () => (told += 1), failed);
    await turn();
    await db.deleteTable({ TableName: 'Tasks' });
    await turn();
    assert.equal(told, 1);
    assert.deepEqual(errors, [
      ['ResourceNotFoundException', 'Requested resource not found'],
      ['ValidationException', 'Query condition missed key schema element: place'],
      ['ResourceNotFoundException', 'Requested resource not found'],
    ]);
    assert.throws(() => doc.live(HOME), { name: 'TypeError', message: /expects a handler function/ });
  });

  test('nothing is told that is not stored', async (t) => {
    class Slow extends MemoryStorage {
      gate = Promise.resolve();
      async put(key, value) {
        await this.gate;
        await super.put(key, value);
      }
      async append(key, value) {
        await this.gate;
        await super.append(key, value);
      }
    }
    const storage = new Slow();
    const doc = (await open(t, { storage })).documentClient();
    const results = [];
    doc.live(HOME, ({ Count }) => results.push(Count));
    await turn();
    let release;
    storage.gate = new Promise((resolve) => {
      release = resolve;
    });
    const writing = put(doc, 1);
    await turn();
    assert.deepEqual(results, [0]);
    release();
    await writing;
    await turn();
    assert.deepEqual(results, [0, 1]);
  });

  test('it ends when its table is deleted, also with simulated latency', async (t) => {
    const db = await open(t, { clock: 'virtual', cluster: { network: { latencyMs: [10, 10] } } });
    const errors = [];
    db.documentClient().live(HOME, Function.prototype, (error) => errors.push(error.name));
    const deleted = db.deleteTable({ TableName: 'Tasks' });
    for (let ms = 0; ms < 100; ms += 5) await Promise.all([db.cluster.advance(5), turn()]);
    await deleted;
    assert.deepEqual(errors, ['ResourceNotFoundException']);
  });

  test('it follows a database behind a port', async (t) => {
    const db = await open(t);
    const { port1, port2 } = new MessageChannel();
    db.serve(port1);
    const far = await Snowglobe.connect(port2);
    t.after(() => far.close());
    const heard = (count) =>
      new Promise((resolve) => {
        const stop = far.documentClient().live(HOME, ({ Items, Count }) => {
          if (Count !== count) return;
          stop();
          resolve(Items);
        });
      });
    const two = heard(2);
    await put(db.documentClient(), 1);
    await put(far.documentClient(), 2);
    assert.deepEqual(await two, [
      { place: 'home', id: 1 },
      { place: 'home', id: 2 },
    ]);
    const error = await new Promise((resolve) => far.documentClient().live({ TableName: 'None' }, assert.fail, resolve));
    assert.equal(error.name, 'ResourceNotFoundException');
  });
});
