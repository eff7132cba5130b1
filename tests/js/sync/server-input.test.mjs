// The sync server with invalid options and untrusted messages. `SYNC_MUTATIONS` and `SYNC_SEED` set a longer fuzz run.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { syncTable } from 'snowglobe/sync/server';
import { splitmix32 } from '../../../target/js/base/random.js';
import { scaled } from '../../support/scale.mjs';
import {
  add,
  IF_EXISTS,
  key,
  message,
  partition,
  pushOf,
  put,
  range,
  setUp,
  template,
  text,
  verdicts,
} from './server-support.mjs';

const ann = { id: 'ann' };
const ARN = 'arn:aws:dynamodb:us-east-1:000000000000:table/Tasks';
const ACCESS = new Map([
  ['a', 'write'],
  ['\ufffd', 'write'],
  [1, 'write'],
  [2 ** 53, 'write'],
  ['public', 'read'],
  ['truthy', true],
]);
const authorize = ({ Key }) => ACCESS.get(Key.list);
const check = (list) => ({ ConditionCheck: { TableName: 'Tasks', Key: key(1, list), ...IF_EXISTS } });

test('invalid options are named', async (t) => {
  const { instance } = await setUp(t);
  const invalid = {
    db: {},
    template: [{ TableName: 'T' }],
    authorize: undefined,
    validate: true,
    epoch: 1,
    minVersion: -1,
    logLength: 0,
    validator: 1,
  };
  for (const [name, value] of Object.entries(invalid))
    assert.throws(() => instance({ [name]: value }), { name: 'TypeError', message: RegExp(name) });
});

test('no action or subscription reaches an unauthorized partition', async (t) => {
  const world = await setUp(t, { authorize });
  const number = (N) => ({ Put: { TableName: 'Numbers', Item: { list: { N }, id: { N } } } });
  const denied = [
    ...['b', 'truthy'].map((list) => put(1, key(1, list))),
    ...[ARN, 'Secrets', '__proto__'].map((TableName) => put(1, {}, { TableName })),
    ...['1.00000000000000000001', '0.99999999999999999999', '9007199254740993'].map(number),
  ];
  const badKeys = [{ S: '\ud800' }, { S: 'a', N: '1' }, { S: ['a'] }, { S: '' }].map((list) => put(1, { list }));
  const cases = {
    AccessDenied: [...denied, put(1, key(1, 'public')), [put(1), check('b')]],
    ConditionalCheckFailed: [[put(1), check('public')]],
    Validation: [
      ...badKeys,
      { ...put(1), Delete: { TableName: 'Tasks', Key: key(1, 'b') } },
      put(1, key(1, 'b'), { Key: key(1) }),
      add(1, { Key: key(1, 'b'), Item: key(1) }),
      add(1, { ReturnValuesOnConditionCheckFailure: 'ALL_OLD' }),
      add(1, {
        UpdateExpression: 'SET #l = :b',
        ExpressionAttributeNames: { '#l': 'list' },
        ExpressionAttributeValues: { ':b': { S: 'b' } },
      }),
    ],
  };
  for (const [name, writes] of Object.entries(cases)) {
    for (const write of writes) assert.deepEqual(verdicts(await world.push([write])), [`1 ${name}`], JSON.stringify(write));
  }
  for (const name of ['Tasks', 'Numbers', 'Secrets']) assert.deepEqual(await world.items(name), []);
  world.calls.length = 0;
  const pull = [...denied, ...badKeys].map(({ Put: { TableName, Item } }) => ({ TableName, Key: { list: Item.list } }));
  assert.deepEqual(
    (await world.send({ pull })).pull.pages,
    pull.map(() => ({ cursor: null })),
  );
  assert.deepEqual(world.calls, []);
});

test('SnowglobeSync is unreachable even if the template has it', async (t) => {
  const world = await setUp(t, { template: [...template, syncTable] });
  const [TableName, pk] = ['SnowglobeSync', { S: 'a' }];
  assert.deepEqual(verdicts(await world.push([{ Put: { TableName, Item: { pk, sk: { N: '0' } } } }])), ['1 AccessDenied']);
  assert.deepEqual((await world.send({ pull: [{ TableName, Key: { pk } }] })).pull.pages, [{ cursor: null }]);
});

test('receipts belong to one user, and rules cannot change a write', async (t) => {
  const world = await setUp(t, {
    authorize: ({ user, Key }) => Object.assign(user, { id: 'b' }) && Object.assign(Key, { list: 'b' }) && 'write',
    validate: ({ changes }) => Boolean(Object.assign(changes[0].newItem, { list: 'b', n: 0 })),
  });
  const users = ['ann', 'ann","w', '\ud800', '\ud801', `${'x'.repeat(3000)}\ud800`, `${'x'.repeat(3000)}\ud801`];
  for (const user of [...users, ...users]) await world.send({ ...pushOf([add(1)]), user });
  assert.deepEqual(await world.items(), [{ ...key(1), n: { N: '6' } }]);
});

test('invalid requests get a status and an error without a database call', async (t) => {
  const world = await setUp(t);
  const post = (body, init) =>
    new Request('http://localhost/', {
      method: 'POST',
      headers: { 'content-type': 'application/json; charset=utf-8' },
      body,
      duplex: 'half',
      ...init,
    });
  const pull = (more) => post(message({ pull: [], ...more }));
  const endless = () => new ReadableStream({ pull: (controller) => controller.enqueue(new Uint8Array(2 ** 20)) });
  const cases = [
    [200, undefined, [pull({ laterField: 1 })]],
    [400, 'Serialization', [post(), post('{'), post('[]'), post(Uint8Array.of(255)), pull({ id: 1 }), pull(pushOf([put(1)]))]],
    [
      400,
      'Serialization',
      [pull({ pull: [partition(), partition()] }), ...[0, 1.5, 1001].map((seq) => post(message(pushOf([put(1)], 'w', seq))))],
    ],
    [401, 'Unauthorized', [pull({ user: 'bob' })]],
    [401, 'Unauthorized', [pull(), post(endless())], null],
    [405, 'Serialization', [post(undefined, { method: 'GET' })]],
    [415, 'Serialization', [post('{}', { headers: { 'content-type': 'text/plain; application/json' } })]],
    [
      413,
      'LimitExceeded',
      [post(endless()).clone(), post('['.repeat(2 ** 21)), pull({ pull: range(101, (id) => partition(`${id}`)) })],
    ],
    [413, 'LimitExceeded', [post(message(pushOf(range(4, (id) => put(id, text(100_000, '€'))))))]],
    [426, 'UpgradeRequired', [pull({ protocol: 0 }), pull({ protocol: 2 })]],
    [426, 'UpgradeRequired', [pull()], ann, world.instance({ minVersion: 1 })],
  ];
  for (const [status, name, requests, user = ann, server = world.server] of cases) {
    for (const request of requests) {
      const response = await server.fetch(request, user);
      assert.deepEqual([response.status, (await response.json()).error?.name], [status, name && `${name}Exception`]);
    }
  }
  assert.match(await world.server.handle({}, ann), /must be a string/);
  assert.deepEqual(world.calls, []);
});

test("values can be nested up to DynamoDB's limit", async (t) => {
  const { server } = await setUp(t, { validate: () => true });
  for (const lists of [31, 32, 50_000]) {
    const value = `${'{"L":['.repeat(lists)}{"S":""}${']}'.repeat(lists)}`;
    const request = message(pushOf([put(1, { deep: 'VALUE' })], `w${lists}`)).replace('"VALUE"', value);
    assert.deepEqual(verdicts(JSON.parse(await server.handle(request, ann))), lists < 32 ? [] : ['1 Validation']);
  }
});

test('mutated messages cause no internal error, and stay within their partitions', async (t) => {
  const logged = t.mock.method(console, 'error', () => {});
  const seed = Number(process.env.SYNC_SEED ?? 1);
  const random = splitmix32(seed);
  const pick = (list) => list[random() % list.length];
  const world = await setUp(t, { authorize, logLength: 16 });
  const servers = [world.server, world.instance({ validate: () => true })];
  await world.server.transactWrite({ TransactItems: [{ Put: { TableName: 'Tasks', Item: { list: 'b', id: 'classified' } } }] });
  const names = [
    '__proto__',
    'constructor',
    'toString',
    'length',
    '',
    '\ud800',
    ...'S N B M L NS NULL Put Key Item list after skip seen'.split(' '),
  ];
  const strings = [
    ...names,
    'a',
    'b',
    'public',
    'Secrets',
    'Numbers',
    'Profiles',
    ARN,
    '1e999',
    `0e${'9'.repeat(30)}`,
    '-0',
    'AA=',
    'x'.repeat(2049),
  ];
  const values = [
    ...strings,
    null,
    true,
    false,
    -1,
    0,
    1,
    0.5,
    2 ** 53 - 1,
    [],
    {},
    [[]],
    { S: 'b' },
    { toString: 1 },
    key(1, 'b'),
    put(1).Put,
  ];
  const nodes = (value) => (typeof value === 'object' && value ? [value, ...Object.values(value).flatMap(nodes)] : []);
  function mutate(original) {
    const root = structuredClone(original);
    for (let count = random() % 3; count > 0; count--) {
      const node = pick(nodes(root));
      const name = pick(Array.isArray(node) || random() % 4 ? Object.keys(node) : names);
      const value = structuredClone(pick(pick([strings, values, nodes(root), [undefined]])));
      Object.defineProperty(node, name, { value, enumerable: true, configurable: true });
    }
    return root;
  }
  const attributes = { map: { M: { list: { L: [{ B: 'AA==' }, { NS: ['1'] }, { NULL: true }] } } } };
  const numeric = { TableName: 'Numbers', Key: { list: { N: '1' }, id: { N: '1' } } };
  const outcomes = new Set();
  let cursor = {};
  world.calls.length = 0;
  for (let run = 0; run < Number(process.env.SYNC_MUTATIONS ?? scaled(500, 1500)); run++) {
    const push = pushOf([pick([put(1, attributes), [add(2), check('public')], add(3)]), { Delete: numeric }], `w${run}`);
    const pull = [
      { ...partition(), cursor: JSON.stringify(mutate(cursor)) },
      partition('b'),
      { ...numeric, Key: { list: { N: '1' } } },
    ];
    let request = JSON.stringify(mutate(JSON.parse(message(pick([push, { pull }])))));
    if (run % 10 === 0) request = [...request].with(random() % request.length, pick('"\\{]0')).join('');
    const context = `SYNC_SEED=${seed}, run ${run}: ${request}`;
    const response = JSON.parse(await pick(servers).handle(request, ann));
    assert.equal(logged.mock.calls[0]?.arguments[1], undefined, context);
    assert.doesNotMatch(JSON.stringify(response), /classified/, context);
    for (const { input } of world.calls.splice(0)) {
      const query = { Query: { TableName: input.TableName, Key: { list: input.ExpressionAttributeValues?.[':key'] } } };
      for (const [kind, { TableName, Key, Item }] of (input.TransactItems ?? [query]).flatMap(Object.entries)) {
        if (TableName === 'SnowglobeSync') continue;
        const { S, N } = (kind === 'Put' ? Item : Key).list;
        const isAllowed = S === 'a' || Number(N) === 1 || (S === 'public' && !['Put', 'Update', 'Delete'].includes(kind));
        assert.ok(isAllowed && template.some((table) => table.TableName === TableName), context);
      }
    }
    cursor = JSON.parse(response.pull?.pages[0]?.cursor ?? null) ?? cursor;
    outcomes.add(response.error?.name ?? response.pull?.state ?? response.push.rejected[0]?.name ?? 'accepted');
  }
  for (const outcome of ['accepted', 'complete', 'SerializationException', 'ValidationException', 'AccessDeniedException'])
    assert.ok(outcomes.has(outcome), outcome);
});

test('a pull without writers, as an early release sends it, requires an upgrade', async (t) => {
  const world = await setUp(t);
  assert.equal((await world.send({ pull: [partition()], writers: undefined })).error.name, 'UpgradeRequiredException');
});
