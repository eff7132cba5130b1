// Writes archive-creation.json: a directory whose database was created and never written, and a bucket that could not delete its probe.

import { writeFileSync } from 'node:fs';
import { DirectoryStorage, Snowglobe } from 'snowglobe';
import { newDirectory } from '../js/archive/restore-support.mjs';
import { MemoryBucket } from '../support/memory-bucket.mjs';

async function valuesOf(storage) {
  const values = {};
  for (const key of await storage.list('')) values[key] = Buffer.from(await storage.get(key)).toString('base64');
  return values;
}

const [bucket, storage] = [new MemoryBucket(), newDirectory()];
bucket.batch = () => Promise.reject(new Error('locked'));
const db = await Snowglobe.open({ storage, archive: { storage: bucket }, clock: () => Date.UTC(2026, 0, 1) });
bucket.create = () => Promise.reject(new Error('down'));
await db.close();
const fixture = { bucket: await valuesOf(bucket), directory: await valuesOf(await DirectoryStorage.open(storage.directory)) };
writeFileSync(new URL('archive-creation.json', import.meta.url), `${JSON.stringify(fixture, null, 2)}\n`);
process.exit();
