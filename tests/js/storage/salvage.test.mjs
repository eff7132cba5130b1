// `Snowglobe.salvage()` in each stored layout.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { isFullScale } from '../../support/scale.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { Store } from '../shared/store.mjs';
import {
  ADD_INDEX,
  corrupt,
  fill,
  ids,
  keysIn,
  LAYOUTS,
  put,
  range,
  TableName,
  textOf,
  VARIANTS,
  withDatabase,
} from '../support/layouts.mjs';

for (const [title, adapterOf, keys] of VARIANTS.filter(
  ([name]) => isFullScale || !['fenced, encrypted', 'shared'].includes(name),
)) {
  test(`${title}: a damaged block costs only its items, and the copy is an ordinary database`, async () => {
    const store = new Store();
    const options = { storage: adapterOf(store), version: 3, ...keys };
    const copy = { ...options, name: 'copy', version: undefined };
    // Its tombstone voids the epochs of the original.
    await fill(copy, 0, 1);
    await Snowglobe.delete(copy);
    await fill(options, 150, 2);
    await withDatabase(options, (db) => db.updateTable(ADD_INDEX));
    corrupt(
      store,
      keysIn(store, 'segment').find((key) => key.endsWith('.1')),
    );
    const original = () => [...store.values].filter(([key]) => key.startsWith('snowglobe/'));
    const before = original();

    const { losses, damagedJournal } = await Snowglobe.salvage(options, { name: 'copy' });
    const [{ kind, missing }] = losses;
    assert.deepEqual([losses.length, kind, damagedJournal, original()], [1, 'items', undefined, before]);
    assert.ok(missing > 0 && missing <= (keys.encryptionKey ? 80 : 10), `${missing}`);
    await withDatabase(copy, (db) => put(db, -1));
    await withDatabase(copy, async (db) => {
      const found = await ids(db);
      assert.deepEqual(
        [found.length, await ids(db, 'byId'), await db.version(), await db.verify()],
        [153 - missing, found, 3, []],
      );
    });
    // The last item was in the journal, so the copy has it.
    assert.equal(
      [...store.values].some(
        ([key, value]) => key.startsWith('copy/') && Buffer.from(value).includes(textOf(151).slice(16, 32)),
      ),
      !keys.encryptionKey,
    );
    await assert.rejects(Snowglobe.salvage(options, { name: 'copy' }), /already exists/);
  });

  test(`${title}: the commit batches before a damaged one are kept`, async () => {
    for (const compacted of [0, 3]) {
      const store = new Store();
      const options = { storage: adapterOf(store), ...keys };
      await fill(options, compacted, 9);
      const values = [...keysIn(store, 'journal'), ...keysIn(store, 'slot')];
      const key = values.at(-5) ?? values[0];
      // Later slots have copies of earlier ones.
      for (const damaged of key.includes('/slot/') ? values.slice(-5) : [key]) corrupt(store, damaged);
      await assert.rejects(Snowglobe.open(options), { reason: 'damaged' });
      const storage = new MemoryStorage();
      assert.deepEqual(await Snowglobe.salvage(options, { storage }), { losses: [], skipped: [], damagedJournal: key });
      assert.deepEqual(await withDatabase({ storage, ...keys }, ids), range(compacted + 4));
    }
  });
}

test('a salvage that cannot succeed leaves the target empty', async () => {
  const [store, target] = [new Store(), new Store()];
  const options = { storage: LAYOUTS.fenced(store) };
  const salvage = (members) => Snowglobe.salvage(options, { storage: Object.assign(LAYOUTS.fenced(target), members) });
  await assert.rejects(salvage(), /has no database/);
  await fill(options, 20, 1);
  await assert.rejects(Snowglobe.salvage(options, { storage: 'memory' }), TypeError);
  await assert.rejects(Snowglobe.salvage(options, {}), /already exists/);
  await assert.rejects(salvage({ maxValueBytes: 1_000 }), /too large for the target/);
  await assert.rejects(salvage({ before: (method) => method === 'put' && fill(options, 20, 1) }), { reason: 'taken' });
  corrupt(store, keysIn(store, 'manifest')[0]);
  await assert.rejects(salvage(), { reason: 'damaged' });
  assert.equal(target.values.size, 0);
});

test('a table whose restore needs damaged PITR history is reported as lost, and the others are copied', async (t) => {
  const [store, items, now] = [new Store(), range(5_000), Date.now];
  let aheadMs = 0;
  t.mock.method(Date, 'now', () => now() + aheadMs);
  const options = { storage: LAYOUTS.locked(store), cacheBytes: 0 };
  const putAll = (db, text) => Promise.all(items.map((id) => put(db, id, { text: `${text}${id}` })));
  const RestoreDateTime = await withDatabase({ ...options, template: ID_TABLE, compression: false }, async (db) => {
    await db.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } });
    await putAll(db, 'replaced');
    const time = new Date(Date.now() + 5_000);
    aheadMs += 10_000;
    await putAll(db, 'current');
    aheadMs += 400_000;
    await db.compact();
    return time;
  });
  corrupt(
    store,
    keysIn(store, 'segment').find((key) => Buffer.from(store.values.get(key)).includes('replaced')),
  );
  await withDatabase(options, (db) =>
    db.restoreTableToPointInTime({ SourceTableName: TableName, TargetTableName: 'Restored', RestoreDateTime }),
  );

  const copy = { storage: new MemoryStorage() };
  const { losses } = await Snowglobe.salvage(options, copy);
  const lostItems = losses.filter(({ kind }) => kind === 'items').map(({ table, missing }) => [table, missing]);
  assert.deepEqual(lostItems, [['Restored', items.length]]);
  await withDatabase(copy, async (db) => {
    await db.deleteTable({ TableName: 'Restored' });
    assert.deepEqual([await ids(db), await db.verify()], [items, []]);
  });
});
