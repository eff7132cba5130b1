// Plans that are recorded: what a region was really asked, to be played with other tables.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { Snowglobe } from 'snowglobe';
import { recordedPlan, rehearse } from 'snowglobe/testing';
import { packageRoot } from '../../support/package.mjs';
import { startServer } from '../../support/server.mjs';

const TableName = 'Visits';
const table = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};
const put = (id) => ({ id: `visit ${id}`, text: 'x'.repeat(1_500) });

test('a recorded load has the requests of each minute, and is played like any other', async (t) => {
  const db = await Snowglobe.open({ storage: 'memory', clock: { virtual: new Date('2030-01-01T12:00:00Z') } });
  t.after(() => db.close());
  await db.createTable(table);
  const doc = db.documentClient();
  for (let minute = 0; minute < 4; minute += 1) {
    // Nothing in the third minute.
    const count = [60, 120, 0, 30][minute];
    for (let n = 0; n < count; n += 1) await doc.put({ TableName, Item: put(minute * 1_000 + n) });
    if (minute === 1) for (let n = 0; n < 20; n += 1) await doc.get({ TableName, Key: { id: 'visit 7' } });
    await db.cluster.advance(60_000);
  }
  const plan = await recordedPlan(db);
  assert.equal(plan.hours, 1);
  assert.deepEqual(
    plan.tables.map((one) => [one.TableName, one.KeySchema]),
    [[TableName, table.KeySchema]],
  );
  assert.deepEqual(plan.items[TableName].stored, 210);
  assert.deepEqual(
    plan.load.map(({ request }) => request),
    ['put', 'get'],
  );
  const { designs } = await rehearse(plan);
  assert.deepEqual(designs[0].requests, [230]);
  // 1,500 bytes take two write units, and half a read unit.
  assert.deepEqual([designs[0].places[0].writes, designs[0].places[0].reads], [[420], [10]]);
});

test('one busy key is told, and batches count by what they have', async (t) => {
  const db = await Snowglobe.open({ storage: 'memory', clock: 'virtual' });
  t.after(() => db.close());
  await db.createTable(table);
  const doc = db.documentClient();
  const requests = Array.from({ length: 25 }, (_, n) => ({ PutRequest: { Item: put(n) } }));
  for (let n = 0; n < 4; n += 1) await doc.batchWrite({ RequestItems: { [TableName]: requests } });
  for (let n = 0; n < 300; n += 1) await doc.put({ TableName, Item: put(7) });
  const [line, ...others] = (await recordedPlan(db)).load;
  assert.deepEqual(others, []);
  assert.equal(line.request, 'put');
  assert.ok(line.keys > 0.6 && line.keys < 0.8, `${line.keys}`);
  assert.equal(Math.round(line.rate[0] * 60), 400);
});

test('a region that was asked nothing has no load', async (t) => {
  const db = await Snowglobe.open({ storage: 'memory' });
  t.after(() => db.close());
  await assert.rejects(recordedPlan(db), /No table received requests in the last three hours/);
});

test('the command records what a served region was asked', async (t) => {
  const server = await startServer('--memory');
  t.after(() => server.stop());
  const credentials = { accessKeyId: 'a', secretAccessKey: 'b' };
  const client = new DynamoDB({ endpoint: server.endpoint, region: 'us-east-1', credentials });
  await client.createTable(table);
  for (let n = 0; n < 5; n += 1) await client.putItem({ TableName, Item: { id: { S: `${n}` } } });
  const command = (...args) => promisify(execFile)(process.execPath, [`${packageRoot}/dist/cli.js`, 'rehearse', ...args]);
  const { stdout } = await command('--record', server.endpoint);
  const plan = JSON.parse(stdout);
  assert.deepEqual(
    plan.load.map(({ request, table: name }) => [request, name]),
    [['put', TableName]],
  );
  assert.match(stdout, /"rate": \{ "0": 0\.08334, .* \}/);
  await assert.rejects(command('--record', server.endpoint, 'plan.json'), /--record cannot be combined with a plan file/);
  await assert.rejects(command('--record', 'nowhere'), /--record must be a URL such as/);
});
