// GetMetricData: labels and metric math.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from '../support/compiled.mjs';
import { generator } from '../support/random.mjs';

const { callCloudWatch } = await load('tools/server/cloudwatch.js');

const MINUTE = 60_000;
const _ = undefined;
/** The values of two metrics in four minutes. */
const DATA = { Reads: [30, 20, 0, 90], Writes: [20, _, 40, _] };
const metrics = {
  describe: () => Object.keys(DATA).map((metric) => ({ metric, dimensions: ['table'] })),
  read: ({ metric }) => DATA[metric].flatMap((value, minute) => (value === _ ? [] : [{ at: minute * MINUTE, value }])),
};

function query(Id, MetricName, more = {}, table = 'fruit') {
  const Metric = { Namespace: 'AWS/DynamoDB', MetricName, Dimensions: [{ Name: 'TableName', Value: table }] };
  return { Id, MetricStat: { Metric, Period: 60, Stat: 'Sum', ...more } };
}

async function results(MetricDataQueries, more) {
  const span = { StartTime: new Date(0), EndTime: new Date(4 * MINUTE), ScanBy: 'TimestampAscending' };
  return (await callCloudWatch(metrics, 'GetMetricData', { MetricDataQueries, ...span, ...more })).MetricDataResults;
}

const HIDDEN = [query('reads', 'Reads'), query('writes', 'Writes'), { Id: 'twice', Expression: '2 * reads' }].map((one) => ({
  ...one,
  ReturnData: false,
}));
const evaluate = (Expression, more) => results([{ Id: 'e', Expression }, ...HIDDEN], more);

test('a default label has what distinguishes the queries of a metric, except the unit', async () => {
  const labels = async (...queries) => (await results([query('a', 'Reads'), ...queries])).map(({ Label }) => Label);
  assert.deepEqual(await labels(query('b', 'Reads', { Stat: 'Maximum' })), ['Reads Sum', 'Reads Maximum']);
  assert.deepEqual(await labels(query('b', 'Reads', { Period: 300 })), ['Reads 60', 'Reads 300']);
  assert.deepEqual(await labels(query('b', 'Reads', {}, 'nuts')), ['Reads fruit', 'Reads nuts']);
  assert.deepEqual(await labels(query('b', 'Reads', { Unit: 'Count' }), query('c', 'Writes')), ['Reads', 'Reads', 'Writes']);
  assert.deepEqual(await labels({ Id: 'b', Expression: 'a' }, { Id: 'c', Expression: 'a', Label: 'mine' }), [
    'Reads',
    'b',
    'mine',
  ]);
  assert.deepEqual(
    (await evaluate('METRICS() / 60')).map(({ Id, Label }) => [Id, Label]),
    [
      ['e', 'e Reads'],
      ['e', 'e Writes'],
    ],
  );
});

test('operators and functions', async () => {
  for (const [expression, expected] of Object.entries({
    'reads/60': [0.5, 1 / 3, 0, 1.5],
    'reads / PERIOD(reads)': [0.5, 1 / 3, 0, 1.5],
    'reads + writes': [50, 20, 40, 90],
    '100 * reads / writes': [150, _, 0, _],
    'writes - 2 - 3 * -2 ^ 2 ^ 1 + (1e1 - .5)': [39.5, _, 59.5, _],
    'twice + twice': [120, 80, 0, 360],
    'reads > 15 AND writes > 15 || reads == 0': [1, 0, 1, 0],
    'SUM(METRICS())': [50, 20, 40, 90],
    'SUM(METRICS("wri") * 2)': [40, _, 80, _],
    'AVG([reads, writes])': [25, 10, 20, 45],
    'MAX([reads, writes]) - MIN([reads, writes])': [10, 0, 40, 0],
    'reads - AVG(reads) + MAX(writes) / METRIC_COUNT(REMOVE_EMPTY([METRICS(), reads / 0]))': [15, 5, -15, 75],
    'FILL(writes, 0)': [20, 0, 40, 0],
    'FILL(writes, REPEAT)': [20, 20, 40, 40],
    'FILL(writes, LINEAR)': [20, 30, 40, _],
    'FILL(writes, reads)': [20, 20, 40, 90],
    'IF(reads > 25, reads)': [30, _, _, 90],
    'IF(reads, writes, -1)': [20, 0, -1, 0],
    'IF(0, reads, writes)': DATA.Writes,
    'RATE(writes) * 60': [_, _, 10, _],
    'ABS(DIFF(reads))': [_, 10, 20, 90],
    'DIFF_TIME(writes)': [_, _, 120, _],
    'RUNNING_SUM(reads)': [30, 50, 50, 140],
    'CEIL(reads / 60) + FLOOR(reads / 60)': [1, 1, 0, 3],
    'TIME_SERIES(SUM(writes))': [60, 60, 60, 60],
  })) {
    const [{ Timestamps, Values }, ...others] = await evaluate(expression);
    const values = [0, 1, 2, 3].map((minute) => Values[Timestamps.findIndex((at) => +at === minute * MINUTE)]);
    assert.deepEqual([values, others], [expected, []], expression);
  }
});

test('queries that are not returned do not count towards MaxDatapoints', async () => {
  const [{ Values, StatusCode }] = await results([...HIDDEN, { Id: 'e', Expression: 'reads' }], { MaxDatapoints: 4 });
  assert.deepEqual([Values, StatusCode], [DATA.Reads, 'Complete']);
});

test('invalid, unsupported and oversized expressions are rejected with the reason', async () => {
  for (const [expression, message] of [
    ['reads +', /^Error in expression 'e': Unexpected end of expression$/],
    ['reads $ 2', /Unexpected '\$' at character 7/],
    ['SUM(reads)', /must be a time series/],
    ['missing', /Unknown id 'missing'/],
    ['e + 1', /'e' depends on itself/],
    ['FILL(reads)', /Wrong number of arguments for FILL/],
    ['FILL(reads, SPLINE)', /not 'SPLINE'/],
    ['constructor(reads)', /does not support the function constructor/],
    ['SELECT SUM(x) FROM "AWS/DynamoDB"', /does not support Metrics Insights/],
    [`${'('.repeat(64)}reads${')'.repeat(64)}`, /nested more than 64/],
    [`${'-'.repeat(2000)}reads`, /nested more than 64/],
    [`reads${'+1'.repeat(1024)}`, /longer than 2048/],
  ]) {
    await assert.rejects(() => evaluate(expression), { name: 'ValidationError', message }, expression);
  }
  await assert.rejects(() => evaluate('FILL(reads, 0)', { EndTime: new Date(8e15) }), /more than 2000000 data points/);
  const chain = (link) =>
    Array.from({ length: 500 }, (_, n) =>
      n === 499 ? query('e499', 'Reads') : { Id: `e${n}`, Expression: link(`e${n + 1}`), ReturnData: n === 0 },
    );
  await assert.rejects(() => results(chain((next) => `[${next}, ${next}]`)), /more than 2000000 data points/);
  assert.deepEqual((await results(chain((next) => `${next}${'+0'.repeat(40)}`)))[0].Values, DATA.Reads);
});

test('random expressions give finite, ordered data points or a ValidationError', async () => {
  const { below, pick } = generator(1);
  const functions = 'ABS AVG DIFF FILL IF MAX METRICS METRIC_COUNT PERIOD RATE REMOVE_EMPTY RUNNING_SUM SUM TIME_SERIES'.split(
    ' ',
  );
  const list = (depth) => Array.from({ length: below(4) }, () => random(depth)).join(',');
  const random = (depth) =>
    pick([
      () => pick(['reads', 'writes', 'twice', 'reads', '0', '2.5', '1e999', 'REPEAT', 'LINEAR', '"s"']),
      ...(depth === 0
        ? []
        : [
            () => `${random(depth - 1)} ${pick(['+', '-', '*', '/', '^', '<', '!=', 'OR'])} ${random(depth - 1)}`,
            () => `${pick(functions)}(${list(depth - 1)})`,
            () => `-[${list(depth - 1)}]`,
          ]),
    ])();
  let valid = 0;
  for (let round = 0; round < 5000; round += 1) {
    const characters = [...random(3)];
    if (below(3) === 0) characters.splice(below(characters.length), below(2), pick([...'()[],"\'.^-e \n😀']));
    const expression = characters.join('');
    let series = [];
    try {
      series = await evaluate(expression);
      valid += 1;
    } catch (error) {
      assert.equal(error.name, 'ValidationError', `${expression}: ${error.stack}`);
    }
    for (const { Values, Timestamps } of series) {
      assert.ok(Values.every(Number.isFinite) && Timestamps.every((at, n) => n === 0 || at > Timestamps[n - 1]), expression);
    }
  }
  assert.ok(valid > 500, `${valid} valid expressions`);
});
