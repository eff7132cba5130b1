// Bursts of requests wait in the host, within a bound for the whole isolate.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incompressibleString } from '../../support/incompressible.mjs';
import { itemOf, PLAIN, range, Shop, TableName } from './spread-support.mjs';

const template = { ...PLAIN, StreamSpecification: undefined };
const text = incompressibleString(400_000);
const put = (doc, id) =>
  doc.put({ TableName, Item: itemOf(id, { text }) }).then(
    () => 'ok',
    ({ name }) => name,
  );
const burst = (doc, count) => Promise.all(range(0, count).map((id) => put(doc, id)));

/** A database of several shards, and a client whose requests the root must forward. */
async function spread() {
  const shop = new Shop({ template });
  await shop.put(range(0, 30));
  await shop.settledShards();
  await shop.deploy({ splitBytes: 2 ** 30 });
  await shop.items();
  shop.latencyMs = (_operation, _callee, caller) => (caller === undefined ? 1 : 50);
  return { shop, doc: shop.connect().documentClient() };
}

test('a burst waits, its excess is rejected, and reads and messages between shards pass', async () => {
  const { shop, doc } = await spread();
  const writes = burst(doc, 120);
  const read = doc.get({ TableName, Key: { id: -1 } }).then(() => 'read');
  assert.equal(await shop.wait(Promise.race([read, writes])), 'read');
  const outcomes = await shop.wait(writes);
  assert.deepEqual(new Set(outcomes.slice(0, 55)), new Set(['ok']));
  assert.deepEqual(new Set(outcomes.slice(80)), new Set(['ServiceUnavailable']));
  assert.deepEqual(
    shop.exceeded.filter((limit) => limit !== 'depth'),
    [],
  );
  await shop.settledShards();
});

test('requests that wait for a shard that is down do not block the queue', async () => {
  const { shop, doc } = await spread();
  let forwarded = 0;
  shop.fault = (_operation, _callee, caller) => (caller !== undefined && ++forwarded <= 5 ? 'hang' : undefined);
  const puts = range(0, 20).map((id) => put(doc, id));
  assert.equal(await shop.root.wait(puts.at(-1), 5_000), 'ok');
  await shop.wait(Promise.all(puts));
});

test('the queue of an object that was reset stops counting', async () => {
  const { shop, doc } = await spread();
  const lost = burst(doc, 80);
  await shop.root.advance(20);
  shop.root.reset();
  assert.ok((await shop.wait(lost)).includes('ServiceUnavailable'));
  await shop.root.advance(6_000);
  assert.deepEqual(await shop.wait(burst(doc, 2)), ['ok', 'ok']);
});

test('a queued request does not create a database that is destroyed meanwhile', async () => {
  const shop = new Shop({ template, splitBytes: undefined });
  const outcomes = await shop.inside(shop.root, async (host) => {
    const direct = { idFromName: String, get: () => ({ snowglobe: (frame) => host.execute(frame) }) };
    const writes = burst(shop.build.connect(direct, 'shop').documentClient(), 10);
    await host.destroy();
    return writes;
  });
  assert.equal(outcomes.at(-1), 'ResourceNotFoundException');
  assert.deepEqual(shop.stored, []);
});
