// What a shard stores besides its items: idempotency tokens and stream records.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MANY, payment } from '../../released/tokens.mjs';
import { incompressibleString } from '../../support/incompressible.mjs';
import { PLAIN, range, Shop, TableName } from './spread-support.mjs';

const compact = (shop) => shop.inside(shop.root, (host) => host.instance.db.compact());

test('recent and flushed tokens move with their keys in splits', async () => {
  const shop = new Shop({ splitBytes: 1e9 });
  await shop.put(range(0, 40));
  const ids = (await shop.wait(shop.doc.scan({ TableName }))).Items.slice(-15).map(({ id }) => id);
  const pay = async (tokens) => {
    for (let at = 0; at < tokens.length; at += ids.length) {
      const payments = tokens.slice(at, at + ids.length).map((token) => payment(token, ids[token % ids.length], TableName));
      await shop.wait(Promise.all(payments.map((input) => shop.doc.transactWrite(input))));
    }
  };
  let [count, shards] = [0, 1];
  for (const [splitBytes, added] of [
    [7_000, 75],
    [3_000, MANY],
  ]) {
    await pay(range(count, count + added));
    count += added;
    await compact(shop);
    await shop.deploy({ splitBytes });
    await shop.items();
    const { length } = await shop.settledShards();
    assert.ok(length > shards);
    shards = length;
    await pay(range(0, count).filter((token) => token % 37 === 0));
    assert.equal(
      (await shop.items()).reduce((sum, { n = 0 }) => sum + n, 0),
      count,
    );
  }
});

const template = { ...PLAIN, StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' } };

/** Each write adds 40 KB of records, and the objects restart after each round. */
async function overwrite(shop, ids, rounds) {
  for (const round of range(0, rounds)) {
    for (const [at, id] of ids.entries()) await shop.put([id], { round, at, text: incompressibleString(20_000) });
    await shop.settledShards();
  }
  return shop.wait(shop.db.shards());
}

test('stream records split a shard whose items are small, but not again once they are left behind', async () => {
  const shop = new Shop({ template, splitBytes: 4e6 });
  const shards = await overwrite(shop, range(0, 20), 5);
  const total = (name) => shards.reduce((sum, shard) => sum + shard[name], 0);
  assert.ok(shards.length >= 2 && shards.length <= 4, `${shards.length}`);
  assert.ok(total('bytes') < 500_000 && total('storedBytes') > 3e6, JSON.stringify(shards));
  assert.equal((await shop.items()).length, 20);
  assert.equal((await shop.settledShards()).length, shards.length);
});

test('an object that gets spread later splits by its new stream records, although the earlier numbers have gaps', async () => {
  const shop = new Shop({ template, splitBytes: undefined });
  for (const id of range(0, 80)) {
    await shop.put([id % 20], { at: id, text: incompressibleString(20_000) });
    await shop.root.advance(1_000);
  }
  await shop.deploy({ splitBytes: 4e6 });
  const shards = await overwrite(shop, range(0, 20), 5);
  assert.ok(shards.length >= 2 && shards.length <= 4, `${shards.length}`);
  assert.equal((await shop.items()).length, 20);
});

test('the stream records of one hot key cause no split', async () => {
  const shop = new Shop({ template, splitBytes: 1e6 });
  await shop.put(range(1, 60));
  assert.equal((await overwrite(shop, Array(20).fill(0), 3)).length, 1);
});
