// Deletes, truncates and changes each stored value of a shared database that was closed cleanly.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { scaled } from '../../support/scale.mjs';
import { Store, TableName } from './store.mjs';

const IDS = [...'abcdefg'];
const flipped = (value, at) => value.map((byte, index) => (index === at ? byte ^ 2 : byte));
const DAMAGE = {
  deleted: () => undefined,
  emptied: () => new Uint8Array(0),
  truncated: (value) => value.slice(0, -1),
  'with a flipped first byte': (value) => flipped(value, 0),
  'with a flipped middle byte': (value) => flipped(value, value.length >> 1),
};

async function idsIn(options) {
  const db = await Snowglobe.open(options);
  const { Items } = await db.scan({ TableName }).finally(() => db.close());
  return Items.map(({ id }) => id.S).sort();
}

const DATABASES = {
  'a new database': {},
  'a database with checkpoints': { compactsAt: 'c' },
  'an encrypted, recreated database': { isRecreated: true, encryptionKey: new Uint8Array(32) },
};

for (const [name, { compactsAt, isRecreated, encryptionKey }] of Object.entries(DATABASES)) {
  test(`damage to any value of ${name} gives all items or an error`, async (t) => {
    const intact = new Store();
    if (isRecreated) {
      await (await intact.open(t)).db.close();
      await Snowglobe.delete({ storage: intact.adapter() });
    }
    const { db, doc } = await intact.open(t, { encryptionKey });
    const slots = [];
    for (const id of IDS) {
      await doc.put({ Item: { id } });
      slots.push(intact.keys('slot').at(-1));
      if (id === compactsAt) await db.compact();
    }
    await db.close();

    for (const [key, value] of intact.values) {
      // The slots in the middle of the log are alike, so they share the kinds of damage.
      const turn = scaled(slots.slice(0, -2), []).indexOf(key);
      for (const [how, damage] of Object.entries(DAMAGE).filter((_, at) => turn === -1 || at === turn)) {
        const [store, what] = [new Store(new Map(intact.values).set(key, damage(value))), `${key} ${how}`];
        if (how === 'deleted') store.values.delete(key);
        const from = { storage: store.adapter(), encryptionKey };
        const reasons = /\/(key|ballot)\b/.test(key) ? ['damaged', 'key'] : /\/(slot|segment)\//.test(key) ? ['damaged'] : [];
        for (const readOnly of [true, false]) {
          await idsIn({ ...from, readOnly }).then(
            (ids) => assert.deepEqual(ids, IDS, what),
            (error) => assert.ok(reasons.includes(error.reason ?? error.cause?.reason), `${what}: ${error}`),
          );
        }
        if (!slots.slice(-2).includes(key)) continue;
        const to = { storage: new MemoryStorage() };
        const { damagedJournal } = await Snowglobe.salvage(from, to);
        assert.deepEqual(
          await idsIn({ ...to, encryptionKey }),
          damagedJournal === undefined ? IDS : IDS.slice(0, slots.indexOf(key)),
          what,
        );
      }
    }
  });
}

test('writers that close in any order leave one notice, and readers none', async (t) => {
  const store = new Store();
  const writers = [await store.open(t), await store.open(t), await store.open(t)];
  for (const { increment } of writers) await increment();
  const notices = () => store.keys('head').filter((key) => key.split('-').length === 5);
  await (await store.open(t)).db.close();
  assert.deepEqual(notices(), []);
  for (const at of [0, 2, 1]) await writers[at].db.close();
  assert.equal(notices().length, 1);
  store.values.delete(store.keys('slot').at(-1));
  await assert.rejects(store.open(t), { reason: 'damaged' });
});

test('compact() deletes the key of a probe that was interrupted', async (t) => {
  const store = new Store();
  const { db } = await store.open(t, { name: 'db' });
  const keys = ['db/slot/probe0fbd1500eed3', 'db/slot/probes/of/the/application'];
  for (const key of keys) store.values.set(key, new Uint8Array(1));
  await db.compact();
  assert.deepEqual(
    keys.map((key) => store.values.has(key)),
    [false, true],
  );
});

test('an instance stops once it finds that its store was restored to an earlier checkpoint', async (t) => {
  const store = new Store();
  const { db, doc } = await store.open(t);
  await doc.put({ Item: { id: 'a' } });
  const backup = new Map(store.values);
  await db.compact();
  await doc.put({ Item: { id: 'b' } });
  store.values.clear();
  for (const entry of backup) store.values.set(...entry);
  await assert.rejects(doc.get({ Key: { id: 'b' }, ConsistentRead: true }), /restored to an earlier state/);
  await assert.rejects(doc.put({ Item: { id: 'c' } }), /restored to an earlier state/);
  assert.deepEqual(await idsIn({ storage: store.adapter() }), ['a']);
});
