// Databases with the temporary keys and files that a crash leaves. `node tests/released/leftovers.mjs` wrote leftovers.json on the build of
// d2c99c2f. It is never written again.

import assert from 'node:assert/strict';
import files from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Store } from '../js/shared/store.mjs';
import { LAYOUTS, put, withDatabase } from '../js/support/layouts.mjs';
import { ID_TABLE, until } from '../support/storage.mjs';
import { encodeValues, writeJson } from './values.mjs';

/** The values of a store after the first write of a key that matches `pattern`, during `play`. Item 0 is in a segment, and item 1 in the journal. */
async function interrupted(layout, pattern, play) {
  const store = new Store();
  const storage = Object.assign(LAYOUTS[layout](store), { maxValueBytes: 2_000 });
  await withDatabase({ storage, template: ID_TABLE }, async (db) => {
    await put(db, 0);
    await db.compact();
    await put(db, 1);
  });
  let values;
  storage.after = () => {
    const [first, ...others] = [...store.values.keys()].filter((key) => pattern.test(key));
    // The pieces are written concurrently, so a crash may leave any of them.
    if (first !== undefined) values ??= new Map([...store.values].filter(([key]) => !others.includes(key)));
  };
  await withDatabase({ storage }, async (db) => {
    db.on('storage', () => {});
    await play(db, storage);
    await until(() => values);
  });
  return encodeValues(values);
}

async function writeOutage(db, storage) {
  storage.before = (method) => assert.notEqual(method, 'create');
  await assert.rejects(put(db, 2));
  storage.before = undefined;
}

/** A directory on Windows, where the lock is also renamed before its deletion. No renamed file is deleted. */
async function directory() {
  Object.defineProperty(process, 'platform', { value: 'win32' });
  const { unlink } = files.promises;
  files.promises.unlink = async (path) => (path.endsWith('.deleted') ? undefined : unlink(path));
  syncBuiltinESMExports();
  const directory = files.mkdtempSync(join(tmpdir(), 'snowglobe-leftovers-'));
  await withDatabase({ storage: { directory }, template: ID_TABLE }, async (db) => {
    for (const id of [0, 2]) await put(db, id);
    await db.compact();
    await db.documentClient().delete({ TableName: ID_TABLE.TableName, Key: { id: 2 } });
    await db.compact();
    await put(db, 1);
  });
  const entries = files.readdirSync(directory, { recursive: true }).map((name) => join(directory, name));
  const values = entries
    .filter((path) => files.statSync(path).isFile())
    .map((path) => [relative(directory, path), files.readFileSync(path)]);
  files.rmSync(directory, { recursive: true });
  return encodeValues(new Map(values));
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  await writeJson('leftovers', {
    trial: await interrupted('locked', /\/reserve\/4/, (db) => db.status()),
    probe: await interrupted('shared', /\/slot\/probe/, writeOutage),
    directory: await directory(),
  });
}
