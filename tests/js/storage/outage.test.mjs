// While the storage fails, every reader sees the last stored state. When it recovers, every reader continues without a gap or a repeat.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { incompressibleString } from '../../support/incompressible.mjs';
import { AppendingStorage, CrashingStorage, ID_TABLE, until } from '../../support/storage.mjs';

const { TableName } = ID_TABLE;
const TABLE = {
  ...ID_TABLE,
  AttributeDefinitions: [...ID_TABLE.AttributeDefinitions, { AttributeName: 'kind', AttributeType: 'S' }],
  GlobalSecondaryIndexes: [
    { IndexName: 'byKind', KeySchema: [{ AttributeName: 'kind', KeyType: 'HASH' }], Projection: { ProjectionType: 'ALL' } },
  ],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
};
const Key = { id: 1 };
const item = (v) => ({ id: 1, kind: 'k', v });
const NOT_STORED = { name: 'InternalServerError' };
const idle = () => new Promise((resolve) => setTimeout(resolve, 5));

/** A database with `v: 1`, and control over the writes of its storage. */
async function opened(t, { Storage = AppendingStorage, ...options } = {}) {
  const storage = new Storage();
  let gate;
  for (const method of ['put', 'append', 'batch'].filter((name) => name in storage)) {
    const write = storage[method];
    storage[method] = async (...given) => {
      await gate;
      return write.apply(storage, given);
    };
  }
  const db = await Snowglobe.open({ storage, ...options });
  db.on('storage', () => {});
  const doc = db.documentClient();
  const control = {
    storage,
    db,
    doc,
    put: (v) => doc.put({ TableName, Item: item(v) }),
    /** Stalls writes; returns what fails them, and all later ones. */
    stall() {
      let reject;
      gate = new Promise((_, rejectIt) => {
        reject = rejectIt;
      });
      gate.catch(() => {});
      return () => reject(new Error('disk full'));
    },
    fail: () => control.stall()(),
    recover() {
      gate = undefined;
      return db.flush();
    },
  };
  t.after(() => control.recover().then(() => db.close()));
  await db.createTable(TABLE);
  await control.put(1);
  return control;
}

async function oldestIterator(db) {
  const StreamArn = (await db.describeTable({ TableName })).Table.LatestStreamArn;
  const [{ ShardId }] = (await db.describeStream({ StreamArn })).StreamDescription.Shards;
  return (await db.getShardIterator({ StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' })).ShardIterator;
}

/** Each reader returns the item's `v`. */
async function readersOf(t, db) {
  const doc = db.documentClient();
  const ShardIterator = await oldestIterator(db);
  const { port1, port2 } = new MessageChannel();
  db.serve(port1);
  const guest = await Snowglobe.connect(port2);
  t.after(() => guest.close().finally(() => port1.close()));
  // A view of the second in which the table was created has no item.
  const read = async (copy) => (await (await copy).documentClient().get({ TableName, Key })).Item?.v;
  const where = (name, value) => ({ KeyConditionExpression: `${name} = :x`, ExpressionAttributeValues: { ':x': value } });
  const first = async (request) => (await request).Items[0].v;
  return {
    get: () => read(db),
    consistentGet: async () => (await doc.get({ TableName, Key, ConsistentRead: true })).Item.v,
    batchGet: async () => (await doc.batchGet({ RequestItems: { [TableName]: { Keys: [Key] } } })).Responses[TableName][0].v,
    query: () => first(doc.query({ TableName, ...where('id', 1), ConsistentRead: true })),
    scan: () => first(doc.scan({ TableName })),
    indexQuery: () => first(doc.query({ TableName, IndexName: 'byKind', ...where('kind', 'k') })),
    indexScan: () => first(doc.scan({ TableName, IndexName: 'byKind' })),
    transactGet: async () => (await doc.transactGet({ TransactItems: [{ Get: { TableName, Key } }] })).Responses[0].Item.v,
    partiql: () => first(doc.executeStatement({ Statement: `SELECT * FROM ${TableName} WHERE id = 1` })),
    getRecords: async () => Number((await db.getRecords({ ShardIterator })).Records.at(-1).dynamodb.NewImage.v.N),
    async http() {
      const headers = { 'x-amz-target': 'DynamoDB_20120810.Scan', 'content-type': 'application/x-amz-json-1.0' };
      const response = await db.fetch('http://local/', { method: 'POST', headers, body: JSON.stringify({ TableName }) });
      return Number((await response.json()).Items[0].v.N);
    },
    guest: () => read(guest),
    fork: () => read(db.fork()),
    at: () => read(db.at(db.cluster.describe().now)),
    snapshot: async () => read(Snowglobe.restore(await db.snapshot(), { storage: 'memory' })),
    live: () =>
      new Promise((resolve, reject) => {
        const end = doc.live({ TableName, Key }, ({ Item }) => resolve(end() ?? Item.v), reject);
      }),
  };
}

async function assertAll(readers, v) {
  const names = Object.keys(readers);
  const found = await Promise.all(names.map(async (name) => [name, await readers[name]()]));
  assert.deepEqual(Object.fromEntries(found), Object.fromEntries(names.map((name) => [name, v])));
}

for (const [setting, options] of [
  ['with a lock', {}],
  ['without a lock', { Storage: CrashingStorage }],
  ['with latency', { cluster: { network: { latencyMs: [1, 3] } } }],
]) {
  describe(setting, () => {
    test('every reader sees the stored state: those that waited for the failed write, and later ones', async (t) => {
      const { db, doc, put, stall, recover } = await opened(t, { ...options, history: 1, clock: fastClock() });
      const readers = await readersOf(t, db);
      await until(async () => (await doc.scan({ TableName, IndexName: 'byKind' })).Count === 1);
      await until(async () => (await readers.at()) === 1);
      const fail = stall();
      const written = assert.rejects(put(2), NOT_STORED);
      // The write must have left the simulated network, or a fork would execute it too.
      if (options.cluster) await idle();
      const waiting = assertAll(readers, 1);
      await idle();
      fail();
      await Promise.all([written, waiting]);
      await assertAll(readers, 1);
      await assert.rejects(put(3), (error) => error.name === 'ServiceUnavailable' && error.cause.message === 'disk full');
      await recover();
      await until(async () => (await readers.indexScan()) === 2 && (await readers.at()) === 2);
      await assertAll(readers, 2);
    });

    test('live queries and subscribers get a write when it is stored, once', async (t) => {
      const { db, doc, put, fail, recover } = await opened(t, options);
      for (let id = 2; id < 6; id += 1) await doc.put({ TableName, Item: { id } });
      await db.cluster.split(0);
      await db.flush();
      const seen = {};
      const follow = (name, startingPosition) => {
        const [table, index, stream] = [[], [], []];
        seen[name] = { table, index, stream };
        doc.live({ TableName, Key }, ({ Item }) => table.push(Item.v));
        doc.live({ TableName, IndexName: 'byKind' }, ({ Items }) => index.push(...Items.map(({ v }) => v)));
        const handler = ({ Records }) =>
          void stream.push(...Records.flatMap(({ dynamodb }) => dynamodb.NewImage.v ?? []).map(({ N }) => Number(N)));
        db.streams.subscribe(TableName, handler, { startingPosition });
      };
      const reaches = async (values) => {
        await until(() =>
          Object.values(seen)
            .flatMap(Object.values)
            .every((list) => list.length >= values.length),
        );
        await idle();
        for (const lists of Object.values(seen)) assert.deepEqual(lists, { table: values, index: values, stream: values });
      };
      await until(async () => (await doc.scan({ TableName, IndexName: 'byKind' })).Count === 1);
      follow('before', 'TRIM_HORIZON');
      await reaches([1]);
      fail();
      await assert.rejects(put(2), NOT_STORED);
      follow('during', 'TRIM_HORIZON');
      await assert.rejects(db.flush(), /disk full/);
      await reaches([1]);
      await recover();
      await reaches([1, 2]);
      await put(3);
      await reaches([1, 2, 3]);
    });
  });
}

/** A clock that runs twenty times as fast, so that `at()` has a past to show. */
function fastClock() {
  const start = Date.now();
  return () => start + (Date.now() - start) * 20;
}

test('a fork executes a write that is in the simulated network, even if its origin then fails to store it', async (t) => {
  const { db, doc, put, fail } = await opened(t, { cluster: { network: { latencyMs: [10, 10] } } });
  fail();
  const written = assert.rejects(put(2), NOT_STORED);
  const fork = await db.fork();
  t.after(() => fork.close());
  await written;
  const read = async (client) => (await client.get({ TableName, Key, ConsistentRead: true })).Item.v;
  await until(async () => (await read(fork.documentClient())) === 2);
  assert.equal(await read(doc), 1);
});

test('a condition failure that has seen an unstored item does not return it', async (t) => {
  const { doc, put, stall } = await opened(t);
  const fail = stall();
  const written = assert.rejects(put(2), NOT_STORED);
  const condition = { ConditionExpression: 'attribute_not_exists(id)', ReturnValuesOnConditionCheckFailure: 'ALL_OLD' };
  const conditional = () => [
    doc.put({ TableName, Item: item(3), ...condition }),
    doc.transactWrite({ TransactItems: [{ ConditionCheck: { TableName, Key, ...condition } }] }),
  ];
  const waiting = conditional().map((request) => assert.rejects(request, NOT_STORED));
  fail();
  await Promise.all([written, ...waiting]);
  await Promise.all(conditional().map((request) => assert.rejects(request, { name: 'ServiceUnavailable' })));
});

test('tables, tags, backups and PITR settings are those that are stored', async (t) => {
  const { db, doc, stall, recover } = await opened(t);
  const recovery = (PointInTimeRecoveryEnabled) =>
    db.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled } });
  await recovery(true);
  await db.createBackup({ TableName, BackupName: 'kept' });
  const { TableArn: ResourceArn } = (await db.describeTable({ TableName })).Table;
  const described = async () => {
    const responses = await Promise.all([
      db.listTables({}),
      db.describeTable({ TableName }),
      db.listTagsOfResource({ ResourceArn }),
      db.listBackups({}),
      db.listStreams({}),
      doc.scan({ TableName }),
      db
        .describeContinuousBackups({ TableName })
        .then(({ ContinuousBackupsDescription: { PointInTimeRecoveryDescription } }) => ({
          status: PointInTimeRecoveryDescription.PointInTimeRecoveryStatus,
        })),
    ]);
    return responses.map(({ $metadata, ...rest }) => rest);
  };
  const before = await described();
  const live = [];
  doc.live(
    { TableName },
    ({ Count }) => live.push(Count),
    ({ name }) => live.push(name),
  );
  await until(() => live.length === 1);
  const fail = stall();
  const changes = [
    db.tagResource({ ResourceArn, Tags: [{ Key: 'a', Value: 'b' }] }),
    db.createBackup({ TableName, BackupName: 'lost' }),
    recovery(false),
    db.createTable({ ...TABLE, TableName: 'Other' }),
    db.deleteTable({ TableName }),
  ].map((request) => assert.rejects(request, NOT_STORED));
  const waiting = described();
  const [opening, changed] = [[], []];
  doc.live(
    { TableName },
    ({ Count }) => opening.push(Count),
    ({ name }) => opening.push(name),
  );
  const subscription = db.streams.subscribe('Other', ({ Records }) => void changed.push(...Records));
  fail();
  await Promise.all(changes);
  assert.deepEqual(await waiting, before);
  assert.deepEqual(await described(), before);
  await assert.rejects(recovery(false), { name: 'ServiceUnavailable' });
  await idle();
  assert.deepEqual([live, opening], [[1], [1]]);
  await recover();
  assert.deepEqual((await db.listTables({})).TableNames, ['Other']);
  await doc.put({ TableName: 'Other', Item: item(1) });
  await subscription.drained();
  assert.equal(changed.length, 1);
  assert.deepEqual([live, opening], Array(2).fill([1, 'ResourceNotFoundException']));
});

test('the past has no unstored write, and nothing expires until that can be stored', async (t) => {
  const { db, doc, put, fail, recover } = await opened(t, { clock: 'virtual', history: 1 });
  await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } });
  await doc.put({ TableName, Item: { id: 2, expires: Math.floor(db.cluster.describe().now / 1000) + 60 } });
  const moments = [];
  const pass = () => {
    db.cluster.advance(5_000);
    moments.push(db.cluster.describe().now);
    db.cluster.advance(5_000);
  };
  const past = () =>
    Promise.all(moments.map(async (ms) => (await (await db.at(ms)).documentClient().get({ TableName, Key })).Item.v));
  pass();
  await put(2);
  pass();
  fail();
  await assert.rejects(put(3), NOT_STORED);
  pass();
  db.cluster.advance(120_000);
  assert.deepEqual(await past(), [1, 2, 2]);
  db.cluster.advance(120_000);
  assert.equal((await doc.scan({ TableName })).Count, 2);
  assert.equal((await db.getRecords({ ShardIterator: await oldestIterator(db) })).Records.length, 3);
  await recover();
  assert.deepEqual(await past(), [1, 2, 3]);
  assert.equal((await doc.scan({ TableName })).Count, 1);
});

test('the stored state is that of the opening if the first write fails, and follows each recovery', async (t) => {
  const { storage, put } = await opened(t);
  await put(2);
  const again = storage.recover();
  const db = await Snowglobe.open({ storage: again });
  db.on('storage', () => {});
  const doc = db.documentClient();
  const { append } = again;
  for (const v of [3, 4]) {
    again.append = () => Promise.reject(new Error('disk full'));
    await assert.rejects(doc.put({ TableName, Item: item(v) }), NOT_STORED);
    assert.deepEqual((await doc.scan({ TableName, IndexName: 'byKind' })).Items, [item(v - 1)]);
    assert.equal((await db.getRecords({ ShardIterator: await oldestIterator(db) })).Records.length, v - 1);
    again.append = append;
    await db.flush();
  }
  await db.close();
});

test('a read is retried as it was sent, even if its input has changed since', async (t) => {
  const { doc, put, stall } = await opened(t);
  const fail = stall();
  const written = assert.rejects(put(2), NOT_STORED);
  const input = { TableName, Key: { id: 1 } };
  const read = doc.get(input);
  input.Key.id = 2;
  fail();
  await written;
  assert.deepEqual((await read).Item, item(1));
});

test('with relaxed durability, acknowledged writes stay readable while the storage fails', async (t) => {
  const { db, doc, put, fail } = await opened(t, { durability: 'relaxed' });
  await db.flush();
  fail();
  await put(2);
  await assert.rejects(db.flush(), /disk full/);
  await assert.rejects(put(3), { name: 'ServiceUnavailable' });
  assert.deepEqual((await doc.get({ TableName, Key, ConsistentRead: true })).Item, item(2));
});

test('auto scaling does not change the capacity that is described while the storage fails', async (t) => {
  const { db, put, fail } = await opened(t, { clock: 'virtual' });
  const ProvisionedThroughput = { ReadCapacityUnits: 50, WriteCapacityUnits: 50 };
  await db.createTable({ ...ID_TABLE, TableName: 'Scaled', BillingMode: 'PROVISIONED', ProvisionedThroughput });
  await db.autoscale({ TableName: 'Scaled', write: { min: 1, max: 100, target: 70 } });
  fail();
  await assert.rejects(put(2), NOT_STORED);
  for (let minute = 0; minute < 30; minute += 1) {
    await db.documentClient().get({ TableName: 'Scaled', Key });
    assert.equal((await db.describeTable({ TableName: 'Scaled' })).Table.ProvisionedThroughput.WriteCapacityUnits, 50);
    db.cluster.advance(60_000);
  }
});

test('a region whose storage fails serves no strongly consistent read of a table that is strong across regions', async (t) => {
  const names = ['eu-west-1', 'eu-west-2', 'eu-central-1'];
  const storage = new AppendingStorage();
  const regions = await Snowglobe.openRegions(names, { storage });
  const [failing, healthy] = names.map((name) => regions.get(name));
  failing.on('storage', () => {});
  await failing.createTable(ID_TABLE);
  await failing.createTable({ ...ID_TABLE, TableName: 'Local' });
  const ReplicaUpdates = names.slice(1).map((RegionName) => ({ Create: { RegionName } }));
  await failing.updateTable({ TableName, MultiRegionConsistency: 'STRONG', ReplicaUpdates });
  await regions.replicated();
  const doc = failing.documentClient();
  await doc.put({ TableName, Item: item(1) });
  const { append } = storage;
  storage.append = (key, bytes) =>
    key.includes(names[0]) ? Promise.reject(new Error('disk full')) : append.call(storage, key, bytes);
  t.after(() => {
    storage.append = append;
    return regions.close();
  });
  await assert.rejects(doc.put({ TableName: 'Local', Item: Key }));
  await healthy.documentClient().put({ TableName, Item: item(2) });
  await assert.rejects(doc.get({ TableName, Key, ConsistentRead: true }), { name: 'ServiceUnavailable' });
  assert.deepEqual((await doc.get({ TableName, Key })).Item, item(1));
});

test('an export starts only when its job and its items are stored', async (t) => {
  const bucket = new MemoryStorage();
  const { db, put, stall, recover } = await opened(t, { history: 1, buckets: { exports: bucket } });
  const { TableArn } = (await db.describeTable({ TableName })).Table;
  const fail = stall();
  const requests = [put(2), db.exportTableToPointInTime({ TableArn, S3Bucket: 'exports' })];
  const rejected = requests.map((request) => assert.rejects(request, NOT_STORED));
  await idle();
  fail();
  await Promise.all(rejected);
  assert.deepEqual((await db.listExports({})).ExportSummaries ?? [], []);
  await idle();
  assert.deepEqual(await bucket.list(''), []);
  await recover();
  await until(async () => (await db.listExports({})).ExportSummaries[0].ExportStatus === 'COMPLETED');
});

test('while the storage fails, a table and its index that are larger than the cache stay readable', async (t) => {
  const { doc, fail, recover } = await opened(t, { cacheBytes: 0 });
  await Promise.all(
    Array.from({ length: 1_500 }, (_, at) =>
      doc.put({ TableName, Item: { id: 2 + at, kind: 'k', text: incompressibleString(500) } }),
    ),
  );
  const counts = () =>
    Promise.all(
      [undefined, 'byKind'].map(async (IndexName) => (await doc.scan({ TableName, IndexName, Select: 'COUNT' })).Count),
    );
  await recover();
  fail();
  await assert.rejects(doc.delete({ TableName, Key }), NOT_STORED);
  assert.deepEqual(await counts(), [1_501, 1_501]);
  await recover();
  assert.deepEqual(await counts(), [1_500, 1_500]);
});
