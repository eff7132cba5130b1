// A storage holds a small multiple of the data, however writes, openings and crashes are timed.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incompressibleString } from '../../support/incompressible.mjs';
import { scaled } from '../../support/scale.mjs';
import { CrashingStorage, ID_TABLE } from '../../support/storage.mjs';

// The peak depends on when checkpoints start, so time stands still for the package, which captures these functions when it is loaded.
const { setTimeout: realTimeout } = globalThis;
globalThis.setTimeout = (work, ms) => (ms > 0 ? {} : setImmediate(work));
performance.now = () => 0;
const { Snowglobe } = await import('snowglobe');
globalThis.setTimeout = realTimeout;
delete performance.now;

const { TableName } = ID_TABLE;
const MB = 2 ** 20;

/** Takes a turn of the event loop for each change, as real storages do, and records its peak size. */
class MeasuredStorage extends CrashingStorage {
  peak = 0;

  /** Without the reserve, which has tests of its own. */
  get bytes() {
    let sum = 0;
    this.entries.forEach((value, key) => {
      if (!key.includes('/reserve/')) sum += value.length;
    });
    return sum;
  }

  async put(key, value) {
    await new Promise(setImmediate);
    await super.put(key, value);
    this.peak = Math.max(this.peak, this.bytes);
  }

  async batch(operations) {
    await new Promise(setImmediate);
    await super.batch(operations);
  }
}

const put = (db, id, version, bytes) =>
  db.documentClient().put({ TableName, Item: { id, version, text: incompressibleString(bytes) } });
const versionOf = async (db, id) => (await db.documentClient().get({ TableName, Key: { id } })).Item.version;
const keysOf = (storage, kind) => storage.list(`snowglobe/${kind}/`);

// Merges run in proportion to each flush, and the previous checkpoint is retained. Large groups therefore need more room.
for (const [together, factor, items] of [
  [3, 2.5, 600],
  [scaled(50, 100), 3.5, scaled(300, 600)],
]) {
  test(`steady overwrites, ${together} at a time, keep the storage within ${factor} times the data`, async () => {
    const [itemBytes, passes] = [32_000, scaled(Math.ceil(factor), 5)];
    const storage = new MeasuredStorage();
    const db = await Snowglobe.open({ storage });
    await db.createTable(ID_TABLE);
    for (let pass = 1; pass <= passes; pass += 1) {
      for (let first = 0; first < items; first += together) {
        await Promise.all(Array.from({ length: together }, (_, at) => put(db, first + at, pass, itemBytes)));
      }
    }
    assert.ok(storage.peak < factor * items * itemBytes, `${storage.peak / MB} MB`);
    const again = await Snowglobe.open({ storage: storage.recover() });
    for (let id = 0; id < items; id += 1) assert.equal(await versionOf(again, id), passes);
    await Promise.all([db.close(), again.close()]);
  });
}

/** A storage with 4 MB of items. */
async function filled() {
  const storage = new MeasuredStorage();
  const db = await Snowglobe.open({ storage });
  await db.createTable(ID_TABLE);
  for (let id = 0; id < 100; id += 1) await put(db, id, 0, 41_800);
  await db.close();
  return storage;
}

test('close() completes a checkpoint, so short openings leave no segments behind', async () => {
  const storage = await filled();
  for (let opening = 1; opening <= 30; opening += 1) {
    const db = await Snowglobe.open({ storage });
    await put(db, 0, opening, 80_000);
    await db.close();
  }
  assert.ok((await keysOf(storage, 'manifest')).length <= 3, 'two roots and a close marker');
  assert.ok(storage.peak < 11 * MB, `${storage.peak / MB} MB`);
});

for (const changes of scaled([2], [1, 2, 4, 9])) {
  test(`owners that crash ${changes} changes after their first write leave a bounded storage`, async (t) => {
    t.mock.method(console, 'error', () => {});
    let storage = await filled();
    for (let opening = 1; opening <= 60; opening += 1) {
      const db = await Snowglobe.open({ storage });
      assert.equal(await versionOf(db, 0), opening - 1);
      await put(db, 0, opening, 390_000);
      storage.failAt = storage.changes + changes;
      await db.close();
      assert.ok(storage.peak < 26 * MB, `${storage.peak / MB} MB at opening ${opening}`);
      storage = storage.recover();
    }
  });
}

test('checkpoints that fail at their root do not pile up segments', async () => {
  const storage = await filled();
  const { put: store } = storage;
  storage.put = async (key, value) => {
    if (key.includes('/manifest/')) throw new Error('no roots');
    return store.call(storage, key, value);
  };
  const db = await Snowglobe.open({ storage });
  let [failures, latest] = [0, undefined];
  db.on('storage', ({ state }) => {
    latest = state;
    if (state === 'growing') failures += 1;
  });
  for (let version = 1; failures < 4; version += 1) await put(db, 0, version, 390_000);
  const segments = [...storage.entries].filter(([key]) => key.includes('/segment/'));
  const bytes = segments.reduce((sum, [, value]) => sum + value.length, 0);
  assert.ok(bytes < 12 * MB, `${bytes / MB} MB`);
  storage.put = store;
  const roots = await keysOf(storage, 'manifest');
  for (let version = 0; version < 4; version += 1) await put(db, 0, version, 390_000);
  await db.close();
  assert.ok((await keysOf(storage, 'manifest')).at(-1) > roots.at(-1), 'checkpoints resume');
  assert.equal(latest, 'saved');
});
