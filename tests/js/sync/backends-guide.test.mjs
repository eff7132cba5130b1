// The recipes of docs/preview/sync.md. Lambda's handlers get simulated events, and `snowglobe serve` in place of DynamoDB.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { syncTable } from 'snowglobe/sync/server';
import { filesOf, page } from '../../support/manual.mjs';
import { startServer } from '../../support/server.mjs';
import { openClient, partition, startSite, TASKS, TableName, verdicts } from './support.mjs';

/** Replacing `remote` with `local` points the recipe at a test's server. */
async function importRecipe(t, file, remote = '', local = '') {
  const code = filesOf(await page('preview/sync'))[file];
  assert.ok(code.includes(remote));
  // Within the checkout, so that its imports resolve.
  const folder = await mkdtemp(join(import.meta.dirname, '..', '.examples-'));
  t.after(() => rm(folder, { recursive: true }));
  await writeFile(join(folder, file), code.replace(remote, local).replace("'indexeddb'", "'memory'"));
  await writeFile(join(folder, 'tables.mjs'), `export const template = ${JSON.stringify([TASKS])}`);
  return import(pathToFileURL(join(folder, file)));
}

test('the Lambda recipe applies its rules and delivers direct writes', async (t) => {
  const { endpoint, stop } = await startServer('--memory');
  t.after(() => stop());
  const credentials = { accessKeyId: 'dummy', secretAccessKey: 'dummy' };
  const config = { endpoint, region: 'local-1', credentials, defaultsMode: 'standard' };
  const db = new DynamoDB(config);
  await db.createTable(syncTable);
  const { TableDescription } = await db.createTable(TASKS);

  const lambda = await importRecipe(t, 'lambda.mjs', 'new DynamoDB()', `new DynamoDB(${JSON.stringify(config)})`);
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

test('the page leaves instead of reloading when another tab signs out', async (t) => {
  const fake =
    'export const calls = [], handlers = {}, location = { reload: () => calls.push("reload"), replace: (url) => calls.push(url) };' +
    'const openReplica = () => ({ on: (name, handler) => (handlers[name] = handler), sync: { subscribe() {}, status() {} }, documentClient() {} })';
  const { openTasks, handlers, calls } = await importRecipe(
    t,
    'page.mjs',
    "import { openReplica } from 'snowglobe/sync'",
    fake,
  );
  await openTasks('ada', () => {});
  for (const newVersion of [2, null]) handlers.versionchange({ oldVersion: 1, newVersion });
  assert.deepEqual(calls, ['reload', '/signed-out']);
});

test('the page synchronizes through the Node route, and pushes before it signs out', async (t) => {
  const site = await startSite(t);
  const { serveSync } = await importRecipe(t, 'route.mjs');
  let user;
  const http = createServer((request, response) => serveSync(site.server, request, response, user)).listen(0, '127.0.0.1');
  t.after(() => http.close().closeAllConnections());
  await once(http, 'listening');
  const { openTasks } = await importRecipe(t, 'page.mjs', "'/sync'", `'http://127.0.0.1:${http.address().port}/sync'`);
  const statuses = [];
  const { doc, signOut } = await openTasks('ada', (status) => statuses.push(status));
  const Item = { list: 'ada', id: 'a', title: '雪'.repeat(100_000) };
  await doc.put({ TableName, Item });
  await assert.rejects(signOut(), { name: 'UnsavedWritesException' });
  user = { id: 'ada' };
  await signOut();
  assert.deepEqual(await site.items(), [Item]);
  assert.ok(statuses.some(({ pending, error }) => pending === 1 && error?.name === 'UnauthorizedException'));
});
