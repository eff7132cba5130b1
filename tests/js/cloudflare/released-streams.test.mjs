// The frozen objects of tests/released/equal-shard-ids.mjs.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EVENT_IDS, shardsOf, TEMPLATE } from '../../released/equal-shard-ids.mjs';
import { loadFixture } from '../../released/spread.mjs';
import { Shop } from './spread-support.mjs';

test('two stream shards that were stored with one id get different ids, and all records are readable', async () => {
  const shop = new Shop({ template: TEMPLATE });
  const { first, second, child } = await loadFixture(shop, 'equal-shard-ids');
  const { StreamArn, Shards } = await shardsOf(shop);
  const parents = Object.fromEntries(Shards.map(({ ShardId, ParentShardId }) => [ShardId, ParentShardId]));
  assert.deepEqual(parents, { [first]: undefined, [second]: first, [child]: first });
  const ids = [];
  for (const ShardId of [first, second, child]) {
    const { ShardIterator } = await shop.wait(
      shop.db.getShardIterator({ StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' }),
    );
    const { Records } = await shop.wait(shop.db.getRecords({ ShardIterator }));
    ids.push(Records.map(({ dynamodb }) => Number(dynamodb.Keys.id.N)));
  }
  assert.deepEqual([ids[0], ids[1].length > 0, ids.flat().sort()], [[], true, EVENT_IDS]);
});
