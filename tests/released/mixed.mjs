// A table that has received the merged data of its backup, as a fault of 0.6.0 and earlier releases allowed. It has lost an insert, a
// deletion and two updates, which its index still has. With the package of 0.6.0, `node tests/released/mixed.mjs` wrote mixed.json, which is
// never written again.

import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { Store } from '../js/shared/store.mjs';
import { clientOf, LAYOUTS, range, TableName, withDatabase } from '../js/support/layouts.mjs';
import { ID_TABLE } from '../support/storage.mjs';
import { writeFixture } from './shared.mjs';

export const MIXED = fileURLToPath(new URL('mixed.json', import.meta.url));
export const MIXED_INDEX = {
  IndexName: 'byState',
  KeySchema: [{ AttributeName: 'state', KeyType: 'HASH' }],
  Projection: { ProjectionType: 'KEYS_ONLY' },
};
export const MIXED_ATTRIBUTES = [...ID_TABLE.AttributeDefinitions, { AttributeName: 'state', AttributeType: 'S' }];

/** The state of each item of the table or of an index, by id. */
export async function statesOf(db, options) {
  const states = new Map();
  let ExclusiveStartKey;
  do {
    const page = await clientOf(db).scan({ TableName, ExclusiveStartKey, ...options });
    for (const { id, state } of page.Items) states.set(id, state);
    ExclusiveStartKey = page.LastEvaluatedKey;
  } while (ExclusiveStartKey);
  return states;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const store = new Store();
  const storage = LAYOUTS.locked(store);
  const template = { ...ID_TABLE, AttributeDefinitions: MIXED_ATTRIBUTES, GlobalSecondaryIndexes: [MIXED_INDEX] };
  const itemOf = (id, state, length) => ({ Item: { id, state, text: 'a'.repeat(length) } });
  const put = (db, ...item) => clientOf(db).put({ TableName, ...itemOf(...item) });
  // The first step of both merges has to pass all changed keys, and to end at the same key.
  const changed = await withDatabase({ template }, async (db) => {
    await Promise.all(range(36).map((id) => put(db, id, 'loaded', 1)));
    return [...(await statesOf(db)).keys()].slice(0, 4);
  });
  const [inserted, deleted, updated, rewritten] = changed;
  for (const run of [0, 1]) {
    const ids = range(36).filter((id) => id % 2 === run && id !== inserted);
    const RequestItems = {
      [TableName]: ids.map((id) => ({ PutRequest: itemOf(id, 'loaded', changed.includes(id) ? 100 : 100_000) })),
    };
    await withDatabase({ storage, template }, (db) => clientOf(db).batchWrite({ RequestItems }));
  }
  await withDatabase({ storage }, async (db) => {
    await db.createBackup({ TableName, BackupName: 'before' });
    await put(db, inserted, 'inserted', 10);
    await clientOf(db).delete({ TableName, Key: { id: deleted } });
    await put(db, updated, 'updated', 20);
    await put(db, rewritten, 'updated', 30);
    // This write stays, and replaces a version that the merge loses.
    storage.before = async (name, key) => {
      if (name !== 'put' || !`${key}`.includes('/segment/')) return;
      storage.before = undefined;
      await put(db, rewritten, 'rewritten', 40);
    };
    await db.compact();
    const states = await statesOf(db);
    assert.deepEqual(
      [inserted, deleted, updated].map((id) => states.get(id)),
      [undefined, 'loaded', 'loaded'],
    );
  });
  for (const key of store.keys('reserve')) store.values.delete(key);
  await writeFixture(MIXED, store);
}
