// What sync costs in round trips, bytes, transactions and capacity units. docs/preview/sync.md states the units.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createSyncServer } from 'snowglobe/sync/server';
import { openClient, partition, startSite, TableName, task } from './support.mjs';

/** 200 bytes as JSON. */
const item = (n) => task(`${10_000 + n}`, { done: false, n: 10_000 + n, title: 'x'.repeat(138) });

/** `measureRound()` resolves to the costs of a round, with those of logging the stream if `hasEcho`. */
async function startMetered(t, { hasEcho = false, partitions, validate } = {}) {
  const site = await startSite(t, { hasStream: false });
  let costs = {};
  const metered = (method, units) => async (input) => {
    if (method === 'transactWriteItems') costs.transactions += 1;
    const output = await site.db[method]({ ...input, ReturnConsumedCapacity: 'TOTAL' });
    for (const { CapacityUnits } of [output.ConsumedCapacity].flat()) costs[units] += CapacityUnits;
    return output;
  };
  const db = Object.fromEntries([
    ...['query', 'getItem', 'transactGetItems'].map((method) => [method, metered(method, 'readUnits')]),
    ...['putItem', 'transactWriteItems'].map((method) => [method, metered(method, 'writeUnits')]),
  ]);
  site.server = createSyncServer({ db, template: site.template, authorize: () => 'write', validate });
  const records = [];
  const stream = site.db.streams.subscribe(TableName, ({ Records }) => void records.push(...Records));
  const client = await openClient(t, site, { partitions });
  await client.sync.now();

  async function measureRound() {
    costs = { transactions: 0, readUnits: 0, writeUnits: 0 };
    client.network.log = [];
    await client.sync.now();
    await stream.drained();
    // Lambda's default batch size.
    while (hasEcho && records.length > 0) await site.server.onStream({ Records: records.splice(0, 100) });
    const { log } = client.network;
    return { ...costs, roundTrips: log.length, bytes: Buffer.byteLength(log.flatMap(Object.values).join('')) };
  }
  async function write(count) {
    for (let n = 0; n < count; n += 1) await client.doc.put({ TableName, Item: item(n) });
  }
  return { site, client, write, measureRound };
}

test('catching up with 10 changes takes one round trip and 3.5 KB', async (t) => {
  const { site, client, write, measureRound } = await startMetered(t);
  await write(100);
  await client.sync.now();
  for (let n = 0; n < 10; n += 1) {
    await site.server.transactWrite({ TransactItems: [{ Put: { TableName, Item: { ...item(7 * n), done: true } } }] });
  }
  const { roundTrips, bytes } = await measureRound();
  assert.deepEqual(await client.items(), await site.items());
  assert.equal(roundTrips, 1);
  assert.ok(bytes <= 3500, `${bytes} bytes`);
});

test('draining 1,100 writes takes at most 6 round trips and 45 transactions', async (t) => {
  const { site, client, write, measureRound } = await startMetered(t, { hasEcho: true });
  await write(1100);
  const costs = await measureRound();
  assert.deepEqual([(await site.items()).length, await client.sync.pending()], [1100, []]);
  assert.ok(costs.roundTrips <= 6 && costs.transactions <= 45, JSON.stringify(costs));
  assert.equal((costs.writeUnits / 1100).toFixed(1), '2.1');
});

test('a lone write costs 12 write units, and logging a direct write 4', async (t) => {
  const { site, write, measureRound } = await startMetered(t, { hasEcho: true });
  await write(1);
  assert.equal((await measureRound()).writeUnits, 12);
  await site.put('direct');
  assert.equal((await measureRound()).writeUnits, 4);
  await site.put('never subscribed', { list: 'other' });
  assert.equal((await measureRound()).writeUnits, 0);
});

test('an idle round costs one round trip and 2 read units per partition', async (t) => {
  const { measureRound } = await startMetered(t, { partitions: ['a', 'b', 'c'].map(partition) });
  const { roundTrips, readUnits, writeUnits } = await measureRound();
  assert.deepEqual({ roundTrips, readUnits, writeUnits }, { roundTrips: 1, readUnits: 6, writeUnits: 0 });
});

test('a lone write still costs 12 write units after 500 rejections', async (t) => {
  const validate = ({ changes: [{ newItem }] }) => !newItem.isInvalid || 'The task is invalid';
  const { client, write, measureRound } = await startMetered(t, { hasEcho: true, validate });
  for (let n = 0; n < 500; n += 1) await client.put(`invalid ${n}`, { isInvalid: true });
  await client.sync.now();
  await write(1);
  assert.deepEqual([(await measureRound()).writeUnits, (await client.sync.status()).rejected], [12, 500]);
});
