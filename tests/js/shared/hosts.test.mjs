// The simulated hosts enforce the rules of the real ones, and the adapters handle their documented responses.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CHAINED_STORE_CASES, WRITER_QUEUE_CASES } from '../../support/chained-store-cases.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { host } from '../model/host.mjs';
import { generator } from '../support/random.mjs';
import { Isolate, Lambda } from './hosts/compute.mjs';
import { FATES, ObjectStore } from './hosts/object-store.mjs';
import { chainedAdapter, denoKv, r2Binding, S3_URL, s3Fetch } from './hosts/services.mjs';

// Imported after the host is installed.
const { DenoKvStorage, R2Storage, S3Storage, Snowglobe } = await import('snowglobe');

const BYTE = new Uint8Array(1);
const ADAPTERS = {
  R2: (store) => new R2Storage(r2Binding(store.connect())),
  S3: (store, options) => new S3Storage({ url: S3_URL, fetch: s3Fetch(store.connect(), options) }),
};

const simulate = (name, run) => test(name, (t) => host.until(run(new ObjectStore(generator(1)), t)));
const times = (length, call) => Promise.all(Array.from({ length }, call));
const open = (storage) => Snowglobe.open({ storage, template: ID_TABLE });

async function increment(db) {
  const update = { UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 }, ReturnValues: 'ALL_NEW' };
  return (await db.documentClient().update({ TableName: ID_TABLE.TableName, Key: { id: 1 }, ...update })).Attributes.n;
}

for (const [name, adapterOf] of Object.entries(ADAPTERS)) {
  simulate(
    `${name}: if the first attempt of every call fails, no request does, and each write is applied once`,
    async (store) => {
      const failed = new Set();
      store.faultOf = ({ method, key, isWrite }) => {
        if (isWrite ? failed.has(method + key) : failed.delete(method + key)) return undefined;
        failed.add(method + key);
        return store.random.pick(FATES);
      };
      const instances = [await open(adapterOf(store)), await open(adapterOf(store))];
      for (let n = 1; n <= 20; n += 1) assert.equal(await increment(instances[n % 2]), n);
      await instances[0].compact();
      await store.settle();
      assert.equal(await increment(instances[1]), 21);
      for (const db of instances) await db.close();
    },
  );
}

for (const [name, run] of Object.entries(CHAINED_STORE_CASES))
  simulate(`the chained store: ${name}`, (store) => run(chainedAdapter(store.connect(), {}, () => {})));

for (const [name, run] of Object.entries(WRITER_QUEUE_CASES))
  simulate(`the chained store: ${name}`, (store) => run(() => chainedAdapter(store.connect(), {}, () => {})));

simulate('a listing continues after truncated pages, even empty ones', async (store, t) => {
  const keys = ['a', 'b', 'c', 'd', 'e'];
  for (const key of keys) store.set(key, BYTE);
  store.pageSize = 2;
  const page = t.mock.method(store, 'page');
  for (const storage of [ADAPTERS.R2(store), ADAPTERS.S3(store), new DenoKvStorage(denoKv(store.connect()))]) {
    page.mock.mockImplementationOnce(() => ({ keys: [], cursor: '!' }));
    assert.deepEqual(await storage.list(''), keys);
  }
});

simulate('permanent errors are not retried', async (_, t) => {
  const get = t.mock.fn(() => Promise.reject(new Error('get: Access denied. (10003)')));
  await assert.rejects(new R2Storage({ head: get, get }).get('a'), /10003/);
  const fetch = t.mock.fn(async () => new Response('<Code>NotImplemented</Code>', { status: 501 }));
  await assert.rejects(new S3Storage({ url: S3_URL, fetch }).create('a', BYTE), /HTTP 501/);
  assert.deepEqual([get.mock.callCount(), fetch.mock.callCount()], [1, 1]);
});

simulate('a directory bucket is rejected by its name, or by its listings', async (store) => {
  const error = { name: 'StorageError', message: /directory buckets .* are not supported/ };
  const named = new S3Storage({ url: 'https://shop--usw2-az1--x-s3.invalid', fetch: s3Fetch(store.connect()) });
  await assert.rejects(open(named), error);
  await assert.rejects(open(ADAPTERS.S3(store, { isDirectoryBucket: true })), { message: error.message });
  assert.deepEqual(store.keys(), []);
});

simulate('a Deno KV whose check() does nothing has one fenced owner, unless its data is shared', async (store, t) => {
  const warn = t.mock.method(console, 'warn', () => {});
  const kv = denoKv(store.connect());
  const double = () => new DenoKvStorage({ ...kv, atomic: () => ({ ...kv.atomic(), check: () => kv.atomic() }) });
  const first = await open(double());
  assert.match(warn.mock.calls[0].arguments[0], /ignores check\(\)/);
  first.on('storage', () => {});
  await increment(first);
  const second = await open(double());
  assert.equal(await increment(second), 2);
  await assert.rejects(increment(first), ({ cause }) => cause.reason === 'taken');
  await Promise.allSettled([first.close(), second.close()]);

  const shared = await open(new DenoKvStorage(kv));
  assert.equal(await increment(shared), 3);
  await shared.close();
  await assert.rejects(open(double()), /ignores conditional writes/);
});

simulate('R2 and S3 are rejected if they ignore conditions', async (store) => {
  const [bucket, fetch] = [r2Binding(store.connect()), s3Fetch(store.connect())];
  const r2 = new R2Storage({ ...bucket, put: (key, value) => bucket.put(key, value) });
  const s3 = new S3Storage({ url: S3_URL, fetch: (url, init) => fetch(url, { ...init, headers: {} }) });
  for (const storage of [r2, s3]) await assert.rejects(open(storage), /ignores conditional writes/);
});

simulate('a Worker request has six connections and limited subrequests, and cannot wait for another', async (store) => {
  const [isolate, bucket, fetch] = [new Isolate(), r2Binding(store.connect()), s3Fetch(store.connect())];
  const [fromR2, fromS3] = [() => bucket.get('a'), () => fetch(`${S3_URL}/a`, { method: 'GET' })];
  const call = (count, send) => isolate.invoke(() => times(count, send));
  const start = host.elapsed;
  await call(13, fromR2);
  assert.equal(Math.round(host.elapsed - start), 3 * 2);
  await assert.rejects(call(10_001, fromR2), /Too many subrequests/);
  await assert.rejects(
    isolate.invoke(() => host.sleep(1)),
    /never generate a response/,
  );
  isolate.isFreePlan = true;
  await Promise.all([call(50, fromS3), call(51, fromR2)]);
  await assert.rejects(call(51, fromS3), /Too many subrequests/);
  await assert.rejects(call(1_001, fromR2), /Too many subrequests/);
});

simulate('R2 takes one write per second to a key', async (store) => {
  const bucket = r2Binding(store.connect());
  await bucket.put('a', BYTE);
  await assert.rejects(bucket.put('a', BYTE), /10058/);
  let calls = 0;
  store.faultOf = () => (++calls === 4 ? 'lost' : undefined);
  await ADAPTERS.R2(store).put('a', BYTE);
  await assert.rejects(bucket.put('a', BYTE, { onlyIf: { etagDoesNotMatch: '*' } }), /10058/);
  const start = host.elapsed;
  assert.equal(await ADAPTERS.R2(store).create('a', BYTE), false);
  assert.ok(host.elapsed - start < 10, 'it has waited for the rate limit');
  await bucket.delete('a');
  assert.equal(await ADAPTERS.R2(store).create('a', BYTE), true);
});

const errorDocument = (code) => `<?xml version="1.0" encoding="UTF-8"?>\n<Error><Code>${code}</Code></Error>`;

simulate('S3 retries an error with the status 200, but returns a value that looks like one', async (store) => {
  const send = s3Fetch(store.connect());
  let failures = 0;
  const fetch = async (url, init) => (failures-- > 0 ? new Response(errorDocument('InternalError')) : send(url, init));
  const storage = new S3Storage({ url: S3_URL, fetch });
  const value = new TextEncoder().encode(errorDocument('Stored'));
  const calls = [
    () => storage.put('a', value),
    () => storage.create('b', BYTE),
    () => storage.delete('b'),
    () => storage.list(''),
  ];
  const results = [];
  for (const call of calls) {
    failures = Number.POSITIVE_INFINITY;
    await assert.rejects(call(), { reason: 'failed', message: /HTTP 200 InternalError/ });
    failures = 1;
    results.push([await call(), store.values.size]);
  }
  assert.deepEqual(results, [
    [undefined, 1],
    [true, 2],
    [undefined, 1],
    [['a'], 1],
  ]);
  assert.deepEqual(await storage.get('a'), value);
});

simulate('S3 denies access with expired temporary credentials', async () => {
  const storage = new S3Storage({
    url: S3_URL,
    fetch: async () => new Response(errorDocument('ExpiredToken'), { status: 400 }),
  });
  for (const call of [() => storage.get('a'), () => storage.put('a', BYTE), () => storage.list('a')])
    await assert.rejects(call(), { reason: 'denied', message: /HTTP 400 ExpiredToken/ });
});

simulate('S3 deletes many keys with one request, or one by one if that fails', async (store, t) => {
  const operations = Array.from({ length: 20 }, (_, at) => ({ key: `key-${at}` }));
  const partial = '<DeleteResult><Error><Code>InternalError</Code></Error></DeleteResult>';
  for (const reply of [undefined, new Response('', { status: 501 }), new Response(partial), new Response('<DeleteResult>')]) {
    const send = s3Fetch(store.connect());
    const fetch = t.mock.fn((url, init) => (init.method === 'POST' && reply) || send(url, init));
    for (const { key } of operations) store.set(key, BYTE);
    await new S3Storage({ url: S3_URL, fetch }).batch(operations);
    assert.deepEqual([store.keys(), fetch.mock.callCount()], [[], reply ? 21 : 1]);
  }
});

simulate('a database is probed once, and rejected in a store that ignores conditions', async (store) => {
  await (await open(ADAPTERS.R2(store))).close();
  const written = new Map(store.writtenAt);
  for (const adapterOf of Object.values(ADAPTERS)) await (await open(adapterOf(store))).close();
  assert.deepEqual(store.writtenAt, written);
  const fetch = s3Fetch(store.connect());
  const careless = new S3Storage({ url: S3_URL, fetch: (url, init) => fetch(url, { ...init, headers: {} }) });
  await assert.rejects(open(careless), /ignores conditional writes/);
});

simulate('Lambda freezes after each response, perhaps for good, and a request has a budget of S3 calls', async (store, t) => {
  const [lambda, timer, fetch] = [new Lambda(), t.mock.fn(), s3Fetch(store.connect())];
  const call = (count) => () => times(count, () => fetch(`${S3_URL}/a`, { method: 'GET' }));
  await lambda.invoke(() => setTimeout(timer, 1));
  await host.sleep(1_000);
  assert.equal(timer.mock.callCount(), 0);
  lambda.hasCallBudget = true;
  await lambda.invoke(call(50));
  assert.equal(timer.mock.callCount(), 1);
  await assert.rejects(lambda.invoke(call(51)), /more than 50 calls/);
  const shortLived = new Lambda({ isShortLived: true });
  await shortLived.invoke(call(1));
  await assert.rejects(shortLived.invoke(call(1)), /frozen for good/);
});
