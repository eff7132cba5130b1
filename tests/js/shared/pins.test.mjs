// The pin of a long read retains its own checkpoint, and nothing later.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { PINNED_AT, PINS } from '../../released/pins.mjs';
import { incompressibleString } from '../../support/incompressible.mjs';
import { Store, TABLE, TableName } from './store.mjs';

const template = { ...TABLE, StreamSpecification: undefined };
const isPin = (key) => /\/draft\/\w+-0+-/.test(key);
const put = ({ doc }, id, version) =>
  doc.put({ Item: { id: `${id}`, text: incompressibleString(100_000, `${id} ${version}`) } });

/** An instance on a store of 4 MB with seven items, after another has crashed in `snapshot()`. */
async function afterCrash(t) {
  const store = new Store();
  const reader = await store.open(t, { template });
  for (let id = 0; id < 7; id += 1) await put(reader, id);
  await reader.db.compact();
  let left;
  reader.storage.after = (method, key) => {
    if (method === 'put' && isPin(key)) left = Object.assign(new Store(new Map(store.values)), { quota: 4e6 });
  };
  await reader.db.snapshot();
  const writer = await left.open(t, { template });
  writer.db.on('storage', () => {});
  return { ...writer, store: left };
}

for (const items of [1, 7]) {
  test(`a crash during a snapshot does not fill the store with the overwrites of ${items} items`, async (t) => {
    const writer = await afterCrash(t);
    for (let n = 0; n < 40; n += 1) await put(writer, n % items, n);
  });
}

test('a table that is created and dropped during a pin is erased at close()', async (t) => {
  const { db, doc, store } = await afterCrash(t);
  const secret = incompressibleString(64, 'secret');
  const isStored = () => [...store.values.values()].some((value) => Buffer.from(value).includes(secret.slice(8, 56)));
  await db.createTable({ ...template, TableName: 'Dropped' });
  await doc.put({ TableName: 'Dropped', Item: { id: secret } });
  await db.compact();
  assert.ok(isStored());
  await db.deleteTable({ TableName: 'Dropped' });
  await db.close();
  assert.deepEqual([isStored(), store.keys('draft').some(isPin)], [false, true]);
});

test('deletions free a full store while a pin lasts', async (t) => {
  const writer = await afterCrash(t);
  let next = 7;
  await assert.rejects(async () => {
    for (; ; next += 1) await put(writer, next);
  }, /storage is full/);
  while (next > 7) await writer.doc.delete({ Key: { id: `${--next}` } });
  await put(writer, next);
});

for (const isEarlier of [false, true]) {
  test(`a stored pin ${isEarlier ? 'without a generation retains everything' : 'retains its checkpoint'} until it expires`, async (t) => {
    let now = PINNED_AT;
    t.mock.method(Date, 'now', () => now);
    const store = new Store();
    for (const { key, value } of JSON.parse(readFileSync(PINS, 'utf8')))
      store.values.set(isEarlier && isPin(key) ? key.slice(0, -13) : key, new Uint8Array(Buffer.from(value, 'base64')));
    const original = store.keys('segment');
    const retained = () => original.filter((key) => store.values.has(key)).length;
    const { churn } = await store.open(t, { template });
    await churn();
    // The fixture has a run, its catalog and the previous catalog.
    assert.deepEqual([retained(), store.keys('segment').length > 5], [isEarlier ? 3 : 2, isEarlier]);
    now += 11 * 60_000;
    await churn();
    assert.deepEqual([retained(), store.keys('segment').length, store.keys('draft').some(isPin)], [0, 3, false]);
  });
}

test('a snapshot is complete although checkpoints overtake each of its pins and reads', async (t) => {
  const store = new Store();
  const [reader, writer] = [await store.open(t, { template, cacheBytes: 0 }), await store.open(t, { template })];
  for (const overtaken of [1, Number.POSITIVE_INFINITY]) {
    let pins = 0;
    reader.storage.before = (method, key) => method === 'put' && isPin(key) && pins++ < overtaken && writer.churn();
    await put(writer, 0, overtaken);
    const stream = reader.db.snapshotStream().getReader();
    const chunks = [(await stream.read()).value];
    await writer.churn();
    for (let next = await stream.read(); !next.done; next = await stream.read()) chunks.push(next.value);
    const copy = await Snowglobe.restore(Buffer.concat(chunks), { storage: 'memory' });
    assert.equal((await copy.scan({ TableName }).finally(() => copy.close())).Count, 2);
  }
});

test('a full store that is pinned whole accepts deletions, and frees their space when the pin ends', async (t) => {
  const store = Object.assign(new Store(), { quota: 4e6 });
  const writer = await store.open(t, { template });
  writer.db.on('storage', () => {});
  let next = 0;
  await assert.rejects(async () => {
    for (; ; next += 1) await put(writer, next);
  }, /storage is full/);
  const stream = writer.db.snapshotStream().getReader();
  await stream.read();
  while (next > 5) {
    await writer.doc.delete({ Key: { id: `${--next}` } });
    await put(writer, 0).catch((error) => assert.match(error.message, /storage is full/));
  }
  while (!(await stream.read()).done);
  await writer.db.flush();
  await put(writer, next);
});

test('snapshots of the same second and checkpoint have separate pins', async (t) => {
  const now = Date.now();
  t.mock.method(Date, 'now', () => now);
  const reader = await new Store().open(t, { template });
  await put(reader, 0, 0);
  await reader.db.compact();
  const pins = new Set();
  reader.storage.after = (method, key) => method === 'put' && isPin(key) && pins.add(key);
  for (let count = 0; count < 2; count += 1) await reader.db.snapshot();
  assert.equal(pins.size, 2);
});
