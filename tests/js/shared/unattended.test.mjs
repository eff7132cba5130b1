// A shared database without an operator: a full store, bursts, and the cleanup of obsolete data.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { DenoKvStorage, S3Storage, Snowglobe } from 'snowglobe';
import { Store, TABLE, TableName } from './store.mjs';

const [KB, MB, HOUR] = [2 ** 10, 2 ** 20, 3_600_000];
const template = { ...TABLE, StreamSpecification: undefined };
const SECRET = 'f3Jq9ZxW71LmPv0c';

const range = (length) => Array.from({ length }, (_, n) => n);
const put = ({ doc }, id, bytes = 20 * KB, more = {}) => doc.put({ Item: { id: `${id}`, data: randomBytes(bytes), ...more } });
const remove = ({ doc }, id) => doc.delete({ Key: { id: `${id}` } });
const count = async ({ db }) => (await db.describeTable({ TableName })).Table.ItemCount;
const isFull = (error) => error.name === 'ServiceUnavailable' && error.cause?.reason === 'full';
const hasSecret = (store) => [...store.values.values()].some((value) => Buffer.from(value).includes(SECRET));

/** Two instances on a store that the first has filled with `items` items. */
async function filled(t, options, expires) {
  const store = Object.assign(new Store(), { quota: 2 * MB });
  const [a, b] = [await store.open(t, { template, ...options }), await store.open(t, { template, ...options })];
  const events = [];
  a.db.on('storage', ({ state, reason }) => state !== 'growing' && events.push(reason ?? state));
  b.db.on('storage', () => {});
  let items = 0;
  await assert.rejects(async () => {
    for (; ; items += 1) await put(a, items, 20 * KB, expires && { expires });
  }, isFull);
  assert.ok(items * 20 * KB > store.quota / 4, `${items} items`);
  store.quota = store.bytes;
  return { store, a, b, items, events };
}

test('a full store opens, exports, compacts and deletes, and then accepts writes in every instance', async (t) => {
  const options = { template, encryptionKey: new Uint8Array(32) };
  const { store, a, b, items, events } = await filled(t, options);
  const late = await store.open(t, options);
  late.db.on('storage', () => {});
  const db = await Snowglobe.restore(await late.db.snapshot(), { storage: 'memory', encryptionKey: options.encryptionKey });
  assert.equal(await count({ db }).finally(() => db.close()), items);
  await late.db.compact();
  assert.ok(store.keys('reserve').length > 0);
  await assert.rejects(put(b, 'large', 390 * KB), isFull);
  await Promise.all(range(items - 5).map((id) => remove([b, late][id % 2], id)));
  await a.db.flush();
  for (const [at, instance] of [b, late, a].entries()) await put(instance, `new ${at}`);
  assert.deepEqual([await count(a), await a.db.verify(), events], [8, [], ['full', 'saved']]);
});

test('a write that waits for space keeps its blocks, and is rejected', async (t) => {
  const { store } = await filled(t);
  const storage = store.adapter();
  const instance = await store.open(t, { template, storage, cacheBytes: 0 });
  instance.db.on('storage', () => {});
  storage.before = () => assert.ok(storage.calls.length < 2_000, 'it reads without end');
  await assert.rejects(put(instance, 0, 390 * KB), isFull);
});

test('DeleteTable frees a store that stream records have filled', async (t) => {
  const { a } = await filled(t, { template: TABLE });
  await a.db.deleteTable({ TableName });
  await a.db.createTable(TABLE);
  await put(a, 0);
  assert.equal(await count(a), 1);
});

test('a store that is too small for the first reserve reclaims its log, and then is full', async (t) => {
  const a = await Object.assign(new Store(), { quota: 300 * KB }).open(t, { template });
  a.db.on('storage', () => {});
  await assert.rejects(async () => {
    for (let id = 0; ; id += 1) await put(a, id, 1_000);
  }, isFull);
});

test('a write needs few refills of the reserve, although the log grows and overwrites need extra space', async (t) => {
  const store = Object.assign(new Store(), { quota: 900 * KB, copiesOnWrite: true });
  const open = () => store.open(t, { template, storage: Object.assign(store.adapter(), { maxValueBytes: undefined }) });
  const [a, b] = [await open(), await open()];
  for (const { db } of [a, b]) db.on('storage', () => {});
  let refills = 0;
  let most = 0;
  // A refill ends by deleting the notice that the store is full.
  const hasNotice = () => store.keys('head').some((key) => /-0+2(-\w+){3}$/.test(key));
  let wasFull = false;
  a.storage.after = async () => {
    const isRefilled = wasFull && !hasNotice();
    wasFull = hasNotice();
    if (!isRefilled) return;
    refills += 1;
    most = Math.max(most, refills);
    await b.increment();
  };
  await assert.rejects(async () => {
    for (let id = 0; ; id += 1, refills = 0) await put(a, id, 8 * KB);
  }, isFull);
  assert.ok(most > 0 && most <= 4, `a write took ${most} refills`);
});

test('TTL can be enabled in a full store, and frees it', async (t) => {
  const { a } = await filled(t, { clock: { virtual: Date.now() } }, Math.floor(Date.now() / 1000) + 1_000);
  await a.db.updateTimeToLive({ TableName, TimeToLiveSpecification: { AttributeName: 'expires', Enabled: true } });
  a.db.cluster.advance(HOUR);
  assert.equal(await count(a), 0);
  await put(a, 'new');
});

test('a store without a free byte opens, and is probed before the first commit', async (t) => {
  const store = new Store();
  const owner = await store.open(t, { storage: { ...store.adapter(), create: undefined } });
  await owner.increment();
  await owner.db.close();
  store.quota = 0;
  const careless = store.adapter();
  careless.create = (key, value) => careless.put(key, value).then(() => true);
  const [good, bad] = [await store.open(t), await store.open(t, { storage: careless })];
  bad.db.on('storage', () => {});
  assert.equal((await good.get('counter')).n, 1);
  store.quota = undefined;
  await good.increment();
  await assert.rejects(bad.increment(), /ignores conditional writes/);
});

test('the quota errors of S3-compatible stores and Deno KV have the reason full', async () => {
  const s3 = (status, code) =>
    new S3Storage({ url: 'https://bucket.invalid', fetch: async () => new Response(`<Code>${code}</Code>`, { status }) });
  const kv = new DenoKvStorage({ list() {}, set: () => Promise.reject(new Error('database or disk is full')) });
  for (const storage of [s3(403, 'QuotaExceeded'), s3(400, 'XMinioAdminBucketQuotaExceeded'), s3(507, ''), kv]) {
    await assert.rejects(storage.put('key', new Uint8Array(1)), { reason: 'full' });
  }
});

test('a burst waits for small slots, or gets a retryable error', async (t) => {
  const store = new Store();
  let longest = 0;
  const after = (method, key) => {
    if (method === 'create') longest = Math.max(longest, store.values.get(key).length);
  };
  const storage = Object.assign(store.adapter(), { maxValueBytes: undefined, after });
  const a = await store.open(t, { template, storage, memoryLimitBytes: 64 * MB });
  const results = await Promise.allSettled(range(80).map((id) => put(a, id, 300 * KB)));
  const rejections = results.flatMap(({ reason }) => reason?.name ?? []);
  assert.deepEqual([new Set(rejections), await count(a)], [new Set(['ServiceUnavailable']), 80 - rejections.length]);
  // Small requests with large old images: first without a change, and so without a commit.
  const unless = (id) => a.doc.delete({ Key: { id: `${id}` }, ConditionExpression: 'attribute_not_exists(id)' });
  await Promise.all(range(20).map((id) => assert.rejects(unless(id), { name: 'ConditionalCheckFailedException' })));
  await Promise.all(range(80).map((id) => remove(a, id)));
  assert.equal(await count(a), 0);
  assert.ok(longest < 3 * MB, `a slot of ${longest} bytes`);
});

test('the snapshot of an instance that was opened before the first write pins its segments', async (t) => {
  const store = new Store();
  const early = await store.open(t, { template: undefined });
  const writer = await store.open(t);
  await writer.churn();
  let isPinned = false;
  early.storage.after = (method, key) => {
    isPinned ||= method === 'put' && key.includes('/draft/');
  };
  await early.db.snapshot();
  assert.ok(isPinned);
});

/** A store with a secret in a segment. */
async function withSecret(t) {
  const [store, time] = [new Store(), { now: Date.now() }];
  const open = (options) => store.open(t, { template, clock: () => time.now, ...options });
  const a = await open();
  await a.doc.put({ Item: { id: 'secret', SECRET } });
  await a.db.compact();
  assert.ok(hasSecret(store));
  return { store, time, open, a };
}

test('a dropped table leaves the store when its instance closes', async (t) => {
  const { store, a } = await withSecret(t);
  await a.db.deleteTable({ TableName });
  await a.db.close();
  assert.ok(!hasSecret(store));
});

for (const slots of [1, 2, 4, 6]) {
  test(`an opening completes a cleanup that was interrupted after ${slots} slots`, async (t) => {
    const { store, time, open, a } = await withSecret(t);
    t.mock.method(console, 'error', () => {});
    await remove(a, 'secret');
    await a.db.close();
    const reopenAfter = async (hours, options) => {
      time.now += hours * HOUR;
      await (await open(options)).db.close();
      return store.keys('slot').at(-1);
    };
    let created = 0;
    const before = (method, key) => {
      if (created === slots) throw new Error('stopped');
      if (method === 'create' && key.includes('/slot/')) created += 1;
    };
    const interrupted = await reopenAfter(21, { template: undefined, storage: Object.assign(store.adapter(), { before }) });
    assert.equal(await reopenAfter(0), interrupted);
    const last = await reopenAfter(2);
    assert.ok(last > interrupted && !hasSecret(store));
    // From the second step on, it is continued. That assumes deletions meanwhile, which cost one more cleanup.
    const final = slots > 2 ? await reopenAfter(24) : last;
    assert.equal(await reopenAfter(1_000), final);
  });
}

test('a cleanup moves the deadline although another writer replaces its engine', async (t) => {
  const { store, time, open, a } = await withSecret(t);
  await remove(a, 'secret');
  const b = await open();
  a.storage.after = (method, key) => method === 'put' && key.includes('/draft/') && b.increment();
  time.now += 21 * HOUR;
  await a.get('secret');
  await a.db.close();
  await b.db.close();
  assert.ok(!hasSecret(store));
  const slots = store.keys('slot');
  time.now += 2 * HOUR;
  await (await open()).db.close();
  assert.deepEqual(store.keys('slot'), slots);
});
