// Directory archives of IDs that Windows and macOS cannot keep apart. `node tests/released/archive-names.mjs PACKAGE FILE` writes a fixture:
// archive-names.json is by 16f3d10e, and archive-aliases.json by the first release with aliases.

import { mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { ID_TABLE } from '../support/storage.mjs';

export const NAMES = ['Shop', 'shop', 'SHOP', 'aux', 'shop.'];

/** Puts an item that names its database, and archives it. The clock is fixed, so that a fixture never leaves its retention. */
export async function write(Snowglobe, directory, storage, name, id) {
  const clock = () => Date.UTC(2026, 0, 1, id);
  const db = await Snowglobe.open({ name, storage: { directory }, archive: { storage }, template: ID_TABLE, clock });
  await db.documentClient().put({ TableName: ID_TABLE.TableName, Item: { id, name } });
  await db.flushArchive();
  await db.close();
}

/** The files below a folder, as `[path, bytes]`. */
export async function filesOf(root) {
  const files = [];
  for (const path of (await readdir(root, { recursive: true })).sort())
    if ((await stat(join(root, path))).isFile()) files.push([path, await readFile(join(root, path))]);
  return files;
}

if (import.meta.url === pathToFileURL(process.argv[1]).href) {
  const { Snowglobe } = await import(pathToFileURL(process.argv[2]));
  const root = await mkdtemp(join(tmpdir(), 'snowglobe-'));
  for (const name of NAMES) await write(Snowglobe, join(root, 'data'), { directory: join(root, 'archive') }, name, 1);
  const files = (await filesOf(root)).filter(([path]) => !path.includes('/reserve/'));
  const values = Object.fromEntries(files.map(([path, bytes]) => [path, bytes.toString('base64')]));
  await writeFile(process.argv[3], `${JSON.stringify(values, undefined, 2)}\n`);
  await rm(root, { recursive: true });
}
