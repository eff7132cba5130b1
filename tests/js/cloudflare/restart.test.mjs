// Idempotent calls outlast an object that is unreachable for two seconds, as during a restart.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ArchivedShop } from './archive-support.mjs';
import { time } from './simulated-object.mjs';
import { range, Shop, TableName } from './spread-support.mjs';

const RESTART_MS = 2_000;
const Key = { id: 0 };
const increment = { TableName, Key, UpdateExpression: 'ADD n :n', ExpressionAttributeValues: { ':n': 1 } };

/** Makes a call with the shortest random waits, while `object` is unreachable for `operations`. */
function duringRestart(t, shop, object, call, operations = /./) {
  const end = time.now + RESTART_MS;
  shop.fault = (operation, callee) =>
    operations.test(operation) && callee === object && time.now < end ? 'lose request' : undefined;
  const { mock } = t.mock.method(Math, 'random', () => 0);
  return shop.wait(call()).finally(() => mock.restore());
}

test('reads, transactions and status() outlast a restart, and other writes fail', async (t) => {
  const shop = new Shop({ splitBytes: undefined });
  const { db, doc, root } = shop;
  const during = (call) => duringRestart(t, shop, root, call);
  await shop.put([0]);
  await assert.rejects(
    during(() => doc.update(increment)),
    { name: 'InternalServerError' },
  );
  await during(() => doc.transactWrite({ TransactItems: [{ Update: increment }] }));
  assert.equal((await during(() => doc.get({ TableName, Key }))).Item.n, 1);
  assert.deepEqual((await during(() => db.status())).problems, []);
});

test('calls that another shard relays outlast the restart of a child', async (t) => {
  t.mock.method(console, 'warn', () => {});
  const shop = new ArchivedShop();
  const ids = range(0, 30);
  await shop.put(ids);
  await shop.root.advance(60_000);
  const shards = await shop.wait(shop.db.shards());
  const child = shop.object(shards.at(-1).name);
  assert.notEqual(child, shop.root);
  const during = (call, operations) => duringRestart(t, shop, child, call, operations);
  const inRoot = (method) => () => shop.root.call(({ instance }) => instance.db[method]());
  assert.equal((await during(() => shop.doc.scan({ TableName }))).Count, ids.length);
  assert.equal((await during(() => shop.db.shards())).length, shards.length);
  assert.deepEqual((await during(inRoot('status'))).problems, []);
  await during(() => shop.db.flushArchive());
  // Without the client's retries.
  await during(inRoot('flushArchive'), /^#archive/);
  await during(() => shop.doc.transactWrite({ TransactItems: ids.map((id) => ({ Update: { ...increment, Key: { id } } })) }));
  assert.deepEqual(
    (await shop.items()).map(({ n }) => n),
    ids.map(() => 1),
  );
});

test('status() reports the error of an object that stays unreachable', async () => {
  const shop = new Shop({ splitBytes: undefined });
  shop.fault = () => 'lose request';
  assert.match((await shop.wait(shop.db.status())).problems[0].message, /Network connection lost/);
});
