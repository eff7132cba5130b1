// The order of rows, as observed on AWS. tests/api/order.rs has the same, and where pages go on.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';

const schema = (keys) => ({
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: Object.entries(keys).map(([AttributeName, AttributeType]) => ({ AttributeName, AttributeType })),
});
const key = (HASH, RANGE) => [
  { AttributeName: HASH, KeyType: 'HASH' },
  ...(RANGE === undefined ? [] : [{ AttributeName: RANGE, KeyType: 'RANGE' }]),
];

/** A table with an item for each of `ids`. */
async function keyed(t, type, ids) {
  const db = await Snowglobe.open({ storage: 'memory' });
  t.after(() => db.close());
  await db.createTable({ TableName: 'keyed', ...schema({ id: type }), KeySchema: key('id') });
  const doc = db.documentClient();
  for (const id of ids) await doc.put({ TableName: 'keyed', Item: { id } });
  return async (more) => (await doc.scan({ TableName: 'keyed', ...more })).Items.map((item) => item.id);
}

const ORDERS = {
  S: ['2', '8', '9', '1', '6', 'hello', '0', '5', '4', 'äáöü', 'aardman', '7', '3', 'zapf'],
  N: [7, 999.9, 8, 3, 2, -999.9, 9, 4, -0.09, 6, 1, 0, 0.012345, 5],
};
const SEGMENTS = { S: { 3635: 0, 228: 0, 1668: 1, 3435: 4 }, N: { 251: 1, 2388: 4095 } };

for (const type of ['S', 'N']) {
  test(`a scan has partition keys of type ${type} in the order of AWS, and in its segments`, async (t) => {
    const scan = await keyed(t, type, [...ORDERS[type]].reverse());
    assert.deepEqual(await scan({}), ORDERS[type]);
    const segments = Object.entries(SEGMENTS[type]).map(([id, Segment]) => [type === 'S' ? id : Number(id), Segment]);
    const parallel = await keyed(
      t,
      type,
      segments.map(([id]) => id),
    );
    for (const [id, Segment] of segments) assert((await parallel({ Segment, TotalSegments: 4096 })).includes(id), String(id));
  });
}

test('rows of indexes that have equal keys there are in the order of AWS, and exactly reversed', async (t) => {
  const db = await Snowglobe.open({ storage: 'memory' });
  t.after(() => db.close());
  const TableName = 'tied';
  const Projection = { ProjectionType: 'ALL' };
  await db.createTable({
    TableName,
    ...schema({ pk: 'S', sk: 'S', same: 'S' }),
    KeySchema: key('pk', 'sk'),
    LocalSecondaryIndexes: [{ IndexName: 'local', KeySchema: key('pk', 'same'), Projection }],
    GlobalSecondaryIndexes: [{ IndexName: 'global', KeySchema: key('same'), Projection }],
  });
  const doc = db.documentClient();
  for (const letter of 'abcdef') await doc.put({ TableName, Item: { pk: 'tie', sk: `row-${letter}`, same: 'x' } });
  const expected = { global: ['same = :x', { ':x': 'x' }, 'afbedc'], local: ['pk = :p', { ':p': 'tie' }, 'bacfde'] };
  for (const [IndexName, [KeyConditionExpression, ExpressionAttributeValues, letters]] of Object.entries(expected)) {
    const query = { TableName, IndexName, KeyConditionExpression, ExpressionAttributeValues };
    const found = async (more) => (await doc.query({ ...query, ...more })).Items.map((item) => item.sk.at(-1));
    assert.deepEqual(await found({}), [...letters]);
    assert.deepEqual(await found({ ScanIndexForward: false }), [...letters].reverse());
  }
});
