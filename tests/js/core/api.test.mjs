// `snowglobe/core` responds as `snowglobe` does, or rejects the call with an error that names the full entry.

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { MessageChannel } from 'node:worker_threads';
import * as full from 'snowglobe';
import * as core from 'snowglobe/core';
import { coreGlue } from '../../../scripts/lib/paths.mjs';
import { incompressibleString } from '../../support/incompressible.mjs';
import { packageRoot } from '../../support/package.mjs';
import { MISSING, NEEDS_MODULE, NOTES, PITR, POLICY, VECTOR_INDEX } from './support.mjs';

const OPTIONS = { storage: 'memory', seed: 1, clock: 'virtual' };
const REJECTED = { name: 'ValidationException', message: MISSING.message };
const { TableName } = NOTES;

const outcome = (call) =>
  call.then(
    ({ $metadata, ...output }) => output,
    ({ name, message }) => ({ name, message }),
  );

async function opened(t, { Snowglobe }, options) {
  const db = await Snowglobe.open({ ...OPTIONS, template: NOTES, ...options });
  t.after(() => db.close());
  return db;
}

test('it exports everything but the classes of the missing features', () => {
  const missing = Object.keys(full).filter((name) => !(name in core));
  assert.deepEqual(missing, ['Cluster', 'Faults', 'Metrics', 'Regions']);
});

test('its code calls no method of the engine that its module lacks', NEEDS_MODULE, () => {
  const read = (...path) => readFileSync(join(...path), 'utf8');
  const glue = read(coreGlue, 'snowglobe_wasm.js');
  const chunks = join(packageRoot, 'dist', 'core', 'chunks');
  const code = readdirSync(chunks)
    .map((file) => read(chunks, file))
    .join('');
  const called = new Set([...code.matchAll(/\bengine\.(\w+)\(/g)].map(([, name]) => name));
  // These are in methods that only `db.cluster` and transfers call.
  assert.deepEqual([...called].filter((name) => !glue.includes(` ${name}(`)).sort(), ['observe', 'putLine', 'trace']);
});

test('each operation either responds as in the full entry, or names it', NEEDS_MODULE, async (t) => {
  const [whole, small] = [await opened(t, full), await opened(t, core)];
  const operations = Object.getOwnPropertyNames(full.Snowglobe.prototype).filter((name) =>
    /^(batch|cancel|create|delete|describe|disable|enable|execute|export|get|import|list|put|query|restore|scan|search|start|tag|transact|untag|update)/.test(
      name,
    ),
  );
  const included = [];
  for (const name of operations.filter((name) => name !== 'createFrom')) {
    const result = await outcome(small[name]({}));
    if (MISSING.message.test(result.message)) continue;
    assert.deepEqual(result, await outcome(whole[name]({})), name);
    included.push(name);
  }
  const expected = `batchGetItem batchWriteItem createTable deleteItem deleteTable describeEndpoints describeLimits describeStream
    describeTable describeTimeToLive getItem getRecords getShardIterator listStreams listTables listTagsOfResource putItem query scan
    tagResource transactGetItems transactWriteItems untagResource updateItem updateTable updateTimeToLive`;
  assert.deepEqual(included.sort(), expected.split(/\s+/));
});

test('table settings of missing features are rejected, also over HTTP, and change nothing', NEEDS_MODULE, async (t) => {
  const db = await opened(t, core);
  const before = await db.describeTable({ TableName });
  for (const setting of [
    { VectorIndexes: [VECTOR_INDEX] },
    { ResourcePolicy: POLICY },
    { GlobalTableSettingsReplicationMode: 'ENABLED' },
    { GlobalTableSourceArn: before.Table.TableArn },
  ]) {
    await assert.rejects(db.createTable({ ...NOTES, TableName: 'Other', ...setting }), REJECTED);
  }
  for (const change of [
    { VectorIndexUpdates: [{ Create: VECTOR_INDEX }] },
    { ReplicaUpdates: [{ Create: { RegionName: 'eu-west-1' } }] },
    { GlobalTableWitnessUpdates: [{ Create: { RegionName: 'eu-west-1' } }] },
    { DisassociationProtectionEnabled: true },
    { MultiRegionConsistency: 'STRONG' },
  ]) {
    await assert.rejects(db.updateTable({ TableName, ...change }), REJECTED);
  }
  const response = await db.fetch('http://localhost/', {
    method: 'POST',
    headers: { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': 'DynamoDB_20120810.ExecuteStatement' },
    body: JSON.stringify({ Statement: 'SELECT * FROM Notes' }),
  });
  assert.equal(response.status, 400);
  assert.match((await response.json()).message, /does not include PartiQL/);
  assert.deepEqual((await db.listTables()).TableNames, [TableName]);
  assert.deepEqual((await db.describeTable({ TableName })).Table, before.Table);
});

test('methods and options of missing features name the full entry', async (t) => {
  const db = await opened(t, core);
  for (const [group, Class] of Object.entries({ cluster: full.Cluster, faults: full.Faults, metrics: full.Metrics })) {
    for (const name of Object.keys(db[group]).filter((name) => name in Class.prototype && !/^(advance|close)$/.test(name))) {
      assert.throws(() => db[group][name](), MISSING, name);
    }
  }
  assert.throws(() => db.streams.kinesis('arn', () => {}), MISSING);
  await assert.rejects(db.at(0), MISSING);
  await assert.rejects(db.autoscale({ TableName }), MISSING);
  await assert.rejects(core.Snowglobe.openRegions(['eu-west-1'], { storage: 'memory' }), MISSING);
  const clusters = [{ network: { loss: 0.1 } }, { throttling: true }, { transientStates: true }].map((cluster) => ({
    cluster,
  }));
  for (const options of [{ history: 1 }, { buckets: {} }, { credentials: { AKIA: 'secret' } }, ...clusters]) {
    await assert.rejects(core.Snowglobe.open(options), MISSING);
  }
});

test('a template with a missing feature creates none of its tables', async (t) => {
  const db = await opened(t, core);
  for (const setting of [PITR, { VectorIndexes: [VECTOR_INDEX] }]) {
    const template = [
      { ...NOTES, TableName: 'First' },
      { ...NOTES, TableName: 'Second', ...setting },
    ];
    await assert.rejects(db.createFrom(template), MISSING);
    const storage = new core.MemoryStorage();
    await assert.rejects(core.Snowglobe.open({ storage, template }), MISSING);
    assert.deepEqual(await storage.list(''), []);
  }
  assert.deepEqual((await db.listTables()).TableNames, [TableName]);
});

test('numbers with a fraction or an exponent are read as in the full entry', async (t) => {
  const databases = [await opened(t, full), await opened(t, core)];
  for (const db of databases) for (const id of 'abcd') await db.documentClient().put({ TableName, Item: { id } });
  for (const limit of ['2.9', '3e0', '0.2E+1', '1.99999999999999999999', '1e999', '-1.5', '1e-400']) {
    const [expected, actual] = await Promise.all(
      databases.map(async (db) => {
        const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': 'DynamoDB_20120810.Scan' };
        const body = `{"TableName":"Notes","Limit":${limit}}`;
        return (await db.fetch('http://localhost/', { method: 'POST', headers, body })).text();
      }),
    );
    assert.equal(actual, expected, limit);
  }
});

test('TTL, streams, live queries, transactions, backfills and splits give the results of the full entry', async (t) => {
  const run = async (entry) => {
    const template = {
      ...NOTES,
      StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
      TimeToLiveSpecification: { Enabled: true, AttributeName: 'until' },
    };
    const db = await opened(t, entry, { template, cluster: { thresholds: { splitBytes: 10_000 } } });
    const doc = db.documentClient();
    const [events, counts] = [[], []];
    const subscription = db.streams.subscribe(TableName, ({ Records }) => {
      events.push(...Records.map(({ eventName, dynamodb }) => `${eventName} ${dynamodb.Keys.id.S}`));
    });
    doc.live({ TableName }, ({ Count }) => counts.push(Count));
    for (let n = 0; n < 60; n += 1) {
      const Item = {
        id: `n${n}`,
        group: n % 3,
        text: incompressibleString(500, n),
        ...(n < 10 && { until: core.virtualEpochMs / 1000 + 60 }),
      };
      await doc.transactWrite({ TransactItems: [{ Put: { TableName, Item } }] });
    }
    const Create = {
      IndexName: 'groups',
      KeySchema: [{ AttributeName: 'group', KeyType: 'HASH' }],
      Projection: { ProjectionType: 'ALL' },
    };
    await db.updateTable({
      TableName,
      AttributeDefinitions: [{ AttributeName: 'group', AttributeType: 'N' }],
      GlobalSecondaryIndexUpdates: [{ Create }],
    });
    db.cluster.advance(3_600_000);
    await subscription.drained();
    const fork = await db.fork();
    await fork.documentClient().delete({ TableName, Key: { id: 'n20' } });
    const scans = [await db.scan({ TableName, IndexName: 'groups' }), await fork.scan({ TableName })];
    await fork.close();
    const { Streams } = await db.listStreams();
    const { Shards } = (await db.describeStream({ StreamArn: Streams[0].StreamArn })).StreamDescription;
    return { events: events.sort(), live: counts.at(-1), counts: scans.map(({ Count }) => Count), shards: Shards.length };
  };
  const result = await run(core);
  assert.deepEqual([result.events.length, result.live, result.counts], [70, 50, [50, 49]]);
  assert.ok(result.shards > 1, 'the table has split');
  assert.deepEqual(result, await run(full));
});

test('each entry connects to a database that the other one serves', async (t) => {
  const connected = async (owner, client, options) => {
    const { port1, port2 } = new MessageChannel();
    (await opened(t, owner, options)).serve(port1);
    const db = await client.Snowglobe.connect(port2);
    t.after(() => db.close().finally(() => port1.close()));
    await db.documentClient().put({ TableName, Item: { id: 'a' } });
    const fork = await db.fork();
    assert.equal((await fork.scan({ TableName })).Count, 1);
    await fork.close();
    return db;
  };
  await connected(full, core, { history: 1, cluster: { throttling: true } });
  const db = await connected(core, full);
  await assert.rejects(db.executeStatement({ Statement: `SELECT * FROM ${TableName}` }), /PartiQL: .*owner.*openKv/);
  assert.throws(() => db.cluster.describe(), MISSING);
  await assert.rejects(db.cluster.kill(0), MISSING);
  await assert.rejects(db.metrics.describe(), MISSING);
  await assert.rejects(db.faults.next({ throttled: true }), MISSING);
});
