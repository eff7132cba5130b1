// Resource policies apply to every operation, and warn about what they cannot evaluate.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { DynamoDBStreams } from '@aws-sdk/client-dynamodb-streams';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { operationNames } from '../../../target/js/database/client/operations.js';
import { ACCOUNT, denying, fruit, KEY } from './support.mjs';

const options = { storage: 'memory', account: ACCOUNT, credentials: { KEY: KEY.secretAccessKey } };
const TableName = 'fruit';
const Key = { id: { S: 'fig' } };

/** The operations that no resource policy decides on: they access no existing table, or only list or describe jobs. */
const WITHOUT_POLICY = [
  ...['CreateTable', 'ImportTable', 'DescribeEndpoints', 'DescribeLimits'],
  ...[
    'ListTables',
    'ListBackups',
    'ListExports',
    'ListImports',
    'ListBulkOperations',
    'ListContributorInsights',
    'ListStreams',
  ],
  ...['DescribeExport', 'DescribeImport', 'DescribeBulkOperation'],
  // The legacy version of global tables, of which none can exist.
  ...['CreateGlobalTable', 'DescribeGlobalTable', 'DescribeGlobalTableSettings', 'ListGlobalTables'],
  ...['UpdateGlobalTable', 'UpdateGlobalTableSettings'],
];

/** Creates a table with every feature, and returns a valid request for each other operation. */
async function prepare(db) {
  const near = { IndexName: 'near', VectorAttribute: { AttributeName: 'v' }, Dimensions: 1, DistanceFunction: 'COSINE' };
  const { TableDescription } = await db.createTable({
    ...fruit,
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
    VectorIndexes: [{ ...near, Projection: { ProjectionType: 'ALL' } }],
  });
  const { TableArn, LatestStreamArn: StreamArn } = TableDescription;
  const recovery = { TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } };
  await db.updateContinuousBackups(recovery);
  const { BackupArn } = (await db.createBackup({ TableName, BackupName: 'nightly' })).BackupDetails;
  const [{ ShardId }] = (await db.describeStream({ StreamArn })).StreamDescription.Shards;
  const shard = { StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' };
  const { ShardIterator } = await db.getShardIterator(shard);
  const kinesis = { TableName, StreamArn: `arn:aws:kinesis:eu-west-1:${ACCOUNT}:stream/changes` };
  await db.enableKinesisStreamingDestination(kinesis);
  const bulk = {
    TableName,
    InputS3Configuration: { S3Bucket: 'bucket', InputFormat: 'DYNAMODB_JSON' },
    OutputS3Configuration: { OutputType: ['ERROR'] },
  };
  const { BulkOperationArn } = (await db.startBulkPutItems(bulk)).BulkOperationDescription;
  const Statement = "SELECT * FROM fruit WHERE id = 'fig'";
  const table = { TableName };
  const resource = { ResourceArn: TableArn };
  return {
    BatchExecuteStatement: { Statements: [{ Statement }] },
    BatchGetItem: { RequestItems: { fruit: { Keys: [Key] } } },
    BatchWriteItem: { RequestItems: { fruit: [{ DeleteRequest: { Key } }] } },
    CancelBulkOperation: { BulkOperationArn },
    CreateBackup: { TableName, BackupName: 'another' },
    DeleteBackup: { BackupArn },
    DeleteItem: { TableName, Key },
    DeleteResourcePolicy: resource,
    DeleteTable: table,
    DescribeBackup: { BackupArn },
    DescribeContinuousBackups: table,
    DescribeContributorInsights: table,
    DescribeKinesisStreamingDestination: table,
    DescribeStream: { StreamArn },
    DescribeTable: table,
    DescribeTableReplicaAutoScaling: table,
    DescribeTimeToLive: table,
    DisableKinesisStreamingDestination: kinesis,
    EnableKinesisStreamingDestination: kinesis,
    ExecuteStatement: { Statement },
    ExecuteTransaction: { TransactStatements: [{ Statement }] },
    ExportTableToPointInTime: { TableArn, S3Bucket: 'bucket' },
    GetItem: { TableName, Key },
    GetRecords: { ShardIterator },
    GetResourcePolicy: resource,
    GetShardIterator: shard,
    ListTagsOfResource: resource,
    PutItem: { TableName, Item: Key },
    PutResourcePolicy: denying(TableArn, 'dynamodb:Scan'),
    Query: { TableName, KeyConditionExpression: 'id = :id', ExpressionAttributeValues: { ':id': Key.id } },
    RestoreTableFromBackup: { BackupArn, TargetTableName: 'copy' },
    RestoreTableToPointInTime: { SourceTableName: TableName, TargetTableName: 'copy', UseLatestRestorableTime: true },
    Scan: table,
    SearchVectors: { TableName, IndexName: 'near', SearchVector: [{ N: '1' }], TopK: 1 },
    StartBulkPutItems: bulk,
    TagResource: { ...resource, Tags: [{ Key: 'stage', Value: 'live' }] },
    TransactGetItems: { TransactItems: [{ Get: { TableName, Key } }] },
    TransactWriteItems: { TransactItems: [{ Delete: { TableName, Key } }] },
    UntagResource: { ...resource, TagKeys: ['stage'] },
    UpdateContinuousBackups: recovery,
    UpdateContributorInsights: { TableName, ContributorInsightsAction: 'ENABLE' },
    UpdateItem: { TableName, Key },
    UpdateKinesisStreamingDestination: {
      ...kinesis,
      UpdateKinesisStreamingConfiguration: { ApproximateCreationDateTimePrecision: 'MICROSECOND' },
    },
    UpdateTable: { TableName, DeletionProtectionEnabled: true },
    UpdateTableReplicaAutoScaling: { TableName, ProvisionedWriteCapacityAutoScalingUpdate: { AutoScalingDisabled: true } },
    UpdateTimeToLive: { TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } },
  };
}

test('a Deny for everybody stops every operation that reads or changes a table', async (t) => {
  const regions = await Snowglobe.openRegions(['eu-west-1', 'us-east-1'], {
    ...options,
    buckets: { bucket: new MemoryStorage() },
  });
  t.after(() => regions.close());
  const [db] = regions;
  const requests = await prepare(db);
  assert.deepEqual([...Object.keys(requests), ...WITHOUT_POLICY].sort(), [...operationNames].sort());
  await db.updateTable({ TableName, ReplicaUpdates: [{ Create: { RegionName: 'us-east-1' } }] });
  await regions.replicated();
  const { TableArn } = requests.ExportTableToPointInTime;
  const { StreamArn } = requests.DescribeStream;
  for (const arn of [TableArn, StreamArn]) await db.putResourcePolicy(denying(arn, 'dynamodb:*'));
  const clients = [new DynamoDB(db.clientConfig()), new DynamoDBStreams(db.clientConfig())];
  const others = [
    ['RestoreTableToPointInTime', { SourceTableArn: TableArn, TargetTableName: 'copy', UseLatestRestorableTime: true }],
    ['GetResourcePolicy', { ResourceArn: StreamArn }],
  ];
  const outcomes = {};
  for (const [name, input] of [...Object.entries(requests), ...others]) {
    const method = name[0].toLowerCase() + name.slice(1);
    const client = clients.find((one) => method in one);
    const error = await client[method](input).then(
      () => 'allowed',
      (cause) => cause,
    );
    if (!/with an explicit deny/.test(error.message)) outcomes[name] = String(error);
  }
  assert.deepEqual(outcomes, {});
});

test("a stream's policy applies however its ARN is written", async (t) => {
  const db = await Snowglobe.open(options);
  t.after(() => db.close());
  const created = await db.createTable({ ...fruit, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } });
  const arn = created.TableDescription.LatestStreamArn;
  await db.putResourcePolicy(denying(arn, 'dynamodb:DescribeStream'));
  const streams = new DynamoDBStreams(db.clientConfig());
  for (const StreamArn of [arn, arn.replace(ACCOUNT, '1'), arn.replace('local-1', 'eu-west-1')]) {
    await assert.rejects(streams.describeStream({ StreamArn }), { name: 'AccessDeniedException' }, StreamArn);
  }
});

test("naming a stream does not replace the table's policy with the stream's", async (t) => {
  const db = await Snowglobe.open(options);
  t.after(() => db.close());
  const created = await db.createTable({ ...fruit, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } });
  const { TableArn, LatestStreamArn: StreamArn } = created.TableDescription;
  await db.putResourcePolicy(denying(TableArn, 'dynamodb:EnableKinesisStreamingDestination'));
  const enabled = new DynamoDB(db.clientConfig()).enableKinesisStreamingDestination({ TableName, StreamArn });
  await assert.rejects(enabled, { name: 'AccessDeniedException' });
});

test('a condition on the time follows the clock of the database', async (t) => {
  const db = await Snowglobe.open({ ...options, clock: { virtual: Date.UTC(2030, 0, 1) } });
  t.after(() => db.close());
  const { TableArn } = (await db.createTable(fruit)).TableDescription;
  await db.putResourcePolicy(denying(TableArn, 'dynamodb:Scan', { DateGreaterThan: { 'aws:CurrentTime': '2030-01-02' } }));
  const client = new DynamoDB(db.clientConfig());
  await client.scan({ TableName });
  db.cluster.advance(25 * 3_600_000);
  await assert.rejects(client.scan({ TableName }), { name: 'AccessDeniedException' });
});

test('attaching a policy warns about keys that cannot be known', async (t) => {
  const warn = t.mock.method(console, 'warn', () => {});
  const warnings = () => {
    const lines = warn.mock.calls.map((call) => call.arguments[0]);
    warn.mock.resetCalls();
    return lines;
  };
  const db = await Snowglobe.open(options);
  t.after(() => db.close());
  const arn = `arn:aws:dynamodb:local-1:${ACCOUNT}:table/fruit`;
  const on = (key) => denying(arn, 'dynamodb:Scan', { StringNotEquals: { [key]: 'x' } });
  await db.createTable({ ...fruit, ResourcePolicy: on('aws:SourceVpc').Policy });
  assert.deepEqual(warnings(), [
    'snowglobe: resource policy of fruit: the condition key aws:SourceVpc cannot be known here, and is absent from every request',
  ]);
  await new DynamoDB(db.clientConfig()).putResourcePolicy(on('aws:SourceIp'));
  assert.match(warnings().join(), /aws:SourceIp is known only for requests to `snowglobe serve`/);
  await db.putResourcePolicy(on('aws:ResourceTag/stage'));
  assert.deepEqual(warnings(), []);
  warn.mock.mockImplementation(() => assert.fail('a console that throws'));
  await db.putResourcePolicy(on('aws:PrincipalOrgID'));
  assert.match((await db.getResourcePolicy({ ResourceArn: arn })).Policy, /PrincipalOrgID/);
});
