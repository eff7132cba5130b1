// The table layout of Durable Objects beside the previous release. Those before d2c99c2f cannot read it.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ID_TABLE } from '../support/storage.mjs';
import { range } from './releases.mjs';
import { eventually, startShop } from './shop.mjs';

const { TableName } = ID_TABLE;
const start = (t, config) => startShop(t, { template: ID_TABLE, storageLayout: undefined, ...config });
const count = async (shop) => (await shop.doc('old', 'scan', { TableName })).Count;

async function write(shop, items) {
  for (const id of range(items)) await shop.doc('old', 'put', { TableName, Item: { id, text: 'x'.repeat(300) } });
}

async function assertServed(shop, items) {
  await shop.deploy(0, 'old');
  assert.equal(await count(shop), items);
  await shop.doc('old', 'update', {
    TableName,
    Key: { id: 0 },
    UpdateExpression: 'REMOVE #text',
    ExpressionAttributeNames: { '#text': 'text' },
  });
  await shop.call(0, 'compact');
  await shop.deploy(0, 'new');
  assert.deepEqual((await shop.doc('new', 'get', { TableName, Key: { id: 0 } })).Item, { id: 0 });
  assert.deepEqual([await count(shop), await shop.call(0, 'verify')], [items, []]);
}

for (const isEncrypted of [false, true]) {
  const database = isEncrypted ? 'an encrypted database' : 'a database';

  test(`${database} with the table layout is served by the previous release`, async (t) => {
    const shop = await start(t, { releases: ['new'], isEncrypted });
    await write(shop, 3);
    await assertServed(shop, 3);
    await write(shop, 3);
    await shop.call(0, 'compact');
    assert.notDeepEqual((await shop.call(0, 'stored')).rows, []);
    await assertServed(shop, 3);
  });

  test(`${database} of the previous release keeps the key-value layout until it is migrated`, async (t) => {
    const shop = await start(t, { releases: ['old'], isEncrypted, storageLayout: 'key-value' });
    await write(shop, 3);
    await shop.configure({ storageLayout: 'table' });
    await shop.deploy(0, 'new');
    await write(shop, 5);
    await shop.call(0, 'compact');
    await shop.deploy(0, 'old');
    assert.equal(await count(shop), 5);
    assert.deepEqual((await shop.call(0, 'stored')).rows, []);
    await shop.db('new', 'migrateLayout');
    await shop.deploy(0, 'new');
    await shop.db('new', 'migrateLayout');
    assert.notDeepEqual((await shop.call(0, 'stored')).rows, []);
    await assertServed(shop, 5);
  });
}

test('the previous release reads the shards that this one has split from its database', async (t) => {
  const shop = await start(t, { releases: ['old', 'new'], spread: { binding: 'SHOP', splitBytes: 8_000 } });
  await write(shop, 1);
  await shop.deploy(0, 'new');
  await write(shop, 40);
  await eventually(async () => (await shop.db('new', 'shards')).length > 1);
  await shop.deployAll('old');
  await eventually(() => count(shop).catch(() => {}), 40);
});
