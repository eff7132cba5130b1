// `db.faults`: which requests a fault strikes, and that its answers are those of AWS, whatever way the request came.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import * as low from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { ProvisionedThroughputExceededException, Snowglobe } from 'snowglobe';
import { shake } from 'snowglobe/testing';

const KEYS = {
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};
const onDemand = { ...KEYS, BillingMode: 'PAY_PER_REQUEST' };
const provisioned = { ...KEYS, ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits: 1 } };

async function opened(t, options = {}) {
  const db = await Snowglobe.open({ storage: 'memory', seed: 1, clock: 'virtual', ...options });
  t.after(() => db.close());
  await db.createTable({ TableName: 'Film', ...onDemand });
  await db.createTable({ TableName: 'Star', ...provisioned });
  return { db, doc: db.documentClient() };
}

const put = (doc, TableName, id) => doc.put({ TableName, Item: { id } });
const nameOf = (promise) =>
  promise.then(
    () => 'done',
    (error) => error.name,
  );
const ids = async (doc, TableName) => (await doc.scan({ TableName })).Items.map(({ id }) => id).sort();

test('the third put of a table fails, and is not carried out', async (t) => {
  const { db, doc } = await opened(t);
  const fault = db.faults.next({ operation: 'PutItem', table: 'Film', after: 2, error: 'InternalServerError' });
  const names = [];
  await put(doc, 'Star', '1');
  for (const id of '1234') names.push(await nameOf(put(doc, 'Film', id)));
  assert.deepEqual(names, ['done', 'done', 'InternalServerError', 'done']);
  assert.deepEqual(await ids(doc, 'Film'), ['1', '2', '4']);
  assert.equal(fault.strikes, 1);
});

test('each fault counts for itself, and the first of two strikes first', async (t) => {
  const { db, doc } = await opened(t);
  db.faults.next({ table: 'Film', error: 'InternalServerError' });
  db.faults.next({ table: 'Film', error: 'ServiceUnavailable' });
  db.faults.next({ table: 'Film', after: 3, times: 2, error: 'ThrottlingException' });
  const names = [];
  for (const id of '1234567') names.push(await nameOf(put(doc, 'Film', id)));
  const expected = ['InternalServerError', 'ServiceUnavailable', 'done', 'ThrottlingException', 'ThrottlingException'];
  assert.deepEqual(names, [...expected, 'done', 'done']);
});

test('a fault can be taken back, one or all, and a fork has none', async (t) => {
  const { db, doc } = await opened(t);
  const always = db.faults.next({ times: Infinity, error: 'InternalServerError' });
  const fork = await db.fork();
  t.after(() => fork.close());
  assert.equal(await nameOf(put(fork.documentClient(), 'Film', '1')), 'done');
  for (const id of '123') assert.equal(await nameOf(put(doc, 'Film', id)), 'InternalServerError');
  always.clear();
  always.clear();
  assert.equal(await nameOf(put(doc, 'Film', '1')), 'done');
  assert.equal(always.strikes, 3);
  const disposed = db.faults.next({ error: 'InternalServerError' });
  disposed[Symbol.dispose]();
  const last = db.faults.next({ error: 'InternalServerError' });
  db.faults.clear();
  assert.equal(await nameOf(put(doc, 'Film', '1')), 'done');
  await db.close();
  last[Symbol.dispose]();
});

test('a request that is wrong is told so, and does not count', async (t) => {
  const { db, doc } = await opened(t);
  const fault = db.faults.next({ error: 'InternalServerError' });
  assert.equal(await nameOf(put(doc, 'Missing', '1')), 'ResourceNotFoundException');
  assert.equal(await nameOf(doc.put({ TableName: 'Film', Item: {} })), 'ValidationException');
  assert.equal(fault.strikes, 0);
  assert.equal(await nameOf(put(doc, 'Film', '1')), 'InternalServerError');
});

test('a table is found in batches, transactions, statements, streams and table operations', async (t) => {
  const { db, doc } = await opened(t);
  const Put = (TableName) => ({ Put: { TableName, Item: { id: '1' } } });
  const requests = [
    ['BatchWriteItem', (table) => doc.batchWrite({ RequestItems: { [table]: [{ PutRequest: { Item: { id: '1' } } }] } })],
    ['BatchGetItem', (table) => doc.batchGet({ RequestItems: { [table]: { Keys: [{ id: '1' }] } } })],
    ['TransactWriteItems', (table) => doc.transactWrite({ TransactItems: [Put(table)] })],
    ['TransactGetItems', (table) => doc.transactGet({ TransactItems: [{ Get: { TableName: table, Key: { id: '1' } } }] })],
    ['ExecuteStatement', (table) => doc.executeStatement({ Statement: `SELECT * FROM ${table} WHERE id = '1'` })],
    [
      'BatchExecuteStatement',
      (table) => db.batchExecuteStatement({ Statements: [{ Statement: `SELECT * FROM ${table} WHERE id = '1'` }] }),
    ],
    [
      'Query',
      (table) => doc.query({ TableName: table, KeyConditionExpression: 'id = :id', ExpressionAttributeValues: { ':id': '1' } }),
    ],
    ['GetItem', (table) => doc.get({ TableName: `arn:aws:dynamodb:local-1:000000000000:table/${table}`, Key: { id: '1' } })],
    ['DescribeTable', (TableName) => db.describeTable({ TableName })],
    ['DescribeTimeToLive', (TableName) => db.describeTimeToLive({ TableName })],
    ['ListStreams', (TableName) => db.listStreams({ TableName })],
    ['CreateTable', (table) => db.createTable({ TableName: `${table}2`, ...onDemand }), 'Film2'],
  ];
  for (const [operation, send, table = 'Film'] of requests) {
    const fault = db.faults.next({ operation, table, error: 'InternalServerError' });
    assert.equal(await nameOf(send('Star')), 'done', operation);
    assert.equal(await nameOf(send('Film')), 'InternalServerError', operation);
    assert.equal(fault.strikes, 1, operation);
  }
  db.faults.next({ table: 'Star', error: 'InternalServerError' });
  assert.equal(await nameOf(doc.transactWrite({ TransactItems: [Put('Film'), Put('Star')] })), 'InternalServerError');
});

/** An error without what differs from request to request. */
function particulars(error) {
  const { $metadata, requestId, time, ...members } = error;
  return { ...members, class: error.constructor, status: $metadata.httpStatusCode };
}

test('throttling is what a table out of capacity answers', async (t) => {
  const { doc: realDoc } = await opened(t, { cluster: { throttling: true } });
  const { db, doc } = await opened(t);
  const over = {
    TransactItems: [{ Put: { TableName: 'Film', Item: { id: '1' } } }, { Put: { TableName: 'Star', Item: { id: '1' } } }],
  };
  await put(realDoc, 'Star', '1');
  for (const request of [(by) => put(by, 'Star', '1'), (by) => by.transactWrite(over)]) {
    const expected = await request(realDoc).catch((error) => error);
    db.faults.next({ table: 'Star', throttled: true });
    const error = await request(doc).catch((thrown) => thrown);
    assert.deepEqual(particulars(error), particulars(expected));
  }
  db.faults.next({ error: 'ProvisionedThroughputExceededException', table: 'Star' });
  const named = await put(doc, 'Star', '1').catch((error) => error);
  assert.ok(named instanceof ProvisionedThroughputExceededException);
  assert.deepEqual(named.ThrottlingReasons, [
    { reason: 'TableWriteProvisionedThroughputExceeded', resource: 'arn:aws:dynamodb:local-1:000000000000:table/Star' },
  ]);
  db.faults.next({ table: 'Film', throttled: true });
  assert.equal(await nameOf(put(doc, 'Film', '1')), 'ThrottlingException');
});

test('a batch is throttled in part', async (t) => {
  const { db, doc } = await opened(t);
  const puts = (...keys) => keys.map((id) => ({ PutRequest: { Item: { id } } }));
  db.faults.next({ throttled: true });
  const written = await doc.batchWrite({ RequestItems: { Film: puts('1', '2', '3') } });
  assert.deepEqual(written.UnprocessedItems, { Film: puts('2', '3') });
  assert.deepEqual(await ids(doc, 'Film'), ['1']);

  db.faults.next({ table: 'Star', throttled: true });
  const both = await doc.batchWrite({ RequestItems: { Star: puts('1', '2'), Film: puts('2') } });
  assert.deepEqual(both.UnprocessedItems, { Star: puts('1', '2') });
  assert.deepEqual([await ids(doc, 'Film'), await ids(doc, 'Star')], [['1', '2'], []]);

  db.faults.next({ throttled: true });
  const Keys = [{ id: '1' }, { id: '2' }];
  const read = await doc.batchGet({ RequestItems: { Film: { Keys } } });
  assert.deepEqual([read.Responses, read.UnprocessedKeys], [{ Film: [{ id: '1' }] }, { Film: { Keys: [{ id: '2' }] } }]);

  db.faults.next({ throttled: true });
  assert.equal(await nameOf(doc.batchWrite({ RequestItems: { Star: puts('1') } })), 'ProvisionedThroughputExceededException');

  db.faults.next({ throttled: true });
  const Statements = ['1', '2'].map((id) => ({ Statement: `SELECT * FROM Film WHERE id = '${id}'` }));
  const { Responses } = await db.batchExecuteStatement({ Statements });
  assert.deepEqual(
    Responses.map(({ Item, Error: error }) => Item?.id.S ?? error.Code),
    ['1', 'ThrottlingError'],
  );
});

test('the same error comes over HTTP and through the AWS SDK, which tries again', async (t) => {
  const { db } = await opened(t);
  const body = JSON.stringify({ TableName: 'Film', Item: { id: { S: '1' } } });
  const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': 'DynamoDB_20120810.PutItem' };
  db.faults.next({ error: 'ServiceUnavailable' });
  const response = await db.fetch('http://localhost/', { method: 'POST', headers, body });
  assert.equal(response.status, 503);
  assert.equal((await response.json()).__type, 'com.amazon.coral.service#ServiceUnavailable');

  const once = new low.DynamoDBClient({ ...db.clientConfig(), maxAttempts: 1 });
  const put = new low.PutItemCommand({
    TableName: 'Film',
    Item: { id: { S: '1' } },
    ConditionExpression: 'attribute_not_exists(id)',
  });
  const transact = new low.TransactWriteItemsCommand({
    TransactItems: ['1', '2'].map((id) => ({ Delete: { TableName: 'Film', Key: { id: { S: id } } } })),
  });
  for (const [Class, command] of [
    [low.ConditionalCheckFailedException, put],
    [low.InternalServerError, put],
    [low.ProvisionedThroughputExceededException, put],
    [low.RequestLimitExceeded, put],
    [low.ThrottlingException, put],
    [low.TransactionConflictException, put],
    [low.TransactionCanceledException, transact],
    [low.TransactionInProgressException, transact],
  ]) {
    db.faults.next({ error: Class.name });
    const error = await once.send(command).catch((thrown) => thrown);
    assert.ok(error instanceof Class, Class.name);
    if (Class !== low.TransactionCanceledException) continue;
    const Message = 'Transaction is ongoing for the item';
    assert.deepEqual(error.CancellationReasons, [{ Code: 'TransactionConflict', Message }, { Code: 'None' }]);
  }

  const client = DynamoDBDocument.from(new low.DynamoDBClient(db.clientConfig()));
  db.faults.next({ times: 2, throttled: true });
  const { $metadata } = await client.put({ TableName: 'Film', Item: { id: '1' } });
  assert.equal($metadata.attempts, 3);
});

test('a request is carried out whose answer is lost: the AWS SDK does it twice', async (t) => {
  const { db, doc } = await opened(t);
  const client = DynamoDBDocument.from(new low.DynamoDBClient(db.clientConfig()));
  db.faults.next({ operation: 'UpdateItem', error: 'InternalServerError', carriedOut: true });
  const add = { TableName: 'Film', Key: { id: '1' }, UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 } };
  const { $metadata } = await client.update(add);
  assert.equal($metadata.attempts, 2);
  assert.equal((await doc.get({ TableName: 'Film', Key: { id: '1' } })).Item.n, 2);
});

test('an answer comes late, by the clock of the database', async (t) => {
  const { db, doc } = await opened(t);
  const start = db.cluster.describe().now;
  db.faults.next({ delayMs: 5_000 });
  const answered = [];
  const late = put(doc, 'Film', '1').then(() => answered.push('late'));
  await put(doc, 'Film', '2').then(() => answered.push('next'));
  await late;
  assert.deepEqual(answered, ['next', 'late']);
  assert.equal(db.cluster.describe().now, start + 5_000);
  db.faults.next({ delayMs: 1_000, error: 'ServiceUnavailable' });
  const response = await db.fetch('http://localhost/', {
    method: 'POST',
    headers: { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': 'DynamoDB_20120810.ListTables' },
    body: '{}',
  });
  assert.deepEqual([response.status, db.cluster.describe().now], [503, start + 6_000]);

  const real = await opened(t, { clock: 'real' });
  real.db.faults.next({ delayMs: 30 });
  const before = performance.now();
  await put(real.doc, 'Film', '1');
  // Timers may be a millisecond early.
  assert.ok(performance.now() - before >= 28);
});

test('faults strike on a network with latency, too', async (t) => {
  const { db, doc } = await opened(t, { cluster: { network: { latencyMs: [1, 10] } } });
  db.faults.next({ error: 'InternalServerError', carriedOut: true });
  assert.equal(await nameOf(put(doc, 'Film', '1')), 'InternalServerError');
  const start = db.cluster.describe().now;
  db.faults.next({ delayMs: 1_000 });
  db.faults.next({ after: 1, throttled: true });
  const read = doc.get({ TableName: 'Film', Key: { id: '1' }, ConsistentRead: true });
  const writes = ['2', '3'].map((id) => ({ PutRequest: { Item: { id } } }));
  const { UnprocessedItems } = await doc.batchWrite({ RequestItems: { Film: writes } });
  assert.deepEqual(UnprocessedItems, { Film: writes.slice(1) });
  assert.deepEqual((await read).Item, { id: '1' });
  assert.ok(db.cluster.describe().now > start + 1_000);
});

test('the database reads its own streams without being struck', async (t) => {
  const { db, doc } = await opened(t);
  await db.updateTable({ TableName: 'Film', StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } });
  const seen = [];
  const subscription = await db.streams.subscribe('Film', ({ Records }) => {
    seen.push(...Records);
  });
  const fault = db.faults.next({ operation: 'GetRecords', times: Infinity, error: 'InternalServerError' });
  await put(doc, 'Film', '1');
  await subscription.drained();
  assert.deepEqual([seen.length, fault.strikes], [1, 0]);
});

test('a scenario that is shaken may have faults of its own', async (t) => {
  const { db } = await opened(t);
  await shake(
    async (world) => {
      const doc = world.documentClient();
      world.faults.next({ operation: 'PutItem', delayMs: 100 });
      world.faults.next({ operation: 'GetItem', error: 'InternalServerError' });
      const [written, read] = await Promise.all([
        nameOf(put(doc, 'Film', '1')),
        nameOf(doc.get({ TableName: 'Film', Key: { id: '2' } })),
      ]);
      assert.deepEqual([written, read], ['done', 'InternalServerError']);
    },
    { from: db, seeds: 20 },
  );
});

test('wrong options are refused with their reason', async (t) => {
  const { db } = await opened(t);
  const refusals = [
    [undefined, 'The fault is undefined; it must be an object'],
    [{}, 'The fault has no effect; it must have error, throttled: true or delayMs'],
    [{ eror: 'X' }, /^Unknown fault option 'eror'; use one of operation, table, after, times, error/],
    [{ error: 'Oops' }, /^Unknown error 'Oops' for a fault; use one of ConditionalCheckFailedException, InternalServerError/],
    [{ operation: 'putItem', error: 'InternalServerError' }, /^Unknown operation 'putItem'; /],
    [
      { operation: 'GetItem', error: 'TransactionCanceledException' },
      'GetItem never fails with TransactionCanceledException in DynamoDB; use one of InternalServerError, ProvisionedThroughputExceededException, RequestLimitExceeded, ServiceUnavailable, ThrottlingException',
    ],
    [{ operation: 'ListTables', throttled: true }, 'ListTables consumes no table capacity, so it cannot be throttled'],
    [
      { error: 'ThrottlingException', carriedOut: true },
      'ThrottlingException means that DynamoDB did not execute the request; with carriedOut, use one of InternalServerError, ServiceUnavailable',
    ],
    [{ throttled: true, carriedOut: true }, 'carriedOut: true requires error'],
    [{ throttled: true, error: 'InternalServerError' }, 'error and throttled: true are mutually exclusive'],
    [{ error: 5 }, "error is 5; it must be a name such as 'InternalServerError'"],
    [{ table: 5, throttled: true }, 'table is 5; it must be a table name, not an ARN'],
    [{ table: 'arn:aws:dynamodb:local-1:000000000000:table/Film', throttled: true }, /^table is 'arn.*not an ARN$/],
    [{ times: 0, throttled: true }, 'times is 0; it must be a positive integer, or Infinity'],
    [{ after: -1, throttled: true }, 'after is -1; it must be a non-negative integer'],
    [{ delayMs: Number.NaN }, 'delayMs is NaN; it must be a number of milliseconds, at most one day'],
  ];
  for (const [options, message] of refusals) assert.throws(() => db.faults.next(options), { name: 'TypeError', message });
});

test('operations have the errors that their AWS SDK commands document', async (t) => {
  const { db } = await opened(t);
  const { message } = await Promise.resolve()
    .then(() => db.faults.next({ error: 'Oops' }))
    .catch((error) => error);
  const errors = message.replace(/^.*; use one of /, '').split(', ');
  const folder = new URL('./dist-types/commands/', import.meta.resolve('@aws-sdk/client-dynamodb/package.json'));
  for (const operation of [
    'PutItem',
    'GetItem',
    'Query',
    'SearchVectors',
    'BatchGetItem',
    'BatchWriteItem',
    'TransactGetItems',
    'TransactWriteItems',
    'ExecuteStatement',
    'BatchExecuteStatement',
    'ExecuteTransaction',
    'CreateTable',
    'DescribeTable',
  ]) {
    const text = await readFile(new URL(`${operation}Command.d.ts`, folder), 'utf8');
    const documented = errors.filter((name) => name === 'ServiceUnavailable' || text.includes(`@throws {@link ${name}}`));
    const possible = errors.filter((error) => {
      try {
        db.faults.next({ operation, error }).clear();
        return true;
      } catch {
        return false;
      }
    });
    assert.deepEqual(possible, documented, operation);
  }
});

test('a table without its key can neither be read nor written, until the fault is cleared', async (t) => {
  const { db, doc } = await opened(t);
  await put(doc, 'Film', '1');
  const SSESpecification = { SSEType: 'KMS', KMSMasterKeyId: 'alias/films' };
  await db.updateTable({ TableName: 'Film', SSESpecification });
  const lost = db.faults.loseKey('alias/films', 'denied');
  const client = new low.DynamoDBClient(db.clientConfig());
  t.after(() => client.destroy());
  assert.equal(await nameOf(client.send(new low.ScanCommand({ TableName: 'Film' }))), 'AccessDeniedException');
  assert.equal(await nameOf(put(doc, 'Film', '2')), 'AccessDeniedException');
  assert.equal(await nameOf(put(doc, 'Star', '1')), 'done');
  const { Table } = await client.send(new low.DescribeTableCommand({ TableName: 'Film' }));
  assert.equal(Table.TableStatus, 'INACCESSIBLE_ENCRYPTION_CREDENTIALS');
  assert.ok(Table.SSEDescription.InaccessibleEncryptionDateTime instanceof Date);
  assert.equal(lost.strikes, 2);
  lost.clear();
  assert.deepEqual(await ids(doc, 'Film'), ['1']);
  assert.throws(() => db.faults.loseKey(''), { name: 'TypeError' });
  assert.throws(() => db.faults.loseKey('alias/films', 'rusty'), { name: 'TypeError', message: /disabled, pendingDeletion/ });
});
