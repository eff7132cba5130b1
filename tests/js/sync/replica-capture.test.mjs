// Which requests enter a replica's outbox, which it rejects, and its limits.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { range } from '../support/quota-storage.mjs';
import { offline, openClient, partition, startSite, TASKS, TableName, tableOf, task } from './support.mjs';

const actionsOf = async ({ sync }) => (await sync.pending()).map(({ TransactItems }) => TransactItems);
const putOf = (id, more) => ({ Put: { TableName, Item: task(id, more) } });
const typed = (id, list = 'home') => ({ list: { S: list }, id: { S: id } });

test('every way of writing is captured, with only the fields that the server needs', async (t) => {
  const site = await startSite(t);
  const client = await openClient(t, site, { isLoaded: true });
  const { db, doc } = client;
  const { TableArn } = (await db.describeTable({ TableName })).Table;
  const unused = { ReturnValues: 'ALL_OLD', ConditionExpression: null, Key: task('other'), unknown: [1, { a: true }] };
  await doc.put({ TableName: TableArn, Item: task('a'), ...unused });
  await db.putItem({ TableName, Item: typed('b') });
  await new DynamoDB(db.clientConfig()).putItem({ TableName, Item: typed('c') });
  await doc.batchWrite({
    RequestItems: { [TableName]: [{ PutRequest: { Item: task('d') } }, { DeleteRequest: { Key: task('a') } }] },
  });
  const check = { ConditionCheck: { TableName, Key: task('d'), ConditionExpression: 'attribute_exists(id)' } };
  for (const _ of range(2)) await doc.transactWrite({ ClientRequestToken: 'once', TransactItems: [putOf('e'), check] });
  const deletion = { Delete: { TableName, Key: task('a') } };
  assert.deepEqual(await actionsOf(client), [...[...'abcd'].map((id) => [putOf(id)]), [deletion], [putOf('e'), check]]);
  await client.sync.now();
  assert.deepEqual([await site.ids(), await client.ids()], [[...'bcde'], [...'bcde']]);
});

test('a request that fails changes neither the items nor the outbox', async (t) => {
  const client = await openClient(t, await startSite(t), { isLoaded: true });
  const { db, doc } = client;
  const elsewhere = { list: 'work' };
  const ConditionExpression = 'attribute_exists(id)';
  const transact = (...TransactItems) => doc.transactWrite({ TransactItems });
  const batch = [task('a'), task('b', elsewhere)].map((Item) => ({ PutRequest: { Item } }));
  const failures = {
    NotSubscribedException: [
      () => client.put('a', elsewhere),
      () => new DynamoDB(db.clientConfig()).putItem({ TableName, Item: typed('a', 'work') }),
      () => doc.batchWrite({ RequestItems: { [TableName]: batch } }),
      () => transact(putOf('a'), { ConditionCheck: { TableName, Key: task('a', elsewhere), ConditionExpression } }),
    ],
    ConditionalCheckFailedException: [() => client.put('a', {}, { ConditionExpression })],
    TransactionCanceledException: [() => transact(putOf('a'), { Put: { ...putOf('b').Put, ConditionExpression } })],
    ValidationException: [
      () => client.put('a', {}, { Expected: { id: { Exists: false } } }),
      () => doc.update({ TableName, Key: task('a'), AttributeUpdates: { n: { Action: 'PUT', Value: 1 } } }),
      () => doc.update({ TableName, Key: task('a') }),
      () => transact(...range(98).map((id) => putOf(`${id}`))),
      () => db.executeStatement({ Statement: "INSERT INTO Tasks VALUE {'list': 'home', 'id': 'a'}" }),
      () => db.deleteTable({ TableName }),
      () => db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' } }),
    ],
  };
  for (const [name, requests] of Object.entries(failures))
    for (const request of requests) await assert.rejects(request, { name });
  assert.deepEqual([await client.ids(), await actionsOf(client)], [[], []]);
  await transact(...range(97).map((id) => putOf(`${id}`)));
  await client.sync.now();
  assert.equal((await client.ids()).length, 97);
});

test('a full outbox rejects writes until it has drained', async (t) => {
  const site = await startSite(t, { hasStream: false });
  const client = await openClient(t, site);
  const text = 'é'.repeat(200_000);
  for (const _ of range(82)) await client.put('a', { text });
  await assert.rejects(client.put('a', { text }), { name: 'LimitExceededException' });
  await client.sync.now();
  assert.ok(client.network.log.every(({ request }) => Buffer.byteLength(request) <= 2 ** 20));
  await client.put('b', { text });
  assert.deepEqual([await site.ids(), (await actionsOf(client)).length], [['a'], 1]);
});

test('subscriptions are validated, idempotent and limited', async (t) => {
  const site = await startSite(t, { template: [TASKS, tableOf('123', { n: 'N' })] });
  const { db, sync } = await openClient(t, site, { partitions: [] });
  for (const Key of [{}, { list: 1 }, { list: '' }, { id: 'a' }, task('a'), { list: 'x'.repeat(2049) }])
    await assert.rejects(sync.subscribe({ TableName, Key }), { name: 'ValidationException' });
  await assert.rejects(sync.subscribe(partition('\ud800')), /lone surrogate/);
  await assert.rejects(sync.subscribe({ TableName: 'Other', Key: {} }), { name: 'ResourceNotFoundException' });
  await assert.rejects(sync.subscribe(), TypeError);
  await Promise.all(range(200).map((n) => sync.subscribe({ TableName: '123', Key: { n: n % 100 } })));
  await assert.rejects(sync.subscribe(partition()), { name: 'LimitExceededException' });
  await db.putItem({ TableName: '123', Item: { n: { N: '+0.100e2' } } });
  await sync.now();
  assert.deepEqual((await db.scan({ TableName: '123' })).Items, [{ n: { N: '10' } }]);
  const loaded = range(100).map((n) => ({ TableName: '123', Key: { n }, state: 'loaded' }));
  const { pulledAt, ...status } = await sync.status();
  assert.deepEqual(status, { pending: 0, rejected: 0, error: undefined, subscriptions: loaded });
  assert.ok(pulledAt <= Date.now());
});

test('the event reports each new status, and a fork is an ordinary database', async (t) => {
  const client = await openClient(t, await startSite(t));
  const seen = [];
  const stop = client.db.on('sync', ({ pending, subscriptions: [{ state }] }) => seen.push(`${pending} ${state}`));
  await client.put('a');
  const fork = await client.db.fork();
  await fork.putItem({ TableName, Item: typed('b', 'work') });
  await fork.close();
  for (const _ of range(2)) await client.sync.now();
  stop();
  await client.put('b');
  assert.deepEqual([seen, fork.sync], [['1 loading', '0 loaded'], undefined]);
});

test('closing ends a round that waits for the server', async (t) => {
  const client = await openClient(t, await startSite(t));
  client.network.intercept = () => new Promise(() => client.db.close());
  for (const method of ['now', 'status']) await assert.rejects(client.sync[method](), { name: 'DatabaseClosedError' });
});

test('a pull of many pages ends although each round gets only one', async (t) => {
  const site = await startSite(t, { hasStream: false });
  for (const id of range(10)) await site.put(`${id}`, { text: 'x'.repeat(300_000) });
  const client = await openClient(t, site);
  await client.put('!');
  let pulls = 0;
  client.network.intercept = (text, deliver) => (JSON.parse(text).pull && pulls++ % 2 ? offline() : deliver(text));
  for (const _ of range(3)) await assert.rejects(client.add('!').then(client.sync.now), /offline/);
  await client.sync.now();
  assert.deepEqual([await client.items(), await client.sync.pending()], [await site.items(), []]);
});
