// Tables as infrastructure tools look after them: the calls of Terraform's and CloudFormation's providers, in their order, with the
// states that they wait for and the members that they read.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { Snowglobe } from 'snowglobe';
import { serveDatabase, startServer } from '../../support/server.mjs';

const settings = { region: 'eu-west-1', credentials: { accessKeyId: 'test', secretAccessKey: 'test' }, maxAttempts: 1 };
const kinesis = 'arn:aws:kinesis:eu-west-1:123456789012:stream/changes';
const key = 'arn:aws:kms:eu-west-1:123456789012:key/1';
const string = (AttributeName) => ({ AttributeName, AttributeType: 'S' });
const hash = (AttributeName) => ({ AttributeName, KeyType: 'HASH' });
const range = (AttributeName) => ({ AttributeName, KeyType: 'RANGE' });
const units = (ReadCapacityUnits, WriteCapacityUnits) => ({ ReadCapacityUnits, WriteCapacityUnits });
const policyFor = (Resource, Action) =>
  JSON.stringify({
    Version: '2012-10-17',
    Statement: [{ Effect: 'Allow', Principal: { AWS: 'arn:aws:iam::123456789012:root' }, Action, Resource }],
  });

/** Calls and waits of both tools. `pause` lets time pass between two questions. */
function tools(sdk, TableName, pause) {
  const until = async (ask, isReached) => {
    for (;;) {
      const answer = await ask();
      if (isReached(answer)) return answer;
      await pause();
    }
  };
  /** Both ask again where AWS says that it is too early. */
  const patient = (call) =>
    until(
      () => call().catch((error) => error),
      (answer) => {
        const isEarly = /^(ContinuousBackupsUnavailable|LimitExceeded|ResourceInUse|Throttling)Exception$/.test(answer.name);
        if (answer instanceof Error && !isEarly) throw answer;
        return !isEarly;
      },
    );
  const table = async () => (await sdk.describeTable({ TableName })).Table;
  const active = () => until(table, ({ TableStatus }) => TableStatus === 'ACTIVE');
  const isSettled = (state) => !/ING$/.test(state ?? '');
  return {
    patient,
    table,
    active,
    index: (name) =>
      until(table, ({ GlobalSecondaryIndexes = [] }) => {
        const found = GlobalSecondaryIndexes.find(({ IndexName }) => IndexName === name);
        return isSettled(found?.IndexStatus);
      }),
    async update(change) {
      await patient(() => sdk.updateTable({ TableName, ...change }));
      return active();
    },
    encryption: () => until(table, ({ SSEDescription }) => isSettled(SSEDescription?.Status)),
    warm: () => until(table, ({ WarmThroughput }) => WarmThroughput.Status === 'ACTIVE'),
    async expiry(Enabled) {
      await sdk.updateTimeToLive({ TableName, TimeToLiveSpecification: { AttributeName: 'expires', Enabled } });
      await until(
        () => sdk.describeTimeToLive({ TableName }),
        ({ TimeToLiveDescription: told }) => told.TimeToLiveStatus === (Enabled ? 'ENABLED' : 'DISABLED'),
      );
    },
    async recovery(PointInTimeRecoveryEnabled, more = {}) {
      const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled, ...more };
      await patient(() => sdk.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification }));
      const status = PointInTimeRecoveryEnabled ? 'ENABLED' : 'DISABLED';
      await until(
        () => sdk.describeContinuousBackups({ TableName }),
        ({ ContinuousBackupsDescription: told }) => told.PointInTimeRecoveryDescription.PointInTimeRecoveryStatus === status,
      );
    },
    async insights(ContributorInsightsAction, IndexName) {
      await sdk.updateContributorInsights({ TableName, IndexName, ContributorInsightsAction });
      const told = await until(
        () => sdk.describeContributorInsights({ TableName, IndexName }),
        ({ ContributorInsightsStatus }) => isSettled(ContributorInsightsStatus),
      );
      assert.equal(told.ContributorInsightsStatus, `${ContributorInsightsAction}D`);
    },
    async destination(action, status) {
      await sdk[`${action}KinesisStreamingDestination`]({ TableName, StreamArn: kinesis });
      await until(
        () => sdk.describeKinesisStreamingDestination({ TableName }),
        ({ KinesisDataStreamDestinations: [found] }) => found.DestinationStatus === status,
      );
    },
    /** What both read whenever they compare a table with its description. */
    async read() {
      const Table = await table();
      const [expiry, backups, tags] = await Promise.all([
        sdk.describeTimeToLive({ TableName }),
        sdk.describeContinuousBackups({ TableName }),
        sdk.listTagsOfResource({ ResourceArn: Table.TableArn }),
      ]);
      return {
        Table,
        expiry: expiry.TimeToLiveDescription,
        recovery: backups.ContinuousBackupsDescription.PointInTimeRecoveryDescription,
        tags: Object.fromEntries(tags.Tags.map(({ Key, Value }) => [Key, Value])),
      };
    },
    async remove() {
      await patient(() => sdk.deleteTable({ TableName }));
      const gone = await until(
        () => table().catch((error) => error),
        (found) => found instanceof Error,
      );
      // Terraform looks for these words, too.
      assert.equal(gone.name, 'ResourceNotFoundException');
      assert.match(gone.message, /^Requested resource not found: Table: /);
    },
  };
}

async function terraform(sdk, pause) {
  const TableName = 'terraform';
  const tool = tools(sdk, TableName, pause);
  const AttributeDefinitions = ['pk', 'sk', 'group', 'level'].map(string);
  const byGroup = { IndexName: 'byGroup', KeySchema: [hash('group')], Projection: { ProjectionType: 'ALL' } };
  await sdk.createTable({
    TableName,
    AttributeDefinitions,
    BillingMode: 'PAY_PER_REQUEST',
    DeletionProtectionEnabled: false,
    GlobalSecondaryIndexes: [byGroup],
    KeySchema: [hash('pk'), range('sk')],
    LocalSecondaryIndexes: [
      { IndexName: 'byLevel', KeySchema: [hash('pk'), range('level')], Projection: { ProjectionType: 'KEYS_ONLY' } },
    ],
    OnDemandThroughput: { MaxReadRequestUnits: 10, MaxWriteRequestUnits: 10 },
    SSESpecification: { Enabled: true },
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
    TableClass: 'STANDARD',
    Tags: [
      { Key: 'team', Value: 'a' },
      { Key: 'old', Value: 'b' },
    ],
  });
  await tool.active();
  await tool.index('byGroup');
  await tool.expiry(true);
  await tool.recovery(true);
  const made = await tool.read();
  assert.equal(made.Table.BillingModeSummary.BillingMode, 'PAY_PER_REQUEST');
  assert.equal(made.Table.SSEDescription.Status, 'ENABLED');
  assert.equal(made.Table.LatestStreamArn, `${made.Table.TableArn}/stream/${made.Table.LatestStreamLabel}`);
  assert.deepEqual(made.Table.OnDemandThroughput, { MaxReadRequestUnits: 10, MaxWriteRequestUnits: 10 });
  assert.deepEqual([made.expiry.AttributeName, made.recovery.RecoveryPeriodInDays], ['expires', 35]);
  assert.deepEqual(made.tags, { team: 'a', old: 'b' });

  // Resources beside the table.
  const ResourceArn = made.Table.TableArn;
  await tool.insights('ENABLE');
  await tool.insights('ENABLE', 'byGroup');
  await tool.destination('enable', 'ACTIVE');
  const { RevisionId } = await sdk.putResourcePolicy({ ResourceArn, Policy: policyFor(ResourceArn, 'dynamodb:GetItem') });
  const stored = await sdk.getResourcePolicy({ ResourceArn });
  assert.equal(stored.RevisionId, RevisionId);
  assert.deepEqual(JSON.parse(stored.Policy), JSON.parse(policyFor(ResourceArn, 'dynamodb:GetItem')));

  // A change: each of these is a request of its own, because AWS refuses them together.
  await sdk.untagResource({ ResourceArn, TagKeys: ['old'] });
  await tool.patient(() => sdk.tagResource({ ResourceArn, Tags: [{ Key: 'team', Value: 'c' }] }));
  await tool.update({ TableClass: 'STANDARD_INFREQUENT_ACCESS' });
  await tool.update({ StreamSpecification: { StreamEnabled: false } });
  await tool.update({ StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' } });
  await tool.update({ OnDemandThroughput: { MaxReadRequestUnits: 20, MaxWriteRequestUnits: 10 } });
  const Projection = { ProjectionType: 'INCLUDE', NonKeyAttributes: ['name'] };
  const Create = { IndexName: 'byBoth', KeySchema: [hash('group'), range('level')], Projection };
  await tool.update({ AttributeDefinitions, GlobalSecondaryIndexUpdates: [{ Create }] });
  await tool.index('byBoth');
  await tool.update({ GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: 'byGroup' } }] });
  await tool.index('byGroup');
  await tool.update({ SSESpecification: { Enabled: false } });
  await tool.encryption();
  await tool.recovery(false);
  await tool.update({ DeletionProtectionEnabled: true });
  const changed = await tool.read();
  assert.equal(changed.Table.TableClassSummary.TableClass, 'STANDARD_INFREQUENT_ACCESS');
  assert.equal(changed.Table.StreamSpecification.StreamViewType, 'NEW_AND_OLD_IMAGES');
  assert.equal(changed.Table.OnDemandThroughput.MaxReadRequestUnits, 20);
  assert.deepEqual(
    changed.Table.GlobalSecondaryIndexes.map(({ IndexName, Projection: has }) => [IndexName, has]),
    [['byBoth', Projection]],
  );
  assert.deepEqual([changed.recovery.PointInTimeRecoveryStatus, changed.tags], ['DISABLED', { team: 'c' }]);

  await assert.rejects(sdk.deleteTable({ TableName }), /deletion protection/i);
  await tool.update({ DeletionProtectionEnabled: false });
  await tool.insights('DISABLE');
  await tool.destination('disable', 'DISABLED');
  await tool.patient(() => sdk.deleteResourcePolicy({ ResourceArn }));
  await tool.remove();
}

/** Terraform, with provisioned capacity and back to capacity on demand. */
async function provisioned(sdk, pause) {
  const tool = tools(sdk, 'provisioned', pause);
  await sdk.createTable({
    TableName: 'provisioned',
    AttributeDefinitions: [string('pk'), string('group')],
    BillingMode: 'PROVISIONED',
    KeySchema: [hash('pk')],
    ProvisionedThroughput: units(5, 5),
    GlobalSecondaryIndexes: [
      {
        IndexName: 'byGroup',
        KeySchema: [hash('group')],
        Projection: { ProjectionType: 'ALL' },
        ProvisionedThroughput: units(2, 2),
      },
    ],
    WarmThroughput: { ReadUnitsPerSecond: 12_001, WriteUnitsPerSecond: 4_001 },
  });
  await tool.active();
  await tool.index('byGroup');
  await tool.warm();
  const Update = { IndexName: 'byGroup', ProvisionedThroughput: units(3, 2) };
  await tool.update({
    BillingMode: 'PROVISIONED',
    ProvisionedThroughput: units(6, 5),
    GlobalSecondaryIndexUpdates: [{ Update }],
  });
  await tool.index('byGroup');
  await tool.update({ WarmThroughput: { ReadUnitsPerSecond: 12_002, WriteUnitsPerSecond: 4_002 } });
  const { ProvisionedThroughput: own, GlobalSecondaryIndexes, WarmThroughput } = await tool.warm();
  assert.deepEqual([own.ReadCapacityUnits, WarmThroughput.ReadUnitsPerSecond], [6, 12_002]);
  assert.equal(GlobalSecondaryIndexes[0].ProvisionedThroughput.ReadCapacityUnits, 3);
  const { BillingModeSummary } = await tool.update({ BillingMode: 'PAY_PER_REQUEST' });
  assert.equal(BillingModeSummary.BillingMode, 'PAY_PER_REQUEST');
  await tool.remove();
}

/** CloudFormation, which deploys what the AWS CDK writes. It reads everything that describes a table, also what was never set. */
async function cloudFormation(sdk, pause) {
  const TableName = 'Stack-Orders-1A2B3C';
  const tool = tools(sdk, TableName, pause);
  const { TableDescription } = await sdk.createTable({
    TableName,
    AttributeDefinitions: [string('pk')],
    KeySchema: [hash('pk')],
    BillingMode: 'PAY_PER_REQUEST',
    SSESpecification: { Enabled: true, SSEType: 'KMS', KMSMasterKeyId: key },
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
    Tags: [{ Key: 'stack', Value: 'Orders' }],
  });
  const ResourceArn = TableDescription.TableArn;
  await tool.active();
  await assert.rejects(sdk.getResourcePolicy({ ResourceArn }), { name: 'PolicyNotFoundException' });
  await sdk.putResourcePolicy({ ResourceArn, Policy: policyFor(ResourceArn, 'dynamodb:Query') });
  await tool.recovery(true, { RecoveryPeriodInDays: 7 });
  const made = await tool.read();
  assert.deepEqual([made.Table.SSEDescription.SSEType, made.Table.SSEDescription.KMSMasterKeyArn], ['KMS', key]);
  assert.deepEqual([made.recovery.RecoveryPeriodInDays, made.expiry.TimeToLiveStatus], [7, 'DISABLED']);
  const insights = await sdk.describeContributorInsights({ TableName });
  assert.equal(insights.ContributorInsightsStatus, 'DISABLED');
  assert.deepEqual((await sdk.describeKinesisStreamingDestination({ TableName })).KinesisDataStreamDestinations, []);
  await tool.insights('ENABLE');
  await tool.destination('enable', 'ACTIVE');
  await tool.expiry(true);
  await tool.remove();
}

const lifecycles = { terraform, 'terraform, provisioned capacity': provisioned, cloudFormation };

describe('against snowglobe serve', () => {
  let server;
  let sdk;
  before(async () => {
    server = await startServer('--memory');
    sdk = new DynamoDB({ ...settings, endpoint: server.endpoint });
  });
  after(async () => {
    sdk.destroy();
    await server.stop();
  });
  for (const [name, lifecycle] of Object.entries(lifecycles)) {
    test(name, () => lifecycle(sdk, () => new Promise((resolve) => setTimeout(resolve, 5))));
  }

  test('STS names the account, which Terraform puts into the ids of contributor insights', async () => {
    const answer = await fetch(server.endpoint, {
      method: 'POST',
      headers: { 'content-type': 'application/x-www-form-urlencoded' },
      body: 'Action=GetCallerIdentity&Version=2011-06-15',
    });
    assert.equal(answer.status, 200);
    assert.match(await answer.text(), /<Account>000000000000<\/Account>/);
  });
});

test('with states that last, as on AWS', async (t) => {
  const db = await Snowglobe.open({ storage: 'memory', clock: 'virtual', cluster: { transientStates: true } });
  const server = await serveDatabase(db);
  const sdk = new DynamoDB({ ...settings, endpoint: server.endpoint });
  t.after(async () => {
    sdk.destroy();
    await server.stop();
    await db.close();
  });
  for (const lifecycle of Object.values(lifecycles)) await lifecycle(sdk, () => db.cluster.advance(1_000));
});
