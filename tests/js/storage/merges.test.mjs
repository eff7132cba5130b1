// Merges run beside commits and checkpoints. Their reads may fail or hang without stopping either.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { incompressibleString } from '../../support/incompressible.mjs';
import { AppendingStorage, CrashingStorage, ID_TABLE, isRoot, until } from '../../support/storage.mjs';

const { TableName } = ID_TABLE;

class SharedStorage extends CrashingStorage {
  async create(key, value) {
    if (this.entries.has(key)) return false;
    await this.put(key, value);
    return true;
  }
}

/** Each `flush()` inserts enough for a checkpoint, and waits for the new run. Inserts read only heads, so `fault` meets only merges and probes. */
async function opened(storage, first = 0) {
  const db = await Snowglobe.open({ storage, cacheBytes: 100_000, readTimeoutMs: Number.POSITIVE_INFINITY });
  db.on('storage', () => {});
  const state = { db, count: first, fault: undefined, faults: 0 };
  const { get } = Object.getPrototypeOf(storage);
  storage.get = (key) => {
    if (state.fault === undefined || !/\/segment\/(.*\.\d+|[0-]+)$/.test(key)) return get.call(storage, key);
    state.faults += 1;
    return state.fault(key);
  };
  const roots = () => [...storage.entries.keys()].filter((key) => /\/(manifest|head)\//.test(key)).sort();
  state.put = () => db.documentClient().put({ TableName, Item: { id: state.count++, text: incompressibleString(270_000) } });
  state.flush = async () => {
    await new Promise(setImmediate);
    const before = roots();
    await Promise.all([state.put(), state.put()]);
    await until(() => roots().some((key) => !before.includes(key)));
  };
  if (first === 0) await db.createTable(ID_TABLE);
  return state;
}

async function assertStored(storage, count) {
  delete storage.get;
  const db = await Snowglobe.open({ storage });
  assert.deepEqual([(await db.describeTable({ TableName })).Table.ItemCount, await db.verify()], [count, []]);
  await db.close();
}

for (const Storage of [AppendingStorage, CrashingStorage, SharedStorage]) {
  test(`a merge whose read never settles blocks no commit, checkpoint or close(): ${Storage.name}`, async () => {
    const storage = new Storage();
    const state = await opened(storage);
    state.fault = () => new Promise(() => {});
    for (let run = 0; run < 5; run += 1) await state.flush();
    assert.deepEqual([state.faults > 0, (await state.db.storageStats()).runs], [true, 5]);
    await state.db.close();
    await assertStored(storage, state.count);
  });

  test(`processes that each take one checkpoint and never close still merge: ${Storage.name}`, async () => {
    let storage = new Storage();
    for (let opening = 0; opening < 5; opening += 1) {
      const { db, flush } = await opened(storage, 2 * opening);
      assert.equal((await db.storageStats()).runs, opening < 4 ? opening : 1);
      await flush();
      storage = storage.recover();
      await db.close();
    }
    await assertStored(storage, 10);
  });
}

test('a merge whose reads fail backs off, is reported, and recovers', async () => {
  const storage = new AppendingStorage();
  const state = await opened(storage);
  const jobs = async () => (await state.db.storageStats()).jobs;
  state.fault = () => Promise.reject(new Error('I/O error'));
  const failures = [];
  for (let run = 0; run < 7; run += 1) failures.push((await state.flush().then(jobs))?.[0].failures ?? 0);
  assert.deepEqual(failures, [0, 0, 0, 1, 2, 2, 3]);
  for (let attempt = 0; attempt < 2; attempt += 1) await assert.rejects(state.db.compact(), { reason: 'failed' });
  const [{ total, ...job }] = await jobs();
  assert.deepEqual(job, { kind: 'merge', state: 'failed', table: TableName, done: 0, failures: 5 });
  assert.ok(total > 8 * 270_000);
  state.fault = undefined;
  await state.db.compact();
  assert.deepEqual([await jobs(), (await state.db.storageStats()).runs], [undefined, 1]);
  await state.db.close();
  await assertStored(storage, state.count);
});

test('compact() does not fail for a read that a merge began before it', async () => {
  const storage = new AppendingStorage();
  const state = await opened(storage);
  // Each failed read is followed by a probe. The first one fails too, and the next keeps the round from ending.
  let [probes, resume] = [0, undefined];
  const resumed = new Promise((resolve) => (resume = resolve));
  state.fault = (key) => (/\/[0-]+$/.test(key) && ++probes > 1 ? resumed : Promise.reject(new Error('I/O error')));
  for (let run = 0; run < 4; run += 1) await state.flush();
  await until(() => probes > 1);
  state.fault = undefined;
  const compacted = state.db.compact();
  for (let turn = 0; turn < 10; turn += 1) await new Promise(setImmediate);
  resume();
  await compacted;
  assert.equal((await state.db.storageStats()).runs, 1);
  await state.db.close();
});

test('a merge whose write fails emits an event', async () => {
  const storage = new AppendingStorage();
  const state = await opened(storage);
  const [events, error] = [[], new Error('I/O error')];
  state.db.on('storage', (event) => events.push(event));
  // Only the output of a merge has so many parts.
  const { batch } = storage;
  storage.batch = (operations) =>
    operations.some(({ key, value }) => value && key.endsWith('.12')) ? Promise.reject(error) : batch.call(storage, operations);
  for (let run = 0; run < 4; run += 1) await state.flush();
  await state.db.close();
  assert.deepEqual(events, [{ state: 'growing', reason: 'failed', error }, { state: 'saved' }]);
  await assertStored(storage, state.count);
});

test('only the first checkpoints of an owner list the storage', async (t) => {
  const storage = new AppendingStorage();
  const { db, flush } = await opened(storage);
  for (let run = 0; run < 2; run += 1) await flush();
  const list = t.mock.method(storage, 'list');
  for (let run = 0; run < 3; run += 1) await flush();
  await db.close();
  assert.equal(list.mock.callCount(), 1, 'the check before the close marker');
  assert.deepEqual([(await storage.list('')).filter(isRoot).length, (await storage.list('snowglobe/journal/')).length], [2, 1]);
});

test('the first checkpoint retains the journal of earlier owners, in case its root is damaged', async () => {
  const storage = new AppendingStorage();
  const first = await opened(storage);
  await first.put();
  await first.db.close();
  const second = await opened(storage, first.count);
  await second.flush();
  await second.db.close();
  const roots = [...storage.entries].filter(([key]) => isRoot(key));
  assert.equal(roots.length, 1);
  roots[0][1][roots[0][1].length - 1] ^= 1;
  const { db } = await opened(storage, second.count);
  assert.equal((await db.describeTable({ TableName })).Table.ItemCount, second.count);
  await db.close();
});
