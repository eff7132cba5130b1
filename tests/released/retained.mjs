// A table whose merge has passed a block that is intact again. `node tests/released/retained.mjs` wrote retained.json, which is never
// written again.

import { fileURLToPath } from 'node:url';
import { Store } from '../js/shared/store.mjs';
import { fill, flipBit, keysIn, LAYOUTS, range, TableName, withDatabase } from '../js/support/layouts.mjs';
import { writeFixture } from './shared.mjs';

export const RETAINED = fileURLToPath(new URL('retained.json', import.meta.url));
export const RETAINED_ITEMS = 12;
export const isKept = (id) => id % 3 === 0;

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const store = new Store();
  const options = { storage: LAYOUTS.locked(store) };
  await fill(options, RETAINED_ITEMS, 0);
  await withDatabase(options, async (db) => {
    for (const id of range(RETAINED_ITEMS)) if (!isKept(id)) await db.documentClient().delete({ TableName, Key: { id } });
  });
  const [key] = keysIn(store, 'segment');
  flipBit(store, key);
  await withDatabase(options, (db) => db.compact());
  flipBit(store, key);
  await writeFixture(RETAINED, store);
}
