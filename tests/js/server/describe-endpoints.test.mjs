// DescribeEndpoints returns the address at which the request arrived. No test follows that address.

import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { Snowglobe } from 'snowglobe';
import { addressAt, DESCRIBE_ENDPOINTS } from '../../support/describe-endpoints.mjs';
import { startServer } from '../../support/server.mjs';

test('snowglobe serve', async (t) => {
  const { endpoint, stop } = await startServer('--memory', '--control');
  t.after(() => stop());

  await t.test('returns its own URL, with the path of a fork', async () => {
    for (const path of ['', '/db/one', '/db/one/']) assert.equal(await addressAt(globalThis, endpoint + path), endpoint + path);
  });

  await t.test('returns the URL of the first proxy', async () => {
    const headers = { 'x-forwarded-proto': 'https, http', 'x-forwarded-host': 'db.invalid, inner.invalid' };
    assert.equal(await addressAt(globalThis, endpoint, headers), 'https://db.invalid');
  });

  await t.test('returns the address of its socket without a Host header', async () => {
    const { hostname, port } = new URL(endpoint);
    const socket = connect(port, hostname);
    const headers = Object.entries(DESCRIBE_ENDPOINTS).map((header) => header.join(': '));
    socket.write(['POST / HTTP/1.0', ...headers, 'content-length: 2', '', '{}'].join('\r\n'));
    const [, body] = (await text(socket)).split('\r\n\r\n');
    assert.equal(JSON.parse(body).Endpoints[0].Address, endpoint);
  });
});

test('a fetch handler returns the URL of the request, without its query', async (t) => {
  const db = await Snowglobe.open({ storage: 'memory' });
  for (const handler of [db, await db.fork(), Snowglobe.lazy({ storage: 'memory' })]) {
    t.after(() => handler.close());
    for (const url of ['http://db.invalid:8000', 'https://db.invalid/tenants/7'])
      assert.equal(await addressAt(handler, `${url}?a=b`), url);
  }
});

test("a request handler returns the client's endpoint", async (t) => {
  const db = await Snowglobe.open({ storage: 'memory' });
  t.after(() => db.close());
  const endpoint = 'https://db.invalid:8443';
  const { Endpoints } = await new DynamoDB({ ...db.clientConfig(), endpoint }).describeEndpoints({});
  assert.deepEqual(Endpoints, [{ Address: endpoint, CachePeriodInMinutes: 1440 }]);
});
