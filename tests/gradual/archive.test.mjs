// A lost directory and its restore, during a rolling deployment or a rollback.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../js/support/layouts.mjs';
import { ids, NOTES, put } from '../support/life-cycle.mjs';
import { MemoryBucket } from '../support/memory-bucket.mjs';
import { importRelease, ORDERS, open } from './releases.mjs';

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
