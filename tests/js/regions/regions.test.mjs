// Several regions in one process, with global tables.

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { CloudWatch } from '@aws-sdk/client-cloudwatch';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { scaled } from '../../support/scale.mjs';
import { startServer } from '../../support/server.mjs';

const EUROPE = 'eu-west-1';
const AMERICA = 'us-east-1';
const ASIA = 'ap-south-1';
const TABLE = {
  TableName: 'Orders',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};
const create = (RegionName) => ({ TableName: 'Orders', ReplicaUpdates: [{ Create: { RegionName } }] });
const drop = (RegionName) => ({ TableName: 'Orders', ReplicaUpdates: [{ Delete: { RegionName } }] });
/** What a region knows of the replicas in others; `undefined` if it has no table. */
const replicas = async (db) => {
  const { TableNames } = await db.listTables();
  if (TableNames.length === 0) return undefined;
  const { Table } = await db.describeTable({ TableName: 'Orders' });
  return (Table.Replicas ?? []).map(({ RegionName, ReplicaStatus }) => `${RegionName} ${ReplicaStatus}`);
};

async function open(t, names = [EUROPE, AMERICA], options = {}) {
  const regions = await Snowglobe.openRegions(names, { storage: 'memory', clock: 'virtual', seed: 7, ...options });
  t.after(() => regions.close());
  return regions;
}
/** Two regions with a global table that takes 100 ms from one to the other. */
async function global(t, options) {
  const regions = await open(t, undefined, options);
  const [europe, america] = regions;
  await europe.createTable(TABLE);
  await europe.documentClient().put({ TableName: 'Orders', Item: { id: 'old' } });
  await europe.updateTable(create(AMERICA));
  regions.setNetwork({ latencyMs: [100, 100] });
  return { regions, europe, america, here: europe.documentClient(), there: america.documentClient() };
}
const put = (doc, id, n) => doc.put({ TableName: 'Orders', Item: { id, n } });
const read = async (doc, id) => (await doc.get({ TableName: 'Orders', Key: { id }, ConsistentRead: true })).Item?.n;

describe('regions', () => {
  test('a replica has the rows of its source, and is described as AWS does', async (t) => {
    const { europe, america, there } = await global(t);
    assert.equal((await there.scan({ TableName: 'Orders' })).Count, 1);
    const { Table: here } = await europe.describeTable({ TableName: 'Orders' });
    const { Table: far } = await america.describeTable({ TableName: 'Orders' });
    assert.deepEqual(
      [here, far].map(({ TableStatus, TableArn, Replicas, GlobalTableVersion, StreamSpecification }) => [
        TableStatus,
        TableArn,
        Replicas.map(({ RegionName, ReplicaStatus }) => [RegionName, ReplicaStatus]),
        GlobalTableVersion,
        StreamSpecification.StreamViewType,
      ]),
      [
        [
          'ACTIVE',
          `arn:aws:dynamodb:${EUROPE}:000000000000:table/Orders`,
          [[AMERICA, 'ACTIVE']],
          '2019.11.21',
          'NEW_AND_OLD_IMAGES',
        ],
        [
          'ACTIVE',
          `arn:aws:dynamodb:${AMERICA}:000000000000:table/Orders`,
          [[EUROPE, 'ACTIVE']],
          '2019.11.21',
          'NEW_AND_OLD_IMAGES',
        ],
      ],
    );
    assert.notEqual(here.TableId, far.TableId);
  });

  test('writes of one region stay where they arrive faster than they are written', async (t) => {
    for (const seed of [3, 4]) {
      const { regions, europe, here, there } = await global(t, { seed });
      for (const db of regions) db.cluster.setNetwork({ latencyMs: [50, 100] });
      const writes = [];
      for (let n = 1; n <= 20; n += 1) {
        writes.push(put(here, 'a', n));
        europe.cluster.advance(5);
      }
      await Promise.all(writes);
      const last = await read(here, 'a');
      await regions.replicated();
      assert.deepEqual([await read(here, 'a'), await read(there, 'a'), regions.lostWrites], [last, last, 0], `seed ${seed}`);
    }
  });

  test('writes arrive later, and the latest wins everywhere', async (t) => {
    const { regions, europe, here, there } = await global(t);
    await put(here, 'a', 1);
    assert.equal(await read(there, 'a'), undefined);
    await europe.cluster.advance(100);
    assert.equal(await read(there, 'a'), 1);
    await put(there, 'a', 2);
    await put(here, 'a', 3);
    await here.delete({ TableName: 'Orders', Key: { id: 'old' } });
    await regions.replicated();
    assert.deepEqual([await read(here, 'a'), await read(there, 'a')], [3, 3]);
    assert.equal(regions.lostWrites, 1);
    assert.deepEqual(
      [(await here.scan({ TableName: 'Orders' })).Count, (await there.scan({ TableName: 'Orders' })).Count],
      [1, 1],
    );
  });

  test('writes that restore an item win over an earlier write of another region', async (t) => {
    const { europe, here, there } = await global(t);
    await put(here, 'lock', 0);
    await europe.cluster.advance(1000);
    await put(here, 'lock', 1);
    await europe.cluster.advance(10);
    await Promise.all([put(there, 'lock', 2), put(there, 'lock', 0)]);
    await europe.cluster.advance(1000);
    assert.deepEqual([await read(here, 'lock'), await read(there, 'lock')], [0, 0]);
  });

  test('writes also arrive where messages take time within a region', async (t) => {
    const regions = await open(t, undefined, { cluster: { network: { latencyMs: [1, 5] } } });
    const [europe, america] = regions;
    await europe.createTable(TABLE);
    await europe.updateTable(create(AMERICA));
    await europe.cluster.advance(100);
    await put(europe.documentClient(), 'a', 1);
    await regions.replicated();
    assert.equal(await read(america.documentClient(), 'a'), 1);
  });

  test('settings are also shared where messages take time within a region', async (t) => {
    const regions = await open(t, undefined, { cluster: { network: { latencyMs: [1, 5] } } });
    const [europe, america] = regions;
    await europe.createTable(TABLE);
    await europe.updateTable(create(AMERICA));
    await europe.cluster.advance(100);
    await europe.updateTimeToLive({ TableName: 'Orders', TimeToLiveSpecification: { Enabled: true, AttributeName: 'until' } });
    await europe.cluster.advance(100);
    const { TimeToLiveDescription } = await america.describeTimeToLive({ TableName: 'Orders' });
    assert.equal(TimeToLiveDescription.AttributeName, 'until');
  });

  test('what is written while regions are cut off arrives when they are joined again', async (t) => {
    const { regions, here, there } = await global(t);
    regions.cut([EUROPE], [AMERICA]);
    await put(here, 'a', 1);
    await put(there, 'a', 2);
    await put(there, 'b', 1);
    await regions.replicated();
    assert.deepEqual([await read(here, 'a'), await read(there, 'a')], [1, 2]);
    regions.heal();
    await regions.replicated();
    assert.deepEqual([await read(here, 'a'), await read(there, 'a'), await read(here, 'b')], [2, 2, 1]);
  });

  test('all replicas become equal, whatever is written, cut, made, dropped and restarted: by seeds', async () => {
    const names = [EUROPE, AMERICA, ASIA];
    for (let seed = 1; seed <= scaled(3, 10); seed += 1) {
      const options = { clock: 'virtual', seed, storage: new MemoryStorage(), name: 'shop' };
      const start = async () => {
        const opened = await Snowglobe.openRegions(names, options);
        opened.setNetwork({ latencyMs: [20, 200] });
        return opened;
      };
      let regions = await start();
      await regions.get(EUROPE).createTable(TABLE);
      const replicas = new Set([EUROPE]);
      let random = seed;
      const below = (bound) => {
        random = (random * 48_271) % 2_147_483_647;
        return random % bound;
      };
      for (let n = 0; n < 150; n += 1) {
        const region = [...replicas][below(replicas.size)];
        const doc = regions.get(region).documentClient();
        const id = `${below(6)}`;
        if (below(5) === 0) await doc.delete({ TableName: 'Orders', Key: { id } });
        else await put(doc, id, n);
        if (below(4) === 0) await regions.get(EUROPE).cluster.advance(below(60));
        if (below(40) === 0) regions.cut([names[below(3)]], [names[below(3)]]);
        if (below(20) === 0) regions.heal();
        if (below(25) === 0) {
          const other = names[1 + below(2)];
          if (replicas.delete(other)) await regions.get(EUROPE).updateTable(drop(other));
          else {
            await regions.get(region).updateTable(create(other));
            replicas.add(other);
          }
        }
        if (below(40) === 0) {
          await regions.close();
          regions = await start();
        }
      }
      regions.heal();
      await regions.replicated();
      const byId = (a, b) => (a.id < b.id ? -1 : 1);
      const rows = async (region) => {
        const { Items } = await regions.get(region).documentClient().scan({ TableName: 'Orders' });
        return Items.sort(byId);
      };
      const expected = await rows(EUROPE);
      for (const region of replicas) assert.deepEqual(await rows(region), expected, `seed ${seed}: ${region}`);
      await regions.close();
    }
  });

  test('indexes, streams and time to live go along, and settings are shared', async (t) => {
    const { regions, europe, america, here } = await global(t);
    await europe.updateTimeToLive({ TableName: 'Orders', TimeToLiveSpecification: { Enabled: true, AttributeName: 'until' } });
    await america.updateTable({
      TableName: 'Orders',
      AttributeDefinitions: [{ AttributeName: 'n', AttributeType: 'N' }],
      GlobalSecondaryIndexUpdates: [
        {
          Create: {
            IndexName: 'byN',
            KeySchema: [{ AttributeName: 'n', KeyType: 'HASH' }],
            Projection: { ProjectionType: 'ALL' },
          },
        },
      ],
    });
    const seen = [];
    const subscription = america.streams.subscribe('Orders', ({ Records }) => {
      seen.push(...Records.map(({ eventName }) => eventName));
    });
    await put(here, 'a', 5);
    await regions.replicated();
    const query = {
      TableName: 'Orders',
      IndexName: 'byN',
      KeyConditionExpression: 'n = :n',
      ExpressionAttributeValues: { ':n': 5 },
    };
    for (const db of [europe, america]) assert.equal((await db.documentClient().query(query)).Count, 1);
    // A table that is a replica keeps its stream.
    await assert.rejects(
      america.updateTable({ TableName: 'Orders', StreamSpecification: { StreamEnabled: false } }),
      /Disabling Stream is not allowed for a Global Table replica/,
    );
    const { TimeToLiveDescription } = await america.describeTimeToLive({ TableName: 'Orders' });
    assert.equal(TimeToLiveDescription.AttributeName, 'until');
    await subscription.drained();
    assert.deepEqual(seen, ['INSERT']);
  });

  test('a replica that is deleted goes with its table, and the last one leaves a regional table', async (t) => {
    const { europe, america, here } = await global(t);
    const source = /has acted as a source region for new replica\(s\) being added to the table in the last 24 hours/;
    await assert.rejects(europe.deleteTable({ TableName: 'Orders' }), source);
    await assert.rejects(
      america.updateTable({ TableName: 'Orders', ReplicaUpdates: [{ Delete: { RegionName: EUROPE } }] }),
      source,
    );
    await assert.rejects(europe.updateTable(drop('ap-south-1')), /were not part of the global table.*: \[ap-south-1\]\.$/);
    await europe.updateTable(drop(AMERICA));
    // Terraform deletes a replica again with its table, and tolerates this message.
    await assert.rejects(europe.updateTable(drop(AMERICA)), /request was not found/);
    assert.deepEqual((await america.listTables()).TableNames, []);
    const { Table } = await europe.describeTable({ TableName: 'Orders' });
    assert.deepEqual([Table.Replicas, Table.GlobalTableVersion, Table.TableStatus], [undefined, undefined, 'ACTIVE']);
    await put(here, 'a', 1);
    await europe.updateTable(create(AMERICA));
    await america.deleteTable({ TableName: 'Orders' });
    assert.equal((await europe.describeTable({ TableName: 'Orders' })).Table.Replicas, undefined);
  });

  test('what cannot be a replica is refused in the words of AWS', async (t) => {
    const [europe, america] = await open(t);
    await europe.createTable(TABLE);
    await america.createTable(TABLE);
    const refused = async (ReplicaUpdates, message, more = {}) =>
      assert.rejects(europe.updateTable({ TableName: 'Orders', ReplicaUpdates, ...more }), {
        name: 'ValidationException',
        message,
      });
    await refused([{ Create: { RegionName: EUROPE } }], /^Cannot add or delete the local region through ReplicaUpdates/);
    await refused([{ Create: { RegionName: AMERICA } }], /^Failed to create a the new replica of table with name: ‘Orders’/);
    await refused([{ Create: { RegionName: 'mars' } }], /^Region mars is not supported.*\[eu-west-1, us-east-1\]$/);
    await refused([{ Delete: { RegionName: AMERICA } }], /^Replica specified in .* of the request was not found\.$/);
    await refused([{ Create: { RegionName: AMERICA } }], /^Unsupported replica count for global tables/, {
      MultiRegionConsistency: 'STRONG',
    });
    const changed = { Update: { RegionName: AMERICA, TableClassOverride: 'STANDARD_INFREQUENT_ACCESS' } };
    await refused([changed], /were not part of the global table.*: \[us-east-1\]\.$/);
    await refused([{ Update: { RegionName: AMERICA } }], /^There are no actions specified/);
    await refused([{}], /^There are no actions specified/);
    await refused([{ Create: { RegionName: AMERICA } }], /must be the only operation in the request$/, {
      BillingMode: 'PAY_PER_REQUEST',
    });
  });

  test('a replica has other settings than the table until those change for all', async (t) => {
    const { europe, america } = await global(t);
    const override = (Update) => ({ TableName: 'Orders', ReplicaUpdates: [{ Update: { RegionName: AMERICA, ...Update } }] });
    const TableClassOverride = 'STANDARD_INFREQUENT_ACCESS';
    await europe.updateTable(override({ TableClassOverride, OnDemandThroughputOverride: { MaxReadRequestUnits: 50 } }));
    const { Table: here } = await europe.describeTable({ TableName: 'Orders' });
    const { Table: there } = await america.describeTable({ TableName: 'Orders' });
    const [replica] = here.Replicas;
    assert.deepEqual(
      [replica.ReplicaTableClassSummary.TableClass, replica.OnDemandThroughputOverride.MaxReadRequestUnits],
      [TableClassOverride, 50],
    );
    assert.deepEqual([here.TableClassSummary, here.OnDemandThroughput], [undefined, undefined]);
    assert.deepEqual(
      [there.TableClassSummary.TableClass, there.OnDemandThroughput.MaxReadRequestUnits],
      [TableClassOverride, 50],
    );
    await assert.rejects(europe.updateTable(override({ ProvisionedThroughputOverride: { ReadCapacityUnits: 5 } })), {
      message: /^One or more parameter values were invalid: Neither ReadCapacityUnits nor WriteCapacityUnits can be specified/,
    });
    await europe.updateTable({ TableName: 'Orders', TableClass: 'STANDARD' });
    for (const db of [europe, america]) {
      const { Table } = await db.describeTable({ TableName: 'Orders' });
      assert.deepEqual(
        [Table.TableClassSummary.TableClass, Table.Replicas[0].ReplicaTableClassSummary],
        ['STANDARD', undefined],
      );
    }
  });

  test('a replica becomes a table of its own when the others have what it wrote', async (t) => {
    const { regions, europe, america, here, there } = await global(t);
    const leave = (RegionName) => ({
      TableName: 'Orders',
      ReplicaUpdates: [{ Disassociate: { RegionName, DisassociationMode: 'WAIT_FOR_REPLICATION' } }],
    });
    await assert.rejects(america.updateTable(leave(AMERICA)), { message: /because it has disassociation protection enabled/ });
    for (const db of [europe, america]) {
      await db.updateTable({ TableName: 'Orders', DisassociationProtectionEnabled: false });
      const { Table } = await db.describeTable({ TableName: 'Orders' });
      assert.equal(Table.DisassociationProtectionEnabled, false);
    }
    await assert.rejects(america.updateTable(leave(EUROPE)), {
      message: /^A replica can only be disassociated by a request to its own region/,
    });
    await assert.rejects(europe.updateTable(leave(EUROPE)), { message: /has acted as a source region/ });
    regions.cut([EUROPE], [AMERICA]);
    await put(there, 'a', 1);
    await america.updateTable(leave(AMERICA));
    assert.deepEqual(await replicas(america), [`${EUROPE} ACTIVE`]);
    regions.heal();
    await regions.replicated();
    assert.equal(await read(here, 'a'), 1);
    assert.deepEqual([await replicas(europe), await replicas(america)], [[], []]);
    await put(there, 'a', 2);
    await regions.replicated();
    assert.equal(await read(here, 'a'), 1);
  });

  test('a table without replicas says whether it would share its settings', async (t) => {
    const [europe] = await open(t);
    await europe.createTable(TABLE);
    const set = (GlobalTableSettingsReplicationMode) =>
      europe.updateTable({ TableName: 'Orders', GlobalTableSettingsReplicationMode });
    await set('ENABLED');
    const { Table } = await europe.describeTable({ TableName: 'Orders' });
    assert.equal(Table.GlobalTableSettingsReplicationMode, 'ENABLED');
    await assert.rejects(set('ENABLED_WITH_OVERRIDES'), {
      name: 'ValidationException',
      message:
        "Value 'ENABLED_WITH_OVERRIDES' at 'GlobalTableSettingsReplicationMode' failed to satisfy constraint: Only ENABLED and DISABLED settings replication are supported for a Regional Table.",
    });
  });

  test('how long writes are on their way is measured where they are made', async (t) => {
    const { regions, europe, america, here } = await global(t);
    await put(here, 'a', 1);
    await put(here, 'b', 1);
    await regions.replicated();
    const query = { metric: 'ReplicationLatency', table: 'Orders', region: AMERICA };
    const [{ value: count }] = europe.metrics.get({ ...query, statistic: 'SampleCount' });
    const [{ value: longest }] = europe.metrics.get({ ...query, statistic: 'Maximum' });
    assert.deepEqual([count, longest], [2, 100]);
    assert.deepEqual(europe.metrics.get({ ...query, region: ASIA, statistic: 'Sum' }), []);
    assert.deepEqual(america.metrics.get({ ...query, statistic: 'Sum' }), []);
    assert.match(
      europe.metrics.prometheus(),
      /replication_latency_seconds_count\{table="Orders",receiving_region="us-east-1"\} 2/,
    );
  });

  test('the AWS SDK reaches each region by its signature', async (t) => {
    const { regions } = await global(t);
    const clientOf = (region) =>
      new DynamoDB({
        region,
        endpoint: 'http://regions.example',
        credentials: { accessKeyId: 'id', secretAccessKey: 'secret' },
        requestHandler: {
          handle: async ({ method, path, headers, body }) => {
            const answer = await regions.fetch(`http://regions.example${path}`, { method, headers, body });
            const bytes = new Uint8Array(await answer.arrayBuffer());
            return { response: { statusCode: answer.status, headers: Object.fromEntries(answer.headers), body: bytes } };
          },
        },
      });
    const arns = [EUROPE, AMERICA].map(
      async (region) => (await clientOf(region).describeTable({ TableName: 'Orders' })).Table.TableArn,
    );
    assert.deepEqual(
      (await Promise.all(arns)).map((arn) => arn.split(':')[3]),
      [EUROPE, AMERICA],
    );
  });

  test('one server answers for several regions', async (t) => {
    const server = await startServer('--regions', `${EUROPE},${AMERICA}`);
    t.after(() => server.stop());
    const [here, there] = [EUROPE, AMERICA].map(
      (region) =>
        new DynamoDB({ region, endpoint: server.endpoint, credentials: { accessKeyId: 'id', secretAccessKey: 'secret' } }),
    );
    await here.createTable(TABLE);
    await here.updateTable(create(AMERICA));
    await here.putItem({ TableName: 'Orders', Item: { id: { S: 'a' } } });
    while ((await there.scan({ TableName: 'Orders' })).Count === 0);
    assert.match((await there.describeTable({ TableName: 'Orders' })).Table.TableArn, /^arn:aws:dynamodb:us-east-1:/);
    // Metrics are those of the signed region too.
    await there.createTable({ ...TABLE, TableName: 'Local' });
    await there.putItem({ TableName: 'Local', Item: { id: { S: 'a' } } });
    for (const region of [EUROPE, AMERICA]) {
      const config = { region, endpoint: server.endpoint, credentials: { accessKeyId: 'id', secretAccessKey: 'secret' } };
      const { Metrics } = await new CloudWatch(config).listMetrics({ Dimensions: [{ Name: 'TableName', Value: 'Local' }] });
      assert.equal(Metrics.length > 0, region === AMERICA);
    }
    here.destroy();
    there.destroy();
  });

  test('stored regions are databases of their own, and go on where they were', async () => {
    const storage = new MemoryStorage();
    const options = { storage, name: 'shop', clock: 'virtual' };
    const regions = await Snowglobe.openRegions([EUROPE, AMERICA], options);
    const [europe, america] = regions;
    await europe.createTable(TABLE);
    await europe.updateTable(create(AMERICA));
    await put(europe.documentClient(), 'a', 1);
    await regions.replicated();
    // Of what is on its way when they are closed, nothing is lost, and the later write still wins.
    regions.setNetwork({ latencyMs: [100, 100] });
    await put(america.documentClient(), 'b', 1);
    await put(europe.documentClient(), 'b', 2);
    await put(europe.documentClient(), 'c', 3);
    await regions.close();
    assert.deepEqual(
      [...new Set((await storage.list('')).map((key) => key.split('/')[0]))],
      [`shop@${EUROPE}`, `shop@${AMERICA}`],
    );
    const again = await Snowglobe.openRegions([EUROPE, AMERICA], options);
    const [here, there] = [...again].map((db) => db.documentClient());
    await put(there, 'a', 2);
    await again.replicated();
    for (const doc of [here, there]) {
      assert.deepEqual([await read(doc, 'a'), await read(doc, 'b'), await read(doc, 'c')], [2, 2, 3]);
    }
    await again.close();
    // One of them opened alone: the others hear of it when all are opened together.
    const alone = await Snowglobe.open({ ...options, name: `shop@${EUROPE}`, region: EUROPE });
    await put(alone.documentClient(), 'd', 4);
    await alone.close();
    const together = await Snowglobe.openRegions([EUROPE, AMERICA], options);
    await together.replicated();
    assert.equal(await read(together.get(AMERICA).documentClient(), 'd'), 4);
    await together.close();
  });

  test('all regions are stored in one folder, also those that a server serves', async (t) => {
    const directory = await mkdtemp(join(tmpdir(), 'snowglobe-regions-'));
    t.after(() => rm(directory, { recursive: true, force: true }));
    const options = { storage: { directory }, clock: 'virtual' };
    const regions = await Snowglobe.openRegions([EUROPE, AMERICA], options);
    await regions.get(EUROPE).createTable(TABLE);
    await regions.get(EUROPE).updateTable(create(AMERICA));
    await regions.get(AMERICA).close();
    await put(regions.get(EUROPE).documentClient(), 'a', 1);
    await regions.close();
    const server = await startServer('--regions', `${EUROPE},${AMERICA}`, '--data', directory);
    await server.stop();
    const again = await Snowglobe.openRegions([EUROPE, AMERICA], options);
    await again.replicated();
    assert.equal(await read(again.get(AMERICA).documentClient(), 'a'), 1);
    await again.close();
  });

  test('regions come to rest when both have deleted the same item', async (t) => {
    const { regions, here, there } = await global(t);
    for (const doc of [here, there]) await doc.delete({ TableName: 'Orders', Key: { id: 'old' } });
    await regions.replicated();
    assert.deepEqual(
      [(await here.scan({ TableName: 'Orders' })).Count, (await there.scan({ TableName: 'Orders' })).Count],
      [0, 0],
    );
  });

  test('small seeds differ in how long a write is on its way', async () => {
    const late = [];
    for (let seed = 0; seed < 10; seed += 1) {
      const regions = await Snowglobe.openRegions([EUROPE, AMERICA], { storage: 'memory', clock: 'virtual', seed });
      const [europe, america] = regions;
      await europe.createTable(TABLE);
      await europe.updateTable(create(AMERICA));
      regions.setNetwork({ latencyMs: [0, 200] });
      await put(europe.documentClient(), 'a', 1);
      await europe.cluster.advance(100);
      if ((await read(america.documentClient(), 'a')) === undefined) late.push(seed);
      await regions.close();
    }
    assert.ok(late.length > 2 && late.length < 8, `late: ${late}`);
  });

  test('a table that is made again under its name gets nothing that was written to the one before', async (t) => {
    const { regions, europe, here, there } = await global(t);
    regions.cut([EUROPE], [AMERICA]);
    await put(here, 'old', 1);
    await put(there, 'old', 2);
    await europe.updateTable(drop(AMERICA));
    await europe.cluster.advance(24 * 60 * 60 * 1000);
    await europe.deleteTable({ TableName: 'Orders' });
    await europe.createTable(TABLE);
    await europe.updateTable(create(AMERICA));
    regions.heal();
    await regions.replicated();
    assert.deepEqual([await read(here, 'old'), await read(there, 'old')], [undefined, undefined]);
  });

  test('a replica that was being made or deleted when a region was closed is made or deleted later', async () => {
    const options = { clock: 'virtual', storage: new MemoryStorage(), name: 'shop', cluster: { transientStates: true } };
    const both = async (regions) => Promise.all([...regions].map(replicas));
    let regions = await Snowglobe.openRegions([EUROPE, AMERICA], options);
    await regions.get(EUROPE).createTable(TABLE);
    await regions.get(EUROPE).cluster.advance(60_000);
    await regions.get(EUROPE).updateTable(create(AMERICA));
    assert.deepEqual(await both(regions), [[`${AMERICA} CREATING`], undefined]);
    await regions.close();
    regions = await Snowglobe.openRegions([EUROPE, AMERICA], options);
    await regions.get(EUROPE).cluster.advance(60_000);
    assert.deepEqual(await both(regions), [[`${AMERICA} ACTIVE`], [`${EUROPE} ACTIVE`]]);
    await regions.get(AMERICA).close();
    await regions.get(EUROPE).updateTable(drop(AMERICA));
    await regions.get(EUROPE).cluster.advance(60_000);
    assert.deepEqual(await replicas(regions.get(EUROPE)), [`${AMERICA} DELETING`]);
    await regions.close();
    regions = await Snowglobe.openRegions([EUROPE, AMERICA], options);
    await regions.get(EUROPE).cluster.advance(60_000);
    assert.deepEqual(await both(regions), [[], undefined]);
    await regions.close();
  });

  test('the first writes of a region that is opened alone win, although they restore the item', async (t) => {
    const storage = new MemoryStorage();
    const at = (second) => ({ storage, name: 'shop', clock: { virtual: new Date(Date.UTC(2030, 0, 1, 0, 0, second)) } });
    const { regions, here } = await global(t, at(0));
    await put(here, 'lock', 0);
    await regions.replicated();
    regions.cut([EUROPE], [AMERICA]);
    await Promise.all([put(here, 'lock', 1), put(here, 'job', 1)]);
    await regions.close();

    const alone = await Snowglobe.open({ ...at(10), name: `shop@${AMERICA}`, region: AMERICA });
    const doc = alone.documentClient();
    const remove = (id) => doc.delete({ TableName: 'Orders', Key: { id } });
    await Promise.all([put(doc, 'lock', 2), put(doc, 'lock', 0), put(doc, 'job', 2), remove('job')]);
    await alone.close();

    const again = await open(t, undefined, at(20));
    await again.replicated();
    for (const db of again) {
      assert.deepEqual([await read(db.documentClient(), 'lock'), await read(db.documentClient(), 'job')], [0, undefined]);
    }
    assert.equal(again.lostWrites, 2);
  });

  test('a region that was opened alone and has deleted its replica has none', async () => {
    const options = { clock: 'virtual', storage: new MemoryStorage(), name: 'shop' };
    const regions = await Snowglobe.openRegions([EUROPE, AMERICA], options);
    await regions.get(EUROPE).createTable(TABLE);
    await regions.get(EUROPE).updateTable(create(AMERICA));
    await regions.close();
    const alone = await Snowglobe.open({ ...options, name: `shop@${AMERICA}`, region: AMERICA });
    await alone.deleteTable({ TableName: 'Orders' });
    await alone.close();
    const again = await Snowglobe.openRegions([EUROPE, AMERICA], options);
    assert.deepEqual(await replicas(again.get(EUROPE)), []);
    await again.close();
  });

  test('each replica has the encryption key that it was given', async (t) => {
    const [europe, america] = await open(t);
    await europe.createTable({ ...TABLE, SSESpecification: { Enabled: true, SSEType: 'KMS', KMSMasterKeyId: 'alias/eu' } });
    const change = (action) => europe.updateTable({ TableName: 'Orders', ReplicaUpdates: [action] });
    await change({ Create: { RegionName: AMERICA, KMSMasterKeyId: 'alias/us' } });
    const lose = async (key) => {
      const lost = america.faults.loseKey(key);
      const isRead = await read(america.documentClient(), 'a').then(
        () => true,
        () => false,
      );
      lost.clear();
      return !isRead;
    };
    assert.deepEqual([await lose('alias/eu'), await lose('alias/us')], [false, true]);
    await change({ Update: { RegionName: AMERICA, KMSMasterKeyId: 'alias/new' } });
    assert.deepEqual([await lose('alias/us'), await lose('alias/new')], [false, true]);
  });

  test('a copy of one region is alone', async (t) => {
    const { regions, europe, there } = await global(t);
    const copy = await europe.fork();
    t.after(() => copy.close());
    await put(copy.documentClient(), 'a', 1);
    await regions.replicated();
    assert.equal(await read(there, 'a'), undefined);
    await copy.createTable({ ...TABLE, TableName: 'Others' });
    await assert.rejects(
      copy.updateTable({ ...create(AMERICA), TableName: 'Others' }),
      /^ValidationException: Region us-east-1 is not supported/,
    );
  });

  test('wrong names and options are told', async (t) => {
    for (const names of [undefined, [], EUROPE, [EUROPE, EUROPE], [undefined]]) {
      await assert.rejects(
        Snowglobe.openRegions(names, { storage: 'memory' }),
        /^TypeError: regions is .*; it must be an array of distinct region names/,
      );
    }
    const regions = await open(t);
    assert.throws(
      () => regions.cut(EUROPE, AMERICA),
      /^TypeError: A side of cut\(\) is 'eu-west-1'; it must be an array of regions/,
    );
    assert.throws(() => regions.cut([EUROPE], ['mars']), /Unknown region mars; available: eu-west-1, us-east-1/);
    assert.throws(() => regions.setNetwork({ latencyMs: [5, Infinity] }), /it must be \[min, max\] in milliseconds/);
  });

  test('there are no global tables of version 2017.11.29', async (t) => {
    const [db] = await open(t);
    const table = { GlobalTableName: 'Orders' };
    const missing = "Global table with name: 'Orders' does not exist.";
    const name = 'GlobalTableNotFoundException';
    assert.deepEqual((await db.listGlobalTables()).GlobalTables, []);
    await assert.rejects(db.describeGlobalTable(table), { name, message: `Global table not found: ${missing}` });
    await assert.rejects(db.describeGlobalTableSettings(table), { name, message: missing });
    await assert.rejects(db.updateGlobalTableSettings(table), { name, message: missing });
    const drop = [{ Delete: { RegionName: AMERICA } }];
    await assert.rejects(db.updateGlobalTable({ ...table, ReplicaUpdates: drop }), { name, message: missing });
    const legacy = { message: /DynamoDB global tables version 2017.11.29 is not supported/ };
    await assert.rejects(db.createGlobalTable({ ...table, ReplicationGroup: [{ RegionName: AMERICA }] }), legacy);
    await assert.rejects(db.updateGlobalTable({ ...table, ReplicaUpdates: [{ Create: { RegionName: AMERICA } }] }), legacy);
    await assert.rejects(db.describeGlobalTable({ GlobalTableName: 'xy' }), {
      message: 'TableName must be at least 3 characters long and at most 255 characters long',
    });
  });
});
