// What happens inside the cluster, told to who asks: `db.cluster.on()` and `db.cluster.trace()`.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { describe, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { Snowglobe } from 'snowglobe';
import { load } from '../support/compiled.mjs';

const TableName = 'Counter';
const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};
const INDEX = { IndexName: 'again', KeySchema: TABLE.KeySchema, Projection: { ProjectionType: 'ALL' } };
const slow = { storage: 'memory', seed: 5, clock: 'virtual', cluster: { network: { latencyMs: [5, 50] } } };

const only = (events, name) => events.filter(({ event }) => event === name);

test('a get takes two messages, and a put four', async (t) => {
  const db = await Snowglobe.open({ ...slow, cluster: { network: { latencyMs: [50, 50] } } });
  t.after(() => db.close());
  await db.createTable(TABLE);
  const doc = db.documentClient();
  const taken = async (request) => {
    const { now } = db.cluster.describe();
    await request();
    return db.cluster.describe().now - now;
  };
  assert.equal(await taken(() => doc.put({ TableName, Item: { id: 'a' } })), 200);
  assert.equal(await taken(() => doc.get({ TableName, Key: { id: 'a' } })), 100);
});

test('tables and indexes that come and go', async () => {
  const db = await Snowglobe.open({ storage: 'memory', seed: 1, clock: () => 1_700_000_000_000 });
  const told = [];
  for (const name of ['tableCreated', 'indexFilled', 'tableDeleted']) db.cluster.on(name, (event) => told.push(event));
  await db.createTable(TABLE);
  await db.updateTable({
    TableName,
    AttributeDefinitions: TABLE.AttributeDefinitions,
    GlobalSecondaryIndexUpdates: [{ Create: INDEX }],
  });
  await db.deleteTable({ TableName });
  await db.close();
  const common = { actor: 'admin', at: 1_700_000_000_000, table: TableName };
  assert.deepEqual(told, [
    { event: 'tableCreated', ...common },
    { event: 'indexFilled', ...common, index: 'again' },
    { event: 'tableDeleted', ...common },
  ]);
});

test('every read that was stale is told, and none that is consistent', async (t) => {
  const db = await Snowglobe.open(slow);
  t.after(() => db.close());
  await db.createTable(TABLE);
  const doc = db.documentClient();
  const read = async (ConsistentRead) => (await doc.get({ TableName, Key: { id: 'a' }, ConsistentRead })).Item?.version ?? 0;
  const told = [];
  db.cluster.on('staleRead', (event) => told.push(event));
  let stale = 0;
  for (let version = 1; version <= 40; version += 1) {
    await doc.put({ TableName, Item: { id: 'a', version } });
    const before = told.length;
    const seen = await read(false);
    await turn();
    if (seen < version) {
      stale += 1;
      assert.equal(told.length, before + 1, `version ${seen} was read after ${version} had been written`);
    }
    const between = told.length;
    assert.equal(await read(true), version);
    await turn();
    assert.equal(told.length, between);
  }
  assert.ok(stale > 0);
  const { partitions } = db.cluster.describe();
  for (const { table, partition, id, applied, committed, actor, ...event } of told) {
    assert.equal(table, TableName);
    assert.equal(actor, 'replica');
    assert.ok(applied < committed);
    const { leader, replicas } = partitions.find((own) => own.id === partition);
    assert.notEqual(id, leader);
    assert.deepEqual([event.leader, event.zone], [leader, replicas.find((own) => own.id === id).zone]);
  }
  assert.deepEqual(only(db.cluster.trace(), 'staleRead'), told);
});

test('on a network that takes no time nothing is stale', async (t) => {
  const db = await Snowglobe.open({ storage: 'memory', seed: 5 });
  t.after(() => db.close());
  await db.createTable(TABLE);
  const doc = db.documentClient();
  for (let version = 0; version < 30; version += 1) {
    await doc.put({ TableName, Item: { id: 'a', version } });
    assert.equal((await doc.get({ TableName, Key: { id: 'a' } })).Item.version, version);
  }
  assert.deepEqual(
    db.cluster.trace().map(({ event }) => event),
    ['tableCreated'],
  );
});

test('messages that are lost are told, and nothing is lost by it', async (t) => {
  const db = await Snowglobe.open({ ...slow, cluster: { network: { latencyMs: [1, 5], loss: 0.3 } } });
  t.after(() => db.close());
  const lost = [];
  db.cluster.on('messageLost', ({ message }) => lost.push(message));
  await db.createTable(TABLE);
  const doc = db.documentClient();
  for (let version = 0; version < 30; version += 1) await doc.put({ TableName, Item: { id: 'a', version } });
  assert.equal((await doc.get({ TableName, Key: { id: 'a' }, ConsistentRead: true })).Item.version, 29);
  await turn();
  assert.ok(lost.length > 0);
  assert.ok(lost.every((message) => typeof message === 'string'));
});

test('who takes a handler back hears no more; a fork and a restored copy tell of themselves only', async () => {
  const db = await Snowglobe.open({ storage: 'memory', seed: 1 });
  const told = [];
  const off = db.cluster.on('tableCreated', ({ table }) => told.push(table));
  const stays = [];
  db.cluster.on('tableCreated', ({ table }) => stays.push(table));
  await db.createTable(TABLE);
  await turn();
  off();
  off();
  const fork = await db.fork();
  await fork.createTable({ ...TABLE, TableName: 'InFork' });
  await db.createTable({ ...TABLE, TableName: 'Second' });
  await turn();
  assert.deepEqual(told, [TableName]);
  assert.deepEqual(stays, [TableName, 'Second']);
  await Promise.all([db.close(), fork.close()]);
  assert.throws(() => db.cluster.on('tableCreated', () => {}), { name: 'DatabaseClosedError' });
  assert.throws(() => db.cluster.trace(), { name: 'DatabaseClosedError' });
});

test('a handler hears of nothing that happened before it was there', async (t) => {
  const db = await Snowglobe.open({ storage: 'memory', seed: 1, clock: 'virtual' });
  t.after(() => db.close());
  await db.createTable(TABLE);
  const told = { first: [], second: [] };
  db.cluster.on('replicaDown', ({ id }) => told.first.push(id));
  db.cluster.kill(1);
  db.cluster.on('replicaDown', ({ id }) => told.second.push(id));
  db.cluster.kill(2);
  await turn();
  assert.deepEqual(told, { first: [1, 2], second: [2] });
});

test('a handler may use the database, and what it throws is nobody else’s', async (t) => {
  const db = await Snowglobe.open({ storage: 'memory', seed: 1 });
  t.after(() => db.close());
  const thrown = new Error('of the handler');
  db.cluster.on('tableCreated', () => {
    throw thrown;
  });
  const described = new Promise((resolve) => {
    db.cluster.on('tableCreated', ({ table }) => resolve(db.describeTable({ TableName: table })));
  });
  // The runner's own listener would take it for a failure of the test.
  const runners = process.listeners('uncaughtException');
  process.removeAllListeners('uncaughtException');
  t.after(() => {
    for (const listener of runners) process.on('uncaughtException', listener);
  });
  const uncaught = once(process, 'uncaughtException');
  await db.createTable(TABLE);
  assert.equal((await described).Table.TableName, TableName);
  assert.equal((await uncaught)[0], thrown);
});

test('a handler may come too late for the database', async (t) => {
  const db = await Snowglobe.open({ storage: 'memory', seed: 1, clock: 'virtual' });
  await db.createTable(TABLE);
  const told = [];
  const uncaught = t.mock.fn();
  for (const event of ['uncaughtException', 'unhandledRejection']) {
    process.on(event, uncaught);
    t.after(() => process.off(event, uncaught));
  }
  for (const handler of [() => db.cluster.restart(), async () => db.cluster.restart()]) {
    db.cluster.on('election', ({ leader }) => {
      told.push(leader);
      return handler();
    });
  }
  db.cluster.kill(db.cluster.leaderOf(TableName));
  // The next leader answers it while the database closes.
  const written = db.putItem({ TableName, Item: { id: { S: 'a' } } });
  await db.close();
  await written;
  await turn();
  assert.ok(told.length >= 2);
  assert.deepEqual(uncaught.mock.calls, []);
});

test('there are the events that can happen, and no others', async (t) => {
  const db = await Snowglobe.open({ storage: 'memory' });
  t.after(() => db.close());
  assert.throws(() => db.cluster.on('earthquake', () => {}), {
    name: 'TypeError',
    message: /^Unknown event 'earthquake'; use one of /,
  });
  assert.throws(() => db.cluster.on('staleRead'), TypeError);
});

describe('what goes wrong in a cluster, and what becomes of it', () => {
  const doc = (db) => db.documentClient();
  const put = (db) => doc(db).put({ TableName, Item: { id: 'a' } });
  const leader = (db) => db.cluster.leaderOf(TableName);
  const followers = (db) => {
    const [{ replicas }] = db.cluster.describe().partitions;
    return replicas.map(({ id }) => id).filter((id) => id !== leader(db));
  };
  const lossy = { network: { latencyMs: [1, 20], loss: 0.2, reorder: 0.5 } };
  const writeMuch = async (db) => {
    for (let n = 0; n < 100; n += 1) {
      await Promise.all(['a', 'b', 'c', 'd'].map((id) => doc(db).put({ TableName, Item: { id: `${id}${n}` } })));
    }
  };

  /** What is done for each event, and the members that it has then beside the common ones. */
  const scenarios = {
    replicaDown: [(db) => db.cluster.kill('b'), { id: 1, zone: 'b', reason: 'killed' }],
    replicaUp: [(db) => [db.cluster.pause('b'), db.cluster.resume()], { id: 1, zone: 'b' }],
    leaderLost: [(db) => [db.cluster.kill(0), put(db)], { id: 1, ballot: 1 }],
    election: [(db) => [db.cluster.kill(0), put(db)], { id: 1, leader: 1, former: 0, ballot: 2, tookMs: 4700, waited: 1 }],
    steppedDown: [
      async (db) => {
        db.cluster.cut([0], followers(db));
        await put(db);
        db.cluster.heal();
        await db.cluster.recovered();
      },
      { id: 0, ballot: 2 },
    ],
    staleBallot: [
      async (db) => {
        db.cluster.cut(followers(db), [0], { oneWay: true });
        db.cluster.advance(10_000);
      },
      { ballot: 1 },
    ],
    unavailable: [(db) => [db.cluster.kill('b'), db.cluster.kill('c')], { up: 1 }],
    available: [(db) => [db.cluster.kill('b'), db.cluster.kill('c'), db.cluster.restart('b')], { up: 2 }],
    replicaReplaced: [(db) => [db.cluster.kill('b'), db.cluster.advance(20_000)], { replaced: 1, zone: 'b' }],
    replicaCopied: [(db) => [db.cluster.kill('b'), db.cluster.recovered()], {}],
    caughtUp: [
      async (db) => {
        db.cluster.kill('b');
        for (const id of ['a', 'b', 'c']) await doc(db).put({ TableName, Item: { id } });
        db.cluster.restart('b');
        await db.cluster.recovered();
      },
      { id: 1, zone: 'b', missed: 3 },
    ],
    cut: [
      (db) => db.cluster.cut(['a'], [1, 2], { oneWay: true }),
      { actor: 'network', table: undefined, between: [['a'], [1, 2]], oneWay: true },
    ],
    healed: [
      (db) => [db.cluster.heal(), db.cluster.cut(['a'], ['b']), db.cluster.heal()],
      { actor: 'network', table: undefined, between: undefined },
    ],
    recovered: [(db) => [db.cluster.pause('b'), db.cluster.resume(), db.cluster.advance(10_000)], {}],
    split: [
      async (db) => {
        for (const id of ['a', 'b', 'c', 'd']) await doc(db).put({ TableName, Item: { id } });
        db.cluster.split(0);
      },
      { reason: 'asked' },
    ],
    requestRetried: [(db) => [db.cluster.kill(0), put(db)], { id: 1, message: 'Write' }],
    sentAgain: [writeMuch, {}, lossy],
    logGap: [writeMuch, {}, lossy],
    indexGap: [writeMuch, {}, lossy],
    undeliverable: [
      async (db) => {
        const written = put(db).catch(() => {});
        await db.deleteTable({ TableName });
        await written;
        db.cluster.advance(60_000);
      },
      { partition: undefined, table: undefined },
      lossy,
    ],
  };

  for (const [name, [cause, members, cluster = {}]] of Object.entries(scenarios)) {
    test(name, async (t) => {
      const db = await Snowglobe.open({ storage: 'memory', seed: 5, clock: 'virtual', cluster });
      t.after(() => db.close());
      await db.createTable({ ...TABLE, GlobalSecondaryIndexes: [INDEX] });
      const told = [];
      db.cluster.on(name, (event) => told.push(event));
      await Promise.all([await cause(db)].flat());
      await turn();
      const ofTable = 'table' in members ? told : told.filter(({ table, index }) => table === TableName && index === undefined);
      const [event] = name === 'indexGap' ? told : ofTable;
      assert.ok(event, `nothing of ${db.cluster.trace().map((note) => note.event)}`);
      const expected = { event: name, partition: event.partition, table: event.table, ...members };
      assert.deepEqual(Object.fromEntries(Object.keys(expected).map((member) => [member, event[member]])), expected);
      assert.equal(typeof event.at, 'number');
      // The trace keeps the latest only.
      const traced = only(db.cluster.trace(), name);
      assert.deepEqual(traced, told.slice(told.length - traced.length));
    });
  }

  test('every event has a test', async () => {
    const { clusterEventNames } = await load('emulator/cluster/events.js');
    const others = ['tableCreated', 'tableDeleted', 'indexFilled', 'staleRead', 'throttled', 'messageLost'];
    assert.deepEqual([...Object.keys(scenarios), ...others].sort(), [...clusterEventNames].sort());
  });
});
