// SuccessfulRequestLatency on real and virtual clocks. The tests assert lower bounds only.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { openOn, QuotaStorage, range } from '../support/quota-storage.mjs';

const DELAY_MS = 25;
/** A timer may fire early by the rounding of its clock. */
const LEAST_MS = DELAY_MS - 5;

class SlowStorage extends QuotaStorage {
  get = (key) => sleep(DELAY_MS).then(() => super.get(key));
  batch = (operations) => sleep(DELAY_MS).then(() => super.batch(operations));
}

function latency(db, operation, table = 'Items') {
  const values = (statistic) =>
    db.metrics.get({ metric: 'SuccessfulRequestLatency', table, operation, statistic }).map(({ value }) => value);
  return {
    count: values('SampleCount').reduce((a, b) => a + b, 0),
    min: Math.min(...values('Minimum')),
    max: Math.max(...values('Maximum')),
  };
}

test('in memory, each successful request is measured once for each of its tables', async (t) => {
  const { db, client, create, put } = await openOn(t, 'memory');
  await Promise.all([create('Items'), create('Others')]);
  for (const id of range(20)) await put('Items', id);
  await assert.rejects(client.put({ TableName: 'Items', Item: { id: 1 }, ConditionExpression: 'attribute_not_exists(id)' }));
  await client.batchGet({ RequestItems: { Items: { Keys: [{ id: 1 }, { id: 2 }] }, Others: { Keys: [{ id: 1 }] } } });
  const all = [latency(db, 'PutItem'), latency(db, 'BatchGetItem'), latency(db, 'BatchGetItem', 'Others')];
  assert.deepEqual(
    all.map(({ count }) => count),
    [20, 1, 1],
  );
  assert.ok(all.every(({ min }) => min > 0));
});

test('it includes commits, cache misses and injected delays, and no write that the storage fails', async (t) => {
  const storage = new SlowStorage();
  const check = (db, operation, expected) => {
    const { count, min } = latency(db, operation);
    assert.ok(count === expected && min >= LEAST_MS, `${operation}: ${count} requests of at least ${min} ms`);
  };
  const first = await openOn(t, storage);
  await first.create('Items');
  await Promise.all(range(10).map((id) => first.put('Items', id, 100)));
  check(first.db, 'PutItem', 10);
  await first.db.compact();
  await first.db.close();
  const { db, client, put, remove } = await openOn(t, storage);
  await Promise.all([client.get({ TableName: 'Items', Key: { id: 1 } }), remove('Items', 2), remove('Items', 3)]);
  check(db, 'GetItem', 1);
  check(db, 'DeleteItem', 2);
  db.faults.next({ operation: 'Scan', delayMs: DELAY_MS });
  await client.scan({ TableName: 'Items' });
  check(db, 'Scan', 1);
  storage.onChange = () => assert.fail('the disk is gone');
  await assert.rejects(put('Items', 1, 100));
  check(db, 'PutItem', 0);
});

test('a virtual clock and a clock function ignore the speed of the storage', async (t) => {
  for (const clock of ['virtual', () => 1e12]) {
    const { db, create, put } = await openOn(t, new SlowStorage(), { clock });
    await create('Items');
    await put('Items', 1, 100);
    assert.deepEqual(latency(db, 'PutItem'), { count: 1, min: 0, max: 0 });
  }
});
