// The order of one store's calls that do not await each other. The model checks random sequences of them.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Snowglobe } from 'snowglobe';
import { kvTable, openKv } from 'snowglobe/kv';
import { keysOf, memoryKv, reordering, temporaryDirectory } from './support.mjs';

const times = (length, call) => Promise.all(Array.from({ length }, (_, at) => call(at)));
const append = (kv, key, suffix) => kv.update(key, (text = '') => text + suffix);
const nameOf = ({ name }) => name;

for (const isOrdered of [true, false]) {
  describe(isOrdered ? 'on a database' : 'on a client that reorders requests', () => {
    async function open(t) {
      const opened = await memoryKv(t);
      return isOrdered ? opened : { ...opened, kv: openKv(reordering(opened.counted)) };
    }

    test('updates apply in call order, without conflicts', async (t) => {
      const { kv, sent } = await open(t);
      await Promise.all([...'hello world'].map((letter) => append(kv, 'a', letter)));
      assert.deepEqual([sent.length, await kv.get('a')], [22, 'hello world']);
      assert.deepEqual(await Promise.all([append(kv, 'b', 'tea'), kv.delete('b'), kv.get('b')]), ['tea', true, undefined]);
    });

    test('calls keep their order while earlier ones start and end', async (t) => {
      const { kv } = await open(t);
      const calls = [(n) => kv.update('a', () => n), (n) => kv.set('a', n).then(() => n), () => kv.increment('a')];
      const results = [];
      for (let n = 0; n < 210; n++) {
        results.push(calls[[0, 1, 1, 2, 2, 2, 2][n % 7]](n));
        for (let tick = 0; tick < n % 30; tick++) await undefined;
        if (n % 11 === 0) await nextTurn();
      }
      assert.deepEqual(await Promise.all(results), [...results.keys()]);
    });

    test('a queued set copies its value at the call, and follows a failed call', async (t) => {
      const { kv } = await open(t);
      const value = [1];
      const calls = [kv.update('a', assert.fail).catch(nameOf), kv.set('a', value).then(Boolean), kv.get('a')];
      value.push(2);
      assert.deepEqual(await Promise.all(calls), ['AssertionError', true, [1]]);
    });

    test('listings see earlier calls', async (t) => {
      const { kv } = await open(t);
      const results = await Promise.all([append(kv, 'g/a', 1), kv.set('g/b', 1), keysOf(kv.list('g/')), keysOf(kv.scan())]);
      for (const keys of results.slice(2)) assert.deepEqual(keys, ['g/a', 'g/b']);
    });

    test('the function of an update can use its own key', async (t) => {
      const { kv } = await open(t);
      await kv.set('a', 2);
      assert.equal(await kv.update('a', async (n) => n + (await kv.get('a')) + (await keysOf(kv.scan())).length), 5);
    });

    test('close() waits for earlier calls, but not for the promise of an update', async (t) => {
      const { kv, db } = await open(t);
      let resume;
      const suspended = kv.update('a', () => new Promise((resolve) => (resume = resolve)));
      const earlier = [append(kv, 'a', 'x'), append(kv, 'a', 'y')];
      await Promise.all([kv.close(), assert.rejects(kv.get('a'), { name: 'DatabaseClosedError' })]);
      assert.deepEqual(await Promise.all([openKv(db).get('a'), ...earlier]), ['xy', 'x', 'xy']);
      resume('z');
      await assert.rejects(suspended, { name: 'DatabaseClosedError' });
    });

    test('increments of several requests count in call order, and are resent together', async (t) => {
      const { kv, plant, sent } = await open(t);
      for (const item of [{ val: 9, expiresMs: 1 }, { val: 0 }]) {
        await plant('a', item);
        const counts = await times(100, (by) => kv.increment('a', { by, ttlMs: by % 2 ? undefined : 1e9 }));
        assert.deepEqual(counts, await times(100, (n) => (n * (n + 1)) / 2));
        assert.equal(sent.splice(0).length, isOrdered ? 201 : 4);
      }
    });

    test('only the increments that overflow fail', async (t) => {
      const { kv } = await open(t);
      const max = Number.MAX_SAFE_INTEGER;
      const counts = [max, 1, -1, 2, -max, -max, max].map((by) => kv.increment('a', { by }).catch(nameOf));
      assert.deepEqual(await Promise.all(counts), [max, 'RangeError', max - 1, 'RangeError', -1, 'RangeError', max - 1]);
    });
  });
}

test('calls that need not wait reach the document client synchronously', async (t) => {
  const { doc } = await memoryKv(t);
  const kv = openKv(doc);
  const spies = ['put', 'get', 'update'].map((method) => t.mock.method(doc, method));
  const counts = () => spies.map(({ mock }) => mock.callCount());
  const calls = [kv.set('a', 1), kv.set('a', 2), kv.get('a'), times(9, (by) => kv.increment('a', { by })), append(kv, 'b', 1)];
  assert.deepEqual(counts(), [2, 2, 9]);
  await Promise.all(calls);
  assert.deepEqual(counts(), [3, 2, 9]);
});

test('in memory, calls of one request resolve in the order of 0.5.0', async (t) => {
  const kv = openKv((await memoryKv(t)).doc);
  const resolved = [];
  for (const methods of ['set get', 'get delete entry take get'].map((names) => names.split(' '))) {
    const call = (method) => (method === 'set' ? kv.set('a', 1) : kv[method]('a'));
    await Promise.all(methods.map((method) => call(method).then(() => resolved.push(method))));
    assert.deepEqual(resolved.splice(0), methods);
  }
});

test('each concurrent increment has its own stream record, and they share commits', async (t) => {
  const StreamSpecification = { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' };
  const db = await Snowglobe.open({ storage: 'memory', template: { ...kvTable, StreamSpecification } });
  t.after(() => db.close());
  const doc = db.documentClient();
  const [kv, update] = [openKv(doc), doc.update.bind(doc)];
  let [inFlight, rounds] = [0, 0];
  t.mock.method(doc, 'update', (input) => {
    if (inFlight++ === 0) rounds++;
    return update(input).finally(() => inFlight--);
  });
  await times(8, async () => {
    for (let left = 5; left > 0; left--) await kv.increment('n');
  });
  const StreamArn = (await db.describeTable({ TableName: kvTable.TableName })).Table.LatestStreamArn;
  const counts = [];
  for (const { ShardId } of (await db.describeStream({ StreamArn })).StreamDescription.Shards) {
    const { ShardIterator } = await db.getShardIterator({ StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' });
    for (const { dynamodb } of (await db.getRecords({ ShardIterator })).Records) counts.push(Number(dynamodb.NewImage.val.N));
  }
  assert.deepEqual(counts, await times(40, (n) => n + 1));
  assert.ok(rounds <= 10, `${rounds} rounds`);
});

test('increments keep their order beside a competing writer, with a bounded number of resends', async (t) => {
  const { db, doc } = await memoryKv(t);
  const [kv, rival, update] = [openKv(doc), db.documentClient(), doc.update.bind(doc)];
  const { mock } = t.mock.method(doc, 'update', (input) => {
    const { TableName, Key } = input;
    const version = { UpdateExpression: 'SET version = :v', ExpressionAttributeValues: { ':v': 'rival' } };
    return Promise.all([update(input), rival.update({ TableName, Key, ...version })]).then(([output]) => output);
  });
  assert.deepEqual(await times(100, () => kv.increment('a')), await times(100, (n) => n + 1));
  assert.ok(mock.callCount() <= 400, `${mock.callCount()} requests`);
});

test('concurrent increments with an unknown outcome are not resent', async (t) => {
  const { doc } = await memoryKv(t);
  const update = doc.update.bind(doc);
  t.mock.method(doc, 'update', (input) => update(input).then(() => Promise.reject(new Error('lost'))));
  for (const kv of [openKv(doc), openKv(reordering(doc))]) {
    await times(5, () => assert.rejects(kv.increment('a'), /lost/));
    assert.equal(await kv.take('a'), 5);
  }
});

test("a watcher's first value follows earlier calls", async (t) => {
  const { kv } = await memoryKv(t);
  assert.deepEqual(await Promise.all([append(kv, 'a', 'x'), new Promise((resolve) => kv.watch('a', resolve))]), ['x', 'x']);
  await kv.close();
});

test('a directory keeps the updates that are queued at close()', async (t) => {
  const storage = { directory: temporaryDirectory() };
  const kv = openKv({ storage });
  await Promise.all([times(60, () => kv.update('a', (count = 0) => count + 1)), kv.close()]);
  const reopened = openKv({ storage });
  t.after(reopened.close);
  assert.equal(await reopened.get('a'), 60);
});
