// `rehearse()`: what a load does to tables, and what it would cost.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rehearse } from 'snowglobe/testing';
import { scaled } from '../../support/scale.mjs';
import { near, sum } from './support.mjs';

const TableName = 'Visits';
const table = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};
const capacity = (WriteCapacityUnits, ReadCapacityUnits = 1) => ({
  TableName,
  BillingMode: 'PROVISIONED',
  ProvisionedThroughput: { ReadCapacityUnits, WriteCapacityUnits },
});

test('the bill is what a person calculates', async () => {
  const { designs, prices } = await rehearse({
    tables: [table],
    items: { Visits: { keys: 1_000, bytes: 1_500 } },
    load: [
      { request: 'put', table: TableName, rate: 0.5 },
      { request: 'get', table: TableName, rate: 1 },
      { request: 'streamRead', table: TableName, rate: 4 },
    ],
    hours: 1,
    designs: { demand: {}, provisioned: { tables: [capacity(20, 10)] } },
  });
  const [demand, provisioned] = designs;
  assert.equal(prices.region, 'us-east-1');
  assert.deepEqual(demand.requests, [5_400]);
  assert.deepEqual(demand.refused, [0]);
  // An item of 1,500 bytes takes two units to write, and half a unit to read.
  assert.deepEqual([demand.places[0].writes, demand.places[0].reads], [[3_600], [1_800]]);
  // Puts replace items, so that there are still a thousand, each with AWS's 100 bytes.
  const storage = { place: TableName, what: 'GB stored', quantity: 1_600_000 / 2 ** 30, cost: (1_600_000 / 2 ** 30) * 0.25 };
  const stream = { place: TableName, what: 'reads of the stream', quantity: 10_368_000, cost: 2.0736 };
  const charges = (bill) => bill.charges.map((charge) => ({ ...charge, cost: Number(charge.cost.toFixed(9)) }));
  const rounded = { ...storage, cost: Number(storage.cost.toFixed(9)) };
  // 720 hours.
  assert.deepEqual(charges(demand.bill), [
    { place: TableName, what: 'write units', quantity: 2_592_000, cost: 1.62 },
    { place: TableName, what: 'read units', quantity: 1_296_000, cost: 0.162 },
    rounded,
    stream,
  ]);
  assert.deepEqual(charges(provisioned.bill), [
    { place: TableName, what: 'hours of a write unit', quantity: 14_400, cost: 9.36 },
    { place: TableName, what: 'hours of a read unit', quantity: 7_200, cost: 0.936 },
    rounded,
    stream,
  ]);
  assert.equal(demand.bill.month, sum(demand.bill.charges.map(({ cost }) => cost)));
  assert.equal(demand.bill.day, demand.bill.month / 30);
});

test('the same seed gives the same report, and another one another', async () => {
  const run = (seed) =>
    rehearse(
      {
        tables: [table],
        load: [{ request: 'put', table: TableName, rate: 300, keys: 'zipf' }],
        hours: 1,
        seed,
        designs: { all: {}, less: { tables: [capacity(200)] } },
      },
      { requests: scaled(500, 3_000) },
    );
  const [first, second, other] = [await run(1), await run(1), await run(2)];
  assert.deepEqual(second, first);
  assert.notDeepEqual(other.designs[0].keys, first.designs[0].keys);
});

test('a hot key is found, and what is too much for it is throttled', async () => {
  const options = { requests: 10_000 };
  // Ten units to write.
  const plan = {
    tables: [table],
    items: { Visits: { bytes: 10_000, attributes: { id: 'page-{key}' } } },
    load: [{ request: 'put', table: TableName, rate: { 0: 10, 1: 10, 2: 200, 3: 200 }, keys: 0.75 }],
    hours: 3,
  };
  const { designs, every } = await rehearse(plan, options);
  const [{ keys, requests, refused, reasons }] = designs;
  assert.ok(every > 100);
  const [{ key, access, perSecond, hour, isHot, hotHours }, ...others] = keys;
  assert.deepEqual({ key, access, hour, isHot }, { key: 'page-0', access: 'writes', hour: 2, isHot: true });
  assert.deepEqual(hotHours.at(-1), 2);
  near(perSecond, 1_500, 0.05);
  assert.ok(others.every((one) => !one.isHot));
  near(sum(requests), (10 + 105 + 200) * 3_600);
  // A partition serves 1,000 write units a second. Splits have isolated this key, which is asked for 1,500.
  near(refused[2], 50 * 3_600);
  assert.equal(refused[0], 0);
  assert.deepEqual(
    reasons.map(({ place, reason, hours }) => [place, reason, hours[2]]),
    [[TableName, 'TableWriteKeyRangeThroughputExceeded', refused[2]]],
  );
});

test('a busy key of an index is a key of the index', async () => {
  const [{ keys, reasons }] = (
    await rehearse(
      {
        tables: [
          {
            ...table,
            AttributeDefinitions: [...table.AttributeDefinitions, { AttributeName: 'state', AttributeType: 'S' }],
            GlobalSecondaryIndexes: [
              {
                IndexName: 'by-state',
                KeySchema: [{ AttributeName: 'state', KeyType: 'HASH' }],
                Projection: { ProjectionType: 'ALL' },
              },
            ],
          },
        ],
        items: { Visits: { bytes: 10_000, attributes: { id: 'visit-{n}', state: 'open' } } },
        load: [
          { request: 'put', table: TableName, rate: 120 },
          { request: 'query', table: TableName, index: 'by-state', rate: 1 },
        ],
        hours: 1,
      },
      { requests: scaled(500, 5_000) },
    )
  ).designs;
  assert.deepEqual([keys[0].place, keys[0].key, keys[0].isHot], ['Visits/by-state', 'open', true]);
  assert.deepEqual(
    reasons.map(({ place, reason }) => [place, reason]),
    [['Visits/by-state', 'IndexWriteKeyRangeThroughputExceeded']],
  );
});

test('capacity that moves by itself is billed as it was', async () => {
  const plan = {
    tables: [{ ...table, ...capacity(10) }],
    // Ten units to write.
    items: { Visits: { bytes: 10_000 } },
    load: [{ request: 'put', table: TableName, rate: { 0: 0.2, 1: 0.2, 2: 4, 3: 4 } }],
    hours: 3,
    autoscale: [{ TableName, write: { min: 5, max: 100, target: 50 } }],
  };
  const [{ places, refused, bill }] = (await rehearse(plan)).designs;
  const { reads, writes } = places[0].provisioned;
  near(reads[2], 1);
  // 40 units a second are half of 80.
  near(writes[2], 80, 0.05);
  assert.ok(writes[0] < 10 && writes[1] > 10 && writes[1] < 80, String(writes));
  assert.equal(refused[2], 0);
  const { quantity } = bill.charges.find(({ what }) => what === 'hours of a write unit');
  near(quantity, (sum(writes) / 3) * 720, 0.001);
  assert.deepEqual((await rehearse(plan, { requests: 100 })).designs[0].bill, bill);
});

test('a design goes on demand without taking away the capacity of the plan', async () => {
  const ProvisionedThroughput = { ReadCapacityUnits: 1, WriteCapacityUnits: 1 };
  const index = {
    IndexName: 'Again',
    KeySchema: table.KeySchema,
    Projection: { ProjectionType: 'ALL' },
    ProvisionedThroughput,
  };
  const { designs } = await rehearse({
    tables: [{ ...table, BillingMode: 'PROVISIONED', ProvisionedThroughput, GlobalSecondaryIndexes: [index] }],
    load: [{ request: 'put', table: TableName, rate: 0.1 }],
    hours: 1,
    designs: { provisioned: {}, demand: { tables: [{ TableName, BillingMode: 'PAY_PER_REQUEST' }] } },
  });
  assert.deepEqual(
    designs.map(({ places }) => places.map(({ provisioned }) => provisioned?.writes)),
    [
      [[1], [1]],
      [undefined, undefined],
    ],
  );
});

test('busy partitions are split', async () => {
  const { designs } = await rehearse(
    {
      tables: [table],
      items: { Visits: { keys: 40, bytes: 20_000 } },
      load: [{ request: 'put', table: TableName, rate: 180 }],
      hours: 1,
    },
    { requests: 18_000 },
  );
  assert.ok(designs[0].splits.length > 0);
  const [{ place, reason, hour }] = designs[0].splits;
  assert.deepEqual([place, reason], [TableName, 'writes']);
  assert.ok(hour > 0 && hour < 1);
});

test('every kind of request is played', async () => {
  const log = {
    TableName: 'Log',
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [
      { AttributeName: 'host', AttributeType: 'S' },
      { AttributeName: 'at', AttributeType: 'N' },
      { AttributeName: 'spare', AttributeType: 'S' },
    ],
    KeySchema: [
      { AttributeName: 'host', KeyType: 'HASH' },
      { AttributeName: 'at', KeyType: 'RANGE' },
    ],
  };
  const units = async (line) => {
    const load = [{ table: 'Log', rate: 0.1, ...line }];
    const plan = { tables: [log], items: { Log: { bytes: 4_000, keys: 10, stored: 100 } }, load, hours: 1 };
    const [{ places }] = (await rehearse(plan)).designs;
    return [places[0].reads[0], places[0].writes[0]];
  };
  assert.deepEqual(await units({ request: 'put', bytes: 900 }), [0, 360]);
  assert.deepEqual(await units({ request: 'update' }), [0, 1_440]);
  assert.deepEqual(await units({ request: 'delete' }), [0, 40 + 350]);
  assert.deepEqual(await units({ request: 'get', consistent: true }), [360, 0]);
  // Five items of 4,000 bytes are 20,000: five units, and half of that without consistency.
  assert.deepEqual(await units({ request: 'query', limit: 5, consistent: true }), [1_800, 0]);
  assert.deepEqual(await units({ request: 'scan', limit: 5, keys: 'latest' }), [900, 0]);
});

test('a template brings its tables', async () => {
  const template = { Resources: { Visits: { Type: 'AWS::DynamoDB::Table', Properties: table } } };
  const load = [{ request: 'put', table: TableName, rate: 0.01 }];
  const { designs } = await rehearse({ template, load, hours: 1, designs: { a: {}, b: { tables: [capacity(5)] } } });
  assert.deepEqual(
    designs.map(({ places }) => places[0].provisioned),
    [undefined, { reads: [1], writes: [5] }],
  );
});

const refusals = [
  [{ tabels: [] }, /^Unknown plan field 'tabels'; use one of tables, /],
  [{}, /^load is undefined; it must be an array of requests$/],
  [{ load: [{ request: 'putt' }] }, /^load\[0\]\.request is 'putt'; it must be one of put, update, /],
  [
    { load: [{ request: 'put', table: 'Films', rate: 1 }] },
    /^load\[0\] refers to the table 'Films', which is not in the plan; available: Visits$/,
  ],
  [
    { load: [], autoscale: [{ TableName: 'Films' }] },
    /^autoscale\[0\] refers to the table 'Films', which is not in the plan; available: Visits$/,
  ],
  [{ load: [], autoscale: [1] }, /^autoscale\[0\] is 1; it must be an object such as /],
  [{ load: [{ request: 'put', table: TableName, rate: { 25: 1 } }] }, /'25' is not an hour$/],
  [{ load: [{ request: 'put', table: TableName, rate: -1 }] }, /^load\[0\]\.rate is -1; /],
  [
    { load: [{ request: 'put', table: TableName, rate: 1, keys: 'zip' }] },
    /^load\[0\]\.keys is 'zip'; it must be uniform, zipf, /,
  ],
  [
    { load: [{ request: 'query', table: TableName, rate: 1, index: 'x' }] },
    /^load\[0\] refers to the index 'x', which is not in Visits; available: none$/,
  ],
  [
    { load: [], items: { Visits: { attributes: { id: '{user}' } } } },
    /^items\.Visits\.attributes\.id has \{user\}; use \{key\}, /,
  ],
  [{ load: [], designs: { a: { table: [] } } }, /^Unknown field of designs\.a 'table'; /],
  [{ load: [], prices: { millionWrites: '1' } }, /^prices\.millionWrites is '1'; it must be a price/],
  [{ load: [], hours: 0 }, /^hours is 0; it must be an integer from 1 to 168$/],
];
for (const [members, message] of refusals) {
  test(`a wrong plan is refused: ${JSON.stringify(members)}`, async () => {
    await assert.rejects(rehearse({ tables: [table], ...members }), { name: 'TypeError', message });
  });
}

test('a table that AWS would refuse is named', async () => {
  const wrong = { ...table, KeySchema: [] };
  await assert.rejects(rehearse({ tables: [wrong], load: [] }), /^Error: The table Visits cannot be created: /);
});
