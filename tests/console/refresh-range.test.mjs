// The cursor with which the item grid continues after a refresh.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { attribute, key } from '../support/definitions.mjs';
import { source } from './support/source.mjs';

test('a refresh that ends at the inclusive bound of a query has no next page', async (t) => {
  const { readRange } = await source('views/items/ask/refresh.ts');
  const db = await Snowglobe.open({ storage: 'memory' });
  t.after(() => db.close());
  const { TableDescription: table } = await db.createTable({
    TableName: 'Letters',
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [attribute('p', 'S'), attribute('s', 'S')],
    KeySchema: [key('p'), key('s', 'RANGE')],
  });
  const items = [...'abcd'].map((S) => ({ p: { S: 'f' }, s: { S } }));
  for (const Item of items) await db.putItem({ TableName: 'Letters', Item });
  const keys = [
    { name: 'p', operator: '=', values: [{ text: 'f' }] },
    { name: 's', operator: '<=', values: [{ text: 'c' }] },
  ];
  const backend = { scanUnmetered: async (input) => (await db.query(input)).Items };
  const read = (limit) => readRange(backend, { table, operation: 'Query', keys }, new Set(), false, limit);
  assert.deepEqual(await read(2), { items: items.slice(0, 2), next: { ExclusiveStartKey: items[1] } });
  assert.deepEqual(await read(3), { items: items.slice(0, 3), next: undefined });
});
