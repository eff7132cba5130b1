// Application Auto Scaling: what a scalable target rejects, keeps and reports.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { load } from '../support/compiled.mjs';

const { answerScaling } = await load('tools/server/autoscaling.js');

const TableName = 'fruit';
const WRITES = {
  ServiceNamespace: 'dynamodb',
  ResourceId: 'table/fruit',
  ScalableDimension: 'dynamodb:table:WriteCapacityUnits',
};
const READS = { ...WRITES, ScalableDimension: 'dynamodb:table:ReadCapacityUnits' };
const BOUNDS = { MinCapacity: 1, MaxCapacity: 20 };
const POLICY = { PolicyName: 'first', TargetTrackingScalingPolicyConfiguration: { TargetValue: 70 } };

async function call(db, operation, input) {
  const request = {
    headers: { 'x-amz-target': `AnyScaleFrontendService.${operation}` },
    body: Buffer.from(JSON.stringify(input)),
  };
  const { status, body } = await answerScaling(
    () => db,
    request,
    async () => undefined,
  );
  const output = JSON.parse(Buffer.from(body).toString());
  if (status !== 200) throw Object.assign(new Error(output.message), { name: output.__type });
  return output;
}

const createTable = (db) =>
  db.createTable({
    TableName,
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    ProvisionedThroughput: { ReadCapacityUnits: 5, WriteCapacityUnits: 5 },
  });

async function open(t, options) {
  const db = await Snowglobe.open({ storage: 'memory', clock: 'virtual', ...options });
  t.after(() => db.close());
  return db;
}

const targets = async (db, filter = WRITES) => (await call(db, 'DescribeScalableTargets', filter)).ScalableTargets;

test('on-demand tables, second policies and other metrics are rejected', async (t) => {
  const db = await open(t);
  await createTable(db);
  const invalid = (operation, input, message) =>
    assert.rejects(call(db, operation, input), { name: 'ValidationException', message });
  await invalid('RegisterScalableTarget', WRITES, /MinCapacity and MaxCapacity are required/);
  await invalid('RegisterScalableTarget', { ...WRITES, ...BOUNDS, Tags: { team: 1 } }, /tag value/);
  await call(db, 'RegisterScalableTarget', { ...WRITES, ...BOUNDS });
  const put = () => call(db, 'PutScalingPolicy', { ...WRITES, ...POLICY });
  assert.deepEqual(await put(), await put());
  await invalid(
    'PutScalingPolicy',
    { ...WRITES, ...POLICY, PolicyName: 'second' },
    'Only one TargetTrackingScaling policy for a given metric specification is allowed.',
  );
  const reads = { TargetValue: 70, PredefinedMetricSpecification: { PredefinedMetricType: 'DynamoDBReadCapacityUtilization' } };
  await invalid(
    'PutScalingPolicy',
    { ...WRITES, ...POLICY, TargetTrackingScalingPolicyConfiguration: reads },
    /only the predefined metric/,
  );
  await db.updateTable({ TableName, BillingMode: 'PAY_PER_REQUEST' });
  await invalid(
    'RegisterScalableTarget',
    { ...READS, ...BOUNDS },
    'Validation failed for scalable target. Reason: PAY_PER_REQUEST table mode is not scalable.',
  );
});

test('tags and the suspended state survive other changes, a restart and a snapshot', async (t) => {
  const storage = new MemoryStorage();
  const db = await open(t, { storage });
  const { CreationDateTime } = (await createTable(db)).TableDescription;
  const first = { ...WRITES, ...BOUNDS, Tags: { a: '1', gone: '' }, SuspendedState: { DynamicScalingInSuspended: true } };
  const { ScalableTargetARN: ResourceARN } = await call(db, 'RegisterScalableTarget', first);
  assert.match(ResourceARN, /^arn:aws:application-autoscaling:local-1:000000000000:scalable-target\/[0-9a-f]{36}$/);
  await call(db, 'RegisterScalableTarget', { ...WRITES, SuspendedState: { ScheduledScalingSuspended: true } });
  await call(db, 'TagResource', { ResourceARN, Tags: { b: '2' } });
  await call(db, 'UntagResource', { ResourceARN, TagKeys: ['gone'] });
  await call(db, 'PutScalingPolicy', { ...WRITES, ...POLICY });
  await call(db, 'DeleteScalingPolicy', { ...WRITES, ...POLICY });
  const snapshot = await db.snapshot();
  await db.close();

  // The released encoding: field 2 with the flags of target 0, and a field 4 for each tag.
  const fields = Buffer.from('02020005' + '04050001610131' + '04050001620132', 'hex');
  const stored = await Promise.all((await storage.list('')).map((key) => storage.get(key)));
  for (const bytes of [Buffer.concat(stored), Buffer.from(snapshot)]) assert.ok(bytes.includes(fields));

  const restored = await Snowglobe.restore(snapshot, { storage: 'memory', clock: 'virtual' });
  t.after(() => restored.close());
  for (const copy of [await open(t, { storage }), restored]) {
    const [{ RoleARN, ...target }] = await targets(copy);
    assert.match(RoleARN, /^arn:aws:iam::000000000000:role\/.*AWSServiceRoleForApplicationAutoScaling_DynamoDBTable$/);
    assert.deepEqual(target, {
      ...WRITES,
      ...BOUNDS,
      CreationTime: CreationDateTime / 1000,
      ScalableTargetARN: ResourceARN,
      SuspendedState: { DynamicScalingInSuspended: true, DynamicScalingOutSuspended: false, ScheduledScalingSuspended: true },
    });
    assert.deepEqual(await call(copy, 'ListTagsForResource', { ResourceARN }), { Tags: { a: '1', b: '2' } });
    await call(copy, 'DeregisterScalableTarget', WRITES);
    await assert.rejects(call(copy, 'ListTagsForResource', { ResourceARN }), { name: 'ResourceNotFoundException' });
  }
});

test('a suspended direction does not scale until it is resumed', async (t) => {
  const db = await open(t);
  await createTable(db);
  await db.autoscale({ TableName, write: { min: 1, max: 20 } });
  const capacityAfter = async (SuspendedState, minutes, units) => {
    await call(db, 'RegisterScalableTarget', { ...WRITES, SuspendedState });
    for (let minute = 0; minute < minutes; minute += 1) {
      if (units > 0) await db.documentClient().put({ TableName, Item: { id: 'a', pad: 'x'.repeat(units * 1024 - 100) } });
      await db.cluster.advance(60_000);
    }
    return (await db.describeTable({ TableName })).Table.ProvisionedThroughput.WriteCapacityUnits;
  };
  assert.equal(await capacityAfter({ DynamicScalingOutSuspended: true }, 3, 378), 5);
  assert.equal(await capacityAfter({ DynamicScalingOutSuspended: false }, 2, 378), 9);
  assert.equal(await capacityAfter({ DynamicScalingInSuspended: true }, 20, 0), 9);
  assert.equal(await capacityAfter({ DynamicScalingInSuspended: false }, 2, 0), 1);
});

test('each replica has its own read target, which exists before it has a policy', async (t) => {
  const regions = await Snowglobe.openRegions(['eu-west-1', 'us-east-1'], { storage: 'memory', clock: 'virtual' });
  t.after(() => regions.close());
  const [europe, america] = regions;
  await createTable(europe);
  await europe.autoscale({ TableName, write: { min: 1, max: 20 } });
  await europe.updateTable({ TableName, ReplicaUpdates: [{ Create: { RegionName: 'us-east-1' } }] });
  for (const [db, MaxCapacity] of [
    [europe, 30],
    [america, 40],
  ]) {
    await call(db, 'RegisterScalableTarget', { ...READS, MinCapacity: 1, MaxCapacity });
    await call(db, 'PutScalingPolicy', { ...READS, ...POLICY });
    await regions.replicated();
  }
  assert.deepEqual([(await targets(europe, READS))[0].MaxCapacity, (await targets(america, READS))[0].MaxCapacity], [30, 40]);
  const { Replicas } = (await europe.describeTableReplicaAutoScaling({ TableName })).TableAutoScalingDescription;
  assert.deepEqual(
    Replicas.map((replica) => replica.ReplicaProvisionedReadCapacityAutoScalingSettings.MaximumUnits),
    [30, 40],
  );

  const list = { ServiceNamespace: 'dynamodb', ResourceIds: [], MaxResults: 1 };
  const { ScalableTargets, NextToken } = await call(europe, 'DescribeScalableTargets', list);
  const pages = [...ScalableTargets, ...(await targets(europe, { ...list, NextToken }))];
  assert.deepEqual(
    pages.map(({ MaxCapacity }) => MaxCapacity),
    [30, 20],
  );
});
