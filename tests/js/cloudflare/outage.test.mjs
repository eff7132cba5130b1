// What the clients of a spread database see while one of its shards is down.

import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { itemOf, range, Shop, TableName } from './spread-support.mjs';

beforeEach((t) => {
  for (const level of ['error', 'warn']) t.mock.method(console, level, () => {});
});

const IDS = range(0, 40);
const keyOf = (id) => ({ id: { N: `${id}` } });

/** Takes the shard at a position down. Each call of `client()` returns one that has the map, and has not noticed the outage. */
async function outage(position, kind = 'lose request') {
  const shop = new Shop();
  await shop.put(IDS);
  await shop.settledShards();
  const { name } = (await shop.wait(shop.db.shards())).at(position);
  const down = shop.object(name);
  const lost = [];
  for (const id of IDS) {
    shop.fault = (operation, callee) => void (operation === 'GetItem' && callee === down && lost.push(id));
    await shop.wait(shop.doc.get({ TableName, Key: { id } }));
  }
  const client = async () => {
    const db = shop.connect(shop.build, { trustFetch: true });
    shop.fault = () => undefined;
    await shop.wait(db.listTables());
    shop.fault = (_, callee) => (callee === down ? kind : undefined);
    return db;
  };
  return { shop, client, name, down, lost, served: IDS.filter((id) => !lost.includes(id)) };
}

for (const [which, position] of Object.entries({ 'the root': 0, 'a child': -1 })) {
  test(`with ${which} down, a batch that starts with one of its keys returns that as unprocessed`, async () => {
    const { shop, client, lost, served } = await outage(position);
    const Keys = [lost[0], served[0]].map(keyOf);
    const input = { RequestItems: { Orders: { Keys, ProjectionExpression: 'id' } } };
    const post = {
      method: 'POST',
      headers: { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': 'DynamoDB_20120810.BatchGetItem' },
      body: JSON.stringify(input),
    };
    for (const get of [(db) => db.batchGetItem(input), async (db) => (await db.fetch('http://database/', post)).json()]) {
      const { Responses, UnprocessedKeys } = await shop.wait(get(await client()));
      assert.deepEqual([Responses.Orders, UnprocessedKeys.Orders.Keys], [[Keys[1]], [Keys[0]]]);
    }

    // The first write may have been executed, so only the application may repeat it.
    const db = await client();
    const Orders = Keys.map((Key) => ({ DeleteRequest: { Key } }));
    const write = () => shop.wait(db.batchWriteItem({ RequestItems: { Orders } }));
    await assert.rejects(write(), { name: 'InternalServerError' });
    assert.deepEqual((await write()).UnprocessedItems, { Orders: [Orders[0]] });
  });

  test(`with ${which} down, PartiQL on other keys succeeds`, async () => {
    const { shop, client, served } = await outage(position);
    for (const id of served) {
      const doc = (await client()).documentClient();
      await shop.wait(doc.executeStatement({ Statement: 'UPDATE Orders SET n = ? WHERE id = ?', Parameters: [1, id] }));
      const { Items } = await shop.wait(doc.executeStatement({ Statement: `SELECT n FROM Orders WHERE id IN [${id}]` }));
      assert.deepEqual(Items, [{ n: 1 }]);
    }
  });

  test(`with ${which} down, errors name it`, async () => {
    const { shop, client, name, lost } = await outage(position);
    const db = await client();
    const item = { TableName, Key: keyOf(lost[0]) };
    for (const request of [
      () => db.getItem(item),
      () => db.deleteItem(item),
      () => db.scan({ TableName }),
      () => db.shards(),
    ]) {
      await assert.rejects(shop.wait(request()), { $fault: 'server', message: new RegExp(name) });
    }
  });
}

test('shards wake and serve while the root hangs', async () => {
  const { shop, client, served } = await outage(0, 'hang');
  const doc = (await client()).documentClient();
  await shop.deploy();
  for (const id of served) assert.deepEqual((await shop.wait(doc.get({ TableName, Key: { id } }))).Item, itemOf(id));
});

test('the first wake of a new shard does not wait for the template of the root', async () => {
  const shop = new Shop();
  await shop.put(IDS);
  await shop.untilAsleep();
  const operations = new Set();
  shop.fault = (operation) => void operations.add(operation);
  assert.equal((await shop.items()).length, IDS.length);
  assert.deepEqual(operations, new Set(['Scan', '#peer']));
});

test('a transaction whose participant goes down after its vote has an unknown outcome, and its token settles it', async () => {
  const { shop, down, lost, served } = await outage(-1);
  let messages = 0;
  shop.fault = (_, callee) => (callee === down && ++messages > 1 ? 'lose request' : undefined);
  const add = { TableName, UpdateExpression: 'ADD n :n', ExpressionAttributeValues: { ':n': 10 } };
  const TransactItems = [served[0], lost[0]].map((id) => ({ Update: { ...add, Key: { id } } }));
  const { name, ClientRequestToken } = await shop.wait(shop.doc.transactWrite({ TransactItems })).catch((error) => error);
  assert.equal(name, 'InternalServerError');
  shop.fault = () => undefined;
  await shop.root.advance(60_000);
  await shop.wait(shop.doc.transactWrite({ TransactItems, ClientRequestToken }));
  assert.deepEqual(
    (await shop.items()).flatMap(({ n }) => n ?? []),
    [10, 10],
  );
});

test('a shard that was rolled back is named by errors, the log and verify(), and serves reads with salvage', async () => {
  const { shop, name, down, lost, served } = await outage(-1);
  await shop.untilAsleep();
  const bookmark = down.bookmark();
  await shop.put(lost, { version: 2 });
  await shop.untilAsleep();
  down.restore(bookmark);

  const message = new RegExp(`${name}.*rolled back`);
  const Keys = [{ id: lost[0] }, { id: served[0] }];
  const get = () => shop.wait(shop.doc.get({ TableName, Key: Keys[0] }));
  const { Responses } = await shop.wait(shop.doc.batchGet({ RequestItems: { Orders: { Keys } } }));
  assert.deepEqual(Responses.Orders, [itemOf(served[0])]);
  await assert.rejects(get(), { name: 'ServiceUnavailable', message });
  assert.match(console.warn.mock.calls.flatMap((call) => call.arguments).join(), message);
  assert.match(JSON.stringify(await shop.inside(shop.root, ({ instance }) => instance.db.verify())), message);

  await shop.deploy({ spread: { binding: 'SHOP', salvage: true } });
  assert.deepEqual((await get()).Item, itemOf(lost[0]));
});
