// The store on an AWS SDK client with its default retries: in process, and over HTTP.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { Snowglobe } from 'snowglobe';
import { kvTable, openKv } from 'snowglobe/kv/client';
import { keysOf, TableName } from './support.mjs';

const credentials = { accessKeyId: 'test', secretAccessKey: 'test' };
const Key = { pk: 'job', sk: 'job' };

/** Each write, with its operation and the value that it leaves in place of 5. */
const WRITES = [
  ['DeleteItem', (kv) => kv.take('job'), undefined],
  ['DeleteItem', (kv) => kv.delete('job'), undefined],
  ['PutItem', (kv) => kv.set('job', 6), 6],
  ['PutItem', (kv) => kv.update('job', (count) => count + 1), 6],
  ['UpdateItem', (kv) => kv.increment('job'), 6],
];

async function setUp(t, configOf = (db) => db.clientConfig()) {
  // The SDK's backoff.
  t.mock.method(Math, 'random', () => 0);
  const sent = [];
  const db = await Snowglobe.open({ storage: 'memory', template: kvTable });
  const client = new DynamoDB(await configOf(db, t));
  t.after(() => client.destroy() ?? db.close());
  const doc = DynamoDBDocument.from(client);
  const kv = openKv(doc);
  // Added after openKv(), and innermost, so it counts the requests that leave.
  const record = (next, context) => (args) => sent.push(context.commandName.replace('Command', '')) && next(args);
  client.middlewareStack.add(record, { step: 'deserialize', priority: 'low' });
  const countOf = (operation) => sent.splice(0).filter((name) => name === operation).length;
  const loseResponse = (operation) => db.faults.next({ operation, error: 'InternalServerError', carriedOut: true });
  return { db, doc, kv, local: openKv(db), countOf, loseResponse };
}

/** Serves a database on loopback. While `network.cuts` names the operation, it executes a request and then closes the connection. */
async function overHttp(db, t, network = {}) {
  const server = createServer(async (request, response) => {
    const { method, headers } = request;
    const result = await db.fetch('http://localhost/', { method, headers, body: await buffer(request) });
    if (headers['x-amz-target'].endsWith(`.${network.cuts}`)) {
      network.cuts = undefined;
      return request.socket.destroy();
    }
    response.writeHead(result.status, Object.fromEntries(result.headers)).end(await result.bytes());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  return { region: 'local-1', credentials, endpoint: `http://127.0.0.1:${server.address().port}` };
}

for (const [transport, configOf] of Object.entries({ 'in process': undefined, 'over HTTP': overHttp })) {
  describe(transport, () => {
    test('a write with an unknown outcome rejects with its own error, and is sent once', async (t) => {
      const { kv, local, countOf, loseResponse } = await setUp(t, configOf);
      for (const [operation, write, value] of WRITES) {
        await local.set('job', 5);
        loseResponse(operation);
        await assert.rejects(
          write(kv),
          ({ name, $metadata }) => name === 'InternalServerError' && $metadata.httpStatusCode === 500,
        );
        assert.deepEqual([countOf(operation), await local.get('job')], [1, value]);
      }
    });

    test('a throttled write is retried', async (t) => {
      const { db, kv, local, countOf } = await setUp(t, configOf);
      for (const [operation, write, value] of WRITES) {
        await local.set('job', 5);
        db.faults.next({ operation, throttled: true, times: 2 });
        assert.ok(await write(kv));
        assert.deepEqual([countOf(operation), await local.get('job')], [3, value]);
      }
    });

    test("reads, commits and the application's own writes are retried", async (t) => {
      const { doc, kv, countOf, loseResponse } = await setUp(t, configOf);
      await kv.set('job', 5);
      for (const [operation, call, result] of [
        ['GetItem', () => kv.get('job'), 5],
        ['Scan', () => keysOf(kv.scan()), ['job']],
        ['Query', () => keysOf(kv.list('g/')), []],
        ['TransactGetItems', () => kv.transaction((tx) => tx.get('job')), 5],
        ['TransactWriteItems', () => kv.transaction((tx) => tx.increment('job')).then(() => kv.get('job')), 6],
        ['DeleteItem', () => doc.delete({ TableName, Key }).then(({ $metadata }) => $metadata.attempts), 2],
      ]) {
        loseResponse(operation);
        assert.deepEqual([await call(), countOf(operation)], [result, 2], operation);
      }
    });
  });
}

test('after a connection is cut, a write rejects, and a read or a commit is retried', async (t) => {
  const network = {};
  const { kv, local, countOf } = await setUp(t, (db) => overHttp(db, t, network));
  for (const [operation, write, value] of WRITES) {
    await local.set('job', 5);
    network.cuts = operation;
    await assert.rejects(write(kv), { code: 'ECONNRESET' });
    assert.deepEqual([countOf(operation), await local.get('job')], [1, value]);
  }
  network.cuts = 'TransactWriteItems';
  assert.equal(await kv.transaction((tx) => tx.increment('job')), 7);
  network.cuts = 'GetItem';
  assert.deepEqual([await kv.get('job'), network.cuts], [7, undefined]);
});

test('a write is retried after a refused connection', async (t) => {
  const { kv, local, countOf } = await setUp(t, (db) => {
    const config = db.clientConfig();
    const refusals = [Object.assign(new Error('refused'), { code: 'ECONNREFUSED' })];
    const handle = (request) => (refusals.length > 0 ? Promise.reject(refusals.pop()) : config.requestHandler.handle(request));
    return { ...config, requestHandler: { handle } };
  });
  await local.set('job', 5);
  assert.deepEqual([await kv.take('job'), countOf('DeleteItem')], [5, 2]);
});

test('a strategy that retries every error resends no write', async (t) => {
  const retry = (next, args) => next(args).catch(() => next(args));
  const { kv, local, countOf, loseResponse } = await setUp(t, (db) => ({ ...db.clientConfig(), retryStrategy: { retry } }));
  await local.set('job', 5);
  loseResponse('DeleteItem');
  await assert.rejects(kv.take('job'), { name: 'InternalServerError' });
  assert.equal(countOf('DeleteItem'), 1);
});

test('a wrapper with bound methods cannot write, unless its client has maxAttempts: 1', async (t) => {
  const bound = (doc) => new Proxy(doc, { get: (_, name) => doc[name]?.bind?.(doc) ?? doc[name] });
  const { doc, local, loseResponse } = await setUp(t);
  await local.set('job', 5);
  const kv = openKv(bound(doc));
  for (const [, write] of WRITES) await assert.rejects(write(kv), /^TypeError.*DynamoDBDocument itself.*maxAttempts: 1$/);
  assert.equal(await kv.get('job'), 5);
  loseResponse('DeleteItem');
  await assert.rejects(openKv(new Proxy({}, { get: (_, name) => doc[name] })).take('job'), { name: 'InternalServerError' });

  const single = await setUp(t, (db) => ({ ...db.clientConfig(), maxAttempts: 1 }));
  assert.equal(await openKv(bound(single.doc)).increment('job'), 1);
});
