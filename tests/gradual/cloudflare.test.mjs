// Durable Objects and clients of both releases in workerd: one object, and the shards of a spread database.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { kvTable } from 'snowglobe/kv';
import { appending } from '../runtimes/connect/tables.mjs';
import { ALL, attribute, key } from '../support/definitions.mjs';
import { ID_TABLE } from '../support/storage.mjs';
import { ORDERS, range } from './releases.mjs';
import { CLIENTS, eventually, retrying, startShop } from './shop.mjs';

const { TableName } = ID_TABLE;
const INDEX = { IndexName: 'ByGroup', KeySchema: [key('group')], Projection: ALL };
const { IndexName } = INDEX;
const AttributeDefinitions = [attribute('id', 'N'), attribute('group', 'N')];
const PLAIN = { ...ID_TABLE, StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' } };
const INDEXED = { ...PLAIN, AttributeDefinitions, GlobalSecondaryIndexes: [INDEX] };
const SPREAD = { binding: 'SHOP', splitBytes: 8_000 };
const IDS = range(40);

const CONFLICTS = ['TransactionCanceledException', 'TransactionInProgressException'];
const RESETS = ['InternalServerError', 'ServiceUnavailable'];

const opposite = (release) => (release === 'old' ? 'new' : 'old');
const itemOf = (id, version) => ({ id, version, group: (id + version) % 11, text: 'x'.repeat(300) });
const itemsOf = (version) => IDS.map((id) => itemOf(id, version));
const scan = async (shop, client, input) =>
  (await shop.doc(client, 'scan', { TableName, ...input })).Items.sort((a, b) => a.id - b.id);

/** Overwrites all items, through the clients in turn. */
async function write(shop, version, table = TableName) {
  for (const Item of itemsOf(version)) await shop.doc(CLIENTS[(Item.id + version) % 2], 'put', { TableName: table, Item });
}

async function assertItems(shop, version, table = TableName) {
  for (const client of CLIENTS) {
    assert.deepEqual(await scan(shop, client, { TableName: table, ConsistentRead: true }), itemsOf(version));
    await eventually(() => scan(shop, client, { TableName: table, IndexName }), itemsOf(version));
  }
}

/** The handlers get every version of each item, at least once and in order. */
async function assertStreamed(shop, lastVersion) {
  const versions = async () => {
    const { changes } = await shop.state();
    return IDS.map((id) => [...new Set(changes.filter(([changed]) => changed === id).map(([, version]) => version))]);
  };
  await eventually(
    versions,
    IDS.map(() => range(lastVersion + 1)),
  );
}

/** Runs `verify()` in each of these objects. */
async function assertHealthy(shop, objects = [0, 1]) {
  for (const object of objects) assert.deepEqual(await shop.call(object, 'verify'), []);
  assert.doesNotMatch((await shop.state()).logged.join('\n'), /rolled back|panicked/);
}

const untilActive = (shop, client, table = TableName) =>
  eventually(async () => {
    const { Table } = await shop.db(client, 'describeTable', { TableName: table });
    return (
      Table.TableStatus === 'ACTIVE' && (Table.GlobalSecondaryIndexes ?? []).every((index) => index.IndexStatus === 'ACTIVE')
    );
  });

const untilSplit = (shop) =>
  eventually(async () => {
    const shards = await shop.db('new', 'shards');
    return shards.length > 1 && shards.every(({ bytes }) => bytes < SPREAD.splitBytes);
  });

/** A database with version 0 of the items, on several shards. */
async function spreadShop(t, releases, template = INDEXED) {
  const shop = await startShop(t, { releases, template, spread: SPREAD });
  await write(shop, 0);
  if (template === INDEXED) await assertItems(shop, 0);
  await untilSplit(shop);
  return shop;
}

/** Six clients transfer between the same accounts, and call `between` after each transfer. Each must be applied once, and atomically. */
async function assertTransfers(shop, retried, between) {
  const accounts = range(8);
  const expected = accounts.map(() => 0);
  const add = (id, amount) => ({
    Update: { TableName, Key: { id }, UpdateExpression: 'ADD balance :n', ExpressionAttributeValues: { ':n': amount } },
  });
  const balances = async (client) => {
    const TransactItems = accounts.map((id) => ({ Get: { TableName, Key: { id } } }));
    const { Responses } = await retrying(retried, () => shop.doc(client, 'transactGet', { TransactItems }));
    return Responses.map(({ Item }) => Item.balance ?? 0);
  };
  const transfer = async (writer) => {
    const client = CLIENTS[writer % 2];
    for (const turn of range(7)) {
      const [from, to, amount] = [turn, (turn + writer + 1) % accounts.length, 10 * writer + turn + 1];
      const input = { ClientRequestToken: `${writer}-${turn}`, TransactItems: [add(from, -amount), add(to, amount)] };
      await retrying(retried, () => shop.doc(client, 'transactWrite', input));
      expected[from] -= amount;
      expected[to] += amount;
      assert.equal(
        (await balances(client)).reduce((sum, balance) => sum + balance),
        0,
      );
      await between?.(writer, turn);
    }
  };
  await Promise.all(range(6).map(transfer));
  for (const client of CLIENTS) assert.deepEqual(await balances(client), expected);
  await eventually(() => scan(shop, 'old', { IndexName }), await scan(shop, 'new', { ConsistentRead: true }));
}

for (const [first, second] of ORDERS) {
  describe(`one object that ${first} has created`, () => {
    test('keeps its items and stream position through deployments, one of which adds an index', async (t) => {
      const shop = await startShop(t, { releases: [first], template: PLAIN });
      await write(shop, 0);
      await shop.configure({ template: INDEXED });
      for (const [version, release] of [second, first, second].entries()) {
        await shop.deploy(0, release);
        await assertItems(shop, version);
        await shop.call(0, 'compact');
        await write(shop, version + 1);
      }
      await assertStreamed(shop, 3);
      await assertHealthy(shop, [0]);
      await shop.call(0, 'destroy');
      assert.ok(await shop.call(0, 'isEmpty'));
    });

    test('executes concurrent calls once and in order, behind a wrapper of the RPC method', async (t) => {
      const shop = await startShop(t, { releases: [first], template: ID_TABLE });
      for (const [id, dropsHint] of [false, true].entries()) {
        await shop.configure({ dropsHint });
        const { results, rpcs } = await shop.together('new', [
          ...range(130).map((n) => ['update', appending(TableName, id, n)]),
          ['transactWrite', { TransactItems: [{ Update: appending(TableName, id, 130) }] }],
          ['delete', { TableName, Key: { id }, ConditionExpression: 'attribute_not_exists(id)' }],
          ['get', { TableName, Key: { id } }],
        ]);
        assert.deepEqual([results.at(-2), results.at(-1).Item.seen], ['ConditionalCheckFailedException', range(131)]);
        assert.equal(rpcs, 4);
      }
    });

    test(`is spread by ${second}, and served by ${first} again`, async (t) => {
      const shop = await startShop(t, { releases: [first, second], template: INDEXED });
      await write(shop, 0);
      await shop.configure({ spread: SPREAD });
      await shop.deploy(0, second);
      await write(shop, 1);
      await assertItems(shop, 1);
      await untilSplit(shop);
      await shop.deployAll(first);
      await write(shop, 2);
      await assertItems(shop, 2);
      await assertStreamed(shop, 2);
      await assertHealthy(shop);
    });
  });

  describe(`a root of ${first} with shards of both releases`, () => {
    const releases = [first, second, second, first];

    test('keeps items, index and stream order while each shard changes its release, and changes back', async (t) => {
      const shop = await spreadShop(t, releases);
      let version = 0;
      for (const [object, release] of (await shop.state()).releases.slice(0, releases.length).entries()) {
        for (const deployed of [opposite(release), release]) {
          await shop.deploy(object, deployed);
          await write(shop, ++version);
          await assertItems(shop, version);
          // A checkpoint of the old release may drop state that only the new one knows.
          await shop.call(object, 'compact');
        }
      }
      await assertStreamed(shop, version);
      await assertHealthy(shop);
    });

    test('splits further while all shards run old, and is upgraded again', async (t) => {
      const shop = await spreadShop(t, releases);
      const { length } = await shop.db('old', 'shards');
      await shop.deployAll('old');
      await shop.db('old', 'createTable', { ...INDEXED, TableName: 'Other' });
      await write(shop, 1, 'Other');
      await eventually(async () => (await shop.db('old', 'shards')).length > length);
      await shop.call(0, 'compact');
      await shop.deployAll('new');
      await write(shop, 1);
      for (const table of [TableName, 'Other']) await assertItems(shop, 1, table);
      await assertHealthy(shop);
    });

    test('executes the concurrent calls of both clients once', async (t) => {
      const shop = await spreadShop(t, releases, PLAIN);
      for (const [n, client] of ['new', 'old', 'new', 'new'].entries()) {
        await shop.configure({ dropsHint: n === 3 });
        const calls = IDS.map((id) => ['update', { ...appending(TableName, id, n), ReturnValues: 'ALL_NEW' }]);
        for (const { Attributes } of (await shop.together(client, calls)).results)
          assert.deepEqual(Attributes.seen, range(n + 1));
      }
      await assertHealthy(shop);
    });

    test('commits contended transactions', async (t) => {
      const shop = await spreadShop(t, releases);
      await assertTransfers(shop, CONFLICTS);
      await assertHealthy(shop);
    });

    test('completes the transactions that deployments interrupt', async (t) => {
      const shop = await spreadShop(t, releases);
      await assertTransfers(shop, [...CONFLICTS, ...RESETS], async (writer, turn) => {
        const object = turn % releases.length;
        if (writer === 0) await shop.deploy(object, opposite((await shop.state()).releases[object]));
      });
      await assertHealthy(shop);
    });

    test('creates, indexes, deletes and recreates a table', async (t) => {
      const shop = await spreadShop(t, releases);
      const other = { TableName: 'Other' };
      for (const [version, client] of CLIENTS.entries()) {
        await shop.db(client, 'createTable', { ...ID_TABLE, ...other });
        await untilActive(shop, client, 'Other');
        assert.deepEqual(await scan(shop, opposite(client), other), []);
        await write(shop, version, 'Other');
        await shop.db(client, 'updateTable', {
          ...other,
          AttributeDefinitions,
          GlobalSecondaryIndexUpdates: [{ Create: INDEX }],
        });
        await untilActive(shop, client, 'Other');
        await assertItems(shop, version, 'Other');
        await shop.db(client, 'deleteTable', other);
        await eventually(async () => (await shop.db(client, 'listTables', {})).TableNames, [TableName]);
        await assert.rejects(scan(shop, opposite(client), other), { name: 'ResourceNotFoundException' });
      }
      await assertHealthy(shop);
    });

    test('backfills an index that the template adds, although the root changes its release meanwhile', async (t) => {
      const shop = await spreadShop(t, releases, PLAIN);
      await shop.configure({ template: INDEXED });
      await shop.deploy(0, first);
      await shop.deploy(0, second);
      await write(shop, 1);
      await eventually(async () => 'GlobalSecondaryIndexes' in (await shop.db(first, 'describeTable', { TableName })).Table);
      await untilActive(shop, first);
      await assertItems(shop, 1);
      await assertHealthy(shop);
    });

    test('destroy() erases every shard, and the database can be filled again', async (t) => {
      const shop = await spreadShop(t, releases);
      await shop.call(1, 'destroy');
      for (const object of (await shop.state()).releases.keys()) await eventually(() => shop.call(object, 'isEmpty'));
      for (const client of CLIENTS) assert.deepEqual(await scan(shop, client), []);
      await write(shop, 1);
      await assertItems(shop, 1);
      await assertHealthy(shop, [0]);
    });
  });
}

test("the key-value store's transactions apply once on an object of the previous release, also across a deployment", async (t) => {
  const shop = await startShop(t, { releases: ['old'], template: kvTable });
  const increments = () => Promise.all(range(6).map((n) => shop.transaction(CLIENTS[n % 2], ['a', 'g/b'])));
  const first = await increments();
  const [second] = await Promise.all([increments(), shop.deploy(0, 'new')]);
  const counts = [...first, ...second].map((pair) => pair.map(Number)).sort(([a], [b]) => a - b);
  assert.deepEqual(
    counts,
    range(12).map((n) => [n, n]),
  );
});

test('the object decides whether fetch() is open, and trustFetch opens both releases', async (t) => {
  const shop = await startShop(t, { template: PLAIN, releases: ['old'] });
  const open = { operation: 200, status: 200, ready: 200, sdk: 200 };
  for (const client of CLIENTS) assert.deepEqual(await shop.http(client, {}), open);
  assert.deepEqual(await shop.http('new', { trustFetch: true }), open);
  await shop.deploy(0, 'new');
  for (const client of CLIENTS) assert.deepEqual(await shop.http(client, {}), { ...open, operation: 403, status: 403 });
  assert.deepEqual(await shop.http('new', { trustFetch: true }), open);
});
