// On-demand backups of a directory with an archive.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { Snowglobe } from 'snowglobe';
import { attribute, key } from '../../support/definitions.mjs';
import { mapBucket } from './operations-support.mjs';

const TableName = 'Secrets';
const Item = { id: { S: 'a' } };

async function open(t, storage, options, replaces) {
  const directory = mkdtempSync(join(tmpdir(), 'snowglobe-backups-'));
  const db = await Snowglobe.open({ storage: { directory }, archive: { storage, replaces }, ...options });
  t.after(() => db.close().finally(() => rmSync(directory, { recursive: true })));
  await db.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [attribute('id')],
    KeySchema: [key('id')],
  });
  return db;
}

for (const clock of ['real', 'virtual']) {
  test(`an encrypted backup is restored after the directory is lost, with a ${clock} clock`, async (t) => {
    const [bucket, options] = [mapBucket(), { clock, encryptionKey: new Uint8Array(32).fill(7) }];
    const lost = await open(t, bucket, options);
    await lost.putItem({ TableName, Item });
    const { BackupArn } = (await lost.createBackup({ TableName, BackupName: 'backup' })).BackupDetails;
    await lost.deleteItem({ TableName, Key: Item });
    await lost.flushArchive();
    const { incarnation } = (await lost.status()).archive;
    await lost.close();
    assert.ok(!Buffer.concat([...bucket.values.values()]).includes(TableName));
    const db = await open(t, bucket, options, incarnation);
    await db.restoreTableFromBackup({ BackupArn, TargetTableName: 'Restored' });
    while ((await db.describeTable({ TableName: 'Restored' })).Table.TableStatus !== 'ACTIVE') await setTimeout(10);
    assert.deepEqual((await db.scan({ TableName: 'Restored' })).Items, [Item]);

    t.mock.method(console, 'warn', () => {});
    await db.flushArchive();
    const replaced = (await db.status()).archive.incarnation;
    await db.close();
    const keyless = await open(t, bucket, {}, replaced);
    assert.deepEqual((await keyless.listBackups({})).BackupSummaries, []);
    await assert.rejects(keyless.describeBackup({ BackupArn }), /encrypted/);
  });
}

test('backups of the same millisecond have different ARNs, although their databases share a seed', async (t) => {
  const arns = [];
  for (let count = 0; count < 2; count += 1) {
    const db = await open(t, mapBucket(), { clock: { virtual: Date.UTC(2027, 0, 1) }, seed: 1 });
    arns.push((await db.createBackup({ TableName, BackupName: 'backup' })).BackupDetails.BackupArn);
  }
  assert.notEqual(...arns);
});

test('policies apply to backup requests over HTTP', async (t) => {
  const principal = 'arn:aws:iam::000000000000:role/operator';
  const db = await open(t, mapBucket(), { credentials: { operator: { secretAccessKey: 'secret', principal } } });
  const client = new DynamoDB({ ...db.clientConfig(), credentials: { accessKeyId: 'operator', secretAccessKey: 'secret' } });
  const { BackupArn } = (await client.createBackup({ TableName, BackupName: 'backup' })).BackupDetails;
  const Statement = [{ Effect: 'Deny', Principal: { AWS: principal }, Action: 'dynamodb:*', Resource: '*' }];
  await db.putResourcePolicy({
    ResourceArn: BackupArn.split('/backup/')[0],
    Policy: JSON.stringify({ Version: '2012-10-17', Statement }),
  });
  const input = { TableName, BackupName: 'denied', BackupArn, TargetTableName: 'Restored' };
  for (const method of ['createBackup', 'describeBackup', 'deleteBackup', 'restoreTableFromBackup']) {
    await assert.rejects(client[method](input), { name: 'AccessDeniedException' });
  }
  assert.equal((await db.listBackups({})).BackupSummaries.length, 1);
});

test('waiting requests are bounded, and close() ends them', async (t) => {
  const db = await open(t, mapBucket());
  const names = Array.from({ length: 300 }, () => db.listBackups({}).catch(({ name }) => name));
  await db.close();
  assert.deepEqual(new Set(await Promise.all(names)), new Set(['ServiceUnavailable', 'ThrottlingException']));
});

test('close() ends a request whose bucket hangs', async (t) => {
  const bucket = mapBucket();
  const db = await open(t, bucket);
  await db.flushArchive();
  const hanging = new Promise((resolve) => {
    bucket.before = (_, key) => key.endsWith?.('/backup/') && new Promise((release) => resolve(release));
  });
  const rejected = assert.rejects(db.listBackups({}), /the database was closed. It may still/);
  t.after(await hanging);
  await db.close();
  await rejected;
});
