// ARNs of other regions, and the streams of replicas.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { serveDatabase } from '../../support/server.mjs';

const NAMES = ['us-east-1', 'us-east-2', 'us-west-2'];
const TableName = 'fruit';
const key = (AttributeName) => [{ AttributeName, KeyType: 'HASH' }];
const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: ['id', 'colour'].map((AttributeName) => ({ AttributeName, AttributeType: 'S' })),
  KeySchema: key('id'),
  GlobalSecondaryIndexes: [{ IndexName: 'colours', KeySchema: key('colour'), Projection: { ProjectionType: 'ALL' } }],
};
const ARN = `arn:aws:dynamodb:${NAMES[0]}:000000000000:table/${TableName}`;
const TARGET = { TargetTableName: TableName, SSESpecificationOverride: { Enabled: true } };
const LATEST = { ...TARGET, SourceTableArn: ARN, UseLatestRestorableTime: true };

async function open(t, options) {
  const regions = await Snowglobe.openRegions(NAMES, { storage: 'memory', clock: 'virtual', history: 1, ...options });
  t.after(() => regions.close());
  return regions;
}

const put = (db, id) => db.documentClient().put({ TableName, Item: { id, colour: 'green' } });
const ids = async (db, IndexName) =>
  (await db.documentClient().scan({ TableName, IndexName })).Items.map(({ id }) => id).sort();
const replicas = (...names) => names.map((RegionName) => ({ Create: { RegionName } }));

describe('cross-region restores', () => {
  for (const [title, options] of Object.entries({
    'without latency': {},
    'with latency and transient states': { cluster: { transientStates: true, network: { latencyMs: [1, 5] } } },
  })) {
    test(`copy a backup or a point in time, durably, ${title}`, async (t) => {
      const storage = new MemoryStorage();
      const regions = await open(t, { storage, ...options });
      const [source, second, third] = regions;
      await source.createTable(TABLE);
      await source.cluster.advance(60_000);
      await put(source, 'apple');
      await source.cluster.advance(600_000);
      await put(source, 'pear');
      const { BackupArn } = (await source.createBackup({ TableName, BackupName: 'both' })).BackupDetails;
      await source.cluster.advance(2_000);
      await put(source, 'lime');
      await source.compact();

      const { TableDescription } = await new DynamoDB(second.clientConfig()).restoreTableFromBackup({ ...TARGET, BackupArn });
      const { TableArn, RestoreSummary, SSEDescription } = TableDescription;
      assert.deepEqual(
        [TableArn, RestoreSummary.SourceTableArn, RestoreSummary.SourceBackupArn, SSEDescription.SSEType],
        [ARN.replace(NAMES[0], NAMES[1]), ARN, BackupArn, 'KMS'],
      );
      await third.restoreTableToPointInTime(LATEST);
      await source.cluster.advance(60_000);
      const contents = (all) => Promise.all([...all].flatMap((db) => [ids(db), ids(db, 'colours')]));
      const expected = [['apple', 'lime', 'pear'], ['apple', 'pear'], ['apple']].flatMap((items) => [items, items]);
      assert.deepEqual(await contents(regions), expected);
      await regions.close();
      assert.deepEqual(await contents(await open(t, { storage })), expected);
    });
  }

  test('are validated by both regions', async (t) => {
    const [source, target] = await open(t);
    await source.createTable(TABLE);
    const { BackupArn } = (await source.createBackup({ TableName, BackupName: 'empty' })).BackupDetails;
    const unencrypted = { SSESpecificationOverride: undefined };
    const message = /sseSpecificationOverride must be provided for cross-region restores/;
    await assert.rejects(target.restoreTableFromBackup({ ...TARGET, BackupArn, ...unencrypted }), { message });
    await assert.rejects(target.restoreTableFromBackup({ ...TARGET, BackupArn: BackupArn.replace('/0', '/1') }), {
      name: 'BackupNotFoundException',
    });
    for (const [change, name] of [
      [unencrypted, 'ValidationException'],
      [{ SourceTableArn: `${ARN}s` }, 'TableNotFoundException'],
      [{ SourceTableArn: ARN.replace(NAMES[0], 'eu-west-1') }, 'TableNotFoundException'],
      [{ UseLatestRestorableTime: false, RestoreDateTime: new Date(1000) }, 'InvalidRestoreTimeException'],
    ]) {
      await assert.rejects(target.restoreTableToPointInTime({ ...LATEST, ...change }), { name });
    }
    await target.restoreTableToPointInTime(LATEST);
    await assert.rejects(target.restoreTableToPointInTime(LATEST), { name: 'TableAlreadyExistsException' });
    await source.close();
    await assert.rejects(target.restoreTableToPointInTime({ ...LATEST, TargetTableName: 'other' }), {
      name: 'InternalServerError',
    });
  });

  test("obey the source table's policy", async (t) => {
    const credentials = { accessKeyId: 'KEY', secretAccessKey: 'secret' };
    const [source, target] = await open(t, { clock: 'real', credentials: { KEY: 'secret' } });
    await source.createTable(TABLE);
    const Statement = { Effect: 'Deny', Principal: '*', Action: 'dynamodb:RestoreTableToPointInTime', Resource: ARN };
    await source.putResourcePolicy({ ResourceArn: ARN, Policy: JSON.stringify({ Statement }) });
    const server = await serveDatabase(target);
    t.after(() => server.stop());
    const client = new DynamoDB({ endpoint: server.endpoint, region: NAMES[1], credentials });
    t.after(() => client.destroy());
    await assert.rejects(client.restoreTableToPointInTime(LATEST), { name: 'AccessDeniedException' });
    await source.deleteResourcePolicy({ ResourceArn: ARN });
    assert.equal((await client.restoreTableToPointInTime(LATEST)).TableDescription.TableName, TableName);
  });
});

test("a replica cannot be addressed by another region's ARN", async (t) => {
  const [home, other] = await open(t);
  await home.createTable(TABLE);
  await home.updateTable({ TableName: ARN, ReplicaUpdates: replicas(NAMES[1]) });
  const Key = { id: { S: 'apple' } };
  for (const [method, input] of Object.entries({
    updateContinuousBackups: { TableName: ARN, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } },
    describeTable: { TableName: ARN },
    getItem: { TableName: ARN, Key },
    batchGetItem: { RequestItems: { [ARN]: { Keys: [Key] } } },
    transactWriteItems: { TransactItems: [{ Delete: { TableName: ARN, Key } }] },
  })) {
    await home[method](input);
    const message = `1 validation error detected: Invalid AWS region in '${ARN}'`;
    await assert.rejects(other[method](input), { name: 'ValidationException', message });
  }
});

describe("a replica's stream", () => {
  const enable = { TableName, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } };
  const disable = { TableName, StreamSpecification: { StreamEnabled: false } };

  test('is always on with eventual consistency', async (t) => {
    const [home] = await open(t);
    await home.createTable(TABLE);
    await home.updateTable({ TableName, ReplicaUpdates: replicas(NAMES[1]) });
    await assert.rejects(home.updateTable(enable), /already has an enabled stream/);
    await assert.rejects(home.updateTable(disable), /Disabling Stream is not allowed/);
  });

  test('is a setting of one region with strong consistency', async (t) => {
    const regions = await open(t);
    const [home, other] = regions;
    await home.createTable(TABLE);
    await home.updateTable({ TableName, MultiRegionConsistency: 'STRONG', ReplicaUpdates: replicas(...NAMES.slice(1)) });
    const streams = async () => {
      await regions.replicated();
      const tables = await Promise.all([...regions].map((db) => db.describeTable({ TableName })));
      return tables.map(({ Table }) => Table.StreamSpecification?.StreamEnabled === true);
    };
    await other.updateTable(enable);
    assert.deepEqual(await streams(), [false, true, false]);
    // Only the rest of a combined change replicates.
    const Update = { IndexName: 'colours', OnDemandThroughput: { MaxWriteRequestUnits: 50 } };
    await home.updateTable({ ...enable, GlobalSecondaryIndexUpdates: [{ Update }] });
    await other.updateTable(disable);
    assert.deepEqual(await streams(), [true, false, false]);
    const [index] = (await other.describeTable({ TableName })).Table.GlobalSecondaryIndexes;
    assert.equal(index.OnDemandThroughput.MaxWriteRequestUnits, 50);
  });
});
