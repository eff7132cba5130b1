// Writes disposable.json: the archive of a sync server that was closed cleanly, and a directory in each state of `restoreIfEmpty`.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { DirectoryStorage, Snowglobe } from 'snowglobe';
import { syncTable } from 'snowglobe/sync/server';
import { newDirectory } from '../js/archive/restore-support.mjs';
import { MemoryBucket } from '../support/memory-bucket.mjs';

async function valuesOf(storage) {
  const values = {};
  for (const key of await storage.list('')) values[key] = Buffer.from(await storage.get(key)).toString('base64');
  return values;
}

Date.now = () => Date.UTC(2025, 0) + Math.floor(performance.now());
const open = (storage, archived, more) =>
  Snowglobe.open({ storage, archive: { storage: archived, restoreIfEmpty: true }, ...more });
const bucket = new MemoryBucket();
const hanging = () => Object.assign(bucket.copy(), { create: () => new Promise(() => {}), put: () => new Promise(() => {}) });
const [source, interrupted] = [newDirectory(), newDirectory()];

await (await Snowglobe.open({ storage: source, archive: { storage: bucket }, template: [syncTable] })).close();
const db = await open(source, bucket);
await db.documentClient().put({ TableName: syncTable.TableName, Item: { pk: 'log#a', sk: -1, number: 0, token: 'first' } });
await db.close();
await assert.rejects(open(interrupted, hanging(), { onProgress: () => assert.fail() }));

const directories = {};
for (const [{ directory }, before, after] of [
  [source, 'closed', 'reopened'],
  [interrupted, 'restoring', 'restoring clean'],
]) {
  const storage = await DirectoryStorage.open(directory);
  directories[before] = await valuesOf(storage);
  void open(storage, hanging());
  await sleep(800);
  directories[after] = await valuesOf(storage);
}
writeFileSync(
  new URL('disposable.json', import.meta.url),
  `${JSON.stringify({ bucket: await valuesOf(bucket), directories }, null, 2)}\n`,
);
process.exit();
