// Faults of the cluster: replicas that die or stand still, links that are cut, clocks that are wrong. Callers wait at most.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { describe, test } from 'node:test';
import { promisify } from 'node:util';
import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { Snowglobe } from 'snowglobe';

const TableName = 'Counter';
const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [
    { AttributeName: 'id', AttributeType: 'S' },
    { AttributeName: 'group', AttributeType: 'N' },
  ],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  GlobalSecondaryIndexes: [
    { IndexName: 'byGroup', KeySchema: [{ AttributeName: 'group', KeyType: 'HASH' }], Projection: { ProjectionType: 'ALL' } },
  ],
};

/** A database with the table and a virtual clock, closed after the test. */
async function opened(t, options = {}) {
  const db = await Snowglobe.open({ storage: 'memory', seed: 3, clock: 'virtual', ...options });
  t.after(() => db.close());
  await db.createTable(TABLE);
  return db;
}

const partitionOf = (db, index) => db.cluster.describe().partitions.find((partition) => partition.index === index);
const replicaIn = (db, zone) => partitionOf(db).replicas.find((replica) => replica.zone === zone).id;
const roleOf = (db, id) => partitionOf(db).replicas.find((replica) => replica.id === id)?.role;
const others = (db, id) => partitionOf(db).replicas.flatMap((replica) => (replica.id === id ? [] : [replica.id]));

/** Writes an item and reads it: both wait for a leader, and neither fails. */
async function works(db) {
  const doc = db.documentClient();
  const n = db.cluster.describe().now;
  await doc.put({ TableName, Item: { id: 'a', n } });
  assert.equal((await doc.get({ TableName, Key: { id: 'a' }, ConsistentRead: true })).Item.n, n);
}

describe('an application whose leader dies in the middle of its writes', () => {
  for (const [name, options] of Object.entries({
    'on a virtual clock': { clock: 'virtual' },
    'on a real clock': { clock: 'real', cluster: { thresholds: { heartbeatMs: 50 } } },
  })) {
    test(name, async (t) => {
      const db = await opened(t, options);
      const sdk = new DynamoDBClient({ ...db.clientConfig(), maxAttempts: 1 });
      const doc = DynamoDBDocument.from(sdk);
      const add = (id) =>
        doc.update({ TableName, Key: { id }, UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 } });
      const before = db.cluster.leaderOf(TableName);
      const { zone } = partitionOf(db).replicas.find(({ id }) => id === before);
      for (let round = 0; round < 20; round += 1) {
        const writes = ['a', 'b', 'c'].map(add);
        if (round === 10) db.cluster.kill(before);
        await Promise.all(writes);
      }
      assert.notEqual(db.cluster.leaderOf(TableName), before);
      const { Items } = await doc.scan({ TableName, ConsistentRead: true });
      assert.deepEqual(
        Items.map(({ n }) => n),
        [20, 20, 20],
      );
      db.cluster.restart();
      await db.cluster.recovered();
      const back = replicaIn(db, zone);
      assert.equal(roleOf(db, back), 'follower');
      // Where the clock is real, a busy machine may leave it dead for so long that another one takes its place.
      if (options.clock === 'virtual') assert.equal(back, before);
    });
  }
});

test('kill and restart take a replica, a zone, or the coordinator', async (t) => {
  const db = await opened(t);
  const id = replicaIn(db, 'b');
  db.cluster.kill(id);
  assert.equal(roleOf(db, id), 'down');
  db.cluster.restart(id);
  assert.equal(roleOf(db, id), 'follower');
  db.cluster.kill('a');
  const states = db.cluster.describe().partitions.map(({ leader, replicas }) => [leader, replicas[0].zone, replicas[0].role]);
  assert.deepEqual(states, [
    [null, 'a', 'down'],
    [null, 'a', 'down'],
  ]);
  await works(db);
  db.cluster.restart('a');
  await db.cluster.recovered();
  const put = { TransactItems: [{ Put: { TableName, Item: { id: { S: 'x' } } } }] };
  await db.transactWriteItems(put);
  db.cluster.kill('coordinator');
  await db.transactWriteItems(put);
});

test('a paused replica handles nothing until it is resumed', async (t) => {
  const db = await opened(t);
  const id = replicaIn(db, 'c');
  db.cluster.pause(id);
  await works(db);
  const { appended, role } = partitionOf(db).replicas.find((replica) => replica.id === id);
  assert.deepEqual([role, appended], ['down', 0]);
  db.cluster.resume(id);
  await db.cluster.recovered();
  assert.equal(roleOf(db, id), 'follower');
  db.cluster.pause('a');
  db.cluster.resume();
  assert.equal(roleOf(db, replicaIn(db, 'a')), 'leader');
});

test('a leader that is cut off is followed by another, in both directions and in one', async (t) => {
  for (const oneWay of [false, true]) {
    const db = await opened(t);
    const leader = db.cluster.leaderOf(TableName);
    db.cluster.cut([leader], others(db, leader), { oneWay });
    db.cluster.advance(6_000);
    assert.notEqual(db.cluster.leaderOf(TableName), leader);
    await works(db);
    db.cluster.heal();
    await db.cluster.recovered();
    assert.equal(roleOf(db, leader), 'follower');
  }
});

test('the messages of a slow replica take longer', async (t) => {
  const db = await opened(t);
  const doc = db.documentClient();
  const taken = async () => {
    const { now } = db.cluster.describe();
    await doc.get({ TableName, Key: { id: 'a' }, ConsistentRead: true });
    return db.cluster.describe().now - now;
  };
  assert.equal(await taken(), 0);
  db.cluster.slow(db.cluster.leaderOf(TableName), 40);
  assert.equal(await taken(), 80);
  db.cluster.heal();
  assert.equal(await taken(), 0);
});

test('callers do not notice clocks that stand apart, and leaders may follow each other', async (t) => {
  const db = await opened(t);
  db.cluster.skewClock('a', -250);
  db.cluster.skewClock('b', 250);
  for (let round = 0; round < 5; round += 1) {
    db.cluster.kill(db.cluster.leaderOf(TableName));
    await works(db);
    db.cluster.restart();
    await db.cluster.recovered();
  }
  const impatient = await opened(t, { cluster: { thresholds: { heartbeatMs: 60 } } });
  assert.throws(() => impatient.cluster.skewClock('a', 11), /is 11; it must be a number of milliseconds from -10 to 10$/);
});

test('a lost zone is made up for, and filled again when it is back', async (t) => {
  const db = await opened(t);
  await works(db);
  const zones = () => partitionOf(db).replicas.map(({ zone, role }) => `${zone} ${role}`);
  db.cluster.loseZone('b');
  db.cluster.advance(60_000);
  assert.ok(!zones().some((place) => place.startsWith('b')), zones().join());
  assert.ok(
    zones().some((place) => place.endsWith('log')),
    zones().join(),
  );
  await works(db);
  db.cluster.restart('b');
  await db.cluster.recovered();
  assert.deepEqual(
    zones()
      .map((place) => place[0])
      .sort(),
    ['a', 'b', 'c'],
  );
  assert.ok(!zones().some((place) => place.endsWith('log')));
});

test('a replica with a damaged disk is replaced', async (t) => {
  const db = await opened(t);
  await works(db);
  const id = replicaIn(db, 'c');
  db.cluster.corrupt(id);
  db.cluster.advance(11_000);
  assert.equal(roleOf(db, id), 'down');
  await db.cluster.recovered();
  assert.equal(roleOf(db, id), undefined);
  await works(db);
});

test('promote hands over without a wait', async (t) => {
  const db = await opened(t);
  const id = others(db, db.cluster.leaderOf(TableName))[0];
  const { now } = db.cluster.describe();
  db.cluster.promote(id);
  assert.equal(db.cluster.leaderOf(TableName), id);
  await works(db);
  assert.equal(db.cluster.describe().now, now);
  db.cluster.promote(id);
  assert.equal(db.cluster.leaderOf(TableName), id);
});

test('a handover reports no time without a leader, however old the last heartbeat is', async (t) => {
  const db = await opened(t);
  db.cluster.advance(1_200);
  db.cluster.promote(others(db, db.cluster.leaderOf(TableName))[0]);
  const elections = db.cluster.trace().filter(({ event }) => ['leaderLost', 'election'].includes(event));
  assert.deepEqual(
    elections.map(({ event, tookMs }) => [event, tookMs]),
    [['election', 0]],
  );
});

test('a partition is split, by hand or when it has grown', async (t) => {
  const db = await opened(t, { cluster: { thresholds: { splitBytes: 20_000 } } });
  const doc = db.documentClient();
  const partitions = () => db.cluster.describe().partitions.filter(({ index }) => index === undefined);
  const [{ id }] = partitions();
  assert.throws(() => db.cluster.split(id), { name: 'TypeError', message: /fewer than two distinct partition keys$/ });
  assert.throws(() => db.cluster.split(99), { name: 'TypeError', message: /unknown partition 99; available: 0, 1$/ });
  for (const wrong of ['a', -1, 2 ** 32 + id]) assert.throws(() => db.cluster.split(wrong), { name: 'TypeError' });
  const put = (n) => doc.put({ TableName, Item: { id: `${n}`, text: 'x'.repeat(100) } });
  for (let n = 0; n < 20; n += 1) await put(n);
  db.cluster.split(id);
  assert.equal(partitions().length, 2);
  const leaders = new Set(Array.from({ length: 20 }, (_, n) => db.cluster.leaderOf(TableName, { id: `${n}` })));
  assert.deepEqual(
    [...leaders].sort(),
    partitions()
      .map(({ leader }) => leader)
      .sort(),
  );
  for (let n = 20; n < 500; n += 1) await put(n);
  assert.ok(partitions().length > 2);
  assert.equal((await doc.scan({ TableName })).Count, 500);
});

test('leaderOf takes keys as applications have them, of tables and of indexes', async (t) => {
  const db = await opened(t);
  const { leader } = partitionOf(db);
  assert.equal(db.cluster.leaderOf(TableName), leader);
  assert.equal(db.cluster.leaderOf(TableName, { id: 'a', group: 1 }), leader);
  assert.equal(db.cluster.leaderOf(TableName, { id: { S: 'a' } }), leader);
  const ofIndex = partitionOf(db, 'byGroup').leader;
  assert.notEqual(ofIndex, leader);
  for (const group of [1, 1n, { N: '1.0' }]) assert.equal(db.cluster.leaderOf(TableName, { group }, 'byGroup'), ofIndex);
  assert.equal(db.cluster.leaderOf(TableName, undefined, 'byGroup'), ofIndex);
  const refused = [
    [() => db.cluster.leaderOf('None'), /^unknown table None$/],
    [() => db.cluster.leaderOf(TableName, undefined, 'none'), /^unknown index none of table Counter$/],
    [() => db.cluster.leaderOf(TableName, { group: 1 }), /^The key requires the attribute id of type S$/],
    [() => db.cluster.leaderOf(TableName, { group: '1' }, 'byGroup'), /^The key requires the attribute group of type N$/],
    [
      () => db.cluster.leaderOf(TableName, { group: { N: 'x' } }, 'byGroup'),
      /^The key requires the attribute group of type N$/,
    ],
    [() => db.cluster.leaderOf(TableName, 'a'), /expects a key such as \{ year: 2013 \}, not 'a'$/],
    [() => db.cluster.leaderOf(5), /expects a table name/],
  ];
  for (const [call, message] of refused) assert.throws(call, { name: 'TypeError', message });
});

test('what is no target is refused with what there is', async (t) => {
  const empty = await Snowglobe.open({ storage: 'memory' });
  t.after(() => empty.close());
  assert.throws(() => empty.cluster.kill(0), { name: 'TypeError', message: /because there is no table yet$/ });
  empty.cluster.restart();
  empty.cluster.resume();
  empty.cluster.heal();
  await empty.cluster.recovered();
  const db = await opened(t);
  const there = /; available: replicas 0, 1, 2, 3, 4, 5 and zones 'a', 'b', 'c'$/;
  const unknown = [
    () => db.cluster.kill(77),
    () => db.cluster.kill('d'),
    () => db.cluster.restart('elsewhere'),
    () => db.cluster.restart('coordinator'),
    () => db.cluster.pause(77),
    () => db.cluster.resume(77),
    () => db.cluster.cut([0], [77]),
    () => db.cluster.slow('z', 1),
    () => db.cluster.skewClock(77, 1),
    () => db.cluster.promote(77),
    () => db.cluster.corrupt(77),
    () => db.cluster.loseZone('z'),
  ];
  for (const call of unknown) assert.throws(call, { name: 'TypeError', message: there }, String(call));
  assert.throws(() => db.cluster.cut([0, 'b'], [77, 'd']), /unknown target 77 or d; /);
  const wrong = [
    ...[undefined, null, -1, 1.5, Number.NaN, '', 'A', '1', {}, [0], Symbol.iterator].map(
      (target) => () => db.cluster.kill(target),
    ),
    () => db.cluster.cut(0, 1),
    () => db.cluster.cut([], [1]),
    () => db.cluster.cut([0], [1], { both: true }),
    () => db.cluster.cut([0], [1], { oneWay: 1 }),
    () => db.cluster.slow(0),
    () => db.cluster.slow(0, -1),
    () => db.cluster.slow(0, Infinity),
    () => db.cluster.skewClock(0, 251),
    () => db.cluster.skewClock(0, '1'),
    () => db.cluster.promote('a'),
    () => db.cluster.loseZone(0),
    () => db.cluster.corrupt('a'),
  ];
  for (const call of wrong) assert.throws(call, { name: 'TypeError' }, String(call));
  for (const options of [null, { seed: -1 }, { seed: 1.5 }, { seed: 1, more: 1 }, { seed: 1, onFault: 1 }]) {
    await assert.rejects(db.cluster.shake(options), { name: 'TypeError' });
  }
  await works(db);
  assert.equal(db.cluster.trace().filter(({ event }) => event === 'replicaDown').length, 0);
});

test('recovered says what is missing when nothing gets better', async (t) => {
  const db = await opened(t);
  db.cluster.kill('a');
  db.cluster.kill('b');
  await assert.rejects(
    db.cluster.recovered(),
    /^Error: The cluster did not recover within 2 minutes: replicas that are down: /,
  );
  const { name } = await db
    .documentClient()
    .put({ TableName, Item: { id: 'a' } })
    .catch((error) => error);
  assert.equal(name, 'ServiceUnavailable');
  db.cluster.restart();
  await db.cluster.recovered();
  await works(db);
});

test('recovered waits longer for slow heartbeats', async (t) => {
  const db = await opened(t, { cluster: { thresholds: { heartbeatMs: 60_000 } } });
  db.cluster.kill('a');
  await db.cluster.recovered();
  await works(db);
});

test('a shaken cluster answers every request, and the same seed does the same', async (t) => {
  const run = async (seed) => {
    const db = await opened(t);
    const doc = db.documentClient();
    const faults = [];
    let isOver = false;
    const write = async (id) => {
      let count = 0;
      for (; !isOver; count += 1) {
        await doc.update({ TableName, Key: { id }, UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 } });
      }
      return count;
    };
    const writers = ['a', 'b'].map(write);
    await db.cluster.shake({ seed, onFault: (fault) => faults.push(`${db.cluster.describe().now} ${fault}`) });
    isOver = true;
    const counts = await Promise.all(writers);
    const items = ['a', 'b'].map((id) => doc.get({ TableName, Key: { id }, ConsistentRead: true }));
    assert.deepEqual(
      (await Promise.all(items)).map(({ Item }) => Item.n),
      counts,
    );
    assert.ok(db.cluster.describe().partitions.every(({ replicas }) => replicas.every(({ role }) => role !== 'down')));
    return faults;
  };
  const faults = await run(1);
  assert.ok(faults.length > 3, faults.join('\n'));
  assert.deepEqual(await run(1), faults);
  assert.notDeepEqual(await run(2), faults);
});

test('a shaken cluster is mended, also when the caller’s function throws', async (t) => {
  const db = await opened(t);
  const mine = new Error('mine');
  const onFault = (fault) => {
    if (/^(kill|pause)/.test(fault)) throw mine;
  };
  await assert.rejects(db.cluster.shake({ seed: 1, onFault }), mine);
  const roles = db.cluster.describe().partitions.flatMap(({ replicas }) => replicas.map(({ role }) => role));
  assert.ok(!roles.includes('down'), roles.join());
  await works(db);
});

test('a database that is closed during faults closes', async () => {
  for (const clock of ['virtual', 'real']) {
    const db = await Snowglobe.open({ storage: 'memory', clock, cluster: { thresholds: { heartbeatMs: 20 } } });
    await db.createTable(TABLE);
    const shaken = db.cluster.shake({ seed: 1 });
    db.cluster.kill('a');
    db.cluster.kill('b');
    const recovered = db.cluster.recovered();
    const put = db.documentClient().put({ TableName, Item: { id: 'a' } });
    const ended = Promise.allSettled([shaken, recovered, put]);
    await db.close();
    const names = (await ended).map(({ reason }) => reason?.name);
    assert.deepEqual(names, ['DatabaseClosedError', 'DatabaseClosedError', 'ServiceUnavailable'], clock);
  }
});

test('faults keep no process alive', async () => {
  const script = `
    import { Snowglobe } from 'snowglobe';
    const db = await Snowglobe.open({ storage: 'memory' });
    await db.createTable(${JSON.stringify(TABLE)});
    db.cluster.kill('a');
    console.log('killed');`;
  const args = ['--input-type=module', '--eval', script];
  const { stdout } = await promisify(execFile)(process.execPath, args, {
    cwd: new URL('.', import.meta.url),
    timeout: 120_000,
  });
  assert.equal(stdout, 'killed\n');
});
