// The calls inside an atomic upgrade. Nothing may wait for the upgrade's root, or report as stored what that root has yet to commit.

import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { kvTable, openKv } from 'snowglobe/kv';
import { ids, indexedNotes, NOTES, put } from '../../support/life-cycle.mjs';
import { COUNT, create, FAILURE, multiply, RELEASES, TableName, visit, wholeVersion } from '../../support/prices.mjs';
import { isRoot, until } from '../../support/storage.mjs';
import { Store } from '../shared/store.mjs';
import { encryptionKey, LAYOUTS } from '../support/layouts.mjs';
import { directoryOf } from './adapters.mjs';

mock.method(console, 'error', () => {});

const IN_UPGRADE = 'cannot run inside upgrade, .* Do that after the opening, or pass atomicUpgrade: false';
const locked = () => ({ storage: LAYOUTS.locked(new Store()) });
const open = (options, use) => visit(Snowglobe, { ...RELEASES.new, ...options }, use);
const failing = (step) => (db) => Promise.resolve(step(db)).then(() => Promise.reject(FAILURE));
const tablesOf = async (db) => (await db.listTables()).TableNames;
const whenActive = (db, name) =>
  until(async () => (await db.describeTable({ TableName: name })).Table.TableStatus === 'ACTIVE');

async function archived(t) {
  return { storage: { directory: await directoryOf(t) }, archive: { storage: new Store().adapter() } };
}

for (const [method, args] of Object.entries({ flush: [], flushArchive: [], compact: [], changeKey: [encryptionKey] })) {
  test(`${method}() rejects, also in memory, and both remedies work`, async (t) => {
    const options = { ...(await archived(t)), template: NOTES, encryptionKey };
    const call = (db) => db[method](...args);
    const message = new RegExp(`^db\\.${method}\\(\\) ${IN_UPGRADE}$`);
    await assert.rejects(Snowglobe.open({ storage: 'memory', version: 1, upgrade: call }), { message });
    await assert.rejects(Snowglobe.open({ ...options, version: 1, upgrade: call }), { message });
    await visit(Snowglobe, { ...options, version: 1, upgrade: call, atomicUpgrade: false });
    await visit(Snowglobe, { ...options, version: 2, upgrade() {} }, call);
  });
}

test('close() stores nothing, and fails the opening', async () => {
  for (const durability of ['strict', 'relaxed']) {
    const options = { ...locked(), durability };
    await create(Snowglobe, options);
    const upgrade = (db) => multiply(db).then(() => db.close());
    await assert.rejects(open({ ...options, upgrade }), { name: 'DatabaseClosedError' });
    assert.equal(await visit(Snowglobe, options, wholeVersion), 1);
  }
});

test('requests that it has not awaited are discarded or committed with it', async () => {
  const options = locked();
  await create(Snowglobe, options);
  await visit(Snowglobe, options, (db) => db.compact());
  const sent = [];
  // They miss the cache, so they are still waiting when it returns.
  const send = (db) => {
    const update = { UpdateExpression: 'ADD price :more', ExpressionAttributeValues: { ':more': 495 } };
    for (let id = 0; id < COUNT; id += 1) sent.push(db.documentClient().update({ TableName, Key: { id }, ...update }));
  };
  await assert.rejects(open({ ...options, upgrade: failing(send) }), FAILURE);
  await Promise.allSettled(sent);
  assert.equal(await visit(Snowglobe, options, wholeVersion), 1);
  await open({ ...options, durability: 'relaxed', upgrade: send }, async () => {
    assert.equal(await visit(Snowglobe, { ...options, readOnly: true }, wholeVersion), 2);
  });
});

test('its root includes a request that it has not awaited, despite simulated latency', async () => {
  const store = new Store();
  await visit(Snowglobe, { storage: LAYOUTS.locked(store), template: NOTES, version: 1 });
  let crashed;
  const after = (method, key) => {
    if (method === 'put' && isRoot(key)) crashed ??= { storage: LAYOUTS.locked(new Store(new Map(store.values))) };
  };
  await visit(Snowglobe, {
    storage: Object.assign(LAYOUTS.locked(store), { after }),
    clock: 'virtual',
    cluster: { network: { latencyMs: [50, 50] } },
    version: 2,
    upgrade: (db) =>
      void db.documentClient().transactWrite({ TransactItems: [{ Put: { TableName: 'Notes', Item: { id: 'a' } } }] }),
  });
  assert.deepEqual(await visit(Snowglobe, crashed, async (db) => [await db.version(), await ids(db)]), [2, ['a']]);
});

test('it can read its database through a read-only opening, and any other opening or a deletion fails', async (t) => {
  for (const storage of [new MemoryStorage(), { directory: await directoryOf(t) }]) {
    await create(Snowglobe, { storage });
    const upgrade = async (db) => {
      await multiply(db);
      assert.equal(await visit(Snowglobe, { ...RELEASES.old, storage, readOnly: true }, wholeVersion), 1);
      const message = /cannot be opened or deleted inside its own upgrade\. Use the db that upgrade receives/;
      await assert.rejects(Snowglobe.open({ storage }), { message });
      await assert.rejects(Snowglobe.delete({ storage }), { message });
      await visit(Snowglobe, { storage: new MemoryStorage() });
    };
    assert.equal(await open({ storage, upgrade }, wholeVersion), 2);
  }
});

test('an opening that starts beside it waits for the new version, and so does one that it leaves for later', async () => {
  const options = locked();
  await create(Snowglobe, options);
  const [running, resumed, opened] = [Promise.withResolvers(), Promise.withResolvers(), Promise.withResolvers()];
  const read = () => visit(Snowglobe, { ...options, readOnly: true }, wholeVersion);
  let later;
  const upgrade = async (db) => {
    later = opened.promise.then(() => visit(Snowglobe, options, wholeVersion));
    running.resolve();
    await resumed.promise;
    await multiply(db);
  };
  const upgraded = open({ ...options, upgrade });
  await running.promise;
  const beside = read();
  resumed.resolve();
  assert.equal(await beside, 2);
  await upgraded;
  opened.resolve();
  assert.equal(await later, 2);
});

const CHANGES = {
  async 'a backup and its restore'(db) {
    const { BackupArn } = (await db.createBackup({ TableName, BackupName: 'backup' })).BackupDetails;
    await db.restoreTableFromBackup({ BackupArn, TargetTableName: 'Copy' });
    await whenActive(db, 'Copy');
    assert.equal((await db.describeTable({ TableName: 'Copy' })).Table.ItemCount, COUNT);
  },
  async 'an index that is backfilled'(db) {
    const { AttributeDefinitions, GlobalSecondaryIndexes } = RELEASES.new.template;
    const Create = { ...GlobalSecondaryIndexes[0], IndexName: 'whole', Projection: { ProjectionType: 'ALL' } };
    await db.updateTable({ TableName, AttributeDefinitions, GlobalSecondaryIndexUpdates: [{ Create }] });
    await until(async () => (await stateOf(db)).indexes.join() === 'byPrice ACTIVE,whole ACTIVE');
  },
  async 'an export and its import'(db) {
    const { TableArn } = (await db.describeTable({ TableName })).Table;
    const { ExportArn } = (await db.exportTableToPointInTime({ TableArn, S3Bucket: 'exports' })).ExportDescription;
    const job = async () => (await db.describeExport({ ExportArn })).ExportDescription;
    await until(async () => (await job()).ExportStatus === 'COMPLETED');
    await db.importTable({
      S3BucketSource: {
        S3Bucket: 'exports',
        S3KeyPrefix: (await job()).ExportManifest.replace('manifest-summary.json', 'data/'),
      },
      InputFormat: 'DYNAMODB_JSON',
      InputCompressionType: 'GZIP',
      TableCreationParameters: { ...RELEASES.new.template, TableName: 'Copy' },
    });
    await until(async () => (await db.listImports()).ImportSummaryList[0].ImportStatus === 'COMPLETED');
    await whenActive(db, 'Copy');
    assert.equal((await db.describeTable({ TableName: 'Copy' })).Table.ItemCount, COUNT);
  },
  async 'a key-value store'(db) {
    await db.createFrom(kvTable);
    const kv = openKv(db);
    await kv.transaction(async (tx) => tx.set('runs', ((await tx.get('runs')) ?? 0) + 1));
    assert.equal(await kv.increment('runs'), 2);
    await kv.close();
  },
  async 'the removal of a subscription'(db) {
    assert.equal(await db.streams.removeSubscription(TableName, 'audit'), true);
  },
};

async function stateOf(db) {
  const { GlobalSecondaryIndexes } = (await db.describeTable({ TableName })).Table;
  return {
    tables: await tablesOf(db),
    indexes: GlobalSecondaryIndexes.map(({ IndexName, IndexStatus }) => `${IndexName} ${IndexStatus}`).sort(),
    backups: (await db.listBackups()).BackupSummaries.length,
    subscriptions: await db.streams.listSubscriptions(TableName),
  };
}

for (const [title, change] of Object.entries(CHANGES)) {
  test(`${title} is discarded or committed with it`, async () => {
    const template = { ...RELEASES.new.template, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } };
    const options = { ...locked(), template, history: 1, buckets: { exports: new MemoryStorage() } };
    await create(Snowglobe, options);
    const before = await visit(Snowglobe, options, async (db) => {
      await db.streams.subscribe(TableName, () => {}, { name: 'audit' }).drained();
      await db.compact();
      return stateOf(db);
    });
    let changed;
    const upgrade = async (db) => {
      await multiply(db);
      await change(db);
      changed = await stateOf(db);
    };
    const check = (version, state) =>
      visit(Snowglobe, options, async (db) => assert.deepEqual([await wholeVersion(db), await stateOf(db)], [version, state]));
    await assert.rejects(open({ ...options, upgrade: failing(upgrade) }), FAILURE);
    assert.notDeepEqual(changed, before);
    await check(1, before);
    await open({ ...options, upgrade });
    await check(2, changed);
  });
}

test('its own copies, live queries and reports show its writes, and outlive its failure', async () => {
  let now = Date.UTC(2031, 0, 1);
  const options = { ...locked(), history: 1, clock: () => now };
  await create(Snowglobe, options);
  now += 10_000;
  const Key = { id: 0 };
  const priceOf = async (db) => (await db.documentClient().get({ TableName, Key })).Item.price;
  let [fork, view, before, after, shown] = [];
  const upgrade = async (db) => {
    before = await db.snapshot();
    db.documentClient().live({ TableName, Key }, ({ Item }) => (shown = Item.price));
    await multiply(db);
    await until(() => shown === 500);
    [fork, view, after] = [await db.fork(), await db.at(now), await db.snapshot()];
    assert.deepEqual([await db.verify(), (await db.status()).problems, await db.version()], [[], [], 1]);
  };
  await assert.rejects(open({ ...options, upgrade: failing(upgrade) }), FAILURE);
  for (const copy of [fork, view]) assert.equal(await priceOf(copy).finally(() => copy.close()), 500);
  await using restored = await Snowglobe.restore(before, { storage: 'memory', version: 1 });
  assert.equal(await wholeVersion(restored), 1);
  await assert.rejects(Snowglobe.restore(after, { storage: 'memory', version: 1 }), { reason: 'newer' });
});

test("the template's additions before it stay, and those after it are discarded", async () => {
  const options = { storage: LAYOUTS.fenced(new Store()) };
  await visit(Snowglobe, { ...options, template: NOTES, version: 1 }, (db) => put(db, 'a', { tag: 'x' }));
  const upgrade = (db) => db.deleteTable({ TableName: 'Notes' });
  await assert.rejects(
    Snowglobe.open({ ...options, template: indexedNotes(), version: 2, upgrade: failing(upgrade) }),
    FAILURE,
  );
  assert.deepEqual(await visit(Snowglobe, { ...options, version: 1 }, (db) => ids(db, 'byTag')), ['a']);
});

test('a backup to an archive is rejected, but no restore, and both remedies work', async (t) => {
  const options = { ...(await archived(t)), history: 1 };
  await create(Snowglobe, options);
  const backUp = (db) => db.createBackup({ TableName, BackupName: 'backup' });
  const { BackupArn } = (await visit(Snowglobe, options, backUp)).BackupDetails;
  const message = new RegExp(IN_UPGRADE);
  const upgrade = async (db) => {
    await multiply(db);
    await assert.rejects(backUp(db), { message });
    // PITR history is in the database itself, and an earlier backup needs nothing of this upgrade.
    await db.restoreTableToPointInTime({
      SourceTableName: TableName,
      TargetTableName: 'Latest',
      UseLatestRestorableTime: true,
    });
    await db.restoreTableFromBackup({ BackupArn, TargetTableName: 'Earlier' });
    await whenActive(db, 'Earlier');
  };
  await open({ ...options, upgrade }, backUp);
  await open({ ...options, version: 3, upgrade: backUp, atomicUpgrade: false }, async (db) => {
    assert.deepEqual(
      [await tablesOf(db), (await db.listBackups()).BackupSummaries.length],
      [['Earlier', 'Latest', TableName], 3],
    );
  });
});

test('a failed upgrade names the table that an earlier attempt has left with another key', async (t) => {
  const warn = t.mock.method(console, 'warn', () => {});
  const [options, KeySchema] = [{ ...locked(), version: 1 }, [{ AttributeName: 'sku', KeyType: 'HASH' }]];
  const corrected = { ...NOTES, KeySchema, AttributeDefinitions: [{ AttributeName: 'sku', AttributeType: 'S' }] };
  const fill = (db) => db.documentClient().put({ TableName: NOTES.TableName, Item: { sku: 'a' } });
  await assert.rejects(Snowglobe.open({ ...options, template: NOTES, upgrade: fill }), /Missing the key/);
  assert.equal(warn.mock.callCount(), 0);
  await assert.rejects(Snowglobe.open({ ...options, template: corrected, upgrade: fill }), /Missing the key/);
  assert.match(warn.mock.calls.at(-1).arguments[0], /differs from the template: Notes, key: .* A step can replace it/);
  const upgrade = async (db) => {
    await db.deleteTable({ TableName: NOTES.TableName });
    await db.createFrom(corrected);
    await fill(db);
  };
  await (await Snowglobe.open({ ...options, template: corrected, upgrade })).close();
});
