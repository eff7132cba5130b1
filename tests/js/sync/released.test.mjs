// The frozen replicas and messages of tests/released/sync-states.mjs.

import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { startServer } from '../../released/sync-states.mjs';
import { decodeValues, readJson } from '../../released/values.mjs';
import { Store } from '../shared/store.mjs';
import { LAYOUTS } from '../support/layouts.mjs';
import { offline, openClient, partition, task, verdicts } from './support.mjs';

const [REPLICAS, MESSAGES] = ['replica-states', 'sync-messages'].map(readJson);

beforeEach((t) => t.mock.method(console, 'error', () => {}));

async function openFixture(t, name) {
  const store = new Store(decodeValues(REPLICAS[name].values));
  const site = await startServer(t, REPLICAS[name].server);
  const client = await openClient(t, site, { storage: LAYOUTS.fenced(store), compression: false, partitions: [] });
  return { store, site, client };
}

const counters = async ({ items }) =>
  Object.fromEntries((await items()).filter(({ id }) => id === 'counter').map(({ list, n }) => [list, n]));

test('a withdrawn write of a released replica is rejected with its dependant, and the next write is applied', async (t) => {
  const { site, client } = await openFixture(t, 'withdrawn');
  const marks = (await client.sync.pending()).map(({ isWithdrawn }) => isWithdrawn === true);
  assert.deepEqual(marks, [true, false, false]);
  await client.sync.now();
  assert.deepEqual(await verdicts(client), ['WithdrawnException', 'DependencyRejectedException']);
  assert.deepEqual(await client.items(), [task('counter', { n: 2 })]);
  assert.deepEqual([await counters(site), (await site.ids()).includes('withdrawn')], [{ home: 2 }, false]);
});

test('a transaction that one partition of a released replica includes is not replayed on it', async (t) => {
  const { site, client } = await openFixture(t, 'divided');
  const expected = { home: 11, work: 10 };
  assert.deepEqual([await counters(client), (await client.sync.pending()).length], [expected, 1]);
  // Each round rebases without a pull of `home`. The transaction also writes a table that has no subscription.
  for (const failing of [['home', 'work'], ['home'], []]) {
    site.failing.clear();
    for (const list of failing) site.failing.add(list);
    const round = client.sync.now();
    await (failing.length > 0 ? assert.rejects(round, { name: 'ServiceUnavailable' }) : round);
    assert.deepEqual(await counters(client), expected, `${failing}`);
    assert.deepEqual((await client.doc.scan({ TableName: 'Notes' })).Items, [], `${failing}`);
  }
  assert.deepEqual([await counters(site), await client.sync.pending(), await verdicts(client)], [expected, [], []]);
});

test('the opening of a released replica cancels its interrupted sign-out', async (t) => {
  const { store, site, client } = await openFixture(t, 'sealed');
  await client.add('counter', 10);
  await client.sync.now();
  assert.deepEqual([await counters(client), await counters(site)], [{ home: 11 }, { home: 11 }]);
  await client.db.compact();
  await client.db.close();
  assert.equal(Buffer.concat([...store.values.values()]).includes('"tsignOut"'), false);
});

const send = async ({ server }, request) => JSON.parse(await server.handle(JSON.stringify(request), { id: request.user }));

for (const [name, { server, request, response }] of Object.entries(MESSAGES)) {
  test(`the server responds to a released request as that release did: ${name}`, async (t) => {
    const site = await startServer(t, server);
    const before = await counters(site);
    assert.deepEqual(await send(site, request), response);
    assert.deepEqual(await counters(site), before);
  });
}

test('a released request for a paused partition learns of a revocation', async (t) => {
  const site = await startServer(t, MESSAGES.isPaused.server);
  site.denied.add('large');
  assert.deepEqual((await send(site, MESSAGES.isPaused.request)).pull.pages, [{ cursor: null }]);
});

/** A replica whose requests get the released response that `choose` names, or fail. */
async function replayingClient(t, choose, options) {
  const client = await openClient(t, await startServer(t), options);
  client.network.intercept = (text) => {
    const request = JSON.parse(text);
    const message = MESSAGES[choose(request)];
    return message ? JSON.stringify({ ...message.response, id: request.id }) : offline();
  };
  return client;
}

test('a replica reads the failed page and the read-only partition of a released response', async (t) => {
  const partitions = ['home', 'shared', 'broken'].map((list) => partition(list));
  const client = await replayingClient(t, ({ pull }) => pull.length === 3 && 'pages', { partitions });
  await assert.rejects(client.sync.now(), { name: 'ServiceUnavailable', message: /its log has the cause/ });
  const { subscriptions } = await client.sync.status();
  assert.deepEqual(
    subscriptions.map(({ state, isReadOnly, error }) => [state, isReadOnly, error?.name]),
    [
      ['loaded', undefined, undefined],
      ['loaded', true, undefined],
      ['loading', undefined, 'ServiceUnavailable'],
    ],
  );
  assert.deepEqual(await client.ids(), ['first', 'first']);
});

test('a replica takes the outcomes of its writes from a released receipt', async (t) => {
  const client = await replayingClient(t, ({ pull }) => pull?.length === 0 && 'receipts');
  for (const id of ['counter', 'invalid']) await client.put(id);
  await assert.rejects(client.sync.now(), /offline/);
  Object.assign(client.network, { intercept: undefined, site: await startServer(t, MESSAGES.receipts.server) });
  await client.sync.now();
  const [{ error }] = await client.sync.rejected();
  assert.deepEqual([error.name, error.message], ['ValidationException', 'Invalid task']);
  // This server has not seen the replica's writer, so the accepted write is sent again, but not the rejected one.
  assert.ok(client.network.log.every(({ request }) => !request.includes('"invalid"')));
});
