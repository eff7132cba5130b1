// Which web pages may use `db.fetch()`, on every kind of handle.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { fruit, KEY, operation, signed, withHeaders } from './support.mjs';

const ENDPOINT = 'http://db.example';
const FOREIGN = 'https://site.example';
const LIST = operation('DynamoDB_20120810.ListTables', {});
const DELETE = operation('DynamoDB_20120810.DeleteTable', { TableName: fruit.TableName });
const PREFLIGHT = { method: 'OPTIONS', path: '/', headers: { 'access-control-request-method': 'POST' } };
const STATUS = { method: 'POST', path: '/_snowglobe/status' };

const HANDLES = {
  open: (options) => Snowglobe.open(options),
  lazy: (options) => Snowglobe.lazy(options),
  openRegions: (options) => Snowglobe.openRegions(['local-1'], options),
  // A connection does not know the keys.
  async connect(options, t) {
    const db = await Snowglobe.open(options);
    const { port1, port2 } = new MessageChannel();
    t.after(() => db.close().finally(() => port1.close()));
    db.serve(port1);
    return Snowglobe.connect(port2);
  },
};

async function fetcher(t, open, options) {
  const db = await open({ storage: 'memory', ...options }, t);
  t.after(() => db.close());
  return (sent, headers) => db.fetch(ENDPOINT + sent.path, withHeaders(sent, headers));
}

for (const [name, open] of Object.entries(HANDLES)) {
  test(`${name}: without credentials, only loopback and its own origin are served`, async (t) => {
    const send = await fetcher(t, open);
    assert.equal((await send(operation('DynamoDB_20120810.CreateTable', fruit))).status, 200);
    for (const headers of [
      ...[FOREIGN, 'null', '', 'http://localhost.site.example', 'http://db.example:81'].map((origin) => ({ origin })),
      { origin: FOREIGN, 'x-forwarded-host': 'site.example', 'sec-fetch-site': 'same-site' },
    ]) {
      for (const sent of [PREFLIGHT, DELETE, STATUS]) {
        const response = await send(sent, headers);
        assert.deepEqual([response.status, response.headers.get('access-control-allow-origin')], [403, null], headers.origin);
        assert.match((await response.json()).message, /is not allowed\. Set the option credentials/);
      }
    }
    for (const headers of [
      {},
      ...[ENDPOINT, 'https://db.example', 'http://localhost:5173', 'http://[::1]'].map((origin) => ({ origin })),
      // Behind a proxy.
      { origin: 'https://shop.example', host: 'shop.example' },
      { origin: 'https://shop.example', 'sec-fetch-site': 'same-origin' },
    ]) {
      assert.deepEqual(await (await send(LIST, headers)).json(), { TableNames: [fruit.TableName] }, headers.origin);
    }
  });

  test(`${name}: with credentials, the signature decides for every origin`, async (t) => {
    const send = await fetcher(t, open, { credentials: { KEY: KEY.secretAccessKey } });
    const statuses = [];
    for (const sent of [PREFLIGHT, await signed(ENDPOINT, LIST), LIST])
      statuses.push((await send(sent, { origin: FOREIGN })).status);
    assert.deepEqual(statuses, [200, 200, 400]);
  });
}
