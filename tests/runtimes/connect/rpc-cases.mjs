// Tests of connect() that run inside workerd: rpc.test.mjs starts them.

import { env } from 'cloudflare:workers';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as sdk from '@aws-sdk/client-dynamodb';
import * as snowglobe from 'snowglobe';
import { connect } from 'snowglobe/cloudflare';
import { openKv } from 'snowglobe/kv';
import { FRAMES_V1, trusted } from '../../js/cloudflare/frames-v1.mjs';
import { generator, randomItem } from '../../js/support/random.mjs';
import { incompressibleBytes } from '../../support/incompressible.mjs';
import { keyed } from './tables.mjs';

const TableName = 'Orders';

function open(namespace = env.SHOP, options = undefined) {
  const name = crypto.randomUUID();
  const connection = connect(namespace, name, options);
  const doc = connection.documentClient();
  const stub = () => namespace.get(namespace.idFromName(name));
  const read = async (id) => (await doc.get({ TableName, Key: { id } })).Item;
  const reset = async () => {
    await assert.rejects(async () => stub().reset(), /reset by the test/);
    // As between tests: see node-test.mjs.
    await scheduler.wait(1);
  };
  return { name, connection, doc, stub, read, reset };
}

const rejection = (promise) =>
  promise.then(
    () => assert.fail('the request succeeded'),
    (error) => error,
  );

const http = (operation, input, headers) => [
  'http://database/',
  {
    method: 'POST',
    headers: { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': `DynamoDB_20120810.${operation}`, ...headers },
    body: JSON.stringify(input),
  },
];

/** The name of the error in a response frame, or `ok`. */
const outcomeOf = (frame) => (frame[1] === 0 ? 'ok' : JSON.parse(new TextDecoder().decode(frame.subarray(2))).name);

test('errors keep their class and fields', async () => {
  const { doc } = open();
  // The names are those of DynamoDB JSON's binary types.
  await doc.put({ TableName, Item: { id: 'a', B: Uint8Array.of(0, 255), BS: new Set([Uint8Array.of(1)]), m: { B: 'AQ==' } } });
  const Item = {
    id: { S: 'a' },
    B: { B: Uint8Array.of(0, 255) },
    BS: { BS: [Uint8Array.of(1)] },
    m: { M: { B: { S: 'AQ==' } } },
  };
  const Put = {
    TableName,
    Item: { id: 'a' },
    ConditionExpression: 'attribute_not_exists(id)',
    ReturnValuesOnConditionCheckFailure: 'ALL_OLD',
  };
  const failed = await rejection(doc.put(Put));
  const cancelled = await rejection(doc.transactWrite({ TransactItems: [{ Put: { TableName, Item: { id: 'b' } } }, { Put }] }));
  for (const classes of [snowglobe, sdk]) {
    assert.ok(failed instanceof classes.ConditionalCheckFailedException);
    assert.ok(failed instanceof classes.DynamoDBServiceException);
    assert.ok(cancelled instanceof classes.TransactionCanceledException);
    assert.ok(!(cancelled instanceof classes.ConditionalCheckFailedException));
  }
  const Message = 'The conditional request failed';
  assert.deepEqual(
    [failed.name, failed.message, failed.$fault, failed.$metadata.httpStatusCode, failed.Item],
    ['ConditionalCheckFailedException', Message, 'client', 400, Item],
  );
  assert.deepEqual(cancelled.CancellationReasons, [{ Code: 'None' }, { Code: 'ConditionalCheckFailed', Message, Item }]);
});

test('values: exact numbers, sets and binary', async () => {
  const { connection, doc, read } = open();
  const exact = '1234567890123456789.0123456789';
  const Item = { id: 'a', big: 2n ** 70n, ns: new Set([1.5]), ss: new Set(['é']), bs: new Set([Uint8Array.of(7)]) };
  await doc.put({ TableName, Item });
  assert.deepEqual(await read('a'), Item);
  await doc.put({ TableName, Item: { id: 'b', n: snowglobe.NumberValue.from(exact), blob: new Blob(['hi']) } });
  const wrapped = async (wrapNumbers) =>
    (await connection.documentClient({ unmarshallOptions: { wrapNumbers } }).get({ TableName, Key: { id: 'b' } })).Item;
  assert.deepEqual(await wrapped(true), { id: 'b', n: snowglobe.NumberValue.from(exact), blob: Uint8Array.of(104, 105) });
  assert.equal((await wrapped((text) => `<${text}>`)).n, `<${exact}>`);
});

test('values: concurrent random items equal those that the object reads', async () => {
  const { doc, stub, read } = open();
  const random = generator(1);
  const items = Array.from({ length: 40 }, (_, n) => ({ id: `${n}`, value: randomItem(random, 2) }));
  const outcomes = await Promise.all(
    items.map((Item) =>
      doc.put({ TableName, Item }).then(
        () => Item.id,
        (error) => error,
      ),
    ),
  );
  const ids = outcomes.filter((outcome) => outcome.name !== 'ValidationException');
  assert.ok(ids.length > 10, `${ids.length} items are valid`);
  assert.deepEqual(await Promise.all(ids.map(read)), await Promise.all(ids.map(async (id) => (await stub().order(id)).Item)));
});

test('a signal aborts a request, and the connection stays usable', async () => {
  const { connection, doc, read } = open();
  const put = (id, abortSignal) => doc.put({ TableName, Item: { id } }, { abortSignal });
  await assert.rejects(put('never', AbortSignal.abort()), { name: 'AbortError' });
  const controller = new AbortController();
  const { signal } = controller;
  const [url, init] = http('ListTables', {});
  const client = new sdk.DynamoDB(connection.clientConfig());
  const requests = [
    put('sent', signal),
    connection.fetch(url, { ...init, signal }),
    client.listTables({}, { abortSignal: signal }),
  ];
  controller.abort();
  for (const error of await Promise.all(requests.map(rejection))) assert.equal(error.name, 'AbortError');
  assert.equal(await read('never'), undefined);
});

test('the binding is the credential of the AWS SDK, and never of fetch()', async () => {
  for (const namespace of [env.SHOP, env.GUARDED]) {
    const { connection, read } = open(namespace);
    const client = new sdk.DynamoDB(connection.clientConfig());
    await client.putItem({ TableName, Item: { id: { S: 'a' } } });
    assert.deepEqual(await read('a'), { id: 'a' });
    await assert.rejects(client.describeTable({ TableName: 'Missing' }), sdk.ResourceNotFoundException);
  }

  const { connection, read } = open(env.GUARDED);
  const input = { TableName, Item: { id: { S: 'a' } } };
  const [url, init] = http('PutItem', { ...input, isTrusted: true }, { isTrusted: 'true' });
  const requests = [
    [`${url}?isTrusted=true`, init],
    [url, { ...init, isTrusted: true }],
    [Object.assign(new Request(url, init), { isTrusted: true })],
  ];
  for (const request of requests) {
    // The trusted request before it leaves its bytes in the request area.
    await new sdk.DynamoDB(connection.clientConfig()).listTables({});
    assert.match((await (await connection.fetch(...request)).json()).__type, /#MissingAuthenticationTokenException$/);
  }
  const signing = (secretAccessKey) =>
    new sdk.DynamoDB({
      region: 'local-1',
      credentials: { accessKeyId: 'KEY', secretAccessKey },
      requestHandler: {
        async handle({ method, hostname, headers, body }) {
          const response = await connection.fetch(`https://${hostname}/`, { method, headers, body });
          return {
            response: { statusCode: response.status, headers: Object.fromEntries(response.headers), body: response.body },
          };
        },
      },
    });
  await assert.rejects(signing('wrong').putItem(input), { name: 'InvalidSignatureException' });
  assert.equal(await read('a'), undefined);
  await signing('secret').putItem(input);
  assert.deepEqual(await read('a'), { id: 'a' });
});

test('an object is not reachable over HTTP', async () => {
  await assert.rejects(
    open()
      .stub()
      .fetch(...http('ListTables', {})),
    /does not export a fetch/,
  );
});

test('a class that does not extend SnowglobeObject is named as the cause', async () => {
  await assert.rejects(open(env.OTHER).read('a'), { name: 'TypeError', message: /must extend SnowglobeObject/ });
});

test('a stub in place of the namespace is rejected immediately', () => {
  assert.throws(() => connect(open().stub(), 'a'), /expects a Durable Object namespace/);
});

test('stub options reach the runtime', async () => {
  const { TableNames } = await connect(env.SHOP, 'located', { locationHint: 'weur' }).listTables();
  assert.deepEqual(TableNames, [TableName]);
  await connect(env.SHOP, 'located', { retry: { maxRetries: 4 } }).listTables();
  await assert.rejects(connect(env.SHOP, 'located', 5).listTables(), TypeError);
});

test('shards() counts items and index entries', async () => {
  const { name, connection, doc } = open();
  const table = keyed('Indexed');
  const index = { IndexName: 'copy', KeySchema: table.KeySchema, Projection: { ProjectionType: 'ALL' } };
  await connection.createTable({ ...table, GlobalSecondaryIndexes: [index] });
  const [{ storedBytes, ...shard }, ...others] = await connection.shards();
  assert.deepEqual([shard, ...others], [{ name, from: '0000000000000000', to: 'ffffffffffffffff', bytes: 0 }]);
  assert.ok(Number.isInteger(storedBytes));
  await doc.put({ TableName, Item: { id: 'x'.repeat(98) } });
  await doc.put({ TableName: 'Indexed', Item: { id: 'x'.repeat(998) } });
  assert.equal((await connection.shards())[0].bytes, 2100);
});

const Update = { TableName, Key: { id: 'a' }, UpdateExpression: 'ADD n :n', ExpressionAttributeValues: { ':n': 1 } };
const increment = { Statement: `UPDATE Orders SET n = n + 1 WHERE id = 'a'` };

test('lost responses: reads are retried, and transactions are applied once', async () => {
  const { doc, stub, read } = open();
  const retried = async (request) => {
    await stub().loseResponses(2);
    const response = await request();
    assert.equal(await stub().executed(), 3);
    return response;
  };
  await retried(() => doc.transactWrite({ TransactItems: [{ Update }] }));
  await retried(() => doc.executeTransaction({ TransactStatements: [increment] }));
  assert.deepEqual(await retried(() => read('a')), { id: 'a', n: 2 });
  assert.equal((await retried(() => doc.executeStatement({ Statement: 'SELECT * FROM Orders' }))).Items.length, 1);
});

test('lost responses: other writes fail, and are not repeated', async () => {
  const { connection, doc, stub, read } = open(env.SHOP, { trustFetch: true });
  for (const write of [() => doc.update(Update), () => doc.executeStatement(increment)]) {
    await stub().loseResponses(1);
    const error = await rejection(write());
    assert.ok(error instanceof snowglobe.InternalServerError);
    assert.match(error.message, /may or may not have executed the request: .*the response was lost/);
  }
  await stub().loseResponses(1);
  const response = await connection.fetch(
    ...http('UpdateItem', { ...Update, Key: { id: { S: 'a' } }, ExpressionAttributeValues: { ':n': { N: '1' } } }),
  );
  assert.deepEqual(
    [response.status, await response.json()],
    [500, { __type: 'com.amazonaws.dynamodb.v20120810#InternalServerError', message: 'Internal server error' }],
  );
  assert.equal((await read('a')).n, 3);
});

const times = (length, call) => Promise.all(Array.from({ length }, (_, n) => call(n)));

test('the concurrent calls of each client share an RPC', async () => {
  const { connection, doc, stub } = open();
  const [client, kv] = [new sdk.DynamoDB(connection.clientConfig()), openKv(env.STORE)];
  for (const [object, call] of [
    [stub(), () => doc.update(Update)],
    [stub(), (n) => client.putItem({ TableName, Item: { id: { S: `${n}` } } })],
    [env.STORE.getByName('snowglobe'), (n) => kv.set(`${n}`, n)],
    [env.STORE.getByName('snowglobe'), async (n) => assert.equal(await kv.get(`${n}`), n)],
  ]) {
    await call(0);
    await object.loseResponses(0);
    await times(25, call);
    assert.equal(await object.executed(), 1);
  }
});

test('the calls of several connections keep their order, and share an RPC', async () => {
  const { name, stub, read } = open();
  const doc = () => connect(env.SHOP, name).documentClient();
  const Put = (n) => ({ TableName, Item: { id: 'a', n } });
  await stub().loseResponses(0);
  await Promise.all([doc().put(Put(0)), doc().put(Put(1)), doc().transactWrite({ TransactItems: [{ Put: Put(2) }] })]);
  assert.deepEqual([await stub().executed(), (await read('a')).n], [2, 2]);
});

test(`${env.GETS} concurrent gets of a 400 KB item succeed`, async () => {
  const { doc, read } = open();
  await doc.put({ TableName, Item: { id: 'a', data: new Uint8Array(400_000) } });
  await times(env.GETS, async () => assert.equal((await read('a')).data.length, 400_000));
});

test('responses that exceed an RPC message arrive', async () => {
  const { connection, doc } = open();
  // JSON has six bytes for each character.
  const text = '\x01'.repeat(200_000);
  await doc.put({ TableName, Item: { id: 'a', text } });
  const client = new sdk.DynamoDB({ ...connection.clientConfig(), maxAttempts: 1 });
  await times(32, async () => assert.ok((await client.getItem({ TableName, Key: { id: { S: 'a' } } })).Item.text.S === text));
});

test('invalid options() of a class are reported without doubt about the request', async () => {
  const { doc } = open(env.MISCONFIGURED);
  for (const write of [() => doc.update(Update), () => doc.transactWrite({ TransactItems: [{ Update }] })])
    await assert.rejects(write(), { name: 'InternalServerError', message: /^Invalid SnowglobeObject configuration: .*regoin/ });
});

test('the object understands version 1 of the frames', async () => {
  const { stub } = open();
  for (const { request, response } of FRAMES_V1) {
    const seen = await stub().snowglobe(request);
    if (request[1] === 0) {
      assert.equal(outcomeOf(seen), 'AccessDeniedException');
      // An HTTP response has a random request id.
      assert.match(new TextDecoder().decode(await stub().snowglobe(trusted(request))), /\{"TableNames":\["Orders"\]\}/);
    } else assert.deepEqual(seen, response);
  }
});

test('a malformed message gets a named error, and never traps the engine', async () => {
  const { doc, stub, read, reset } = open();
  await doc.put({ TableName, Item: { id: 'precious', n: 1 } });
  const object = stub();
  const tag = await object.engineTag();
  const send = async (frame) => outcomeOf(await object.snowglobe(frame));
  const notFrames = [undefined, null, 1, 'GetItem', {}, [1, 0, 0], new ArrayBuffer(9), new Uint16Array(9), new Uint8Array(0)];
  for (const message of notFrames) assert.equal(await send(message), 'SerializationException');
  for (const version of [0, 2, 255]) {
    assert.equal(await send(FRAMES_V1[0].request.with(0, version)), 'ProtocolVersionException');
  }
  const random = generator(29);
  for (const request of FRAMES_V1.flatMap(({ request }) => (request[1] === 0 ? [request, trusted(request)] : [request]))) {
    const prefixes = Array.from(request, (_, length) => request.slice(0, length));
    assert.deepEqual(new Set(await Promise.all(prefixes.map(send))), new Set(['SerializationException']));
    const mutations = Array.from({ length: env.MUTATIONS }, () => {
      const frame = request.slice();
      for (let left = random.below(3); left >= 0; left -= 1) {
        frame[1 + random.below(frame.length - 1)] = random.pick([random.below(256), random.below(16), 0x7f, 0x80, 0xff]);
      }
      return frame;
    });
    // The engine calls an invalid description of an HTTP request an internal error, because only this package writes those.
    const expected = request[1] === 0 ? /^(?:ok|\w+Exception|InternalServerError)$/ : /^(?:ok|\w+Exception)$/;
    for (const [at, outcome] of (await Promise.all(mutations.map(send))).entries()) {
      assert.match(outcome, expected, `${outcome} for ${mutations[at]}`);
    }
  }
  assert.equal(await object.engineTag(), tag);
  await reset();
  assert.deepEqual(await read('precious'), { id: 'precious', n: 1 });
});

test('an oversized request gets a named error', async () => {
  const { connection, doc, stub, read } = open(env.SHOP, { trustFetch: true });
  const tooLarge = { name: 'RequestEntityTooLargeException', statusCode: 413 };
  const Item = (bytes) => ({ id: 'a', data: new Uint8Array(bytes) });
  await assert.rejects(doc.put({ TableName, Item: Item(500_000) }), { name: 'ValidationException' });
  for (const bytes of [17 * 2 ** 20, 40 * 2 ** 20]) await assert.rejects(doc.put({ TableName, Item: Item(bytes) }), tooLarge);
  assert.equal(outcomeOf(await stub().snowglobe(new Uint8Array(17 * 2 ** 20).fill(1))), tooLarge.name);
  const [url, init] = http('PutItem', {});
  for (const bytes of [2 ** 24 + 1, 40 * 2 ** 20]) {
    assert.equal((await connection.fetch(url, { ...init, body: new Uint8Array(bytes) })).status, 413);
  }
  await doc.put({ TableName, Item: Item(3) });
  assert.deepEqual(await read('a'), Item(3));
});

/** Writes items of 390 KB until one is rejected. */
async function fill(doc) {
  for (let stored = 0; stored < 400; stored += 1) {
    const error = await doc.put({ TableName, Item: { id: `${stored}`, data: incompressibleBytes(390_000) } }).then(
      () => {},
      (error) => error,
    );
    if (error !== undefined) return { stored, error };
  }
  assert.fail('no write was rejected');
}

const count = async (doc) => {
  let total = 0;
  for await (const { Count } of snowglobe.paginateScan({ client: doc }, { TableName, Select: 'COUNT' })) total += Count;
  return total;
};

test('a full storage rejects writes, and loses nothing', async () => {
  const { doc, stub, reset } = open();
  await stub().limitPages(500);
  const { stored, error } = await fill(doc);
  assert.deepEqual([error.name, stored > 0], ['ServiceUnavailable', true]);
  assert.match(error.message, /full/);
  assert.equal(await count(doc), stored);
  await reset();
  await stub().limitPages(100_000);
  assert.equal(await count(doc), stored);
  await doc.put({ TableName, Item: { id: 'more' } });
  assert.equal(await count(doc), stored + 1);
});

test('a full memory rejects writes, and loses nothing', async () => {
  const { doc, stub, reset } = open(env.SMALL);
  const { stored, error } = await fill(doc);
  assert.deepEqual([error.name, error.statusCode, stored > 2], ['ServiceUnavailable', 503, true]);
  assert.match(error.message, /memory/);
  await reset();
  assert.equal(await count(doc), stored);
  for (let id = 2; id < stored; id += 1) await doc.delete({ TableName, Key: { id: `${id}` } });
  // Deleted items stay in memory until their runs are merged.
  await stub().compact();
  await doc.put({ TableName, Item: { id: 'more' } });
  assert.equal(await count(doc), 3);
});

test('a mistake has its caller and its hint in the stack, which is what a Worker logs', async () => {
  const { name, connection } = open(env.SHOP, { trustFetch: true });
  const events = [];
  const doc = connect(env.SHOP, name, { onRequest: ({ operation }) => events.push(operation) }).documentClient();
  async function application() {
    await doc.get({ TableName, Key: { id: 1 } });
  }
  const { hint, stack } = await rejection(application());
  assert.match(hint, /"Orders" has the partition key "id" \(string, S\)/);
  assert.match(stack, /schema\nHint: The table.*at async application/s);
  assert.deepEqual(events, ['GetItem']);
  const response = await connection.fetch(...http('Scan', { TableName: 'Missing' }));
  assert.deepEqual(Object.keys(await response.json()), ['__type', 'message']);
});
