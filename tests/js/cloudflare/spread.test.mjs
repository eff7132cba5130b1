// The object's side of `static spread`, on simulated objects and simulated time.

import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { FIXTURE_IDS, loadFixture } from '../../released/spread.mjs';
import { load } from '../support/compiled.mjs';
import { time } from './simulated-object.mjs';
import { INDEXED, itemOf, PLAIN, range, Shop, SPLIT_BYTES, TableName } from './spread-support.mjs';

const { DurableObjectStorage, Snowglobe } = await load('entries/node.js');
const { registry } = await load('hosts/durable-object/registry.js');

let messages;
beforeEach((t) => {
  messages = [];
  for (const level of ['error', 'warn']) t.mock.method(console, level, (...parts) => messages.push(parts.join(' ')));
});

const IDS = range(0, 40);
const ITEMS = IDS.map((id) => itemOf(id));

async function splitShop(members) {
  const shop = new Shop(members);
  await shop.put(IDS);
  assert.ok((await shop.settledShards()).length >= 3);
  return shop;
}

const changesOf = ({ Records }) =>
  Records.map(({ dynamodb }) => ({ id: Number(dynamodb.Keys.id.N), version: Number(dynamodb.NewImage.version.N) }));

/** A batch may be redelivered, but by the shard that has recorded it, and never after another shard has begun on the item. */
function checkOrder(deliveries, versions) {
  for (const [id, last] of versions) {
    const own = deliveries.filter((delivery) => delivery.id === id);
    const seen = [...new Set(own.map(({ version }) => version))];
    assert.deepEqual(seen, range(1, last + 1), `the versions of item ${id}`);
    const objects = own.map(({ object }) => object).filter((object, at, all) => object !== all[at - 1]);
    assert.equal(new Set(objects).size, objects.length, `item ${id} was delivered by ${objects}`);
  }
}

const recorder = (deliveries) => (event, instance) =>
  void deliveries.push(...changesOf(event).map((change) => ({ ...change, object: `${instance.object.id}` })));

// It comes first, because the other tests advance the time beyond the retention of its stream records.
test('the stored values of the first release with spread open, and their work resumes', async () => {
  const deliveries = [];
  const shop = new Shop({ template: INDEXED, onStream: recorder(deliveries) });
  await loadFixture(shop, 'spread-v10');
  assert.ok((await shop.settledShards()).length >= 3);
  const expected = FIXTURE_IDS.map((id) => itemOf(id, { version: 1 }));
  assert.deepEqual(await shop.items(), expected);
  assert.deepEqual(await shop.items({ IndexName: 'ByGroup' }), expected);
  await shop.put(FIXTURE_IDS, { version: 2 });
  await shop.untilAsleep();
  assert.equal(deliveries.filter(({ version }) => version === 2).length, FIXTURE_IDS.length);
  assert.deepEqual(messages, []);
});

test('mistakes in the options fail with their cause', async () => {
  const stranger = { idFromString: () => assert.fail('Durable Object ID is not valid for this namespace') };
  const cases = [
    [{ spread: true }, /static spread is true; it must be an object/],
    [{ spread: {} }, /spread.binding is undefined/],
    [{ spread: { binding: 'SHOP', split: 1 } }, /Unknown spread option 'split'/],
    ...[0, -1, 1.5, '1', 2 ** 33 + 1, null].map((splitBytes) => [{ spread: { binding: 'SHOP', splitBytes } }, /splitBytes is/]),
    [{ spread: { binding: 'SHOPS' } }, /'SHOPS', but env has no such binding/],
    [{ env: { SHOP: 'text' } }, /not a Durable Object namespace/],
    [{ env: { SHOP: stranger } }, /the namespace of another class/],
    [{ options: { history: 1 } }, /does not support the option history/],
    [{ options: { clock: 'virtual' } }, /does not support the option clock/],
    [{ options: { cluster: { throttling: true } } }, /does not support the option cluster.throttling/],
    [{ options: { cluster: { network: {} } } }, /does not support the option cluster.network/],
  ];
  for (const [members, message] of cases) {
    const shop = new Shop(members);
    await assert.rejects(shop.inside(shop.root, assert.fail), { name: 'TypeError', message });
    assert.deepEqual(shop.stored, []);
  }
});

test('the shards are in the jurisdiction of the root', async () => {
  const shop = new Shop();
  shop.root.id.jurisdiction = 'eu';
  const idIn = (jurisdiction, name) => ({ jurisdiction, toString: () => name });
  shop.idFromString = (text) => idIn(text.startsWith('eu/') ? 'eu' : undefined, text);
  shop.jurisdiction = (name) => ({ ...shop, get: (id) => shop.get(id), idFromName: (text) => idIn(name, `${name}/${text}`) });
  await shop.inside(shop.root, async ({ instance }) => {
    for (const Item of ITEMS) await instance.doc.put({ TableName, Item });
  });
  assert.ok((await shop.settledShards()).length >= 3);
  for (const { id } of shop.objects.slice(1)) assert.match(`${id}`, /^eu\/snowglobe-shard:/);
});

test('an encrypted database does not split into objects for which options() returns no key', async () => {
  const shop = new Shop({ options: { encryptionKey: new Uint8Array(32) } });
  await shop.put([0]);
  // Only new instances read it.
  shop.members.options = {};
  await shop.put(IDS);
  await shop.root.advance(5_000);
  assert.deepEqual(shop.stored, [shop.root]);
  assert.match(
    messages.join(),
    /options\(\) must be the same in all shards.* has .*encryptionKey unset.* instead of .*encryptionKey set/,
  );
  assert.deepEqual(await shop.items(), ITEMS);
});

test('a key list rotates the key of every shard, while they split', async () => {
  const [previous, current] = [1, 2].map((byte) => new Uint8Array(32).fill(byte));
  const shop = new Shop({ options: { encryptionKey: previous } });
  await shop.put(IDS);
  const before = await shop.settledShards();
  await shop.put([0]);
  // The shard of that item keeps its options until it hibernates.
  shop.members.options = { encryptionKey: [current, previous] };
  await shop.put(range(40, 100));
  assert.ok((await shop.settledShards()).length > before.length);
  await shop.untilAsleep();
  shop.members.options = { encryptionKey: current };
  assert.equal((await shop.items()).length, 100);
  assert.deepEqual(messages, []);
});

test('methods of this.db that would see one shard fail before the first split', async () => {
  const shop = new Shop();
  const calls = {
    snapshot: (db) => db.snapshot(),
    snapshotStream: (db) => db.snapshotStream(),
    fork: (db) => db.fork(),
    at: (db) => db.at(time.now),
    changeKey: (db) => db.changeKey(new Uint8Array(32)),
    autoscale: (db) => db.autoscale({ TableName }),
    'streams.subscribe': (db) => db.streams.subscribe(TableName, () => {}),
    'streams.kinesis': (db) => db.streams.kinesis('arn', () => {}),
    'cluster.describe': (db) => db.cluster.describe(),
    'faults.next': (db) => db.faults.next({ throttled: true }),
    'metrics.prometheus': (db) => db.metrics.prometheus(),
  };
  for (const [name, call] of Object.entries(calls)) {
    const called = shop.inside(shop.root, ({ instance }) => call(instance.db));
    await assert.rejects(called, ({ message }) => message.startsWith(`db.${name}() is not supported with static spread. `));
  }
});

test('this.db reaches all shards from any of them, also after it was closed', async () => {
  const shop = await splitShop({ template: INDEXED });
  const child = shop.objects.at(-1);
  await shop.inside(child, ({ instance }) => instance.db.close());
  assert.equal((await shop.inside(child, ({ instance }) => instance.doc.scan({ TableName }))).Count, IDS.length);
  await shop.inside(child, ({ instance }) => instance.db.compact());
  assert.deepEqual(await shop.inside(child, ({ instance }) => instance.db.verify()), []);
  const { segments, storedBytes, cachedBytes } = await shop.inside(child, ({ instance }) => instance.db.storageStats());
  assert.ok(segments >= shop.stored.length && storedBytes > 0);
  const { storageStats } = await import('../../../target/js/database/engine/maintenance.js');
  const ownStats = ({ instance }) => instance.database.backend.control('database.storageStats', [], storageStats);
  const own = await Promise.all(shop.stored.map((object) => shop.inside(object, ownStats)));
  assert.equal(cachedBytes, Math.max(...own.map((stats) => stats.cachedBytes)));
  assert.deepEqual(messages, []);
});

test('a forwarded write whose outcome is unknown is not executed again', async () => {
  const shop = await splitShop();
  const add = { TableName, UpdateExpression: 'ADD visits :one', ExpressionAttributeValues: { ':one': 1 } };
  const outcomes = [];
  for (const id of range(0, 15)) {
    const interruption = ['lose response', 'hang', 'close'][id % 3];
    const update = ({ instance }) => {
      shop.fault = (operation) => {
        if (operation !== '#peer') return undefined;
        shop.fault = () => undefined;
        if (interruption !== 'close') return interruption;
        instance.database.backend.session.supersede('evicted');
        void instance.db.close().catch(() => {});
      };
      return instance.doc.update({ ...add, Key: { id } });
    };
    outcomes.push(
      await shop.inside(shop.root, update).then(
        () => 'done',
        ({ name }) => name,
      ),
    );
  }
  shop.fault = () => undefined;
  assert.deepEqual(new Set(outcomes), new Set(['done', 'InternalServerError']));
  const expected = IDS.map((id) => (id >= 15 || (outcomes[id] !== 'done' && id % 3 === 1) ? undefined : 1));
  assert.deepEqual(
    (await shop.items()).map(({ visits }) => visits),
    expected,
  );
});

test('an indexed vector counts as a vector in the size of a table, also after a restart', async () => {
  const index = { IndexName: 'Similar', VectorAttribute: { AttributeName: 'v' }, Dimensions: 100, DistanceFunction: 'COSINE' };
  const template = { ...PLAIN, VectorIndexes: [{ ...index, Projection: { ProjectionType: 'KEYS_ONLY' } }] };
  const sizes = [];
  for (const splitBytes of [1e9, 10_000]) {
    const shop = new Shop({ template, splitBytes });
    await shop.put(IDS, { v: Array(100).fill(1) });
    const shards = await shop.settledShards();
    assert.equal(shards.length > 1, splitBytes === 10_000);
    await shop.deploy();
    sizes.push((await shop.wait(shop.db.describeTable({ TableName }))).Table.TableSizeBytes);
  }
  assert.equal(sizes[1], sizes[0]);
});

test('a large batch is written in slices, and a transaction on too much stored data is rejected', async () => {
  const shop = await splitShop({ template: INDEXED });
  await shop.deploy({ splitBytes: 1e9 });
  const ids = range(0, 24);
  const sentBytes = [];
  const { get } = shop;
  shop.get = (id) => ({
    snowglobe: (frame, hint) => {
      sentBytes.push(frame.length);
      return get.call(shop, id).snowglobe(frame, hint);
    },
  });
  const puts = ids.map((id) => ({ PutRequest: { Item: itemOf(id, { text: 'x'.repeat(390_000) }) } }));
  const { UnprocessedItems } = await shop.wait(shop.doc.batchWrite({ RequestItems: { [TableName]: puts } }));
  assert.deepEqual(UnprocessedItems, {});
  // The request itself, and perhaps its forwarded copy, are the only large ones.
  const parts = sentBytes.filter((bytes) => bytes < 9e6);
  assert.ok(parts.length > 8 && Math.max(...parts) < 1.5e6, `messages of ${sentBytes} bytes`);

  const remove = (some) =>
    shop.wait(shop.doc.transactWrite({ TransactItems: some.map((id) => ({ Delete: { TableName, Key: { id } } })) }));
  await assert.rejects(remove(ids), { name: 'ValidationException', message: /cannot exceed 8 MB/ });
  await remove(ids.slice(0, 12));
  await remove(ids.slice(12));
  await shop.settledShards();
  assert.deepEqual(await shop.items({ IndexName: 'ByGroup' }), ITEMS.slice(24));
});

test('a split resumes by the alarm after its engine was evicted from memory', async () => {
  const shop = new Shop();
  shop.fault = (operation) => (operation === '#begin' ? 'lose request' : undefined);
  await shop.put(IDS);
  const { database } = shop.root.instance.host.instance;
  for (let waits = 0; database.backend.session !== undefined; waits += 1) {
    assert.ok(waits < 600, 'the engine stays pinned although it only waits');
    await shop.root.advance(500);
    registry.revokeIdle(() => true);
  }
  shop.fault = () => undefined;
  assert.ok((await shop.settledShards()).length >= 3);
  assert.deepEqual(await shop.items(), ITEMS);
});

test("a child's handler waits for its parent and grandparent, across resets", async () => {
  const deliveries = [];
  let isRootFailing = true;
  const onStream = (event, instance) => {
    if (isRootFailing && instance.object === shop.root) throw new Error('not now');
    recorder(deliveries)(event, instance);
  };
  const shop = new Shop({ onStream });
  const ids = range(0, 70);
  for (const version of [1, 2]) {
    await shop.put(ids, { version });
    await shop.root.advance(20_000);
    await shop.deploy();
  }
  await shop.root.advance(120_000);
  assert.ok(shop.stored.length >= 4);
  assert.deepEqual(deliveries, []);
  isRootFailing = false;
  await shop.settledShards();
  checkOrder(
    deliveries,
    ids.map((id) => [id, 2]),
  );

  // The flags are stored: no child needs its parent any more.
  const operations = new Set();
  shop.fault = (operation) => void operations.add(operation);
  await shop.put(ids, { version: 3 });
  await shop.untilAsleep();
  checkOrder(
    deliveries,
    ids.map((id) => [id, 3]),
  );
  assert.ok(!operations.has('#handled'));
});

test('a new template takes effect when only a child wakes', async () => {
  const shop = await splitShop();
  await shop.deploy({ template: { Tables: [INDEXED, { ...PLAIN, TableName: 'Audit' }] } });
  await shop.inside(shop.objects.at(-1), ({ instance }) => instance.doc.put({ TableName: 'Audit', Item: { id: 1 } }));
  await shop.settledShards();
  assert.deepEqual(await shop.items({ IndexName: 'ByGroup' }), ITEMS);
  assert.deepEqual(messages, []);
});

test('a template waits for a shard that is down, and requests do not', async () => {
  const shop = await splitShop();
  const down = shop.objects.at(-1);
  shop.fault = (_, object) => (object === down ? 'lose request' : undefined);
  await shop.deploy({ template: INDEXED });
  const before = time.now;
  assert.deepEqual((await shop.wait(shop.db.listTables())).TableNames, [TableName]);
  assert.ok(time.now - before < 7_000);
  await shop.root.advance(90_000);
  await shop.deploy();
  shop.fault = () => undefined;
  await shop.settledShards();
  assert.deepEqual(await shop.items({ IndexName: 'ByGroup' }), ITEMS);
});

test('without spread, a split database neither opens nor is partly destroyed', async () => {
  const shop = await splitShop();
  await shop.deploy({ splitBytes: undefined });
  await assert.rejects(shop.items(), { name: 'InternalServerError', message: /spread/ });
  const required = { name: 'SpreadRequiredError', message: /spread/ };
  await assert.rejects(
    shop.inside(shop.root, (host) => host.destroy()),
    required,
  );
  const open = (_, { ctx }) => Snowglobe.open({ storage: new DurableObjectStorage(ctx.storage) });
  await assert.rejects(shop.inside(shop.root, open), required);
  await shop.deploy({ splitBytes: SPLIT_BYTES });
  assert.deepEqual(await shop.items(), ITEMS);
});

test('late calls leave nothing in the objects of a destroyed database', async () => {
  const shop = new Shop({ onStream() {} });
  const calls = [];
  const get = shop.get.bind(shop);
  shop.get = (id) => ({
    snowglobe(frame, hint) {
      if (`${id}` !== 'shop' || frame[2] === '#'.charCodeAt(0)) calls.push([id, frame.slice(), hint]);
      return get(id).snowglobe(frame, hint);
    },
  });
  await shop.put(IDS, { version: 1 });
  await shop.untilAsleep();
  await shop.inside(shop.objects.at(-1), (host) => host.destroy());
  assert.deepEqual(shop.stored, []);
  await shop.untilAsleep();
  for (const [id, frame, hint] of calls.splice(0)) await shop.wait(get(id).snowglobe(frame, hint));
  await shop.untilAsleep();
  assert.deepEqual(
    shop.stored.map(({ id }) => `${id}`),
    [],
  );
  assert.deepEqual(await shop.items(), []);
});
