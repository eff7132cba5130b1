// Backups, PITR and exports of a spread database whose archive is in R2. It runs inside workerd.

import { env } from 'cloudflare:workers';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from 'snowglobe/cloudflare';
import { untilIdle } from './shards.mjs';
import { keyed } from './tables.mjs';

const TableName = 'Notes';
const COUNT = 60;

test('a backup and an export have the items of all shards', async () => {
  const db = connect(env.ARCHIVED, 'backups');
  const { TableArn } = (await db.createTable(keyed(TableName))).TableDescription;
  await db.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } });
  for (let id = 0; id < COUNT; id += 1)
    await db.putItem({ TableName, Item: { id: { S: `${id}` }, text: { S: 'x'.repeat(600) } } });
  await untilIdle(env.ARCHIVED, 'backups');
  assert.ok((await db.shards()).length > 2);
  const { Items } = await db.scan({ TableName });
  const { BackupArn } = (await db.createBackup({ TableName, BackupName: 'backup' })).BackupDetails;
  await db.deleteItem({ TableName, Key: { id: { S: '0' } } });

  await db.restoreTableFromBackup({ BackupArn, TargetTableName: 'Restored' });
  while ((await db.describeTable({ TableName: 'Restored' })).Table.TableStatus !== 'ACTIVE') await scheduler.wait(50);
  assert.deepEqual((await db.scan({ TableName: 'Restored' })).Items, Items);

  let job = (await db.exportTableToPointInTime({ TableArn, S3Bucket: 'exports' })).ExportDescription;
  while (job.ExportStatus === 'IN_PROGRESS') {
    await scheduler.wait(50);
    job = (await db.describeExport({ ExportArn: job.ExportArn })).ExportDescription;
  }
  assert.deepEqual([job.FailureMessage, job.ItemCount], [undefined, COUNT - 1]);
});
