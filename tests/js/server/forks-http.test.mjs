// Named forks over HTTP: isolation, the clock, faults, the shake loop, and the limit.
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { Snowglobe } from 'snowglobe';
import { Forks } from '../../../target/js/tools/cli/forks/forks.js';
import { serve } from '../../../target/js/tools/cli/listener/server.js';
import { startServer } from '../../support/server.mjs';
import { BASIC, fruit, KEY, operation, send, withHeaders } from '../access/support.mjs';

const TableName = 'fruit';
const Key = { id: { S: 'fig' } };
const authorization = 'AWS4-HMAC-SHA256 Credential=a/20300101/local-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0';

/** The clients of a name. `call` rejects with the status and the message. */
function forkAt(url, name, config) {
  const options = { endpoint: `${url}/db/${name}`, region: 'local-1', credentials: { ...KEY }, maxAttempts: 1, ...config };
  const client = new DynamoDB(options);
  const call = async (method, ...given) => {
    const response = await fetch(`${url}/_snowglobe/db/${name}/${method}`, {
      method: 'POST',
      headers: BASIC,
      body: JSON.stringify(given),
    });
    const result = await response.json();
    if (!response.ok) throw new Error(`${response.status} ${result.message}`);
    return result;
  };
  const put = (id, more) => client.putItem({ TableName, Item: { id: { S: id }, ...more } });
  const ids = async () => (await client.scan({ TableName, ConsistentRead: true })).Items.map(({ id }) => id.S).sort();
  const shake = async (options, body) => {
    let step = await call('shake', options);
    for (let run = 1; 'run' in step; run += 1) {
      assert.equal(step.run, run);
      step = await call('ran', await body().then(() => null, String));
    }
    return step;
  };
  return { client, call, put, ids, shake };
}

/** The client of the served database itself. */
const servedAt = (endpoint) => forkAt(endpoint, '', { endpoint });

async function serverWith(t, ...flags) {
  const server = await startServer('--control', ...flags);
  t.after(() => server.stop());
  return server.endpoint;
}

describe('a server with --control', () => {
  let server;
  let names = 0;
  const newFork = () => forkAt(server.endpoint, `test-${++names}`);
  before(async () => {
    server = await startServer('--control');
    await servedAt(server.endpoint).client.createTable(fruit);
  });
  after(() => server.stop());

  test('keep, reset and close affect only their name', async () => {
    const [one, other] = [newFork(), newFork()];
    await Promise.all([one.put('fig'), one.put('kiwi')]);
    await one.call('keep');
    await one.put('pear');
    assert.deepEqual([await other.ids(), await servedAt(server.endpoint).ids()], [[], []]);
    await other.call('reset', `test-${names - 1}`);
    await one.call('reset');
    assert.deepEqual(await one.ids(), ['fig', 'kiwi']);
    assert.deepEqual(await other.ids(), ['fig', 'kiwi', 'pear']);
    await other.call('reset');
    await one.call('close');
    await one.call('close');
    assert.deepEqual([await one.ids(), await other.ids()], [[], []]);
  });

  test('the clock is virtual, and starts at the real time after each reset', async () => {
    const { client, call, put, ids } = newFork();
    const now = async () => (await call('cluster/describe')).now;
    await client.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' } });
    await put('fig', { ttl: { N: String(Math.floor(Date.now() / 1000) + 3_600) } });
    await call('keep');
    const start = await now();
    await sleep(20);
    await call('cluster/advance', 7_200_000);
    assert.deepEqual([await now(), await ids()], [start + 7_200_000, []]);
    const earliest = Date.now();
    await call('reset');
    const restart = await now();
    assert.ok(restart >= earliest && restart <= Date.now());
    assert.deepEqual(await ids(), ['fig']);
  });

  test('faults end when they are cleared, or with their database', async () => {
    const { call, put } = newFork();
    const fault = { operation: 'PutItem', error: 'ThrottlingException', times: 'Infinity' };
    for (const end of [(id) => call('faults/clear', id), () => call('faults/clear'), () => call('reset')]) {
      const { id } = await call('faults/next', fault);
      for (const _ of [1, 2]) await assert.rejects(put('fig'), { name: 'ThrottlingException' });
      assert.equal(await call('faults/strikes', id), 2);
      await end(id);
      await put('fig');
    }
  });

  test('invalid names, methods and arguments get a clear error', async () => {
    const { call, put, ids } = newFork();
    await put('fig');
    for (const [message, ...given] of [
      [/404 Unknown method 'constructor'; use one of keep, reset/, 'constructor'],
      [/404 Unknown method 'cluster\/close'/, 'cluster/close'],
      [/400 The argument list of keep is \[1\]; it must be empty/, 'keep', 1],
      [/400 .*'nobody'; it must be the name of an existing fork/, 'reset', 'nobody'],
      [/400 cluster.advance\(\) expects milliseconds/, 'cluster/advance', -1],
      [/400 Unknown fault option 'eror'/, 'faults/next', { eror: 1 }],
      [/400 The ID of the fault is 9/, 'faults/strikes', 9],
      [/400 The argument of shake is 3/, 'shake', 3],
      [/400 Unknown option of shake 'from'/, 'shake', { from: {} }],
      [/400 Unknown fault 'stale'/, 'shake', { faults: ['stale'] }],
      [/400 plan is \[\{"request":0\}\]/, 'shake', { plan: [{ request: 0 }] }],
      [/400 The argument of ran is 1/, 'ran', 1],
      [/409 No shake is in progress/, 'ran', null],
    ])
      await assert.rejects(call(...given), message);
    assert.deepEqual(await ids(), ['fig']);
    for (const name of ['a%20b', '-a', 'a'.repeat(129)]) {
      const bad = forkAt(server.endpoint, name);
      await assert.rejects(bad.call('reset'), /400 The name of the fork/);
      await assert.rejects(bad.ids(), { name: 'ValidationException', message: /The name of the fork/ });
    }
    const path = '/_snowglobe/db/a/reset';
    assert.equal((await send(server.endpoint, { path })).status, 405);
    assert.equal((await send(server.endpoint, { method: 'POST', path, body: '{}' })).status, 400);
  });

  test('other origins and host names are rejected on both routes', async () => {
    for (const sent of [
      operation('DynamoDB_20120810.ListTables', {}, '/db/a'),
      { method: 'POST', path: '/_snowglobe/db/a/keep' },
    ])
      for (const headers of [{ origin: 'http://localhost:5173' }, { host: 'other.example' }])
        assert.equal((await send(server.endpoint, withHeaders(sent, headers))).status, 403);
  });

  test('shake names the places of a failure, and its plan replays', async () => {
    const { client, put, ids, shake } = newFork();
    await put('kiwi');
    let place;
    const addPlace = (next) => (args) => {
      if (place !== undefined) args.request.headers['x-snowglobe-place'] = place;
      return next(args);
    };
    client.middlewareStack.add(addPlace, { step: 'build' });
    const body = (first, second) => async () => {
      place = first;
      await put('fig');
      place = second;
      assert.ok((await client.getItem({ TableName, Key })).Item, 'missing');
    };
    const { message, ...verdict } = await shake({}, body('caf%C3%A9.py:4, test.py:9', '%.py:5'));
    assert.deepEqual(verdict, { passed: false, seed: 1, plan: [{ request: 2, olderThan: 1 }] });
    assert.match(message, /the Get at %\.py:5 is older than the Put at café\.py:4\.\n.*missing/);
    const replayed = await shake(JSON.parse(/call shake with (.*)/.exec(message)[1])[0], body());
    assert.match(replayed.message, /the Get of fruit.*request 2.* is older than the Put of fruit.*request 1/);
    assert.deepEqual(await ids(), ['kiwi']);
  });

  test('concurrent shakes of correct code pass, each from its own data', async () => {
    const verdicts = ['kiwi', 'pear'].map(async (id) => {
      const { put, ids, shake } = newFork();
      await put(id);
      return shake({ faults: ['staleRead', 'late'] }, async () => {
        assert.deepEqual(await ids(), [id]);
        await put('fig');
      });
    });
    for (const { passed, runs, untried } of await Promise.all(verdicts))
      assert.deepEqual([passed, runs >= 2, untried], [true, true, 0]);
  });

  test('an abandoned shake ends with cancel, reset, close or another shake', async () => {
    for (const method of ['cancel', 'reset', 'close', 'shake']) {
      const { call, put, ids } = newFork();
      await call('shake');
      await put('fig');
      await assert.rejects(call('keep'), /409 A shake is in progress/);
      assert.deepEqual(await call(method), method === 'shake' ? { run: 1 } : null);
      assert.deepEqual(await ids(), []);
    }
  });
});

/** Forks in this process, of a database with one table. */
async function localForks(t, options) {
  const origin = await Snowglobe.open({ storage: 'memory' });
  await origin.createTable(fruit);
  const forks = new Forks({ origin, max: 1, endpointOf: (db) => db.httpEndpoint(), ...options });
  t.after(() => forks.close().then(() => origin.close()));
  const request = async (name, input) => {
    const sent = withHeaders(operation(`DynamoDB_20120810.${name}`, { TableName, ...input }), { authorization });
    const { body } = await forks.get('a').exchange({ ...sent, body: Buffer.from(sent.body) });
    return JSON.parse(Buffer.from(body));
  };
  return { origin, forks, request };
}

test('a run that never stops making requests is ended, and its client is told', async (t) => {
  const { forks, request } = await localForks(t);
  let [step, rejection] = [await forks.get('a').shake({ faults: ['staleRead'] })];
  while ('run' in step) {
    await request('PutItem', { Item: Key });
    const { Item } = await request('GetItem', { Key });
    // One endless run is enough.
    while (Item === undefined && rejection === undefined) rejection = (await request('DescribeTable')).message;
    step = await forks.get('a').ran(Item ? undefined : 'missing');
  }
  assert.match(rejection, /This run of shake has ended/);
  assert.match(step.message, /is older than/);
});

test('a silent run times out, its shake is cancelled, and its stale fork makes room', async (t) => {
  const { origin, forks, request } = await localForks(t, { staleMs: 0, abandonMs: 200 });
  const { url, stop } = await serve(origin.httpEndpoint(), { port: 0, forks });
  t.after(stop);
  const { call, put, ids } = forkAt(url, 'a');
  await put('fig');
  // The server's timers are in this process, and fire before those that are set later for longer.
  const fork = forks.get('a');
  await fork.shake({ timeoutMs: 1, plan: [] });
  await sleep(5);
  assert.match((await request('Scan')).message, /This run of shake has ended/);
  assert.match((await fork.ran(undefined)).message, /timed out: it made no request for 1 ms/);
  await fork.shake({ timeoutMs: 1 });
  await sleep(5);
  await sleep(250);
  await assert.rejects(call('ran', null), /409 The shake was cancelled, because run 1 timed out/);
  assert.deepEqual(await ids(), ['fig']);
  await forkAt(url, 'b').call('reset');
  assert.deepEqual(await ids(), []);
});

test('with --data, --access-key and --max-forks', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'snowglobe-forks-'));
  const url = await serverWith(t, '--data', folder, '--access-key', `KEY:${KEY.secretAccessKey}`, '--max-forks', '1');
  t.after(() => rm(folder, { recursive: true, force: true }));
  const served = servedAt(url);
  await served.client.createTable(fruit);
  await served.put('fig');
  // A request without a valid key takes no place.
  const intruder = forkAt(url, 'c', { credentials: { ...KEY, secretAccessKey: 'wrong' } });
  await assert.rejects(intruder.ids(), { name: 'InvalidSignatureException' });
  const [one, other] = [forkAt(url, 'a'), forkAt(url, 'b')];
  await one.put('pear');
  assert.deepEqual([await one.ids(), await served.ids()], [['fig', 'pear'], ['fig']]);
  await assert.rejects(other.ids(), /The limit of 1 forks is reached/);
  await assert.rejects(other.call('reset'), /429 The limit/);
  await one.call('close');
  assert.deepEqual(await other.ids(), ['fig']);
});

test('with --separate-databases, a name is one fork for all keys', async (t) => {
  const url = await serverWith(t, '--separate-databases', '--max-databases', '1');
  const [one, other] = ['A', 'B'].map((accessKeyId) => forkAt(url, 'a', { credentials: { ...KEY, accessKeyId } }));
  await one.client.createTable(fruit);
  await other.put('fig');
  assert.deepEqual(await one.ids(), ['fig']);
});

test('with --regions, a fork has the first; with --transient-states, its clock follows the real time', async (t) => {
  const url = await serverWith(t, '--regions', 'local-1,local-2', '--transient-states');
  await assert.rejects(forkAt(url, 'a', { region: 'local-2' }).ids(), /only the first region/);
  const { client, call } = forkAt(url, 'a');
  assert.equal((await client.createTable(fruit)).TableDescription.TableStatus, 'CREATING');
  const { now } = await call('cluster/describe');
  await sleep(20);
  assert.ok((await call('cluster/describe')).now > now);
  await call('cluster/advance', 60_000);
  assert.equal((await client.describeTable({ TableName })).Table.TableStatus, 'ACTIVE');
});
