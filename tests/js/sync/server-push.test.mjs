// The sync server's writes: exactly once, verdicts, and DynamoDB's limits.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { NumberValue } from 'snowglobe';
import { add, IF_EXISTS, key, pushOf, put, range, setUp, streamEvent, text, verdicts } from './server-support.mjs';

const failure = (name, more) => Object.assign(new Error('arn:aws:secret'), { name, ...more });
const cancelled = (input, index, Code) =>
  failure('TransactionCanceledException', {
    CancellationReasons: input.TransactItems.map(() => ({ Code: 'None' })).with(index, { Code }),
  });
const onWrites = (intercept) => (operation, input, run) => (operation === 'transactWriteItems' ? intercept(input, run) : run());
const counts = async (world) => (await world.items()).map(({ n }) => Number(n.N));
const increment = (more) => add(1, { Key: { list: 'a', id: '1' }, ExpressionAttributeValues: { ':one': 1 }, ...more });

test('concurrent repeats of a push, on several instances, apply it once and agree', async (t) => {
  const world = await setUp(t);
  const body = pushOf([add(1), add(1), add(2, IF_EXISTS), [add(2), add(3)], add(3), add(1)]);
  const servers = [world.server, world.server, world.instance(), world.instance()];
  for (const response of await Promise.all(servers.map((server) => world.send(body, server)))) {
    assert.deepEqual(verdicts(response), ['3 ConditionalCheckFailed', '4 DependencyRejected', '5 DependencyRejected']);
  }
  assert.deepEqual(await counts(world), [3]);
});

test('a clone learns of a dependant that its original never sent', async (t) => {
  const world = await setUp(t);
  await world.push([add(1, IF_EXISTS)], 'w');
  await world.push([add(2)], 'w', 3);
  const response = await world.push([add(1, IF_EXISTS), add(1), add(2), add(1)], 'w');
  assert.deepEqual(verdicts(response), ['1 ConditionalCheckFailed', '2 DependencyRejected', '4 DependencyRejected']);
});

test("an SDK's retry of a committed transaction has no effect", async (t) => {
  for (const validate of [undefined, ({ changes }) => changes[0].newItem.n < 3]) {
    const world = await setUp(t, { validate });
    world.intercept = onWrites((_, run) => run().then(run));
    assert.deepEqual(verdicts(await world.push([add(1, { ConditionExpression: 'attribute_not_exists(n)' }), add(1)])), []);
    await world.server.transactWrite({ TransactItems: [increment()] });
    assert.deepEqual(await counts(world), [3]);
  }
});

test('failures that are no verdict keep the write, and their text stays on the server', async (t) => {
  const logged = t.mock.method(console, 'error', () => {});
  const world = await setUp(t);
  const failures = [
    ...['AccessDeniedException', 'ResourceNotFoundException', 'StorageError', 'ThrottlingException'].map(
      (name) => () => failure(name),
    ),
    ...['ThrottlingError', 'ItemCollectionSizeLimitExceeded'].map((code) => (input) => cancelled(input, 0, code)),
    (input) => cancelled(input, -1, 'ValidationError'),
    (input) => JSON.stringify(input).includes('log#') && failure('ValidationException'),
  ];
  const check = (response) => {
    assert.deepEqual(Object.keys(response), ['id', 'error']);
    assert.doesNotMatch(JSON.stringify(response), /secret|Validation|AccessDenied/);
  };
  for (const make of failures) {
    world.intercept = onWrites((input, run) => (make(input) ? Promise.reject(make(input)) : run()));
    check(await world.push([add(1)], 'w'));
  }
  world.intercept = undefined;
  for (const rule of ['authorize', 'validate']) {
    check(await world.send(pushOf([add(1)]), world.instance({ [rule]: () => Promise.reject(failure('ValidationException')) })));
  }
  assert.match(logged.mock.calls[0].arguments[1].message, /secret/);
  assert.deepEqual(verdicts(await world.push([add(1)], 'w')), []);
  assert.deepEqual(await counts(world), [1]);
});

test('conflicts of reads and writes are retried', async (t) => {
  const world = await setUp(t);
  const seen = {};
  world.intercept = (operation, input, run) => {
    seen[operation] = !seen[operation];
    return seen[operation] ? Promise.reject(cancelled(input, 0, 'TransactionConflict')) : run();
  };
  assert.deepEqual(verdicts(await world.push([add(1), add(1)])), []);
  assert.deepEqual(await counts(world), [2]);
});

test('an invalid write gets a verdict, and its neighbours are accepted', async (t) => {
  const invalid = [
    put('x', { id: { N: '1' } }),
    put('x'.repeat(1025)),
    put('x', text(410_000)),
    put('x', { set: { SS: [] } }),
    add('x', { UpdateExpression: 'SET' }),
    add('x', { UpdateExpression: 'SET n = absent + :one' }),
    [add('x'), put('x')],
    range(98, (id) => put(`x${id}`)),
    [],
  ];
  for (const validate of [undefined, () => true]) {
    const world = await setUp(t, { validate });
    for (const write of invalid) assert.deepEqual(verdicts(await world.push([add(1), write, add(2)])), ['2 Validation']);
    assert.deepEqual(await counts(world), [invalid.length, invalid.length]);
    assert.deepEqual(verdicts(await world.push([range(97, (id) => put(id))])), []);
  }
});

test('a write can have 4 MB, and a batch can change more than that', async (t) => {
  const world = await setUp(t, { validate: ({ changes: [{ newItem }] }) => newItem.text.length === 400_000 });
  const large = (count, first) => [range(count, (id) => put(first + id, text(400_000)))];
  assert.deepEqual(verdicts(await world.push(large(11, 0))), ['1 Validation']);
  for (const writes of [large(10, 0), large(2, 10), range(12, (id) => add(id))])
    assert.deepEqual(verdicts(await world.push(writes)), []);
});

test('a receipt holds 1,000 rejections with long messages', async (t) => {
  const world = await setUp(t, {
    validate: ({ changes }) => ['\0', '😀', '"', 'x\ud800'][changes[0].newItem.id % 4].repeat(500),
  });
  const writes = range(1000, (id) => put(id));
  const response = await world.push(writes, 'w');
  assert.equal(response.push.rejected.filter(({ message }) => message.length > 50 && message.isWellFormed()).length, 1000);
  assert.ok(world.count('transactWriteItems') < 10);
  assert.deepEqual(await world.push(writes, 'w'), response);
});

test('1,100 small writes take 13 transactions', async (t) => {
  const world = await setUp(t);
  for (const count of [1000, 100]) await world.push(range(count, (id) => put(`${count} ${id}`)));
  assert.equal((await world.items()).length, 1100);
  assert.ok(world.count('transactWriteItems') <= 13);
});

test('earlier writes are committed before a rule decides against a later one', async (t) => {
  const size = async () => (await world.items()).length;
  const world = await setUp(t, {
    authorize: async ({ Key }) => (Key.list === 'a' || (await size()) > 0) && 'write',
    validate: async ({ changes: [{ newItem }] }) => newItem.id !== 'child' || (await size()) === 2 || assert.fail('no parent'),
  });
  assert.deepEqual(verdicts(await world.push([put(1), put(2, key(2, 'b')), put('child')])), []);
});

test('validate runs again if another commit changes its item', async (t) => {
  for (const isLate of [false, true]) {
    const seen = [];
    const compete = () => {
      world.intercept = undefined;
      return world.instance().transactWrite({ TransactItems: [increment()] });
    };
    const world = await setUp(t, {
      async validate({ changes: [{ oldItem, newItem }] }) {
        if (seen.push(`${oldItem?.n} ${newItem.n}`) === 1 && !isLate) await compete();
        return newItem.n === 1 || 'Sold out';
      },
    });
    if (isLate) world.intercept = onWrites((_, run) => compete().then(run));
    assert.equal((await world.push([add(1)])).push.rejected[0].message, 'Sold out');
    assert.deepEqual(seen, ['undefined 1', '1 2']);
  }
});

test('only true accepts, and a failed condition precedes validate', async (t) => {
  const results = [1, {}, '', undefined, true];
  const world = await setUp(t, { validate: ({ changes }) => results[changes[0].newItem.id] });
  const response = await world.push([...range(5, (id) => put(id)), add(9, IF_EXISTS)]);
  assert.deepEqual(verdicts(response), [...range(4, (index) => `${index + 1} Validation`), '6 ConditionalCheckFailed']);
});

for (const [name, connect] of Object.entries({
  Snowglobe: undefined,
  'the AWS SDK': (db) => new DynamoDB(db.clientConfig()),
})) {
  test(`values of every type pass through ${name}`, async (t) => {
    let seen;
    const validate = ({ changes }) => {
      seen = changes[0].newItem;
      return true;
    };
    const world = await setUp(t, { connect, validate });
    const [TableName, bytes] = ['Binaries', Uint8Array.of(255, 0)];
    const sets = [new Set(['a']), new Set([1.5]), new Set([bytes])];
    const Item = {
      list: bytes,
      id: bytes,
      B: { B: [bytes, new Uint8Array(), null, false, '', -(10n ** 30n)] },
      sets,
      constructor: 1,
    };
    const reader = world.reader([{ TableName, Key: { list: { B: '/wA=' } } }]);
    await reader.sync();
    await world.server.transactWrite({ TransactItems: [{ Put: { TableName, Item } }] });
    await reader.sync();
    const [item] = reader.items;
    for (const B of ['/wA=', bytes]) {
      assert.deepEqual(verdicts(await world.push([{ Put: { TableName, Item: item } }])), []);
      assert.deepEqual([seen], [Item]);
      await reader.sync();
      assert.deepEqual(reader.items, [item]);
      await world.db.documentClient().delete({ TableName, Key: { list: bytes, id: bytes } });
      await world.server.onStream(streamEvent([{ list: { B }, id: { B } }], TableName));
      await reader.sync();
      assert.deepEqual(reader.items, []);
    }
  });

  test(`an attribute named __proto__ blocks neither pushes nor pulls through ${name}`, async (t) => {
    const world = await setUp(t, { connect, validate: ({ changes }) => !changes[0].newItem.isAdmin });
    const attributes = JSON.parse('{"__proto__":{"M":{"isAdmin":{"BOOL":true}}}}');
    await world.db.putItem(put(1, attributes).Put);
    assert.deepEqual(verdicts(await world.push([put(2, attributes), add(1)])), []);
    const set = (UpdateExpression) => add(1, { UpdateExpression, ExpressionAttributeNames: { '#p': '__proto__' } });
    assert.deepEqual(verdicts(await world.push([set('SET a = :one, #p = :one'), set('SET a = if_not_exists(#p, :one)')])), [
      '2 Validation',
    ]);
    const reader = world.reader();
    await reader.sync();
    assert.equal(reader.items.length, 2);
    if (!connect) assert.deepEqual(reader.items[1], { ...key(2), ...attributes });
  });
}

test('transactWrite bypasses the rules, and onChange reports its synchronized partitions', async (t) => {
  t.mock.method(console, 'error', () => {});
  const { server, items } = await setUp(t, { authorize: () => false, validate: () => false });
  const write = (...TransactItems) => server.transactWrite({ TransactItems });
  const secret = (value) => ({ Put: { TableName: 'Secrets', Item: { list: 'a', id: '1', value } } });
  const changes = [];
  server.onChange(() => assert.fail('a broken handler'));
  const stop = server.onChange((partitions) => changes.push(partitions));
  await assert.rejects(write(increment(IF_EXISTS)), ({ CancellationReasons }) => CancellationReasons.length === 1);
  await assert.rejects(write(increment({ Key: { list: 1 } })), { name: 'ValidationException' });
  for (const value of [new Date(), Number.NaN, 2 ** 60, new Set(), new Set([1, 'a'])])
    await assert.rejects(write(secret(value)), TypeError);
  await write(increment(), secret(NumberValue.from('0.10000000000000000001')));
  stop();
  await write(increment());
  assert.deepEqual(changes, [[{ TableName: 'Tasks', Key: { list: 'a' } }]]);
  assert.equal((await items('Secrets'))[0].value.N, '0.10000000000000000001');
});
