// `tx.increment()`, and the expiry of counters. The model has the random cases.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { betterAuthStorage, keyvStore, openKv, unstorageDriver } from 'snowglobe/kv';
import { otherCaller } from './other-caller.mjs';
import { keysOf, memoryKv, reordering, TableName } from './support.mjs';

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

test('ttlMs applies only to a counter without an expiry, and one that expires before the commit starts again', async (t) => {
  const { kv } = await memoryKv(t);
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
  assert.deepEqual(await count('b', { ttlMs: 100 }), [2, 1_300]);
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
  const beside = otherCaller();
  await kv.transaction(async (tx) => {
    tx.increment('a');
    await beside(() => kv.set('a', 1, { ifVersion }));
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

const WINDOW = { ttlMs: 60_000 };

for (const [client, source] of Object.entries({ 'a database': (doc) => doc, 'a client that reorders requests': reordering })) {
  test(`a rate limit ends, however its counter was created, on ${client}`, async (t) => {
    const { doc } = await memoryKv(t);
    const kv = openKv(source(doc));
    t.mock.timers.enable({ apis: ['Date'] });
    const together = (key, ...calls) => Promise.all(calls.map((options) => kv.increment(key, options)));
    const histories = {
      reset: (key) => kv.set(key, 0).then(() => kv.increment(key, WINDOW)),
      refunded: (key) => together(key, { by: -1 }, {}, WINDOW),
      twoWindows: (key) => together(key, { by: 0 }, { by: 0 }, WINDOW, { by: 0, ttlMs: 1e9 }),
      transaction: (key) => kv.set(key, 0).then(() => kv.transaction((tx) => tx.increment(key, WINDOW))),
      ownWrite: (key) => kv.transaction((tx) => tx.set(key, 0) ?? tx.increment(key, WINDOW)),
    };
    for (const [key, history] of Object.entries(histories)) {
      await history(key);
      const expiresMs = Date.now() + 60_000;
      t.mock.timers.tick(59_000);
      assert.deepEqual(await together(key, WINDOW, {}, WINDOW), [2, 3, 4], key);
      const { Item } = await doc.get({ TableName, Key: { pk: key, sk: key } });
      assert.deepEqual([Item.expiresMs, Item.expires], [expiresMs, expiresMs / 1_000], key);
      t.mock.timers.tick(1_000);
      assert.equal(await kv.increment(key, WINDOW), 1, key);
    }
    await together('visits', {}, {}, {});
    assert.equal((await kv.entry('visits')).expiresMs, undefined);
  });
}

test('a counter that is reset between the requests of an increment still gets its expiry', async (t) => {
  const { doc, kv } = await memoryKv(t);
  await kv.set('a', 5);
  const get = doc.get.bind(doc);
  t.mock.method(doc, 'get', (input) => get(input).finally(() => kv.set('a', 0)), { times: 1 });
  t.mock.timers.enable({ apis: ['Date'] });
  assert.deepEqual([await openKv(doc).increment('a', WINDOW), (await kv.entry('a')).expiresMs], [1, 60_000]);
});

test('a hand-written item keeps a valid expiry, and gets none unless it is a counter', async (t) => {
  const { doc, kv, plant } = await memoryKv(t);
  t.mock.timers.enable({ apis: ['Date'] });
  const stored = async () => (await doc.get({ TableName, Key: { pk: 'a', sk: 'a' } })).Item;
  for (const [item, expiresMs] of [
    [{ val: 5, expiresMs: 7_000 }, 7_000],
    [{ val: 5, expiresMs: 'never' }, 60_000],
    [{ doc: '5' }, 60_000],
  ]) {
    await plant('a', item);
    assert.equal(await kv.increment('a', WINDOW), 6);
    const after = await stored();
    assert.deepEqual([after.expiresMs, after.expires], [expiresMs, expiresMs / 1_000]);
  }
  await plant('a', { val: 1.5 });
  await assert.rejects(kv.increment('a', WINDOW), TypeError);
  assert.deepEqual(await stored(), { pk: 'a', sk: 'a', val: 1.5 });
});

test('a date in ttlMs is rejected, and stores nothing', async (t) => {
  const { kv } = await memoryKv(t);
  const options = { ttlMs: Date.now() + 600_000 };
  for (const call of [
    () => kv.set('a', 1, options),
    () => kv.increment('a', options),
    () => kv.update('a', () => 1, options),
    () => kv.transaction((tx) => tx.set('a', 1, options)),
    () => kv.transaction((tx) => tx.increment('a', options)),
  ])
    await assert.rejects(call, /^TypeError: ttlMs must be a number of milliseconds .* not a date$/);
  assert.deepEqual(await keysOf(kv.scan()), []);
});

test('drivers clamp a long TTL', async (t) => {
  const { kv } = await memoryKv(t);
  t.mock.timers.enable({ apis: ['Date'] });
  for (const ttl of [2e12, Infinity]) {
    await unstorageDriver(kv).setItem(ttl, 'a', { ttl });
    await keyvStore(kv).set(ttl, 'a', ttl);
    await betterAuthStorage(kv).set(ttl, 'a', ttl);
    await betterAuthStorage(kv).increment(`count:${ttl}`, ttl);
  }
  assert.deepEqual(await Array.fromAsync(kv.scan(), ({ expiresMs }) => expiresMs), Array(8).fill(1e12));
});
