// The owner of what root creates in another user's directory.
import assert from 'node:assert/strict';
import { chownSync, linkSync, lstatSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { DirectoryStorage } from 'snowglobe';
import { add, TableName } from '../followers/counters.mjs';
import { sharedDirectory, until } from '../followers/support.mjs';

const [UID, GID] = [65_534, 65_533];
const needsRoot = { skip: process.geteuid?.() !== 0 && 'not applicable: only root can give files away' };
const BYTE = Uint8Array.of(1);

function ownersIn(folder) {
  const stats = ['', ...readdirSync(folder, { recursive: true })].map((path) => lstatSync(join(folder, path)));
  return [...new Set(stats.map(({ uid, gid }) => `${uid}:${gid}`))];
}

test('a database, its archive and its exports belong to the owner of their folder', needsRoot, async (t) => {
  const { parent, open } = sharedDirectory(t);
  chownSync(parent, UID, GID);
  const [storage, reports] = ['backups/shop', 'reports'].map((name) => ({ directory: join(parent, name) }));
  const db = await open({ archive: { storage }, buckets: { reports } });
  await db.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } });
  await add(db);
  await db.compact();
  await add(db);
  const { TableArn } = (await db.describeTable({ TableName })).Table;
  const { ExportArn } = (await db.exportTableToPointInTime({ TableArn, S3Bucket: 'reports' })).ExportDescription;
  await until(async () => (await db.describeExport({ ExportArn })).ExportDescription.ExportStatus !== 'IN_PROGRESS');
  await db.close();
  assert.deepEqual([readdirSync(parent).sort(), ownersIn(parent)], [['backups', 'data', 'reports'], [`${UID}:${GID}`]]);
});

test('so does what a crash would leave, but nothing behind a link', needsRoot, async (t) => {
  const { parent, directory } = sharedDirectory(t);
  const outside = join(parent, 'outside');
  for (const folder of [directory, outside]) mkdirSync(folder);
  chownSync(directory, UID, GID);
  const storage = await DirectoryStorage.open(directory);
  await storage.append('db/log', BYTE);
  assert.deepEqual(ownersIn(directory), [`${UID}:${GID}`]);

  const before = ownersIn(outside);
  symlinkSync(outside, join(directory, 'entries', 'linked'));
  await storage.put('linked/folder/value', BYTE);
  writeFileSync(join(outside, 'file'), '');
  for (const link of [symlinkSync, linkSync]) {
    link(join(outside, 'file'), join(directory, 'JOURNAL.new'));
    await storage.batch([{ key: 'db/value', value: BYTE }]);
  }
  await storage.close();
  assert.deepEqual(ownersIn(outside), before);
});
