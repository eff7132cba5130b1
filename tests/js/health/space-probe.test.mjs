// `status()` probes the space for a write that was rejected, and for an owner that has not written yet.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incompressibleBytes } from '../../support/incompressible.mjs';

// The package binds this function when it is loaded.
let skippedMs = 0;
const now = performance.now.bind(performance);
performance.now = () => now() + skippedMs;
const { isFull, MB, openOn, QuotaStorage, range } = await import('../support/quota-storage.mjs');

const Drafts = range(10).map((id) => ({ PutRequest: { Item: { id, data: incompressibleBytes(390_000, id) } } }));

/** The number of small writes that pass after a large one was rejected. */
async function capacity(t, afterPut) {
  let count = 0;
  // After a rejection, the reserve does not grow for a second.
  const clock = () => Date.UTC(2030, 0) + count * 2_000;
  const { db, create, put } = await openOn(t, new QuotaStorage(3 * MB), { clock });
  await create('Drafts');
  await assert.rejects(db.documentClient().batchWrite({ RequestItems: { Drafts } }), isFull);
  await assert.rejects(async () => {
    for (; ; count += 1) await put('Drafts', count, 20_000).then(() => afterPut?.(db));
  }, isFull);
  return count;
}

test('the probe reports a rejected large write, and does not stop the small ones', async (t) => {
  const probed = await capacity(t, async (db) => assert.equal((await db.status()).problems[0].code, 'storageFull'));
  const undisturbed = await capacity(t);
  // The reserve grows in other steps, which can decide the last write.
  assert.ok(undisturbed > 10 && probed >= undisturbed - 1, `${probed} of ${undisturbed}`);
});

const codes = async (db) => (await db.status()).problems.map(({ code }) => code);

class SharedStorage extends QuotaStorage {
  isExclusive = false;

  async create(key, value) {
    return !this.entries.has(key) && this.put(key, value).then(() => true);
  }
}

for (const [name, Storage] of Object.entries({ 'one owner': QuotaStorage, 'a shared store': SharedStorage })) {
  test(`${name}: a rejected large write stays a warning until there is space for it`, async (t) => {
    const storage = new Storage(3 * MB);
    const { db, create, put } = await openOn(t, storage, { clock: () => Date.UTC(2030, 0) + skippedMs });
    await create('Drafts');
    await assert.rejects(db.documentClient().batchWrite({ RequestItems: { Drafts } }), isFull);
    skippedMs += 10_000;
    await put('Drafts', 0, 100);
    assert.deepEqual(await codes(db), ['storageFull']);
    skippedMs += 3_600_000;
    assert.deepEqual(await codes(db), ['spaceLow']);
    storage.quota = 100 * MB;
    assert.deepEqual(await codes(db), []);
  });
}

/** What a crash leaves of a database that has filled its storage. */
async function filledStorage(t, isExclusive = true) {
  const storage = new QuotaStorage(4 * MB, isExclusive);
  const { create, fill } = await openOn(t, storage);
  await create('Drafts');
  await fill('Drafts');
  return storage.copy();
}

for (const isExclusive of [true, false]) {
  test(`a full storage is reported before the first write, and stays as it was, ${isExclusive ? 'with' : 'without'} a lock`, async (t) => {
    const storage = await filledStorage(t, isExclusive);
    const { db } = await openOn(t, storage);
    const entries = new Map(storage.entries);
    assert.deepEqual(await codes(db), ['spaceLow']);
    storage.quota = 100 * MB;
    assert.deepEqual(await codes(db), []);
    assert.deepEqual(storage.entries, entries);
    storage.onChange = t.mock.fn();
    assert.deepEqual([await codes(db), storage.onChange.mock.callCount()], [[], 0]);
  });
}

test('without a lock, a healthy database gets no trial', async (t) => {
  const storage = new QuotaStorage(100 * MB, false);
  const { db: owner, create, put } = await openOn(t, storage);
  await create('Drafts');
  for (const id of range(20)) await put('Drafts', id, 300_000);
  await owner.close();
  storage.onChange = t.mock.fn();
  const { db } = await openOn(t, storage);
  assert.deepEqual([await codes(db), storage.onChange.mock.callCount()], [[], 0]);
});

test('without a lock, a trial that times out or is denied takes no ownership', async (t) => {
  let resume;
  const resumed = new Promise((resolve) => (resume = resolve));
  for (const delay of [() => resumed, () => Promise.reject(new Error('access denied'))]) {
    const [storage, keys] = [await filledStorage(t, false), []];
    const { batch } = storage;
    storage.batch = (operations) => {
      keys.push(operations[0].key);
      return delay().then(() => batch.call(storage, operations));
    };
    const { db } = await openOn(t, storage, { readTimeoutMs: 50 });
    assert.deepEqual(await codes(db), []);
    resume();
    for (const _turn of range(10)) await new Promise(setImmediate);
    assert.ok(keys.length > 0 && keys.every((key) => key.includes('/reserve/4')), `${keys}`);
  }
});

test('the trial takes two round trips, however small the values are', async (t) => {
  const storage = Object.assign(new QuotaStorage(100 * MB), { maxValueBytes: 4_096 });
  const { db } = await openOn(t, storage);
  const [{ put }, held] = [storage, []];
  storage.put = (...args) => new Promise((resolve) => held.push(resolve)).then(() => put.apply(storage, args));
  const status = codes(db);
  while (held.length === 0) await new Promise(setImmediate);
  storage.put = put;
  for (const resolve of held) resolve();
  assert.deepEqual([await status, held.length], [[], 32]);
});

test('a new owner reports a storage whose writes fail', async (t) => {
  const storage = await filledStorage(t);
  const { db } = await openOn(t, storage);
  storage.onChange = () => assert.fail('the disk is gone');
  assert.deepEqual(await codes(db), ['storageFailing']);
});

test('a failed trial is only a warning once a commit has succeeded', async (t) => {
  const storage = new QuotaStorage();
  const { db, create } = await openOn(t, storage);
  storage.onChange = ([{ key }]) => assert.doesNotMatch(key, /\/reserve\//);
  assert.deepEqual(await codes(db), ['storageFailing']);
  await create('Drafts');
  assert.deepEqual(await codes(db), ['spaceLow']);
  storage.onChange = () => {};
  assert.deepEqual(await codes(db), []);
});

for (const [name, Storage] of Object.entries({ 'one owner': QuotaStorage, 'a shared store': SharedStorage })) {
  test(`${name}: the end of an outage is not reported as a recovery while the storage is full`, async (t) => {
    const storage = new Storage(2 * MB);
    const { db, client, create, put, events } = await openOn(t, storage);
    await create('Drafts');
    await assert.rejects(async () => {
      for (let id = 0; ; id += 1) await put('Drafts', id);
    }, isFull);
    assert.equal(events.at(-1), 'failing full');
    storage.onChange = () => assert.fail('the disk is gone');
    await assert.rejects(client.delete({ TableName: 'Drafts', Key: { id: 0 } }));
    assert.equal(events.at(-1), 'failing failed');
    storage.onChange = () => {};
    assert.deepEqual(await codes(db), ['storageFull']);
    assert.equal(events.at(-1), 'failing full');
  });
}

test('status() writes nothing in a read-only database, which needs no space', async (t) => {
  const storage = await filledStorage(t);
  storage.onChange = t.mock.fn();
  const { db } = await openOn(t, storage, { readOnly: true });
  assert.deepEqual([await codes(db), storage.onChange.mock.callCount()], [[], 0]);
});
