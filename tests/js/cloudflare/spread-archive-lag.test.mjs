// Background work that can write faster than the archive uploads.

import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { incompressibleString } from '../../support/incompressible.mjs';
import { load } from '../support/compiled.mjs';
import { ArchivedShop } from './archive-support.mjs';
import { time } from './simulated-object.mjs';
import { PLAIN, range, TableName } from './spread-support.mjs';

const { HELD_BYTES_MAX } = await load('database/archive/shipper.js');

const MB = 2 ** 20;
const IDS = range(0, 250);
const template = { ...PLAIN, StreamSpecification: undefined };

let errors;
beforeEach((t) => {
  HELD_BYTES_MAX.object = 5 * MB;
  errors = t.mock.method(console, 'error', () => {});
  t.mock.method(console, 'warn', () => {});
});

const logged = () => errors.mock.calls.map(({ arguments: [message] }) => message);
const statusOf = (shop) => shop.inside(shop.root, ({ instance }) => instance.db.status());

/** The problems, the logged errors and the gap of each shard, once everything is uploaded. */
async function alarmsOf(shop) {
  await shop.wait(shop.db.flushArchive());
  const { problems, shards } = await statusOf(shop);
  return [problems, logged(), shards.map(({ archive }) => archive.gap)];
}

function newShop(members) {
  const shop = new ArchivedShop({ template, archive: { intervalMs: 100 }, splitBytes: 100 * MB, ...members });
  // All simulated shards share one isolate.
  shop.limits.memoryBytes = 4_000 * MB;
  shop.latencyMs = () => 25;
  shop.bucket.latencyMs = (method) => (method === 'put' ? 300 : 5);
  return shop;
}

/** Returns a shard with 100 KB for each id, which has no unshipped commit. */
async function fullShop(members, ids = IDS) {
  const shop = newShop(members);
  for (const id of ids) {
    await shop.put([id], { kind: 'same', text: incompressibleString(100_000) });
    await shop.root.advance(200);
  }
  await shop.wait(shop.db.flushArchive());
  return shop;
}

/** Returns when the moved items are deleted. */
async function split(shop) {
  await shop.deploy({ splitBytes: 20 * MB });
  const began = time.now;
  await shop.put([0]);
  for (let shards = []; shards.length < 2 || shards.some(({ isIdle }) => !isIdle); shards = await shop.shards()) {
    assert.ok(time.now - began < 600_000, 'the split has ended');
    await shop.root.advance(500);
  }
}

test('a split leaves no gap in the archive of either shard, and a large batch does not wait for uploads', async () => {
  const shop = await fullShop();
  await split(shop);
  assert.deepEqual(await alarmsOf(shop), [[], [], [undefined, undefined]]);
  assert.ok(!shop.bucket.keys.some((key) => key.includes('/1/segment/')), 'the child has not replaced its log by a base');

  shop.bucket.fault = () => 'hang';
  const puts = IDS.slice(0, 25).map((id) => ({ PutRequest: { Item: { id, text: incompressibleString(350_000) } } }));
  const began = time.now;
  const { UnprocessedItems } = await shop.wait(shop.doc.batchWrite({ RequestItems: { [TableName]: puts } }));
  assert.deepEqual([UnprocessedItems, time.now - began < 2_000], [{}, true]);
});

test('large transactions beside a split do not let it outrun the uploads', async () => {
  const shop = await fullShop();
  let isWriting = true;
  const write = async (first) => {
    const TransactItems = range(first, first + 8).map((id) => ({ Put: { TableName, Item: { id, text: 'x'.repeat(5_000) } } }));
    while (isWriting) await shop.doc.transactWrite({ TransactItems });
  };
  await shop.deploy({ splitBytes: 20 * MB });
  const writers = [1_000, 2_000, 3_000].map(write);
  await shop.root.advance(9_000);
  isWriting = false;
  await shop.wait(Promise.all(writers));
  assert.deepEqual(await alarmsOf(shop), [[], [], [undefined, undefined]]);
});

test('a split beside steady writes and a slow bucket ends, and no write waits for the bucket', async () => {
  const ids = range(0, 170);
  const shop = await fullShop({}, ids);
  shop.bucket.latencyMs = (method) => (method === 'put' ? 6_000 : 5);
  await shop.deploy({ splitBytes: 13 * MB });
  const waits = [];
  for (let n = 0; n % 16 !== 15 || (await shop.shards()).length < 2; n += 1) {
    assert.ok(n < 800, 'the split has ended');
    const [began, Item] = [time.now, { id: (n * 7) % ids.length, text: incompressibleString(100_000) }];
    waits.push(shop.doc.put({ TableName, Item }).then(() => time.now - began));
    await shop.root.advance(125);
  }
  assert.ok(Math.max(...(await shop.wait(Promise.all(waits)))) < 1_000);
  assert.equal(shop.objects.length, 2, 'the first attempt has succeeded');
});

test('a backfill of several shards leaves no gap in the one that gets all its entries', async () => {
  // Each sender's outbox may be 2 MB ahead.
  HELD_BYTES_MAX.object = 12 * MB;
  const shop = await fullShop();
  await shop.deploy({ splitBytes: 9 * MB });
  await shop.put([0]);
  await shop.root.advance(120_000);
  await shop.deploy({ splitBytes: 100 * MB });
  const index = { IndexName: 'ByKind', KeySchema: [{ AttributeName: 'kind', KeyType: 'HASH' }] };
  const update = {
    AttributeDefinitions: [{ AttributeName: 'kind', AttributeType: 'S' }],
    GlobalSecondaryIndexUpdates: [{ Create: { ...index, Projection: { ProjectionType: 'ALL' } } }],
  };
  await shop.wait(shop.db.updateTable({ TableName, ...update }));
  await shop.root.advance(120_000);
  const { Table } = await shop.wait(shop.db.describeTable({ TableName }));
  const [problems, messages, gaps] = await alarmsOf(shop);
  assert.deepEqual([Table.GlobalSecondaryIndexes[0].IndexStatus, gaps.length > 2], ['ACTIVE', true]);
  assert.deepEqual([problems, messages, gaps.filter(Boolean)], [[], [], []]);
});

test('a split ends although the bucket hangs', async () => {
  const shop = await fullShop();
  shop.bucket.fault = () => 'hang';
  await split(shop);
  assert.equal((await shop.shards()).length, 2);
});

test('a split stops waiting for a bucket that hangs, long before the upload times out', async () => {
  // The backlog stays below the limit, which would otherwise end the wait by dropping it.
  HELD_BYTES_MAX.object = 16 * MB;
  const shop = await fullShop();
  shop.bucket.fault = () => 'hang';
  const began = time.now;
  await split(shop);
  assert.equal((await shop.shards()).length, 2);
  assert.ok(time.now - began < 60_000, `it took ${time.now - began} ms of virtual time`);
});

test('a restore that outruns its uploads raises no alarm, also before its end is uploaded', async () => {
  const source = await fullShop({ template: PLAIN });
  const shop = newShop({ template: PLAIN, splitBytes: undefined });
  shop.bucket.values = new Map(source.bucket.values);
  shop.bucket.latencyMs = (method, key) => (method === 'put' && key.includes('/log/') ? 2_000 : method === 'get' ? 200 : 5);
  await shop.wait(shop.build.connect(shop, 'shop').restore());
  const [codes, gaps] = [new Set(), new Set()];
  for (let isRestoring = true; isRestoring; await shop.root.advance(200)) {
    const { problems, restore, shards } = await statusOf(shop);
    for (const { code } of problems) codes.add(code);
    gaps.add(shards[0].archive.gap !== undefined);
    isRestoring = restore !== undefined;
  }
  assert.deepEqual([[...codes], gaps.has(true), logged()], [['restoring'], true, []]);
});

test('a restore that outruns the uploads of shards that it splits off raises no alarm', async () => {
  const source = await fullShop({ template: PLAIN }, range(0, 350));
  const shop = newShop({ template: PLAIN, splitBytes: 12 * MB });
  shop.bucket.values = new Map(source.bucket.values);
  shop.bucket.latencyMs = (method, key) => (method === 'put' && key.includes('/log/') ? 4_000 : method === 'get' ? 200 : 5);
  await shop.wait(shop.build.connect(shop, 'shop').restore());
  const codes = new Set();
  let hasChildGap = false;
  for (let pollsLeft = 60; pollsLeft > 0; await shop.root.advance(500)) {
    const { problems, restore, shards } = await statusOf(shop);
    for (const { code } of problems) codes.add(code);
    hasChildGap ||= shards.slice(1).some(({ archive }) => archive?.gap !== undefined);
    if (restore !== undefined) continue;
    pollsLeft -= 1;
    // Later splits would exceed the small limit of these tests.
    shop.bucket.latencyMs = () => 300;
  }
  const [problems, messages] = await alarmsOf(shop);
  assert.deepEqual([[...codes], hasChildGap, problems, messages], [['restoring'], true, [], []]);
});
