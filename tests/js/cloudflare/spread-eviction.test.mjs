// A shard whose isolate needs memory for other objects.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { evictIdleEngines } from '../model/objects/engines.mjs';
import { range, Shop } from './spread-support.mjs';

test('an engine that waits for other shards is not freed as idle', async () => {
  const shop = new Shop();
  await shop.put(range(0, 30));
  const shards = await shop.settledShards();
  assert.ok(shards.length > 1);
  shop.latencyMs = () => 100;
  const stats = shop.root.callUntilReset(({ instance }) => instance.db.storageStats());
  await shop.root.advance(50);
  evictIdleEngines();
  await assert.doesNotReject(shop.wait(stats));
});
