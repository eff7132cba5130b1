// An `eventID` names one record of one database, and stays the same wherever that record is read.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { Snowglobe as Core } from 'snowglobe/core';
import { EVENT_IDS, eventIds, OPTIONS, streaming, write } from '../../released/event-ids.mjs';
import { Store } from '../shared/store.mjs';
import { LAYOUTS, range, withDatabase } from '../support/layouts.mjs';

const template = streaming('Orders');

/** Every such database creates its stream, and writes, in the same millisecond. */
const firstId = (options) =>
  withDatabase({ ...OPTIONS, template, ...options }, async (db) => {
    await write(db, 'Orders', 1);
    return (await eventIds(db, 'Orders'))[0];
  });

test('databases that do the same at the same time have different IDs', async () => {
  const ids = await Promise.all(range(30).map((n) => firstId({ storage: n % 2 ? 'memory' : new MemoryStorage() })));
  assert.equal(new Set(ids).size, 30);
});

test('a seed determines the IDs', async () => {
  const [first, again, other] = await Promise.all([1, 1, 2].map((seed) => firstId({ storage: 'memory', seed })));
  assert.deepEqual([again === first, other === first], [true, false]);
});

for (const [layout, adapterOf] of Object.entries(LAYOUTS)) {
  test(`${layout}: a record keeps its ID in a crash, a checkpoint, a fork and a snapshot, and after its table`, async () => {
    const store = new Store();
    await using db = await Snowglobe.open({ storage: adapterOf(store), template });
    await write(db, 'Orders', 1);
    const expected = await eventIds(db, 'Orders');
    const afterCrash = () => Snowglobe.open({ storage: adapterOf(new Store(new Map(store.values))) });
    for (const copyOf of [
      afterCrash,
      () => db.compact().then(afterCrash),
      () => db.fork(),
      () => Core.restore(db.snapshotStream(), { storage: 'memory' }),
      () => db.deleteTable({ TableName: 'Orders' }).then(afterCrash),
    ]) {
      await using copy = await copyOf();
      assert.deepEqual(await eventIds(copy, 'Orders'), expected);
    }
  });
}

test('the fixture keeps the IDs of its streams, including that of 0.8.0', async () => {
  const { ids, snapshot, values } = JSON.parse(readFileSync(EVENT_IDS, 'utf8'));
  const bytesOf = (text) => Uint8Array.fromBase64(text);
  const storage = LAYOUTS.locked(new Store(new Map(Object.entries(values).map(([key, value]) => [key, bytesOf(value)]))));
  for (const open of [
    () => Snowglobe.open({ ...OPTIONS, storage }),
    () => withDatabase({ ...OPTIONS, storage }, (db) => db.compact()).then(() => Snowglobe.open({ ...OPTIONS, storage })),
    () => Snowglobe.restore(bytesOf(snapshot), { ...OPTIONS, storage: 'memory' }),
  ]) {
    await using db = await open();
    for (const table of ['Old', 'Catalog', 'Journal']) assert.deepEqual(await eventIds(db, table), ids[table], table);
  }
});
