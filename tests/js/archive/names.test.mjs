// IDs that differ only in case, or that Windows reserves: in a directory, and in copies between it and a bucket.

import '../../support/tmpfs.mjs';
import assert from 'node:assert/strict';
import fs, { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { filesOf, NAMES, write } from '../../released/archive-names.mjs';
import { Machine } from '../../support/fake-machine.mjs';
import { Volume } from '../../support/fake-volume.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { load } from '../support/compiled.mjs';

const { MemoryStorage, Snowglobe } = await load('entries/node.js');
const { openBucket } = await load('deployments/archive/bucket.js');
const { Archive } = await load('database/archive/archive.js');
const { listArchives } = await load('database/archive/histories.js');
const { erase } = await load('database/archive/retention.js');
const { verifyArchive } = await load('database/archive/verification.js');

async function temporary(t) {
  const root = await mkdtemp(join(tmpdir(), 'snowglobe-'));
  t.after(() => rm(root, { recursive: true }));
  return { root, data: join(root, 'data'), archive: { directory: join(root, 'archive') } };
}

/** Serves the paths below `directory` from a fake volume. */
function mount(t, { directory }, options) {
  const { files } = new Machine(new Volume(options), { name: 'a', isLocal: true, wait() {} }).spawn();
  for (const [name, fake] of Object.entries(files).filter(([name]) => name !== 'constants')) {
    const real = fs[name];
    t.mock.method(fs, name, (...args) => (`${args[0]}`.startsWith(directory) ? fake : real)(...args));
  }
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
}

async function copyInto(root, files) {
  for (const [path, bytes] of files) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), bytes);
  }
}

async function fixture(name) {
  const values = JSON.parse(await readFile(new URL(`../../released/${name}.json`, import.meta.url)));
  return Object.entries(values).map(([path, text]) => [path, Buffer.from(text, 'base64')]);
}

async function restored(archive, from, at) {
  const db = await Snowglobe.restore({ archive, from, at }, { storage: 'memory' });
  const { Items } = await db.documentClient().scan({ TableName: ID_TABLE.TableName });
  await db.close();
  return Items.map(({ id, name }) => `${name} ${id}`).sort();
}

/** Each ID restores its own items, adds one, and keeps its history. */
async function checkContinues(data, archive, count) {
  for (const name of NAMES) {
    const items = (length) => Array.from({ length }, (_, at) => `${name} ${at + 1}`);
    assert.deepEqual(await restored(archive, name), items(count));
    await write(Snowglobe, data, archive, name, count + 1);
    assert.deepEqual(await restored(archive, name), items(count + 1));
    assert.deepEqual(await restored(archive, name, Date.UTC(2026, 0, 1, 1, 30)), items(1));
    const bucket = openBucket(archive);
    const [id, ...others] = await listArchives(bucket, name);
    assert.deepEqual([others, (await verifyArchive(new Archive(bucket, id))).problems], [[], []]);
  }
}

for (const system of ['Linux', 'Windows']) {
  test(`IDs that start at the same time stay apart on ${system}, and are erased separately`, async (t) => {
    const { data, archive } = await temporary(t);
    if (system === 'Windows') mount(t, archive, { ignoresCase: true, reservesNames: true });
    await Promise.all(NAMES.map((name, at) => write(Snowglobe, data + at, archive, name, 1)));
    const folders = (await readdir(archive.directory)).map((name) => name.toLowerCase());
    assert.deepEqual(
      folders,
      [...new Set(folders)].filter((name) => !['aux', 'shop.'].includes(name)),
    );
    await assert.rejects(restored(archive, 'sHop'), { name: 'ResourceNotFoundException' });
    const bucket = openBucket(archive);
    const ids = await listArchives(bucket);
    assert.deepEqual(ids.map(({ source }) => source).sort(), NAMES.toSorted());
    for (const id of ids) {
      assert.deepEqual(await restored(archive, id.source), [`${id.source} 1`]);
      await erase(new Archive(bucket, id));
    }
    assert.deepEqual(await readdir(archive.directory), ['.staging']);
  });
}

for (const name of ['archive-names', 'archive-aliases']) {
  test(`${name}: it continues in its directory, in a copy in a bucket, and in a copy of that`, async (t) => {
    const { root, data, archive } = await temporary(t);
    await copyInto(root, await fixture(name));
    const folders = await readdir(archive.directory);
    await checkContinues(data, archive, 1);

    const bucket = new MemoryStorage();
    bucket.create = async (key, value) => !(await bucket.get(key)) && bucket.put(key, value).then(() => true);
    await assert.rejects(restored(bucket, 'aux'), { name: 'ResourceNotFoundException' });
    for (const [key, value] of await filesOf(archive.directory)) await bucket.put(key, value);
    await checkContinues(data, bucket, 2);

    const directory = join(root, 'copy');
    for (const key of await bucket.list('')) await copyInto(directory, [[key, await bucket.get(key)]]);
    await checkContinues(data, { directory }, 3);
    assert.deepEqual((await readdir(directory)).sort(), ['.staging', ...folders].sort());
  });

  test(`${name}: it continues on a file system that ignores case`, async (t) => {
    const { root, data, archive } = await temporary(t);
    mount(t, archive, { ignoresCase: true });
    await copyInto(root, await fixture(name));
    await checkContinues(data, archive, 1);
  });
}

test('an archive can be moved to another name on a file system that ignores case', async (t) => {
  const { data, archive } = await temporary(t);
  mount(t, archive, { ignoresCase: true });
  await write(Snowglobe, data, archive, 'Shop', 1);
  for (const folder of [archive.directory, join(archive.directory, '_databases')])
    await fs.rename(join(folder, 'Shop'), join(folder, 'Mall'));
  assert.deepEqual(await restored(archive, 'Mall'), ['Shop 1']);
});
