// DynamoDB's backup, PITR and export operations on the archive, in simulated Durable Objects.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import '../../support/synchronous-gzip.mjs';
import { FIXTURE_IDS, loadFixture } from '../../released/spread.mjs';
import { time } from '../cloudflare/simulated-object.mjs';
import { INDEXED, itemOf, PLAIN, range, Shop, TableName } from '../cloudflare/spread-support.mjs';
import { endedExport, exportedLines, mapBucket, pitr, restoredItems } from './operations-support.mjs';

const SPLIT_BYTES = 12_000;
const IDS = range(0, 40);
const ITEMS = IDS.map((id) => itemOf(id));
const WITH_PITR = { ...INDEXED, ...pitr(true) };
const MINUTE = 60_000;

function archivedShop(members, more) {
  const [bucket, exports] = [mapBucket(), mapBucket()];
  const options = { archive: { storage: bucket }, buckets: { exports }, ...more };
  return Object.assign(new Shop({ template: INDEXED, splitBytes: SPLIT_BYTES, options, ...members }), {
    bucket,
    exports,
    options,
  });
}

async function splitShop(members) {
  const shop = archivedShop(members);
  await shop.put(IDS);
  assert.ok((await shop.settledShards()).length > 1);
  return shop;
}

const backUp = async (shop, BackupName = 'backup') =>
  (await shop.wait(shop.db.createBackup({ TableName, BackupName }))).BackupDetails.BackupArn;
const listed = async (shop, input) =>
  (await shop.wait(shop.db.listBackups(input))).BackupSummaries.map(({ BackupArn }) => BackupArn);
const arnOf = async (shop) => (await shop.wait(shop.db.describeTable({ TableName }))).Table.TableArn;
const startExport = async (shop, input) =>
  shop.wait(shop.db.exportTableToPointInTime({ TableArn: await arnOf(shop), S3Bucket: 'exports', ...input }));
const silence = (t) => ['warn', 'error'].map((level) => t.mock.method(console, level, () => {}));
const fail = () => Promise.reject(new Error('the bucket is down'));

async function restoreBackup(shop, BackupArn, TargetTableName = 'Restored') {
  await shop.wait(shop.db.restoreTableFromBackup({ BackupArn, TargetTableName }));
  return restoredItems(shop, TargetTableName);
}

async function restoreTime(shop, RestoreDateTime, TargetTableName) {
  await shop.wait(shop.db.restoreTableToPointInTime({ SourceTableName: TableName, TargetTableName, RestoreDateTime }));
  return restoredItems(shop, TargetTableName);
}

/** A time in a second without writes. */
async function quietTime(shop) {
  await shop.root.advance(4_000);
  return new Date(time.now - 2_000);
}

/** The responses and errors of all operations, without ids and times. */
async function transcript(shop) {
  const entries = [];
  const call = async (method, input) => {
    const { $metadata, ...response } = await shop
      .wait(shop.db[method](input))
      .catch(({ name, message }) => ({ name, message }));
    entries.push([method, response]);
    return response;
  };
  const restore = async (method, input) => {
    await call(method, input);
    entries.push(await restoredItems(shop, input.TargetTableName));
    await call('describeTable', { TableName: input.TargetTableName });
    await call('describeContinuousBackups', { TableName: input.TargetTableName });
    await call(method, input);
  };
  const exported = { TableArn: await arnOf(shop), S3Bucket: 'exports', ClientToken: 'token' };
  const past = { SourceTableName: TableName, TargetTableName: 'Past' };
  await call('createBackup', { TableName: 'Absent', BackupName: 'first' });
  await call('createBackup', { TableName, BackupName: '!' });
  await call('restoreTableToPointInTime', { ...past, UseLatestRestorableTime: true });
  await call('exportTableToPointInTime', exported);
  const { BackupArn } = (await call('createBackup', { TableName, BackupName: 'first' })).BackupDetails;
  await call('updateContinuousBackups', { TableName, ...pitr(true, { RecoveryPeriodInDays: 7 }) });
  await shop.put([1, 2, 100], { version: 2 });
  await shop.wait(shop.doc.delete({ TableName, Key: { id: 3 } }));
  await call('createBackup', { TableName, BackupName: 'second' });
  await call('listBackups', { Limit: 1 });
  await call('listBackups', { ExclusiveStartBackupArn: BackupArn });
  await call('describeBackup', { BackupArn });
  await restore('restoreTableFromBackup', { BackupArn, TargetTableName: 'Restored' });
  entries.push(await shop.items({ TableName: 'Restored', IndexName: 'ByGroup' }));
  await restore('restoreTableToPointInTime', { ...past, TargetTableName: 'Enabled', UseLatestRestorableTime: true });
  const RestoreDateTime = await quietTime(shop);
  await shop.put([2, 4], { version: 3 });
  await call('restoreTableToPointInTime', { ...past, RestoreDateTime });
  await shop.root.advance(6 * MINUTE);
  await restore('restoreTableToPointInTime', { ...past, RestoreDateTime, GlobalSecondaryIndexOverride: [] });
  await call('describeContinuousBackups', { TableName });
  for (const input of [{}, {}, { ClientToken: 'past', ExportTime: RestoreDateTime, ExportFormat: 'ION' }]) {
    const ended = await endedExport(shop, await call('exportTableToPointInTime', { ...exported, ...input }));
    entries.push(ended, exportedLines(shop.exports, ended));
  }
  entries.push(await endedExport(shop, await startExport(shop, { S3Bucket: 'absent' })));
  await call('exportTableToPointInTime', { ...exported, S3Prefix: 'other' });
  await call('exportTableToPointInTime', { ...exported, ClientToken: 'early', ExportTime: new Date(1_000) });
  await call('listExports', {});
  for (const method of ['deleteBackup', 'deleteBackup', 'describeBackup']) await call(method, { BackupArn });
  await call('deleteTable', { TableName });
  const [system] = (await call('listBackups', { BackupType: 'SYSTEM' })).BackupSummaries;
  await call('deleteBackup', { BackupArn: system.BackupArn });
  entries.push(await restoreBackup(shop, system.BackupArn, 'Undeleted'));
  await shop.root.advance(36 * 24 * 60 * MINUTE);
  await call('listBackups', { BackupType: 'ALL' });
  return JSON.parse(JSON.stringify(entries).replace(/\d{14}-\w{8}|\w{8}(-\w{4}){3}-\w{12}|\d{4}-\d\d-\d\dT[\d:.]+Z?/g, '*'));
}

// It comes first, because the other tests move the clock past its recovery period.
test('the backups, the PITR history and the unfinished export of a released database stay usable', async () => {
  const shop = archivedShop({ template: undefined });
  await loadFixture(shop, 'spread-backups');
  await shop.root.advance(6 * MINUTE);
  const [first, second] = [1, 2].map((version) => FIXTURE_IDS.map((id) => itemOf(id, { version })));
  const [local, archived] = (await shop.wait(shop.db.listBackups({}))).BackupSummaries;
  assert.deepEqual(await restoreBackup(shop, local.BackupArn, 'Local'), first);
  assert.deepEqual(await restoreBackup(shop, archived.BackupArn), second);
  assert.deepEqual(await restoreTime(shop, new Date(local.BackupCreationDateTime.getTime() + 5_000), 'Past'), first);
  const [ExportDescription] = (await shop.wait(shop.db.listExports({}))).ExportSummaries;
  assert.equal((await endedExport(shop, { ExportDescription })).ItemCount, FIXTURE_IDS.length);
});

test('responses, restored tables and exports equal those of a database without an archive', async (t) => {
  const single = async (options) => {
    const shop = archivedShop({ splitBytes: undefined }, options);
    await shop.put(IDS);
    return shop;
  };
  const expected = await transcript(await single({ archive: undefined }));
  await t.test('in one object', async () => assert.deepEqual(await transcript(await single()), expected));
  await t.test('on shards', async () => assert.deepEqual(await transcript(await splitShop()), expected));
});

test('a backup during transfers has whole transactions, and all that were acknowledged', async () => {
  const shop = await splitShop();
  const add = (id, amount) => ({
    Update: {
      TableName,
      Key: { id },
      UpdateExpression: 'ADD balance :amount, moves :one',
      ExpressionAttributeValues: { ':amount': amount, ':one': 1 },
    },
  });
  let [acknowledged, isRunning] = [0, true];
  const writers = range(0, 4).map(async (writer) => {
    for (let n = writer; isRunning; n += 4) {
      await shop.doc.transactWrite({ TransactItems: [add(n % 40, -n), add((n + 12) % 40, n)] });
      acknowledged += 1;
    }
  });
  const backups = [];
  for (const _ of range(0, 3)) backups.push([acknowledged, await backUp(shop)]);
  isRunning = false;
  await shop.wait(Promise.all(writers));
  assert.ok(backups[2][0] > backups[1][0]);
  for (const [n, [before, arn]] of backups.entries()) {
    const items = await restoreBackup(shop, arn, `Restored${n}`);
    const sum = (name) => items.reduce((total, item) => total + (item[name] ?? 0), 0);
    assert.equal(sum('balance'), 0);
    assert.ok(sum('moves') >= 2 * before);
  }
});

test('a child serves backup requests, and its backup outlives retention and destroy()', async () => {
  const shop = await splitShop();
  const inChild = (method, input) => shop.inside(shop.stored.at(-1), ({ instance }) => instance.db[method](input));
  const { BackupArn } = (await inChild('createBackup', { TableName, BackupName: 'backup' })).BackupDetails;
  const { TableDescription } = await inChild('restoreTableFromBackup', { BackupArn, TargetTableName: 'Copy' });
  assert.deepEqual(await restoredItems(shop, 'Copy'), ITEMS);
  assert.equal(TableDescription.TableId, (await inChild('describeTable', { TableName: 'Copy' })).Table.TableId);
  for (const version of [2, 3]) {
    await shop.put(IDS, { version });
    await shop.root.advance(40 * 24 * 60 * MINUTE);
  }
  await shop.inside(shop.root, (host) => host.destroy());
  assert.deepEqual(await listed(shop), [BackupArn]);
  assert.deepEqual(await restoreBackup(shop, BackupArn), ITEMS);
});

test('existing backups and PITR history move to the archive, once it is reachable, and the database splits', async (t) => {
  silence(t);
  const shop = archivedShop({ template: WITH_PITR, splitBytes: undefined, options: {} });
  await shop.put(IDS);
  const [arn, before] = [await backUp(shop), await quietTime(shop)];
  await shop.put(IDS, { version: 2 });
  shop.bucket.before = fail;
  await shop.deploy({ splitBytes: SPLIT_BYTES, options: shop.options });
  assert.deepEqual(await restoreBackup(shop, arn, 'Local'), ITEMS);
  await shop.root.advance(MINUTE);
  assert.equal((await shop.shards()).length, 1);
  shop.bucket.before = () => {};
  assert.ok((await shop.settledShards()).length > 1);
  await shop.put(IDS, { version: 3 });
  const after = await quietTime(shop);
  await shop.put([0], { version: 4 });
  await shop.root.advance(6 * MINUTE);
  assert.deepEqual(await listed(shop), [arn]);
  assert.deepEqual(await restoreTime(shop, before, 'Before'), ITEMS);
  assert.deepEqual(
    await restoreTime(shop, after, 'After'),
    IDS.map((id) => itemOf(id, { version: 3 })),
  );
  const lines = exportedLines(shop.exports, await endedExport(shop, await startExport(shop, { ExportTime: before })));
  assert.deepEqual(
    lines.map((line) => line.includes('version')),
    IDS.map(() => false),
  );
  await shop.inside(shop.root, (host) => host.destroy());
  assert.deepEqual(await restoreBackup(shop, arn), ITEMS);
});

test('with PITR in the template, an export and a restore finish after resets, without a request', async (t) => {
  silence(t);
  const shop = await splitShop({ template: WITH_PITR });
  const BackupArn = await backUp(shop);
  const hang = () => new Promise(() => {});
  shop.exports.before = hang;
  const started = await startExport(shop);
  await shop.root.advance(1_000);
  shop.bucket.before = (name, key) => name === 'get' && key.includes('/segment/') && hang();
  await shop.wait(shop.db.restoreTableFromBackup({ BackupArn, TargetTableName: 'Restored' }));
  assert.equal((await shop.wait(shop.db.describeTable({ TableName: 'Restored' }))).Table.TableStatus, 'CREATING');
  shop.exports.before = shop.bucket.before = () => {};
  await shop.deploy();
  await shop.untilAsleep();
  assert.ok([...shop.exports.values.keys()].some((key) => key.endsWith('manifest-summary.json')));
  assert.deepEqual(await shop.items({ TableName: 'Restored' }), ITEMS);
  assert.equal(exportedLines(shop.exports, await endedExport(shop, started)).length, IDS.length);
  assert.deepEqual(shop.exceeded, []);
});

test('an export of many pieces has the last image of each item once', async () => {
  const shop = archivedShop({ template: { ...PLAIN, ...pitr(true), StreamSpecification: undefined }, splitBytes: 7 << 20 });
  const text = 'x'.repeat(250_000);
  await shop.put(IDS, { text, version: 1 });
  assert.equal((await shop.settledShards()).length, 2);
  await shop.put(range(0, 20), { text, version: 2 });
  await shop.wait(shop.doc.delete({ TableName, Key: { id: 0 } }));
  const lines = exportedLines(shop.exports, await endedExport(shop, await startExport(shop)));
  const versions = lines.map((line) => JSON.parse(line).Item).map(({ id, version }) => `${id.N} ${version.N}`);
  assert.deepEqual(
    versions.sort(),
    IDS.slice(1)
      .map((id) => `${id} ${id < 20 ? 2 : 1}`)
      .sort(),
  );
  assert.equal([...shop.exports.values.keys()].filter((key) => key.endsWith('.gz')).length, 2);
});

test('an export that is interrupted after a day fails', async () => {
  const shop = await splitShop({ template: WITH_PITR });
  shop.exports.before = () => new Promise(() => {});
  const started = await startExport(shop);
  time.now += 25 * 60 * MINUTE;
  await shop.deploy();
  assert.match((await endedExport(shop, started)).FailureMessage, /24 hours/);
});

test('failures name their cause, and change nothing', async (t) => {
  silence(t);
  const shop = await splitShop({ template: WITH_PITR });
  const arn = await backUp(shop);
  const incremental = {
    ExportType: 'INCREMENTAL_EXPORT',
    IncrementalExportSpecification: { ExportFromTime: new Date(time.now) },
  };
  await assert.rejects(startExport(shop, incremental), /does not support incremental exports/);
  shop.bucket.before = fail;
  for (const request of [backUp, listed, () => shop.wait(shop.db.deleteTable({ TableName }))]) {
    await assert.rejects(request(shop), { name: 'ServiceUnavailable', message: /the bucket is down/ });
  }
  shop.bucket.before = () => new Promise(() => {});
  await assert.rejects(listed(shop), { name: 'ServiceUnavailable', message: /timed out/ });
  shop.bucket.before = () => {};
  assert.deepEqual(await listed(shop, { BackupType: 'ALL' }), [arn]);
  const segments = [...shop.bucket.values.keys()].filter((key) => key.includes('/segment/'));
  for (const key of segments) shop.bucket.values.set(key, Uint8Array.of(0));
  assert.match((await endedExport(shop, await startExport(shop))).FailureMessage, /segment\/.* is damaged/);
  for (const key of segments) shop.bucket.values.delete(key);
  await assert.rejects(restoreBackup(shop, arn), /segment\/.* is missing/);
  assert.deepEqual((await shop.wait(shop.db.listTables({}))).TableNames, [TableName]);
  // A new backup replaces what is missing.
  await restoreBackup(shop, await backUp(shop));
});

test('without the option, backups are rejected, and that period cannot be restored later', async (t) => {
  silence(t);
  const shop = await splitShop({ template: WITH_PITR });
  await shop.deploy({ options: {} });
  await assert.rejects(backUp(shop), { name: 'ValidationException', message: /Add the option archive/ });
  await shop.put(IDS, { version: 2 });
  const inGap = await quietTime(shop);
  for (const version of [3, 4]) {
    await shop.put(IDS, { version });
    await shop.inside(shop.root, ({ instance }) => instance.db.compact());
  }
  await shop.deploy({ options: shop.options });
  await shop.root.advance(6 * MINUTE);
  await assert.rejects(restoreTime(shop, inGap, 'Past'), { name: 'InvalidRestoreTimeException', message: /gap/ });
});
