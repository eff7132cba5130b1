// Directories and buckets with several incarnations. `node tests/released/archive-histories.mjs PACKAGE` writes archive-histories.json:
// `legacy` by that package, which is 16f3d10e, and the rest by the first release with origins.

import { existsSync, readFileSync } from 'node:fs';
import { cp, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { gunzipSync, gzipSync } from 'node:zlib';
import { load } from '../js/support/compiled.mjs';
import { ID_TABLE } from '../support/storage.mjs';

const FILE = new URL('archive-histories.json', import.meta.url);
const { TableName } = ID_TABLE;

export const HISTORIES = existsSync(FILE) ? JSON.parse(readFileSync(FILE)) : undefined;
export const WRITTEN_AT = Date.UTC(2026, 11, 1);
export const KEY = new Uint8Array(32).fill(7);

export const valuesOf = (files) =>
  new Map(Object.entries(files).map(([path, text]) => [path, gunzipSync(Buffer.from(text, 'base64'))]));

export const optionsIn = (root, folder) => ({
  name: 'shop',
  storage: { directory: join(root, folder) },
  archive: { storage: { directory: join(root, 'bucket') } },
  encryptionKey: KEY,
  template: ID_TABLE,
});

async function capture(kept, scenario) {
  const root = await mkdtemp(join(tmpdir(), 'snowglobe-'));
  await scenario(root, (folder) => optionsIn(root, folder));
  const files = {};
  for (const path of (await readdir(root, { recursive: true })).sort()) {
    const [, name] = kept.exec(path) ?? [];
    if (name && (await stat(join(root, path))).isFile())
      files[name] = gzipSync(await readFile(join(root, path))).toString('base64');
  }
  await rm(root, { recursive: true });
  return files;
}

async function put(opening, id, then) {
  const db = await opening;
  await db.documentClient().put({ TableName, Item: { id } });
  await then?.(db);
  await db.close();
}

async function write(Released) {
  const { Snowglobe } = await load('entries/node.js');
  const { openBucket } = await load('deployments/archive/bucket.js');
  const { chooseHistory, historiesOf } = await load('database/archive/histories.js');
  const { recordName } = await load('database/archive/names.js');
  const histories = (at) => historiesOf(openBucket(at('').archive.storage), 'shop', { keys: [KEY] });
  const name = async ({ archive, notes }) => recordName(archive, notes, 'acme', await archive.dataKey(0)());
  const restore = (Class, options) => Class.restore({ archive: options.archive }, options);
  const kept = /^((?:bucket|data)\/.*)/;
  return {
    tenant: await capture(/^bucket\/(.*)/, async (_, at) => {
      for (const id of [1, 2, 3]) await put(Snowglobe.open(at('data')), id);
      await name((await histories(at))[0]);
    }),
    legacy: await capture(kept, async (_, at) => {
      await put(Released.open(at('lost')), 1);
      await put(Released.open(at('source')), 2);
      await put(restore(Released, at('data')), 3);
    }),
    current: await capture(kept, async (root, at) => {
      await put(Snowglobe.open(at('deleted')), 0);
      await Snowglobe.delete(at('deleted'));
      await put(Snowglobe.open(at('lost')), 1, (db) => db.createBackup({ TableName, BackupName: 'lost' }));
      await put(Snowglobe.open(at('source')), 2);
      const all = await histories(at);
      await chooseHistory(all[2], all, Date.now());
      await rm(join(root, 'bucket/shop', all[1].incarnation, '0/base'), { recursive: true });
      await cp(join(root, 'source'), join(root, 'copy'), { recursive: true });
      await put(Snowglobe.open(at('copy')), 9);
      await put(Snowglobe.open(at('source')), 2, (db) => db.flushArchive({ restart: true }));
      await put(restore(Snowglobe, at('data')), 3, (db) => db.flushArchive());
      await name((await histories(at)).at(-1));
    }),
  };
}

if (import.meta.url === pathToFileURL(process.argv[1]).href) {
  Date.now = () => WRITTEN_AT + Math.floor(performance.now());
  const { Snowglobe } = await import(pathToFileURL(process.argv[2]));
  await writeFile(FILE, `${JSON.stringify(await write(Snowglobe), undefined, 2)}\n`);
}
