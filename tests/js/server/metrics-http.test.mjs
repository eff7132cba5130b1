// Metrics as `snowglobe serve` answers them: to Prometheus, to the console, and to clients of CloudWatch.

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import {
  CloudWatchClient,
  GetMetricDataCommand,
  GetMetricStatisticsCommand,
  ListMetricsCommand,
  PutMetricDataCommand,
  paginateGetMetricData,
} from '@aws-sdk/client-cloudwatch';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { SmithyRpcV2CborProtocol } from '@smithy/core/cbor';
import { startServer } from '../../support/server.mjs';
import { load } from '../support/compiled.mjs';

const TableName = 'Movies';
const config = { region: 'local-1', credentials: { accessKeyId: 'a', secretAccessKey: 'a' }, maxAttempts: 1 };
const MINUTE = 60_000;

let server;

before(async () => {
  server = await startServer('--memory');
  const dynamo = new DynamoDB({ ...config, endpoint: server.endpoint });
  await dynamo.createTable({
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
  });
  for (const id of ['a', 'b', 'c']) await dynamo.putItem({ TableName, Item: { id: { S: id }, year: { N: '1999' } } });
  await dynamo.getItem({ TableName, Key: { id: { S: 'a' } } });
});
after(() => server.stop());

test('Prometheus gets counters, times and settings in its text format', async () => {
  const answer = await fetch(`${server.endpoint}/metrics`);
  assert.equal(answer.headers.get('content-type'), 'text/plain; version=0.0.4; charset=utf-8');
  const lines = (await answer.text()).split('\n');
  for (const line of [
    '# TYPE aws_dynamodb_consumed_write_capacity_units_total counter',
    'aws_dynamodb_consumed_write_capacity_units_total{table="Movies"} 3',
    'aws_dynamodb_consumed_write_capacity_units_total{table="Movies",index="ByYear"} 3',
    'aws_dynamodb_consumed_read_capacity_units_total{table="Movies"} 0.5',
    '# TYPE aws_dynamodb_successful_request_latency_seconds summary',
    'aws_dynamodb_successful_request_latency_seconds_count{table="Movies",operation="PutItem"} 3',
    '# TYPE aws_dynamodb_table_count gauge',
    'aws_dynamodb_table_count 1',
  ]) {
    assert.ok(lines.includes(line), line);
  }
  const samples = lines.filter((line) => line !== '' && !line.startsWith('#'));
  assert.equal(lines.at(-1), '');
  for (const line of samples) assert.match(line, /^[a-z_]+(?:\{[a-z]+="[\w.-]+"(?:,[a-z]+="[\w.-]+")*\})? \d+(?:\.\d+)?$/);
  assert.equal(new Set(samples.map((line) => line.split(' ')[0])).size, samples.length, 'no series comes twice');
});

test('methods of db.metrics are called with a list of their arguments', async () => {
  const call = async (method, body) => {
    const answer = await fetch(`${server.endpoint}/_snowglobe/metrics/${method}`, { method: 'POST', body });
    return [answer.status, await answer.json()];
  };
  const query = {
    metric: 'ConsumedWriteCapacityUnits',
    table: TableName,
    statistic: 'Sum',
    from: new Date(0),
    periodMs: 1e5 * MINUTE,
  };
  const [status, points] = await call('get', JSON.stringify([query]));
  assert.deepEqual([status, points.map(({ value }) => value)], [200, [3]]);
  assert.equal((await call('describe'))[1][0].metric, 'ConsumedReadCapacityUnits');
  assert.ok((await call('snapshot'))[1].length > 10);
  assert.equal((await call('heat', JSON.stringify([{ table: TableName, minutes: 2 }])))[1].length, 2);
  const refused = [
    ['get', '[{"metric":"x"}]', 400, /^Unknown metric 'x'; use one of /],
    ['get', '{}', 400, /^The request body must be an array/],
    ['get', '[', 400, /JSON/],
    ['close', '[]', 404, /^Unknown method 'close'; use one of describe, get, snapshot, heat, replay$/],
  ];
  for (const [method, body, wanted, message] of refused) {
    const [code, value] = await call(method, body);
    assert.equal(code, wanted);
    assert.match(value.message, message);
  }
  assert.equal((await fetch(`${server.endpoint}/_snowglobe/metrics/get`)).status, 405);
});

for (const [name, protocol] of [
  ['its own protocol', {}],
  ['CBOR', { protocol: SmithyRpcV2CborProtocol }],
]) {
  describe(`the AWS SDK's client of CloudWatch, in ${name}`, () => {
    let client;
    before(() => {
      client = new CloudWatchClient({ ...config, ...protocol, endpoint: server.endpoint });
    });
    const span = () => ({ StartTime: new Date(Date.now() - 60 * MINUTE), EndTime: new Date(Date.now() + MINUTE) });
    const table = { Name: 'TableName', Value: TableName };
    const Namespace = 'AWS/DynamoDB';
    const sum = (values) => values.reduce((all, one) => all + one, 0);

    test('GetMetricData', async () => {
      const stat = (MetricName, Dimensions, Stat = 'Sum') => ({
        Metric: { Namespace, MetricName, Dimensions },
        Period: 60,
        Stat,
      });
      const index = { Name: 'GlobalSecondaryIndexName', Value: 'ByYear' };
      const MetricDataQueries = [
        { Id: 'writes', MetricStat: stat('ConsumedWriteCapacityUnits', [table]) },
        { Id: 'index', MetricStat: stat('ConsumedWriteCapacityUnits', [table, index]), Label: 'by year' },
        {
          Id: 'puts',
          MetricStat: stat('SuccessfulRequestLatency', [table, { Name: 'Operation', Value: 'PutItem' }], 'SampleCount'),
        },
        { Id: 'slow', MetricStat: stat('SuccessfulRequestLatency', [table, { Name: 'Operation', Value: 'PutItem' }], 'p99') },
        { Id: 'both', Expression: 'writes + index' },
        { Id: 'none', MetricStat: stat('SuccessfulRequestLatency', [table]) },
        { Id: 'other', MetricStat: stat('ConsumedWriteCapacityUnits', [{ Name: 'TableName', Value: 'Other' }]) },
      ];
      const answer = await client.send(new GetMetricDataCommand({ MetricDataQueries, ...span() }));
      const results = new Map(answer.MetricDataResults.map((result) => [result.Id, result]));
      assert.deepEqual(
        [...results].map(([id, { Values, StatusCode }]) => [id, id === 'slow' ? sum(Values) > 0 : sum(Values), StatusCode]),
        [
          ['writes', 3, 'Complete'],
          ['index', 3, 'Complete'],
          ['puts', 3, 'Complete'],
          ['slow', true, 'Complete'],
          ['both', 6, 'Complete'],
          ['none', 0, 'Complete'],
          ['other', 0, 'Complete'],
        ],
      );
      assert.deepEqual(
        [results.get('writes').Label, results.get('index').Label],
        ['ConsumedWriteCapacityUnits Movies', 'by year'],
      );
      assert.equal(results.get('none').Values.length, 0, 'CloudWatch adds up no operations');
      const [first] = results.get('writes').Timestamps;
      assert.ok(first instanceof Date && first.getTime() % MINUTE === 0 && Date.now() - first < 60 * MINUTE, String(first));
      const pages = [];
      const input = { MetricDataQueries: MetricDataQueries.slice(0, 3), MaxDatapoints: 1, ...span() };
      for await (const page of paginateGetMetricData({ client }, input)) pages.push(page.MetricDataResults);
      const all = pages.flat().filter(({ Id }) => Id === 'puts');
      assert.equal(sum(all.flatMap(({ Values }) => Values)), 3);
      assert.ok(pages.length > 1 && pages.every((page) => sum(page.map(({ Values }) => Values.length)) <= 1));
    });

    test('GetMetricStatistics', async () => {
      const answer = await client.send(
        new GetMetricStatisticsCommand({
          Namespace,
          MetricName: 'SuccessfulRequestLatency',
          Dimensions: [table, { Name: 'Operation', Value: 'PutItem' }],
          Period: 3600,
          Statistics: ['SampleCount', 'Maximum'],
          ExtendedStatistics: ['p99'],
          ...span(),
        }),
      );
      assert.equal(answer.Label, 'SuccessfulRequestLatency');
      const [point] = answer.Datapoints;
      assert.ok(point.Timestamp instanceof Date);
      assert.deepEqual(
        [point.Maximum > 0, point.Unit, point.ExtendedStatistics],
        [true, 'Milliseconds', { p99: point.Maximum }],
      );
      assert.equal(sum(answer.Datapoints.map(({ SampleCount }) => SampleCount)), 3);
    });

    test('ListMetrics', async () => {
      const list = async (input) => (await client.send(new ListMetricsCommand(input))).Metrics;
      assert.deepEqual(await list({ Namespace, MetricName: 'ReturnedItemCount' }), []);
      const consumed = await list({ Namespace, MetricName: 'ConsumedReadCapacityUnits', Dimensions: [{ Name: 'TableName' }] });
      assert.deepEqual(consumed, [
        { Namespace, MetricName: 'ConsumedReadCapacityUnits', Dimensions: [table] },
        {
          Namespace,
          MetricName: 'ConsumedReadCapacityUnits',
          Dimensions: [table, { Name: 'GlobalSecondaryIndexName', Value: 'ByYear' }],
        },
      ]);
      assert.deepEqual(await list({ Namespace: 'AWS/Lambda' }), []);
    });

    test('what is wrong, and what there is not', async () => {
      const Metric = { Namespace, MetricName: 'TableCount' };
      const query = (stat) => [{ Id: 'a', MetricStat: { Metric, Period: 60, Stat: 'Maximum', ...stat } }];
      const wrong = [
        [new GetMetricDataCommand({ MetricDataQueries: query({ Period: 61 }), ...span() }), /Period must be a multiple of 60/],
        [new GetMetricDataCommand({ MetricDataQueries: query({ Stat: 'Total' }), ...span() }), /Total for parameter Stat/],
        [
          new GetMetricDataCommand({ MetricDataQueries: [{ Id: 'a', Expression: 'SEARCH("x", "Sum")' }], ...span() }),
          /^Error in expression 'a': Snowglobe does not support the function SEARCH; use one of ABS, /,
        ],
        [new GetMetricDataCommand({ MetricDataQueries: query(), ...span(), EndTime: new Date(0) }), /StartTime must be less/],
        [new PutMetricDataCommand({ Namespace, MetricData: [] }), /operations GetMetricData, GetMetricStatistics, ListMetrics/],
      ];
      for (const [command, message] of wrong) {
        await assert.rejects(client.send(command), (error) => {
          assert.match(error.message, message);
          assert.equal(error.$metadata.httpStatusCode, 400);
          return true;
        });
      }
    });
  });
}

test('CBOR is read and written as RFC 8949 has it', async () => {
  const { readCbor, writeCbor } = await load('tools/server/cbor.js');
  const value = {
    numbers: [0, 23, 24, 255, 256, 65_536, 2 ** 32, Number.MAX_SAFE_INTEGER, -1, -25, -(2 ** 33), 0.5, 1e300],
    texts: ['', 'ü', 'x'.repeat(300)],
    others: [true, false, null, new Date(1_700_000_000_500)],
    nested: { a: [{}] },
  };
  assert.deepEqual(readCbor(writeCbor(value)), value);
  const read = (hex) => readCbor(Buffer.from(hex, 'hex'));
  // Of the RFC's own examples.
  assert.deepEqual(read('9f018202039f0405ffff'), [1, [2, 3], [4, 5]]);
  assert.deepEqual(read('bf61610161629f0203ffff'), { a: 1, b: [2, 3] });
  assert.deepEqual(read('7f657374726561646d696e67ff'), 'streaming');
  const long = 'x'.repeat(200_000);
  assert.equal(readCbor(Buffer.concat([Buffer.from([0x7f]), writeCbor(long), Buffer.from([0xff])])), long);
  assert.deepEqual(read('c1fb41d452d9ec200000'), new Date(1_363_896_240_500));
  assert.deepEqual(
    [read('f93c00'), read('f97bff'), read('f90001'), read('f9c400'), read('fa47c35000')],
    [1, 65_504, 2 ** -24, -4, 1e5],
  );
  assert.deepEqual(read('5f42010243030405ff'), Uint8Array.of(1, 2, 3, 4, 5));
  assert.deepEqual([read('1bffffffffffffffff'), read('d82063612f62')], [2 ** 64, 'a/b']);
  // The limit is on depth: containers that have ended do not count.
  assert.equal(read(`${'81'.repeat(64)}00`).flat(64)[0], 0);
  assert.equal(read(`9f${'81a16161809fffc100'.repeat(100)}ff`).length, 300);
  for (const level of ['81', '9f', 'a16161', 'c0']) assert.throws(() => read(`${level.repeat(65)}00`), /nested more than 64/);
  for (const hex of ['61ff', '7f', '', '18', '61', '8201', '1c', 'ff', '0000', '5f00ff', '1f', '9f', `${'81'.repeat(100)}00`]) {
    assert.throws(() => read(hex), SyntaxError, hex);
  }
});
