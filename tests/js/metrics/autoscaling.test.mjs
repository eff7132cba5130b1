// Provisioned capacity that follows its use, on the virtual clock.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { startServer } from '../../support/server.mjs';

const MINUTE = 60_000;
const EUROPE = 'eu-west-1';
const AMERICA = 'us-east-1';
const TABLE = {
  TableName: 'Orders',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  ProvisionedThroughput: { ReadCapacityUnits: 5, WriteCapacityUnits: 1 },
};
const WRITES = { TableName: 'Orders', write: { min: 1, max: 20, target: 70 } };

async function open(t, options) {
  const db = await Snowglobe.open({ storage: 'memory', clock: 'virtual', ...options });
  t.after(() => db.close());
  await db.createTable(TABLE);
  return db;
}

/** Lets minutes pass. In each, so many units are written. */
async function pass(db, minutes, units = 0) {
  const doc = db.documentClient();
  for (let minute = 0; minute < minutes; minute += 1) {
    for (let n = 0; n < units; n += 1) await doc.put({ TableName: 'Orders', Item: { id: `${n}`, minute } });
    await db.cluster.advance(MINUTE);
  }
}

async function capacity(db) {
  const { Table } = await db.describeTable({ TableName: 'Orders' });
  return Table.ProvisionedThroughput.WriteCapacityUnits;
}

describe('autoscaling', () => {
  test('capacity goes up after two minutes above the target, and down after fifteen below it', async (t) => {
    const db = await open(t);
    assert.deepEqual(await db.autoscale(WRITES), { write: { min: 1, max: 20, target: 70 } });
    await pass(db, 1, 420);
    assert.equal(await capacity(db), 1);
    await pass(db, 1, 420);
    assert.equal(await capacity(db), 10);
    await pass(db, 14);
    assert.equal(await capacity(db), 10);
    await pass(db, 1);
    assert.equal(await capacity(db), 1);
    const points = await db.metrics.get({ metric: 'ProvisionedWriteCapacityUnits', table: 'Orders', statistic: 'Maximum' });
    assert.ok(points.some(({ value }) => value === 10));
  });

  test('capacity stays between its bounds, and throttling follows it', async (t) => {
    const db = await open(t, { cluster: { throttling: true } });
    const doc = db.documentClient({ maxAttempts: 1 });
    await db.autoscale({ TableName: 'Orders', write: { min: 3, max: 4 } });
    assert.equal(await capacity(db), 3);
    /** Writes as much as goes through in a minute. */
    const busy = async () => {
      let done = 0;
      for (let second = 0; second < 60; second += 1) {
        for (let n = 0; n < 10; n += 1) {
          await doc.put({ TableName: 'Orders', Item: { id: `${n}` } }).then(
            () => (done += 1),
            () => {},
          );
        }
        await db.cluster.advance(1000);
      }
      return done;
    };
    const before = await busy();
    await busy();
    await busy();
    assert.equal(await capacity(db), 4);
    assert.ok((await busy()) > before);
    await pass(db, 20);
    assert.equal(await capacity(db), 3);
  });

  test('a database that is opened again has the settings', async (t) => {
    const storage = new MemoryStorage();
    const first = await Snowglobe.open({ clock: 'virtual', storage, name: 'shop' });
    await first.createTable(TABLE);
    await first.autoscale(WRITES);
    await first.close();
    const db = await Snowglobe.open({ clock: 'virtual', storage, name: 'shop' });
    t.after(() => db.close());
    assert.deepEqual(await db.autoscale({ TableName: 'Orders' }), { write: { min: 1, max: 20, target: 70 } });
    await pass(db, 2, 420);
    assert.equal(await capacity(db), 10);
    assert.deepEqual(await db.autoscale({ TableName: 'Orders', write: null }), {});
    await pass(db, 20);
    assert.equal(await capacity(db), 10);
  });

  test('a snapshot has the settings, and those of replicas in other regions stay there', async (t) => {
    const write = { min: 1, max: 20, target: 70 };
    const read = { min: 2, max: 30, target: 50 };
    const regions = await Snowglobe.openRegions(['eu-west-1', 'us-east-1'], { storage: 'memory', clock: 'virtual' });
    t.after(() => regions.close());
    const [europe] = regions;
    await europe.createTable(TABLE);
    await europe.autoscale({ TableName: 'Orders', write, read });
    await europe.updateTable({ TableName: 'Orders', ReplicaUpdates: [{ Create: { RegionName: 'us-east-1' } }] });
    for (const db of regions) {
      const copy = await Snowglobe.restore(await db.snapshot(), { storage: 'memory', clock: 'virtual' });
      t.after(() => copy.close());
      assert.deepEqual(await copy.autoscale({ TableName: 'Orders' }), await db.autoscale({ TableName: 'Orders' }));
      const { Table } = await copy.describeTable({ TableName: 'Orders' });
      assert.equal(Table.Replicas, undefined);
      await pass(copy, 2, 420);
      assert.equal(await capacity(copy), 10);
    }
  });

  test('wrong options are refused', async (t) => {
    const db = await open(t);
    const refusals = [
      [undefined, /^options is undefined; it must be an object/],
      [{ ...WRITES, writes: {} }, /^Unknown option 'writes'/],
      [{ TableName: 'Orders', write: { min: 0, max: 1 } }, 'write.min is 0; it must be a positive integer'],
      [{ TableName: 'Orders', read: { min: 2, max: 1 } }, 'read.max is 1; it must be an integer of at least min'],
      [
        { TableName: 'Orders', read: { min: 1, max: 1, target: 95 } },
        'read.target is 95; it must be a percentage from 20 to 90',
      ],
    ];
    for (const [options, message] of refusals) await assert.rejects(db.autoscale(options), { name: 'TypeError', message });
    await assert.rejects(db.autoscale({ ...WRITES, TableName: 'None' }), {
      name: 'ResourceNotFoundException',
      message: 'Requested resource not found: Table: None not found',
    });
    await assert.rejects(db.autoscale({ ...WRITES, IndexName: 'none' }), {
      name: 'ResourceNotFoundException',
      message: 'Requested resource not found: Index: none not found for table: Orders',
    });
  });
});

describe('autoscaling of global tables', () => {
  async function global(t) {
    const regions = await Snowglobe.openRegions([EUROPE, AMERICA], { storage: 'memory', clock: 'virtual' });
    t.after(() => regions.close());
    const [europe, america] = regions;
    await europe.createTable(TABLE);
    const create = { TableName: 'Orders', ReplicaUpdates: [{ Create: { RegionName: AMERICA } }] };
    await assert.rejects(europe.updateTable(create), {
      name: 'ValidationException',
      message: 'Table write capacity should either be Pay-Per-Request or AutoScaled.',
    });
    await europe.autoscale(WRITES);
    await europe.updateTable(create);
    return { regions, europe, america };
  }
  const settings = (MinimumUnits, MaximumUnits, TargetValue) => ({
    MinimumUnits,
    MaximumUnits,
    ScalingPolicyUpdate: { TargetTrackingScalingPolicyConfiguration: { TargetValue } },
  });

  test('write settings hold for all replicas, read settings for one', async (t) => {
    const { regions, europe, america } = await global(t);
    const before = await europe.updateTableReplicaAutoScaling({
      TableName: 'Orders',
      ProvisionedWriteCapacityAutoScalingUpdate: settings(2, 30, 50),
      ReplicaUpdates: [{ RegionName: AMERICA, ReplicaProvisionedReadCapacityAutoScalingUpdate: settings(7, 9, 60) }],
    });
    const [old] = before.TableAutoScalingDescription.Replicas;
    assert.equal(old.ReplicaProvisionedWriteCapacityAutoScalingSettings.MaximumUnits, 20);
    await regions.replicated();
    const write = { min: 2, max: 30, target: 50 };
    assert.deepEqual(await europe.autoscale({ TableName: 'Orders' }), { write });
    assert.deepEqual(await america.autoscale({ TableName: 'Orders' }), { write, read: { min: 7, max: 9, target: 60 } });
    const { TableAutoScalingDescription: shown } = await europe.describeTableReplicaAutoScaling({ TableName: 'Orders' });
    const off = { AutoScalingDisabled: true, ScalingPolicies: [] };
    assert.deepEqual(
      shown.Replicas.map((replica) => [
        replica.RegionName,
        replica.ReplicaStatus,
        replica.ReplicaProvisionedReadCapacityAutoScalingSettings.MinimumUnits,
      ]),
      [
        [EUROPE, 'ACTIVE', undefined],
        [AMERICA, 'ACTIVE', 7],
      ],
    );
    assert.deepEqual(shown.Replicas[0].ReplicaProvisionedReadCapacityAutoScalingSettings, off);
  });

  test('all replicas get the same capacity for writes', async (t) => {
    const { regions, europe, america } = await global(t);
    await pass(europe, 2, 420);
    await regions.replicated();
    assert.deepEqual([await capacity(europe), await capacity(america)], [10, 10]);
    await pass(europe, 16);
    assert.deepEqual([await capacity(europe), await capacity(america)], [1, 1]);
  });

  test('indexes of a table with replicas scale, too: new ones from the start', async (t) => {
    const regions = await Snowglobe.openRegions([EUROPE, AMERICA], { storage: 'memory', clock: 'virtual' });
    t.after(() => regions.close());
    const [europe, america] = regions;
    const index = (IndexName) => ({
      IndexName,
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      Projection: { ProjectionType: 'KEYS_ONLY' },
      ProvisionedThroughput: TABLE.ProvisionedThroughput,
    });
    await europe.createTable({ ...TABLE, GlobalSecondaryIndexes: [index('first')] });
    await europe.autoscale(WRITES);
    const create = { TableName: 'Orders', ReplicaUpdates: [{ Create: { RegionName: AMERICA } }] };
    await assert.rejects(europe.updateTable(create), {
      name: 'ValidationException',
      message: 'GSI write capacity should either be Pay-Per-Request or AutoScaled.',
    });
    await europe.autoscale({ ...WRITES, IndexName: 'first' });
    await europe.updateTable(create);
    await europe.updateTable({
      TableName: 'Orders',
      AttributeDefinitions: TABLE.AttributeDefinitions,
      GlobalSecondaryIndexUpdates: [{ Create: index('second') }],
    });
    await regions.replicated();
    for (const db of regions) {
      assert.deepEqual(await db.autoscale({ TableName: 'Orders', IndexName: 'first' }), { write: WRITES.write });
      assert.deepEqual(await db.autoscale({ TableName: 'Orders', IndexName: 'second' }), {
        write: { min: 1, max: 10, target: 70 },
      });
    }
    assert.equal((await america.describeTable({ TableName: 'Orders' })).Table.GlobalSecondaryIndexes.length, 2);
  });

  test('errors are worded as on AWS', async (t) => {
    const { europe } = await global(t);
    await europe.createTable({ ...TABLE, TableName: 'Regional' });
    const missing = (name) => ({
      name: 'ResourceNotFoundException',
      message: `Global table with name: '${name}' does not exist.`,
    });
    await assert.rejects(europe.describeTableReplicaAutoScaling({ TableName: 'Regional' }), missing('Regional'));
    await assert.rejects(europe.updateTableReplicaAutoScaling({ TableName: 'None' }), missing('None'));
    const reads = (update) => ({
      TableName: 'Orders',
      ReplicaUpdates: [{ RegionName: EUROPE, ReplicaProvisionedReadCapacityAutoScalingUpdate: update }],
    });
    await assert.rejects(europe.updateTableReplicaAutoScaling(reads({ MinimumUnits: 1 })), {
      name: 'ValidationException',
      message:
        "Failed to update settings for global table with name: ‘Orders’: Parameters 'MaximumUnits' are required unless auto scaling is being disabled.",
    });
    await europe.updateTable({ TableName: 'Orders', BillingMode: 'PAY_PER_REQUEST' });
    await assert.rejects(
      europe.updateTableReplicaAutoScaling({
        TableName: 'Orders',
        ProvisionedWriteCapacityAutoScalingUpdate: { MinimumUnits: 1 },
      }),
      {
        name: 'ValidationException',
        message: `Failed to update global table with name ‘Orders‘. Replicas '${EUROPE}', '${AMERICA}' BillingMode is PayPerRequest. You must convert table's BillingMode to PROVISIONED to set parameters: 'MinimumUnits'.`,
      },
    );
  });
});

describe('Application Auto Scaling over HTTP', () => {
  const post = async (endpoint, operation, body, region = 'local-1') => {
    const headers = {
      'content-type': 'application/x-amz-json-1.1',
      'x-amz-target': `AnyScaleFrontendService.${operation}`,
      authorization: `AWS4-HMAC-SHA256 Credential=id/20300101/${region}/application-autoscaling/aws4_request, SignedHeaders=host, Signature=0`,
    };
    const answer = await fetch(endpoint, { method: 'POST', headers, body: JSON.stringify(body) });
    return { status: answer.status, body: await answer.json() };
  };
  const ask = async (endpoint, operation, body) => {
    const { status, body: answer } = await post(endpoint, operation, body);
    return [status, answer.__type, answer.message];
  };
  const index = { ServiceNamespace: 'dynamodb', ResourceId: 'table/Orders/index/none' };

  test('what is wrong is told by name', async (t) => {
    const server = await startServer('--memory');
    t.after(() => server.stop());
    const refusals = [
      ['Nope', {}, 'UnknownOperationException'],
      ['RegisterScalableTarget', { ServiceNamespace: 'ecs' }, 'ValidationException'],
      ['RegisterScalableTarget', { ...index, ScalableDimension: 'dynamodb:table:ReadCapacityUnits' }, 'ValidationException'],
      [
        'RegisterScalableTarget',
        { ...index, ScalableDimension: 'dynamodb:index:ReadCapacityUnits', MinCapacity: 1, MaxCapacity: 2 },
        'ResourceNotFoundException',
      ],
    ];
    for (const [operation, body, name] of refusals) {
      const [status, type] = await ask(server.endpoint, operation, body);
      assert.deepEqual([status, type], [400, name], operation);
    }
  });

  test('other services of AWS have nothing here', async (t) => {
    const server = await startServer('--memory');
    t.after(() => server.stop());
    const db = new DynamoDB({
      region: EUROPE,
      endpoint: server.endpoint,
      credentials: { accessKeyId: 'id', secretAccessKey: 's' },
    });
    t.after(() => db.destroy());
    await db.createTable(TABLE);
    const place = { ResourceId: 'table/Orders', ScalableDimension: 'dynamodb:table:WriteCapacityUnits' };
    await post(server.endpoint, 'RegisterScalableTarget', {
      ServiceNamespace: 'dynamodb',
      ...place,
      MinCapacity: 1,
      MaxCapacity: 9,
    });
    const targets = async (ServiceNamespace) => {
      const { body } = await post(server.endpoint, 'DescribeScalableTargets', { ServiceNamespace });
      return body.ScalableTargets?.length ?? body.__type;
    };
    assert.deepEqual([await targets('dynamodb'), await targets('ecs')], [1, 0]);
    assert.deepEqual([await targets('mars'), await targets()], ['ValidationException', 'ValidationException']);
    const { body } = await post(server.endpoint, 'DescribeScalingPolicies', { ServiceNamespace: 'lambda' });
    assert.deepEqual(body, { ScalingPolicies: [] });
  });

  test('a request is about the region that its signature names, and so are its ARNs', async (t) => {
    const server = await startServer('--regions', `${EUROPE},${AMERICA}`);
    t.after(() => server.stop());
    const db = new DynamoDB({
      region: AMERICA,
      endpoint: server.endpoint,
      credentials: { accessKeyId: 'id', secretAccessKey: 's' },
    });
    t.after(() => db.destroy());
    await db.createTable(TABLE);
    const place = {
      ServiceNamespace: 'dynamodb',
      ResourceId: 'table/Orders',
      ScalableDimension: 'dynamodb:table:WriteCapacityUnits',
    };
    const TargetTrackingScalingPolicyConfiguration = { TargetValue: 50 };
    await post(server.endpoint, 'RegisterScalableTarget', { ...place, MinCapacity: 1, MaxCapacity: 9 }, AMERICA);
    const policy = { ...place, PolicyName: 'mine', TargetTrackingScalingPolicyConfiguration };
    const { body: put } = await post(server.endpoint, 'PutScalingPolicy', policy, AMERICA);
    assert.match(put.PolicyARN, /^arn:aws:autoscaling:us-east-1:000000000000:scalingPolicy:/);
    const { body: there } = await post(server.endpoint, 'DescribeScalingPolicies', place, AMERICA);
    assert.deepEqual(
      there.ScalingPolicies.map(({ PolicyARN }) => PolicyARN),
      [put.PolicyARN],
    );
    const { body: here } = await post(server.endpoint, 'DescribeScalingPolicies', place, EUROPE);
    assert.deepEqual(here.ScalingPolicies, []);
  });

  test('with access keys, nobody is believed whose signature is not checked', async (t) => {
    const server = await startServer('--memory', '--access-key', 'AKIDEXAMPLE:secret');
    t.after(() => server.stop());
    const [status, type] = await ask(server.endpoint, 'DescribeScalableTargets', { ServiceNamespace: 'dynamodb' });
    assert.deepEqual([status, type], [400, 'AccessDeniedException']);
  });
});
