// Calls of Durable Objects with `layout`, `#migrateLayout`, `address` and `failureCode`. `node tests/released/object-messages.mjs` wrote
// object-messages.json on the build of d2c99c2f. It is never written again.

import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { range, Shop, TableName } from '../js/cloudflare/spread-support.mjs';
import { incompressibleBytes } from '../support/incompressible.mjs';
import { loadFixture } from './spread.mjs';
import { toBase64, writeJson } from './values.mjs';

/** Returns the first call during `play` whose request or response contains `text`. */
export async function record(shop, text, play) {
  const get = shop.get.bind(shop);
  let call;
  shop.get = (id) => ({
    async snowglobe(frame, hint) {
      const request = frame.slice();
      const response = await get(id).snowglobe(frame, hint);
      if (Buffer.concat([request, response]).includes(text))
        call ??= { object: `${id}`, request: toBase64(request), hint, response: toBase64(response) };
      return response;
    },
  });
  await play();
  assert.ok(call, text);
  return call;
}

function begin(storageLayout) {
  const shop = new Shop({ storageLayout });
  return record(shop, `"layout":"${storageLayout}"`, () => shop.put(range(0, 22)).then(() => shop.settledShards()));
}

async function migrateLayout() {
  const shop = new Shop({ splitBytes: undefined });
  await loadFixture(shop, 'object-table');
  return record(shop, '#migrateLayout', () => shop.wait(shop.db.migrateLayout()));
}

function address() {
  const shop = new Shop({ splitBytes: undefined });
  const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': 'DynamoDB_20120810.DescribeEndpoints' };
  const request = () => shop.db.fetch('https://shop.example/db', { method: 'POST', headers, body: '{}' });
  return record(shop, 'address', () => shop.wait(request()));
}

async function fill(shop) {
  for (let id = 0; ; id += 1) await shop.wait(shop.doc.put({ TableName, Item: { id, data: incompressibleBytes(100_000) } }));
}

/** Each sets up a namespace, and sends requests until one fails with that code. */
const FAILURES = {
  async storageFull(shop) {
    shop.members.splitBytes = undefined;
    shop.limits.storageBytes = 2 ** 19;
    await fill(shop);
  },
  async memoryFull(shop) {
    Object.assign(shop.members, { splitBytes: undefined, options: { memoryLimitBytes: 2 ** 26 } });
    const data = incompressibleBytes(390_000);
    const requests = range(0, 25).map((id) => ({ PutRequest: { Item: { id, data } } }));
    await shop.wait(shop.doc.batchWrite({ RequestItems: { [TableName]: requests } }));
  },
  async rolledBack(shop) {
    await loadFixture(shop, 'spread-revisions');
    await shop.items({ ConsistentRead: true });
  },
};

function failure(code) {
  const shop = new Shop({});
  return record(shop, `"failureCode":"${code}"`, () => assert.rejects(FAILURES[code](shop), { failureCode: code }));
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const failures = {};
  for (const code of Object.keys(FAILURES)) failures[code] = (await failure(code)).response;
  await writeJson('object-messages', {
    begin: { table: await begin('table'), 'key-value': await begin('key-value') },
    migrateLayout: await migrateLayout(),
    address: await address(),
    failures,
  });
}
