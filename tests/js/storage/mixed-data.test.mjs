// The checks of flushes, merges and backfills on data that an earlier release has mixed with that of a backup.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { MIXED, MIXED_ATTRIBUTES, MIXED_INDEX, statesOf } from '../../released/mixed.mjs';
import { incompressibleString } from '../../support/incompressible.mjs';
import { until } from '../../support/storage.mjs';
import { Store } from '../shared/store.mjs';
import { clientOf, LAYOUTS, range, TableName, withDatabase } from '../support/layouts.mjs';

const { IndexName } = MIXED_INDEX;
const MISMATCH = [{ table: TableName, part: `index ${IndexName}`, message: 'the index does not match its table' }];

function mixedOptions() {
  const entries = JSON.parse(readFileSync(MIXED)).map(({ key, value }) => [key, Buffer.from(value, 'base64')]);
  const store = new Store(new Map(entries));
  return [{ storage: LAYOUTS.locked(store) }, store];
}

const problemsOf = async (db) => (await db.status()).problems.map(({ severity, code }) => `${severity} ${code}`);
const updateIndex = (db, update) =>
  db.updateTable({ TableName, AttributeDefinitions: MIXED_ATTRIBUTES, GlobalSecondaryIndexUpdates: [update] });
const deleteIndex = (db) => db.updateTable({ TableName, GlobalSecondaryIndexUpdates: [{ Delete: { IndexName } }] });

test('a merge warns of the mismatch that it finds, and keeps every item', async () => {
  const [options] = mixedOptions();
  const states = await withDatabase(options, async (db) => {
    assert.deepEqual([await problemsOf(db), await db.verify()], [[], MISMATCH]);
    const before = await statesOf(db);
    await db.compact();
    assert.deepEqual([await problemsOf(db), await statesOf(db)], [['warning dataDamaged'], before]);
    assert.match((await db.status()).problems[0].message, /table Things may have lost a write/);
    return before;
  });
  await withDatabase(options, async (db) => assert.deepEqual([await problemsOf(db), await statesOf(db)], [[], states]));
});

test('writes, flushes, merges and erasure continue', async () => {
  const [options, store] = mixedOptions();
  const expected = await withDatabase(options, statesOf);
  const secretOf = (round, id) => incompressibleString(40, 100 * round + id);
  for (const round of range(6)) {
    await withDatabase(options, async (db) => {
      assert.deepEqual(await statesOf(db), expected);
      for (const id of range(36).filter((id) => (id + round) % 3 > 0)) {
        if ((id + round) % 4 === 0) {
          await clientOf(db).delete({ TableName, Key: { id } });
          expected.delete(id);
        } else {
          const Item = { id, state: `round ${round}`, secret: secretOf(round, id), text: 'b'.repeat(50_000 + id) };
          await clientOf(db).put({ TableName, Item });
          expected.set(id, Item.state);
        }
      }
      if (round % 2 === 1) await db.compact();
      const problems = (await problemsOf(db)).filter((problem) => problem !== 'warning dataDamaged');
      assert.deepEqual([problems, await statesOf(db)], [[], expected]);
    });
  }
  const stored = Buffer.concat([...store.values.values()]);
  for (const round of range(6)) {
    for (const id of range(36)) {
      assert.equal(stored.includes(secretOf(round, id).slice(8, 24)), expected.get(id) === `round ${round}`, `${round}, ${id}`);
    }
  }
  await withDatabase(options, async (db) => {
    assert.equal((await db.describeTable({ TableName })).Table.ItemCount, expected.size);
    const [{ BackupArn }] = (await db.listBackups({})).BackupSummaries;
    await db.restoreTableFromBackup({ BackupArn, TargetTableName: 'Restored' });
    await until(async () => (await db.describeTable({ TableName: 'Restored' })).Table.TableStatus === 'ACTIVE');
    assert.deepEqual([...(await statesOf(db, { TableName: 'Restored' })).values()], Array(35).fill('loaded'));
  });
});

const RECREATIONS = {
  'in one opening': (options) =>
    withDatabase(options, (db) => deleteIndex(db).then(() => updateIndex(db, { Create: MIXED_INDEX }))),
  'in two openings': async (options) => {
    await withDatabase(options, deleteIndex);
    await withDatabase(options, (db) => updateIndex(db, { Create: MIXED_INDEX }));
  },
  'before a crash': (options, store) =>
    withDatabase(options, async (db) => {
      await deleteIndex(db);
      await updateIndex(db, { Create: MIXED_INDEX });
      options.storage = LAYOUTS.locked(new Store(new Map(store.values)));
    }),
  'during a checkpoint': (options) =>
    withDatabase(options, async (db) => {
      options.storage.before = async (name, key) => {
        if (name !== 'put' || !`${key}`.includes('/segment/')) return;
        options.storage.before = undefined;
        await deleteIndex(db);
        await updateIndex(db, { Create: MIXED_INDEX });
      };
      await db.compact();
      assert.equal(options.storage.before, undefined);
    }),
};

for (const [when, recreate] of Object.entries(RECREATIONS)) {
  test(`an index that is deleted and created again ${when} matches its table`, async () => {
    const [options, store] = mixedOptions();
    // The journal has the old image of a lost write, from which a new index would derive a wrong change.
    await withDatabase(options, (db) => db.compact());
    await recreate(options, store);
    await withDatabase(options, async (db) => {
      await db.compact();
      assert.deepEqual([await db.verify(), await statesOf(db, { IndexName })], [[], await statesOf(db)]);
    });
  });
}
