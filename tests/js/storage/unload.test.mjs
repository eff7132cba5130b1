// What a page passes to its storage before it unloads. Afterwards, no storage call returns and no timer fires.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Snowglobe } from 'snowglobe';
import { incompressibleString } from '../../support/incompressible.mjs';
import { pretendPage } from '../../support/pretend-page.mjs';
import { AppendingStorage, ID_TABLE, until } from '../../support/storage.mjs';

const { TableName } = ID_TABLE;
const range = (length) => Array.from({ length }, (_, id) => id);

/** While `isHolding`, a write takes effect at once, or never if `fails` says so, and returns when it is released. */
class HoldingStorage extends AppendingStorage {
  isHolding = false;
  held = [];
  fails = () => false;

  async #write(keys, apply) {
    if (!this.isHolding) return apply();
    const hasFailed = this.fails(this.held.length);
    if (!hasFailed) await apply();
    await new Promise((release) => this.held.push({ keys, release }));
    if (hasFailed) throw new Error('disk full');
  }

  put = (key, value) => this.#write([key], () => super.put(key, value));
  append = (key, bytes) => this.#write([key], () => super.append(key, bytes));
  batch = (operations) =>
    this.#write(
      operations.map(({ key }) => key),
      () => super.batch(operations),
    );

  release() {
    this.isHolding = false;
    for (const { release } of this.held.splice(0)) release();
  }
}

async function openPage(t, durability = 'relaxed') {
  const dispatch = pretendPage(t);
  const storage = new HoldingStorage();
  const db = await Snowglobe.open({ storage, durability });
  await db.createTable(ID_TABLE);
  await db.flush();
  const put = (id, bytes = 1) => db.documentClient().put({ TableName, Item: { id, filler: incompressibleString(bytes) } });
  return { dispatch, storage, db, put };
}

async function storedIds(storage) {
  const db = await Snowglobe.open({ storage: storage.recover() });
  const ids = [];
  for (let page; page === undefined || page.LastEvaluatedKey; ids.push(...page.Items.map(({ id }) => id))) {
    page = await db.documentClient().scan({ TableName, ExclusiveStartKey: page?.LastEvaluatedKey });
  }
  await db.close();
  return ids.sort((a, b) => a - b);
}

test("relaxed writes in the application's own pagehide handler share one last batch", async (t) => {
  const { dispatch, storage, db, put } = await openPage(t);
  await put(0);
  storage.isHolding = true;
  dispatch('pagehide');
  await put(1);
  // Longer than the storage may otherwise fall behind.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_050);
  for (const id of range(500).slice(2)) await put(id);
  await setImmediate();
  assert.equal(storage.held.length, 2);
  assert.deepEqual(await storedIds(storage), range(500));
  storage.release();
  await db.close();
});

test('a strict write in a pagehide handler does not wait for the batch in flight', async (t) => {
  const { dispatch, storage, db, put } = await openPage(t, 'strict');
  storage.isHolding = true;
  const writes = [put(0)];
  await until(() => storage.held.length === 1);
  dispatch('pagehide');
  writes.push(put(1));
  await setImmediate();
  assert.deepEqual(await storedIds(storage), [0, 1]);
  storage.release();
  await Promise.all(writes);
  await db.close();
});

for (const failing of [0, 1]) {
  test(`a failure of batch ${failing} at pagehide leaves no gap, and a restored page stores everything`, async (t) => {
    const { dispatch, storage, db, put } = await openPage(t);
    t.mock.method(console, 'error', () => {});
    storage.fails = (count) => count === failing;
    await put(0);
    storage.isHolding = true;
    dispatch('pagehide');
    await put(1);
    await setImmediate();
    assert.deepEqual(await storedIds(storage), failing === 0 ? [0, 1] : [0]);
    dispatch('pageshow');
    await put(2);
    storage.release();
    await db.flush();
    assert.deepEqual(await storedIds(storage), [0, 1, 2]);
    await db.close();
  });
}

for (const event of ['beforeunload', 'visibilitychange']) {
  test(`the flush at ${event} does not wait for the end of a checkpoint`, async (t) => {
    const { dispatch, storage, db, put } = await openPage(t);
    // It grows the reserve, so that the writes below overrun the write buffer in one batch.
    const Put = (id) => ({
      TableName,
      Item: { id, filler: incompressibleString(205_000) },
      ConditionExpression: 'attribute_exists(id)',
    });
    await assert.rejects(db.documentClient().transactWrite({ TransactItems: range(20).map((id) => ({ Put: Put(id) })) }));
    /** Releases writes until one has a key of these kinds, and returns that key. */
    const advanceTo = async (kinds) => {
      for (;;) {
        await until(() => storage.held.length > 0);
        const key = storage.held.flatMap(({ keys }) => keys).find((key) => kinds.test(key));
        if (key !== undefined) return key;
        storage.held.shift().release();
      }
    };
    storage.isHolding = true;
    const writes = range(20).map((id) => put(id, 100_000));
    await advanceTo(/segment/);
    writes.push(put(20));
    dispatch(event);
    assert.match(await advanceTo(/journal|manifest/), /journal/);
    assert.deepEqual(await storedIds(storage), range(21));
    storage.release();
    await Promise.all(writes);
    await db.close();
  });
}
