// Calls on a store inside the function of its transaction or update. tests/runtimes has the other hosts.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { keyvStore, kvTable, openKv } from 'snowglobe/kv';
import { expectedOutcomes, nestedCalls } from './nested-calls.mjs';
import { otherCaller } from './other-caller.mjs';
import { keysOf, memoryKv, temporaryDirectory } from './support.mjs';

const READS = { get: (kv) => kv.get('paid'), entry: (kv) => kv.entry('paid') };
const WRITES = {
  set: (kv) => kv.set('paid', 9),
  delete: (kv) => kv.delete('paid'),
  take: (kv) => kv.take('paid'),
  increment: (kv) => kv.increment('paid'),
  update: (kv) => kv.update('paid', () => 9),
  transaction: (kv) => kv.transaction((tx) => tx.set('paid', 9)),
};
const rejection = (method) => ({ name: 'TypeError', message: new RegExp(`kv\\.${method}\\(\\) inside .*Use tx`) });

test('inside a transaction, each call rejects, and nothing is stored', async (t) => {
  const { kv } = await memoryKv(t);
  await kv.set('paid', 1);
  for (const [method, call] of Object.entries({ ...READS, ...WRITES })) {
    const order = async (tx) => {
      tx.set('order', (await tx.get('order')) ?? 1);
      await call(kv);
    };
    await assert.rejects(kv.transaction(order), rejection(method));
  }
  await assert.rejects(
    kv.transaction(() => keyvStore(kv).set('a', 1)),
    rejection('set'),
  );
  assert.deepEqual([await keysOf(kv.scan()), await kv.get('paid')], [['paid'], 1]);
});

test('inside an update, each write rejects, and reads succeed', async (t) => {
  const { kv } = await memoryKv(t);
  await kv.set('paid', 1);
  for (const [method, call] of Object.entries(WRITES)) {
    for (const fn of [() => call(kv), () => nextTurn().then(() => call(kv))])
      await assert.rejects(kv.update('a', fn), rejection(method));
  }
  const reads = () => Promise.all([kv.get('paid'), kv.transaction((tx) => tx.get('paid')), keysOf(kv.scan())]);
  assert.deepEqual(await kv.update('a', reads), [1, 1, ['paid']]);
});

test('with tx, or after the transaction, an order that conflicts pays once', async (t) => {
  const { kv } = await memoryKv(t);
  const beside = otherCaller();
  let runs = 0;
  await kv.transaction(async (tx) => {
    await tx.get('order');
    if (++runs === 1) await beside(() => kv.set('order', 0));
    tx.increment('paid');
    tx.set('order', 1);
  });
  await kv.increment('mailed');
  assert.deepEqual([runs, await kv.get('paid'), await kv.get('mailed')], [2, 1, 1]);
});

test('a function can list, scan and watch', async (t) => {
  const { kv } = await memoryKv(t);
  await kv.set('g/a', 1);
  const seen = await kv.transaction(async () => [
    await keysOf(kv.list('g/')),
    await keysOf(kv.scan()),
    await new Promise((resolve) => kv.watch('g/a', resolve)),
    await kv.get('g/a').catch(({ name }) => name),
  ]);
  assert.deepEqual(seen, [['g/a'], ['g/a'], 1, 'TypeError']);
  await kv.close();
});

test('work that outlives a function is allowed, however that ends', async (t) => {
  const { kv } = await memoryKv(t);
  const later = [];
  for (const [wait, end] of [
    [() => Promise.resolve(), () => 1],
    [() => Promise.resolve(), assert.fail],
    [nextTurn, async () => 1],
    [nextTurn, async () => assert.fail()],
  ]) {
    const fn = () => later.push(wait().then(() => kv.increment('later'))) && end();
    await Promise.allSettled([kv.transaction(fn), kv.update('a', fn)]);
  }
  await Promise.all(later);
  assert.equal(await kv.get('later'), 8);
});

test('a thenable that starts its work late runs once, inside the function', async (t) => {
  const { kv } = await memoryKv(t);
  // biome-ignore lint/suspicious/noThenProperty: query builders return such objects
  const lazy = { then: t.mock.fn((resolve, reject) => kv.increment('paid').then(resolve, reject)) };
  await assert.rejects(
    kv.transaction(() => lazy),
    rejection('increment'),
  );
  assert.equal(lazy.then.mock.callCount(), 1);
});

test('stores on one table of one database count as one', async (t) => {
  const { db } = await memoryKv(t);
  const lazy = Snowglobe.lazy({ storage: 'memory', template: kvTable });
  const sdk = new DynamoDBClient(db.clientConfig());
  const directory = temporaryDirectory();
  const stores = [];
  for (const source of [
    () => db,
    () => (stores.length % 2 ? db : db.documentClient()),
    () => lazy,
    () => DynamoDBDocument.from(sdk),
    () => ({ storage: { directory: stores.length % 2 ? directory : `${directory}/.` } }),
  ]) {
    const open = () => stores[stores.push(openKv(source())) - 1];
    assert.deepEqual(await nestedCalls(open), expectedOutcomes(true));
  }
  for (const each of [...stores, lazy]) await each.close();
});

test('other tables and databases are allowed, but lead no way back', async (t) => {
  const db = await Snowglobe.open({ storage: 'memory', template: [kvTable, { ...kvTable, TableName: 'Other' }] });
  const storage = new MemoryStorage();
  const fork = await db.fork();
  t.after(() => Promise.all([db.close(), fork.close()]));
  for (const [kv, other] of [
    [openKv(db), openKv(db, { table: 'Other' })],
    [openKv(db), openKv(fork)],
    [db, fork].map((each) => openKv(DynamoDBDocument.from(new DynamoDBClient(each.clientConfig())))),
    [0, 1].map(() => openKv({ storage: 'memory' })),
    [0, 1].map(() => openKv({ storage: new MemoryStorage() })),
    [0, 1].map(() => openKv({ storage: { directory: temporaryDirectory() } })),
    ['a', 'b'].map((name) => openKv({ storage, name })),
  ]) {
    for (const call of Object.values({ ...READS, ...WRITES })) await kv.transaction(() => call(other));
    await assert.rejects(
      kv.transaction(() => other.transaction(() => kv.set('paid', 1))),
      rejection('set'),
    );
    await Promise.all([kv.close(), other.close()]);
  }
});
