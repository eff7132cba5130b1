// Faults from outside the process: `snowglobe serve --control`, which programs on this machine may use and pages of other sites may not,
// and `--faults SEED`.

import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { Agent, request } from 'node:http';
import { after, before, describe, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { Snowglobe } from 'snowglobe';
import { scaled } from '../../support/scale.mjs';
import { startServer } from '../../support/server.mjs';
import { load } from '../support/compiled.mjs';

const { serve } = await load('tools/cli/listener/server.js');

const TableName = 'Counter';
const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};
const client = ({ endpoint }) =>
  new DynamoDB({ endpoint, region: 'local-1', credentials: { accessKeyId: 'a', secretAccessKey: 'a' }, maxAttempts: 1 });

/** Asks a server, and returns status and answer. */
async function ask({ endpoint }, path, { body, headers = {}, method = body === undefined ? 'GET' : 'POST' } = {}) {
  const sent = request(`${endpoint}/_snowglobe/cluster${path}`, { method, headers });
  sent.end(body);
  const [answer] = await once(sent, 'response');
  const chunks = await answer.toArray();
  const text = Buffer.concat(chunks).toString();
  const isJson = answer.headers['content-type'] === 'application/x-amz-json-1.0';
  return { status: answer.statusCode, answer: isJson ? JSON.parse(text) : text };
}

describe('--control', () => {
  let server;
  const call = (method, ...given) => ask(server, `/${method}`, { body: JSON.stringify(given) });

  before(async () => {
    server = await startServer('--memory', '--control');
    await client(server).createTable(TABLE);
  });
  after(() => server.stop());

  test('methods take the arguments that they have in JavaScript, and return the same', async () => {
    assert.deepEqual(await call('leaderOf', TableName, { id: 'a' }), { status: 200, answer: 0 });
    assert.deepEqual(await call('leaderOf', TableName, null, null), { status: 200, answer: 0 });
    assert.deepEqual((await call('contributors', TableName)).answer.accessedPartitions, []);
    assert.deepEqual(await call('kill', 1), { status: 200, answer: null });
    const { answer: killed } = await ask(server, '');
    assert.deepEqual(
      killed.partitions[0].replicas.map(({ role }) => role),
      ['leader', 'down', 'follower'],
    );
    await client(server).putItem({ TableName, Item: { id: { S: 'a' } } });
    assert.deepEqual(await ask(server, '/restart', { method: 'POST' }), { status: 200, answer: null });
    assert.deepEqual(await call('cut', [1], [0], { oneWay: true }), { status: 200, answer: null });
    assert.equal((await call('heal')).status, 200);
    assert.equal((await call('promote', 2)).status, 200);
    assert.deepEqual(await call('recovered'), { status: 200, answer: null });
    assert.equal((await call('leaderOf', TableName)).answer, 2);
    const { status, answer: events } = await ask(server, '/events');
    assert.equal(status, 200);
    const told = events.map(({ event }) => event);
    for (const event of ['tableCreated', 'replicaDown', 'replicaUp', 'election']) assert.ok(told.includes(event), event);
  });

  test('mistakes are told', async () => {
    const refused = [
      [call('kill', 99), 400, /unknown target 99; available: replicas 0, 1, 2 /],
      [call('kill'), 400, /expects a replica ID or a zone name/],
      [call('shake', { seed: -1 }), 400, /seed is -1/],
      [call('explode'), 404, /^Unknown method 'explode'; use events or one of kill, /],
      [call('close'), 404, /^Unknown method 'close'/],
      [ask(server, '/kill', { body: '{"target":1}' }), 400, /^The request body must be an array/],
      [ask(server, '/kill', { body: '[1' }), 400, /JSON/],
      [ask(server, '/kill'), 405, /^kill requires POST$/],
    ];
    for (const [asked, wanted, message] of refused) {
      const { status, answer } = await asked;
      assert.equal(status, wanted, answer.message);
      assert.match(answer.message, message);
    }
  });

  test('pages of other sites are refused, and names that lead here', async () => {
    const { port } = new URL(server.endpoint);
    const from = (headers) => ask(server, '/heal', { body: '[]', headers });
    const refused = [
      { origin: 'https://other.example' },
      { origin: 'null' },
      { origin: `http://127.0.0.1:${Number(port) + 1}` },
      { host: `other.example:${port}` },
      { host: `other.example:${port}`, origin: `http://other.example:${port}` },
      { host: '127.0.0.1.other.example' },
    ];
    for (const headers of refused) assert.equal((await from(headers)).status, 403, JSON.stringify(headers));
    for (const headers of [{ host: `localhost:${port}` }, { origin: server.endpoint }]) {
      assert.equal((await from(headers)).status, 200, JSON.stringify(headers));
    }
  });
});

test('a stop waits for the methods under way, and for no more requests after them', async (t) => {
  let now = 1_700_000_000_000;
  const db = await Snowglobe.open({ storage: 'memory', clock: () => now });
  t.after(() => db.close());
  await db.createTable(TABLE);
  db.cluster.kill('a');
  const asked = new EventEmitter();
  const recovered = () => {
    asked.emit('recovered');
    return db.cluster.recovered();
  };
  const control = Object.create(db.cluster, { recovered: { value: recovered } });
  const { url, stop } = await serve(db.httpEndpoint(), { port: 0, control });
  const agent = new Agent({ keepAlive: true });
  t.after(() => agent.destroy());
  const sent = request(`${url}/_snowglobe/cluster/recovered`, { method: 'POST', agent }).end();
  await once(asked, 'recovered');
  const stopped = stop();
  db.cluster.restart();
  const passing = setInterval(() => {
    now += 1_000;
  }, 1);
  t.after(() => clearInterval(passing));
  const [answer] = await once(sent, 'response');
  assert.deepEqual([answer.statusCode, answer.headers.connection], [200, 'close']);
  answer.resume();
  await stopped;
});

test('without --control nobody causes faults', async (t) => {
  const server = await startServer('--memory');
  t.after(() => server.stop());
  await client(server).createTable(TABLE);
  const { status } = await ask(server, '/kill', { body: '[0]' });
  assert.ok(status >= 400, String(status));
  const { answer } = await ask(server, '');
  assert.equal(answer.partitions[0].leader, 0);
});

test('--faults shakes the database and says so, and no request fails', async (t) => {
  const server = await startServer('--memory', '--faults', '3');
  t.after(() => server.stop());
  const dynamo = client(server);
  await dynamo.createTable(TABLE);
  let count = 0;
  // Until enough faults have begun and ended.
  while (server.complaints().split('heal everything').length <= scaled(1, 2)) {
    const update = { UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': { N: '1' } } };
    await dynamo.updateItem({ TableName, Key: { id: { S: 'a' } }, ...update });
    count += 1;
    await pause(scaled(50, 5));
  }
  const { Item } = await dynamo.getItem({ TableName, Key: { id: { S: 'a' } }, ConsistentRead: true });
  assert.equal(Item.n.N, String(count));
  assert.deepEqual(await server.stop(), { code: 0, signal: null });
  const lines = server.complaints().trimEnd().split('\n');
  assert.match(lines[0], /^\S+ injecting faults with seed 3$/);
  assert.ok(
    lines.every((line) => /^\d{4}-\d\d-\d\dT\S+Z \w.+$/.test(line)),
    lines.join('\n'),
  );
});
