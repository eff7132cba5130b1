// A connected database offers what a local one does. Each scenario runs on both, and the outcomes must be equal.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { MessageChannel } from 'node:worker_threads';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { until } from '../../support/storage.mjs';

const TableName = 'Notes';
const definition = {
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};
const KINESIS = 'arn:aws:kinesis:eu-west-1:000000000000:stream/changes';
const METRIC = { metric: 'ConsumedWriteCapacityUnits', table: TableName, statistic: 'Sum' };
const keyOf = (byte) => new Uint8Array(32).fill(byte);

async function open(t, options) {
  const buckets = { exports: new MemoryStorage() };
  const db = await Snowglobe.open({
    storage: 'memory',
    region: 'eu-west-1',
    seed: 1,
    clock: 'virtual',
    history: 35,
    buckets,
    ...options,
  });
  t.after(() => db.close());
  await db.createTable({ TableName, ...definition, StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' } });
  for (const id of 'abcdef') await put(db, id);
  return db;
}

async function connect(t, db) {
  const { port1, port2 } = new MessageChannel();
  db.serve(port1);
  const far = await Snowglobe.connect(port2);
  t.after(() => far.close().then(() => port1.close()));
  return far;
}

const put = (db, id) => db.documentClient().put({ TableName, Item: { id } });
const ids = async (db) => (await db.documentClient().scan({ TableName, ConsistentRead: true })).Items.map(({ id }) => id);
const partition = (db) => db.cluster.describe().partitions[0];
const roles = (db) => partition(db).replicas.map(({ role }) => role);
const network = (db) => {
  let first;
  db.cluster.watch((view) => (first = view))();
  return first.network;
};

async function failure(work) {
  try {
    await work();
  } catch (error) {
    return [error.constructor.name, error.name, error.message];
  }
  assert.fail('no error');
}

/** The keys name the members that a scenario covers. */
const scenarios = {
  'Cluster.kill Cluster.restart Cluster.recovered Cluster.describe Cluster.trace Cluster.on': async (db) => {
    const events = [];
    db.cluster.on('replicaDown', ({ id, reason }) => events.push([id, reason]));
    await db.cluster.kill(partition(db).leader);
    const down = roles(db);
    await db.cluster.restart();
    await db.cluster.recovered();
    const unknown = await failure(() => db.cluster.kill(999));
    return [down, roles(db), events, db.cluster.trace(), unknown];
  },
  'Cluster.pause Cluster.resume Cluster.loseZone Cluster.corrupt Cluster.advance': async (db) => {
    await db.cluster.pause('a');
    const paused = roles(db);
    await db.cluster.resume('a');
    await db.cluster.corrupt(partition(db).leader);
    await db.cluster.advance(60_000);
    await db.cluster.loseZone('b');
    return [paused, db.cluster.describe(), await failure(() => db.cluster.loseZone('z'))];
  },
  'Cluster.cut Cluster.heal Cluster.slow Cluster.skewClock Cluster.setNetwork Cluster.watch': async (db) => {
    await db.cluster.cut(['a'], ['b', 'c'], { oneWay: true });
    await db.cluster.heal(['a'], ['b']);
    await db.cluster.slow('b', 5);
    await db.cluster.skewClock('c', 100);
    await db.cluster.setNetwork({ latencyMs: [1, 2] });
    const faulty = await network(db);
    await db.cluster.heal();
    return [faulty, await network(db), await failure(() => db.cluster.skewClock('c', 1e6))];
  },
  'Cluster.promote Cluster.split Cluster.leaderOf': async (db) => {
    await db.cluster.promote(partition(db).replicas.find(({ role }) => role === 'follower').id);
    await db.cluster.split(partition(db).id);
    await db.cluster.recovered();
    const errors = [await failure(() => db.cluster.split(999)), await failure(() => db.cluster.leaderOf('None'))];
    return [db.cluster.describe().partitions, await db.cluster.leaderOf(TableName, { id: 'f' }), errors];
  },
  'Cluster.contributors': async (db) => {
    await db.updateContributorInsights({ TableName, ContributorInsightsAction: 'ENABLE' });
    await put(db, 'a');
    return [await db.cluster.contributors(TableName), await failure(() => db.cluster.contributors('None'))];
  },
  'Cluster.shake': async (db) => {
    const faults = [];
    return [await db.cluster.shake({ seed: 7, onFault: (fault) => faults.push(fault) }), faults];
  },
  'Faults.next Faults.clear Faults.loseKey': async (db) => {
    const fault = await db.faults.next({ error: 'InternalServerError', times: Infinity });
    const injected = [await failure(() => put(db, 'x')), await fault.strikes];
    fault.clear();
    await put(db, 'x');
    await db.updateTable({ TableName, SSESpecification: { Enabled: true, SSEType: 'KMS', KMSMasterKeyId: 'alias/notes' } });
    await db.faults.loseKey('alias/notes');
    const lost = await failure(() => put(db, 'y'));
    await db.faults.clear();
    const invalid = await failure(() => db.faults.next({ error: 'ConditionalCheckFailedException', operation: 'Scan' }));
    return [injected, lost, invalid, await ids(db)];
  },
  'Metrics.requests Metrics.closeRequests': async (db) => {
    const { cursor } = await db.metrics.requests();
    await db.scan({ TableName });
    const { requests } = await db.metrics.requests(cursor);
    return [requests, await db.metrics.closeRequests(cursor), await failure(() => db.metrics.requests(7))];
  },
  'Metrics.describe Metrics.get Metrics.read Metrics.snapshot Metrics.heat Metrics.replay Metrics.prometheus': ({ metrics }) =>
    Promise.all([
      metrics.describe(),
      metrics.get({ ...METRIC, from: new Date(0) }),
      metrics.read(METRIC),
      metrics.snapshot(),
      metrics.heat({ table: TableName, minutes: 1 }),
      metrics.replay({ table: TableName, write: 1 }),
      metrics.prometheus(),
      failure(() => metrics.get({ ...METRIC, table: 'None' })),
    ]),
  'Streams.subscribe Streams.listSubscriptions Streams.removeSubscription': async (db) => {
    const keys = [];
    const handler = ({ Records }) => void keys.push(...Records.map(({ dynamodb }) => dynamodb.Keys.id.S));
    const subscription = db.streams.subscribe(TableName, handler, { name: 'audit' });
    // The owner's virtual clock has to advance until the change is in the stream.
    await db.cluster.setNetwork({ latencyMs: [5, 5] });
    await put(db, 'x');
    await subscription.drained();
    const names = await db.streams.listSubscriptions(TableName);
    await db.createTable({ TableName: 'Plain', ...definition });
    const errors = await Promise.all(['Plain', 'None'].map((table) => failure(() => db.streams.subscribe(table, handler))));
    return [keys, names, await db.streams.removeSubscription(TableName, 'audit'), errors];
  },
  'Streams.kinesis': async (db) => {
    const keys = [];
    await db.enableKinesisStreamingDestination({ TableName, StreamArn: KINESIS });
    const subscription = db.streams.kinesis(
      KINESIS,
      (changes) => void keys.push(...changes.map(({ dynamodb }) => dynamodb.Keys)),
    );
    await put(db, 'x');
    await subscription.drained();
    assert.equal(keys.length, 1);
    return keys;
  },
  'Snowglobe.live Snowglobe.documentClient': async (db) => {
    const counts = [];
    db.live({ TableName }, ({ Count }) => counts.push(Count));
    await until(() => counts.length === 1);
    await put(db, 'x');
    await until(() => counts.length === 2);
    const { name, message } = await new Promise((resolve) => db.live({ TableName: 'None' }, () => {}, resolve));
    const condition = { ConditionExpression: 'attribute_not_exists(id)', ReturnValuesOnConditionCheckFailure: 'ALL_OLD' };
    const { Item, $metadata } = await db
      .documentClient()
      .put({ TableName, Item: { id: 'a' }, ...condition })
      .catch((error) => error);
    return [counts, name, message, Item, $metadata.httpStatusCode];
  },
  'Snowglobe.at': async (db) => {
    await db.cluster.advance(5_000);
    const before = db.cluster.describe().now;
    await db.cluster.advance(5_000);
    await put(db, 'x');
    const past = await db.at(before);
    const outcome = [await ids(past), await failure(() => put(past, 'y')), await failure(() => db.at(before + 1e9))];
    await past.close();
    return outcome;
  },
  'Snowglobe.flushArchive': (db) => db.flushArchive().catch(({ message }) => message),
  'Snowglobe.version': (db) => db.version(),
  'Snowglobe.status': (db) => db.status().then(({ state, shards }) => [state, Object.keys(shards[0])]),
  'Snowglobe.verify Snowglobe.compact Snowglobe.storageStats': async (db) => [
    await db.compact(),
    await db.verify(),
    Object.keys(await db.storageStats()),
  ],
  'Snowglobe.fork Snowglobe.snapshot Snowglobe.snapshotStream': async (db) => {
    const copies = [
      await db.fork(),
      await Snowglobe.restore(await db.snapshot(), { storage: 'memory' }),
      await Snowglobe.restore(db.snapshotStream(), { storage: 'memory' }),
    ];
    copies[0].cluster.advance(1_000);
    await put(copies[0], 'x');
    const outcome = await Promise.all([db, ...copies].map(ids));
    await Promise.all(copies.map((copy) => copy.close()));
    return outcome;
  },
  'Snowglobe.createFrom Snowglobe.autoscale': async (db) => {
    const ProvisionedThroughput = { ReadCapacityUnits: 5, WriteCapacityUnits: 5 };
    const Properties = { ...definition, TableName: 'Made', BillingMode: 'PROVISIONED', ProvisionedThroughput };
    const made = await db.createFrom({ Resources: { Made: { Type: 'AWS::DynamoDB::Table', Properties } } });
    return [made, await db.autoscale({ TableName: 'Made', write: { min: 5, max: 50 } })];
  },
  'Snowglobe.clientConfig Snowglobe.requestHandler Snowglobe.fetch Snowglobe.httpEndpoint': async (db) => {
    const sdk = new DynamoDB({ ...db.clientConfig(), requestHandler: db.requestHandler() });
    const endpoint = db.httpEndpoint();
    const changed = new Promise((resolve) => endpoint.onCatalogChange(resolve));
    await sdk.createTable({ TableName: 'More', ...definition });
    await changed;
    const health = await db.fetch('http://snowglobe.invalid/');
    return [endpoint.catalogVersion(), endpoint.describe(), health.status, await health.text()];
  },
  'Snowglobe.exportTableToPointInTime': async (db) => {
    const { TableArn } = (await db.describeTable({ TableName })).Table;
    const { ExportArn } = (await db.exportTableToPointInTime({ TableArn, S3Bucket: 'exports' })).ExportDescription;
    for (;;) {
      const { ExportStatus, ItemCount } = (await db.describeExport({ ExportArn })).ExportDescription;
      if (ExportStatus !== 'IN_PROGRESS') return [ExportStatus, ItemCount];
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  },
  'Snowglobe.serve Snowglobe.flush Snowglobe.changeKey Snowglobe.on Snowglobe.close': async (db, t) => {
    const far = await connect(t, db);
    far.on('storage', () => {})();
    await put(far, 'x');
    await far.flush();
    const outcome = [await far.metrics.get(METRIC), await failure(() => far.changeKey(keyOf(1)))];
    await far.close();
    return [outcome, await failure(() => far.metrics.get(METRIC)), await failure(() => far.cluster.heal()), await ids(db)];
  },
};

for (const [members, scenario] of Object.entries(scenarios)) {
  test(members, async (t) => {
    const local = await scenario(await open(t), t);
    assert.deepEqual(await scenario(await connect(t, await open(t)), t), local);
  });
}

test('every operation gives the same response to an empty request', async (t) => {
  const [local, far] = [await open(t), await connect(t, await open(t))];
  const outcome = (db, method) =>
    db[method]({}).then(
      ({ $metadata, ...output }) => output,
      ({ name, message }) => [name, message],
    );
  const methods = Object.getOwnPropertyNames(Snowglobe.prototype).filter(isOperation);
  assert.ok(methods.length > 60);
  for (const method of methods) assert.deepEqual(await outcome(far, method), await outcome(local, method), method);
});

function isOperation(name) {
  return Object.getOwnPropertyDescriptor(Snowglobe.prototype, name)?.value?.name === 'value';
}

test('the scenarios cover every public method', () => {
  const covered = Object.keys(scenarios).join(' ').split(' ');
  const api = readFileSync(new URL('../public-api/snapshot.txt', import.meta.url), 'utf8');
  const missing = [...api.matchAll(/^type snowglobe ((Snowglobe|Cluster|Faults|Metrics|Streams)\.(\w+))\s*$/gm)]
    .filter(([, , owner, name]) => owner !== 'Snowglobe' || (name in Snowglobe.prototype && !isOperation(name)))
    .map(([, member]) => member)
    // `db.close()` calls these.
    .filter((member) => !/^(Cluster|Streams)\.(close|finish|rewind)$/.test(member) && !covered.includes(member));
  assert.deepEqual(missing, []);
});

test('an error that the caller ignores is logged, and does not end the process', async (t) => {
  const far = await connect(t, await open(t));
  const logged = t.mock.method(console, 'error', () => {});
  far.cluster.kill(999);
  far.faults.next({ error: 'NoSuchError' });
  await assert.rejects(far.cluster.pause(999), TypeError);
  assert.deepEqual(logged.mock.calls.map(({ arguments: [message] }) => message).sort(), [
    'snowglobe: cluster.kill() failed',
    'snowglobe: faults.next() failed',
  ]);
  assert.throws(() => far.cluster.kill(-1), TypeError);
  await assert.rejects(far.metrics.get({ metric: () => {} }), { name: 'TypeError', message: /cannot be sent/ });
});

test('watchers get the current network, and each event once', async (t) => {
  const db = await open(t);
  await db.cluster.setNetwork({ latencyMs: [3, 4] });
  const far = await connect(t, db);
  assert.deepEqual(network(far), network(db));
  await far.cluster.cut(['a'], ['b']);
  await far.cluster.kill('c');
  const watchers = [[], []];
  for (const views of watchers) {
    far.cluster.watch((view) => views.push(view), { everyMs: 0 });
    assert.deepEqual(views[0].network, network(db));
    await far.flush();
  }
  await far.cluster.restart();
  await far.cluster.heal();
  for (const views of watchers) {
    await until(() => views.findLast((view) => view.network).network.cuts.length === 0);
    assert.deepEqual(
      views.flatMap(({ events }) => events),
      db.cluster.trace(),
    );
  }
});

test('describe() and trace() return copies', async (t) => {
  const db = await open(t);
  const far = await connect(t, db);
  await far.cluster.kill('a');
  far.cluster.describe().partitions.length = 0;
  far.cluster.trace()[0].event = 'changed';
  assert.deepEqual([far.cluster.describe(), far.cluster.trace()], [db.cluster.describe(), db.cluster.trace()]);
});

test("a fork has the owner's time and cluster options", async (t) => {
  const start = new Date('2020-01-01');
  const db = await open(t, { clock: { virtual: start }, cluster: { throttling: true, network: { latencyMs: [5, 5] } } });
  const far = await connect(t, db);
  await far.cluster.advance(3_600_000);
  const fork = await far.fork();
  t.after(() => fork.close());
  assert.ok(Math.abs(fork.cluster.describe().now - db.cluster.describe().now) < 1_000);
  assert.deepEqual(network(fork).latencyMs, [5, 5]);
  const ProvisionedThroughput = { ReadCapacityUnits: 1, WriteCapacityUnits: 1 };
  await fork.createTable({ ...definition, TableName: 'Small', BillingMode: 'PROVISIONED', ProvisionedThroughput });
  const Item = { id: { S: 'a' }, text: { S: 'x'.repeat(100_000) } };
  await assert.rejects(
    async () => {
      for (let count = 0; count < 20; count += 1) await fork.putItem({ TableName: 'Small', Item });
    },
    { name: 'ProvisionedThroughputExceededException' },
  );
});

test('after the owner closes, drained() rejects during retries, and clearing a fault does nothing', async (t) => {
  t.mock.method(console, 'error', () => {});
  const db = await open(t);
  const far = await connect(t, db);
  const fault = await far.faults.next({ operation: 'DeleteTable', delayMs: 1 });
  const handler = t.mock.fn(() => assert.fail('retry'));
  const drained = far.streams.subscribe(TableName, handler, { startingPosition: 'TRIM_HORIZON' }).drained();
  const rejected = assert.rejects(drained, { name: 'ServiceUnavailable' });
  await until(() => handler.mock.callCount() > 1);
  await db.close();
  assert.equal(await fault.clear(), undefined);
  await rejected;
  assert.equal(await fault.clear(), undefined);
});

test('listSubscriptions() works during a storage failure', async (t) => {
  const storage = new MemoryStorage();
  const db = await open(t, { storage });
  db.on('storage', () => {});
  const far = await connect(t, db);
  far.on('storage', () => {});
  await far.streams.subscribe(TableName, () => {}, { name: 'audit' }).drained();
  const failing = ['put', 'batch'].map((method) =>
    t.mock.method(storage, method, () => Promise.reject(new Error('disk full'))),
  );
  await assert.rejects(put(far, 'x'));
  assert.deepEqual(await far.streams.listSubscriptions(TableName), ['audit']);
  for (const { mock } of failing) mock.restore();
});
