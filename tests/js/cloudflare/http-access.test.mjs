// Who may use `connect().fetch()` and `this.db.fetch()`. Only the object knows whether it has keys.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { range, Shop, SPLIT_BYTES, TableName } from './spread-support.mjs';

const ENDPOINT = 'https://worker.example/shop';
const IDS = range(0, 30);
const KEYS = { options: { credentials: { admin: 'secret' } } };
const REMEDIES = /#AccessDeniedException.*credentials from options\(\).*trustFetch: true/;

const call = (operation, input, headers) => [
  ENDPOINT,
  {
    method: 'POST',
    headers: { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': `DynamoDB_20120810.${operation}`, ...headers },
    body: JSON.stringify({ TableName, ...input }),
  },
];
const scan = (headers) => call('Scan', { Select: 'COUNT' }, headers);
const STATUS = [`${ENDPOINT}/_snowglobe/status`, { method: 'POST' }];

for (const [kind, splitBytes] of [['one object'], ['a spread database', SPLIT_BYTES]]) {
  describe(kind, () => {
    async function filledShop() {
      const shop = new Shop({ splitBytes });
      await shop.put(IDS);
      await shop.untilAsleep();
      assert.equal(shop.stored.length > 1, splitBytes !== undefined);
      const inObject = (use) => shop.root.call(({ instance }) => use(instance.db));
      const send = (target, request) =>
        shop.wait(target.fetch(...request).then(async (response) => [response.status, await response.text()]));
      return { shop, send, inObject, own: { fetch: (...request) => inObject((db) => db.fetch(...request)) } };
    }

    test('without credentials, every shard rejects HTTP requests, except health checks', async () => {
      const { shop, send, own, inObject } = await filledShop();
      const connection = shop.connect();
      // It learns the map, so that deletes go to their owners.
      await shop.wait(connection.listTables());
      const deletes = IDS.map((id) => call('DeleteItem', { Key: { id: { N: `${id}` } } }));
      const signed = scan({ authorization: 'AWS4-HMAC-SHA256 Credential=admin/20260101/local-1/dynamodb/aws4_request' });
      for (const target of [connection, own]) {
        for (const request of [scan(), signed, scan({ origin: 'https://site.example' }), STATUS, ...deletes]) {
          const [status, body] = await send(target, request);
          assert.equal(status, 403);
          assert.match(body, REMEDIES);
        }
        for (const path of ['/', '/shop/ready']) assert.equal((await send(target, [new URL(path, ENDPOINT)]))[0], 200);
      }
      const { method, headers, body } = scan()[1];
      const parsed = { method, path: '/', headers, body: new TextEncoder().encode(body) };
      const exchange = (more) => shop.wait(inObject((db) => db.httpEndpoint().exchange({ ...parsed, ...more })));
      assert.deepEqual([(await exchange()).status, (await exchange({ isTrusted: true })).status], [403, 200]);
      for (const handled of [connection.requestHandler().handle(parsed), inObject((db) => db.requestHandler().handle(parsed))])
        assert.equal((await shop.wait(handled)).response.statusCode, 200);
      assert.equal((await shop.items()).length, IDS.length);
    });

    test('credentials open it to their holders, from every origin', async () => {
      const { shop, send, own } = await filledShop();
      await shop.deploy(KEYS);
      for (const target of [shop.connect(), own]) {
        assert.match((await send(target, scan()))[1], /#MissingAuthenticationTokenException/);
        const headers = { authorization: `Basic ${btoa('admin:secret')}`, origin: 'https://site.example' };
        assert.equal((await send(target, [STATUS[0], { method: 'POST', headers }]))[0], 200);
      }
    });

    test("trustFetch opens it with or without credentials, but not to other sites' pages", async () => {
      const { shop, send } = await filledShop();
      const connection = shop.connect(shop.build, { trustFetch: true });
      for (const members of [{}, KEYS]) {
        await shop.deploy(members);
        assert.equal(JSON.parse((await send(connection, scan()))[1]).Count, IDS.length);
        assert.equal(JSON.parse((await send(connection, STATUS))[1]).state, 'ok');
        const statusFrom = async (origin) => (await send(connection, scan({ origin })))[0];
        assert.deepEqual([await statusFrom('https://site.example'), await statusFrom('https://worker.example')], [403, 200]);
      }
      assert.throws(() => shop.connect(shop.build, { trustFetch: 'false' }), /trustFetch.*a boolean/);
    });
  });
}
