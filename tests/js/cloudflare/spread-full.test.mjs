// A shard whose storage is full.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { INDEXED, range, Shop, TableName } from './spread-support.mjs';

const FULL = { name: 'ServiceUnavailable', message: /full/ };
const { StreamSpecification: _, ...template } = INDEXED;

/** Sends the root more index entries than it can store. Returns an id of the root, and those of the entries' items in the other shard. */
async function fullShop() {
  const shop = new Shop({ template, splitBytes: 30_000 });
  for (const id of range(0, 80)) await shop.put([id], { group: id });
  assert.equal((await shop.settledShards()).length, 2);
  shop.root.limits = { ...shop.limits, storageBytes: 2e6 };
  await shop.deploy({ splitBytes: 1e9 });
  const scan = async (IndexName) => (await shop.wait(shop.doc.scan({ TableName, IndexName }))).Items.map(({ id }) => id);
  const [ids, [group]] = [await scan(), await scan('ByGroup')];
  const [own, others] = [ids[0], ids.slice(-22)];
  for (const id of others) {
    await shop.put([id], { group, data: randomBytes(100_000) });
    await shop.root.advance(100);
  }
  const { Table } = await shop.wait(shop.db.describeTable({ TableName }));
  assert.ok(Table.GlobalSecondaryIndexes[0].IndexSizeBytes < Table.TableSizeBytes - 200_000);
  return { shop, own, others };
}

test('a full participant aborts a transaction that grows it, and commits one that deletes', async () => {
  const { shop, own, others } = await fullShop();
  // Small writes may still fit beside the rejected entries, so the limit is lowered until they do not.
  for (let n = 0, rejections = 0; rejections < 2; n += 1) {
    shop.root.limits.storageBytes -= 16_000;
    await shop.root.advance(2_000);
    rejections = await shop.put([own], { n }).then(
      () => 0,
      () => rejections + 1,
    );
  }
  const lead = { Put: { TableName, Item: { id: others[0], isChanged: true } } };
  const transact = (action) => shop.wait(shop.doc.transactWrite({ TransactItems: [lead, action] }));
  const get = async (id) => (await shop.wait(shop.doc.get({ TableName, Key: { id }, ConsistentRead: true }))).Item;
  await assert.rejects(transact({ Put: { TableName, Item: { id: own } } }), FULL);
  assert.equal((await get(others[0])).isChanged, undefined);
  await transact({ Delete: { TableName, Key: { id: own } } });
  assert.deepEqual([(await get(others[0])).isChanged, await get(own)], [true, undefined]);
});

test('deletions overtake the index entries that a full shard rejects, and make room for them', async () => {
  const { shop, own, others } = await fullShop();
  for (const id of others.slice(0, -3)) await shop.wait(shop.doc.delete({ TableName, Key: { id } }));
  await shop.settledShards();
  await shop.put([own]);
  await shop.settledShards();
  assert.deepEqual(await shop.items({ IndexName: 'ByGroup' }), await shop.items());
});

test('a full root deletes the index that fills it', async () => {
  const { shop, own } = await fullShop();
  await shop.deploy({ template: undefined });
  await shop.wait(shop.db.updateTable({ TableName, GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: 'ByGroup' } }] }));
  await shop.settledShards();
  await shop.put([own], { isChanged: true });
  assert.equal((await shop.wait(shop.doc.get({ TableName, Key: { id: own } }))).Item.isChanged, true);
});

test('reads and deletions continue between the writes that a full shard rejects', async () => {
  const { shop, own } = await fullShop();
  const [{ doc }, Key] = [shop, { id: own }];
  const round = () => [
    assert.rejects(doc.put({ TableName, Item: { ...Key, data: randomBytes(390_000) } }), FULL),
    doc.get({ TableName, Key }),
    doc.delete({ TableName, Key }),
  ];
  await shop.wait(Promise.all(range(0, 3).flatMap(round)));
  assert.equal((await shop.wait(doc.get({ TableName, Key }))).Item, undefined);
});
