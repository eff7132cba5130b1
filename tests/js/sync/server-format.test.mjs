// The items of SnowglobeSync, cursors and messages are permanent. The fixture was recorded from the first release: never regenerate it.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { syncTable } from 'snowglobe/sync/server';
import { setUp } from './server-support.mjs';

const fixture = JSON.parse(readFileSync(new URL('fixtures/server-1.json', import.meta.url), 'utf8'));
const options = { epoch: 'e', logLength: 3 };

async function replay(world, exchanges) {
  // The first release had no receipts.
  const expected = (response) => (response.pull ? { ...response, pull: { ...response.pull, receipts: [] } } : response);
  for (const { request, response } of exchanges) assert.deepEqual(await world.send(request), expected(response));
}

test('the server writes the items that an instance of the first release reads', async (t) => {
  const world = await setUp(t, options);
  await replay(world, fixture.pushes);
  const shapes = (items) =>
    new Set(items.map((item) => ({ ...item, token: item.token?.S.length, previous: item.previous?.S.length })));
  assert.deepEqual(shapes(await world.items('SnowglobeSync')), shapes(fixture.items));
  assert.deepEqual(syncTable, fixture.table);
});

test('it continues from the receipts, logs and cursors of the first release', async (t) => {
  const world = await setUp(t, options);
  await replay(world, fixture.pushes);
  const TableName = 'SnowglobeSync';
  for (const { pk, sk } of await world.items(TableName)) await world.db.deleteItem({ TableName, Key: { pk, sk } });
  for (const Item of fixture.items) await world.db.putItem({ TableName, Item });
  world.calls.length = 0;
  await replay(world, [...fixture.pushes, ...fixture.pulls]);
  assert.equal(world.count('transactWriteItems'), 0);
});
