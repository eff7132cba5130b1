// The past and the buckets, as `snowglobe serve` answers them beside the present.
import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { startServer } from '../../support/server.mjs';

const credentials = { accessKeyId: 'reader', secretAccessKey: 'secret' };
const root = await mkdtemp(join(tmpdir(), 'snowglobe-buckets-'));
let server;
before(async () => {
  await mkdir(join(root, 'archive', 'fruit'), { recursive: true });
  server = await startServer('--memory', '--access-key', 'reader:secret', '--buckets', root);
});
after(async () => {
  await server?.stop();
  await rm(root, { recursive: true });
});
const client = (path = '', keys = credentials) =>
  new DynamoDB({ endpoint: server.endpoint + path, region: 'local-1', credentials: keys, maxAttempts: 1 });

test('a client reads a table as it was at a second, with the keys of the present', async () => {
  const now = client();
  const TableName = 'Fruit';
  await now.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  });
  await now.putItem({ TableName, Item: { id: { S: 'fig' }, price: { N: '3' } } });
  const { ContinuousBackupsDescription: told } = await now.updateContinuousBackups({
    TableName,
    PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
  });
  const first = told.PointInTimeRecoveryDescription.EarliestRestorableDateTime;
  while (Date.now() < first.getTime() + 1_000) await new Promise((resolve) => setTimeout(resolve, 50));
  await now.deleteItem({ TableName, Key: { id: { S: 'fig' } } });

  const path = `/_snowglobe/at/${first.toISOString()}`;
  assert.deepEqual((await client(path).scan({ TableName })).Items, [{ id: { S: 'fig' }, price: { N: '3' } }]);
  assert.equal((await now.scan({ TableName })).Count, 0);
  await assert.rejects(client(path).putItem({ TableName, Item: { id: { S: 'x' } } }), /point-in-time view/);
  await assert.rejects(client(path, { ...credentials, secretAccessKey: 'other' }).scan({ TableName }), {
    name: 'InvalidSignatureException',
  });
  await assert.rejects(client('/_snowglobe/at/2001-01-01T00:00:00Z').scan({ TableName }), /No table has history/);
  await assert.rejects(client('/_snowglobe/at/noon').scan({ TableName }), /must include a time/);
});

test('buckets are named, and tell how their objects begin', async () => {
  await writeFile(join(root, 'archive', 'fruit', 'a_started'), '');
  const line = '{"Item":{"id":{"S":"fig"}}}\n';
  await writeFile(join(root, 'archive', 'fruit', 'b.json.gz'), gzipSync(line.repeat(100_000)));
  const ask = async (path, key = 'reader:secret') => {
    const headers = { authorization: `Basic ${btoa(key)}` };
    const response = await fetch(`${server.endpoint}/_snowglobe/buckets${path}`, { headers });
    return [response.status, await response.json()];
  };
  assert.deepEqual(await ask(''), [200, { folder: root, names: ['archive'] }]);
  const [, { count, keys, first }] = await ask('/archive?prefix=fruit/');
  assert.deepEqual([count, keys], [2, ['fruit/a_started', 'fruit/b.json.gz']]);
  assert.deepEqual([first.key, first.compression, first.text.slice(0, line.length)], ['fruit/b.json.gz', 'GZIP', line]);
  assert.equal(first.text.length, 65_536);
  assert.equal((await ask('/none'))[0], 404);
  assert.equal((await ask('/..%2F..'))[0], 404);
  assert.equal((await ask('', 'reader:other'))[0], 401);
});
