// Global tables that are strongly consistent in all regions.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { scaled } from '../../support/scale.mjs';

const IRELAND = 'eu-west-1';
const LONDON = 'eu-west-2';
const FRANKFURT = 'eu-central-1';
const REGIONS = [IRELAND, LONDON, FRANKFURT];
const TableName = 'Orders';
const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};
const Create = (RegionName) => ({ Create: { RegionName } });
const Delete = (RegionName) => ({ Delete: { RegionName } });
/** Three replicas, or two and a witness. */
const STRONG = { TableName, MultiRegionConsistency: 'STRONG', ReplicaUpdates: [Create(LONDON), Create(FRANKFURT)] };
const WITNESSED = {
  TableName,
  MultiRegionConsistency: 'STRONG',
  ReplicaUpdates: [Create(LONDON)],
  GlobalTableWitnessUpdates: [Create(FRANKFURT)],
};
const CONFLICT = {
  name: 'ReplicatedWriteConflictException',
  message: 'One or more items in this request are being modified by a request in another Region.',
};

async function open(t, { change = STRONG, latencyMs = [50, 50], names = REGIONS, ...options } = {}) {
  const regions = await Snowglobe.openRegions(names, { storage: 'memory', clock: 'virtual', seed: 7, ...options });
  t?.after(() => regions.close());
  await regions.get(IRELAND).createTable(TABLE);
  if (change !== null) await regions.get(IRELAND).updateTable(change);
  // Where messages take time within a region, a replica is there a little later.
  regions.get(IRELAND).cluster.advance(100);
  await regions.replicated();
  regions.setNetwork({ latencyMs });
  const [ireland, london, frankfurt] = REGIONS.map((name) => names.includes(name) && regions.get(name).documentClient());
  return { regions, ireland, london, frankfurt };
}
const put = (doc, id, n) => doc.put({ TableName, Item: { id, n } });
const read = async (doc, id, ConsistentRead = true) => (await doc.get({ TableName, Key: { id }, ConsistentRead })).Item?.n;

/** Numbers from 0 to below a bound, by a seed. */
function draws(seed) {
  let state = seed * 7919 + 1;
  return (bound) => {
    state = (state * 48_271) % 2_147_483_647;
    return state % bound;
  };
}

/**
 * Has five clients append numbers to two lists in all regions at once, and read them, while regions are cut off and joined again, and lose
 * leaders of partitions. `within` is how long messages take in each region. Returns what each has seen and how long that took, in the order in
 * which it began, and what the lists are in the end.
 */
async function appended(seed, { within = [0, 0], ...options }) {
  const below = draws(seed);
  const { regions } = await open(undefined, { seed, latencyMs: [1, 80], ...options });
  for (const db of regions) db.cluster.setNetwork({ latencyMs: within });
  const now = () => regions.get(IRELAND).cluster.describe().now;
  const docs = REGIONS.filter((name) => name !== FRANKFURT || options.change === STRONG).map((name) =>
    regions.get(name).documentClient(),
  );
  const ids = ['a', 'b'];
  const events = [];
  let moment = 0;
  const cutSomething = () => {
    regions.heal();
    const alone = REGIONS[below(3)];
    const others = REGIONS.filter((name) => name !== alone && below(3) > 0);
    if (below(3) > 0) regions.cut([alone], others);
  };
  const restart = () => {
    for (const db of regions) db.cluster.restart();
  };
  const loseLeader = () => {
    const { cluster } = regions.get([IRELAND, LONDON][below(2)]);
    if (cluster.describe().partitions.every(({ replicas }) => replicas.every(({ role }) => role !== 'down'))) {
      cluster.kill(cluster.leaderOf(TableName, { id: ids[below(2)] }));
    }
  };
  const request = async (doc, event) => {
    const Key = { id: event.id };
    if (event.value === undefined) return (await doc.get({ TableName, Key, ConsistentRead: true })).Item?.list ?? [];
    const { Attributes } = await doc.update({
      TableName,
      Key,
      UpdateExpression: 'SET #list = list_append(if_not_exists(#list, :none), :value)',
      ExpressionAttributeNames: { '#list': 'list' },
      ExpressionAttributeValues: { ':none': [], ':value': [event.value] },
      ReturnValues: 'ALL_NEW',
    });
    return Attributes.list;
  };
  const client = async (isCutting) => {
    for (let n = 0; n < 20; n += 1) {
      if (isCutting && below(4) === 0) [cutSomething, cutSomething, loseLeader, restart][below(4)]();
      const event = { id: ids[below(2)], begun: ++moment, at: now() };
      if (below(2) === 0) event.value = event.begun;
      events.push(event);
      try {
        event.seen = await request(docs[below(docs.length)], event);
      } catch ({ name }) {
        event.error = name;
      }
      event.ended = ++moment;
      event.took = now() - event.at;
    }
  };
  await Promise.all([true, false, false, false, false].map(client));
  restart();
  regions.heal();
  await regions.replicated();
  const lists = {};
  for (const id of ids) {
    const all = [];
    for (const doc of docs) all.push((await doc.get({ TableName, Key: { id }, ConsistentRead: true })).Item?.list ?? []);
    for (const list of all) assert.deepEqual(list, all[0], `seed ${seed}: the regions differ`);
    lists[id] = all[0];
  }
  await regions.close();
  return { events, lists };
}

describe('a table that is strong in all regions', () => {
  for (const [kind, change] of Object.entries({ 'three replicas': STRONG, 'two replicas and a witness': WITNESSED })) {
    test(`${kind}: what one region has written, all others read`, async (t) => {
      const { regions, ireland, london } = await open(t, { change });
      await put(ireland, 'a', 1);
      assert.equal(await read(london, 'a'), 1);
      const { Items } = await london.scan({ TableName, ConsistentRead: true });
      assert.deepEqual(Items, [{ id: 'a', n: 1 }]);
      const increase = {
        TableName,
        Key: { id: 'a' },
        UpdateExpression: 'ADD n :one',
        ExpressionAttributeValues: { ':one': 1 },
      };
      for (const doc of [london, ireland, london]) await doc.update(increase);
      assert.equal(await read(ireland, 'a'), 4);
      assert.equal(regions.lostWrites, 0);
    });

    test(`${kind}: requests are as if there were one region, whatever is cut: by seeds`, async () => {
      const met = new Set();
      for (let seed = 1; seed <= scaled(3, 6); seed += 1) {
        const within = [
          [0, 0],
          [1, 12],
          [50, 100],
        ][seed % 3];
        const { events, lists } = await appended(seed, { change, within });
        for (const { id, value, seen, error, took } of events) {
          met.add(error);
          // It may wait for two seconds for others of its region, and then for two for other regions.
          if (value !== undefined) assert(took <= 4000, `seed ${seed}: ${value} took ${took} ms`);
          if (error === CONFLICT.name) assert(!lists[id].includes(value), `seed ${seed}: ${value} was refused, and is there`);
          // Whoever has seen a list has seen how the last one begins: nothing is lost, and all see the same order.
          if (seen) assert.deepEqual(seen, lists[id].slice(0, seen.length), `seed ${seed}`);
        }
        const answered = events.filter(({ seen }) => seen);
        for (const before of answered) {
          for (const after of answered.filter(({ id, begun }) => id === before.id && before.ended < begun)) {
            assert(before.seen.length <= after.seen.length, `seed ${seed}: ${after.begun} sees less than ${before.begun}`);
          }
        }
      }
      assert.deepEqual([...met].sort(), ['InternalServerError', CONFLICT.name, undefined]);
    });
  }

  test('a seed gives the same run again', async () => {
    for (const within of [
      [0, 0],
      [50, 100],
    ]) {
      const [one, other] = [await appended(3, { change: STRONG, within }), await appended(3, { change: STRONG, within })];
      assert.deepEqual(one, other);
    }
  });

  test('an eventually consistent read may be late, and a strongly consistent one waits', async (t) => {
    const { regions, ireland, london, frankfurt } = await open(t);
    regions.cut([FRANKFURT], [IRELAND, LONDON]);
    await put(ireland, 'a', 1);
    assert.equal(await read(frankfurt, 'a', false), undefined);
    await assert.rejects(read(frankfurt, 'a'), { name: 'InternalServerError' });
    assert.equal(await read(london, 'a'), 1);
    regions.heal();
    assert.equal(await read(frankfurt, 'a'), 1);
  });

  test('of two regions that write an item at the same time, one is refused and may try again', async (t) => {
    const { ireland, london } = await open(t);
    const both = await Promise.allSettled([put(ireland, 'a', 1), put(london, 'a', 2)]);
    assert.deepEqual(both.map(({ status }) => status).sort(), ['fulfilled', 'rejected']);
    const { reason } = both.find(({ status }) => status === 'rejected');
    assert.deepEqual({ name: reason.name, message: reason.message }, CONFLICT);
    assert.equal(reason.$metadata.httpStatusCode, 400);
    await put(london, 'a', 3);
    assert.equal(await read(ireland, 'a'), 3);
    // Requests of one region wait for each other, and those for other items do not meet.
    await Promise.all([put(ireland, 'b', 1), put(ireland, 'b', 2), put(london, 'c', 3)]);
    assert.deepEqual([await read(london, 'b'), await read(ireland, 'c')], [2, 3]);
  });

  test('requests end soon while all regions write, also where messages take time within them: by seeds', async () => {
    for (const [seed, latencyMs] of Object.entries([
      [0, 0],
      [1, 12],
      [50, 100],
    ])) {
      const { regions } = await open(undefined, { seed: Number(seed), latencyMs: [5, 20] });
      for (const db of regions) db.cluster.setNetwork({ latencyMs });
      const [ireland, london] = regions;
      const clock = () => ireland.cluster.describe().now;
      const times = [];
      const timed = async (request) => {
        const begun = clock();
        await request;
        times.push(clock() - begun);
      };
      // One region writes many items without a pause, and one item from many clients at once.
      const writes = Array.from({ length: 30 }, async (_, client) => {
        for (let n = 0; n < 8; n += 1) await timed(put(ireland.documentClient(), client < 10 ? 'hot' : `${client} ${n}`, n));
      });
      const reads = (async () => {
        for (let n = 0; n < 8; n += 1) await timed(read(london.documentClient(), n % 2 === 0 ? 'hot' : `20 ${n}`));
        await timed(london.documentClient().scan({ TableName, ConsistentRead: true }));
      })();
      await Promise.all([...writes, reads]);
      assert(Math.max(...times) < 1500, `latency ${latencyMs}: one took ${Math.max(...times)} ms`);
      await regions.close();
    }
  });

  test('a region that is cut off writes nothing, and says so after a while', async (t) => {
    const { regions, ireland, london } = await open(t);
    await put(ireland, 'a', 1);
    regions.cut([IRELAND], [LONDON, FRANKFURT]);
    await assert.rejects(
      put(ireland, 'a', 2),
      (error) => error.name === 'InternalServerError' && error.$metadata.httpStatusCode === 500,
    );
    assert.equal(await read(ireland, 'a', false), 1);
    await put(london, 'a', 3);
    regions.heal();
    assert.equal(await read(ireland, 'a'), 3);
  });

  test('what a region has locked when it is cut off is free after two seconds, and all else at once', async (t) => {
    const { regions, ireland, london } = await open(t);
    const lost = assert.rejects(put(ireland, 'a', 1), { name: 'InternalServerError' });
    // The others have been asked, and their answers are on their way.
    regions.get(IRELAND).cluster.advance(60);
    regions.cut([IRELAND], [LONDON, FRANKFURT]);
    await assert.rejects(put(london, 'a', 2), { name: CONFLICT.name });
    await put(london, 'b', 2);
    await lost;
    await put(london, 'a', 3);
    regions.heal();
    assert.deepEqual([await read(ireland, 'a'), await read(ireland, 'b')], [3, 2]);
  });

  test('two regions write an item in turn for an hour', async (t) => {
    const { regions, ireland, london } = await open(t, { change: WITNESSED, latencyMs: [5, 20] });
    for (const db of regions) db.cluster.setNetwork({ latencyMs: [50, 100] });
    const add = { TableName, Key: { id: 'a' }, UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 } };
    for (let n = 1; n <= 120; n += 1) {
      const { Attributes } = await (n % 2 === 0 ? ireland : london).update({ ...add, ReturnValues: 'ALL_NEW' });
      assert.equal(Attributes.n, n);
      // Now and then there is a pause.
      if (n % 4 === 0) regions.get(IRELAND).cluster.advance(120_000);
    }
  });

  test('regions that are closed in the middle of writes have all that was answered', async () => {
    for (const [change, within] of [
      [STRONG, [0, 0]],
      [WITNESSED, [1, 12]],
      [WITNESSED, [50, 100]],
    ]) {
      const options = { storage: new MemoryStorage(), name: 'shop' };
      let { regions } = await open(undefined, { ...options, change });
      const counts = { begun: 0, answered: 0 };
      for (let round = 1; round <= 3; round += 1) {
        for (const db of regions) db.cluster.setNetwork({ latencyMs: within });
        const writes = [];
        for (let n = 0; n < 6; n += 1) {
          const db = regions.get([IRELAND, LONDON][n % 2]);
          const add = { TableName, Key: { id: 'a' }, UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 } };
          counts.begun += 1;
          writes.push(
            db
              .documentClient()
              .update(add)
              .then(
                () => (counts.answered += 1),
                () => {},
              ),
          );
          db.cluster.advance(40 * round);
        }
        await Promise.all([regions.close(), ...writes]);
        regions = await Snowglobe.openRegions(REGIONS, { clock: 'virtual', ...options });
        const [here, there] = [IRELAND, LONDON].map((name) => regions.get(name).documentClient());
        const n = (await read(here, 'a')) ?? 0;
        assert.equal((await read(there, 'a')) ?? 0, n);
        assert(counts.answered <= n && n <= counts.begun, `${n} of ${JSON.stringify(counts)}`);
      }
      await regions.close();
    }
  });

  test('two regions go on when the third is closed, also in the middle of a write', async (t) => {
    const { regions, ireland, london } = await open(t, { change: WITNESSED });
    const begun = put(ireland, 'a', 0);
    regions.get(IRELAND).cluster.advance(60);
    await regions.get(FRANKFURT).close();
    await begun;
    await put(ireland, 'a', 1);
    assert.equal(await read(london, 'a'), 1);
  });

  test('what was written is there when the regions are opened again', async () => {
    for (const change of [STRONG, WITNESSED]) {
      const options = { storage: new MemoryStorage(), name: 'shop', clock: 'virtual' };
      const { regions, ireland } = await open(undefined, { ...options, change });
      regions.cut([IRELAND], [LONDON]);
      await put(ireland, 'a', 1);
      await regions.close();
      const again = await Snowglobe.openRegions(REGIONS, options);
      const [here, there] = [...again].map((db) => db.documentClient());
      assert.equal(await read(there, 'a'), 1);
      await put(there, 'a', 2);
      assert.equal(await read(here, 'a'), 2);
      const { Table } = await again.get(LONDON).describeTable({ TableName });
      assert.equal(Table.MultiRegionConsistency, 'STRONG');
      await again.close();
    }
  });

  test('the table is described as AWS does, and a witness has none', async (t) => {
    const { regions } = await open(t, { change: WITNESSED });
    for (const [own, other] of [
      [IRELAND, LONDON],
      [LONDON, IRELAND],
    ]) {
      const { Table } = await regions.get(own).describeTable({ TableName });
      assert.deepEqual(
        [Table.MultiRegionConsistency, Table.GlobalTableWitnesses, Table.Replicas.map(({ RegionName }) => RegionName)],
        ['STRONG', [{ RegionName: FRANKFURT, WitnessStatus: 'ACTIVE' }], [other]],
      );
      assert.equal(Table.StreamSpecification, undefined);
    }
    assert.deepEqual((await regions.get(FRANKFURT).listTables()).TableNames, []);
  });

  test('all regions lose it together, and the one that is asked keeps it', async (t) => {
    const { regions, ireland } = await open(t, { change: WITNESSED });
    const db = regions.get(IRELAND);
    await put(ireland, 'a', 1);
    const refused = (change, message) =>
      assert.rejects(db.updateTable({ TableName, ...change }), { name: 'ValidationException', message });
    const alone =
      /^Deletion of only one table replica is not supported for global tables with MultiRegionConsistency set to STRONG\.$/;
    await refused({ ReplicaUpdates: [Delete(LONDON)] }, 'Update table delete operation does not include all witnesses.');
    await refused(
      { GlobalTableWitnessUpdates: [Delete(FRANKFURT)], ReplicaUpdates: [Delete('mars')] },
      /not part of the global table/,
    );
    await refused(
      { ReplicaUpdates: [Create(FRANKFURT)] },
      'Cannot add replicas to a global table with strong MultiRegionConsistency',
    );
    await refused(
      { ReplicaUpdates: [Create(FRANKFURT)], MultiRegionConsistency: 'STRONG' },
      'MultiRegionConsistency parameter is unsupported on existing global table',
    );
    await assert.rejects(regions.get(LONDON).deleteTable({ TableName }), { message: alone });
    await db.updateTable({ TableName, ReplicaUpdates: [Delete(LONDON)], GlobalTableWitnessUpdates: [Delete(FRANKFURT)] });
    await regions.replicated();
    assert.deepEqual((await regions.get(LONDON).listTables()).TableNames, []);
    const { Table } = await db.describeTable({ TableName });
    assert.deepEqual(
      [Table.Replicas, Table.MultiRegionConsistency, Table.GlobalTableWitnesses],
      [undefined, undefined, undefined],
    );
    regions.cut([IRELAND], [LONDON, FRANKFURT]);
    assert.equal(await read(ireland, 'a'), 1);
  });

  test('what such a table cannot be is refused', async (t) => {
    const names = [...REGIONS, 'us-west-1'];
    const { regions, ireland } = await open(t, { names, change: null });
    const db = regions.get(IRELAND);
    const refused = (change, message) =>
      assert.rejects(db.updateTable({ ...STRONG, ...change }), { name: 'ValidationException', message });
    const count = 'Unsupported replica count for global tables with MultiRegionConsistency set to STRONG.';
    await refused({ ReplicaUpdates: [Create(LONDON)] }, count);
    await refused({ GlobalTableWitnessUpdates: [Create('eu-west-3')] }, count);
    await refused(
      { ReplicaUpdates: [Create(LONDON), Create('us-west-1')] },
      'Unsupported Region(s) specified for global tables with MultiRegionConsistency set to STRONG: [us-west-1].',
    );
    await refused(
      { ReplicaUpdates: [Create(LONDON)], GlobalTableWitnessUpdates: [Create(LONDON)] },
      'Cannot add a witness in the same region as an existing replica when creating a global table with MultiRegionConsistency set to STRONG.',
    );
    await refused(
      { MultiRegionConsistency: undefined, ReplicaUpdates: [Create(LONDON)], GlobalTableWitnessUpdates: [Create(FRANKFURT)] },
      'MultiRegionConsistency must be set as STRONG when GlobalTableWitnessUpdates parameter is present.',
    );
    await refused(
      { ReplicaUpdates: [Delete(LONDON)] },
      'Only Replica Create actions are supported when MultiRegionConsistency parameter is provided.',
    );
    await refused({ ReplicaUpdates: undefined }, /ReplicaTransitRoleArn, DeletionProtectionEnabled, .* is required$/);
    await put(ireland, 'a', 1);
    await refused({}, /^A table with items cannot become a global table/);
    await ireland.delete({ TableName, Key: { id: 'a' } });
    await db.updateTable(STRONG);
    await regions.replicated();
    const feature = 'Unsupported feature for global tables with MultiRegionConsistency set to STRONG';
    await assert.rejects(ireland.transactWrite({ TransactItems: [{ Delete: { TableName, Key: { id: 'a' } } }] }), {
      name: 'ValidationException',
      message: `${feature}: transactions.`,
    });
    const TimeToLiveSpecification = { Enabled: true, AttributeName: 'until' };
    await assert.rejects(db.updateTimeToLive({ TableName, TimeToLiveSpecification }), {
      name: 'ValidationException',
      message: `${feature}: time to live.`,
    });
  });

  test('a copy of one region answers by itself', async (t) => {
    const { regions, london } = await open(t);
    const copy = await regions.get(IRELAND).fork();
    t.after(() => copy.close());
    await put(copy.documentClient(), 'a', 1);
    assert.equal(await read(copy.documentClient(), 'a'), 1);
    assert.equal(await read(london, 'a'), undefined);
  });
});
