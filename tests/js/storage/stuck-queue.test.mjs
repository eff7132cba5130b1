// The blocks that a query touches follow the items that it returns, however many deleted ones lie between them.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scaled } from '../../support/scale.mjs';
import { Store } from '../shared/store.mjs';
import { LAYOUTS, range, withDatabase } from '../support/layouts.mjs';

const TableName = 'Jobs';
const ITEMS = scaled(14_000, 24_000);
const keys = (sort) => [
  { AttributeName: 'queue', KeyType: 'HASH' },
  { AttributeName: sort, KeyType: 'RANGE' },
];
const index = (IndexName) => [{ IndexName, KeySchema: keys('due'), Projection: { ProjectionType: 'ALL' } }];
const template = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: ['queue', 'id', 'due'].map((AttributeName) => ({ AttributeName, AttributeType: 'N' })),
  KeySchema: keys('id'),
  LocalSecondaryIndexes: index('local'),
  GlobalSecondaryIndexes: index('global'),
};

async function write(db, requests) {
  for (let at = 0; at < requests.length; at += 25)
    await db.documentClient().batchWrite({ RequestItems: { Jobs: requests.slice(at, at + 25) } });
}

// The items at both ends fill a block each. The others keep their deletion from starting a merge.
const filled = new Store();
await withDatabase({ storage: LAYOUTS.locked(filled), template }, async (db) => {
  const text = (id) => 'x'.repeat(id < 1_000 || id >= ITEMS - 1_000 ? 4_000 : 1_000);
  await write(
    db,
    range(ITEMS).map((id) => ({ PutRequest: { Item: { queue: 0, id, due: id, text: text(id) } } })),
  );
  await db.compact();
});

for (const ScanIndexForward of [true, false]) {
  for (const [place, end, stuck, blocksMax] of [
    ['the overlay', 110, [0], 50],
    ['runs', 1_000, [0], 50],
    ['runs', 1_000, [0, 450], 150],
  ]) {
    test(`${ScanIndexForward ? 'forward' : 'backward'}: ${stuck.length} stuck among deletions in ${place}`, async () => {
      const idAt = (position) => (ScanIndexForward ? position : ITEMS - 1 - position);
      const options = { storage: LAYOUTS.locked(new Store(new Map(filled.values))) };
      const deleted = range(end).filter((position) => !stuck.includes(position));
      await withDatabase(options, (db) =>
        write(
          db,
          deleted.map((position) => ({ DeleteRequest: { Key: { queue: 0, id: idAt(position) } } })),
        ),
      );
      const expected = [...stuck, ...range(5).map((at) => end + at)].map(idAt);
      const input = {
        TableName,
        KeyConditionExpression: '#q = :q',
        ExpressionAttributeNames: { '#q': 'queue' },
        ExpressionAttributeValues: { ':q': 0 },
        ScanIndexForward,
        Limit: expected.length,
      };
      await withDatabase(options, async (db) => {
        assert.equal((await db.storageStats()).runs > 3, place === 'runs');
        for (const IndexName of [undefined, 'local', 'global']) {
          let blocks;
          for (const _ of ['cold', 'warming', 'warm']) {
            const before = await db.storageStats();
            const { Items } = await db.documentClient().query({ ...input, IndexName });
            assert.deepEqual(
              Items.map(({ id }) => id),
              expected,
            );
            blocks = (await db.storageStats()).cacheHits - before.cacheHits;
          }
          assert.ok(blocks <= blocksMax, `${IndexName}: ${blocks} blocks`);
        }
      });
    });
  }
}
