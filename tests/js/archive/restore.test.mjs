// `Snowglobe.restore({ archive })`: targets, interruptions and failures.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { FIXTURE, FIXTURE_ITEMS } from '../../released/restoring.mjs';
import { ALL, attribute, key } from '../../support/definitions.mjs';
import { Store } from '../shared/store.mjs';
import { encryptionKey, LAYOUTS, withDatabase } from '../support/layouts.mjs';
import {
  assertOrders,
  damageLog,
  newDirectory,
  ORDERS,
  order,
  scanAll,
  TableName,
  ttlStatus,
  writeOrders,
} from './restore-support.mjs';

const copyOf = ({ values }) => new Store(new Map(values));

/** The archive has a base, and a log for each round of writes. `times` has the end of each. */
async function archived(count, options = {}, more = {}) {
  const [bucket, times] = [new Store(), []];
  let now = Date.now() - 60_000;
  const source = { storage: newDirectory(), template: ORDERS, clock: () => now, ...options };
  await withDatabase(source, (db) => writeOrders(db, count, () => {}, more).then(() => db.compact()));
  const items = await withDatabase({ ...source, archive: { storage: bucket.adapter() } }, async (db) => {
    await db.flushArchive();
    now += 1_000;
    const afterRound = async () => {
      await db.flushArchive();
      times.push(now);
      now += 1_000;
    };
    return writeOrders(db, count, afterRound, more);
  });
  return { bucket, archive: bucket.adapter(), items, times };
}

async function restored(source, options, use) {
  const db = await Snowglobe.restore(source, { storage: 'memory', ...options });
  try {
    return await use?.(db);
  } finally {
    await db.close();
  }
}

const small = await archived(20);
/** It has several pieces. */
const large = await archived(5, {}, { text: 'x'.repeat(150_000) });
const firstRound = Array.from({ length: 20 }, (_, id) => order(id));

for (const [name, layout] of [['memory', () => 'memory'], ['directory', newDirectory], ...Object.entries(LAYOUTS)]) {
  test(`restores the latest state and an earlier one: ${name}`, async () => {
    const { archive, items, times } = small;
    await restored({ archive: { storage: archive } }, { storage: layout(new Store()) }, (db) => assertOrders(db, items));
    const source = { archive, from: 'snowglobe', at: new Date(times[0]) };
    await restored(source, { name: 'copy', storage: layout(new Store()) }, (db) => assertOrders(db, firstRound));
  });
}

test('a kill after any write leaves no partial database, and the same call resumes', async () => {
  const { archive, items } = large;
  const [store, states, starts] = [new Store(), [], []];
  const storage = Object.assign(LAYOUTS.locked(store), { maxValueBytes: undefined });
  storage.after = (method, key) =>
    method !== 'get' && method !== 'list' && !`${key}`.includes('/reserve/') && states.push(copyOf(store));
  await restored({ archive }, { storage });
  for (const state of states) {
    const tables = await withDatabase({ storage: LAYOUTS.locked(copyOf(state)) }, async (db) => {
      const { TableNames } = await db.listTables({});
      if (TableNames.length > 0) await assertOrders(db, items);
      return TableNames;
    }).catch((error) => assert.match(error.message, /is incomplete: repeat the restore/));
    if (tables?.length > 0) continue;
    const reports = [];
    const onProgress = ({ progress }) => reports.push(progress);
    await restored({ archive, onProgress }, { storage: LAYOUTS.locked(state) }, (db) => assertOrders(db, items));
    assert.deepEqual(
      reports,
      reports.toSorted((a, b) => a - b),
    );
    assert.equal(reports.at(-1), 1);
    starts.push(reports[0]);
  }
  assert.ok(new Set(starts).size > 2, `${starts}`);
});

test('resumes the stored job of the first release', async () => {
  const entries = JSON.parse(readFileSync(FIXTURE, 'utf8'));
  const store = new Store(new Map(entries.map(({ key, value }) => [key, new Uint8Array(Buffer.from(value, 'base64'))])));
  const [options, reports] = [{ name: 'target', storage: LAYOUTS.locked(store) }, []];
  await assert.rejects(Snowglobe.open({ ...options, readOnly: true }), /is incomplete/);
  const source = { archive: store.adapter(), from: 'source', onProgress: ({ progress }) => reports.push(progress) };
  await restored(source, options, (db) => assertOrders(db, FIXTURE_ITEMS));
  assert.ok(reports[0] > 0);
});

test('replaces empty tables, keeps the others, and never overwrites an item', async () => {
  const options = { storage: LAYOUTS.locked(new Store()) };
  const table = { BillingMode: 'PAY_PER_REQUEST', AttributeDefinitions: [attribute('k')], KeySchema: [key('k')] };
  const template = [
    { ...table, TableName },
    { ...table, TableName: 'Other' },
  ];
  await withDatabase({ ...options, template }, (db) => db.documentClient().put({ TableName: 'Other', Item: { k: 'a' } }));
  await assert.rejects(restored({ archive: small.archive }, options), { name: 'ValidationException', message: /has items/ });
  await withDatabase(options, (db) =>
    db.documentClient().delete({ TableName: 'Other', Key: { k: 'a' }, ConditionExpression: 'attribute_exists(k)' }),
  );
  await restored({ archive: small.archive }, options, async (db) => {
    await assertOrders(db, small.items);
    assert.deepEqual((await db.listTables({})).TableNames, [TableName, 'Other']);
  });
});

test('keeps the version and the stream, records nothing, and leaves TTL off despite the template', async (t) => {
  const warn = t.mock.method(console, 'warn', () => {});
  const { archive, items } = await archived(5, { version: 3 }, { ttl: Math.floor(Date.now() / 1000) - 1 });
  const options = { storage: LAYOUTS.locked(new Store()), template: ORDERS, version: 3, upgrade: () => assert.fail() };
  await restored({ archive }, options);
  await withDatabase(options, async (db) => {
    assert.equal(await ttlStatus(db), 'DISABLED');
    await assertOrders(db, items);
    await db.documentClient().put({ TableName, Item: order(99) });
    const { Records } = await new Promise((resolve) =>
      db.streams.subscribe(TableName, resolve, { startingPosition: 'TRIM_HORIZON' }),
    );
    assert.deepEqual(
      Records.map(({ dynamodb }) => dynamodb.Keys.id.N),
      ['99'],
    );
  });
  assert.match(warn.mock.calls[0].arguments[0], /differs from the template.*call UpdateTimeToLive/);
});

test("a follower's template leaves TTL off too", async (t) => {
  t.mock.method(console, 'warn', () => {});
  const options = { storage: { ...newDirectory(), followers: true }, template: ORDERS };
  await restored({ archive: small.archive }, options);
  assert.equal(await withDatabase(options, () => withDatabase(options, ttlStatus)), 'DISABLED');
});

const HOUR_MS = 3_600_000;
const withTtl = (AttributeName, Enabled = true) => ({ ...ORDERS, TimeToLiveSpecification: { Enabled, AttributeName } });
const ttlAttribute = async (db) => (await db.describeTimeToLive({ TableName })).TimeToLiveDescription.AttributeName;

for (const isFollower of [false, true]) {
  test(`templates manage TTL once the application has enabled it, and not before (as a follower: ${isFollower})`, async (t) => {
    t.mock.method(console, 'warn', () => {});
    t.mock.timers.enable({ apis: ['Date'], now: Date.now() });
    const storage = { ...newDirectory(), followers: isFollower };
    /** An hour later, because TTL cannot be changed more often. */
    const visit = (template, use = ttlAttribute) => {
      t.mock.timers.tick(HOUR_MS);
      const open = () => withDatabase({ storage, template }, use);
      return isFollower ? withDatabase({ storage }, open) : open();
    };
    await restored({ archive: small.archive }, { storage });
    for (const template of [ORDERS, withTtl('ttl', false), undefined, withTtl('until'), ORDERS])
      assert.equal(await visit(template), undefined);
    await visit(undefined, (db) => db.updateTimeToLive(ORDERS));
    await visit(undefined, (db) => db.updateTimeToLive(withTtl('ttl', false)));
    assert.equal(await visit(withTtl('until')), 'until');
  });
}

for (const layout of ['locked', 'shared']) {
  test(`${layout}: a table whose TTL was enabled again stays with the template if an upgrade recreates it`, async () => {
    const storage = LAYOUTS[layout](new Store());
    await restored({ archive: small.archive }, { storage, version: 1 }, (db) => db.updateTimeToLive(ORDERS));
    const options = { storage, template: ORDERS, atomicUpgrade: layout !== 'shared' };
    // It has changed no data, so the previous version still opens.
    await assert.rejects(Snowglobe.open({ ...options, version: 2, upgrade: () => assert.fail('a defect') }), /a defect/);
    await withDatabase({ ...options, version: 1 }, ttlStatus);
    const { TimeToLiveSpecification: _, ...definition } = ORDERS;
    const upgrade = (db) => db.deleteTable({ TableName }).then(() => db.createTable(definition));
    assert.equal(await withDatabase({ ...options, version: 2, upgrade }, ttlStatus), 'ENABLED');
  });
}

test("from a day after the restore, status() reports a template's TTL that is still off", async (t) => {
  t.mock.method(console, 'warn', () => {});
  let now = Date.now();
  const options = { storage: LAYOUTS.locked(new Store()), clock: () => now };
  const codesOf = async (db) => (await db.status()).problems.map(({ code }) => code);
  await restored({ archive: small.archive }, options);
  assert.deepEqual(await withDatabase({ ...options, template: ORDERS }, codesOf), []);
  now += 25 * HOUR_MS;
  assert.deepEqual(await withDatabase({ ...options, template: withTtl('ttl', false) }, codesOf), []);
  await withDatabase({ ...options, template: ORDERS }, async (db) => {
    assert.deepEqual(await codesOf(db), ['ttlOff']);
    await db.updateTimeToLive(ORDERS);
    assert.deepEqual(await codesOf(db), []);
  });
});

for (const isFollower of [false, true]) {
  test(`a table that a template without TTL has recreated gets TTL from a later one (as a follower: ${isFollower})`, async () => {
    const storage = { ...newDirectory(), followers: isFollower };
    const { TimeToLiveSpecification: _, ...template } = ORDERS;
    await restored({ archive: small.archive }, { storage }, (db) => db.deleteTable({ TableName }));
    const recreate = () => withDatabase({ storage, template }, ttlStatus);
    assert.equal(await (isFollower ? withDatabase({ storage }, recreate) : recreate()), 'DISABLED');
    assert.equal(await withDatabase({ storage, template: ORDERS }, ttlStatus), 'ENABLED');
  });
}

test('a new table with the name of a restored one gets its TTL after an upgrade', async () => {
  const storage = newDirectory();
  await restored({ archive: small.archive }, { storage });
  await withDatabase({ storage }, (db) => db.deleteTable({ TableName: ORDERS.TableName }));
  assert.equal(await withDatabase({ storage, template: ORDERS, version: 100, upgrade() {} }, ttlStatus), 'ENABLED');
});

test('is not throttled, and takes items that violate the key type of a later GSI', async () => {
  const archive = { storage: new Store().adapter() };
  const ProvisionedThroughput = { ReadCapacityUnits: 1_000, WriteCapacityUnits: 1 };
  const template = { TableName, ProvisionedThroughput, AttributeDefinitions: [attribute('id', 'N')], KeySchema: [key('id')] };
  const items = Array.from({ length: 1_000 }, (_, id) => ({ id, tag: id === 0 ? 'text' : id }));
  await withDatabase({ storage: newDirectory(), archive, template }, async (db) => {
    await Promise.all(items.map((Item) => db.documentClient().put({ TableName, Item })));
    const Create = { IndexName: 'ByTag', KeySchema: [key('tag')], Projection: ALL, ProvisionedThroughput };
    await db.updateTable({ TableName, AttributeDefinitions: [attribute('tag')], GlobalSecondaryIndexUpdates: [{ Create }] });
    await db.flushArchive();
  });
  for (const options of [
    { cluster: { throttling: true, transientStates: true } },
    { clock: 'virtual', cluster: { network: { latencyMs: [1, 5] } } },
  ]) {
    await restored({ archive }, options, async (db) => {
      assert.deepEqual(await scanAll(db), items);
      assert.deepEqual(await scanAll(db, { IndexName: 'ByTag' }), items.slice(0, 1));
    });
  }
});

test('retries a failure of any call to the bucket', async () => {
  const counted = small.bucket.adapter();
  await restored({ archive: counted });
  const attempt = (_, failing) => {
    const archive = small.bucket.adapter();
    archive.before = () => archive.calls.length === failing + 1 && Promise.reject(new Error('503 Slow Down'));
    return restored({ archive }, {}, (db) => assertOrders(db, small.items));
  };
  await Promise.all(counted.calls.map(attempt));
});

test('a damaged value fails it with a time that can be restored into the same target', async () => {
  const bucket = copyOf(small.bucket);
  const name = damageLog(bucket, 'snowglobe');
  const [archive, options] = [bucket.adapter(), { storage: LAYOUTS.locked(new Store()) }];
  const error = await restored({ archive }, options).catch((error) => error);
  assert.deepEqual([error.reason, error.key], ['damaged', name]);
  await assert.rejects(Snowglobe.open(options), ({ message }) => message.includes(error.message));
  await restored({ archive, at: error.latestRestorableTime }, options, (db) => assertOrders(db, firstRound));
});

test('a full target stops it, and it resumes once there is space', async (t) => {
  t.mock.method(console, 'error', () => {});
  const { archive, items } = large;
  const store = Object.assign(new Store(), { quota: 1e6 });
  const options = { storage: LAYOUTS.locked(store), encryptionKey };
  await assert.rejects(restored({ archive }, options), /full/);
  store.quota = undefined;
  await restored({ archive }, options, (db) => assertOrders(db, items));
});

test('bad arguments leave no trace in the target', async () => {
  const { archive, items } = await archived(2, { encryptionKey });
  const store = new Store();
  const cases = [
    [{}, { reason: 'key' }],
    [{ from: 'other' }, { name: 'ResourceNotFoundException' }],
    [{ at: 5 }, { name: 'InvalidRestoreTimeException' }],
    ...[{ at: '2030' }, { at: new Date(Number.NaN) }, { from: '' }, { time: 1 }, { archive: 's3://b' }, { onProgress: 1 }].map(
      (bad) => [bad, TypeError],
    ),
  ];
  for (const [source, error] of cases) {
    await assert.rejects(
      restored({ archive, ...source }, { storage: LAYOUTS.locked(store), encryptionKey: new Uint8Array(32).fill(9) }),
      error,
    );
  }
  assert.equal(store.values.size, 0);
  await restored({ archive }, { encryptionKey }, (db) => assertOrders(db, items));
});

test('the archive of an interrupted target does not hide its source, and then replaces it', async (t) => {
  t.mock.method(console, 'warn', () => {});
  const archive = { storage: copyOf(small.bucket).adapter(), intervalMs: 0 };
  const options = { storage: newDirectory(), archive };
  const onProgress = ({ progress }) => assert.equal(progress, 0, 'interrupted');
  await assert.rejects(restored({ archive, at: small.times[0], onProgress }, options), /interrupted/);
  await restored({ archive }, options, async (db) => {
    await db.documentClient().put({ TableName, Item: order(99) });
    await db.flushArchive();
  });
  await restored({ archive }, {}, (db) => assertOrders(db, [...small.items, order(99)]));
});

test('a single table resumes after a restart while others serve, and is deleted after damage', async (t) => {
  t.mock.method(console, 'error', () => {});
  const bucket = new Store();
  const storage = bucket.adapter();
  const options = { storage: newDirectory(), archive: { storage }, template: ORDERS };
  const statusOf = (db, name) =>
    db.describeTable({ TableName: name }).then(
      ({ Table }) => Table.TableStatus,
      ({ name }) => name,
    );
  const finalStatus = async (db, name) => {
    while ((await statusOf(db, name)) === 'CREATING') await new Promise((resolve) => setTimeout(resolve, 10));
    return statusOf(db, name);
  };
  const { items, BackupArn, damaged, name } = await withDatabase(options, async (db) => {
    const items = await writeOrders(db, 10, () => db.flushArchive());
    const { BackupArn } = (await db.createBackup({ TableName, BackupName: 'first' })).BackupDetails;
    const damaged = copyOf(bucket);
    const name = damageLog(damaged, 'snowglobe');
    storage.before = (_, key) => key === name && Promise.reject(new Error('the bucket is down'));
    await db.restoreTableFromBackup({ BackupArn, TargetTableName: 'Copy' });
    await db.compact();
    return { items, BackupArn, damaged, name };
  });
  await withDatabase(options, async (db) => {
    const { Table } = await db.describeTable({ TableName: 'Copy' });
    assert.deepEqual([Table.TableStatus, Table.RestoreSummary.SourceBackupArn], ['CREATING', BackupArn]);
    await assertOrders(db, items);
    await db.flushArchive();
    const onlyOrders = async (copy) => assert.deepEqual((await copy.listTables({})).TableNames, [TableName]);
    await restored({ archive: bucket.adapter() }, {}, onlyOrders);
    await restored(await db.snapshot(), {}, onlyOrders);
    storage.before = undefined;
    assert.equal(await finalStatus(db, 'Copy'), 'ACTIVE');
    await assertOrders(db, items, 'Copy');
    await db.flushArchive();
    await restored({ archive: bucket.adapter() }, {}, (copy) => assertOrders(copy, items, 'Copy'));

    bucket.values.set(name, damaged.values.get(name));
    await db.restoreTableFromBackup({ BackupArn, TargetTableName: 'Lost' });
    assert.equal(await finalStatus(db, 'Lost'), 'ResourceNotFoundException');
  });
});
