// Features that a database has used before its first split must work the same after it.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ALL, attribute, include, KEYS_ONLY, key } from '../../support/definitions.mjs';
import { itemOf, PLAIN, range, Shop, SPLIT_BYTES, TableName } from './spread-support.mjs';

const TABLE = {
  ...PLAIN,
  AttributeDefinitions: ['id', 'line', 'group', 'rank'].map((name) => attribute(name, 'N')),
  KeySchema: [key('id'), key('line', 'RANGE')],
  LocalSecondaryIndexes: [{ IndexName: 'ByRank', KeySchema: [key('id'), key('rank', 'RANGE')], Projection: KEYS_ONLY }],
  GlobalSecondaryIndexes: [
    { IndexName: 'ByGroup', KeySchema: [key('group'), key('line'), key('rank', 'RANGE')], Projection: include('text') },
  ],
};
const VECTORS = {
  IndexName: 'Near',
  VectorAttribute: { AttributeName: 'place' },
  Dimensions: 2,
  DistanceFunction: 'EUCLIDEAN',
  Projection: ALL,
};

test('indexes, page keys and idempotency tokens from before the first split outlast it', async () => {
  const shop = new Shop({ template: TABLE, splitBytes: undefined, options: { cacheBytes: 1 } });
  const call = async (operation, input) => {
    const { $metadata, ...output } = await shop.wait(shop.doc[operation](input));
    return output;
  };
  await shop.wait(shop.db.updateTable({ TableName, VectorIndexUpdates: [{ Create: VECTORS }] }));
  for (const id of range(0, 40)) {
    if (id === 30) await shop.inside(shop.root, ({ instance }) => instance.db.compact());
    await call('put', { TableName, Item: itemOf(id, { line: id % 2, place: [id, 1], ...(id % 3 > 0 && { rank: -id }) }) });
  }
  const visit = { TableName, UpdateExpression: 'ADD visits :one', ExpressionAttributeValues: { ':one': 1 } };
  const transactions = range(0, 6).map((id) => ({
    ClientRequestToken: `token-${id}`,
    TransactItems: [id, id + 10].map((id) => ({ Update: { ...visit, Key: { id, line: id % 2 } } })),
  }));
  for (const transaction of transactions) await call('transactWrite', transaction);

  const reads = [['searchVectors', { TableName, IndexName: 'Near', SearchVector: [20.25, 0], TopK: 9 }]];
  for (const IndexName of [undefined, 'ByRank', 'ByGroup']) {
    const scan = { TableName, IndexName, ReturnConsumedCapacity: 'INDEXES' };
    const { LastEvaluatedKey } = await call('scan', { ...scan, Limit: 5 });
    reads.push(['scan', scan], ['scan', { ...scan, ExclusiveStartKey: LastEvaluatedKey, Limit: 15 }]);
  }
  const expected = [];
  for (const read of reads) expected.push(await call(...read));
  assert.equal(expected[1].Count, 40);

  await shop.deploy({ splitBytes: 2 * SPLIT_BYTES });
  await shop.shards();
  assert.ok((await shop.settledShards()).length >= 3);
  await shop.deploy();
  for (const transaction of transactions) await call('transactWrite', transaction);
  for (const [at, read] of reads.entries()) assert.deepEqual(await call(...read), expected[at]);
  assert.deepEqual(await shop.inside(shop.root, ({ instance }) => instance.db.verify()), []);
});
