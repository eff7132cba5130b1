// Writes what a release stores of the program's database: `node tests/released/make.mjs RELEASE PACKAGE` with the release's
// commit and the folder of its built package. What is there of a release is never written again: every later release must
// open it.

import assert from 'node:assert/strict';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import {
  change,
  ENCRYPTION_KEY,
  fill,
  OPTIONS,
  REGION_OPTIONS,
  REGIONS,
  read,
  remember,
  rememberMore,
  replicate,
  STRONG_REGIONS,
  tune,
  unite,
} from './program.mjs';

/** Writes the values of a storage into a file. */
async function save(file, storage) {
  const entries = [];
  for (const key of await storage.list('')) {
    entries.push({ key, value: Buffer.from(await storage.get(key)).toString('base64') });
  }
  await writeFile(join(place, file), `${JSON.stringify(entries, undefined, 1)}\n`);
}

const [release, built] = process.argv.slice(2);
assert(release && built, 'usage: node tests/released/make.mjs RELEASE PACKAGE');
const { MemoryStorage, Snowglobe } = await import(pathToFileURL(resolve(built, 'dist/entries/node.js')).href);
const place = join(fileURLToPath(new URL('fixtures', import.meta.url)), release);
await mkdir(place);

// IndexedDB holds what any adapter is handed: values under keys.
const pairs = new MemoryStorage();
const directory = join(place, 'folder');
const origin = await Snowglobe.open({ ...OPTIONS, storage: 'memory' });
await fill(origin);
const filled = await origin.snapshot();
await origin.close();
const remembers = 'createBackup' in Snowglobe.prototype;
const encrypts = 'changeKey' in Snowglobe.prototype;
const options = {
  ...OPTIONS,
  ...(remembers && { buckets: { archive: new MemoryStorage() } }),
  ...(encrypts && { encryptionKey: ENCRYPTION_KEY }),
};
let expected;
for (const storage of [{ directory }, pairs]) {
  // What is restored is a checkpoint. Later changes are in the journal behind it.
  const db = await Snowglobe.restore(filled, { ...options, storage });
  if (remembers) {
    await remember(db);
    // A checkpoint that has this, too. Otherwise, the database makes one after megabytes of changes.
    await (db.keeper ?? db.session.persistence).storeAll();
    await rememberMore(db);
  }
  await change(db);
  const seen = await read(db);
  expected ??= { release, isEncrypted: encrypts, ...seen };
  assert.deepEqual({ ...expected, ...seen }, expected);
  if (storage === pairs) await writeFile(join(place, 'snapshot'), await db.snapshot({ plaintext: true }));
  await db.close();
}
await rm(join(directory, 'LOCK'), { force: true });
await save('indexeddb.json', pairs);
if ('openRegions' in Snowglobe) {
  const several = new MemoryStorage();
  const regions = await Snowglobe.openRegions(REGIONS, { ...REGION_OPTIONS, storage: several });
  await replicate(regions);
  await writeFile(join(place, 'scaled-snapshot'), await regions.get(REGIONS[0]).snapshot());
  await regions.close();
  await save('regions.json', several);
  const strong = new MemoryStorage();
  const united = await Snowglobe.openRegions(STRONG_REGIONS, { ...REGION_OPTIONS, storage: strong });
  await unite(united);
  await united.close();
  await save('strong.json', strong);
  const own = new MemoryStorage();
  const differing = await Snowglobe.openRegions(REGIONS, { ...REGION_OPTIONS, storage: own });
  await tune(differing);
  await differing.close();
  await save('tuned.json', own);
}
await writeFile(join(place, 'expected.json'), `${JSON.stringify(expected, undefined, 1)}\n`);
