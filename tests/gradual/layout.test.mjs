// The table layout of Durable Objects beside the previous release, which cannot read it.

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

async function assertNewer(shop, items) {
  const before = await shop.call(0, 'stored');
  await shop.deploy(0, 'old');
  await assert.rejects(count(shop), /written by a newer release/);
  await assert.rejects(write(shop, 1), /written by a newer release/);
  assert.deepEqual(await shop.call(0, 'stored'), before);
  await shop.deploy(0, 'new');
  assert.equal(await count(shop), items);
}

for (const isEncrypted of [false, true]) {
  const database = isEncrypted ? 'an encrypted database' : 'a database';

  test(`the previous release rejects ${database} with the table layout as newer, and leaves it unchanged`, async (t) => {
    const shop = await start(t, { releases: ['new'], isEncrypted });
    await write(shop, 3);
    await assertNewer(shop, 3);
    await shop.call(0, 'compact');
    assert.notDeepEqual((await shop.call(0, 'stored')).rows, []);
    await assertNewer(shop, 3);
  });

  test(`${database} of the previous release stays readable by it until it is migrated`, async (t) => {
    const shop = await start(t, { releases: ['old'], isEncrypted });
    await write(shop, 3);
    await shop.deploy(0, 'new');
    await write(shop, 5);
    await shop.call(0, 'compact');
    await shop.deploy(0, 'old');
    assert.equal(await count(shop), 5);
    await assert.rejects(shop.db('new', 'migrateLayout'));
    await shop.deploy(0, 'new');
    await shop.db('new', 'migrateLayout');
    await assertNewer(shop, 5);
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
