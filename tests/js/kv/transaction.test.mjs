// The rules of `kv.transaction()` that the model does not cover: mistakes, limits, failures, expiry, requests and closing.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { inspect } from 'node:util';
import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { MemoryStorage } from 'snowglobe';
import { KvConflictError, openKv } from 'snowglobe/kv';
import { otherCaller } from './other-caller.mjs';
import { keysOf, memoryKv, reordering, temporaryDirectory } from './support.mjs';

const failure = (name, members) => Object.assign(new Error(name), { name, ...members });
const cancellation = (...codes) =>
  failure('TransactionCanceledException', { CancellationReasons: codes.map((Code) => ({ Code })) });
const noBackoff = (t) => t.mock.method(Math, 'random', () => 0);

/** A function that writes a key, and then continues with `rest`. */
const afterWriting = (key, value, rest) => (tx) => {
  tx.set(key, value);
  return rest(tx);
};

const swap = (kv) =>
  kv.transaction(async (tx) => {
    const [a, b] = await Promise.all([tx.get('a'), tx.get('b')]);
    tx.set('a', b ?? 'b');
    tx.set('b', a ?? 'a');
  });

test('it reads each key once, and ends with one request', async (t) => {
  const { kv, sent } = await memoryKv(t);
  const requestsOf = (fn) => Promise.allSettled([kv.transaction(fn)]).then(() => sent.splice(0).join(' '));
  const readTwice = async (tx) => [await Promise.all([tx.get('a'), tx.entry('a')]), await tx.get('a')];
  assert.equal(await requestsOf((tx) => readTwice(tx).then(() => tx.set('b', 1))), 'GetItem TransactWriteItems');
  assert.equal(await requestsOf(readTwice), 'GetItem TransactGetItems');
  assert.equal(await requestsOf(afterWriting('a', 1, (tx) => tx.get('a'))), 'TransactWriteItems');
  assert.equal(await requestsOf(afterWriting('a', 2, (tx) => tx.get('b').then(assert.fail))), 'GetItem TransactGetItems');
  assert.equal(await requestsOf(() => {}), '');
  assert.equal(await kv.get('a'), 1);
});

test('without contention, it takes one commit', async (t) => {
  const storage = new MemoryStorage();
  const kv = openKv({ storage });
  t.after(kv.close);
  await swap(kv);
  const writes = ['put', 'append', 'batch'].filter((name) => storage[name]).map((name) => t.mock.method(storage, name).mock);
  async function countOf(call) {
    for (const mock of writes) mock.resetCalls();
    await call();
    return writes.reduce((sum, mock) => sum + mock.callCount(), 0);
  }
  const single = await countOf(() => kv.set('c', 1));
  assert.deepEqual(
    [single > 0, await countOf(() => swap(kv)), await countOf(() => kv.transaction((tx) => tx.get('a')))],
    [true, single, 0],
  );
});

test('reads see own writes with their future versions, and values are copies', async (t) => {
  const { kv } = await memoryKv(t);
  await kv.set('old', Uint8Array.of(1));
  const version = await kv.transaction(async (tx) => {
    for (const value of [Uint8Array.of(1), [1]]) {
      tx.set('new', value);
      value.fill(2);
      (await tx.get('new')).fill(3);
      assert.deepEqual([...(await tx.get('new'))], [1]);
    }
    (await tx.get('old')).fill(2);
    const earlier = tx.get('old');
    tx.delete('old');
    assert.deepEqual([await earlier, await tx.get('old')], [Uint8Array.of(1), undefined]);
    return (await tx.entry('new')).version;
  });
  assert.deepEqual(
    [await kv.entry('new'), await kv.get('old')],
    [{ key: 'new', value: [1], version, expiresMs: undefined }, undefined],
  );
});

test('a mistake is a TypeError, and stores nothing', async (t) => {
  const { kv } = await memoryKv(t);
  await assert.rejects(kv.transaction(), /^TypeError: fn/);
  await assert.rejects(kv.transaction(assert.fail, {}), /^TypeError: options/);
  for (const [call, message] of [
    [(tx) => tx.set('b', 1, { ifVersion: null }), /ifVersion.*entry\(\)/],
    [(tx) => tx.delete('b', { ifVersion: undefined }), /ifVersion.*entry\(\)/],
    [(tx) => tx.set('b', 1, { ttl: 1 }), /ttlMs/],
    [(tx) => tx.set('b', undefined), /value/],
    [(tx) => tx.delete(''), /key/],
    [(tx) => tx.get(1), /key/],
  ])
    await assert.rejects(kv.transaction(afterWriting('a', 1, call)), { name: 'TypeError', message });
  const ended = await kv.transaction((tx) => {
    assert.throws(() => tx.set('a', Symbol()));
    return tx;
  });
  for (const method of ['get', 'entry', 'set', 'delete'])
    await assert.rejects(async () => ended[method]('a', 1), /^TypeError.*function ends/);
  assert.deepEqual(await keysOf(kv.scan()), []);
});

test('a missing await rejects it, and stores nothing', async (t) => {
  const { kv } = await memoryKv(t);
  const add = async (tx, key) => tx.set(key, ((await tx.get(key)) ?? 0) + 1);
  const late = [];
  const forget = (tx, key) => void late.push(assert.rejects(add(tx, key), TypeError));
  for (const fn of [(tx) => forget(tx, 'a'), ...['a', 'b'].map((key) => (tx) => add(tx, 'a').then(() => forget(tx, key)))])
    await assert.rejects(kv.transaction(fn), /^TypeError.*await each read/);
  await assert.rejects(
    kv.transaction((tx) => forget(tx, 'a') ?? Promise.reject(new Error('its own'))),
    /its own/,
  );
  await Promise.all(late);
  assert.deepEqual(await keysOf(kv.scan()), []);
});

test('a forgotten helper that writes after a few microtasks rejects it', async (t) => {
  const { kv } = await memoryKv(t);
  async function helper(tx) {
    for (let left = 10; left > 0; left--) await undefined;
    tx.set('b', 1);
  }
  const forgetful = (tx) => {
    tx.set('a', 1);
    helper(tx).catch(() => {});
  };
  await assert.rejects(kv.transaction(forgetful), /^TypeError.*await each read/);
  assert.deepEqual(await keysOf(kv.scan()), []);
});

test('a write beside a read that other code waits for is rejected, whatever that code does next', async (t) => {
  const { kv } = await memoryKv(t);
  await kv.set('stock', 5);
  const through = (depth, read) => (depth === 0 ? read() : (async () => await through(depth - 1, read))());
  const reads = [
    (tx) => tx.get('stock'),
    (tx) => tx.entry('stock'),
    (tx) => tx.get('order'),
    (tx) => tx.entry('order'),
    (tx) => tx.get('stock').catch(() => 0),
    (tx) => tx.get('stock').finally(() => {}),
    (tx) => Promise.all([tx.get('stock'), tx.get('other')]),
    (tx) => through(20, () => tx.get('stock')),
  ];
  const late = [];
  async function lowerStock(tx, read) {
    await read(tx);
    await nextTurn();
    tx.set('stock', 4);
  }
  for (const read of reads) {
    for (const before of [() => {}, read]) {
      const order = async (tx) => {
        tx.set('order', 1);
        await before(tx);
        late.push(assert.rejects(lowerStock(tx, read), TypeError));
      };
      await assert.rejects(kv.transaction(order), /^TypeError: tx must be used before its function ends: await each read$/);
    }
  }
  await Promise.all(late);
  assert.deepEqual([await keysOf(kv.scan()), await kv.get('stock')], [['stock'], 5]);
});

test('a forgotten check, a spread read and the loser of a race reject only a transaction that writes', async (t) => {
  const { kv, doc } = await memoryKv(t);
  const get = doc.get.bind(doc);
  t.mock.method(doc, 'get', (input) => (input.Key.sk === 'slow' ? nextTurn().then(() => get(input)) : get(input)));
  const store = openKv(doc);
  const requireFunds = async (tx) => assert.ok(await tx.get('funds'));
  for (const mistake of [
    (tx) => void requireFunds(tx).catch(() => {}),
    (tx) => ({ ...tx.get('user'), plan: 'pro' }),
    (tx) => Object.assign({}, tx.entry('user')),
    (tx) => (tx.get('funds') ?? 0) + 30,
    (tx) => tx.get('funds') < 500,
    (tx) => `orders/${tx.get('id')}`,
    (tx) => ['orders', tx.entry('id')].join('/'),
    (tx) => Promise.race([tx.get('fast'), tx.get('slow')]),
  ]) {
    await store.transaction(mistake);
    await assert.rejects(store.transaction(afterWriting('a', 1, mistake)), /^TypeError.*await each read/);
    const failing = async (tx) => {
      await mistake(tx);
      throw new Error('its own');
    };
    await assert.rejects(store.transaction(afterWriting('a', 1, failing)), /its own/);
  }
  await assert.rejects(
    kv.transaction((tx) => tx.set('a', { user: tx.get('user') })),
    /^TypeError: Cannot store value.user: it is of type Promise$/,
  );
  assert.deepEqual(await keysOf(kv.scan()), []);
});

test('the retries of a get-or-create run concurrently, and later writers still take turns', async (t) => {
  const { kv } = await memoryKv(t);
  t.mock.method(Math, 'random', () => 0);
  const concurrently = async (next) => {
    const seen = { runs: 0, running: 0, mostRetries: 0 };
    const one = (attempts) =>
      kv.transaction(async (tx) => {
        const isRetry = attempts++ > 0;
        seen.runs += 1;
        if (isRetry) seen.mostRetries = Math.max(seen.mostRetries, ++seen.running);
        const value = next(await tx.get('key'));
        await new Promise((resolve) => setTimeout(resolve, 2));
        if (isRetry) seen.running -= 1;
        if (value !== undefined) tx.set('key', value);
      });
    await Promise.all(Array.from({ length: 40 }, () => one(0)));
    return seen;
  };
  const created = await concurrently((value) => (value === undefined ? 1 : undefined));
  assert.ok(created.mostRetries > 1, 'the retries ran one at a time');
  const { runs } = await concurrently((value) => value + 1);
  assert.ok(runs <= 3 * 40, `${runs} runs`);
  assert.equal(await kv.get('key'), 41);
});

test('a read that nothing uses, or that has ended, is no mistake', async (t) => {
  const { kv } = await memoryKv(t);
  const uses = [
    (tx) => void tx.get('a'),
    (tx) => void tx.get('a').catch(() => {}),
    (tx) => void JSON.stringify(tx.get('a')),
    (tx) => void inspect(tx.get('a')),
    (tx) => ({ later: tx.get('a') }),
    (tx) => tx.get('a'),
    (tx) => tx.get('a').finally(() => {}),
    (tx) => Promise.allSettled([tx.get('a'), tx.entry('b')]),
    (tx) => Promise.race([tx.get('a'), new Promise(() => {})]),
    async (tx) => {
      const [first] = [tx.get('a'), tx.get('b')];
      assert.ok(first instanceof Promise);
      await first;
      first.then(() => {});
    },
  ];
  for (const [at, use] of uses.entries()) {
    await kv.transaction(afterWriting('count', at, use));
    assert.equal(await kv.get('count'), at);
  }
});

test('it has at most 100 keys and 4 MB', async (t) => {
  const { kv } = await memoryKv(t);
  const keys = Array.from({ length: 100 }, (_, n) => `g/${n}`);
  const useAll = (tx) => Promise.all(keys.map((key, n) => (n % 2 ? tx.set(key, n) : tx.get(key))));
  for (const method of ['get', 'set', 'delete'])
    await assert.rejects(
      kv.transaction((tx) => useAll(tx).then(() => tx[method]('a', method === 'set' ? 1 : undefined))),
      /^RangeError.*100 keys/,
    );
  await assert.rejects(
    kv.transaction((tx) => keys.slice(0, 11).map((key) => tx.set(key, 'x'.repeat(400_000)))),
    /^ValidationException.*4 MB/,
  );
  assert.deepEqual(await keysOf(kv.scan()), []);
  await kv.transaction((tx) => useAll(tx).then(() => keys.forEach(tx.get)));
  assert.equal((await keysOf(kv.scan())).length, 50);
});

test('an unreadable item throws, and can be replaced', async (t) => {
  const { kv, plant } = await memoryKv(t);
  await plant('a', { doc: '{' });
  await assert.rejects(
    kv.transaction((tx) => tx.get('a')),
    /^TypeError.*'a'/,
  );
  await kv.transaction((tx) => tx.get('a').catch(() => tx.set('a', 1)));
  assert.equal(await kv.get('a'), 1);
});

test('other calls conflict with it, and it gives up after 50 attempts', async (t) => {
  const { kv } = await memoryKv(t);
  noBackoff(t);
  const beside = otherCaller();
  const fn = afterWriting('b', 1, (tx) => tx.get('a').then(() => beside(() => kv.increment('a'))));
  await assert.rejects(
    kv.transaction(fn),
    (error) => error instanceof KvConflictError && /50 attempts conflicted.*ran each time/.test(error.message),
  );
  assert.deepEqual([await kv.get('a'), await kv.get('b')], [50, undefined]);
});

test("the function's error is never taken for a conflict", async (t) => {
  const { kv } = await memoryKv(t);
  for (const error of [failure('ConditionalCheckFailedException'), cancellation('TransactionConflict')]) {
    const fn = t.mock.fn((tx) => tx.get('a').then(() => Promise.reject(error)));
    await assert.rejects(kv.transaction(fn), (thrown) => thrown === error && fn.mock.callCount() === 1);
  }
});

test('a failed read rejects it, even if the function catches the error', async (t) => {
  const { doc, kv } = await memoryKv(t);
  const throttled = failure('ThrottlingException');
  t.mock.method(doc, 'get', () => nextTurn().then(() => Promise.reject(throttled)));
  for (const settle of [(read) => read.catch(() => {}), (read) => void read.catch(() => {})])
    await assert.rejects(openKv(doc).transaction(afterWriting('b', 1, (tx) => settle(tx.get('a')))), throttled);
  assert.equal(await kv.get('b'), undefined);
});

test('only a conflict repeats a commit or a validation', async (t) => {
  const { doc } = await memoryKv(t);
  noBackoff(t);
  for (const [method, fn] of [
    ['transactWrite', (tx) => tx.set('a', 1)],
    ['transactGet', (tx) => tx.get('a')],
  ]) {
    for (const error of [failure('InternalServerError'), cancellation('None', 'ThrottlingError')]) {
      const errors = [cancellation('None', 'TransactionConflict'), error];
      const { mock } = t.mock.method(doc, method, () => Promise.reject(errors.shift()));
      await assert.rejects(openKv(doc).transaction(fn), (thrown) => thrown === error && mock.callCount() === 2);
    }
  }
});

test('a key that expires before the commit is a conflict, and ttlMs counts from the call', async (t) => {
  const { kv } = await memoryKv(t);
  let now = 1_000;
  t.mock.method(Date, 'now', () => now);
  for (const writes of [true, false]) {
    await kv.set('lease', 1, { ttlMs: 10 });
    const seen = [];
    await kv.transaction(async (tx) => {
      seen.push(await tx.get('lease'));
      if (writes) tx.set('a', seen.length, { ttlMs: 100 });
      now += 10;
    });
    assert.deepEqual(seen, [1, undefined]);
  }
  const { value, expiresMs } = await kv.entry('a');
  assert.deepEqual([value, expiresMs], [2, 1_110]);
  await kv.transaction(async (tx) => {
    tx.set('a', 3);
    tx.set('b', 1, { ttlMs: 1 });
    now += 1;
    assert.equal(await tx.get('b'), undefined);
  });
  assert.equal((await kv.entry('a')).expiresMs, undefined);
});

test('later calls and close() do not wait for it, and it starts no commit after close()', async (t) => {
  const { db, kv, sent } = await memoryKv(t);
  let resume;
  const resumed = new Promise((resolve) => (resume = resolve));
  const suspended = [afterWriting('a', 1, () => resumed), (tx) => tx.get('a').then(() => resumed)].map((fn) =>
    kv.transaction(fn),
  );
  await kv.transaction((tx) => tx.set('a', 2));
  assert.equal(await kv.increment('a'), 3);
  // This one is behind an update in the key's queue when the store closes.
  const [updated, queued] = [kv.update('b', () => 1), kv.transaction((tx) => tx.set('b', 2))];
  const rejections = [...suspended, queued].map((call) => assert.rejects(call, { name: 'DatabaseClosedError' }));
  for (let ticks = 0; ticks < 8; ticks++) await undefined;
  sent.length = 0;
  await kv.close();
  resume();
  await Promise.all([...rejections, updated, assert.rejects(kv.transaction(assert.fail), { name: 'DatabaseClosedError' })]);
  assert.deepEqual(
    [sent.filter((name) => name.startsWith('Transact')), await openKv(db).get('a'), await openKv(db).get('b')],
    [[], 3, 1],
  );
});

test('watchers see only committed values', async (t) => {
  const { kv } = await memoryKv(t);
  const seen = [];
  const last = new Promise((resolve) => kv.watch('a', (value) => seen.push(value) && value === 'last' && resolve()));
  await assert.rejects(kv.transaction(afterWriting('a', 'thrown', () => nextTurn().then(assert.fail))));
  await kv.transaction(afterWriting('a', 'replaced', (tx) => nextTurn().then(() => tx.set('a', 'last'))));
  await last;
  assert.deepEqual(seen, [undefined, 'last']);
  await kv.close();
});

test('a read-only database serves one without writes', async (t) => {
  const storage = { directory: temporaryDirectory() };
  const writer = openKv({ storage });
  await swap(writer);
  await writer.close();
  const kv = openKv({ storage, readOnly: true });
  t.after(kv.close);
  assert.deepEqual(await kv.transaction((tx) => Promise.all(['a', 'b', 'c'].map(tx.get))), ['b', 'a', undefined]);
  await assert.rejects(swap(kv), /read-only/);
});

test('a commit that the AWS SDK resends applies once', async (t) => {
  const config = (await memoryKv(t)).db.clientConfig();
  const once = (request) => config.requestHandler.handle(request);
  const requestHandler = { handle: (request) => once(request).then(() => once(request)) };
  const kv = openKv(DynamoDBDocument.from(new DynamoDBClient({ ...config, requestHandler })));
  await swap(kv);
  assert.deepEqual([await kv.get('a'), await kv.get('b')], ['b', 'a']);
});

test('a write that meets a transaction is resent, unless later calls may have overtaken it', async (t) => {
  const { doc, kv } = await memoryKv(t);
  noBackoff(t);
  let conflicts;
  for (const method of ['put', 'update', 'delete']) {
    const send = doc[method].bind(doc);
    t.mock.method(doc, method, (input) =>
      conflicts-- > 0 ? Promise.reject(failure('TransactionConflictException')) : send(input),
    );
  }
  const unordered = openKv(reordering(doc));
  for (const [call, result] of [
    [(store) => store.set('a', 1).then(Boolean), true],
    [(store) => store.increment('a'), 2],
    [(store) => store.update('a', (count) => count + 1), 3],
    [(store) => store.take('a'), 3],
  ]) {
    for (const [store, count] of [
      [openKv(doc), 1],
      [unordered, 50],
    ]) {
      conflicts = count;
      await assert.rejects(call(store), { name: 'TransactionConflictException' });
    }
    conflicts = 3;
    assert.equal(await call(unordered), result);
  }
  conflicts = 3;
  await Promise.all([unordered.set('a', 1), unordered.set('a', 2)]);
  assert.equal(await kv.get('a'), 2);
});
