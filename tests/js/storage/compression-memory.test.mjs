// Items that expand 250 times when they are read. All databases of a process share the memory limit, so these tests have a file of their own.

import assert from 'node:assert/strict';
import { afterEach, test } from 'node:test';
import { ID_TABLE } from '../../support/storage.mjs';
import { Store } from '../shared/store.mjs';
import { LAYOUTS, range, TableName, withDatabase } from '../support/layouts.mjs';
import { wasmMemoryBytes } from '../support/wasm-memory.mjs';

const memoryLimitBytes = 64 * 2 ** 20;
const data = new Uint8Array(400_000);
/** Together they exceed the limit. */
const IDS = range(170);

const optionsOf = (store, layout = 'locked') => ({ storage: LAYOUTS[layout](store), template: ID_TABLE, memoryLimitBytes });
const put = (db, id) => db.documentClient().put({ TableName, Item: { id, data } });

async function count(db) {
  let total = 0;
  for (let page; page === undefined || page.LastEvaluatedKey; total += page.Count)
    page = await db.scan({ TableName, Select: 'COUNT', ExclusiveStartKey: page?.LastEvaluatedKey });
  return total;
}

const filled = new Store();
await withDatabase(optionsOf(filled), async (db) => {
  for (let at = 0; at < IDS.length; at += 17) await Promise.all(IDS.slice(at, at + 17).map((id) => put(db, id)));
});
const withCopy = (use) => withDatabase(optionsOf(new Store(new Map(filled.values))), use);

afterEach(() => assert.ok(wasmMemoryBytes() <= memoryLimitBytes, `${wasmMemoryBytes()} bytes`));

test('a merge and a scan', () =>
  withCopy(async (db) => {
    await db.compact();
    const { storedBytes, runs } = await db.storageStats();
    assert.deepEqual([storedBytes < 2 * data.length, runs, await count(db)], [true, 1, IDS.length]);
  }));

test('concurrent batches of reads', () =>
  withCopy(async (db) => {
    const read = async (ids) => {
      const found = [];
      let RequestItems = { [TableName]: { Keys: ids.map((id) => ({ id })), ProjectionExpression: 'id' } };
      while (TableName in RequestItems) {
        const { Responses, UnprocessedKeys } = await db.documentClient().batchGet({ RequestItems });
        found.push(...Responses[TableName].map(({ id }) => id));
        RequestItems = UnprocessedKeys;
      }
      return found.sort((a, b) => a - b);
    };
    assert.deepEqual((await Promise.all([IDS.slice(0, 100), IDS.slice(100)].map(read))).flat(), IDS);
  }));

test('a fork', () =>
  withCopy(async (db) => {
    const fork = await db.fork();
    assert.equal(await count(fork).finally(() => fork.close()), IDS.length);
  }));

for (const layout of ['locked', 'shared']) {
  test(`${layout}: a replayed journal counts with its uncompressed size`, async () => {
    const store = new Store();
    // No opening writes enough for a checkpoint by itself.
    for (const id of range(6)) await withDatabase(optionsOf(store, layout), (db) => put(db, id));
    await withDatabase(optionsOf(store, layout), async (db) => {
      assert.deepEqual([await count(db), (await db.storageStats()).segments > 0], [6, true]);
    });
  });
}
