// The objects of an isolate share one wasm memory. It never shrinks, so these tests are in the order of their peaks.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incompressibleString } from '../../support/incompressible.mjs';
import { load } from '../support/compiled.mjs';
import { itemOf, PLAIN, range, Shop, TableName } from './spread-support.mjs';

const MB = 2 ** 20;
const ISOLATE_BYTES = 128 * MB;
const template = { ...PLAIN, StreamSpecification: undefined };
const text = incompressibleString(400_000);
const puts = (ids) => ids.map((id) => ({ PutRequest: { Item: itemOf(id, { text }) } }));

const { memory } = await (await load('database/engine/engine.js')).engineModule();

test('an object keeps neither a large request nor a large response', async () => {
  const ids = range(0, 10);
  const tenants = range(0, 8).map(() => new Shop({ template, splitBytes: undefined, options: { cacheBytes: MB } }));
  for (const shop of tenants) {
    await shop.wait(shop.doc.batchWrite({ RequestItems: { [TableName]: puts(ids) } }));
    await shop.inside(shop.root, ({ instance }) => instance.db.compact());
    const Keys = ids.map((id) => ({ id }));
    const { Responses } = await shop.wait(shop.doc.batchGet({ RequestItems: { [TableName]: { Keys } } }));
    assert.equal(Responses[TableName].filter((item) => item.text === text).length, ids.length);
  }
  // Eight requests, or eight responses, would take another 32 MB.
  assert.ok(memory.buffer.byteLength < 48 * MB, `${memory.buffer.byteLength}`);
});

/** A database with several shards that split no further. */
async function spread() {
  const shop = new Shop({ template, options: { memoryLimitBytes: 96 * MB } });
  await shop.put(range(0, 45));
  assert.ok((await shop.settledShards()).length >= 4);
  await shop.deploy({ splitBytes: 2 ** 30 });
  return shop;
}

const storedIds = async (shop) => {
  const ids = [];
  let ExclusiveStartKey;
  do {
    const page = await shop.wait(shop.doc.scan({ TableName, ProjectionExpression: 'id', ExclusiveStartKey }));
    ids.push(...page.Items.map(({ id }) => id));
    ExclusiveStartKey = page.LastEvaluatedKey;
  } while (ExclusiveStartKey !== undefined);
  return ids.sort((a, b) => a - b);
};

test('shards in one isolate take turns to lead batches of 10 MB', async () => {
  const shop = await spread();
  for (const first of [45, 70, 95, 120]) {
    const batch = shop.doc.batchWrite({ RequestItems: { [TableName]: puts(range(first, first + 25)) } });
    assert.deepEqual((await shop.wait(batch)).UnprocessedItems, {});
    await shop.root.advance(2_000);
  }
  assert.deepEqual(await storedIds(shop), range(0, 145));
  assert.ok(memory.buffer.byteLength < ISOLATE_BYTES);
});

test('a shard rejects the writes that it has no memory to forward', async () => {
  const shop = await spread();
  const ids = range(45, 245);
  const outcomes = await shop.inside(shop.root, ({ instance }) =>
    Promise.allSettled(ids.map((id) => instance.doc.put({ TableName, Item: itemOf(id, { text }) }))),
  );
  assert.ok(memory.buffer.byteLength < ISOLATE_BYTES, `${memory.buffer.byteLength}`);
  assert.deepEqual(new Set(outcomes.map(({ reason }) => reason?.name)), new Set([undefined, 'ServiceUnavailable']));
  await shop.settledShards();
  const acknowledged = ids.filter((_, at) => outcomes[at].status === 'fulfilled');
  assert.deepEqual(await storedIds(shop), [...range(0, 45), ...acknowledged]);
});
