// Backups and forks, which share the segments of a table.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { incompressibleString } from '../../support/incompressible.mjs';
import { ID_TABLE, until } from '../../support/storage.mjs';
import { Store } from '../shared/store.mjs';
import { ADD_INDEX, clientOf, encryptionKey, LAYOUTS, range, TableName, withDatabase } from '../support/layouts.mjs';

const ITEMS = 500;
const textOf = (id, version = 0) => incompressibleString(10_000, id + ITEMS * 2 * version);
const put = (db, id, version) => clientOf(db).put({ TableName, Item: { id, text: textOf(id, version) } });
const segmentBytes = (store) => store.keys('segment').reduce((sum, key) => sum + store.values.get(key).length, 0);

async function count(db, input) {
  let [total, ExclusiveStartKey] = [0];
  do {
    const page = await clientOf(db).scan({ TableName, Select: 'COUNT', ExclusiveStartKey, ...input });
    [total, ExclusiveStartKey] = [total + page.Count, page.LastEvaluatedKey];
  } while (ExclusiveStartKey);
  return total;
}

/** Loads 5 MB, and takes seven backups, each after `change`. */
async function backUp(db, change) {
  await Promise.all(range(ITEMS).map((id) => put(db, id)));
  await db.compact();
  const arns = [];
  for (const at of range(7)) {
    await change(at);
    arns.push((await db.createBackup({ TableName, BackupName: `backup-${at}` })).BackupDetails.BackupArn);
  }
  return arns;
}

for (const [layout, adapterOf] of Object.entries(LAYOUTS)) {
  test(`${layout}: a compaction copies no backup that has nothing obsolete`, async () => {
    const store = new Store();
    await withDatabase({ storage: adapterOf(store), template: ID_TABLE }, async (db) => {
      await backUp(db, (at) => put(db, ITEMS + at));
      const before = segmentBytes(store);
      await db.compact();
      assert.ok(segmentBytes(store) < 1.1 * before, `${before} bytes have become ${segmentBytes(store)}`);
    });
  });

  test(`${layout}: a compaction erases an item from all later backups, which keep sharing the others`, async () => {
    const store = new Store();
    await withDatabase({ storage: adapterOf(store), template: ID_TABLE }, async (db) => {
      const arns = await backUp(db, async (at) => {
        await clientOf(db).delete({ TableName, Key: { id: at } });
        await put(db, 100 + at, 1);
      });
      const before = segmentBytes(store);
      await db.compact();
      assert.ok(segmentBytes(store) < 1.2 * before, `${before} bytes have become ${segmentBytes(store)}`);
      const stored = Buffer.concat(store.keys('segment').map((key) => store.values.get(key)));
      const isStored = (id) => [100, 5_000].some((at) => stored.includes(textOf(id).slice(at, at + 40)));
      assert.deepEqual([0, 100, 1, 101].map(isStored), [false, false, true, true]);
      assert.deepEqual(await db.verify(), []);

      await db.restoreTableFromBackup({ BackupArn: arns[2], TargetTableName: 'Restored' });
      const restored = async (id) => (await clientOf(db).get({ TableName: 'Restored', Key: { id } })).Item?.text;
      assert.deepEqual(await Promise.all([2, 3, 102, 103].map(restored)), [undefined, textOf(3), textOf(102, 1), textOf(103)]);
      assert.equal(await count(db, { TableName: 'Restored' }), ITEMS - 3);
    });
  });

  test(`${layout}: backups share the items that only some of them have`, async () => {
    const store = new Store();
    await withDatabase({ storage: adapterOf(store), template: ID_TABLE }, async (db) => {
      const arns = await backUp(db, (at) => Promise.all(range(20).map((id) => put(db, 20 * at + id, 1))));
      // The table has begun a merge of its own by now, which the last backups have inherited.
      const before = segmentBytes(store);
      await db.compact();
      assert.ok(segmentBytes(store) < 2 * before, `${before} bytes have become ${segmentBytes(store)}`);
      assert.deepEqual(await db.verify(), []);

      await db.restoreTableFromBackup({ BackupArn: arns[3], TargetTableName: 'Restored' });
      const restored = async (id) => (await clientOf(db).get({ TableName: 'Restored', Key: { id } })).Item.text;
      const expected = range(ITEMS).map((id) => textOf(id, id < 80 ? 1 : 0));
      assert.deepEqual(await Promise.all(range(ITEMS).map(restored)), expected);
    });
  });
}

test('a compaction merges a small table with its backups only once', async () => {
  const storage = LAYOUTS.locked(new Store());
  await withDatabase({ storage, template: ID_TABLE }, async (db) => {
    const putSmall = (id, version) => clientOf(db).put({ TableName, Item: { id, text: textOf(id, version).slice(0, 1_000) } });
    await Promise.all(range(20).map((id) => putSmall(id, 0)));
    await db.compact();
    for (const at of range(7)) {
      await Promise.all([putSmall(at, 1), putSmall(10 + at, 1)]);
      await db.createBackup({ TableName, BackupName: `backup-${at}` });
    }
    await putSmall(19, 1);
    storage.calls.length = 0;
    await db.compact();
    assert.ok(storage.calls.length < 200, `${storage.calls.length} calls`);
  });
});

test('restored tables share the items that only some of them have', async () => {
  const store = new Store();
  await withDatabase({ storage: LAYOUTS.locked(store), template: ID_TABLE }, async (db) => {
    let BackupArn;
    for (const [first, length] of [
      [0, 10],
      [10, 40],
      [50, 40],
    ]) {
      await Promise.all(range(length).map((at) => put(db, first + at)));
      await db.compact();
      ({ BackupArn } = (await db.createBackup({ TableName, BackupName: `backup-${first}` })).BackupDetails);
    }
    for (const at of range(8)) {
      await db.restoreTableFromBackup({ BackupArn, TargetTableName: `Copy${at}` });
      await clientOf(db).put({ TableName: `Copy${at}`, Item: { id: 100 + at } });
    }
    await db.compact();
    const before = segmentBytes(store);
    await clientOf(db).delete({ TableName, Key: { id: 1 } });
    await db.compact();
    assert.ok(segmentBytes(store) < 1.2 * before, `${before} bytes have become ${segmentBytes(store)}`);
    assert.deepEqual([await count(db), await count(db, { TableName: 'Copy7' })], [89, 91]);
  });
});

test('the backups of a table and of its restored copy share their versions, although they alternate', async () => {
  const store = new Store();
  await withDatabase({ storage: LAYOUTS.locked(store), template: ID_TABLE }, async (db) => {
    const [tables, items, days] = [[TableName, 'Copy'], 200, 14];
    await Promise.all(range(items).map((id) => put(db, id)));
    const { BackupArn } = (await db.createBackup({ TableName, BackupName: 'source' })).BackupDetails;
    await db.restoreTableFromBackup({ BackupArn, TargetTableName: 'Copy' });
    for (const day of range(days)) {
      for (const [at, TableName] of tables.entries()) {
        const ids = range(4).map((offset) => 8 * day + 4 * at + offset);
        await Promise.all(ids.map((id) => clientOf(db).put({ TableName, Item: { id, text: textOf(id, 1) } })));
        await db.createBackup({ TableName, BackupName: `backup-${day}` });
      }
      if (day % 7 === 6) await db.compact();
    }
    const distinct = (items + 8 * days) * 10_000;
    assert.ok(segmentBytes(store) < 2.2 * distinct, `${segmentBytes(store)} bytes for ${distinct}`);
    assert.deepEqual([await count(db, { TableName: 'Copy' }), await db.verify()], [items, []]);
  });
});

for (const [title, options] of Object.entries({ 'a compaction': {}, 'encryption in place': { encryptionKey } })) {
  test(`${title} erases an item from a backup with less free space than the table takes`, async () => {
    const store = new Store();
    await withDatabase({ storage: LAYOUTS.locked(store), template: ID_TABLE }, async (db) => {
      await backUp(db, (at) => clientOf(db).delete({ TableName, Key: { id: at } }));
    });
    store.quota = store.bytes + 3_000_000;
    await withDatabase({ storage: LAYOUTS.locked(store), ...options }, async (db) => {
      await db.compact();
      assert.ok(!Buffer.concat([...store.values.values()]).includes(textOf(0).slice(100, 140)));
      assert.deepEqual([await count(db), await db.verify()], [ITEMS - 7, []]);
    });
  });
}

test('a database opens with its key although a full storage keeps it from compacting its backups', async (t) => {
  const [store, warn] = [new Store(), t.mock.method(console, 'warn', () => {})];
  const warnings = () => warn.mock.calls.filter((call) => /only partly encrypted/.test(call.arguments[0])).length;
  let arns;
  await withDatabase({ storage: LAYOUTS.locked(store), template: ID_TABLE }, async (db) => {
    arns = await backUp(db, (at) => clientOf(db).delete({ TableName, Key: { id: at } }));
  });
  store.quota = store.bytes + 10_000;
  await withDatabase({ storage: LAYOUTS.locked(store), encryptionKey }, async (db) => {
    for (const BackupArn of arns) await db.deleteBackup({ BackupArn });
    assert.equal(warnings(), 1);
  });
  await withDatabase({ storage: LAYOUTS.locked(store), encryptionKey }, async (db) => {
    await db.compact();
    assert.deepEqual([await count(db), warnings()], [ITEMS - 7, 1]);
  });
  assert.ok(!Buffer.concat([...store.values.values()]).includes(textOf(100).slice(100, 140)));
});

test('a full storage names the backups that hold its space', async () => {
  const store = new Store();
  await withDatabase({ storage: LAYOUTS.locked(store), template: ID_TABLE }, async (db) => {
    const arns = await backUp(db, (at) => put(db, at, 1));
    await Promise.all(range(ITEMS).map((id) => clientOf(db).delete({ TableName, Key: { id } })));
    await db.compact();
    store.quota = store.bytes + 300_000;
    await assert.rejects(async () => {
      for (const id of range(ITEMS)) await put(db, id, 2);
    }, /Largest holder of space: the backups of the table Things/);
    for (const BackupArn of arns) await db.deleteBackup({ BackupArn });
    await db.compact();
    await put(db, 0, 3);
  });
});

/** So many that a backfill takes several calls. */
const FORKED_ITEMS = 6_000;
const { IndexName } = ADD_INDEX.GlobalSecondaryIndexUpdates[0].Create;
const isActive = async (db) => (await db.describeTable({ TableName })).Table.GlobalSecondaryIndexes[0].IndexStatus === 'ACTIVE';

async function openOrigin(t) {
  const db = await Snowglobe.open({ storage: LAYOUTS.locked(new Store()), template: ID_TABLE, cacheBytes: 0 });
  t.after(() => db.close());
  await Promise.all(range(FORKED_ITEMS).map((id) => clientOf(db).put({ TableName, Item: { id } })));
  await db.compact();
  await db.updateTable(ADD_INDEX);
  return db;
}

test('a fork that was taken during a backfill has its index after the origin has closed', async (t) => {
  const db = await openOrigin(t);
  const fork = await db.fork();
  t.after(() => fork.close());
  assert.equal(await isActive(fork), false);
  await until(() => isActive(db));
  await db.compact();
  await db.close();
  await until(() => isActive(fork));
  assert.equal(await count(fork, { IndexName }), FORKED_ITEMS);
});

test('a fork can create an index that its closed origin had deleted', async (t) => {
  const db = await openOrigin(t);
  await until(() => isActive(db));
  await db.compact();
  await db.updateTable({ TableName, GlobalSecondaryIndexUpdates: [{ Delete: { IndexName } }] });
  const fork = await db.fork();
  t.after(() => fork.close());
  await db.close();
  await fork.updateTable(ADD_INDEX);
  await until(() => isActive(fork));
  assert.equal(await count(fork, { IndexName }), FORKED_ITEMS);
});

test('the reserve covers the writes that each backup flushes again', async () => {
  const store = Object.assign(new Store(), { quota: 1_500_000 });
  await withDatabase({ storage: LAYOUTS.locked(store), template: ID_TABLE }, async (db) => {
    const unlessFull = (request) => request.catch((error) => assert.match(error.message, /Reads and deletes still work/));
    for (const id of range(25)) await put(db, id);
    for (const at of range(7)) await unlessFull(db.createBackup({ TableName, BackupName: `backup-${at}` }));
    for (const id of range(120)) await unlessFull(put(db, 25 + id));
    for (const { BackupArn } of (await db.listBackups({})).BackupSummaries) await db.deleteBackup({ BackupArn });
    await clientOf(db).delete({ TableName, Key: { id: 0 } });
  });
});
