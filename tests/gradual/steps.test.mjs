// Each release continues the maintenance that the other has left in a shared store.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Store } from '../js/shared/store.mjs';
import { incompressibleString } from '../support/incompressible.mjs';
import { NOTES, put } from '../support/life-cycle.mjs';
import { ORDERS, open, range } from './releases.mjs';

const { TableName } = NOTES;
const HOUR_MS = 3_600_000;
const textOf = (id) => incompressibleString(100_000, id);
const write = (db, ids) => Promise.all(ids.map((id) => put(db, `${id}`, { text: textOf(id) })));
const get = async (db, id) => (await db.documentClient().get({ TableName, Key: { id: `${id}` } })).Item;
const problemsOf = async (db) => (await db.status()).problems.map(({ code }) => code);
const killed = () => Promise.reject(new Error('the instance was killed'));

class VisitedStore extends Store {
  now = Date.UTC(2027, 0, 1);

  /** Runs an instance that ends with its response. */
  async visit(t, release, use, before) {
    const storage = Object.assign(this.adapter(), { before, maxValueBytes: 2 ** 20 });
    const db = await open(t, release, { storage, template: NOTES, clock: () => this.now });
    const result = await use(db);
    storage.before = killed;
    await db.close().catch(() => {});
    return result;
  }

  has(text) {
    return [...this.values.values()].some((value) => Buffer.from(value.buffer, value.byteOffset, value.length).includes(text));
  }
}

for (const order of ORDERS) {
  test(`${order.join(' and ')} alternate in the steps of a cleanup, and in writes`, async (t) => {
    const store = new VisitedStore();
    await store.visit(t, order[0], async (db) => {
      await write(db, range(200));
      await db.compact();
      await Promise.all(range(20).map((id) => db.documentClient().delete({ TableName, Key: { id: `${id}` } })));
    });
    const hasDeleted = () => range(20).some((id) => store.has(textOf(id).slice(100, 130)));
    store.now += 20 * HOUR_MS;
    let visits = 0;
    for (; hasDeleted() || store.has('"stepsLeft"'); visits += 1) {
      assert.ok(visits < 10, 'the cleanup ends');
      const release = order[visits % 2];
      await store.visit(t, release, (db) => put(db, `visit ${visits}`));
    }
    assert.ok(visits >= 3, `${visits} visits`);
    for (const release of order) {
      await store.visit(t, release, async (db) => {
        for (const id of range(200)) assert.ok((await get(db, id))?.text === (id < 20 ? undefined : textOf(id)), `item ${id}`);
        for (const visit of range(visits)) assert.ok(await get(db, `visit ${visit}`));
        assert.deepEqual([await db.verify(), await problemsOf(db)], [[], []]);
      });
    }
  });
}

test('new recovers a database whose log old has left at 15 MB', async (t) => {
  const store = new VisitedStore();
  await store.visit(t, 'old', (db) => put(db, 'first'));
  const interruptCheckpoints = (_, key) => /\/draft\/./.test(key) && killed();
  await store.visit(t, 'old', (db) => write(db, range(150)), interruptCheckpoints);
  assert.deepEqual(await store.visit(t, 'new', problemsOf), ['maintenanceLag']);
  await store.visit(t, 'new', (db) => write(db, [150, 151, 152]));
  for (const release of ['new', 'old']) {
    await store.visit(t, release, async (db) => {
      for (const id of range(153)) assert.ok((await get(db, id)).text === textOf(id), `item ${id}`);
      assert.deepEqual([await db.verify(), await problemsOf(db)], [[], []]);
    });
  }
});
