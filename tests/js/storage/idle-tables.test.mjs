// Commits skip idle tables, and lose nothing by it. tests/cluster/journal.rs counts the tables that a commit compares.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { attribute, key } from '../../support/definitions.mjs';

const table = (TableName) => ({
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('id')],
  KeySchema: [key('id')],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
});
const put = (db, TableName, n) => db.documentClient().put({ TableName, Item: { id: 'a', n } });

class WatchedStorage extends MemoryStorage {
  roots = 0;
  isFailing = false;

  async put(name, value) {
    if (this.isFailing) throw new Error('offline');
    if (name.includes('/manifest')) this.roots += 1;
    return super.put(name, value);
  }
}

test('the interval between checkpoints grows with the number of tables', async (t) => {
  const storage = new WatchedStorage();
  const db = await Snowglobe.open({ storage });
  t.after(() => db.close());
  await Promise.all(Array.from({ length: 150 }, (_, n) => db.createTable(table(`Table${n}`))));
  await db.compact();
  assert.ok(storage.roots > 0);
  storage.roots = 0;
  for (let n = 1; n <= 500; n += 1) await put(db, 'Table0', n);
  assert.equal(storage.roots, 0);
});

test('tables that take turns keep their items and history, during an outage and after reopening', async () => {
  const names = ['First', 'Second', 'Third'];
  const storage = new WatchedStorage();
  let now = Date.UTC(2030, 0, 1);
  const open = () => Snowglobe.open({ storage, clock: () => now, history: 1 });
  const read = (from) =>
    Promise.all(names.map(async (TableName) => (await from.documentClient().get({ TableName, Key: { id: 'a' } })).Item?.n));
  let db = await open();
  db.on('storage', () => {});
  for (const name of names) await db.createTable(table(name));
  const states = new Map();
  for (const [n, at] of [0, 1, 2, 0, 0, 0, 1, 0, 0].entries()) {
    now += 2_000;
    await put(db, names[at], n);
    if (n === 3) await db.compact();
    states.set(now, await read(db));
  }
  const assertStates = async (present) => {
    assert.deepEqual(await read(db), present);
    for (const [time, state] of states) {
      const past = await db.at(time);
      assert.deepEqual(await read(past), state);
      await past.close();
    }
  };
  now += 2_000;
  storage.isFailing = true;
  await assert.rejects(put(db, 'Third', 9));
  await assertStates([8, 6, 2]);
  storage.isFailing = false;
  await db.close();
  db = await open();
  await assertStates([8, 6, 9]);
  await db.close();
});
