// `archive.restoreIfEmpty`. tests/runtimes/disposable-server.test.mjs runs the command on an S3 server.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { beforeEach, mock, test } from 'node:test';
import { DirectoryStorage, DurableObjectStorage, Snowglobe } from 'snowglobe';
import { createInArchive, withOwnLease } from '../../support/disposable.mjs';
import { tableOf } from '../../support/ledger.mjs';
import { MemoryBucket } from '../../support/memory-bucket.mjs';
import { scaled } from '../../support/scale.mjs';
import { load } from '../support/compiled.mjs';
import { assertOrders, newDirectory, ORDERS, order, scanAll, TableName, ttlStatus, writeOrders } from './restore-support.mjs';

const { journalPrefix } = await load('database/storage/keys.js');
const [KEY, WRONG_KEY] = [1, 2].map((byte) => new Uint8Array(32).fill(byte));
const KINESIS = 'arn:aws:kinesis:local-1:000000000000:stream/orders';

const warn = mock.method(console, 'warn', () => {}).mock;
beforeEach(() => warn.resetCalls());
const logged = () => warn.calls.map((call) => call.arguments[0]).join('\n');

const optionsOf = (bucket, more) => ({
  storage: newDirectory(),
  archive: { storage: bucket, restoreIfEmpty: true, intervalMs: 0 },
  ...more,
});
const put = (db, Item) => db.documentClient().put({ TableName, Item });
const problems = async (db) => (await db.status()).problems.map(({ code }) => code);

async function using(options, work = () => {}) {
  const db = await Snowglobe.open(options);
  try {
    return await work(db);
  } finally {
    await db.close();
  }
}

/** An archive with a base and logs. */
async function archived(more) {
  const bucket = new MemoryBucket();
  const options = optionsOf(bucket, { template: [ORDERS], ...more });
  const items = await using({ ...options, archive: undefined }, (db) => writeOrders(db, 10, () => db.compact()));
  await using(options, (db) => put(db, order(10)));
  return { bucket, options, items: [...items, order(10)] };
}

function interrupted(options) {
  const onProgress = ({ done }) => assert.equal(done, 0, 'interrupted');
  return assert.rejects(Snowglobe.open({ ...options, onProgress }), /interrupted/);
}

test('an ambiguous archive fails an opening with followers too', async () => {
  const { bucket } = await archived();
  const storage = newDirectory();
  await using({ storage, template: [ORDERS] }, (db) => put(db, order(0)));
  await using({ storage, archive: { storage: bucket } }, (db) => put(db, order(1)));
  const options = optionsOf(bucket, { storage: { ...newDirectory(), followers: true } });
  await assert.rejects(Snowglobe.open(options), { reason: 'taken', message: /ambiguous.*archive choose/ });
});

test('all settings survive, also an interruption and a reopening', async () => {
  const { bucket, options } = await archived({ region: 'local-1' });
  const settingsOf = async (db) => {
    const { Table } = await db.describeTable({ TableName });
    const { ContinuousBackupsDescription } = await db.describeContinuousBackups({ TableName });
    return [
      [Table.StreamSpecification, Table.DeletionProtectionEnabled, await ttlStatus(db)],
      ContinuousBackupsDescription.PointInTimeRecoveryDescription.RecoveryPeriodInDays,
      (await db.describeKinesisStreamingDestination({ TableName })).KinesisDataStreamDestinations,
      (await db.listContributorInsights({ TableName })).ContributorInsightsSummaries,
      (await db.listTagsOfResource({ ResourceArn: Table.TableArn })).Tags,
      (await db.getResourcePolicy({ ResourceArn: Table.LatestStreamArn })).Policy,
      (await db.listBackups({})).BackupSummaries,
      await db.autoscale({ TableName: 'Scaled' }),
    ];
  };
  const expected = await using(options, async (db) => {
    const { TableArn, LatestStreamArn } = (await db.updateTable({ TableName, DeletionProtectionEnabled: true }))
      .TableDescription;
    await db.updateContinuousBackups({
      TableName,
      PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true, RecoveryPeriodInDays: 7 },
    });
    await db.enableKinesisStreamingDestination({ TableName, StreamArn: KINESIS });
    for (const IndexName of [undefined, 'ByGroup'])
      await db.updateContributorInsights({ TableName, IndexName, ContributorInsightsAction: 'ENABLE' });
    await db.tagResource({ ResourceArn: TableArn, Tags: [{ Key: 'team', Value: 'shop' }] });
    const Statement = [{ Effect: 'Allow', Principal: { AWS: '111122223333' }, Action: 'dynamodb:GetRecords', Resource: '*' }];
    await db.putResourcePolicy({ ResourceArn: LatestStreamArn, Policy: JSON.stringify({ Version: '2012-10-17', Statement }) });
    await db.createBackup({ TableName, BackupName: 'nightly' });
    await db.createTable({
      ...tableOf('Scaled'),
      BillingMode: 'PROVISIONED',
      ProvisionedThroughput: { ReadCapacityUnits: 5, WriteCapacityUnits: 5 },
    });
    await db.autoscale({ TableName: 'Scaled', write: { min: 5, max: 50 } });
    return settingsOf(db);
  });
  const next = optionsOf(bucket, { region: 'local-1' });
  await interrupted(next);
  for (const target of [next, next, { ...next, storage: newDirectory() }]) {
    await using(target, async (db) => {
      assert.deepEqual(await settingsOf(db), expected);
      const changes = [];
      const subscription = db.streams.kinesis(KINESIS, (batch) => void changes.push(batch), { startingPosition: 'LATEST' });
      await put(db, order(1, 0, { text: crypto.randomUUID() }));
      await subscription.drained();
      assert.equal(changes.length, 1);
    });
  }
  assert.match(logged(), /resuming at \d+ %.*unhandled stream records are lost/s);
});

test('TTL resumes after the last row, and a named subscription misses nothing from then on', async (t) => {
  const ttl = Math.floor(Date.now() / 1000) + 3_600;
  const bucket = new MemoryBucket();
  const options = optionsOf(bucket, { template: [ORDERS] });
  await using({ ...options, archive: undefined }, async (db) => {
    for (const id of [1, 2]) await put(db, order(id, 0, { ttl }));
    await db.compact();
  });
  await using(options, async (db) => {
    await db.streams.subscribe(TableName, () => {}, { name: 'mail' }).drained();
    for (const version of [1, 2]) await db.flushArchive().then(() => put(db, order(2, version)));
  });
  t.mock.method(Date, 'now', () => (ttl + 60) * 1000);
  await using(optionsOf(bucket, { clock: { virtual: Date.now() } }), async (db) => {
    await db.cluster.advance(3_600_000);
    await put(db, order(3));
    const events = [];
    const handler = ({ Records }) =>
      void events.push(...Records.map(({ eventName, dynamodb }) => `${eventName} ${dynamodb.Keys.id.N}`));
    await db.streams.subscribe(TableName, handler, { name: 'mail' }).drained();
    assert.deepEqual(events.sort(), ['INSERT 3', 'REMOVE 1']);
  });
});

test('TTL stays off if an explicit restore has turned it off', async () => {
  const { bucket } = await archived();
  const options = optionsOf(bucket, { template: [ORDERS] });
  await (await Snowglobe.restore({ archive: options.archive }, options)).close();
  assert.equal(await using({ ...options, storage: newDirectory() }, ttlStatus), 'DISABLED');
});

test('a kill before any write to the directory or the bucket loses nothing', async () => {
  const { bucket, items } = await archived({ encryptionKey: KEY });
  const { directory } = newDirectory();
  const storage = await DirectoryStorage.open(directory);
  const states = [];
  let last = Promise.resolve();
  for (const target of [storage, bucket]) {
    for (const method of ['put', 'create', 'append', 'batch'].filter((name) => target[name])) {
      const write = target[method].bind(target);
      target[method] = (...args) => {
        last = last.then(async () => {
          const copy = newDirectory();
          cpSync(directory, copy.directory, { recursive: true, filter: (path) => !basename(path).startsWith('LOCK') });
          states.push([bucket.copy(), copy]);
          if (target === bucket) states.push([bucket.copy(), newDirectory()]);
          return write(...args);
        });
        return last;
      };
    }
  }
  await using(optionsOf(bucket, { storage, encryptionKey: KEY }));
  assert.ok(states.length > 20);
  for (const [copy, kept] of states.filter((_, at) => at % scaled(5, 1) === 0)) {
    for (const target of [kept, newDirectory()]) {
      await using(optionsOf(withOwnLease(copy), { storage: target, encryptionKey: KEY }), async (db) => {
        assert.deepEqual([await scanAll(db), await ttlStatus(db), await problems(db)], [items, 'ENABLED', []]);
      });
    }
  }
});

test('a torn first commit is not a database', async () => {
  const { bucket, items } = await archived();
  const options = optionsOf(bucket);
  await interrupted(optionsOf(bucket.copy(), { storage: options.storage }));
  const storage = await DirectoryStorage.open(options.storage.directory);
  const [first] = await storage.list(journalPrefix('snowglobe'));
  const torn = (await storage.get(first)).slice(0, 50);
  for (const key of await storage.list('')) await storage.delete(key);
  await storage.put(first, torn);
  await storage.close();
  assert.deepEqual(await using(options, scanAll), items);
});

test('an interrupted restore starts over if the archive has advanced, and never becomes an empty database', async () => {
  const { bucket, options, items } = await archived();
  const next = optionsOf(bucket);
  await interrupted(next);
  await assert.rejects(Snowglobe.open({ storage: next.storage }), /is incomplete/);
  await assert.rejects(Snowglobe.open(optionsOf(new MemoryBucket(), { storage: next.storage })), /no longer has it/);
  await using(options, (db) => db.documentClient().delete({ TableName, Key: { id: 1, line: 0 } }));
  for (const target of [next, optionsOf(bucket)]) await using(target, (db) => assertOrders(db, items.slice(1)));
});

test("an operator's interrupted restore is not replaced", async () => {
  const { bucket } = await archived();
  const options = optionsOf(bucket);
  await assert.rejects(
    Snowglobe.restore({ archive: bucket, onProgress: () => assert.fail('interrupted') }, options),
    /interrupted/,
  );
  await assert.rejects(Snowglobe.open(options), /repeat the restore/);
});

test('a wrong key or an unreachable bucket leaves the directory empty, and does not matter to an existing database', async () => {
  const { bucket, options, items } = await archived({ encryptionKey: KEY });
  const storage = newDirectory();
  const failing = (call) =>
    Object.assign(new MemoryBucket(), { get: call, getRange: call, list: call, create: call, put: call });
  const [down, hanging] = [failing(() => Promise.reject(new Error('offline'))), failing(() => new Promise(() => {}))];
  for (const encryptionKey of [WRONG_KEY, undefined])
    await assert.rejects(Snowglobe.open(optionsOf(bucket, { storage, encryptionKey })), { reason: 'key' });
  await assert.rejects(Snowglobe.open(optionsOf(down, { storage, readTimeoutMs: 100 })), /cannot be restored.*offline/);
  await assert.rejects(Snowglobe.open(optionsOf(hanging, { storage, readTimeoutMs: 100 })), /did not respond/);
  assert.deepEqual(readdirSync(storage.directory), []);
  assert.deepEqual(await using(optionsOf(down, { storage: options.storage, encryptionKey: KEY }), scanAll), items);
});

test('a lower version, or a bucket whose reads hang, fails before anything is written', async () => {
  const { bucket } = await archived({ version: 3 });
  const [keys, options] = [await bucket.list(''), optionsOf(bucket, { version: 2 })];
  await assert.rejects(Snowglobe.open(options), { reason: 'newer' });
  bucket.get = bucket.getRange = () => new Promise(() => {});
  await assert.rejects(Snowglobe.open({ ...options, readTimeoutMs: 100 }), /did not respond/);
  assert.deepEqual([await bucket.list(''), readdirSync(options.storage.directory)], [keys, []]);
});

test('restores take turns, also after one has failed', async () => {
  const { inTurn } = await load('deployments/archive/disposable/turns.js');
  let [running, peak] = [0, 0];
  const restore = async () => {
    peak = Math.max(peak, ++running);
    await new Promise(setImmediate);
    running -= 1;
    throw new Error('failed');
  };
  await Promise.allSettled(Array.from({ length: 10 }, () => inTurn(restore)));
  assert.deepEqual([running, peak], [0, 3]);
});

test('an empty or destroyed archive creates nothing, and a database without items or tables is restored', async () => {
  const bucket = { directory: join(newDirectory().directory, 'archive') };
  const tables = async (db) => (await db.listTables()).TableNames;
  const first = optionsOf(bucket, { name: 'shop' });
  const assertRejected = (name, message) =>
    assert.rejects(Snowglobe.open({ ...first, name }), { reason: 'failed', message }).then(() => {
      assert.deepEqual(readdirSync(first.storage.directory), []);
    });
  await assertRejected('shop', /no database "shop".*: none\..*start once without restoreIfEmpty/);
  assert.equal(existsSync(bucket.directory), false);
  await createInArchive(Snowglobe, first);
  await using(optionsOf(bucket, { name: 'shop', template: [ORDERS] }));
  await assertRejected('shpo', /no database "shpo".*: "shop"\./);
  await assert.rejects(
    Snowglobe.open(optionsOf(bucket, { name: 'shop', onProgress: () => assert.fail('interrupted') })),
    /interrupted/,
  );
  const options = optionsOf(bucket, { name: 'shop' });
  assert.deepEqual(await using(options, tables), [TableName]);
  await Snowglobe.delete(options);
  await assertRejected('shop', /it was deleted/);
  await createInArchive(Snowglobe, first);
  assert.deepEqual(await using(first, tables), []);
});

test('a program that only opens a database, and ends, creates its archive', async () => {
  const options = optionsOf(newDirectory());
  const first = { storage: newDirectory(), archive: { storage: options.archive.storage, intervalMs: 3_600_000 } };
  const program = `import { Snowglobe } from 'snowglobe'; await Snowglobe.open(${JSON.stringify(first)})`;
  execFileSync(process.execPath, ['--input-type=module', '--eval', program], { cwd: import.meta.dirname });
  assert.deepEqual((await using(options, (db) => db.listTables())).TableNames, []);
});

test('the directory of a first start without writes continues with the option', async () => {
  const bucket = new MemoryBucket();
  const options = optionsOf(bucket);
  await using({ ...options, archive: { storage: bucket } });
  await using({ ...options, template: [ORDERS] }, (db) => put(db, order(1)));
  for (const target of [options, optionsOf(bucket)])
    await using(target, async (db) => assert.deepEqual([await scanAll(db), await problems(db)], [[order(1)], []]));
});

test('a restore with the option returns a database that has the lease', async () => {
  const { bucket, options } = await archived();
  const snapshot = await using(options, (db) => db.snapshot());
  for (const [source, target] of [
    [{ archive: bucket }, bucket],
    [snapshot, new MemoryBucket()],
  ]) {
    await using db = await Snowglobe.restore(source, optionsOf(target));
    assert.ok((await db.status()).shards[0].scheduledJobs.some(({ name }) => name === 'lease'));
  }
});

test('a handle waits for the restore, which precedes the template and the upgrade', async () => {
  const { bucket, items } = await archived({ version: 1 });
  const [upgrades, shares] = [[], []];
  const db = Snowglobe.lazy(
    optionsOf(bucket, {
      template: [ORDERS, tableOf('Added')],
      version: 2,
      upgrade: async (own, from) => void upgrades.push([from, await scanAll(own)]),
      onProgress: ({ done, total }) => shares.push(done / total),
    }),
  );
  assert.deepEqual((await db.listTables()).TableNames, ['Added', TableName]);
  await db.close();
  assert.deepEqual(upgrades, [[1, items]]);
  assert.deepEqual(
    shares,
    shares.toSorted((a, b) => a - b),
  );
  assert.deepEqual([shares[0], shares.indexOf(1)], [0, shares.length - 1]);
});

test('overlapping servers keep both histories, and are reported until one is chosen', async () => {
  const { bucket, options, items } = await archived();
  const servers = [await Snowglobe.open(options), await Snowglobe.open(optionsOf(withOwnLease(bucket)))];
  for (const [at, db] of servers.entries()) await put(db, order(20 + at)).then(() => db.flushArchive());
  for (const [at, db] of servers.entries()) {
    await db.flushArchive();
    assert.deepEqual(await problems(db), ['archiveConflict']);
    const { incarnation } = (await db.status()).archive;
    await assert.rejects(Snowglobe.open(optionsOf(bucket)), new RegExp(incarnation));
    const copy = await Snowglobe.restore({ archive: bucket, incarnation }, { storage: 'memory' });
    assert.deepEqual(await scanAll(copy).finally(() => copy.close()), [...items, order(20 + at)]);
  }
  await servers[1].close();
  await servers[0].flushArchive({ restart: true });
  await servers[0].close();
  assert.deepEqual(await using(optionsOf(bucket), scanAll), [...items, order(20)]);
});

test('the option is validated, and requires a directory', async () => {
  const bucket = new MemoryBucket();
  await assert.rejects(
    Snowglobe.open(optionsOf(bucket, { archive: { storage: bucket, restoreIfEmpty: 'yes' } })),
    /archive.restoreIfEmpty/,
  );
  const storage = new DurableObjectStorage({ list: async () => new Map() });
  await assert.rejects(Snowglobe.open(optionsOf(bucket, { storage })), {
    name: 'TypeError',
    message: /restoreIfEmpty.*Durable Object/,
  });
});
