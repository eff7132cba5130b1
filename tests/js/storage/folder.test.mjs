// How a folder keeps keys: names that every system tells apart, nothing left of what is deleted, and what earlier releases have stored.

import assert from 'node:assert/strict';
import files, { mkdir, mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { DirectoryStorage, Snowglobe } from 'snowglobe';
import { movieTable } from '../../support/movies.mjs';

async function folder(t) {
  const directory = await mkdtemp(join(tmpdir(), 'snowglobe-folder-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

const entries = (directory) => readdir(join(directory, 'entries'), { recursive: true });

test('names differ in more than their capitals, and are none that Windows keeps for itself', async (t) => {
  const directory = await folder(t);
  const storage = await DirectoryStorage.open(directory);
  const keys = [
    'Shop/1',
    'shop/1',
    'SHOP/1',
    'con/1',
    'NUL/1',
    'lpt1/1',
    'a*b/1',
    'é/1',
    '../1',
    '/1',
    `${'X'.repeat(200)}/1`,
  ].sort();
  for (const key of keys) await storage.put(key, new TextEncoder().encode(key));
  assert.deepEqual(await storage.list(''), keys);
  for (const key of keys) assert.equal(new TextDecoder().decode(await storage.get(key)), key);
  const names = await readdir(join(directory, 'entries'));
  assert.equal(new Set(names.map((name) => name.toLowerCase())).size, keys.length);
  for (const name of names) assert.doesNotMatch(name, /^(con|nul|lpt1)$|[*<>:"|?\\]/i);
  await storage.close();
});

test('deleting leaves no empty folders', async (t) => {
  const directory = await folder(t);
  const storage = await DirectoryStorage.open(directory);
  await storage.put('shop/chunk/1/0', Uint8Array.of(1));
  await storage.put('shop/manifest/1', Uint8Array.of(1));
  await storage.delete('shop/chunk/1/0');
  assert.deepEqual((await entries(directory)).sort(), ['shop', join('shop', 'manifest'), join('shop', 'manifest', '1')]);
  await storage.batch([{ key: 'shop/manifest/1' }]);
  assert.deepEqual(await entries(directory), []);
  assert.deepEqual(await storage.list('shop/'), []);
  await storage.close();
});

test('a list reads the folders of its prefix, and passes over what others have put there', async (t) => {
  const directory = await folder(t);
  const storage = await DirectoryStorage.open(directory);
  for (const key of ['a/b/1', 'a/b/2', 'a/bc/1', 'ab/1']) await storage.put(key, Uint8Array.of(1));
  await writeFile(join(directory, 'entries', 'a', '100% mine.txt'), '');
  assert.deepEqual(await storage.list('a/b'), ['a/b/1', 'a/b/2', 'a/bc/1']);
  assert.deepEqual(await storage.list('a/b/'), ['a/b/1', 'a/b/2']);
  await storage.close();
});

test('a database of an earlier release is found under its old name', async (t) => {
  const directory = await folder(t);
  const options = { name: 'MyShop', storage: { directory } };
  const db = await Snowglobe.open(options);
  await db.createTable(movieTable);
  await db.close();
  // As it was written before: with its capitals, and with folders that had become empty.
  const [name] = await readdir(join(directory, 'entries'));
  await rename(join(directory, 'entries', name), join(directory, 'entries', 'MyShop'));
  await mkdir(join(directory, 'entries', 'MyShop', 'chunk', '7'), { recursive: true });
  const again = await Snowglobe.open(options);
  assert.deepEqual((await again.listTables()).TableNames, [movieTable.TableName]);
  await again.close();
  assert.ok(!(await entries(directory)).some((path) => path.endsWith('7')));
});

/** Runs `work` while `replacement(original, ...args)` stands in for a function of `node:fs/promises`. */
async function replacing(name, replacement, work) {
  const original = files[name];
  files[name] = (...args) => replacement(original, ...args);
  syncBuiltinESMExports();
  try {
    return await work();
  } finally {
    files[name] = original;
    syncBuiltinESMExports();
  }
}

const temporaryFiles = async (directory) =>
  (await readdir(directory, { recursive: true })).filter((path) => path.endsWith('~') || path.startsWith('JOURNAL'));

test('opening and listing do not read the directories of other prefixes', async (t) => {
  const directory = await folder(t);
  const first = await DirectoryStorage.open(directory);
  for (const key of ['shop/segment/1', 'shop/journal/1', 'shop/key']) await first.put(key, Uint8Array.of(1));
  await first.close();
  const read = [];
  const record = (original, path, options) => {
    read.push(path);
    return original(path, options);
  };
  await replacing('readdir', record, async () => {
    const storage = await DirectoryStorage.open(directory);
    assert.deepEqual(await storage.list('shop/journal/'), ['shop/journal/1']);
    assert.deepEqual(await storage.list('shop/j'), ['shop/journal/1']);
    assert.deepEqual(await storage.list('shop/key'), ['shop/key']);
    assert.deepEqual(await storage.list('shops'), []);
    await storage.close();
  });
  assert.ok(read.includes(join(directory, 'entries', 'shop', 'journal')));
  assert.ok(!read.includes(join(directory, 'entries', 'shop', 'segment')));
});

test("an earlier release's committed batch is completed, and its other temporary files are removed", async (t) => {
  const directory = await folder(t);
  const pages = join(directory, 'entries', 'shop', 'page');
  await mkdir(pages, { recursive: true });
  for (const name of ['1', '2~', '3~']) await writeFile(join(pages, name), name);
  await writeFile(join(directory, 'JOURNAL'), JSON.stringify({ put: ['shop/page/2'], delete: ['shop/page/1'] }));
  await writeFile(join(directory, 'JOURNAL.new'), '{"put":["sho');
  const storage = await DirectoryStorage.open(directory);
  assert.deepEqual(await readdir(pages), ['2']);
  assert.deepEqual(await temporaryFiles(directory), []);
  await storage.close();
});

const WRITES = {
  put: (storage) => storage.put('a/1', Uint8Array.of(2)),
  batch: (storage) => storage.batch(['a/1', 'b/1'].map((key) => ({ key, value: Uint8Array.of(2) }))),
};

for (const [name, write] of Object.entries(WRITES)) {
  test(`a crash before any rename of a ${name} leaves all of it or none, and no temporary file after reopening`, async (t) => {
    const [directory, crashes] = [await folder(t), await folder(t)];
    const storage = await DirectoryStorage.open(directory);
    await storage.put('a/1', Uint8Array.of(1));
    const copies = [];
    let uncommitted;
    const copyFirst = async (original, from, to) => {
      copies.push(join(crashes, `${copies.length}`));
      await files.cp(directory, copies.at(-1), { recursive: true, filter: (path) => !path.endsWith('LOCK') });
      // The first rename to a name that is not temporary is the commit point.
      if (!to.endsWith('~')) uncommitted ??= copies.length;
      return original(from, to);
    };
    await replacing('rename', copyFirst, () => write(storage));
    await storage.close();
    assert.equal(copies.length > uncommitted, name === 'batch');
    for (const [at, copy] of copies.entries()) {
      assert.notDeepEqual(await temporaryFiles(copy), []);
      const reopened = await DirectoryStorage.open(copy);
      const expected = at < uncommitted ? [Uint8Array.of(1), undefined] : [Uint8Array.of(2), Uint8Array.of(2)];
      assert.deepEqual([await reopened.get('a/1'), await reopened.get('b/1')], expected);
      assert.deepEqual(await temporaryFiles(copy), []);
      await reopened.close();
    }
  });
}

test('a failed put or batch leaves no temporary file', async (t) => {
  const directory = await folder(t);
  const storage = await DirectoryStorage.open(directory);
  const [key, value] = ['x'.repeat(300), Uint8Array.of(1)];
  await assert.rejects(storage.put(key, value), { name: 'StorageError' });
  await assert.rejects(storage.batch(['a/1', key].map((key) => ({ key, value }))), { name: 'StorageError' });
  assert.deepEqual(await temporaryFiles(directory), []);
  assert.deepEqual(await entries(directory), []);
  await storage.close();
});

test('a put works if the entries are on another file system', async (t) => {
  const directory = await folder(t);
  const storage = await DirectoryStorage.open(directory);
  const withinFolder = async (original, from, to) => {
    if (from !== `${to}~`) throw Object.assign(new Error('cross-device link'), { code: 'EXDEV' });
    return original(from, to);
  };
  await replacing('rename', withinFolder, () => storage.put('a/1', Uint8Array.of(1)));
  assert.deepEqual(await storage.get('a/1'), Uint8Array.of(1));
  assert.deepEqual(await temporaryFiles(directory), []);
  await storage.close();
});
