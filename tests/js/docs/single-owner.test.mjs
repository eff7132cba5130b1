// What "Consistency" in docs/guide/tables.md guarantees for a single owner, also while requests wait for blocks and partitions split.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { defineTable, expressions } from 'snowglobe/schema';
import { scaled } from '../../support/scale.mjs';

const TableName = 'Tasks';
const template = defineTable(TableName, { key: ['id'], indexes: { ByLabel: ['label'] } });
const CLIENTS = 8;
const ROUNDS = scaled(10, 200);

const update = (id, UpdateExpression, values) => ({
  Update: { TableName, Key: { id }, ...expressions({ UpdateExpression }, values) },
});

async function writeAndRead(doc, id) {
  const label = `new ${id}`;
  await doc.transactWrite({
    TransactItems: [update('counter', 'ADD count :one', { one: 1 }), update(id, 'SET label = :label', { label })],
  });
  const [{ Item }, { Count }] = await Promise.all([
    doc.get({ TableName, Key: { id } }),
    doc.query({ TableName, IndexName: 'ByLabel', ...expressions({ KeyConditionExpression: 'label = :label' }, { label }) }),
  ]);
  assert.deepEqual([Item.label, Count], [label, 1]);
}

for (const [name, options] of Object.entries({
  'a cold cache': {},
  splits: { cluster: { thresholds: { splitBytes: 20_000 } } },
})) {
  test(`reads and GSIs are current, and transactions do not conflict, with ${name}`, async (t) => {
    const stored = { storage: new MemoryStorage(), template };
    const ids = Array.from({ length: CLIENTS * ROUNDS }, (_, n) => `${n}`);
    const first = await Snowglobe.open(stored);
    await Promise.all(
      ids.map((id) => first.documentClient().put({ TableName, Item: { id, label: id, text: id.repeat(1000) } })),
    );
    await first.compact();
    await first.close();

    const db = await Snowglobe.open({ ...stored, ...options });
    t.after(() => db.close());
    const doc = db.documentClient();
    async function client() {
      while (ids.length > 0) await writeAndRead(doc, ids.pop());
    }
    await Promise.all(Array.from({ length: CLIENTS }, client));
    assert.equal((await doc.get({ TableName, Key: { id: 'counter' } })).Item.count, CLIENTS * ROUNDS);
  });
}
