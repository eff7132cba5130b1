// dynalite's delays of table changes, on a clock that the test controls.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { Snowglobe } from 'snowglobe';
import { sdkRequestHandler } from '../../../target/js/database/client/http.js';
import { DelayedTables } from '../../../target/js/tools/server/table-delays.js';
import { fruit } from '../access/support.mjs';

const { TableName } = fruit;
const NOT_FOUND = { name: 'ResourceNotFoundException' };
const IN_USE = { name: 'ResourceInUseException' };
const UPDATE = {
  TableName,
  BillingMode: 'PROVISIONED',
  ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits: 1 },
};

async function delayed(t, delays) {
  const db = await Snowglobe.open({ storage: 'memory', credentials: { key: 'secret' } });
  t.after(() => db.close());
  const clock = { ms: 0 };
  const requestHandler = sdkRequestHandler(new DelayedTables(db.httpEndpoint(), delays, () => clock.ms));
  const signing = (secretAccessKey) =>
    new DynamoDB({ ...db.clientConfig(), requestHandler, credentials: { accessKeyId: 'key', secretAccessKey } });
  const client = signing('secret');
  const status = async () => (await client.describeTable({ TableName })).Table.TableStatus;
  return { db, clock, client, status, stranger: signing('wrong') };
}

test('each state lasts for its delay', async (t) => {
  const { db, clock, client, status, stranger } = await delayed(t, { CreateTable: 10, UpdateTable: 20, DeleteTable: 30 });
  const Item = { id: { S: 'fig' } };
  const { TableArn } = (await client.createTable(fruit)).TableDescription;
  clock.ms += 9;
  assert.equal(await status(), 'CREATING');
  await assert.rejects(client.putItem({ TableName: TableArn, Item }), NOT_FOUND);
  await assert.rejects(client.batchWriteItem({ RequestItems: { [TableName]: [{ PutRequest: { Item } }] } }), NOT_FOUND);
  for (const change of [client.createTable(fruit), client.updateTable(UPDATE), client.deleteTable({ TableName })].map((call) =>
    assert.rejects(call, IN_USE),
  ))
    await change;
  await assert.rejects(stranger.scan({ TableName }), { name: 'InvalidSignatureException' });
  clock.ms += 1;
  assert.deepEqual([await status(), (await client.scan({ TableName })).Count], ['ACTIVE', 0]);

  await client.updateTable(UPDATE);
  clock.ms += 19;
  await client.putItem({ TableName, Item });
  assert.equal(await status(), 'UPDATING');
  clock.ms += 1;
  assert.equal(await status(), 'ACTIVE');

  for (const name of ['apples', 'pears']) await db.createTable({ ...fruit, TableName: name });
  await client.deleteTable({ TableName });
  clock.ms += 29;
  assert.equal(await status(), 'DELETING');
  await assert.rejects(stranger.describeTable({ TableName }), { name: 'InvalidSignatureException' });
  await assert.rejects(client.createTable(fruit), IN_USE);
  const first = await client.listTables({ Limit: 2 });
  const second = await client.listTables({ ExclusiveStartTableName: first.LastEvaluatedTableName });
  assert.deepEqual(
    [first.TableNames, second.TableNames, second.LastEvaluatedTableName],
    [['apples', TableName], ['pears'], undefined],
  );
  clock.ms += 1;
  await assert.rejects(status(), NOT_FOUND);
  assert.deepEqual((await client.listTables()).TableNames, ['apples', 'pears']);
});

test('a change without a delay is complete at once', async (t) => {
  const { client, status } = await delayed(t, { CreateTable: 0, UpdateTable: 0, DeleteTable: 30 });
  await client.createTable(fruit);
  await client.updateTable(UPDATE);
  assert.equal(await status(), 'ACTIVE');
});
