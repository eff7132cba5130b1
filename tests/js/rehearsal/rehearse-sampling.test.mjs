// A sampled rehearsal agrees with a full one, and its simulated throttling with the engine's.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { rehearse } from 'snowglobe/testing';
import { scaled } from '../../support/scale.mjs';
import { load } from '../support/compiled.mjs';
import {
  designOf,
  indexed,
  keySchema,
  line,
  near,
  planOf,
  provisioned,
  sorted,
  sum,
  TableName,
  throughput,
} from './support.mjs';

const { splitmix32 } = await load('base/random.js');
const autoscale = (write, read) => [{ TableName, write, read }];

/** Each takes a function that draws an integer between two bounds. */
const kinds = {
  'large items on a hot key': (any) =>
    planOf({}, { bytes: any(300, 390) * 1_000, keys: any(5, 30) }, [line('update', 4, { keys: any(7, 9) / 10 })]),
  'a ramp beyond the provisioned capacity': (any) =>
    planOf(provisioned(any(8, 15), 1), { bytes: any(4, 9) * 1_000 }, [line('put', { 0: 0.5, 1: 5 }), line('get', 1)]),
  'auto scaling': (any) =>
    planOf(provisioned(2), { bytes: any(2, 9) * 1_000 }, [line('put', { 0: 1, 0.5: 5, 1: 1 })], {
      autoscale: autoscale({ min: 1, max: 200, target: any(40, 80) }),
    }),
  'a GSI whose keys change': (any) =>
    planOf(indexed(), { bytes: 3_000, keys: any(20, 200), attributes: { group: `{n%${any(2, 5)}}` } }, [
      line('put', scaled(2, 6), { keys: any(0, 8) / 10 }),
    ]),
  'a GSI that throttles its table': (any) =>
    planOf({ ...provisioned(50), ...indexed(throughput(any(2, 6))) }, { bytes: 2_500, attributes: { id: '{n}' } }, [
      line('put', 3),
    ]),
  'queries of growing collections': (any) =>
    planOf(sorted, { bytes: 2_000, keys: any(100, 600) }, [
      line('put', scaled(1, 3)),
      line('query', scaled(0.4, 1), { limit: any(5, 15) }),
    ]),
  'deletes and missing items': (any) =>
    planOf({}, { bytes: any(3, 6) * 1_000, keys: any(200, 3_000), stored: 0 }, [
      line('put', 3, { keys: 'zipf' }),
      line('delete', 2),
      line('get', 1),
    ]),
  'the latest keys': (any) =>
    planOf({}, { bytes: any(2, 6) * 1_000 }, [line('put', 2, { keys: 'latest' }), line('update', 2, { keys: 'latest' })]),
};

for (const [name, make] of Object.entries(kinds)) {
  test(`a sample agrees with the whole load: ${name}`, async () => {
    for (let seed = 1; seed <= Number(process.env.REHEARSAL_SEEDS ?? 1); seed += 1) {
      const random = splitmix32(seed);
      const plan = { ...make((min, max) => min + (random() % (max - min + 1))), seed };
      const reports = [await rehearse(plan), await rehearse(plan, { requests: 10 })];
      assert.ok(reports[0].every === 1 && reports[1].every > 100);
      const [whole, sample] = reports.map(({ designs }) => designs[0]);
      assert.deepEqual(sample.requests, whole.requests);
      near(sum(sample.requests) - sum(sample.refused), sum(whole.requests) - sum(whole.refused), 0.02, `seed ${seed}`);
      assert.equal(sample.bill.charges.length, whole.bill.charges.length);
      for (const [at, { what, cost }] of whole.bill.charges.entries()) {
        near(sample.bill.charges[at].cost, cost, 0.02, `${what}, seed ${seed}`);
      }
    }
  });
}

test('the simulation throttles and scales as the engine does', async (t) => {
  const scaling = autoscale({ min: 2, max: 100, target: 70 });
  const rate = { 0: 2, 0.49999: 2, 0.5: 0.5, 1: 0.5 };
  const plan = planOf(provisioned(3), { bytes: 20_000 }, [line('put', rate)], { autoscale: scaling });
  const [{ refused, places }] = (await rehearse(plan, { requests: 10 })).designs;
  const db = await Snowglobe.open({ storage: 'memory', clock: 'virtual', cluster: { throttling: true } });
  t.after(() => db.close());
  await db.createTable({ ...plan.tables[0], AttributeDefinitions: plan.tables[0].AttributeDefinitions.slice(0, 1) });
  await db.autoscale(scaling[0]);
  const Item = { id: { S: 'a' }, data: { S: 'x'.repeat(19_990) } };
  let [throttled, capacity] = [0, 0];
  for (let half = 0; half < 7_200; half += 1) {
    if (half < 3_600 || half % 4 === 0) await db.putItem({ TableName, Item }).catch(() => (throttled += 1));
    if (half % 120 === 60)
      capacity += (await db.describeTable({ TableName })).Table.ProvisionedThroughput.WriteCapacityUnits / 60;
    db.cluster.advance(500);
  }
  near(refused[0], throttled, 0.1);
  near(places[0].provisioned.writes[0], capacity, 0.05);
});

test('the first minutes of a new table count once in the month', async () => {
  for (const hours of [1, 24]) {
    const { bill, refused, splits } = await designOf({}, { bytes: 10_000 }, [line('update', 600)], { hours });
    near(bill.month, 9_720, 0.0001);
    // A new table serves 4,000 of the 6,000 units, until its four partitions split after a minute.
    near(refused[0], 200 * 60, 0.01);
    assert.deepEqual([sum(refused), splits[0].hour], [refused[0], 1 / 60]);
  }
});

test('unused capacity is kept for 300 seconds', async () => {
  const rate = { 0: 0, 0.49999: 0, 0.5: 200, 1: 200 };
  const { refused } = await designOf(provisioned(150), {}, [line('put', rate)]);
  // 45,000 units cover 50 more per second for 900 of the 1,800 seconds.
  near(refused[0], 900 * 50, 0.001);
});

test('a maximum on-demand throughput throttles', async () => {
  const { reasons } = await designOf({ OnDemandThroughput: { MaxWriteRequestUnits: 60 } }, {}, [line('put', 100)]);
  assert.deepEqual(reasons, [{ place: TableName, reason: 'TableWriteMaxOnDemandThroughputExceeded', hours: [40 * 3_600] }]);
});

test('an item collection splits by sort key, unless the key ascends or the table has an LSI', async () => {
  const run = (table, at) =>
    designOf({ ...sorted, ...table }, { keys: 200, attributes: { id: 'one', at } }, [line('put', 1_500)]);
  const { refused, splits } = await run({}, '{key}');
  assert.deepEqual(refused, [500 * 60]);
  assert.deepEqual(splits, [{ place: TableName, hour: 1 / 60, reason: 'writes', key: 'one' }]);
  const local = { IndexName: 'groups', KeySchema: keySchema('id', 'group'), Projection: { ProjectionType: 'KEYS_ONLY' } };
  for (const design of [await run({}, '{time}#{key}'), await run({ LocalSecondaryIndexes: [local] }, '{n%7}#{key}')]) {
    assert.deepEqual(design.splits, []);
    near(design.places[0].writes[0], 1_000 * 3_600, 0.001);
  }
});

test('auto scaling works at any rate', async () => {
  for (const [rate, wanted] of [
    [80, 115],
    [7_000, 10_000],
  ]) {
    const scaling = { hours: 24, autoscale: autoscale({ min: 5, max: 20_000 }) };
    const { places, bill, refused } = await designOf(provisioned(5), {}, [line('put', rate)], scaling);
    assert.deepEqual([places[0].provisioned.writes[23], refused[23]], [wanted, 0]);
    near(bill.charges[0].quantity, wanted * 720, 0.002);
  }
});
