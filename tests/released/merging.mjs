// A table whose merge of two runs has stopped within a segment of each. `node tests/released/merging.mjs` wrote merging.json, which is
// never written again.

import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { Store } from '../js/shared/store.mjs';
import { LAYOUTS, put, range, withDatabase } from '../js/support/layouts.mjs';
import { ID_TABLE } from '../support/storage.mjs';
import { writeFixture } from './shared.mjs';

export const MERGING = fileURLToPath(new URL('merging.json', import.meta.url));
export const MERGING_ITEMS = 36;

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const store = new Store();
  const storage = LAYOUTS.locked(store);
  const options = { storage, template: ID_TABLE, cacheBytes: 0 };
  for (const run of [0, 1]) {
    await withDatabase(options, (db) =>
      Promise.all(range(MERGING_ITEMS / 2).map((at) => put(db, 2 * at + run, { text: 'a'.repeat(100_000) }))),
    );
  }
  await withDatabase(options, async (db) => {
    let hasOutput = false;
    storage.before = (name, key) => {
      if (!`${key}`.includes('/segment/')) return;
      hasOutput ||= name === 'put';
      if (hasOutput && name === 'get') throw new Error('offline');
    };
    await assert.rejects(db.compact());
    assert.ok((await db.storageStats()).jobs[0].done > 0);
  });
  for (const key of store.keys('reserve')) store.values.delete(key);
  await writeFixture(MERGING, store);
}
