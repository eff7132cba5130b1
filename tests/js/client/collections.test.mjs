// Item collections of tables with local indexes have a limit, which no test can reach unless it is lowered.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';

const INDEX = {
  IndexName: 'byDate',
  KeySchema: [
    { AttributeName: 'shop', KeyType: 'HASH' },
    { AttributeName: 'date', KeyType: 'RANGE' },
  ],
  Projection: { ProjectionType: 'KEYS_ONLY' },
};
const table = (TableName, LocalSecondaryIndexes) => ({
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: ['shop', 'order', ...(LocalSecondaryIndexes ? ['date'] : [])].map((AttributeName) => ({
    AttributeName,
    AttributeType: 'S',
  })),
  KeySchema: [
    { AttributeName: 'shop', KeyType: 'HASH' },
    { AttributeName: 'order', KeyType: 'RANGE' },
  ],
  LocalSecondaryIndexes,
});

test('a collection above its limit takes nothing more, and can shrink', async () => {
  const db = await Snowglobe.open({ storage: 'memory', cluster: { thresholds: { collectionBytes: 2_000 } } });
  const doc = db.documentClient();
  await db.createTable(table('Orders', [INDEX]));
  await db.createTable(table('Plain'));
  const order = (shop, id, length) => ({ shop, order: id, date: '2026', note: 'x'.repeat(length) });
  const put = (TableName, Item) => doc.put({ TableName, Item });
  await put('Orders', order('a', '1', 1_800));
  const full = { name: 'ItemCollectionSizeLimitExceededException', message: 'Collection size exceeded.' };
  await assert.rejects(put('Orders', order('a', '2', 200)), full);
  const transaction = { TransactItems: [{ Put: { TableName: 'Orders', Item: order('a', '2', 200) } }] };
  await assert.rejects(doc.transactWrite(transaction), ({ CancellationReasons }) => {
    assert.deepEqual(CancellationReasons, [{ Code: 'ItemCollectionSizeLimitExceeded', Message: 'Collection size exceeded.' }]);
    return true;
  });
  await put('Orders', order('b', '1', 1_800));
  await put('Orders', order('a', '1', 1_000));
  await put('Orders', order('a', '2', 200));
  // Without a local index, a collection may lie in several partitions.
  for (const id of ['1', '2']) await put('Plain', order('a', id, 1_800));
  await db.close();
});
