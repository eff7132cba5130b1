// The rules' document client, `transform`, and the guide's recipes for them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { defineTable } from 'snowglobe/schema';
import { filesOf, page } from '../../support/manual.mjs';
import { add, IF_EXISTS, key, pushOf, put, range, setUp, template, verdicts } from './server-support.mjs';

async function recipe(file) {
  // A data URL cannot resolve the name of a package.
  const code = filesOf(await page('preview/sync'))[file].replace('snowglobe/schema', import.meta.resolve('snowglobe/schema'));
  return import(`data:text/javascript,${encodeURIComponent(code)}`);
}

test('a rule that reads sees the earlier writes of its push', async (t) => {
  const query = { TableName: 'Tasks', KeyConditionExpression: '#l = :l', ExpressionAttributeNames: { '#l': 'list' } };
  const validate = async ({ doc }) => (await doc.query({ ...query, ExpressionAttributeValues: { ':l': 'a' } })).Count < 3;
  const world = await setUp(t, { validate });
  assert.equal(verdicts(await world.push(range(20, (id) => put(id)))).length, 17);
});

async function setUpCounter(t) {
  const world = await setUp(t, await recipe('rules.mjs'));
  await world.db.createTable(defineTable('Counters', { key: ['name'] }));
  return world;
}

test("a client of the guide's counter can neither choose a number nor write the counter", async (t) => {
  const world = await setUpCounter(t);
  const chosen = { number: { N: '7' } };
  const renumber = (id) => add(id, { UpdateExpression: 'SET #n = :one', ExpressionAttributeNames: { '#n': 'number' } });
  const counter = { Put: { TableName: 'Counters', Item: { name: { S: 'tasks' }, last: { N: '0' } } } };
  const writes = [put(1, chosen), [put(2, chosen), put(3, chosen)], put(1, chosen), renumber(4), add(2), renumber(3), counter];
  assert.deepEqual(verdicts(await world.push(writes)), ['6 Validation', '7 AccessDenied']);
  assert.deepEqual(
    (await world.items()).map(({ id, number, n }) => [id.S, number.N, n?.N]),
    [
      ['1', '1', undefined],
      ['2', '2', '1'],
      ['3', '3', undefined],
    ],
  );
});

test("the guide's counter has no duplicates under concurrent writers, and keeps conditions", async (t) => {
  const world = await setUpCounter(t);
  await Promise.all(range(4, (id) => world.send(pushOf([put(id)], `writer ${id}`), world.instance())));
  assert.deepEqual((await world.items()).flatMap(({ number }) => number?.N ?? []).sort(), ['1', '2', '3', '4']);
  const response = await world.push([put(9, {}, IF_EXISTS), put(8, { set: { SS: [] } })]);
  assert.deepEqual(verdicts(response), ['1 ConditionalCheckFailed', '2 Validation']);
});

test('values round-trip, conditions merge, and a bug is no verdict', async (t) => {
  t.mock.method(console, 'error', () => {});
  const condition = (one) => ({
    ConditionExpression: '(attribute_not_exists(n) OR n = :n)',
    ExpressionAttributeValues: { ':n': one },
  });
  const transform = ({ actions: [{ Put }] }) => [
    Put ? { Put: { ...Put, ...condition(1) } } : { Update: { TableName: 'Tasks' } },
  ];
  const world = await setUp(t, { transform, validate: () => true });
  const values = { n: { N: '1' }, x: { NS: ['0.10000000000000000001'] }, y: { N: '9'.repeat(38) } };
  const response = await world.push([put(1, values), put(1, values, condition({ N: '1' })), put(1, {}, condition({ N: '2' }))]);
  assert.deepEqual([verdicts(response), await world.items()], [['3 ConditionalCheckFailed'], [{ ...key(1), ...values }]]);
  assert.equal((await world.push([add(2)])).error.name, 'ServiceUnavailable');
});

test("the guide's migration translates an old write", async (t) => {
  const Movie = { ...template[0], TableName: 'Movie' };
  const world = await setUp(t, { template: [Movie], ...(await recipe('migration.mjs')) });
  await world.db.createTable(Movie);
  const update = { TableName: 'Movie', UpdateExpression: 'ADD rating :one', ConditionExpression: 'rating = :one' };
  await world.push([put(1, { rating: { N: '1' } }, { TableName: 'Movie' }), add(1, update)]);
  assert.deepEqual(await world.items('Movie'), [{ ...key(1), score: { N: '2' } }]);
  const unmigrated = { ...key(2), rating: { N: '1' } };
  await world.db.putItem({ TableName: 'Movie', Item: unmigrated });
  t.mock.method(console, 'error', () => {});
  await Promise.allSettled([world.push([add(2, { TableName: 'Movie', UpdateExpression: 'ADD rating :one' })])]);
  assert.deepEqual([(await world.items('Movie'))[1], console.error.mock.callCount()], [unmigrated, 1]);
});

test("the guide's erasure leaves no state, and replicas reload", async (t) => {
  const [world, { eraseLog, eraseReceipts }] = [await setUp(t), await recipe('erase.mjs')];
  const reader = world.reader();
  await world.push([put(1)]);
  await reader.sync();
  await eraseLog(world.db.documentClient(), 'Tasks', 'a');
  await eraseReceipts(world.db.documentClient(), 'ann');
  assert.deepEqual(await world.items('SnowglobeSync'), []);
  await reader.sync();
  assert.equal(reader.resets, 2);
});

for (const [name, connect] of Object.entries({
  'a local database': (db) => db,
  'the AWS SDK': (db) => new DynamoDB(db.clientConfig()),
})) {
  test(`transform reads and writes a table outside the template, on ${name}`, async (t) => {
    const counter = { TableName: 'Secrets', Key: { list: 'audit', id: 'count' } };
    const audit = { TableName: 'Secrets', KeyConditionExpression: '#l = :l', ExpressionAttributeNames: { '#l': 'list' } };
    async function transform({ actions, doc }) {
      const { Item: { n } = { n: 0 } } = await doc.get(counter);
      const { Items } = await doc.query({ ...audit, ExpressionAttributeValues: { ':l': 'audit' } });
      const Item = { ...counter.Key, n: n + 1, bytes: new Uint8Array([...(Items[0]?.bytes ?? []), n]) };
      return [...actions, { Put: { TableName: 'Secrets', Item } }];
    }
    const judged = new Set();
    const validate = ({ changes }) => changes.every(({ TableName }) => judged.add(TableName));
    const world = await setUp(t, { connect, transform, validate });
    const response = await world.push([put(1), put(2, {}, IF_EXISTS), put(3), put(4, {}, { TableName: 'Secrets' }), put(5)]);
    assert.deepEqual([verdicts(response), [...judged]], [['2 ConditionalCheckFailed', '4 AccessDenied'], ['Tasks']]);
    const { Items } = await world.db.documentClient().scan({ TableName: 'Secrets' });
    assert.deepEqual(Items, [{ ...counter.Key, n: 3, bytes: new Uint8Array([0, 1, 2]) }]);
    const reader = world.reader();
    await reader.sync();
    assert.deepEqual(reader.items, [key(1), key(3), key(5)]);
    assert.ok((await world.items('SnowglobeSync')).every(({ pk }) => !pk.S.includes('Secrets')));
  });
}
