// Writes archive-states.json: a directory with its `home`, and its bucket, which has a window that retention has just moved, and the
// incarnation of a `restoreIfEmpty` that was interrupted.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { DirectoryStorage, Snowglobe } from 'snowglobe';
import { newDirectory } from '../js/archive/restore-support.mjs';
import { MemoryBucket } from '../support/memory-bucket.mjs';
import { ID_TABLE } from '../support/storage.mjs';
import { WRITTEN_AT } from './archive-histories.mjs';

async function valuesOf(storage) {
  const values = {};
  for (const key of await storage.list('')) values[key] = Buffer.from(await storage.get(key)).toString('base64');
  return values;
}

const [bucket, storage] = [new MemoryBucket(), newDirectory()];
const archive = { storage: bucket, days: 1, restoreIfEmpty: true };
for (const id of [-3, 0]) {
  Date.now = () => WRITTEN_AT + id * 86_400_000 + Math.floor(performance.now());
  const db = await Snowglobe.open({ storage, archive: { ...archive, restoreIfEmpty: id === 0 }, template: ID_TABLE });
  await db.documentClient().put({ TableName: ID_TABLE.TableName, Item: { id } });
  await db.close();
}
await assert.rejects(Snowglobe.open({ storage: newDirectory(), archive, onProgress: () => assert.fail() }));
const fixture = { bucket: await valuesOf(bucket), directory: await valuesOf(await DirectoryStorage.open(storage.directory)) };
writeFileSync(new URL('archive-states.json', import.meta.url), `${JSON.stringify(fixture, null, 2)}\n`);
process.exit();
