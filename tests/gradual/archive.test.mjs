// A lost directory and its restore, during a rolling deployment or a rollback.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { temporaryDirectory } from '../js/support/layouts.mjs';
import { ids, NOTES, put } from '../support/life-cycle.mjs';
import { MemoryBucket } from '../support/memory-bucket.mjs';
import { importRelease, ORDERS, open, PACKAGES } from './releases.mjs';

const OLD_CLI = join(PACKAGES.old, 'dist', 'cli.js');

async function setUp(t) {
  for (const level of ['warn', 'error']) t.mock.method(console, level, () => {});
  const [root, bucket] = [await temporaryDirectory(t), new MemoryBucket()];
  const at = (name, more) => ({
    storage: { directory: join(root, name) },
    archive: { storage: bucket, ...more },
    template: NOTES,
  });
  /** Returns the items and the problems afterwards. */
  const write = async (release, options, id) => {
    const db = await open(t, release, options);
    await put(db, id);
    await db.flushArchive();
    const result = [...(await ids(db)), ...(await db.status()).problems.map(({ code }) => code)];
    await db.close();
    return result;
  };
  const restore = async (release, name) => {
    const { archive, storage } = at(name);
    await (await (await importRelease(release)).Snowglobe.restore({ archive }, { storage })).close();
  };
  return { bucket, at, write, restore };
}

for (const [first, second] of ORDERS) {
  test(`${second} continues what ${first} has restored after a loss`, async (t) => {
    const { at, write, restore } = await setUp(t);
    await write(first, at('lost'), 'a');
    await assert.rejects(open(t, 'new', at('data')), /is missing in/);
    await restore(first, 'data');
    assert.deepEqual(await write(second, at('data'), 'b'), ['a', 'b']);
    assert.deepEqual(await write(first, at('data'), 'c'), ['a', 'b', 'c']);
  });

  test(`${second} leaves a source live that has grown since a restore by ${first}`, async (t) => {
    const { at, write, restore } = await setUp(t);
    await write(first, at('data'), 'a');
    await restore(first, 'copy');
    await write(first, at('data'), 'b');
    assert.deepEqual(await write(second, at('copy'), 'c'), ['a', 'c', 'archiveConflict']);
  });

  test(`${second} opens a database of ${first} while the bucket is down`, async (t) => {
    const { bucket, at } = await setUp(t);
    const db = await open(t, first, at('data'));
    await put(db, 'a');
    await db.close();
    for (const method of ['get', 'list', 'put', 'create']) bucket[method] = () => Promise.reject(new Error('down'));
    assert.deepEqual(await ids(await open(t, second, at('data'))), ['a']);
  });
}

test('a database that has started afresh survives a rollback and the return from it', async (t) => {
  const { at, write } = await setUp(t);
  await write('old', at('lost'), 'lost');
  const [, replaces] = /replaces: '(.+?)'/.exec(await open(t, 'new', at('data')).catch(String));
  assert.deepEqual(await write('new', at('data', { replaces }), 'a'), ['a']);
  assert.deepEqual(await write('old', at('data'), 'b'), ['a', 'b']);
  assert.deepEqual(await write('new', at('data', { replaces }), 'c'), ['a', 'b', 'c']);
});

test('disposable servers of both releases follow each other, and the old one ignores the lease', async (t) => {
  const { bucket, at, write } = await setUp(t);
  const disposable = (name) => at(name, { restoreIfEmpty: true });
  const lease = () => [...bucket.values.keys()].filter((key) => key.includes('/lease/'));
  const written = [];
  for (const [release, directory] of [
    ['old', 'first'],
    ['new', 'first'],
    ['old', 'first'],
    ['new', 'first'],
    ['old', 'second'],
    ['new', 'third'],
  ]) {
    const before = lease();
    written.push(`${written.length}`);
    assert.deepEqual(await write(release, disposable(directory), written.at(-1)), written);
    if (release === 'old') assert.deepEqual(lease(), before);
  }

  const [archive, before] = [at('archive').storage.directory, lease()];
  for (const [key, value] of bucket.values) {
    await mkdir(dirname(join(archive, key)), { recursive: true });
    await writeFile(join(archive, key), value);
  }
  for (const command of ['list', 'verify', 'prune']) {
    const { stdout, stderr } = await promisify(execFile)(process.execPath, [OLD_CLI, 'archive', command, '--archive', archive]);
    assert.doesNotMatch(stdout + stderr, /lease/);
  }
  assert.ok(before.length > 0 && before.every((key) => existsSync(join(archive, key))));
});
