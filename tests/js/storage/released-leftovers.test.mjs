// The frozen databases of tests/released/leftovers.mjs.

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { decodeValues, readJson } from '../../released/values.mjs';
import { Store } from '../shared/store.mjs';
import { ids, LAYOUTS, put, TableName, textOf, withDatabase } from '../support/layouts.mjs';

const fixture = readJson('leftovers');

/** The database opens with both items, and keeps a further one through a checkpoint. */
async function assertUsable(storage) {
  await withDatabase({ storage }, async (db) => {
    const { Items } = await db.documentClient().scan({ TableName });
    assert.deepEqual(
      Items.sort((a, b) => a.id - b.id),
      [0, 1].map((id) => ({ id, text: textOf(id) })),
    );
    assert.deepEqual([(await db.status()).problems, await db.verify()], [[], []]);
    await put(db, 3);
    await db.compact();
  });
  assert.deepEqual(await withDatabase({ storage }, ids), [0, 1, 3]);
}

test('a piece of an interrupted trial write is ignored, and deleted', async () => {
  const store = new Store(decodeValues(fixture.trial));
  assert.deepEqual(store.keys('reserve'), ['snowglobe/reserve/40000001']);
  await assertUsable(LAYOUTS.locked(store));
  assert.deepEqual(store.keys('reserve'), []);
});

test('the key of an interrupted write probe is not read as a slot', async () => {
  const store = new Store(decodeValues(fixture.probe));
  assert.match(store.keys('slot').at(-1), /\/probe/);
  await assertUsable(store.adapter());
});

test('the files of interrupted deletions are ignored, and those of entries are deleted', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'snowglobe-leftovers-'));
  t.after(() => rmSync(directory, { recursive: true }));
  for (const [path, bytes] of decodeValues(fixture.directory)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), bytes);
  }
  const leftovers = (folder) => readdirSync(join(directory, folder)).filter((name) => name.endsWith('.deleted'));
  assert.deepEqual([leftovers('.').length, leftovers('entries.tmp').length], [1, 10]);
  await assertUsable({ directory });
  assert.deepEqual(leftovers('entries.tmp'), []);
});
