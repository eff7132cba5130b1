// CloudWatch's metrics by boto3, which asks in CBOR.

import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { startServer } from '../support/server.mjs';

const python = process.env.PYTHON ?? 'python3';
const found = spawnSync(python, ['-c', 'import boto3']);
const missing = found.status === 0 ? false : `${python} has no boto3: run \`npm test -- python\`, which installs it`;

const program = `
import datetime, sys
import boto3
from botocore.exceptions import ClientError
own = dict(endpoint_url=sys.argv[1], region_name='local-1', aws_access_key_id='a', aws_secret_access_key='a')
dynamodb = boto3.resource('dynamodb', **own)
table = dynamodb.create_table(TableName='Movies', BillingMode='PAY_PER_REQUEST',
    KeySchema=[{'AttributeName': 'id', 'KeyType': 'HASH'}], AttributeDefinitions=[{'AttributeName': 'id', 'AttributeType': 'S'}])
for id in 'abc':
    table.put_item(Item={'id': id})
cloudwatch = boto3.client('cloudwatch', **own)
now = datetime.datetime.now(datetime.timezone.utc)
hour = datetime.timedelta(hours=1)
metric = {'Namespace': 'AWS/DynamoDB', 'MetricName': 'ConsumedWriteCapacityUnits', 'Dimensions': [{'Name': 'TableName', 'Value': 'Movies'}]}
data = cloudwatch.get_metric_data(StartTime=now - hour, EndTime=now + hour,
    MetricDataQueries=[{'Id': 'a', 'MetricStat': {'Metric': metric, 'Period': 60, 'Stat': 'Sum'}}])
result = data['MetricDataResults'][0]
assert sum(result['Values']) == 3, data
assert abs(result['Timestamps'][0] - now) < hour, data
statistics = cloudwatch.get_metric_statistics(StartTime=now - hour, EndTime=now + hour, Period=60, Statistics=['Sum'], **metric)
assert sum(point['Sum'] for point in statistics['Datapoints']) == 3, statistics
assert metric in [one for page in cloudwatch.get_paginator('list_metrics').paginate() for one in page['Metrics']]
try:
    cloudwatch.describe_alarms()
    raise AssertionError('there are no alarms')
except ClientError as error:
    assert 'GetMetricData' in error.response['Error']['Message'], error
print('done')
`;

test('boto3 reads metrics', { skip: missing }, async (t) => {
  const server = await startServer('--memory');
  t.after(() => server.stop());
  const { stdout } = await promisify(execFile)(python, ['-c', program, server.endpoint], { timeout: 120_000 });
  assert.equal(stdout, 'done\n');
});
