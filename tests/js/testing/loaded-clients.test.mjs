// Clients that an application makes for itself, and `loaded()`: their requests go to the database of the test, and no others do.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { createRequire } from 'node:module';
import { after, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { DynamoDBClient, GetItemCommand, ListTablesCommand, PutItemCommand } from '@aws-sdk/client-dynamodb';
import { DynamoDBStreamsClient, ListStreamsCommand } from '@aws-sdk/client-dynamodb-streams';
import aws from 'aws-sdk';
import { loaded } from 'snowglobe/testing';

/** Something that listens at an endpoint, and knows one table. */
async function service(name) {
  const server = createServer((_, response) => response.end(JSON.stringify({ TableNames: [name] })));
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  after(() => {
    server.close();
    server.closeAllConnections();
  });
  return `http://127.0.0.1:${server.address().port}`;
}

const [common, configured, other] = await Promise.all(['common', 'configured', 'other'].map(service));
process.env.AWS_ENDPOINT_URL = common;
const db = loaded(
  (empty) =>
    empty.createTable({
      TableName: 'Note',
      BillingMode: 'PAY_PER_REQUEST',
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    }),
  { endpoint: configured },
);

const tablesAt = async (options, send = {}) => {
  const client = new DynamoDBClient(options);
  return (await client.send(new ListTablesCommand({}), send)).TableNames;
};

test('the endpoints of the variables and the configured one lead to the database', async () => {
  for (const endpoint of [undefined, common, configured]) assert.deepEqual(await tablesAt({ endpoint }), ['Note']);
  assert.deepEqual((await new DynamoDBStreamsClient({}).send(new ListStreamsCommand({}))).Streams, []);
  const { TableNames } = await new aws.DynamoDB({ endpoint: configured }).listTables().promise();
  assert.deepEqual(TableNames, ['Note']);
});

test('other endpoints do not, nor other services at the same one', async () => {
  assert.deepEqual(await tablesAt({ endpoint: other }), ['other']);
  const plain = request(common, { method: 'POST' }).end();
  const [response] = await once(plain, 'response');
  assert.deepEqual(JSON.parse((await response.toArray()).join('')), { TableNames: ['common'] });
});

test('long requests and answers arrive whole, many at once', async () => {
  const client = new DynamoDBClient({});
  const text = 'é'.repeat(150_000);
  const ids = Array.from({ length: 60 }, (_, n) => ({ S: String(n) }));
  await Promise.all(ids.map((id) => client.send(new PutItemCommand({ TableName: 'Note', Item: { id, text: { S: text } } }))));
  const items = await Promise.all(ids.map((id) => client.send(new GetItemCommand({ TableName: 'Note', Key: { id } }))));
  assert.ok(items.every(({ Item }) => Item.text.S === text));
});

test('a client gives up a request that takes too long', async () => {
  db.faults.next({ delayMs: 200 });
  const late = tablesAt({ maxAttempts: 1, requestHandler: { requestTimeout: 20, throwOnRequestTimeout: true } });
  await assert.rejects(late, { name: 'TimeoutError' });
  assert.deepEqual(await tablesAt({}), ['Note']);
});

test('a client may go away in the middle of a request', async () => {
  const headers = { 'x-amz-target': 'DynamoDB_20120810.ListTables', 'content-length': 100 };
  const sent = request(process.env.AWS_ENDPOINT_URL_DYNAMODB, { method: 'POST', headers });
  sent.write('{');
  // Its head is read by then.
  await turn();
  sent.on('error', () => undefined);
  await new Promise((closed) => sent.on('close', closed).destroy());
  // What is rejected without a handler fails the file of tests.
  await turn();
  assert.deepEqual(await tablesAt({}), ['Note']);
});

test('a package that is required has it, too', () => {
  assert.equal(createRequire(import.meta.url)('snowglobe/testing').loaded, loaded);
});
