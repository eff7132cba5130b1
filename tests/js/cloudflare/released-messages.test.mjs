// The frozen calls of tests/released/object-messages.mjs and object-batches.mjs.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OUTCOMES, play } from '../../released/object-batches.mjs';
import { loadFixture } from '../../released/spread.mjs';
import { fromBase64, readJson, toBase64 } from '../../released/values.mjs';
import { load } from '../support/compiled.mjs';
import { trusted } from './frames-v1.mjs';
import { isSql, rowsOf } from './simulated-sql.mjs';
import { Shop, TableName } from './spread-support.mjs';

const TABLE_MARKER = 'snowglobe/manifest/001ffffffffffffd';
const { begin, migrateLayout, address, failures } = readJson('object-messages');

const replay = (shop, { object, request, hint }) => shop.wait(shop.get(object).snowglobe(fromBase64(request), hint));

for (const [layout, call] of Object.entries(begin)) {
  test(`a new shard takes the ${layout} layout from the first message of a released parent`, async () => {
    const shop = new Shop({});
    assert.equal(toBase64(await replay(shop, call)), call.response);
    assert.equal(shop.object(call.object).disk.values.has(TABLE_MARKER), layout === 'table');
  });
}

test('an object completes its migration for a released client', async () => {
  const shop = new Shop({ splitBytes: undefined });
  await loadFixture(shop, 'object-table');
  assert.equal(toBase64(await replay(shop, migrateLayout)), migrateLayout.response);
  const { values } = shop.root.disk;
  const unmoved = [...values.keys()].filter((key) => !isSql(key) && key.includes('/segment/'));
  assert.deepEqual([unmoved, rowsOf(values).length > 0, (await shop.items()).length], [[], true, 30]);
});

test('DescribeEndpoints returns the address that a released client sends', async () => {
  const request = toBase64(trusted(fromBase64(address.request)));
  const response = Buffer.from(await replay(new Shop({ splitBytes: undefined }), { ...address, request }));
  const bodyOf = (frame) => JSON.parse(frame.subarray(frame.indexOf('{"Endpoints"')));
  assert.equal(bodyOf(response).Endpoints[0].Address, 'https://shop.example/db');
  assert.deepEqual(bodyOf(response), bodyOf(Buffer.from(address.response, 'base64')));
});

for (const [failureCode, response] of Object.entries(failures)) {
  test(`a client reads the code ${failureCode} of a released object`, async () => {
    const shop = new Shop({});
    shop.get = () => ({ snowglobe: async () => fromBase64(response) });
    await assert.rejects(shop.wait(shop.doc.put({ TableName, Item: { id: 1 } })), { name: 'ServiceUnavailable', failureCode });
  });
}

const batches = readJson('object-batches');

test('an object executes the batches of a released client', async () => {
  const { splitResponses } = await load('integrations/cloudflare/batch-frames.js');
  const { parseResponse } = await load('integrations/cloudflare/protocol.js');
  const outcomesOf = (frame) => splitResponses(frame).map((response) => parseResponse(response).name ?? toBase64(response));
  for (const call of [batches.executed, batches.followsLarge])
    assert.deepEqual(
      outcomesOf(await replay(new Shop({ splitBytes: undefined }), call)),
      outcomesOf(fromBase64(call.response)),
    );
});

test('a client sends the released batch, and reads its responses from a released spread database', async () => {
  const [shop, requests, script] = [new Shop({}), [], [batches.moved, batches.executed]];
  shop.get = () => ({ snowglobe: async (frame) => fromBase64(script[requests.push(toBase64(frame)) - 1].response) });
  assert.deepEqual([await play(shop), requests[0], requests.length], [OUTCOMES, batches.moved.request, 2]);
});
