// Buckets in which a restored database was deleted. `node tests/released/archive-deletions.mjs CHECKOUT VERSION` adds those of a built
// checkout to archive-deletions.json. The ancestor in each has one item.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { MemoryBucket } from '../support/memory-bucket.mjs';
import { ID_TABLE } from '../support/storage.mjs';
import { WRITTEN_AT } from './archive-histories.mjs';

const FILE = new URL('archive-deletions.json', import.meta.url);
const DAY_MS = 86_400_000;
const { TableName } = ID_TABLE;

const [checkout, version] = process.argv.slice(2);
const load = (path) => import(pathToFileURL(resolve(checkout, path)).href);
const { Snowglobe } = await load('target/js/entries/node.js');
const { openBucket } = await load('target/js/deployments/archive/bucket.js');
const { historiesOf } = await load('target/js/database/archive/histories.js');
const { prune, removeHistory } = await load('target/js/database/archive/retention.js');

const encoded = ({ values }) =>
  Object.fromEntries([...values].map(([key, value]) => [key, Buffer.from(value).toString('base64')]));

async function rehearsal({ hasBackup, isRestored, isPruned }) {
  const [root, bucket] = [await mkdtemp(join(tmpdir(), 'snowglobe-')), new MemoryBucket()];
  const optionsIn = (folder, days) => ({
    name: 'shop',
    storage: { directory: join(root, folder) },
    archive: { storage: bucket, days, restoreIfEmpty: folder === 'rehearsal' },
    template: ID_TABLE,
  });
  const db = await Snowglobe.open(optionsIn('production'));
  await db.documentClient().put({ TableName, Item: { id: 1 } });
  if (hasBackup) await db.createBackup({ TableName, BackupName: 'backup' });
  await db.close();
  const options = optionsIn('rehearsal', isPruned ? 1 : undefined);
  await (await (isRestored ? Snowglobe.restore({ archive: bucket, from: 'shop' }, options) : Snowglobe.open(options))).close();
  await Snowglobe.delete(options);
  if (isPruned) await prune(openBucket(bucket), 'shop', { now: Date.now() + 2 * DAY_MS });
  await rm(root, { recursive: true });
  return encoded(bucket);
}

async function destroyedObject({ name, isRemoved }) {
  const { ArchivedShop } = await load('tests/js/cloudflare/archive-support.mjs');
  const shop = new ArchivedShop({ splitBytes: undefined });
  shop.root.id.name = name;
  await shop.put([1]);
  await shop.untilAsleep();
  shop.root.restore({ values: new Map() });
  await shop.wait(shop.db.restore({}));
  await shop.untilAsleep();
  await shop.inside(shop.root, (host) => host.destroy());
  const all = await shop.wait(historiesOf(openBucket(shop.bucket), 'shop'));
  if (isRemoved) await shop.wait(removeHistory(all.at(-1), all));
  return encoded(shop.bucket);
}

Date.now = () => WRITTEN_AT + Math.floor(performance.now());
const fixture = existsSync(FILE) ? JSON.parse(readFileSync(FILE)) : {};
fixture[version] = {
  directories: {
    continued: await rehearsal({}),
    'continued with a backup': await rehearsal({ hasBackup: true }),
    restored: await rehearsal({ isRestored: true }),
    pruned: await rehearsal({ hasBackup: true, isPruned: true }),
  },
  // They come last, because the simulation replaces the timers.
  objects: {
    named: await destroyedObject({ name: 'acme' }),
    unnamed: await destroyedObject({}),
    removed: await destroyedObject({ isRemoved: true }),
  },
};
writeFileSync(FILE, `${JSON.stringify(fixture, null, 2)}\n`);
process.exit();
