// The option `onRequest` of `open()` and `lazy()`.

import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import * as core from 'snowglobe/core';

const TableName = 'Orders';
const template = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'N' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
};
const Key = { id: 1 };

async function observe(t, open = Snowglobe.open, options = {}) {
  const events = [];
  const db = await open({ name: 'shop', storage: 'memory', template, onRequest: (event) => events.push(event), ...options });
  t.after(() => db.close());
  const seen = () => events.splice(0).map(({ operation, table, error }) => [operation, table, error]);
  return { db, doc: db.documentClient(), events, seen };
}

const post = (db, operation, body, headers) =>
  db.fetch('http://localhost/', {
    method: 'POST',
    headers: { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': `DynamoDB_20120810.${operation}`, ...headers },
    body,
  });

const REQUESTS = [
  ['PutItem', 'put', { TableName, Item: { id: 1, text: 'x'.repeat(1_500) } }],
  ['GetItem', 'get', { TableName, Key }],
  ['Scan', 'scan', { TableName: `arn:aws:dynamodb:local-1:000000000000:table/${TableName}` }],
  ['BatchGetItem', 'batchGet', { RequestItems: { [TableName]: { Keys: [Key] } } }],
  ['ExecuteStatement', 'executeStatement', { Statement: `SELECT * FROM "${TableName}"` }],
  ['TransactWriteItems', 'transactWrite', { TransactItems: [{ Delete: { TableName, Key } }] }],
];

const OPENERS = {
  'in memory': Snowglobe.open,
  stored: (options) => Snowglobe.open({ ...options, storage: new MemoryStorage() }),
  lazy: (options) => Snowglobe.lazy({ ...options, storage: new MemoryStorage() }),
  'with latency': (options) =>
    Snowglobe.open({ storage: 'memory', ...options, clock: 'virtual', cluster: { network: { latencyMs: [1, 2] } } }),
};

for (const [name, open] of Object.entries(OPENERS)) {
  test(`${name}: each request has one event, before its result`, async (t) => {
    const { doc, events } = await observe(t, open);
    for (const [operation, method, input] of REQUESTS) {
      const { ConsumedCapacity } = await doc[method]({ ...input, ReturnConsumedCapacity: 'TOTAL' });
      const [units, { duration }] = [[ConsumedCapacity].flat()[0].CapacityUnits, events[0]];
      assert.deepEqual(events.splice(0), [{ operation, table: TableName, shard: 'shop', error: undefined, units, duration }]);
      assert.ok(duration >= 0);
    }
    for (let n = 0; n < 3; n += 1) await doc.put({ TableName, Item: Key });
    assert.deepEqual(
      events.map(({ units }) => units),
      [1, 1, 1],
    );
  });

  test(`${name}: methods and HTTP requests report their errors, and no text of the client`, async (t) => {
    const { db, seen } = await observe(t, open);
    const put = { TableName, Item: { id: { N: '1' } }, ConditionExpression: 'attribute_not_exists(id)' };
    await post(db, 'PutItem', JSON.stringify(put));
    await post(db, 'PutItem', JSON.stringify(put), { 'accept-encoding': 'gzip' });
    await assert.rejects(db.putItem(put));
    await post(db, 'Scan', '{');
    await post(db, 'Scan', '{"TableName":"no such name"}');
    await post(db, 'no operation', 'null');
    for (const path of ['', 'ready']) await db.fetch(`http://localhost/${path}`);
    assert.deepEqual(seen(), [
      ['PutItem', TableName, undefined],
      ...Array(2).fill(['PutItem', TableName, 'ConditionalCheckFailedException']),
      ['Scan', undefined, 'SerializationException'],
      ['Scan', undefined, 'ValidationException'],
    ]);
  });

  test(`${name}: the callback has the context of each caller`, async (t) => {
    const [context, traces] = [new AsyncLocalStorage(), []];
    const { doc } = await observe(t, open, { onRequest: () => traces.push(context.getStore()) });
    await Promise.all([1, 2, 3].map((id) => context.run(id, () => doc.put({ TableName, Item: { id } }))));
    assert.deepEqual(traces.sort(), [1, 2, 3]);
  });
}

test('subscriptions, status() and forks have no events', async (t) => {
  const { db, doc, seen } = await observe(t);
  const subscription = db.streams.subscribe(TableName, () => {});
  await doc.put({ TableName, Item: Key });
  await subscription.drained();
  await db.status();
  await (await db.fork()).listTables({});
  assert.deepEqual(seen(), [['PutItem', TableName, undefined]]);
});

test('a handle reports an aborted request, and one whose opening fails', async (t) => {
  const { doc, seen } = await observe(t, Snowglobe.lazy, { version: 1, upgrade: () => Promise.reject(new RangeError()) });
  const abort = new AbortController();
  const aborted = doc.get({ TableName, Key }, { abortSignal: abort.signal });
  abort.abort();
  await assert.rejects(aborted, { name: 'AbortError' });
  await assert.rejects(doc.scan({ TableName }), RangeError);
  assert.deepEqual(seen(), [
    ['GetItem', TableName, 'AbortError'],
    ['Scan', TableName, 'RangeError'],
  ]);
});

test('core has events', async (t) => {
  const { doc, seen } = await observe(t, core.Snowglobe.open);
  await doc.get({ TableName, Key });
  assert.deepEqual(seen(), [['GetItem', TableName, undefined]]);
});

test('a failing callback is logged, and an invalid one rejected', async (t) => {
  for (const onRequest of [() => assert.fail(), async () => assert.fail()]) {
    const logged = new Promise((resolve) => t.mock.method(console, 'error', resolve));
    const { doc } = await observe(t, Snowglobe.open, { onRequest });
    assert.equal((await doc.scan({ TableName })).Count, 0);
    assert.match(await logged, /onRequest\(\) failed/);
  }
  await assert.rejects(
    Snowglobe.lazy({ storage: 'memory', onRequest: 'log' }).listTables({}),
    /onRequest .* must be a function/,
  );
});
