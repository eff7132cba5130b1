// Transactions that contend for items on different shards, in simulated time.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scaled } from '../../support/scale.mjs';
import { time } from './simulated-object.mjs';
import { range, Shop, TableName } from './spread-support.mjs';

const DURATION_MS = 2_000;
const increment = (id) => ({
  TableName,
  Key: { id },
  UpdateExpression: 'ADD n :one',
  ExpressionAttributeValues: { ':one': 1 },
});

/** Returns the ids in hash order. */
async function spreadShop() {
  const shop = new Shop();
  await shop.put(range(0, 40));
  assert.ok((await shop.settledShards()).length >= 3);
  await shop.deploy({ splitBytes: 1e9 });
  const { Items } = await shop.wait(shop.doc.scan({ TableName }));
  shop.latencyMs = (_, __, caller) => (caller === undefined ? 1 : 10);
  return { shop, ids: Items.map(({ id }) => id) };
}

/** Each client repeats its request. Returns the number of responses for each, and their rate. No request may fail. */
async function repeat(shop, clients, durationMs = DURATION_MS) {
  const start = time.now;
  const run = async (request) => {
    let count = 0;
    for (; time.now < start + durationMs; count += 1) await request();
    return count;
  };
  const counts = await shop.wait(Promise.all(clients.map(run)));
  return { counts, rate: counts.reduce((sum, count) => sum + count) / (time.now - start) };
}

const writer = (shop, ids) => () => shop.doc.transactWrite({ TransactItems: ids.map((id) => ({ Update: increment(id) })) });

const PATTERNS = {
  'two items in either order': (ids, client) => (client % 2 === 0 ? [ids[0], ids[39]] : [ids[39], ids[0]]),
  'three items in rotation': (ids, client) => [0, 1, 2].map((at) => ids[((client + at) % 3) * 19]),
  'one item beside their own': (ids, client) => [ids[client], ids[39]],
};

for (const [name, itemsOf] of Object.entries(PATTERNS)) {
  test(`32 clients that update ${name} commit at least half as often as one`, async (t) => {
    const { shop, ids } = await spreadShop();
    const clients = range(0, 32).map((client) => writer(shop, itemsOf(ids, client)));
    const one = await repeat(shop, clients.slice(0, 1), scaled(700, DURATION_MS));
    const all = await repeat(shop, clients, scaled(700, DURATION_MS));
    t.diagnostic(`ratio ${(all.rate / one.rate).toFixed(2)}`);
    assert.ok(all.rate >= one.rate / 2, `${all.rate} against ${one.rate}`);
    const { Item } = await shop.wait(shop.doc.get({ TableName, Key: { id: itemsOf(ids, 0).at(-1) } }));
    assert.equal(
      Item.n,
      [...one.counts, ...all.counts].reduce((sum, count) => sum + count),
    );
  });
}

test('single writes and read transactions get their turn on items that are always locked', async () => {
  const { shop, ids } = await spreadShop();
  const pair = [ids[0], ids[39]];
  const read = async () => {
    const { Responses } = await shop.doc.transactGet({
      TransactItems: pair.map((id) => ({ Get: { TableName, Key: { id } } })),
    });
    assert.equal(Responses[0].Item.n, Responses[1].Item.n);
  };
  const write = () => shop.doc.update({ ...increment(pair[0]), UpdateExpression: 'ADD other_n :one' });
  const writers = range(0, 16).map((client) => writer(shop, client % 2 === 0 ? pair : pair.toReversed()));
  const [reads, writes] = (await repeat(shop, [read, write, ...writers])).counts;
  assert.ok(reads >= 3 && writes >= 30, `${reads} reads, ${writes} writes`);
});
