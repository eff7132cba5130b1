// connect() on a fake namespace with a spread database: which object gets a request, and how the client keeps its map.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { connect } from 'snowglobe/cloudflare/client';
import { MapCache } from '../../../target/js/integrations/cloudflare/client/router.js';
import { partitionHash } from '../../../target/js/integrations/cloudflare/partition-hash.js';
import * as protocol from '../../../target/js/integrations/cloudflare/protocol.js';
import { JsonView } from '../../../target/js/integrations/cloudflare/request-view.js';
import { needsRouting, parseHint, ShardMap, shardName } from '../../../target/js/integrations/cloudflare/shard-map.js';
import { writeTree } from '../support/flat.mjs';
import { FRAMES_V1 } from './frames-v1.mjs';

const EMPTY = FRAMES_V1[0].response;
const HTTP_OK = protocol.successFrame(
  Uint8Array.from(writeTree({ m: { status: 200, headers: { m: {} }, body: new TextEncoder().encode('{}') } })),
);
const TableName = 'Orders';
const database = '00000000000000aa';
/** Not ASCII, and its length takes two bytes. */
const LONG_NAME = `k${'é'.repeat(100)}`;
const indexes = [
  { name: 'byPair', partition: ['n', 'b'] },
  { name: 'tenants', partition: ['tenant'] },
  { name: 'everything', partition: [] },
  { name: 'byLongName', partition: [LONG_NAME] },
];

/** Shard n owns the hashes that start with the byte n. */
const ROUTES = Array.from({ length: 256 }, (_, n) => [n.toString(16).padStart(2, '0').padEnd(16, '0'), n]);
const jsonOf = (value) => new JsonView(value.B === undefined ? value : { B: Buffer.from(value.B).toString('base64') });
const ownerOf = (...values) => Number.parseInt(partitionHash(values.map(jsonOf)).slice(0, 2), 16);

let namespaces = 0;

/** A namespace whose objects respond as shards do. `state.intercept` may replace a response. */
function spread() {
  const prefix = `${namespaces++}/`;
  const state = {
    calls: [],
    routings: 0,
    ids: 0,
    database,
    catalog: 1,
    tables: [{ name: TableName, partition: ['id'], indexes }],
  };
  const get = (id) => ({
    async snowglobe(frame, hintText) {
      const { operation, hint } = protocol.parseRequest(frame, parseHint(hintText));
      const number = hint.shard;
      assert.equal(id, prefix + (number === 0 ? 'shop' : shardName(hint.database, number)));
      state.calls.push(number);
      const replaced = state.intercept?.(number, frame);
      if (replaced !== undefined) return replaced;
      if (number !== 0 && hint.database !== state.database) return protocol.goneFrame();
      const { database, catalog, tables } = state;
      const routing = { database, catalog, tables, number, to: ROUTES[number][0].slice(0, 2).padEnd(16, 'f'), routes: ROUTES };
      const response = operation === undefined ? HTTP_OK : EMPTY;
      if (!needsRouting(hint, routing)) return response;
      state.routings += 1;
      return protocol.withRouting(response, JSON.stringify(routing));
    },
  });
  const idFromName = (name) => {
    state.ids += 1;
    return prefix + name;
  };
  const namespace = { idFromName, get };
  /** The shards that a new connection calls for `request`. */
  const called = async (request) => {
    state.calls = [];
    await request(connect(namespace, 'shop'));
    return state.calls;
  };
  return { state, called, namespace };
}

async function mapped() {
  const fake = spread();
  assert.deepEqual(await fake.called(getItem), [0]);
  return fake;
}

const [id, other, n, b] = [{ S: 'a' }, { S: 'b' }, { N: '-1.50' }, { B: Uint8Array.of(0, 255) }];
const Key = { id };
const OWNER = ownerOf(id);
const getItem = (connection) => connection.getItem({ TableName, Key });
const putItem = (connection) => connection.putItem({ TableName, Item: Key });
const transact = (connection) => connection.transactWriteItems({ TransactItems: [{ Delete: { TableName, Key } }] });
const arn = `arn:aws:dynamodb:local-1:000000000000:table/${TableName}`;
const expression = (KeyConditionExpression, more) => ({
  TableName,
  KeyConditionExpression,
  ExpressionAttributeNames: { '#k': 'id', '#n': 'n' },
  ExpressionAttributeValues: { ':other': other, ':id': id, ':n': n, ':b': b },
  ...more,
});
const search = { TableName, SearchVector: [{ N: '1' }], TopK: 1, ExpressionAttributeValues: { ':t': other, ':c': id } };

/** Every type, and names that resemble the key's. */
const decoys = {
  i: other,
  idx: other,
  é: { NULL: true },
  long: { S: 'x'.repeat(20_000) },
  nested: { M: { id: other, list: { L: [n, b, { BOOL: false }] } } },
  ...{ strings: { SS: ['id'] }, numbers: { NS: ['1'] }, binaries: { BS: [b.B] }, n, b, yes: { BOOL: true } },
};

const CASES = [
  [OWNER, 'putItem', { ExpressionAttributeValues: { ':id': other }, Item: { ...decoys, id }, TableName }],
  [OWNER, 'updateItem', { Expected: { id: { Value: other } }, TableName, Key }],
  [ownerOf(decoys.long), 'getItem', { TableName, Key: { id: decoys.long } }],
  [ownerOf({ S: '\ufeff😀' }), 'getItem', { TableName, Key: { id: { S: '\ufeff😀' } } }],
  [OWNER, 'transactWriteItems', { TransactItems: [{ ConditionCheck: { TableName, Key, ConditionExpression: 'a = b' } }] }],
  [OWNER, 'transactWriteItems', { TransactItems: [{ Put: null, Update: { TableName, Key, UpdateExpression: 'REMOVE a' } }] }],
  [
    ownerOf(other),
    'query',
    expression('#k = :other', { IndexName: 'byLongName', ExpressionAttributeNames: { '#k': LONG_NAME } }),
  ],
  [
    ownerOf(other),
    'scan',
    { TableName, IndexName: 'byLongName', ExclusiveStartKey: { [`${LONG_NAME}é`]: id, [LONG_NAME]: other } },
  ],
  [OWNER, 'getItem', { TableName, Key }],
  [OWNER, 'getItem', { TableName: arn, Key }],
  [OWNER, 'putItem', { Item: { other, id }, TableName }],
  [OWNER, 'updateItem', { TableName, Key }],
  [OWNER, 'deleteItem', { TableName, Key }],
  [OWNER, 'batchGetItem', { RequestItems: { [arn]: { Keys: [Key, { id: other }] } } }],
  [
    OWNER,
    'batchWriteItem',
    { RequestItems: { Orders: [{ PutRequest: { Item: Key } }, { DeleteRequest: { Key: { id: other } } }] } },
  ],
  [OWNER, 'batchWriteItem', { RequestItems: { Orders: [{ PutRequest: null, DeleteRequest: { Key } }] } }],
  [OWNER, 'transactGetItems', { TransactItems: [{ Get: { TableName, Key } }] }],
  [
    OWNER,
    'transactWriteItems',
    { TransactItems: [{ Put: { TableName, Item: Key } }, { Put: { TableName, Item: { id: other } } }] },
  ],
  [OWNER, 'query', expression('id=:id')],
  [OWNER, 'query', expression('sort <= :other AND ((#k) = (:id))')],
  [OWNER, 'query', expression(':id\n=\t#k and sort = :other')],
  [OWNER, 'query', expression('begins_with(sort, :other) and id = :id', { IndexName: 'local' })],
  [ownerOf(n, b), 'query', expression('b = :b AND #n = :n AND id = :id', { IndexName: 'byPair' })],
  [OWNER, 'query', { TableName, KeyConditions: { id: { ComparisonOperator: 'EQ', AttributeValueList: [id] } } }],
  [0, 'scan', { TableName }],
  [0, 'scan', { TableName, Segment: 0, TotalSegments: 3 }],
  [0x55, 'scan', { TableName, Segment: 1, TotalSegments: 3 }],
  [OWNER, 'scan', { TableName, Segment: 1, TotalSegments: 3, ExclusiveStartKey: Key }],
  [ownerOf(n, b), 'scan', { TableName, IndexName: 'byPair', ExclusiveStartKey: { id, b, n } }],
  [
    ownerOf(other),
    'searchVectors',
    { ...search, IndexName: 'tenants', SearchConditionExpression: 'colour = :c AND tenant = :t' },
  ],
  [0, 'searchVectors', { ...search, IndexName: 'everything' }],
  [OWNER, 'executeStatement', { Statement: `select "from" /* id = 'b' */ from "Orders" where id <= 'b' and ("id" = 'a')` }],
  [OWNER, 'executeStatement', { Statement: `UPDATE Orders SET m.id = ?, q = '?' WHERE id=?`, Parameters: [decoys.nested, id] }],
  [ownerOf({ S: "it's" }), 'executeStatement', { Statement: `INSERT INTO Orders VALUE {'n': 1, 'id': 'it''s'}` }],
  [ownerOf(n, b), 'executeStatement', { Statement: 'SELECT * FROM Orders.byPair WHERE n = -15e-1 AND b = ?', Parameters: [b] }],
  [OWNER, 'batchExecuteStatement', { Statements: [{ Statement: `DELETE FROM Orders WHERE id = 'a'` }] }],
  [
    OWNER,
    'executeTransaction',
    { TransactStatements: [{ Statement: `EXISTS(SELECT * FROM Orders WHERE id = 'a' AND n = 1)` }] },
  ],
  [0, 'describeTable', { TableName }],
  [0, 'listTables', {}],
];

test('a request goes to the owner of its first key, by method and through the AWS SDK', async () => {
  const { state, called } = await mapped();
  for (const [shard, method, input] of CASES) {
    const where = `${method} ${JSON.stringify(input)}`;
    assert.deepEqual(await called((connection) => connection[method](input)), [shard], where);
    assert.deepEqual(await called((connection) => new DynamoDB(connection.clientConfig())[method](input)), [shard], where);
  }
  assert.equal(state.routings, 1);
});

test('the document client is routed, and reads each value once', async () => {
  const { called } = await mapped();
  let reads = 0;
  const Item = Object.defineProperty({}, 'id', { enumerable: true, get: () => ['a', 'b'][reads++] });
  assert.deepEqual(await called((connection) => connection.documentClient().put({ TableName, Item })), [OWNER]);
  assert.equal(reads, 1);
  const input = expression('n = :n AND b = :b', { IndexName: 'byPair', ExpressionAttributeValues: { ':n': -1.5, ':b': b.B } });
  assert.deepEqual(await called((connection) => connection.documentClient().query(input)), [ownerOf(n, b)]);
});

test('a request of several megabytes is routed', async () => {
  const { called } = await mapped();
  const put = (id) => ({ PutRequest: { Item: { data: { B: new Uint8Array(400_000) }, id } } });
  const Orders = [id, ...Array.from({ length: 9 }, (_, at) => ({ S: `${at}` }))].map(put);
  assert.deepEqual(await called((connection) => connection.batchWriteItem({ RequestItems: { Orders } })), [OWNER]);
});

/** Like the runtime's own namespace objects. */
const bindingOf = (namespace) => Object.create({ ...namespace, [Symbol.toStringTag]: 'DurableObjectNamespace' });

test('new connections through a binding derive no ids', async () => {
  const { state, namespace } = await mapped();
  const binding = bindingOf(namespace);
  await getItem(connect(binding, 'shop'));
  Object.assign(state, { ids: 0, calls: [] });
  await getItem(connect(binding, 'shop'));
  await connect(binding, 'shop').listTables({});
  assert.deepEqual([state.calls, state.ids], [[OWNER, 0], 0]);
});

test('a new object for the same namespace, as jurisdiction() returns, finds the map', async () => {
  const { state, namespace } = await mapped();
  const copy = { ...namespace };
  await assert.rejects(getItem(connect(copy, 'another database')));
  await getItem(connect(copy, 'shop'));
  assert.deepEqual(state.calls, [0, OWNER]);
});

test('tenants behind one namespace that rewrites names share no map and no id', async () => {
  const asProxy = (members) =>
    new Proxy(bindingOf(spread().namespace), { get: (binding, name) => members[name] ?? binding[name] });
  for (const wrap of [(members) => members, (members) => Object.create(members), asProxy]) {
    const tenants = [spread(), spread()];
    let current;
    const namespace = wrap({
      idFromName: (name) => current.namespace.idFromName(name),
      get: (id) => tenants.find((tenant) => id.startsWith(tenant.namespace.idFromName(''))).namespace.get(id),
    });
    for (const tenant of [...tenants, ...tenants]) {
      current = tenant;
      await putItem(connect(namespace, 'shop'));
      await connect(namespace, 'shop').listTables({});
    }
    for (const { state } of tenants) assert.deepEqual(state.calls, [0, 0, OWNER, 0]);
  }
});

test('whatever the router does not understand goes to any shard', async (t) => {
  const { called } = await mapped();
  t.mock.method(Math, 'random', () => 0.5);
  const post = (body) => (connection) =>
    connection.fetch('http://database/', { method: 'POST', headers: { 'x-amz-target': 'DynamoDB_20120810.GetItem' }, body });
  const inputs = [
    {},
    { TableName: 'Missing', Key },
    { TableName: 5, Key },
    { TableName, Key: [] },
    { TableName, Key: { id: {} } },
  ];
  const requests = [
    (connection) => connection.executeStatement({ Statement: 'SELECT * FROM Orders' }),
    (connection) => connection.query(expression('= = id =')),
    (connection) => connection.batchGetItem({ RequestItems: {} }),
    (connection) => connection.transactWriteItems({ TransactItems: [7] }),
    ...inputs.map((input) => (connection) => connection.getItem(input)),
    ...['', '{', 'null', '['.repeat(1e5), ' '.repeat(2 ** 21), JSON.stringify({ TableName, Key: { id: { B: '*' } } })].map(
      post,
    ),
  ];
  for (const request of requests) assert.deepEqual(await called(request), [128], String(request));
});

test('two namespaces do not share the map of a name', async () => {
  const [first, second] = [await mapped(), await mapped()];
  for (const { called } of [first, second]) assert.deepEqual(await called(getItem), [OWNER]);
});

test('a newer catalog arrives with the next response', async () => {
  const { state, called } = await mapped();
  Object.assign(state, { catalog: 2, tables: [{ name: TableName, partition: ['other'], indexes: [] }] });
  const get = (connection) => connection.getItem({ TableName, Key: { id, other } });
  assert.deepEqual([await called(get), await called(get), state.routings], [[OWNER], [ownerOf(other)], 2]);
});

test('a write for a shard of a destroyed database goes to the root, which has the new map', async () => {
  const { state, called } = await mapped();
  state.database = '00000000000000bb';
  assert.deepEqual([await called(putItem), await called(putItem)], [[OWNER, 0], [OWNER]]);
});

test('an object that ignores the hint rejects a request for a shard, which then goes to the root', async () => {
  const { state, called } = await mapped();
  state.intercept = (_, frame) => {
    const request = protocol.parseRequest(frame);
    return 'status' in request ? protocol.failureFrame(request) : EMPTY;
  };
  assert.deepEqual([await called(putItem), await called(putItem)], [[OWNER, 0], [0]]);
});

test('a routing that the client does not understand is ignored', async () => {
  for (const json of ['', 'null', '{}', JSON.stringify({ database, catalog: 1, routes: [[5, 5]], tables: [] })]) {
    const { state, called } = spread();
    state.intercept = () => protocol.withRouting(EMPTY, json);
    assert.deepEqual([await called(getItem), await called(getItem)], [[0], [0]]);
  }
});

test('when a message between shards is lost, reads and transactions are retried, and other writes are not', async (t) => {
  t.mock.method(Math, 'random', () => 0);
  const { state, called } = await mapped();
  const failing = (...names) => {
    const statusOf = (name) => (name === 'InternalServerError' ? 500 : 400);
    const frames = names.map((name) => protocol.failureFrame({ name, status: statusOf(name), message: name }));
    state.intercept = () => frames.shift();
  };
  failing('InternalServerError');
  assert.deepEqual(await called(getItem), [OWNER, OWNER]);
  failing('InternalServerError', 'TransactionInProgressException');
  assert.deepEqual(await called(transact), [OWNER, OWNER, OWNER]);
  failing('InternalServerError', 'ThrottlingException');
  await assert.rejects(called(transact), /may or may not have executed/);
  failing('InternalServerError');
  await assert.rejects(called(putItem), { name: 'InternalServerError' });
});

const mapOf = (routes, catalog, known) =>
  new ShardMap({ database, catalog, routes, tables: [{ name: 'T', partition: [`key ${catalog}`], indexes: [] }] }, known);

test('maps merge in any order', () => {
  const [older, newer] = [[ROUTES[0], ROUTES[128]], [ROUTES[64]]];
  for (const map of [mapOf(older, 1, mapOf(newer, 2)), mapOf(newer, 2, mapOf(older, 1))]) {
    const hashes = ['3fffffffffffffff', '4000000000000000', '7fffffffffffffff', 'ffffffffffffffff'];
    assert.deepEqual([hashes.map((hash) => map.owner(hash).shard), map.partitionKey('T')], [[0, 64, 64, 128], ['key 2']]);
  }
});

test('the cache evicts the least recently used maps', () => {
  const [cache, small] = [new MapCache(6), mapOf([], 1)];
  for (const key of 'abc') cache.set(key, small);
  cache.get('a');
  cache.set('d', small);
  const kept = () => [...'abcde'].filter((key) => cache.get(key) !== undefined).join('');
  assert.equal(kept(), 'acd');
  cache.set('e', mapOf(ROUTES, 1));
  assert.equal(kept(), 'e');
});

test('shards() sums the tables of an object of the previous release', async () => {
  const tables = protocol.successFrame(Uint8Array.from(writeTree({ m: { TableNames: [] } })));
  const { state, called } = spread();
  const malformed = protocol.failureFrame({ name: 'SerializationException', status: 400, message: 'Malformed RPC request' });
  state.intercept = () => (state.calls.length === 2 ? tables : malformed);
  await called(async (connection) =>
    assert.deepEqual(await connection.shards(), [
      { name: 'shop', from: '0'.repeat(16), to: 'f'.repeat(16), bytes: 0, storedBytes: 0 },
    ]),
  );
});
