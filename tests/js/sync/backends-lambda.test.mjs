// The guide's Lambda handlers, with simulated events and `snowglobe serve` in place of DynamoDB.

import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { syncTable } from 'snowglobe/sync/server';
import { filesOf, page } from '../../support/manual.mjs';
import { startServer } from '../../support/server.mjs';
import { openClient, partition, TASKS, TableName, verdicts } from './support.mjs';

test('the Lambda recipe applies its rules and delivers direct writes', async (t) => {
  const { endpoint, stop } = await startServer('--private', '--memory');
  t.after(() => stop());
  const credentials = { accessKeyId: 'dummy', secretAccessKey: 'dummy' };
  const config = { endpoint, region: 'local-1', credentials, defaultsMode: 'standard' };
  const db = new DynamoDB(config);
  await db.createTable(syncTable);
  const { TableDescription } = await db.createTable(TASKS);

  // Within the checkout, so that its imports resolve.
  const folder = await mkdtemp(join(import.meta.dirname, '..', '.examples-'));
  t.after(() => rm(folder, { recursive: true }));
  const code = filesOf(await page('sync'))['lambda.mjs'].replace('new DynamoDB()', `new DynamoDB(${JSON.stringify(config)})`);
  assert.ok(code.includes(endpoint), 'the recipe must not reach AWS');
  await writeFile(join(folder, 'lambda.mjs'), code);
  await writeFile(join(folder, 'tables.mjs'), `export const template = ${JSON.stringify([TASKS])}`);
  const lambda = await import(pathToFileURL(join(folder, 'lambda.mjs')));
  const handle = async (body, { id }) =>
    (await lambda.sync({ body, requestContext: { authorizer: { jwt: { claims: { sub: id } } } } })).body;

  const client = await openClient(t, { server: { handle }, template: [TASKS] }, { partitions: ['ada', 'bob'].map(partition) });
  await client.put('titled', { list: 'ada', title: 'Milk' });
  await client.put('untitled', { list: 'ada' });
  await client.put('foreign', { list: 'bob', title: 'Milk' });
  await client.sync.now();
  assert.deepEqual(await verdicts(client), ['ValidationException', 'AccessDeniedException']);

  const Keys = { list: { S: 'ada' }, id: { S: 'direct' } };
  await db.putItem({ TableName, Item: Keys });
  await lambda.stream({ Records: [{ eventSourceARN: TableDescription.LatestStreamArn, dynamodb: { Keys } }] });
  await client.sync.now();
  assert.deepEqual(await client.ids(), ['direct', 'titled']);
});
