// Several instances on one store. The model test has the random schedules.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { MemoryStorage, R2Storage, S3Storage, Snowglobe } from 'snowglobe';
import { incompressibleString } from '../../support/incompressible.mjs';
import { Store, TABLE, TableName } from './store.mjs';

async function two(t, options) {
  const store = new Store();
  return [await store.open(t, options), await store.open(t, options), store];
}

async function until(condition) {
  while (!(await condition())) await sleep(5);
}

test('an uncontended write or consistent read takes two calls, and an eventually consistent read none', async (t) => {
  const { doc, get, storage } = await new Store().open(t, { staleMs: Number.POSITIVE_INFINITY });
  const callsOf = async (request) => {
    await sleep(0);
    storage.calls.length = 0;
    await request();
    return storage.calls;
  };
  assert.deepEqual(await callsOf(() => doc.put({ Item: { id: 'a' } })), ['create', 'list']);
  assert.deepEqual(await callsOf(() => get('a')), ['get', 'list']);
  assert.deepEqual(await callsOf(() => get('a', false)), []);
  const puts = () => Promise.all(Array.from({ length: 50 }, (_, n) => doc.put({ Item: { id: `${n}` } })));
  assert.deepEqual(await callsOf(puts), ['create', 'list']);
});

test('staleMs bounds how far an eventually consistent read lags', async (t) => {
  const store = new Store();
  const writer = await store.open(t);
  const [never, always] = [await store.open(t, { staleMs: Number.POSITIVE_INFINITY }), await store.open(t, { staleMs: 0 })];
  await writer.doc.put({ Item: { id: 'a' } });
  assert.equal(await never.get('a', false), undefined);
  assert.deepEqual(await always.get('a', false), { id: 'a' });
  await assert.rejects(store.open(t, { staleMs: -1 }), /staleMs/);
});

test('requests that are not awaited keep their order when they are executed again', async (t) => {
  const [a, b] = await two(t);
  await b.increment();
  const [, , item] = await Promise.all([a.increment(), a.increment(), a.get('counter')]);
  assert.equal(item.n, 3);
});

test('a transaction token holds across instances', async (t) => {
  const [a, b] = await two(t);
  const Update = {
    TableName,
    Key: { id: 'counter' },
    UpdateExpression: 'ADD n :one',
    ExpressionAttributeValues: { ':one': 1 },
  };
  await Promise.all([a, b].map(({ doc }) => doc.transactWrite({ ClientRequestToken: 'once', TransactItems: [{ Update }] })));
  assert.equal((await a.get('counter')).n, 1);
});

test('a write whose response is lost, or that is suspended across checkpoints at any call, is applied once', async (t) => {
  for (const hook of ['before', 'after']) {
    for (const method of ['create', 'list']) {
      for (const fails of [false, true]) {
        const [a, b] = await two(t);
        a.db.on('storage', () => {});
        a.storage[hook] = async (name) => {
          if (name !== method) return;
          a.storage[hook] = undefined;
          await b.increment();
          await b.churn();
          if (fails && method === 'create') throw new Error('the connection was reset');
        };
        await a.increment();
        assert.deepEqual([await a.get('counter'), await b.get('counter')], Array(2).fill({ id: 'counter', n: 2 }));
      }
    }
  }
});

test('a read of segments that another instance has deleted is executed again', async (t) => {
  const [a, b] = await two(t, { staleMs: Number.POSITIVE_INFINITY, cacheBytes: 0 });
  await a.doc.put({ Item: { id: 'a', n: 1 } });
  await a.db.compact();
  await b.doc.put({ Item: { id: 'a', n: 2 } });
  await b.churn();
  assert.deepEqual(await a.get('a', false), { id: 'a', n: 2 });
});

test('sustained contention ends in ThrottlingException, also over HTTP, and applies nothing', async (t) => {
  const [a, b] = await two(t);
  // Without the delay, the five seconds of retries would keep a core busy.
  a.storage.before = (name) =>
    name === 'create' && sleep(50).then(() => b.doc.put({ Item: { id: 'other', at: Math.random() } }));
  const sdk = new DynamoDB({ ...a.db.clientConfig(), maxAttempts: 1 });
  const requests = [a.increment(), sdk.putItem({ TableName, Item: { id: { S: 'counter' } } })];
  const [read] = await Promise.all([
    a.get('other'),
    ...requests.map((request) => assert.rejects(request, { name: 'ThrottlingException' })),
  ]);
  assert.equal(read.id, 'other');
  assert.equal(await b.get('counter'), undefined);
});

test('a busy writer does not starve another', async (t) => {
  const [busy, other] = await two(t);
  busy.storage.before = () => sleep(1);
  other.storage.before = () => sleep(4);
  let isDone = false;
  const writing = (async () => {
    while (!isDone) await busy.doc.put({ Item: { id: 'busy', at: Math.random() } });
  })();
  try {
    for (let n = 0; n < 2; n += 1) await other.increment();
  } finally {
    isDone = true;
    await writing;
  }
  assert.equal((await busy.get('counter')).n, 2);
});

test('during an outage, writes and consistent reads fail, and other reads show the stored state', async (t) => {
  const { db, doc, get, storage } = await new Store().open(t);
  const events = [];
  db.on('storage', ({ state }) => events.push(state));
  await doc.put({ Item: { id: 'a', n: 1 } });
  storage.before = () => Promise.reject(new Error('offline'));
  await assert.rejects(doc.put({ Item: { id: 'a', n: 2 } }), { name: 'InternalServerError', message: /offline/ });
  await assert.rejects(get('a'), { name: 'ServiceUnavailable', message: /offline/ });
  assert.deepEqual(await get('a', false), { id: 'a', n: 1 });
  storage.before = undefined;
  await doc.put({ Item: { id: 'a', n: 3 } });
  assert.deepEqual([(await get('a')).n, events], [3, ['failing', 'saved']]);
});

test('live queries and subscriptions get the writes of other instances, and no result twice', async (t) => {
  const [a, b] = await two(t, { staleMs: 0 });
  const [results, records] = [[], []];
  a.doc.live({ TableName, Key: { id: 'a' } }, ({ Item }) => results.push(Item?.n));
  a.db.streams.subscribe(TableName, ({ Records }) => void records.push(...Records.map(({ dynamodb }) => dynamodb.Keys.id.S)));
  await until(() => results.length > 0);
  for (const [n, id] of ['a', 'b', 'c', 'a'].entries()) {
    await b.doc.put({ Item: { id, n } });
    await until(() => records.length > n);
  }
  await until(() => results.at(-1) === 3);
  assert.deepEqual({ results, records }, { results: [undefined, 0, 3], records: ['a', 'b', 'c', 'a'] });
});

test('a live query starts from the current state, before the writes that follow it', async (t) => {
  const [a, b] = await two(t, { staleMs: 60_000 });
  const follow = (table) => {
    const counts = [];
    a.doc.live({ TableName: table }, ({ Count }) => counts.push(Count), counts.push.bind(counts));
    return counts;
  };
  const own = follow(TableName);
  for (const id of ['a', 'b']) await a.doc.put({ Item: { id } });
  await until(() => own.at(-1) === 2);
  assert.deepEqual(own, [0, 1, 2]);

  await b.doc.put({ Item: { id: 'c' } });
  await b.db.createTable({ ...TABLE, TableName: 'Other' });
  const started = [TableName, 'Other', 'Missing'].map(follow);
  await until(() => started.every(({ length }) => length > 0));
  assert.deepEqual(
    started.flat().map((result) => result.name ?? result),
    [3, 0, 'ResourceNotFoundException'],
  );

  a.storage.before = () => Promise.reject(new Error('offline'));
  const offline = follow(TableName);
  await until(() => offline.length > 0);
  a.storage.before = undefined;
  await a.doc.put({ Item: { id: 'd' } });
  await until(() => offline.length > 1);
  assert.deepEqual(offline, [3, 4]);
});

test('an outage during the test of create() fails the opening with its cause', async (t) => {
  const store = new Store();
  const failAt = (count) => {
    const storage = store.adapter();
    storage.before = (name) => name === 'create' && --count === 0 && Promise.reject(new Error('connection reset'));
    return assert.rejects(store.open(t, { storage }), { name: 'StorageError', message: /connection reset/ });
  };
  await failAt(2);
  await store.open(t);
  await failAt(1);
});

test('a snapshot or a fork has the writes that precede its call, and none that follow', async (t) => {
  const { db, increment } = await new Store().open(t);
  const snapshot = () => db.snapshot().then((bytes) => Snowglobe.restore(bytes, { storage: 'memory' }));
  const calls = [
    increment(),
    snapshot(),
    increment(),
    db.fork(),
    increment(),
    Snowglobe.restore(db.snapshotStream(), { storage: 'memory' }),
  ];
  const results = await Promise.all([...calls, db.deleteTable({ TableName })]);
  for (const n of [1, 2, 3]) {
    const copy = results[2 * n - 1];
    t.after(() => copy.close());
    assert.equal((await copy.documentClient().get({ TableName, Key: { id: 'counter' } })).Item.n, n);
  }
});

test('a named subscription continues in another instance', async (t) => {
  const [a, b] = await two(t);
  const follow = async ({ db }, write) => {
    const ids = [];
    const handler = ({ Records }) => void ids.push(...Records.map(({ dynamodb }) => dynamodb.Keys.id.S));
    const subscription = db.streams.subscribe(TableName, handler, { name: 'mail' });
    await subscription.drained();
    await write?.();
    await subscription.drained();
    await db.close();
    return ids;
  };
  await b.db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'until' } });
  assert.deepEqual(await follow(a, () => a.doc.put({ Item: { id: 'first' } })), ['first']);
  await b.doc.put({ Item: { id: 'second' } });
  assert.deepEqual(await follow(b), ['second']);
});

test('a snapshot stream outlasts the checkpoints of all instances', async (t) => {
  const [a, b, store] = await two(t, { cacheBytes: 0 });
  for (let n = 0; n < 20; n += 1) await b.doc.put({ Item: { id: `${n}`, text: incompressibleString(100_000) } });
  await b.db.compact();
  const reader = a.db.snapshotStream().getReader();
  const chunks = [(await reader.read()).value];
  await Promise.all([a.churn(), b.churn()]);
  for (let next = await reader.read(); !next.done; next = await reader.read()) chunks.push(next.value);

  const storage = new Store().adapter();
  const restored = await Snowglobe.restore(Buffer.concat(chunks), { storage });
  await restored.documentClient().delete({ TableName, Key: { id: '0' } });
  assert.equal((await restored.describeTable({ TableName })).Table.ItemCount, 19);
  await restored.close();
  await assert.rejects(Snowglobe.restore(Buffer.concat(chunks), { storage }), /already exists/);
  await b.churn();
  assert.ok([...store.values.values()].reduce((sum, { length }) => sum + length, 0) < 7e6, 'the pin is released');
});

test('a single-writer database is unchanged until the first shared write', async (t) => {
  const store = new Store();
  const single = await store.open(t, { storage: { ...store.adapter(), create: undefined } });
  await single.doc.put({ Item: { id: 'a' } });
  await single.db.close();
  const before = new Map(store.values);
  const shared = await store.open(t);
  assert.deepEqual([await shared.get('a'), await shared.db.verify()], [{ id: 'a' }, []]);
  await shared.db.close();
  assert.deepEqual(store.values, before);
});

test('an existing database is encrypted, and its key rotated', async (t) => {
  const [first, second] = [1, 2].map((byte) => new Uint8Array(32).fill(byte));
  const store = new Store();
  const plain = await store.open(t);
  await plain.doc.put({ Item: { id: 'a secret' } });
  await plain.churn();
  await plain.doc.put({ Item: { id: 'another secret' } });
  const markers = ['secret', 'Things'];
  const readable = () =>
    markers.filter((marker) => [...store.values.values()].some((value) => Buffer.from(value).includes(marker)));
  assert.deepEqual(readable(), markers);
  const encrypted = await store.open(t, { encryptionKey: first });
  assert.deepEqual(readable(), []);
  plain.db.on('storage', () => {});
  await assert.rejects(plain.increment(), ({ cause }) => cause.reason === 'key');
  await encrypted.db.changeKey(second);
  for (const encryptionKey of [undefined, first]) await assert.rejects(store.open(t, { encryptionKey }), { reason: 'key' });
  assert.deepEqual(await (await store.open(t, { encryptionKey: second })).get('a secret'), { id: 'a secret' });
});

test('a damaged block stops the encryption of an existing database, but not its opening', async (t) => {
  const warn = t.mock.method(console, 'warn', () => {});
  const store = new Store();
  const plain = await store.open(t);
  for (const id of ['damaged', 'intact']) await plain.doc.put({ Item: { id, text: incompressibleString(14_000, id) } });
  await plain.db.compact();
  await plain.db.close();
  for (const [key, value] of store.values) {
    const at = Buffer.from(value).indexOf(incompressibleString(32, 'damaged').slice(16));
    if (at >= 0 && key.includes('/segment/')) value[at] ^= 1;
  }
  for (let opening = 0; opening < 2; opening += 1) {
    const { db, get } = await store.open(t, { encryptionKey: new Uint8Array(32) });
    assert.equal((await get('intact')).id, 'intact');
    await assert.rejects(get('damaged'), ({ cause }) => cause.reason === 'damaged');
    await db.close();
  }
  assert.equal(warn.mock.calls.filter((call) => /partly encrypted/.test(call.arguments[0])).length, 2);
});

test('a damaged or missing slot is reported, and never taken for the end of the log', async (t) => {
  const store = new Store();
  const { increment } = await store.open(t);
  for (let n = 0; n < 4; n += 1) await increment();
  const key = [...store.values.keys()].filter((name) => name.includes('/slot/')).at(-2);
  const value = store.values.get(key);
  const flipped = Array.from(value, (_, at) => value.map((byte, other) => (other === at ? byte ^ 0x40 : byte)));
  for (const damaged of [undefined, value.subarray(0, 5), value.subarray(0, -1), ...flipped.filter((_, at) => at % 5 === 0)]) {
    store.values.set(key, damaged);
    await assert.rejects(store.open(t), { name: 'StorageError', reason: /damaged|newer/ });
  }
});

test('an instance of a deleted database cannot write into its successor', async (t) => {
  const [a, b, store] = await two(t);
  for (const { db } of [a, b]) db.on('storage', () => {});
  await a.increment();
  await Snowglobe.delete({ storage: store.adapter() });
  assert.equal(store.values.size, 1);
  await assert.rejects(a.get('counter'), ({ cause }) => cause.reason === 'taken');
  const successor = await store.open(t);
  await assert.rejects(b.increment(), ({ cause }) => cause.reason === 'taken');
  await assert.rejects(b.get('counter', false), { name: 'ServiceUnavailable' });
  assert.equal(await successor.get('counter'), undefined);
});

test('instances that start together create their tables once', async (t) => {
  const store = new Store();
  const instances = await Promise.all([1, 2, 3].map(() => store.open(t, { template: undefined, version: 2 })));
  const results = await Promise.all(instances.map(({ db }) => db.createFrom(TABLE)));
  assert.deepEqual(results.map(([{ state }]) => state).sort(), ['created', 'same', 'same']);
  await assert.rejects(store.open(t, { version: 1 }), { reason: 'newer' });
});

test('a storage that ignores conditional writes is rejected, and an unrelated create() is left alone', async (t) => {
  const storage = new MemoryStorage();
  storage.create = (key, value) => storage.put(key, value).then(() => true);
  await assert.rejects(Snowglobe.open({ storage }), { name: 'StorageError', message: /ignores conditional writes/ });
  assert.deepEqual(await storage.list(''), []);
  for (const create of [() => ({}), async () => true, () => assert.fail('a bucket name is expected')]) {
    const other = Object.assign(new MemoryStorage(), { create });
    await (await new Store().open(t, { storage: other })).increment();
    assert.deepEqual(await other.list('snowglobe/head'), []);
  }
});

test('the adapters reject what is not a bucket, and S3 retries transient errors', async () => {
  assert.throws(() => new R2Storage({ get() {}, put() {}, list() {} }), /expects an R2 bucket binding/);
  for (const url of [undefined, 'shop', 's3://shop', 'https://key:secret@127.0.0.1/shop', 'https://127.0.0.1/shop?x']) {
    assert.throws(
      () => new S3Storage({ url }),
      ({ message }) => /URL of a bucket/.test(message) && !message.includes('secret'),
    );
  }
  const respondWith = (...responses) => new S3Storage({ url: 'http://127.0.0.1/shop', fetch: async () => responses.shift() });
  const response = (status, body = '') => new Response(body, { status });
  assert.equal(await respondWith(response(409), response(412)).create('a', new Uint8Array(1)), false);
  await assert.rejects(respondWith(response(404, '<Code>NoSuchBucket</Code>')).get('a'), /HTTP 404 NoSuchBucket/);
  await assert.rejects(respondWith(response(200, '<html></html>')).list('a'), /returned no listing/);
});

test('db.at() shows the past on a virtual clock, also after another instance has written', async (t) => {
  for (const clock of ['virtual', { virtual: Date.UTC(2031, 0, 1) }]) {
    const [{ db, increment }, other] = await two(t, { clock });
    await db.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } });
    const times = [];
    while (times.length < 3) {
      await increment();
      times.push(db.cluster.describe().now + 30_000);
      for (const { cluster } of [db, other.db]) await cluster.advance(60_000);
    }
    const valueAt = async (time) => {
      const past = await db.at(time);
      t.after(() => past.close());
      return (await past.documentClient().get({ TableName, Key: { id: 'counter' } })).Item.n;
    };
    assert.deepEqual(await Promise.all(times.map(valueAt)), [1, 2, 3]);
    await other.increment();
    await other.db.compact();
    assert.deepEqual(await Promise.all(times.map(valueAt)), [1, 2, 3]);
  }
});

test('an aborted request is not executed again, and does not hold up the next commit', async (t) => {
  const [a, b] = await two(t);
  const put = (id, { signal }) => assert.rejects(a.doc.put({ Item: { id } }, { abortSignal: signal }), { name: 'AbortError' });
  const [lost, delayed] = [new AbortController(), new AbortController()];
  await b.increment();
  a.storage.before = () => lost.abort();
  await put('lost', lost);
  assert.equal(await a.get('lost'), undefined);

  a.db.faults.next({ operation: 'PutItem', delayMs: 3_600_000 });
  const requests = [put('delayed', delayed), a.increment()];
  await sleep(0);
  delayed.abort();
  await Promise.all(requests);
  assert.equal((await b.get('counter')).n, 2);
});

test('a compaction that waits for a checkpoint which fails is rejected', async (t) => {
  const { db, storage } = await new Store().open(t);
  db.on('storage', () => {});
  await db.compact();
  storage.before = (name, key) => name === 'list' && key.includes('/slot/') && Promise.reject(new Error('offline'));
  await Promise.all([1, 2, 3].map(() => assert.rejects(db.compact(), /offline/)));
});

test('a read commits a batch that another single owner could discard, and fails if it cannot', async (t) => {
  const store = new Store();
  const single = await store.open(t, { storage: { ...store.adapter(), create: undefined } });
  await single.increment();
  store.values.set('snowglobe/term/00000009-00000001', new Uint8Array(1));
  const { db, get, storage } = await store.open(t, { template: undefined, staleMs: Number.POSITIVE_INFINITY });
  db.on('storage', () => {});
  let failures = 0;
  storage.before = (name) => name === 'put' && failures++ < 100 && Promise.reject(new Error('offline'));
  await assert.rejects(get('counter'), { name: 'ServiceUnavailable', message: /offline/ });
  storage.before = undefined;
  assert.equal((await get('counter', false)).n, 1);
  assert.ok([...store.values.keys()].some((key) => key.includes('/slot/')));
});
