// The adapter for Durable Objects against a store that behaves as theirs: keys are listed with their values, which an object has no room
// for all at once.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DurableObjectStorage, Snowglobe } from 'snowglobe';
import { incompressibleString } from '../../support/incompressible.mjs';
import { movieTable } from '../../support/movies.mjs';
import { scaled } from '../../support/scale.mjs';

/** A store in memory that notes the sizes of its lists, and the rows that are written: the host charges for each. */
function objectStorage() {
  const kept = new Map();
  const listed = [];
  const storage = {
    kept,
    listed,
    rows: 0,
    get: async (key) => kept.get(key),
    async put(key, value) {
      storage.rows += 1;
      kept.set(key, value);
    },
    async delete(key) {
      storage.rows += 1;
      return kept.delete(key);
    },
    transaction: (work) => work(storage),
    list: async ({ prefix, startAfter = '', limit = Number.POSITIVE_INFINITY }) => {
      const found = [...kept]
        .filter(([key]) => key.startsWith(prefix) && key > startAfter)
        .sort(([a], [b]) => (a < b ? -1 : 1));
      const page = found.slice(0, limit);
      listed.push(page.length);
      return new Map(page);
    },
  };
  return storage;
}

for (const count of [0, 1, 63, 64, 65, 128, 300]) {
  test(`lists ${count} keys a few at a time`, async () => {
    const objects = objectStorage();
    const storage = new DurableObjectStorage(objects);
    const keys = Array.from({ length: count }, (_, n) => `a/${String(n).padStart(4, '0')}`);
    for (const key of [...keys, 'b/0']) await storage.put(key, new Uint8Array([1]));
    assert.deepEqual(await storage.list('a/'), keys);
    assert.ok(Math.max(...objects.listed) <= 64, String(objects.listed));
  });
}

// An overwrite of a stored item journals both images, and a small table is merged whole, so large overwrites cost the most.
for (const [itemBytes, average] of [
  [300, 1.5],
  [2_000, 2.4],
]) {
  test(`an awaited put of ${itemBytes} bytes writes at most two rows, and with checkpoints ${average} on average`, async () => {
    const objects = objectStorage();
    const db = await Snowglobe.open({ storage: new DurableObjectStorage(objects) });
    await db.createTable(movieTable);
    const doc = db.documentClient();
    const puts = scaled(2_500, 4_000);
    const reserveMarker = () => objects.kept.get('snowglobe/reserve/00000000');
    const before = objects.rows;
    for (let n = 0; n < puts; n += 1) {
      const plot = incompressibleString(itemBytes);
      const [rows, reserve] = [objects.rows, reserveMarker()];
      await doc.put({ TableName: movieTable.TableName, Item: { year: n % 1_000, title: 'Rush', n, plot } });
      if (n < 240) await new Promise(setImmediate);
      const written = objects.rows - rows;
      // The first checkpoint comes after 512 KB. The average includes the growth of the reserve.
      if (n < 240 && reserve === reserveMarker()) assert.ok(written === 1 || written === 2, `put ${n} wrote ${written} rows`);
    }
    assert.ok([...objects.kept.keys()].some((key) => key.includes('/segment/')));
    await db.close();
    assert.ok(objects.rows - before < puts * average, String((objects.rows - before) / puts));
  });
}

test('flush() and close() wait until the disk has what was put', async () => {
  const objects = objectStorage();
  const steps = [];
  objects.sync = async () => {
    steps.push('sync');
    await new Promise((resolve) => setTimeout(resolve, 10));
    steps.push('synced');
  };
  const db = await Snowglobe.open({ storage: new DurableObjectStorage(objects) });
  await db.createTable(movieTable);
  steps.push('answered');
  await db.flush();
  steps.push('flushed');
  await db.close();
  steps.push('closed');
  assert.deepEqual(steps, ['answered', 'sync', 'synced', 'flushed', 'sync', 'synced', 'closed']);
});

test('a disk that fails is an error of flush()', async () => {
  const objects = objectStorage();
  const db = await Snowglobe.open({ storage: new DurableObjectStorage(objects) });
  objects.sync = () => Promise.reject(new Error('the disk is gone'));
  await assert.rejects(db.flush(), { name: 'StorageError', message: /the disk is gone/ });
  objects.sync = undefined;
  await db.close();
});
