// The client's routing against real shards. It runs inside workerd.

import { env } from 'cloudflare:workers';
import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { connect } from 'snowglobe/cloudflare';
import { presplit, rpcsOf, untilIdle } from './shards.mjs';
import { keyed, posts } from './tables.mjs';

const name = 'routed';
const open = () => connect(env.SPREAD, name);
const VALUES = { S: (n) => `é${n}`, N: (n) => `${(n - 4) * 12.5}`, B: (n) => Uint8Array.of(0, n) };

before(async () => {
  await presplit(env.SPREAD, name, 8);
  await open().createTable(posts);
  for (const AttributeType of Object.keys(VALUES)) {
    await open().createTable({
      ...keyed(`Keys${AttributeType}`),
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType }],
    });
  }
  await untilIdle(env.SPREAD, name);
});

test('with a current map, a request within one shard takes one RPC', async () => {
  const requests = Object.entries(VALUES).flatMap(([type, valueFor]) =>
    Array.from({ length: 8 }, (_, n) => {
      const [TableName, Key] = [`Keys${type}`, { id: { [type]: valueFor(n) } }];
      const query = (attribute, IndexName) => ({
        TableName: 'Posts',
        IndexName,
        KeyConditionExpression: `${attribute} = :key`,
        ExpressionAttributeValues: { ':key': { S: `${type}${n}` } },
      });
      return [
        ['putItem', { TableName, Item: Key }],
        ['getItem', { TableName, Key }],
        ['batchGetItem', { RequestItems: { [TableName]: { Keys: [Key] } } }],
        ['transactWriteItems', { TransactItems: [{ Delete: { TableName, Key } }] }],
        ['query', query('topic', n % 2 === 0 ? 'byVotes' : undefined)],
        ['query', query('author', 'byAuthor')],
      ];
    }).flat(),
  );
  for (const [at, [method, input]] of requests.entries()) {
    // A new connection each time, as in a Worker.
    const client = at % 5 === 0 ? new DynamoDB(open().clientConfig()) : open();
    const { client: fromClient, peer } = await rpcsOf(() => client[method](input));
    assert.deepEqual([fromClient, peer], [1, 0], `${method} ${JSON.stringify(input)}`);
  }
});

test('shards() names the objects, whose ranges cover all hashes', async () => {
  await open().putItem({ TableName: 'KeysS', Item: { id: { S: 'x'.repeat(98) } } });
  const shards = await open().shards();
  assert.deepEqual(Object.keys(shards[1]), ['name', 'from', 'to', 'bytes', 'storedBytes']);
  assert.ok(shards.every(({ bytes, storedBytes }) => storedBytes > bytes));
  assert.equal(shards[0].name, name);
  assert.equal(new Set(shards.map(({ name }) => name)).size, shards.length);
  const ends = shards.map(({ to }) => BigInt(`0x${to}`) + 1n);
  assert.deepEqual([...shards.map(({ from }) => BigInt(`0x${from}`)), 2n ** 64n], [0n, ...ends]);
  assert.equal(
    shards.reduce((sum, { bytes }) => sum + bytes, 0),
    100,
  );
});

test('status() has the figures of every object, and onRequest the units of a request', async () => {
  const events = [];
  const db = connect(env.SPREAD, name, { onRequest: (event) => events.push(event), locationHint: 'weur' });
  const { problems, shards } = await db.status();
  const range = ({ name, from, to }) => [name, from, to];
  assert.deepEqual([problems, shards.map(range)], [[], (await db.shards()).map(range)]);
  assert.ok(shards.every(({ storedBytes, space }) => storedBytes > 0 && space.usedBytes > 0 && space.limitBytes === 10e9));
  for (const client of [db, new DynamoDB(db.clientConfig())])
    await client.getItem({ TableName: 'KeysS', Key: { id: { S: 'a' } } });
  assert.deepEqual(
    events.map(({ operation, table, units }) => `${operation} ${table} ${units}`),
    ['GetItem KeysS 0.5', 'GetItem KeysS 0.5'],
  );
});

test('a client of the previous release, which sends no hint, reaches every shard through the root', async () => {
  const get = (id) => ({ snowglobe: (frame) => env.SPREAD.get(id.root).snowglobe(frame) });
  // It sends no batches either, so each call has its own connection.
  const old = () => connect({ idFromName: (name) => ({ root: env.SPREAD.idFromName(name) }), get }, name).documentClient();
  const ids = [...'abcdefgh'];
  const { client, root, peer } = await rpcsOf(() =>
    Promise.all(ids.map((id) => old().put({ TableName: 'KeysS', Item: { id } }))),
  );
  assert.ok(client === 8 && root === 8 && peer > 0);
  for (const id of ids) assert.deepEqual((await open().documentClient().get({ TableName: 'KeysS', Key: { id } })).Item, { id });
});

test('no call overtakes a transaction while its shard loads', async () => {
  for (const shard of await open().shards()) await assert.rejects(env.SPREAD.getByName(shard.name).reset());
  const [doc, TableName, Key] = [open().documentClient(), 'KeysS', { id: 'ordered' }];
  const transact = (version) => doc.transactWrite({ TransactItems: [{ Put: { TableName, Item: { ...Key, version } } }] });
  const read = async () => (await doc.get({ TableName, Key, ConsistentRead: true })).Item?.version;
  const put = (version) => doc.put({ TableName, Item: { ...Key, version } });
  const [, first] = await Promise.all([transact(1), read(), transact(2), put(3)]);
  assert.deepEqual([first, await read()], [1, 3]);
});

test('after destroy(), the old map leads to the new database', async () => {
  const Keys = [...'abcdefgh'].map((id) => ({ id: { S: id } }));
  await env.SPREAD.getByName(name).destroy();
  await open().createTable(keyed('KeysS'));
  for (const Key of Keys)
    assert.equal((await open().putItem({ TableName: 'KeysS', Item: Key, ReturnValues: 'ALL_OLD' })).Attributes, undefined);
  assert.deepEqual([(await open().scan({ TableName: 'KeysS' })).Count, (await open().shards()).length], [8, 1]);
});

test('a table with much provisioned throughput is accepted before the first split', async () => {
  const connection = connect(env.SPREAD, 'provisioned');
  const ProvisionedThroughput = { ReadCapacityUnits: 9_000, WriteCapacityUnits: 4_000 };
  await connection.createTable({ ...keyed('Large'), BillingMode: 'PROVISIONED', ProvisionedThroughput });
  await connection.putItem({ TableName: 'Large', Item: { id: { S: 'a' } } });
  const [{ storedBytes, ...shard }, ...others] = await connection.shards();
  assert.deepEqual([shard, ...others], [{ name: 'provisioned', from: '0'.repeat(16), to: 'f'.repeat(16), bytes: 3 }]);
  assert.ok(storedBytes > shard.bytes);
});
