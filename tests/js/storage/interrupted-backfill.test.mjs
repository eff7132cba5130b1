// A process that finds an incomplete backfill, and gets no write.

import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { ID_TABLE, until } from '../../support/storage.mjs';
import { Store } from '../shared/store.mjs';
import { ADD_INDEX, fill, keysIn, LAYOUTS, put, TableName, withDatabase } from '../support/layouts.mjs';

/** Their index is larger than what a backfill keeps in memory. */
const ITEMS = 9_000;
const { Create: index } = ADD_INDEX.GlobalSecondaryIndexUpdates[0];
const indexOf = async (db) => (await db.describeTable({ TableName })).Table.GlobalSecondaryIndexes[0];

let interrupted;
before(async () => {
  const store = new Store();
  await fill({ storage: LAYOUTS.fenced(store) }, ITEMS, 0);
  await withDatabase({ storage: LAYOUTS.fenced(store) }, async (db) => {
    await db.updateTable(ADD_INDEX);
    interrupted = new Map(store.values);
  });
});

test('without a lock, an opening completes the backfill that its template waits for', async () => {
  const storage = LAYOUTS.fenced(new Store(new Map(interrupted)));
  await withDatabase({ storage, template: { ...ID_TABLE, GlobalSecondaryIndexes: [index] } }, async (db) => {
    assert.equal((await indexOf(db)).IndexStatus, 'ACTIVE');
  });
});

test('without a lock, a reader claims no epoch for a backfill, which continues with the first write', async () => {
  const store = new Store(new Map(interrupted));
  const claims = keysIn(store, 'term');
  await withDatabase({ storage: LAYOUTS.fenced(store) }, async (db) => {
    // Background work starts with the first request.
    await indexOf(db);
    await until(async () => (await db.storageStats()).jobs[0].done > ITEMS / 3);
    assert.deepEqual([(await indexOf(db)).IndexStatus, keysIn(store, 'term')], ['CREATING', claims]);
    await put(db, ITEMS);
    await until(async () => (await indexOf(db)).IndexStatus === 'ACTIVE');
    assert.equal((await indexOf(db)).ItemCount, ITEMS + 1);
  });
});

test('a salvage into a storage without a lock completes the backfill', async () => {
  const copy = new Store();
  const source = { storage: LAYOUTS.fenced(new Store(new Map(interrupted))) };
  assert.deepEqual((await Snowglobe.salvage(source, { storage: LAYOUTS.fenced(copy) })).losses, []);
  await withDatabase({ storage: LAYOUTS.fenced(copy) }, async (db) => {
    const { IndexStatus, ItemCount } = await indexOf(db);
    assert.deepEqual([IndexStatus, ItemCount], ['ACTIVE', ITEMS]);
  });
});
