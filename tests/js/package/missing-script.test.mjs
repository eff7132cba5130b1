// A reinstall removes the package's scripts for a moment, beside a process that has not loaded them all.
import assert from 'node:assert/strict';
import { cpSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { packageRoot } from '../../support/package.mjs';
import { add, optionsOf, TableName, template } from '../followers/counters.mjs';
import { sharedDirectory, until } from '../followers/support.mjs';

async function exportOf(db) {
  const { TableArn } = (await db.describeTable({ TableName })).Table;
  const { ExportArn } = (await db.exportTableToPointInTime({ TableArn, S3Bucket: 'reports' })).ExportDescription;
  const describe = async () => (await db.describeExport({ ExportArn })).ExportDescription;
  await until(async () => (await describe()).ExportStatus !== 'IN_PROGRESS');
  return describe();
}

test('a missing script fails an opening or a job, and the next one succeeds', async (t) => {
  const { parent, directory } = sharedDirectory(t);
  const [installed, moved] = [join(parent, 'package'), join(parent, 'moved')];
  for (const name of ['package.json', 'dist']) cpSync(join(packageRoot, name), join(installed, name), { recursive: true });
  const { Snowglobe } = await import(pathToFileURL(join(installed, 'dist', 'entries', 'node.js')));
  const buckets = { reports: { directory: join(parent, 'reports') } };
  const archive = { storage: { directory: join(parent, 'archive') } };
  const archived = Snowglobe.lazy(optionsOf(directory, { archive, buckets }));
  const databases = [await Snowglobe.open({ storage: 'memory', template, buckets }), archived];
  renameSync(installed, moved);
  await assert.rejects(archived.ready(), { code: 'ERR_MODULE_NOT_FOUND' });
  renameSync(moved, installed);
  for (const db of databases)
    await db.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } });

  renameSync(installed, moved);
  for (const db of databases) {
    assert.match((await exportOf(db)).FailureMessage, /transfers-[\w-]+\.js/);
    assert.equal(await add(db), 1);
  }
  renameSync(moved, installed);
  for (const db of databases) {
    assert.equal((await exportOf(db)).ExportStatus, 'COMPLETED');
    await db.close();
  }
});
