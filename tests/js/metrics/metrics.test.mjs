// `db.metrics`: what a database has measured, by minutes of its own time.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';

const TableName = 'Movies';
const MINUTE = 60_000;
const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [
    { AttributeName: 'id', AttributeType: 'S' },
    { AttributeName: 'year', AttributeType: 'N' },
  ],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  GlobalSecondaryIndexes: [
    { IndexName: 'ByYear', KeySchema: [{ AttributeName: 'year', KeyType: 'HASH' }], Projection: { ProjectionType: 'ALL' } },
  ],
};

async function open(t, options = {}) {
  const db = await Snowglobe.open({ storage: 'memory', seed: 1, clock: 'virtual', ...options });
  t.after(() => db.close());
  await db.createTable(TABLE);
  return { db, doc: db.documentClient(), now: () => db.cluster.describe().now };
}

test('a metric is told by minutes, between dates or milliseconds', async (t) => {
  const { db, doc, now } = await open(t);
  const from = new Date(now());
  await doc.put({ TableName, Item: { id: 'a', year: 1999 } });
  for (let n = 0; n < 3; n++) await doc.get({ TableName, Key: { id: 'a' } });
  db.cluster.advance(MINUTE);
  await doc.get({ TableName, Key: { id: 'a' }, ConsistentRead: true });
  const to = new Date(now() + 1);
  const points = await db.metrics.get({ metric: 'ConsumedReadCapacityUnits', table: TableName, from, to, statistic: 'Sum' });
  const [first, second] = [Number(from), Number(from) + MINUTE];
  assert.deepEqual(points, [
    { at: first, value: 1.5 },
    { at: second, value: 1 },
  ]);
  const value = (query) => db.metrics.get({ metric: 'ConsumedReadCapacityUnits', ...query }).map((point) => point.value);
  assert.deepEqual(value({ statistic: 'Sum', from: second }), [1]);
  assert.deepEqual(value({ statistic: 'Sum', to: second }), [1.5], 'the end is not a part of it');
  assert.deepEqual(value({ statistic: 'SampleCount' }), [3, 1]);
  assert.deepEqual(value({ statistic: 'Average' }), [0.5, 1]);
  assert.deepEqual(value({ statistic: 'Maximum', periodMs: 60 * MINUTE }), [1]);
  assert.deepEqual(value({ statistic: 'Sum', table: TableName, index: 'ByYear' }), [0, 0]);
  const writes = db.metrics.get({ metric: 'ConsumedWriteCapacityUnits', table: TableName, index: 'ByYear', statistic: 'Sum' });
  assert.deepEqual(writes, [
    { at: first, value: 1 },
    { at: second, value: 0 },
  ]);
});

test('latency has percentiles', async (t) => {
  const { db, doc } = await open(t, { cluster: { network: { latencyMs: [10, 20] } } });
  for (let n = 0; n < 50; n++) await doc.get({ TableName, Key: { id: 'a' }, ConsistentRead: true });
  const value = (statistic) => {
    const query = { metric: 'SuccessfulRequestLatency', table: TableName, operation: 'GetItem', periodMs: 10 * MINUTE };
    return db.metrics.get({ ...query, statistic })[0].value;
  };
  const all = ['Minimum', 'p10', 'p50', 'p99.9', 'Maximum'].map(value);
  assert.deepEqual(
    all,
    all.toSorted((a, b) => a - b),
  );
  assert.ok(all[0] >= 20 && all[2] > all[0] && all[4] <= 40, all.join());
});

test('wrong names and values are told, with what there is', async (t) => {
  const { db } = await open(t);
  const metric = 'ConsumedReadCapacityUnits';
  const wrong = [
    [{ metric: 'Reads', statistic: 'Sum' }, /^Unknown metric 'Reads'; use one of ConsumedReadCapacityUnits, /],
    [{ metric, statistic: 'Total' }, /^Unknown statistic 'Total'; use one of Sum, .* or a percentile such as p99$/],
    [{ metric }, /^Unknown statistic undefined; use one of Sum/],
    [{ metric, statistic: 'p99' }, /^ConsumedReadCapacityUnits has no percentiles; use one of Sum, /],
    [{ metric, statistic: 'p101' }, /^Unknown statistic 'p101'/],
    [{ metric, statistic: 'Sum', table: 'Movie' }, /^Unknown table 'Movie'; available: Movies$/],
    [{ metric, statistic: 'Sum', table: TableName, index: 'Year' }, /^Unknown index 'Year' of Movies; available: ByYear$/],
    [{ metric, statistic: 'Sum', index: 'ByYear' }, /^`index` requires `table`$/],
    [{ metric, statistic: 'Sum', operation: 'Get' }, /^operation is 'Get'; it must be an operation name/],
    [{ metric, statistic: 'Sum', from: 'now' }, /^from is 'now'; it must be a Date/],
    [{ metric, statistic: 'Sum', from: new Date(Number.NaN) }, /^from is null; it must be a Date/],
    [{ metric, statistic: 'Sum', periodMs: 1000 }, /^periodMs is 1000; it must be a whole number of minutes/],
    [{ metric, statistic: 'Sum', partition: -1 }, /^partition is -1; it must be a partition ID$/],
    [{ metric, statistic: 'Sum', Table: 'x' }, /^Unknown field of metrics.get\(\) 'Table'; use one of metric, /],
    [undefined, /^The argument of metrics.get\(\) is undefined/],
  ];
  for (const [query, message] of wrong) assert.throws(() => db.metrics.get(query), { name: 'TypeError', message });
  assert.throws(() => db.metrics.heat({ table: 'Movie' }), { message: /^Unknown table 'Movie'; available: Movies$/ });
  assert.throws(() => db.metrics.heat({ table: TableName, minutes: 181 }), { message: /^minutes is 181; it must be .* 180$/ });
  assert.throws(() => db.metrics.snapshot({ since: 1 }), { message: /use one of from, to$/ });
});

test('a snapshot has every series, with the dimensions and units that are described', async (t) => {
  const { db, doc } = await open(t);
  await doc.put({ TableName, Item: { id: 'a', year: 1999 } });
  await doc.scan({ TableName });
  const kinds = new Map(db.metrics.describe().map((kind) => [kind.metric, kind]));
  const all = db.metrics.snapshot();
  for (const { metric, unit, minutes, ...dimensions } of all) {
    assert.equal(kinds.get(metric).unit, unit);
    for (const name of Object.keys(dimensions)) assert.ok(kinds.get(metric).dimensions.includes(name), `${metric}: ${name}`);
    for (const minute of minutes) {
      const { at, value } = db.metrics.get({ metric, ...dimensions, statistic: 'Sum', from: minute.at, to: minute.at + 1 })[0];
      assert.deepEqual([at, value], [minute.at, minute.Sum], metric);
    }
  }
  const [scans] = all.filter(({ metric, operation }) => metric === 'ReturnedItemCount' && operation === 'Scan');
  assert.deepEqual(scans.minutes, [{ at: scans.minutes[0].at, Sum: 1, Average: 1, Minimum: 1, Maximum: 1, SampleCount: 1 }]);
});

test('heat has 48 shares of each of the last minutes', async (t) => {
  const { db, doc } = await open(t);
  await doc.put({ TableName, Item: { id: 'a', year: 1999 } });
  db.cluster.advance(MINUTE);
  for (let n = 0; n < 100; n++) await doc.get({ TableName, Key: { id: String(n) }, ConsistentRead: true });
  const minutes = db.metrics.heat({ table: TableName, minutes: 2 });
  const sum = (units) => units.reduce((all, one) => all + one, 0);
  assert.deepEqual(
    minutes.map(({ reads, writes }) => [reads.length, sum(reads), writes.length, sum(writes)]),
    [
      [48, 0, 48, 1],
      [48, 100, 48, 0],
    ],
  );
  assert.ok(minutes[1].reads.filter((units) => units > 0).length > 30);
  assert.equal(db.metrics.heat({ table: TableName }).length, 60);
});

test('the metrics of a partition are those of its keys', async (t) => {
  const { db, doc } = await open(t);
  for (let n = 0; n < 20; n++) await doc.put({ TableName, Item: { id: String(n) } });
  const [{ id: whole }] = db.cluster.describe().partitions;
  db.cluster.split(whole);
  for (let n = 0; n < 20; n++) await doc.put({ TableName, Item: { id: String(n) } });
  const ids = db.cluster.describe().partitions.filter(({ index }) => index === undefined);
  const writes = (partition) =>
    db.metrics.get({ metric: 'ConsumedWriteCapacityUnits', table: TableName, partition, statistic: 'Sum' })[0].value;
  assert.equal(writes(whole), 20);
  assert.equal(writes(undefined), 40);
  const halves = ids.map(({ id }) => writes(id));
  assert.ok(halves.length === 2 && halves.every((units) => units > 5), halves.join());
  assert.equal(halves[0] + halves[1], 20);
});

test('a fork counts for itself, and a closed database tells nothing', async () => {
  const db = await Snowglobe.open({ storage: 'memory' });
  await db.createTable(TABLE);
  await db.putItem({ TableName, Item: { id: { S: 'a' } } });
  const fork = await db.fork();
  const query = { metric: 'ConsumedWriteCapacityUnits', table: TableName, statistic: 'SampleCount', periodMs: 180 * MINUTE };
  const count = (of) => of.metrics.get(query).reduce((sum, { value }) => sum + value, 0);
  assert.deepEqual([count(db), count(fork)], [1, 0]);
  await fork.close();
  await db.close();
  assert.throws(() => db.metrics.get(query), { name: 'DatabaseClosedError' });
});

test('metrics.md has every metric, with its unit, dimensions and statistics', async (t) => {
  const { db } = await open(t);
  const page = await readFile(new URL('../../../docs/reference/metrics.md', import.meta.url), 'utf8');
  const rows = page.split('\n').filter((line) => line.startsWith('| `'));
  for (const { metric, unit, dimensions } of db.metrics.describe()) {
    const row = rows.find((line) => line.split('|')[1].includes(`\`${metric}\``)) ?? assert.fail(`no row for ${metric}`);
    const [, , ownUnit, ownDimensions] = row.split('|').map((cell) => cell.trim());
    assert.equal(ownUnit, unit, metric);
    assert.equal(ownDimensions, dimensions.join(', ') || 'none', metric);
  }
});
