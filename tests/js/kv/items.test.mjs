// The permanent layout of the items of `snowglobe/kv`, its values, and items that others wrote.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { betterAuthStorage, keyvStore, unstorageDriver } from 'snowglobe/kv';
import { generator, randomValue } from '../support/random.mjs';
import { keysOf, memoryKv, TableName } from './support.mjs';

// The fixture has bytes as an array, and omits the random versions.
const released = JSON.parse(readFileSync(new URL('../../released/kv-items.json', import.meta.url)), (name, value) =>
  name === 'val' && Array.isArray(value) ? Uint8Array.from(value) : value,
);
const values = [
  ['text', 'hello'],
  ['/a/path', -7],
  ['https://a.example/b', Uint8Array.of(0, 255)],
  ['users/7/name', ''],
  ['a:b/c', 1.5],
  ['surrogate', '\ud800'],
  ['no bytes', new Uint8Array()],
  ['json', { z: null, a: [true, 2 ** 53], $date: 'x', $$: 1 }],
  ['numbers', [NaN, -0, Infinity, -Infinity, -1n]],
  ['collections', new Map([[new Set([undefined]), Uint8Array.of(0, 255)]])],
  ['session:7', { since: new Date(0) }, { ttlMs: 60_000.5 }],
];
const nested = (depth, wrap = (value) => [value]) => Array.from({ length: depth }).reduce(wrap, 1);

test('writes and reads the released items', async (t) => {
  t.mock.method(Date, 'now', () => 1_800_000_000_000);
  const { kv, doc } = await memoryKv(t);
  for (const args of values) await kv.set(...args);
  await kv.increment('count', { ttlMs: 1_000 });
  await unstorageDriver(kv).setItem('a/b%2F', 'u', { ttl: 2 });
  await keyvStore(kv).set('a/b%2F', 'k', 2);
  await betterAuthStorage(kv).set('a/b%2F', 'b', 2);
  const { Items } = await doc.scan({ TableName });
  assert.deepEqual(new Set(Items.map(({ version, ...item }) => typeof version === 'string' && item)), new Set(released));
  for (const Item of released) await doc.put({ TableName, Item });
  for (const [key, value] of values) assert.deepEqual(await kv.get(key), value);
  assert.deepEqual(await unstorageDriver(kv).getKeys(), ['a/b%2F']);
});

test('values round-trip', async (t) => {
  const { kv } = await memoryKv(t);
  const random = generator(1);
  const shared = {};
  const edges = [null, false, 0, -0, '\ufeffa', [shared, shared], JSON.parse('{"__proto__":{"$a":1}}'), new Date(8.64e15)];
  const largest = [nested(200), nested(200, (value) => new Map([[1, value]])), 'é'.repeat(200_000), new Uint8Array(400_000)];
  const key = 'é'.repeat(512);
  for (const value of [...edges, ...largest, ...Array.from({ length: 100 }, () => randomValue(random, 1))]) {
    await kv.set(key, value, { ttlMs: 1e12 });
    assert.deepEqual(await kv.get(key), value);
  }
  await kv.set(key, runInNewContext('({ a: [new Date(1), new Map(), new Set(), Uint8Array.of(1), Object.create(null)] })'));
  assert.deepEqual(await kv.get(key), { a: [new Date(1), new Map(), new Set(), Uint8Array.of(1), {}] });
  const buffer = Buffer.from('a');
  await Promise.all([kv.set(key, buffer), buffer.fill(0)]);
  assert.deepEqual(await kv.get(key), Uint8Array.of(97));
});

test('invalid values are rejected with their path', async (t) => {
  const { kv, sent } = await memoryKv(t);
  const cycle = [];
  cycle.push(cycle);
  const instances = [/a/, new Error(), new (class Point {})(), new Float32Array(1), new ArrayBuffer(1), Object(1)];
  for (const value of [...instances, () => {}, Symbol(), new Date(NaN), cycle, nested(199)])
    await assert.rejects(kv.set('a', { b: [value] }), /^TypeError: Cannot store value\.b\[0\]/);
  await assert.rejects(kv.set('a', undefined), TypeError);
  const exponential = nested(100, (value) => ['x'.repeat(999), value, value]);
  await assert.rejects(kv.set('a', exponential), RangeError);
  assert.deepEqual(sent, []);
});

test('a hand-written item needs no version', async (t) => {
  const { kv, plant } = await memoryKv(t);
  for (const item of [{ val: 5 }, { doc: '5', version: 1 }, { val: 5, version: '', expiresMs: 'never' }]) {
    await plant('a', item);
    assert.equal(await kv.increment('a', { ttlMs: 60_000 }), 6);
    await plant('a', item);
    const { version } = await kv.entry('a');
    assert.equal(await kv.set('a', 0, { ifVersion: null }), undefined);
    await Promise.all([1, 2].map((by) => kv.update('a', (count) => count + by)));
    assert.equal(await kv.delete('a', { ifVersion: version }), false);
    assert.equal(await kv.take('a'), 8);
    assert.equal(await kv.set('a', 0, { ifVersion: version }), undefined);
  }
  await plant('wrong/partition', { val: 1 });
  assert.deepEqual(await keysOf(kv.scan()), []);
});

test('an unreadable item names its key, and can be replaced, deleted and cleared', async (t) => {
  const { kv, doc, plant } = await memoryKv(t);
  const docs = ['{', '{"$regexp":"a"}', '{"$date":"x"}', '{"$bigint":"1","a":1}', '{"$bytes":"*"}', '{"$undefined":true}', 1];
  const key = 'keyv:a';
  for (const item of [{}, { val: true }, { val: [1] }, { val: 1.5 }, ...docs.map((doc) => ({ doc }))]) {
    await plant(key, item);
    const watch = () => new Promise((resolve, reject) => kv.watch(key, resolve, reject));
    for (const call of [() => kv.get(key), () => kv.increment(key), () => keysOf(kv.scan()), watch])
      await assert.rejects(call, /^TypeError.*'keyv:a'/);
    assert.deepEqual((await doc.scan({ TableName })).Items[0].val, item.val);
    for (const repair of [() => kv.delete(key), () => keyvStore(kv).clear(), () => kv.set(key, 1).then(() => kv.take(key))]) {
      await plant(key, item);
      await repair();
      assert.equal(await kv.get(key), undefined);
    }
  }
});

test('versions are distinct and fit into a URL, and a later millisecond draws new random bytes', async (t) => {
  const { kv } = await memoryKv(t);
  const now = t.mock.method(Date, 'now', () => 1);
  const versions = await Promise.all(Array.from({ length: 100 }, () => kv.set('a', 1)));
  assert.equal(new Set(versions.filter((version) => /^[\w-]{16}$/.test(version))).size, 100);
  // A process that is resumed from a clone must not repeat the versions of another.
  now.mock.mockImplementation(() => 2);
  t.mock.method(crypto, 'getRandomValues', (bytes) => bytes.fill(0));
  assert.equal(await kv.set('a', 1), 'A'.repeat(16));
});
