// An archive, and a database that is partly restored from it. `node tests/released/restoring.mjs` wrote restoring.json, which is never
// written again.

import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { Snowglobe } from 'snowglobe';
import { newDirectory, ORDERS, order, writeOrders } from '../js/archive/restore-support.mjs';
import { Store } from '../js/shared/store.mjs';
import { LAYOUTS, withDatabase } from '../js/support/layouts.mjs';
import { writeFixture } from './shared.mjs';

export const FIXTURE = fileURLToPath(new URL('restoring.json', import.meta.url));
export const FIXTURE_ITEMS = [1, 2, 3].map((id) => order(id, 1));

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const store = new Store();
  const archive = { storage: store.adapter() };
  const source = { name: 'source', storage: newDirectory(), template: ORDERS, archive };
  await withDatabase({ ...source, archive: undefined }, (db) => writeOrders(db, 4, () => db.compact()));
  await withDatabase(source, (db) => db.flushArchive().then(() => writeOrders(db, 2, () => db.flushArchive())));
  const onProgress = ({ progress }) => assert.equal(progress, 0, 'interrupted');
  const target = { name: 'target', storage: LAYOUTS.locked(store) };
  await assert.rejects(Snowglobe.restore({ archive, from: 'source', onProgress }, target), /interrupted/);
  for (const key of store.keys('reserve')) store.values.delete(key);
  await writeFixture(FIXTURE, store);
}
