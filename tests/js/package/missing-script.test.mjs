// A reinstall removes the package's scripts for a moment, beside a process that has not loaded them all.
import assert from 'node:assert/strict';
import { cpSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { packageRoot } from '../../support/package.mjs';
import { add, optionsOf, TableName, template } from '../followers/counters.mjs';
import { sharedDirectory, until } from '../followers/support.mjs';

async function importCopy(folder) {
  for (const name of ['package.json', 'dist']) cpSync(join(packageRoot, name), join(folder, name), { recursive: true });
  return (await import(pathToFileURL(join(folder, 'dist', 'entries', 'node.js')))).Snowglobe;
}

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
  const Snowglobe = await importCopy(installed);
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

test('a follower with an archive takes over after an upgrade has removed its scripts', async (t) => {
  const { parent, directory } = sharedDirectory(t);
  const installed = join(parent, 'package');
  const options = optionsOf(directory, { archive: { storage: { directory: join(parent, 'archive') } } });
  const owner = await (await importCopy(join(parent, 'other'))).open(options);
  const follower = await (await importCopy(installed)).open(options);
  assert.equal(await add(follower), 1);
  renameSync(installed, join(parent, 'moved'));
  await owner.close();
  assert.equal(await add(follower), 2);
  await follower.close();
});
