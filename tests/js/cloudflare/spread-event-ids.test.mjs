// Spread databases count their stream records, so only the ID of a table tells those of two tenants apart.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { itemOf, range, Shop, TableName } from './spread-support.mjs';

test('no shard repeats an event ID of another tenant', async () => {
  const records = [];
  const shops = range(0, 2).map(() => new Shop({ onStream: ({ Records }) => void records.push(...Records) }));
  const putInBoth = (id) => shops[0].wait(Promise.all(shops.map(({ doc }) => doc.put({ TableName, Item: itemOf(id) }))));
  for (const ids of [range(0, 40), range(40, 60)]) {
    for (const id of ids) await putInBoth(id);
    for (const shop of shops) assert.ok((await shop.settledShards()).length > 1);
  }
  const distinct = (read) => new Set(records.map(read)).size;
  assert.deepEqual([distinct(({ eventSourceARN }) => eventSourceARN), distinct(({ eventID }) => eventID)], [1, 120]);
});
