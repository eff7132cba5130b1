// The retries of `kv.transaction()`: turns on a busy key, and snapshots beside a writer. model-progress.mjs has the random cases.

import '../../runtimes/workerd/counted-timers.mjs';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { openKv } from 'snowglobe/kv';
import { otherCaller } from './other-caller.mjs';
import { retried } from './retried.mjs';
import { keysOf, memoryKv } from './support.mjs';

const NEVER = new Promise(() => {});
const beside = otherCaller();

/** Resolves once a retry holds the turn of a key, with the function that ends it. The turn does not expire. */
function holding(t, kv, key, use = () => {}) {
  setTimeout.droppedMs = 480;
  t.after(() => (setTimeout.droppedMs = undefined));
  return new Promise((onHeld) => {
    let runs = 0;
    const ended = kv.transaction(async (tx) => {
      await use(tx);
      tx.set(key, (await tx.get(key)) ?? 0);
      if (++runs === 1) await beside(() => kv.increment(key, { by: 0 }));
      else if (runs === 2) await new Promise((resume) => onHeld(() => resume() ?? ended));
    });
  });
}

test('a retry that never ends delays the next one by at most the longest backoff', async (t) => {
  const { kv } = await memoryKv(t);
  await new Promise((onHeld) => retried(kv, 'a', () => onHeld() ?? NEVER));
  const waiting = retried(kv, 'a').then(() => 'committed');
  // By then it has set the timer of its backoff. Timers fire in the order of their deadlines, however busy the machine is.
  await nextTurn();
  assert.deepEqual([await Promise.race([waiting, sleep(485, 'waiting', { ref: false })]), await kv.get('a')], ['committed', 1]);
});

test('only a retry that writes a common key waits for a turn', async (t) => {
  const { kv } = await memoryKv(t);
  t.mock.method(Math, 'random', () => 0);
  const release = await holding(t, kv, 'a', (tx) => tx.get('settings'));
  const ended = [];
  const start = (name, call) => call.then(() => ended.push(name));
  const calls = [
    start('common key', retried(kv, 'a')),
    start(
      'first attempt',
      kv.transaction((tx) => tx.set('a', 5)),
    ),
    start(
      'reader',
      kv.transaction((tx) => tx.get('a').then(() => beside(() => kv.increment('a')))),
    ),
    start(
      'other key',
      kv.transaction(async (tx) => {
        await tx.get('settings');
        if (!(await tx.get('b'))) await beside(() => kv.set('b', 1));
        tx.set('b', 2);
      }),
    ),
  ];
  await Promise.all(calls.slice(1));
  assert.equal(ended.includes('common key'), false);
  await Promise.all([release(), ...calls]);
});

test('a turn ends with its attempt, and leaves no timer', async (t) => {
  const { kv } = await memoryKv(t);
  const timers = () => process.getActiveResourcesInfo().filter((name) => name === 'Timeout').length;
  const before = timers();
  const [failed, committed] = await Promise.allSettled([retried(kv, 'a', assert.fail), retried(kv, 'a')]);
  assert.deepEqual([failed.status, committed.status, await kv.get('a'), timers()], ['rejected', 'fulfilled', 1, before]);
});

test('close() waits for no turn, and rejects the retries that do', async (t) => {
  const { db, kv } = await memoryKv(t);
  const release = await holding(t, kv, 'a');
  const waiting = assert.rejects(retried(kv, 'a', assert.fail), { name: 'DatabaseClosedError' });
  await sleep(10);
  await kv.close();
  await Promise.all([waiting, assert.rejects(release(), { name: 'DatabaseClosedError' })]);
  assert.equal(await openKv(db).get('a'), 0);
});

test('the second run of a reader takes one request', async (t) => {
  const { db, kv, sent } = await memoryKv(t);
  const other = openKv(db);
  const values = await kv.transaction(async (tx) => {
    const read = await Promise.all([tx.get('a'), tx.entry('absent')]);
    await beside(() => other.increment('a'));
    return read;
  });
  assert.deepEqual([values, sent.join(' ')], [[1, undefined], 'GetItem GetItem TransactGetItems TransactGetItems']);
});

test('a reader of more than 4 MB is validated instead', async (t) => {
  const { kv } = await memoryKv(t);
  const keys = Array.from({ length: 11 }, (_, n) => `large/${n}`);
  for (const key of keys) await kv.set(key, 'x'.repeat(400_000));
  let runs = 0;
  const count = await kv.transaction(async (tx) => {
    const [seen] = await Promise.all(['count', ...keys].map(tx.get));
    if (++runs < 3) await beside(() => kv.increment('count'));
    return seen;
  });
  assert.deepEqual([runs, count], [3, 2]);
});

test('a reader whose snapshot is cancelled is validated instead, and then gets another', async (t) => {
  const { doc, kv } = await memoryKv(t);
  const send = doc.transactGet.bind(doc);
  let requests = 0;
  const cancelled = Object.assign(new Error(), { CancellationReasons: [{ Code: 'TransactionConflict' }] });
  t.mock.method(doc, 'transactGet', (input) => (++requests === 2 ? Promise.reject(cancelled) : send(input)));
  const seen = [];
  await openKv(doc).transaction(async (tx) => {
    seen.push(await tx.get('a'));
    await beside(() => kv.increment('a'));
  });
  assert.deepEqual([seen, requests], [[undefined, 1, 2], 4]);
});

test('500 orders on one key run twice each, although no retry writes the key of its first attempt', async (t) => {
  const { kv } = await memoryKv(t);
  t.mock.method(Math, 'random', () => 0);
  let runs = 0;
  const order = async (tx) => {
    runs++;
    tx.set(`orders/${await tx.increment('last-order')}`, 'tea');
  };
  await Promise.all(Array.from({ length: 500 }, () => kv.transaction(order)));
  assert.deepEqual([runs, (await keysOf(kv.list('orders/'))).length], [999, 500]);
});

for (const [users, use] of Object.entries({
  'blind writers': (tx, n) => tx.set('updatedAt', n),
  readers: async (tx, n) => tx.set(`members/${n}`, (await tx.get('team')) ?? 0),
})) {
  test(`${users} of a common key take turns if their commits keep cancelling each other`, async (t) => {
    const { doc } = await memoryKv(t);
    t.mock.method(Math, 'random', () => 0);
    const send = doc.transactWrite.bind(doc);
    const cancelled = Object.assign(new Error(), { CancellationReasons: [{ Code: 'TransactionConflict' }] });
    let isLocked = false;
    t.mock.method(doc, 'transactWrite', async (input) => {
      if (isLocked) throw cancelled;
      isLocked = true;
      await sleep(5);
      return send(input).finally(() => (isLocked = false));
    });
    const kv = openKv(doc);
    const runsOf = async (_, n) => {
      let runs = 0;
      await kv.transaction((tx) => ++runs && use(tx, n));
      return runs;
    };
    const most = Math.max(...(await Promise.all(Array.from({ length: 60 }, runsOf))));
    assert.ok(most <= 10, `${most} runs`);
  });
}
