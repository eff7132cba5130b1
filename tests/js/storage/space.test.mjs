// A storage that fills up: deletions keep working, and writes resume by themselves.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage } from 'snowglobe';
import { ALL, attribute, key } from '../../support/definitions.mjs';
import { incompressibleBytes, incompressibleString } from '../../support/incompressible.mjs';
import { scaled } from '../../support/scale.mjs';
import { ID_TABLE, until } from '../../support/storage.mjs';
import { isFull, MB, openOn, QuotaStorage, range } from '../support/quota-storage.mjs';

const STREAM = { StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' } };
const INDEX = { IndexName: 'ByGroup', KeySchema: [key('group')], Projection: ALL };
const AttributeDefinitions = [attribute('id', 'N'), attribute('group')];
const TTL = { TableName: 'Things', TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } };
const START = Date.UTC(2030, 0);

for (const [name, isExclusive, options] of [
  ['locked', true, {}],
  ...scaled(
    [
      ['fenced, virtual clock', false, { clock: 'virtual' }],
      [
        'relaxed, encrypted, frozen clock',
        true,
        { durability: 'relaxed', encryptionKey: new Uint8Array(32), clock: () => START },
      ],
    ],
    [
      ['fenced', false, {}],
      ['relaxed', true, { durability: 'relaxed' }],
      ['virtual clock', true, { clock: 'virtual' }],
      ['frozen clock', true, { clock: () => START }],
      ['encrypted', true, { encryptionKey: new Uint8Array(32) }],
    ],
  ),
]) {
  test(`${name}: deleting a tenth of a full database makes it writable, also after reopening`, async (t) => {
    const storage = new QuotaStorage(6 * MB, isExclusive);
    const first = await openOn(t, storage, options);
    await first.create('Things');
    const count = await first.fill('Things');
    assert.ok(count * 20_000 > 0.7 * storage.quota, `${count} items`);
    await first.db.close();
    assert.deepEqual(first.events, ['failing full']);

    const { db, ids, fill, remove, events } = await openOn(t, storage, options);
    assert.deepEqual(await ids('Things'), range(count));
    const more = await fill('Things', count);
    for (const id of range(25)) await remove('Things', id);
    const last = await fill('Things', more);
    assert.ok(last > more + 10, `${last - more} more items`);
    await db.compact();
    assert.deepEqual(await ids('Things'), range(last - 25, 25));
    assert.deepEqual(await db.verify(), []);
    assert.deepEqual(events.slice(0, 3), ['failing full', 'saved', 'failing full']);
  });
}

test('a storage that something else has filled can drop a table, delete large items and compact', async (t) => {
  const original = new QuotaStorage();
  const first = await openOn(t, original);
  for (const table of ['Things', 'Others']) await first.create(table);
  await Promise.all(range(50).map((id) => first.put('Things', id, 300_000)));
  await Promise.all(range(100).map((id) => first.put('Others', id)));
  await first.db.compact();
  await first.db.close();
  original.quota = original.bytes();
  const deletions = range(20).map((id) => ({ DeleteRequest: { Key: { id } } }));
  for (const free of [
    ({ db }) => db.deleteTable({ TableName: 'Others' }),
    ({ client }) => client.batchWrite({ RequestItems: { Things: deletions } }),
    ({ db, remove }) => Promise.all(range(5).map((id) => remove('Things', id))).then(() => db.compact()),
  ]) {
    const opened = await openOn(t, original.copy());
    await free(opened);
    for (const id of range(20, 100)) await opened.put('Things', id);
    assert.deepEqual(await opened.db.verify(), []);
  }
});

test('deletions free a storage that has room for only one of the large items that a merge copies', async (t) => {
  const [storage, itemBytes] = [new QuotaStorage(), 300_000];
  const first = await openOn(t, storage);
  await first.create('Things');
  for (const id of range(5)) await first.put('Things', id, itemBytes);
  await first.db.compact();
  for (const id of range(3, 5)) await first.put('Things', id, itemBytes);
  await first.db.close();
  storage.quota = storage.bytes();
  const second = await openOn(t, storage);
  await second.fill('Things', 100, itemBytes);
  await second.db.close();
  for (const key of await storage.list('snowglobe/reserve/')) storage.entries.delete(key);
  storage.quota = storage.bytes() + 1.5 * itemBytes;

  const { db, ids, put, remove } = await openOn(t, storage);
  // It begins a merge of live items.
  await db.compact().catch(({ reason }) => assert.equal(reason, 'full'));
  for (const id of await ids('Things')) await remove('Things', id);
  await until(() => put('Things', 0).then(Boolean, (error) => assert.ok(isFull(error), error)));
  assert.deepEqual(await ids('Things'), [0]);
});

for (const clock of ['real', 'virtual']) {
  test(`${clock} clock: a burst that exceeds the storage stores a part, and the rejected writes have no effect`, async (t) => {
    const { create, put, ids, db } = await openOn(t, new QuotaStorage(8 * MB), { clock });
    await create('Things', { AttributeDefinitions, GlobalSecondaryIndexes: [INDEX] });
    const results = await Promise.allSettled(range(100).map((id) => put('Things', id, 200_000, { group: 'a' })));
    for (const { reason } of results) assert.ok(reason === undefined || isFull(reason), reason);
    const stored = range(100).filter((id) => results[id].status === 'fulfilled');
    assert.ok(stored.length >= 10, `${stored.length} items`);
    assert.deepEqual(await ids('Things'), stored);
    await db.deleteTable({ TableName: 'Things' });
    await create('Others');
    await put('Others', 0);
  });
}

test('overwrites continue in a storage that is two thirds full', async (t) => {
  const { create, put, events } = await openOn(t, new QuotaStorage(6 * MB));
  await create('Things');
  for (const at of range(scaled(500, 800))) await put('Things', at % 200);
  assert.deepEqual(events, []);
});

test('a write that is too large stops no other, and succeeds after a deletion, on a slow storage', async (t) => {
  let now = START;
  const storage = new QuotaStorage(MB);
  const { client, create, put, remove, events } = await openOn(t, storage, { clock: () => now });
  const Things = [100, 101].map((id) => ({ PutRequest: { Item: { id, data: incompressibleBytes(350_000) } } }));
  const putLarge = () => client.batchWrite({ RequestItems: { Things } });
  await create('Things');
  for (const id of range(15)) await put('Things', id);
  storage.onChange = () => (now += 2_000);
  await assert.rejects(putLarge, isFull);
  storage.onChange = () => {};
  await put('Things', 15, 100);
  for (const id of range(15)) await remove('Things', id);
  assert.deepEqual(events, []);
  await putLarge();
});

test('writes resume when the quota is raised', async (t) => {
  const storage = new QuotaStorage(MB);
  const { db, create, put, fill, events } = await openOn(t, storage, { clock: () => START });
  await create('Things');
  const count = await fill('Things');
  storage.quota *= 2;
  await db.flush();
  await put('Things', count);
  assert.deepEqual(events, ['failing full', 'saved']);
});

for (const [name, more] of [
  ['without a stream', {}],
  ['with a stream', STREAM],
]) {
  test(`TTL frees a full storage, ${name}`, async (t) => {
    let now = START;
    const { db, create, put, fill, ids, events } = await openOn(t, new QuotaStorage(4 * MB), { clock: () => now });
    await create('Things', more);
    await db.updateTimeToLive(TTL);
    await fill('Things', 0, 5_000, { expires: START / 1000 + 60 });
    await until(async () => {
      now += 3_600_000;
      return (await ids('Things')).length === 0 && events.at(-1) === 'saved';
    });
    await put('Things', 0);
  });
}

const streamOf = (StreamViewType) => ({ StreamSpecification: { StreamEnabled: true, StreamViewType } });

for (const view of ['KEYS_ONLY', 'NEW_IMAGE']) {
  test(`a full storage deletes the items of a table with a ${view} stream, and becomes writable`, async (t) => {
    const { db, create, fill, put, remove, events } = await openOn(t, new QuotaStorage(2 * MB), { clock: () => START });
    await create('Things', streamOf(view));
    const count = await fill('Things');
    for (const id of range(count)) await remove('Things', id);
    await put('Things', 0);
    assert.deepEqual([events.at(-1), await db.verify()], ['saved', []]);
  });
}

for (const [view, bytes, message] of [
  ['OLD_IMAGE', 20_000, /keep deleted items/],
  ['KEYS_ONLY', 8, /small deleted items/],
]) {
  test(`a full storage rejects deletes that free nothing, until the stream is disabled (${view}, ${bytes} bytes)`, async (t) => {
    const { db, client, create, put, remove } = await openOn(t, new QuotaStorage(MB), { clock: () => START });
    await create('Things', streamOf(view));
    let [count, deleted] = [0, 0];
    const size = bytes < 100 ? 100 : 1;
    await assert.rejects(async () => {
      for (; ; count += size) {
        const results = await Promise.allSettled(range(size, count).map((id) => put('Things', id, bytes)));
        for (const { reason } of results) if (reason) throw reason;
      }
    }, isFull);
    await assert.rejects(async () => {
      for (; deleted < count; deleted += 1) await remove('Things', deleted);
    }, message);
    await db.updateTable({ TableName: 'Things', StreamSpecification: { StreamEnabled: false } });
    await remove('Things', deleted);
    assert.equal((await client.get({ TableName: 'Things', Key: { id: deleted } })).Item, undefined);
  });
}

test('a full storage rejects deletes of items that are little more than a long key, which their records repeat', async (t) => {
  const { client, create } = await openOn(t, new QuotaStorage(MB), { clock: () => START });
  const schema = {
    AttributeDefinitions: [attribute('pk', 'S'), attribute('sk', 'S')],
    KeySchema: [key('pk'), key('sk', 'RANGE')],
  };
  await create('Things', { ...schema, ...streamOf('KEYS_ONLY') });
  const keyOf = (n) => ({ pk: incompressibleString(200, n % 50), sk: incompressibleString(80, `sort ${n}`) });
  let count = 0;
  await assert.rejects(async () => {
    for (; ; count += 1) await client.put({ TableName: 'Things', Item: keyOf(count) });
  }, isFull);
  await assert.rejects(async () => {
    for (const n of range(count)) await client.delete({ TableName: 'Things', Key: keyOf(n) });
  }, /small deleted items/);
});

test('a backlog of expired items does not overrun a full storage with stream records', async (t) => {
  let now = START;
  const { db, create, fill, ids, events } = await openOn(t, new QuotaStorage(4 * MB), { clock: () => now });
  await create('Things', { ...STREAM, AttributeDefinitions, GlobalSecondaryIndexes: [INDEX] });
  await fill('Things', 0, 12_000, { group: 'a', expires: START / 1000 + 60 });
  await db.updateTimeToLive(TTL);
  now += 7_200_000;
  await until(async () => {
    now += 1_000;
    return (await ids('Things')).length === 0;
  });
  await db.close();
  assert.equal(events.at(-1), 'saved');
});

test('a full database opens with a new table, and can delete the backup of a deleted one', async (t) => {
  const storage = new QuotaStorage(2 * MB);
  const first = await openOn(t, storage);
  await first.create('Things');
  const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true };
  await first.db.updateContinuousBackups({ TableName: 'Things', PointInTimeRecoverySpecification });
  await first.fill('Things');
  await first.db.close();
  const { db, put, fill } = await openOn(t, storage, { template: { ...ID_TABLE, TableName: 'Others' } });
  await db.deleteTable({ TableName: 'Things' });
  const count = await fill('Others');
  const [{ BackupArn }] = (await db.listBackups({ BackupType: 'SYSTEM' })).BackupSummaries;
  await db.deleteBackup({ BackupArn });
  await put('Others', count);
});

test('a full database opens without the new index of its template, unless its version changes', async (t) => {
  const storage = new QuotaStorage(2 * MB);
  const first = await openOn(t, storage);
  await first.create('Things');
  const count = await first.fill('Things', 0, 20_000, { group: 'a' });
  await first.db.close();
  const template = { ...ID_TABLE, AttributeDefinitions, GlobalSecondaryIndexes: [INDEX] };
  await assert.rejects(openOn(t, storage, { template, version: 1 }), { reason: 'full' });
  const warn = t.mock.method(console, 'warn', () => {});
  const { ids } = await openOn(t, storage, { template });
  assert.deepEqual(await ids('Things'), range(count));
  assert.match(warn.mock.calls[0].arguments[0], /template cannot be applied: The storage is full/);
});

test('writes resume when a fork releases the deleted items', async (t) => {
  const { db, create, put, fill, remove } = await openOn(t, new QuotaStorage(2 * MB));
  await create('Things');
  const count = await fill('Things');
  const fork = await db.fork();
  for (const id of range(count >> 1)) await remove('Things', id);
  await fill('Things', count);
  await fork.close();
  await db.flush();
  await put('Things', 0);
});

test('a restore that does not fit is rejected early', async (t) => {
  const { db, create, put } = await openOn(t, new QuotaStorage(3 * MB));
  await create('Things', { AttributeDefinitions, GlobalSecondaryIndexes: [INDEX] });
  for (const id of range(40)) await put('Things', id, 20_000, { group: 'a' });
  const { BackupArn } = (await db.createBackup({ TableName: 'Things', BackupName: 'all' })).BackupDetails;
  await assert.rejects(db.restoreTableFromBackup({ BackupArn, TargetTableName: 'Others' }), isFull);
  await put('Things', 40, 100);
});

test('a deletion that history retains names what to remove', async (t) => {
  let now = START;
  const { db, create, put, fill, remove } = await openOn(t, new QuotaStorage(4 * MB), { clock: () => now });
  const setPitr = (PointInTimeRecoveryEnabled) =>
    db.updateContinuousBackups({ TableName: 'Things', PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled } });
  await create('Things', STREAM);
  await setPitr(true);
  // A large item can be rejected before the storage is full.
  const large = await fill('Things');
  now += 10_000;
  const count = await fill('Things', large, 1_000);
  await assert.rejects(db.createBackup({ TableName: 'Things', BackupName: 'late' }), isFull);
  now += 10_000;
  const removeAll = async () => {
    for (const id of range(count)) await remove('Things', id);
  };
  await assert.rejects(removeAll, (error) => isFull(error) && /point-in-time recovery of the table Things/.test(error.message));
  await setPitr(false);
  await db.updateTable({ TableName: 'Things', StreamSpecification: { StreamEnabled: false } });
  await removeAll();
  await put('Things', 0);
});

test('a backfill that does not fit waits, and completes once there is space', async (t) => {
  const { db, create, put, events } = await openOn(t, new QuotaStorage(24 * MB));
  for (const table of ['Things', 'Others']) {
    await create(table);
    await Promise.all(range(160).map((id) => put(table, id, 50_000, { group: 'a' })));
  }
  await db.updateTable({ TableName: 'Things', AttributeDefinitions, GlobalSecondaryIndexUpdates: [{ Create: INDEX }] });
  await until(() => events.includes('failing full'));
  await db.deleteTable({ TableName: 'Others' });
  const index = async () => (await db.describeTable({ TableName: 'Things' })).Table.GlobalSecondaryIndexes[0];
  await until(async () => (await index()).IndexStatus === 'ACTIVE');
  assert.deepEqual(await db.verify(), []);
});

test('an import that does not fit fails, and the database stays writable', async (t) => {
  const input = new MemoryStorage();
  const line = (id) => JSON.stringify({ Item: { id: { N: `${id}` }, text: { S: incompressibleString(100_000) } } });
  const { db } = await openOn(t, new QuotaStorage(2 * MB), { buckets: { input } });
  const run = async (count) => {
    await input.put('items.json', Buffer.from(range(count).map(line).join('\n')));
    const request = { S3BucketSource: { S3Bucket: 'input' }, InputFormat: 'DYNAMODB_JSON', TableCreationParameters: ID_TABLE };
    const { ImportArn } = (await db.importTable(request)).ImportTableDescription;
    const describe = async () => (await db.describeImport({ ImportArn })).ImportTableDescription;
    await until(async () => (await describe()).ImportStatus !== 'IN_PROGRESS');
    return describe();
  };
  assert.match((await run(30)).FailureMessage, /storage is full/);
  assert.equal((await run(5)).ImportStatus, 'COMPLETED');
});

test('a crash at any step of reclaiming space loses nothing, and the next owner continues', async (t) => {
  const storage = new QuotaStorage();
  const first = await openOn(t, storage);
  await first.create('Things');
  for (const id of range(40)) await first.put('Things', id);
  await first.db.compact();
  storage.quota = storage.bytes();
  const crashes = [];
  storage.onChange = () => crashes.push(storage.copy());
  await Promise.all(range(20).map((id) => first.remove('Things', id)));
  await first.db.close();
  assert.ok(crashes.length > 10);
  for (const crash of crashes.filter((_, at) => at % scaled(2, 1) === 0)) {
    const { db, ids, put, remove } = await openOn(t, crash);
    await Promise.all(range(20).map((id) => remove('Things', id)));
    await put('Things', 40);
    assert.deepEqual(await ids('Things'), range(21, 20));
    await db.close();
  }
});

for (const hasReserve of [true, false]) {
  const state = hasReserve ? 'a full database' : 'a database that has crashed while its reserve was released';
  test(`the old images of deleted items leave room for the flush in ${state}`, async (t) => {
    const filled = new QuotaStorage(2 * MB);
    const first = await openOn(t, filled);
    await first.create('Things');
    const count = await first.fill('Things');
    await first.db.compact();
    await first.db.close();
    const DeleteRequests = range(20).map((id) => ({ DeleteRequest: { Key: { id } } }));
    const deleteBatch = ({ client }) => client.batchWrite({ RequestItems: { Things: DeleteRequests } });

    const roomy = Object.assign(filled.copy(), { quota: Number.POSITIVE_INFINITY });
    let batchBytes;
    roomy.onChange = ([{ key, value }]) => {
      if (key.includes('/journal/')) batchBytes ??= value?.length;
    };
    await deleteBatch(await openOn(t, roomy));
    assert.ok(batchBytes > filled.bytes('/reserve/'));

    const storage = filled.copy();
    if (!hasReserve) for (const key of await storage.list('snowglobe/reserve/')) await storage.delete(key);
    assert.equal(storage.bytes('/reserve/') > 0, hasReserve);
    const opened = await openOn(t, storage);
    if (hasReserve) await opened.fill('Things', count);
    // Without the reserve, the batch just fits. If both change at once, they do so in the worse order.
    storage.quota = storage.bytes() - storage.bytes('/reserve/') + batchBytes + 200;
    const write = storage.batch.bind(storage);
    storage.batch = async (operations) => {
      if (operations[0].key.includes(hasReserve ? '/journal/' : '/reserve/')) await new Promise(setImmediate);
      return write(operations);
    };
    await deleteBatch(opened);
    await opened.remove('Things', 20);
    await opened.put('Things', 0);
    assert.deepEqual(
      opened.events.filter((event) => event.startsWith('growing')),
      [],
    );
  });
}

test('the reserve follows the size of the database', async (t) => {
  const storage = new QuotaStorage();
  const { db, create, put } = await openOn(t, storage);
  await create('Things');
  for (const id of range(100)) await put('Things', id, 100);
  assert.equal(storage.bytes('/reserve/'), 0);
  await Promise.all(range(400).map((id) => put('Things', id)));
  await db.compact();
  const share = storage.bytes('/reserve/') / storage.bytes('/segment/');
  assert.ok(share > 0.1 && share < 0.3, `${share}`);
  await db.deleteTable({ TableName: 'Things' });
  await db.close();
  assert.ok(storage.bytes() < 2_000, `${[...storage.entries.keys()]}`);
});

test('a release of the reserve that an outage interrupts is repeated', async (t) => {
  const storage = new QuotaStorage();
  const { db, create, put, remove, ids } = await openOn(t, storage);
  await create('Things');
  for (const id of range(40)) await put('Things', id);
  await db.compact();
  storage.quota = storage.bytes();
  const outage = t.mock.method(storage, 'delete', () => Promise.reject(new Error('offline')));
  await assert.rejects(remove('Things', 0));
  outage.mock.restore();
  await db.flush();
  for (const id of range(20)) await remove('Things', id);
  await put('Things', 40);
  assert.deepEqual(await ids('Things'), range(21, 20));
});

test('without a lock, a failed release of the reserve is repeated before the first claim', async (t) => {
  const filled = new QuotaStorage(Number.POSITIVE_INFINITY, false);
  const first = await openOn(t, filled);
  await first.create('Things');
  for (const id of range(40)) await first.put('Things', id);
  await first.db.compact();
  const storage = filled.copy();
  storage.quota = storage.bytes();
  const { db, remove, ids } = await openOn(t, storage);
  t.mock.method(storage, 'delete', () => Promise.reject(new Error('offline')), { times: 1 });
  await remove('Things', 0).catch(() => db.flush());
  await remove('Things', 1);
  assert.deepEqual(await ids('Things'), range(38, 2));
});
