// A sync server in the Worker, on a spread database.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from '../support/compiled.mjs';
import { PLAIN, range, Shop, TableName } from './spread-support.mjs';

const { createSyncServer } = await load('entries/sync-server.js');

const options = { template: [PLAIN], authorize: () => 'write' };

test('pulls rarely ask the root for the stream, never every shard, and notice a new stream', async () => {
  const shop = new Shop({ syncOptions: () => options });
  await shop.put(range(0, 60));
  await shop.untilAsleep();
  assert.ok((await shop.shards()).length > 2);

  const calls = [];
  shop.fault = (operation, _, caller) => void (caller === undefined && calls.push(operation));
  let cursor;
  /** As in a Worker, each request has its own server. */
  async function pull() {
    const subscription = { TableName, Key: { id: { N: '1' } }, cursor };
    const message = JSON.stringify({ protocol: 1, version: 0, user: 'ada', id: 'id', pull: [subscription], writers: [] });
    const response = await shop.wait(createSyncServer({ ...options, db: shop.db }).handle(message, { id: 'ada' }));
    const [page] = JSON.parse(response).pull.pages;
    cursor = page?.cursor ?? cursor;
    return page?.isReset === true;
  }
  for (const _ of range(0, 5)) await pull();
  assert.deepEqual(
    calls.filter((operation) => /Describe|List/.test(operation)),
    ['ListStreams'],
  );

  for (const StreamSpecification of [{ StreamEnabled: false }, PLAIN.StreamSpecification])
    await shop.wait(shop.db.updateTable({ TableName, StreamSpecification }));
  await shop.untilAsleep();
  assert.deepEqual([await pull(), await pull()], [true, false]);
});
