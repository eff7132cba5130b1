// `tx.increment()`, and the warning about a counter without an expiry. The model has the random cases.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { openKv } from 'snowglobe/kv';
import { keysOf, memoryKv, reordering } from './support.mjs';

test('concurrent transactions count once each, without await', async (t) => {
  const { kv } = await memoryKv(t);
  const order = (n) =>
    kv.transaction(async (tx) => {
      tx.set('stock', ((await tx.get('stock')) ?? 100) - 1);
      tx.increment('sold');
      tx.set(`orders/${n}`, true);
    });
  await Promise.all(Array.from({ length: 20 }, (_, n) => order(n)));
  assert.deepEqual([await kv.get('sold'), await kv.get('stock')], [20, 80]);
});

test('increments take effect in call order, with one read', async (t) => {
  const { kv, sent } = await memoryKv(t);
  await kv.set('a', 5);
  sent.length = 0;
  const results = await kv.transaction((tx) =>
    Promise.all([
      tx.get('a'),
      tx.increment('a'),
      tx.increment('a', { by: -8 }),
      tx.get('a'),
      tx.set('a', 10),
      tx.get('a'),
      tx.increment('a'),
      tx.delete('a'),
      tx.increment('a', { by: 3 }),
    ]),
  );
  assert.deepEqual(results, [5, 6, -2, -2, undefined, 10, 11, undefined, 3]);
  assert.deepEqual([sent.join(' '), await kv.get('a')], ['GetItem TransactWriteItems', 3]);
  await kv.transaction((tx) => [tx.increment('a'), tx.set('a', 7), tx.increment('b'), tx.delete('b')]);
  assert.deepEqual([await kv.get('a'), await kv.get('b')], [7, undefined]);
});

test('ttlMs applies only to a new counter, and one that expires before the commit starts again', async (t) => {
  const { kv } = await memoryKv(t);
  t.mock.method(console, 'warn', () => {});
  let now = 1_000;
  t.mock.method(Date, 'now', () => now);
  async function count(key, options, elapsedMs = 0) {
    await kv.transaction(async (tx) => {
      await tx.increment(key, options);
      now += elapsedMs;
    });
    const { value, expiresMs } = await kv.entry(key);
    return [value, expiresMs];
  }
  assert.deepEqual(await count('a', { ttlMs: 100 }), [1, 1_100]);
  assert.deepEqual(await count('a', { ttlMs: 500 }), [2, 1_100]);
  assert.deepEqual(await count('a'), [3, 1_100]);
  assert.deepEqual(await count('a', { ttlMs: 500 }, 100), [1, 1_600]);
  assert.deepEqual(await count('b'), [1, undefined]);
  assert.deepEqual(await count('b', { ttlMs: 100 }), [2, undefined]);
});

test('a failed increment rejects its transaction, however the function treats it', async (t) => {
  const { kv, doc } = await memoryKv(t);
  await Promise.all([kv.set('text', '1'), kv.set('null', null), kv.set('full', Number.MAX_SAFE_INTEGER)]);
  const get = doc.get.bind(doc);
  t.mock.method(doc, 'get', (input) => (input.Key.sk === 'offline' ? Promise.reject(new Error('offline')) : get(input)));
  const errors = { text: /^TypeError.*'text'/, null: /^TypeError.*'null'/, full: /^RangeError.*'full'/, offline: /offline/ };
  for (const [key, error] of Object.entries(errors)) {
    for (const use of [
      (tx) => void tx.increment(key),
      (tx) => tx.increment(key),
      (tx) => tx.increment(key).catch(() => {}),
      (tx) => tx.increment(key) && nextTurn(),
      (tx) => [tx.increment(key), tx.increment(key), tx.set(key, 0)],
    ]) {
      await assert.rejects(
        openKv(doc).transaction((tx) => tx.set('other', 1) ?? use(tx)),
        error,
      );
    }
  }
  assert.deepEqual([(await keysOf(kv.scan())).sort(), await kv.get('text')], [['full', 'null', 'text'], '1']);
});

test('a failure on a value that has been replaced is retried', async (t) => {
  const { kv } = await memoryKv(t);
  const ifVersion = await kv.set('a', 'text');
  await kv.transaction(async (tx) => {
    tx.increment('a');
    await kv.set('a', 1, { ifVersion });
  });
  assert.equal(await kv.get('a'), 2);
});

test('a mistake with an increment rejects its transaction, and stores nothing', async (t) => {
  const { kv } = await memoryKv(t);
  for (const [mistake, error] of [
    [(tx) => void tx.increment('a').then(() => {}), /await each read/],
    [(tx) => ['a', 'b'].forEach(async (key) => void (await tx.increment(key))), /await each read/],
    [(tx) => tx.increment('a') > 2, /await each read/],
    [(tx) => tx.set('b', tx.increment('a') + 1), /await each read/],
    [(tx) => tx.set(`orders/${tx.increment('a')}`, 1), /await each read/],
    [(tx) => tx.set('b', tx.increment('a')), /Promise/],
    [(tx) => void tx.increment(''), /^TypeError: key/],
    [(tx) => void tx.increment('a', 5), /\{ by, ttlMs \}/],
    [(tx) => void tx.increment('a', { by: 0.5 }), /^TypeError: by/],
    [(tx) => void tx.increment('a', { ifVersion: null }), /ifVersion/],
    [(tx) => Array.from({ length: 101 }, (_, n) => tx.increment(`g/${n}`)), /100 keys/],
    [(tx) => tx.increment('a') && assert.fail('its own'), /its own/],
  ])
    await assert.rejects(kv.transaction(mistake), error);
  const ended = await kv.transaction((tx) => tx);
  assert.throws(() => ended.increment('a'), /function ends/);
  assert.deepEqual(await keysOf(kv.scan()), []);
});

let copies = 0;

/** The warnings of a new copy of the store, which has logged none yet. */
async function warningsOf(t, use, source = (doc) => doc) {
  const { openStore, borrow } = await import(`${new URL('../kv.js', import.meta.resolve('snowglobe/kv'))}?${copies++}`);
  const { doc } = await memoryKv(t);
  const { mock } = t.mock.method(console, 'warn', () => {});
  await use(openStore(source(doc), undefined, borrow, Error));
  mock.restore();
  return mock.calls.map((call) => call.arguments[0]);
}

const WINDOW = { ttlMs: 60_000 };

test('an increment with ttlMs warns once about a counter without an expiry, and omits its key', async (t) => {
  for (const source of [undefined, reordering]) {
    for (const meet of [
      (kv, key) => kv.set(key, 0).then(() => kv.increment(key, WINDOW)),
      (kv, key) => Promise.all([{ by: -1 }, {}, WINDOW].map((options) => kv.increment(key, options))),
      (kv, key) => kv.set(key, 0).then(() => kv.transaction((tx) => tx.increment(key, WINDOW))),
    ]) {
      const warnings = await warningsOf(t, (kv) => meet(kv, 'ada').then(() => meet(kv, 'grace')), source);
      assert.equal(warnings.length, 1);
      assert.match(warnings[0], /^snowglobe: increment\(\) ignores ttlMs.*delete\(\)/);
      assert.doesNotMatch(warnings[0], /ada/);
    }
  }
});

test('counters that always or never have ttlMs cause no warning', async (t) => {
  async function use(kv) {
    for (const [key, options] of Object.entries({ limit: WINDOW, visits: {} })) {
      await Promise.all([1, -1, 1].map((by) => kv.increment(key, { ...options, by })));
      await kv.delete(key);
      await kv.transaction((tx) => [tx.increment(key, options), tx.increment(key, options)]);
      assert.deepEqual([await kv.increment(key), await kv.increment(key, options)], [3, 4]);
    }
  }
  for (const source of [undefined, reordering]) assert.deepEqual(await warningsOf(t, use, source), []);
});
