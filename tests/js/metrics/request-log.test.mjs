// The request log: what it records, its limits, and when it is open.
import assert from 'node:assert/strict';
import { mock, test } from 'node:test';

// The package captures the host's timers when it is imported.
const timers = mock.method(globalThis, 'setTimeout');
const { MemoryStorage, Snowglobe } = await import('snowglobe');

const TableName = 'Orders';
const key = (AttributeName, KeyType) => ({ AttributeName, KeyType });
const Key = (pk, sk = 1) => ({ pk: { S: pk }, sk: { N: String(sk) } });
const Item = (pk, sk = 1) => ({ ...Key(pk, sk), tag: { B: Uint8Array.of(0, 255) }, body: { S: 'x'.repeat(1_500) } });

/** A database, and a function that returns the log's next page. */
async function logged(t, options) {
  const db = await Snowglobe.open({ storage: 'memory', ...options });
  t.after(() => db.close());
  await db.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: Object.entries({ pk: 'S', sk: 'N', tag: 'B' }).map(([AttributeName, AttributeType]) => ({
      AttributeName,
      AttributeType,
    })),
    KeySchema: [key('pk', 'HASH'), key('sk', 'RANGE')],
    GlobalSecondaryIndexes: [{ IndexName: 'ByTag', KeySchema: [key('tag', 'HASH')], Projection: { ProjectionType: 'ALL' } }],
  });
  for (const sk of [1, 2, 3]) await db.putItem({ TableName, Item: Item('a', sk) });
  return { db, next: reader(db) };
}

function reader(db) {
  let page = db.metrics.requests();
  return () => (page = db.metrics.requests(page.cursor));
}

test('calls of auto scaling are omitted, and do not count as dropped', async (t) => {
  const { db, next } = await logged(t);
  await db.autoscale({ TableName });
  await db.describeTable({ TableName });
  const { requests, dropped } = next();
  assert.deepEqual([requests.map(({ operation }) => operation), dropped], [['DescribeTable'], 0]);
});

const filter = { FilterExpression: 'sk > :sk', ExpressionAttributeValues: { ':sk': { N: '2' } } };
const byTag = { IndexName: 'ByTag', KeyConditionExpression: 'tag = :t', ExpressionAttributeValues: { ':t': Item('').tag } };
const select = (where) => ({ Statement: `SELECT * FROM Orders ${where}` });
/** The operation, its input, its keys, and the items that it scans and returns. */
const CASES = [
  ['getItem', { TableName, Key: Key('a'), ConsistentRead: true }, [Key('a')], [1, 1]],
  ['getItem', { TableName, Key: Key('none', -1.5) }, [Key('none', -1.5)], [0, 0]],
  ['scan', { TableName, ...filter }, [], [3, 1]],
  ['query', { TableName, ...byTag, Limit: 2 }, [{ tag: { B: 'AP8=' } }], [2, 2]],
  ['executeStatement', select('WHERE sk = 3'), [], [3, 1]],
  ['executeStatement', select("WHERE pk IN ['a']"), [{ pk: { S: 'a' } }], [3, 3]],
  ['batchGetItem', { RequestItems: { Orders: { Keys: [Key('a'), Key('b')] } } }, [Key('a'), Key('b')], [1, 1]],
  ['transactGetItems', { TransactItems: [{ Get: { TableName, Key: Key('a') } }] }, [Key('a')], [1, 1]],
  ['putItem', { TableName, Item: Item('b') }, [Key('b')]],
  ['updateItem', { TableName, Key: Key('b'), UpdateExpression: 'REMOVE tag' }, [Key('b')]],
  ['batchWriteItem', { RequestItems: { Orders: [{ PutRequest: { Item: Item('c') } }] } }, [Key('c')]],
  ['transactWriteItems', { TransactItems: [{ Put: { TableName, Item: Item('d') } }] }, [Key('d')]],
  ['executeStatement', { Statement: "DELETE FROM Orders WHERE pk = 'd' AND sk = 1" }, [Key('d')]],
];

for (const [name, options] of Object.entries({
  'without latency': {},
  'with latency': { clock: 'virtual', cluster: { network: { latencyMs: [1, 3] } } },
})) {
  test(`${name}, it has the keys, the counts, and the capacity that the request did not ask for`, async (t) => {
    const [{ db, next }, twin] = [await logged(t, options), await logged(t)];
    if (options.clock) await db.cluster.advance(1_000);
    for (const [method, input, keys, [scanned, returned] = []] of CASES) {
      assert.equal((await db[method](input)).ConsumedCapacity, undefined);
      const { ConsumedCapacity } = await twin.db[method]({ ...input, ReturnConsumedCapacity: 'TOTAL' });
      const units = [ConsumedCapacity].flat()[0].CapacityUnits;
      const [request, ...others] = next().requests;
      const index = input.IndexName && { index: input.IndexName };
      assert.deepEqual(request.tables, [{ table: TableName, ...index, keys, keyCount: keys.length }], method);
      assert.deepEqual(
        [request.operation.toLowerCase(), request.readUnits, request.writeUnits, request.scanned, request.returned, others],
        [method.toLowerCase(), ...(scanned === undefined ? [0, units] : [units, 0]), scanned, returned, []],
      );
    }
  });
}

test('requests that wait for stored rows have their own counts', async (t) => {
  const stored = { storage: new MemoryStorage(), name: 'orders' };
  const first = await logged(t, stored);
  await first.db.compact();
  await first.db.close();
  const db = await Snowglobe.open(stored);
  t.after(() => db.close());
  const next = reader(db);
  await Promise.all([1, 2, 3, 2].map((Limit) => db.scan({ TableName, Limit })));
  assert.deepEqual(
    next().requests.map(({ scanned }) => scanned),
    [1, 2, 3, 2],
  );
});

test('it has the errors that the application saw', async (t) => {
  const { db, next } = await logged(t);
  const failed = async (request) => {
    const { name, message } = await request.then(assert.fail, (error) => error);
    const [entry] = next().requests;
    assert.deepEqual(entry.error, { name, message });
    return [entry.tables[0]?.table, entry.tables[0]?.keys, entry.writeUnits, entry.expressions];
  };
  const condition = { ConditionExpression: 'attribute_not_exists(pk)' };
  const put = (more) => db.putItem({ TableName, Item: Key('a'), ...more });
  assert.deepEqual(await failed(put(condition)), [TableName, [Key('a')], 1, condition]);
  assert.deepEqual(await failed(put({ Item: {} })), [TableName, [], 0, {}]);
  assert.deepEqual(await failed(db.batchGetItem({ RequestItems: { None: { Keys: [Key('a')] } } })), ['None', [], 0, {}]);
  assert.deepEqual(await failed(db.executeStatement({ Statement: 'SELEC' })), [
    undefined,
    undefined,
    0,
    { Statement: 'SELEC' },
  ]);
  db.faults.next({ operation: 'PutItem', error: 'InternalServerError' });
  assert.deepEqual(await failed(put()), [TableName, [Key('a')], 0, {}]);
  db.faults.next({ operation: 'PutItem', error: 'InternalServerError', carriedOut: true });
  assert.deepEqual(await failed(put({ Item: Key('e') })), [TableName, [Key('e')], 1, {}]);
  db.faults.next({ operation: 'BatchWriteItem', throttled: true });
  await db.batchWriteItem({ RequestItems: { Orders: ['f', 'g'].map((pk) => ({ PutRequest: { Item: Key(pk) } })) } });
  assert.deepEqual(
    next().requests.map(({ isPartial, writeUnits }) => [isPartial, writeUnits]),
    [[true, 1]],
  );
});

test("it has HTTP requests, including malformed ones, but not the console's", async (t) => {
  const { db, next } = await logged(t);
  const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': 'DynamoDB_20120810.Scan' };
  for (const more of [{}, { 'x-snowglobe-client': 'console' }]) {
    for (const body of [JSON.stringify({ TableName }), '{']) {
      await db.fetch('http://localhost/', { method: 'POST', headers: { ...headers, ...more }, body });
    }
  }
  assert.deepEqual(
    next().requests.map(({ operation, scanned, error }) => [operation, scanned, error?.name]),
    [
      ['Scan', 3, undefined],
      ['Scan', undefined, 'SerializationException'],
    ],
  );
});

test('it has a bounded copy of the names, values and parameters, also of invalid requests', async (t) => {
  const { db, next } = await logged(t);
  const placeholdersOf = async (request) => {
    await request.catch(() => undefined);
    return next().requests[0].placeholders;
  };
  const scan = (more) => placeholdersOf(db.scan({ TableName, ...more }));
  assert.equal(await scan(), undefined);
  const ExpressionAttributeValues = { ':b': Item('').tag, ':long': Item('').body, ':bad': { NULL: false } };
  assert.deepEqual(await scan({ ExpressionAttributeNames: { '#s': 'status' }, ExpressionAttributeValues }), {
    '#s': 'status',
    ':b': '{"B":"AP8="}',
    ':long': `{"S":"${'x'.repeat(1_018)}…`,
    ':bad': '{"NULL":false}',
  });
  const S = 'é'.repeat(150_000);
  assert.deepEqual(
    await scan({ ExpressionAttributeValues: { ':s': { S }, ':l': { L: [{ S }] }, ':m': { M: { a: { S } } } } }),
    {
      ':s': `{"S":"${'é'.repeat(509)}…`,
      ':l': '{"L":[…',
      ':m': '{"M":{…',
    },
  );
  const Parameters = Array.from({ length: 150 }, (_, n) => ({ N: String(n) }));
  const parameters = await placeholdersOf(db.executeStatement({ ...select('WHERE sk = ?'), Parameters }));
  assert.deepEqual([parameters['?1'], Object.keys(parameters).length], ['{"N":"0"}', 100]);
});

test('it is bounded in requests and in bytes, and counts what it drops', async (t) => {
  const { db, next } = await logged(t);
  for (let sk = 0; sk < 1_200; sk += 1) await db.getItem({ TableName, Key: Key('a', sk) });
  const small = next();
  assert.deepEqual([small.requests.length, small.dropped, small.requests[0].tables[0].keys], [1_000, 200, [Key('a', 200)]]);

  const Keys = Array.from({ length: 100 }, (_, sk) => Key('k'.repeat(2_048), sk));
  for (let n = 0; n < 30; n += 1) await db.batchGetItem({ RequestItems: { Orders: { Keys } } });
  await assert.rejects(db.executeStatement({ Statement: '€'.repeat(100_000) }));
  const large = next();
  assert.equal(large.requests.length + large.dropped, 31);
  assert.ok(large.dropped > 0 && JSON.stringify(large).length < 1 << 20);
  assert.deepEqual([large.requests[0].tables[0].keys.length, large.requests[0].tables[0].keyCount], [25, 100]);
  assert.equal(large.requests.at(-1).expressions.Statement, `${'€'.repeat(341)}…`);
});

test('it records only while it has a reader', async (t) => {
  const { db, next } = await logged(t);
  const first = next();
  assert.deepEqual(first.requests, []);
  const other = reader(db);
  db.metrics.closeRequests(first.cursor);
  await db.listTables({});
  assert.equal(other().requests.length, 1);

  // The other reader times out.
  timers.mock.calls.findLast(({ arguments: [, ms] }) => ms === 90_000).arguments[0]();
  await db.listTables({});
  const { requests, dropped, isRestarted } = other();
  assert.deepEqual([requests, dropped, isRestarted, first.isRestarted], [[], 0, true, undefined]);
  await db.listTables({});
  assert.equal(other().requests.length, 1, 'a stale cursor opens it again');
  assert.throws(() => db.metrics.requests('x'), { name: 'TypeError', message: /^cursor is 'x'/ });
});

test('it does not change the ids that a seed gives', async () => {
  const run = async (isOpen) => {
    const db = await Snowglobe.open({ storage: 'memory', seed: 3, clock: 'virtual' });
    if (isOpen) db.metrics.requests();
    const AttributeDefinitions = [{ AttributeName: 'pk', AttributeType: 'S' }];
    const input = { TableName, BillingMode: 'PAY_PER_REQUEST', AttributeDefinitions, KeySchema: [key('pk', 'HASH')] };
    return db.createTable(input).finally(() => db.close());
  };
  assert.deepEqual(await run(true), await run(false));
});
