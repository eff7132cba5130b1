// The request log over HTTP shows a caller only what the tables' policies let it read.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from '../../../target/js/entries/node.js';
import { serve } from '../../../target/js/tools/cli/listener/server.js';
import { ACCOUNT, denying, fruit, operation, send, signed } from './support.mjs';

const path = '/_snowglobe/requests';
const TENANT = `arn:aws:iam::${ACCOUNT}:user/tenant`;
const credentials = {
  OWNER: 'secret',
  TENANT: { secretAccessKey: 'secret', principal: TENANT },
  FOREIGN: { secretAccessKey: 'secret', principal: 'arn:aws:iam::999999999999:root' },
};

test('entries need permission to scan their tables, also after a table is deleted', async (t) => {
  const db = await Snowglobe.open({ storage: 'memory', account: ACCOUNT, credentials });
  const { url, stop } = await serve(db.httpEndpoint(), { port: 0, metrics: db.metrics, credentials });
  t.after(() => stop().then(() => db.close()));
  const as = (id, request) => send(url, { headers: { authorization: `Basic ${btoa(`${id}:secret`)}` }, ...request });
  const visible = async (id) =>
    JSON.parse((await as(id, { path })).text).requests.map(({ operation, tables, expressions, placeholders, error }) =>
      [operation, ...tables.map(({ table }) => table), expressions.Statement, placeholders?.['?1'], error?.name]
        .filter(Boolean)
        .join(' '),
    );
  await db.createTable(fruit);
  const { TableArn } = (await db.createTable({ ...fruit, TableName: 'secret' })).TableDescription;
  await db.putResourcePolicy(denying(TableArn, 'dynamodb:Scan', { ArnEquals: { 'aws:PrincipalArn': TENANT } }));

  assert.equal((await send(url, { path })).status, 401);
  await db.listTables({});
  assert.deepEqual(await visible('OWNER'), [], 'a request without a key does not open the log');

  const Key = { id: { S: 'fig' } };
  for (const TableName of ['fruit', 'secret']) await db.getItem({ TableName, Key });
  await db.batchGetItem({ RequestItems: { fruit: { Keys: [Key] }, secret: { Keys: [Key] } } });
  await assert.rejects(db.executeStatement({ Statement: 'fig', Parameters: [Key.id] }));
  const wrongKey = { accessKeyId: 'OWNER', secretAccessKey: 'wrong' };
  await send(url, await signed(url, operation('DynamoDB_20120810.ListTables', {}), 'dynamodb', wrongKey));

  const [open, invalid, unsigned] = [
    'GetItem fruit',
    'ExecuteStatement fig {"S":"fig"} ValidationException',
    'ListTables InvalidSignatureException',
  ];
  assert.deepEqual(await visible('OWNER'), [open, 'GetItem secret', 'BatchGetItem fruit secret', invalid, unsigned]);
  assert.deepEqual(await visible('TENANT'), [open, 'ExecuteStatement ValidationException', unsigned]);
  assert.deepEqual(await visible('FOREIGN'), []);

  await db.deleteTable({ TableName: 'secret' });
  await db.createTable({ ...fruit, TableName: 'secret' });
  assert.deepEqual(
    (await visible('TENANT')).filter((entry) => entry.includes('secret')),
    ['CreateTable secret'],
  );

  assert.equal((await as('OWNER', { path: `${path}?cursor=%00` })).status, 400);
  assert.equal((await as('OWNER', { path, method: 'POST' })).status, 405);
});
