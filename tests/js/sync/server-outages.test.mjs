// The sync server when its database throttles or cannot use a table, and when it is misconfigured.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { syncTable } from 'snowglobe/sync/server';
import { ALL, attribute, key } from '../../support/definitions.mjs';
import { openClient, startSite, TASKS, TableName, task, verdicts } from './support.mjs';

async function setUp(t, table, cluster) {
  t.mock.method(console, 'error', () => {});
  const db = await Snowglobe.open({ storage: 'memory', template: syncTable, clock: 'virtual', cluster });
  await db.createTable({ ...TASKS, ...table });
  const site = await startSite(t, { db, hasStream: false });
  return { db, site, client: await openClient(t, site) };
}

test('an inaccessible KMS key rejects no write, and its ARN stays on the server', async (t) => {
  const SSESpecification = { Enabled: true, SSEType: 'KMS', KMSMasterKeyId: 'alias/secret' };
  const { db, site, client } = await setUp(t, { SSESpecification });
  await client.sync.now();
  for (const state of ['disabled', 'pendingDeletion', 'deleted', 'denied']) {
    const fault = db.faults.loseKey('alias/secret', state);
    await client.add('a');
    await assert.rejects(client.sync.now(), { name: 'ServiceUnavailable' });
    fault.clear();
    await client.sync.now();
  }
  assert.deepEqual([await site.items(), await verdicts(client)], [[task('a', { n: 4 })], []]);
  assert.doesNotMatch(JSON.stringify(client.network.log), /secret/);
});

test('a throttled transaction is reported as throttling', async (t) => {
  const { db, client } = await setUp(t);
  await client.sync.now();
  for (const operation of ['TransactGetItems', 'TransactWriteItems']) {
    await client.add('a');
    for (const _ of ['the push', 'its retry']) db.faults.next({ operation, throttled: true });
    await assert.rejects(client.sync.now(), { name: 'ThrottlingException' });
    await client.sync.now();
  }
});

test('a full item collection is reported, and the write waits for space', async (t) => {
  const table = {
    AttributeDefinitions: [...TASKS.AttributeDefinitions, attribute('tag', 'S')],
    LocalSecondaryIndexes: [{ IndexName: 'Local', KeySchema: [key('list'), key('tag', 'RANGE')], Projection: ALL }],
  };
  const { site, client } = await setUp(t, table, { thresholds: { collectionBytes: 20_000 } });
  await site.put('old', { text: 'x'.repeat(15_000) });
  await client.put('new', { text: 'x'.repeat(15_000) });
  await assert.rejects(client.sync.now(), { name: 'ItemCollectionSizeLimitExceededException' });
  await site.doc.delete({ TableName, Key: task('old') });
  await client.sync.now();
  assert.deepEqual(await site.ids(), ['new']);
});

test('a push and a reload that exceed the burst capacity finish over several rounds', async (t) => {
  const table = { BillingMode: 'PROVISIONED', ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits: 1 } };
  const { db, client } = await setUp(t, table, { throttling: true });
  for (let id = 0; id < 400; id++) await client.put(`${id}`, { text: 'x'.repeat(1500) });
  const errors = new Set();
  for (let round = 0; round < 20; round++) {
    await client.sync.now().catch(({ name }) => errors.add(name));
    db.cluster.advance(600_000);
  }
  const { pending, rejected } = await client.sync.status();
  assert.deepEqual([pending, rejected, (await client.ids()).length], [0, 0, 400]);
  assert.deepEqual([...errors], ['ProvisionedThroughputExceededException']);
});

test('the log names a missing table, and a user without a string id', async (t) => {
  const { db, client } = await setUp(t);
  const logged = () => console.error.mock.calls.at(-1).arguments[1].message;
  for (const name of [TableName, syncTable.TableName]) {
    await db.deleteTable({ TableName: name });
    await assert.rejects(client.sync.now(), { name: 'ResourceNotFoundException' });
    assert.equal(logged(), `The table ${name} does not exist, or is not active`);
  }
  for (const user of ['ada', { id: 1 }, Promise.resolve({ id: 'ada' })]) {
    client.network.user = user;
    await assert.rejects(client.sync.now(), { name: 'UnauthorizedException' });
    assert.equal(logged(), `The type of user.id is ${typeof user.id}; it must be a string`);
  }
});

for (const [rule, result] of Object.entries({ authorize: true, validate: undefined })) {
  test(`if ${rule} returns ${result}, the server warns once`, async (t) => {
    const { mock } = t.mock.method(console, 'warn', () => {});
    const client = await openClient(t, await startSite(t, { [rule]: () => result }));
    for (const id of 'ab') await client.put(id).then(client.sync.now);
    assert.deepEqual([(await verdicts(client)).length, mock.callCount()], [2, 1]);
    assert.ok(mock.calls[0].arguments[1].startsWith(`${rule} returned ${result}`));
  });
}
