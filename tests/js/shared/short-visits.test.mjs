// Each instance ends after one step of a cleanup.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { SHARED_CLEANUP, VisitedStore } from '../../released/shared-cleanup.mjs';
import { TableName } from './store.mjs';

const DAY = 24;
const notices = (store) => store.keys('head').filter((key) => /-0+4-\w+-0+-0+$/.test(key));

/** The number of hourly visits that take a step, of at most ten. */
async function busyVisits(store, hour, work) {
  let visits = 0;
  for (; visits < 10 && (await store.visit(hour + visits)); visits += 1) if (work) await store.use(hour + visits, work);
  return visits;
}

async function afterOneStep(options) {
  const store = Object.assign(new VisitedStore(), { options });
  await store.fill();
  await store.visit(21);
  assert.equal(notices(store).length, 1);
  return store;
}

test('a cleanup with several steps of merging ends, although items are overwritten between them', async () => {
  const store = new VisitedStore();
  await store.fill(36);
  let n = 0;
  const visits = await busyVisits(store, 28 * DAY, (doc) => doc.put({ Item: { id: '0', n: n++ } }));
  assert.ok(visits > 4 && visits < 10, `${visits} visits`);
  assert.deepEqual([store.has('first secret'), notices(store)], [false, []]);
});

test('what is deleted during a cleanup is erased by the next one', async () => {
  const store = await afterOneStep();
  await store.use(21, (doc) => doc.delete({ Key: { id: 'second' } }));
  assert.equal(await busyVisits(store, 22), 3);
  assert.equal(await busyVisits(store, 41), 4);
  assert.equal(store.has('second secret'), false);
});

test('close() erases a table that was dropped during a continued cleanup', async () => {
  const store = await afterOneStep();
  await store.use(22, (_, db) => db.deleteTable({ TableName }));
  assert.equal(store.has('second secret'), false);
});

test('close() also completes the cleanup that is due after one that began days ago', async () => {
  const store = await afterOneStep();
  await store.use(3 * DAY, async () => {});
  assert.deepEqual([notices(store), await store.visit(100 * DAY)], [[], false]);
});

test('the progress is encrypted, and a continued step postpones the next', async () => {
  const store = await afterOneStep({ encryptionKey: new Uint8Array(32) });
  assert.equal(store.has('beganMs'), false);
  assert.deepEqual([await store.visit(22), await store.visit(22), await busyVisits(store, 23)], [true, false, 2]);
});

test('a cleanup starts over if its progress is damaged', async () => {
  const store = await afterOneStep();
  store.values.set(notices(store)[0], new Uint8Array(1));
  assert.equal(await busyVisits(store, 22), 4);
});

test('compact() ends an unfinished cleanup', async () => {
  const store = await afterOneStep();
  await store.use(21, (_, db) => db.compact());
  assert.deepEqual([notices(store), await store.visit(100 * DAY)], [[], false]);
});

test('the stored fixture continues its cleanup', async () => {
  const store = new VisitedStore();
  for (const { key, value } of JSON.parse(readFileSync(SHARED_CLEANUP)))
    store.values.set(key, new Uint8Array(Buffer.from(value, 'base64')));
  assert.deepEqual([store.has('first secret'), await busyVisits(store, 22), store.has('first secret')], [true, 3, false]);
});
