// The proxy of `snowglobe console`.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:http';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { operationNames } from '../../../target/js/database/client/operations.js';
import { streamsUrl } from '../../../target/js/tools/cli/console/upstream.js';
import { runCommand } from '../../support/command.mjs';
import { startProxy } from '../../support/console-proxy.mjs';
import { serveDatabase } from '../../support/server.mjs';
import { ID_TABLE } from '../../support/storage.mjs';

/** With `node:http`, because `fetch` cannot set Host. */
async function send({ origin, token }, path, { method = 'GET', headers, body } = {}) {
  const [response] = await once(
    request(origin, { path, method, headers: { 'x-snowglobe-token': token, ...headers } }).end(body),
    'response',
  );
  return { status: response.statusCode, headers: response.headers, body: await text(response) };
}

const call = (proxy, operation, input = {}, headers = {}) =>
  send(proxy, '/', {
    method: 'POST',
    headers: { 'x-amz-target': `DynamoDB_20120810.${operation}`, ...headers },
    body: typeof input === 'string' ? input : JSON.stringify(input),
  });

/** An endpoint that records its requests, and accepts them all by default. */
async function mockEndpoint(t) {
  const mock = { received: [], respond: () => Response.json({}) };
  const server = await serveDatabase({
    async fetch(incoming) {
      mock.received.push({ headers: Object.fromEntries(incoming.headers), body: await incoming.text() });
      return mock.respond(incoming);
    },
  });
  t.after(() => server.stop());
  return Object.assign(mock, server);
}

test('it signs operations and the status request for a path', async (t) => {
  const db = await Snowglobe.open({ storage: 'memory', template: ID_TABLE, credentials: { admin: 'secret' } });
  const server = await serveDatabase(db);
  t.after(() => server.stop().then(() => db.close()));
  const endpoint = `${server.endpoint}/acme`;
  const proxy = await startProxy(t, `${endpoint}?key=hidden`, ['--write', '--access-key', 'admin:secret']);
  const [{ TableName }, Item] = [ID_TABLE, { id: { N: '1' }, text: { S: 'ü' } }];
  assert.equal((await call(proxy, 'PutItem', { TableName, Item })).status, 200);
  assert.deepEqual((await db.scan({ TableName })).Items, [Item]);
  assert.match((await call(proxy, 'Scan', { TableName: 'Missing' })).body, /ResourceNotFoundException/);
  assert.equal(JSON.parse((await send(proxy, '/_snowglobe/status')).body).state, 'ok');
  assert.deepEqual(JSON.parse((await send(proxy, '/_snowglobe/proxy')).body), { endpoint, region: 'local-1', readOnly: false });
});

test('it requires its token, Host and Origin, and forwards no other route', async (t) => {
  const mock = await mockEndpoint(t);
  const [proxy, other] = await Promise.all([startProxy(t, mock.endpoint, ['--write']), startProxy(t, mock.endpoint)]);
  assert.match(proxy.origin, /^http:\/\/127\.0\.0\.1:/);
  for (const headers of [
    ...['', other.token, 'é'.repeat(proxy.token.length)].map((token) => ({ 'x-snowglobe-token': token })),
    ...['null', other.origin, 'https://site.example'].map((origin) => ({ origin })),
    ...['site.example', 'localhost.site.example'].map((host) => ({ host, origin: `http://${host}` })),
  ]) {
    assert.equal((await call(proxy, 'ListTables', {}, headers)).status, 403, JSON.stringify(headers));
    for (const route of ['status', 'proxy']) assert.equal((await send(proxy, `/_snowglobe/${route}`, { headers })).status, 403);
  }
  for (const path of ['/_snowglobe/cluster/kill', '/../package.json', '/%2e%2e/package.json', `${mock.endpoint}/`])
    for (const method of ['GET', 'POST']) assert.equal((await send(proxy, path, { method })).status, 404, path);
  assert.equal((await call(proxy, 'Scan', ' '.repeat(40e6))).status, 413);
  assert.deepEqual(mock.received, []);

  const page = await send({ ...proxy, token: '' }, '/');
  assert.ok(page.body.includes('snowglobe-proxy') && !page.body.includes(proxy.token));
  assert.match(page.headers['content-security-policy'], /frame-ancestors 'none'/);
  assert.equal((await call(proxy, 'ListTables', {}, { origin: proxy.origin, cookie: 'a=b' })).status, 200);
  for (const name of ['x-snowglobe-token', 'origin', 'cookie']) assert.equal(mock.received[0].headers[name], undefined);
  assert.equal((await send(proxy, '/_snowglobe/status')).status, 404);
});

test('without --write, only reads reach the endpoint', async (t) => {
  const mock = await mockEndpoint(t);
  const proxy = await startProxy(t, mock.endpoint);
  async function isForwarded(...args) {
    mock.received = [];
    const { status } = await call(proxy, ...args);
    assert.equal(status, mock.received.length > 0 ? 200 : 400);
    return status === 200;
  }
  for (const name of operationNames)
    assert.equal(await isForwarded(name), /^(Describe|List|Query|Scan|Search)|Get/.test(name), name);
  for (const name of ['GetAndDelete', 'constructor', 'Scan.PutItem', 'Scan, DynamoDB_20120810.PutItem'])
    assert.equal(await isForwarded(name), false, name);

  const [read, write] = ['SELECT * FROM T', 'DELETE FROM T WHERE id = 1'];
  const reads = [read, '\n select* from T; ', `-- all\r\n/* items */${read}`, `${read} WHERE "a;b" = 'it''s; DELETE'`];
  const writes = [
    write,
    `/* ${read} */ ${write}`,
    `-- ${read}\n${write}`,
    `--\r${write} --\n${read}`,
    `/* /* */ SELECT */ ${write}`,
    `${read}; ${write}`,
    `${read} /*'*/; ${write} /*'*/`,
    'SELECTED',
    [read],
    undefined,
  ];
  for (const Statement of [...reads, ...writes]) {
    const list = [{ Statement: read }, { Statement }];
    const forwarded = [
      await isForwarded('ExecuteStatement', { Statement }),
      await isForwarded('BatchExecuteStatement', { Statement: read, Statements: list }),
      await isForwarded('ExecuteTransaction', { Statements: [], TransactStatements: list }),
    ];
    assert.deepEqual(forwarded, Array(3).fill(reads.includes(Statement)), String(Statement));
  }
  assert.equal(await isForwarded('ExecuteStatement', { Statement: read, statement: write }), false);
  assert.equal(await isForwarded('ExecuteStatement', `{"Statement":"${write}","Statement":"${read}"}`), true);
  assert.equal(mock.received[0].body, JSON.stringify({ Statement: read }));
});

test('credentials reach neither the browser nor the target of a redirect', async (t) => {
  const [mock, elsewhere] = [await mockEndpoint(t), await mockEndpoint(t)];
  const env = { AWS_ACCESS_KEY_ID: 'PRIVATEID', AWS_SECRET_ACCESS_KEY: 'PRIVATESECRET', AWS_SESSION_TOKEN: 'PRIVATE/TOKEN' };
  const proxy = await startProxy(t, mock.endpoint, ['--write'], env);
  for (const format of [
    String,
    (message) => JSON.stringify({ __type: 'InvalidSignatureException', message }).replaceAll('/', '\\/'),
  ]) {
    mock.respond = ({ headers }) =>
      new Response(format([...headers].join()), { status: 400, headers: { echo: headers.get('authorization') } });
    const response = JSON.stringify(await call(proxy, 'ListTables'));
    assert.match(response, /x-amz-security-token,\*\*\*/);
    assert.doesNotMatch(response, /PRIVATE|Signature=/);
  }
  for (const status of [307, 500]) {
    mock.received = [];
    mock.respond = () => new Response('', { status, headers: { location: elsewhere.endpoint } });
    assert.match((await call(proxy, 'UpdateItem')).body, new RegExp(`HTTP status ${status}`));
    assert.deepEqual([mock.received.length, elsewhere.received], [1, []]);
  }
});

test('an endpoint that has stopped is reported', async (t) => {
  const server = await serveDatabase({});
  const proxy = await startProxy(t, server.endpoint);
  await server.stop();
  for (const { status, body } of [await call(proxy, 'ListTables'), await send(proxy, '/_snowglobe/status')])
    assert.match(`${status} ${body}`, /^502 .*is unreachable: ECONNREFUSED/);
});

test('only AWS has another host for streams', () => {
  const hosts = ['dynamodb.eu-west-1.amazonaws.com', 'dynamodb.eu-west-1.api.aws', 'dynamodb.example'];
  assert.deepEqual(
    hosts.map((host) => streamsUrl(new URL(`https://${host}`)).host),
    [`streams.${hosts[0]}`, `streams-${hosts[1]}`, hosts[2]],
  );
});

test('invalid options', async () => {
  for (const [args, message] of [
    [[], /--endpoint URL is required/],
    [['--endpoint', 'localhost:8000'], /must be a URL/],
    [['--endpoint', 'http://a:b@db.example'], /must not contain a user name/],
    [['--host', '0.0.0.0'], /Unknown option/],
  ]) {
    const { code, stderr } = await runCommand(['console', ...args], { AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'true' });
    assert.equal(code, 2);
    assert.match(stderr, message);
  }
});
