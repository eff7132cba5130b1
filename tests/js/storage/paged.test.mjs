// Databases that are larger than their cache: what they read, what they return, and what damage costs.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { attribute, key } from '../../support/definitions.mjs';
import { incompressibleString } from '../../support/incompressible.mjs';
import { scaled } from '../../support/scale.mjs';
import { AppendingStorage, CrashingStorage, until } from '../../support/storage.mjs';
import { clientOf } from '../support/layouts.mjs';

const TableName = 'Orders';
const ALL = { ProjectionType: 'ALL' };
const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('pk', 'S'), attribute('sk', 'N'), attribute('kind', 'S')],
  KeySchema: [key('pk'), key('sk', 'RANGE')],
  GlobalSecondaryIndexes: [{ IndexName: 'byKind', KeySchema: [key('kind')], Projection: ALL }],
};
const BY_GROUP = {
  TableName,
  AttributeDefinitions: [attribute('group', 'N')],
  GlobalSecondaryIndexUpdates: [{ Create: { IndexName: 'byGroup', KeySchema: [key('group')], Projection: ALL } }],
};
const ITEMS = scaled(2_100, 3_000);

const keyOf = (n) => ({ pk: `p${n % 300}`, sk: n });
const itemOf = (n, version = 0) => ({
  ...keyOf(n),
  kind: `k${n % 150}`,
  group: n % 7,
  version,
  text: incompressibleString(700, n),
});
const range = (count) => Array.from({ length: count }, (_, n) => n);
const get = async (db, n) => (await clientOf(db).get({ TableName, Key: keyOf(n) })).Item;

async function put(db, numbers, version) {
  const doc = db.documentClient();
  for (let at = 0; at < numbers.length; at += 250) {
    await Promise.all(numbers.slice(at, at + 250).map((n) => doc.put({ TableName, Item: itemOf(n, version) })));
  }
}

/** The sort key and version of each item, in order. */
async function versions(db, input) {
  const found = [];
  for (let page; page === undefined || page.LastEvaluatedKey;) {
    page = await db.documentClient().scan({ TableName, ...input, ExclusiveStartKey: page?.LastEvaluatedKey });
    found.push(...page.Items.map(({ sk, version }) => [sk, version]));
  }
  return found.sort(([a], [b]) => a - b);
}

const all = (version) => range(ITEMS).map((n) => [n, version]);
const isActive = async (db, name = TableName) => {
  const { Table } = await db.describeTable({ TableName: name });
  return [Table.TableStatus, ...Table.GlobalSecondaryIndexes.map((index) => index.IndexStatus)].every(
    (one) => one === 'ACTIVE',
  );
};

async function filled(storage, options) {
  const db = await Snowglobe.open({ storage, cacheBytes: 0, ...options });
  await db.createTable(TABLE);
  await put(db, range(ITEMS));
  return db;
}

const compacted = await (async () => {
  const storage = new AppendingStorage();
  const db = await filled(storage);
  await db.compact();
  await db.close();
  return storage;
})();

/** Reads ranges, and counts the bytes that it returns. */
class CountingStorage extends MemoryStorage {
  supportsGetRange = true;
  readBytes = 0;

  async get(name) {
    return this.#count(await super.get(name));
  }

  async getRange(name, offset, length) {
    return this.#count(await super.getRange(name, offset, length));
  }

  #count(value) {
    this.readBytes += value?.length ?? 0;
    return value;
  }
}

test('opening, a get and a GSI query read a few blocks', async () => {
  const storage = new CountingStorage();
  const first = await filled(storage);
  await first.compact();
  await first.close();
  storage.readBytes = 0;
  const db = await Snowglobe.open({ storage });
  assert.equal((await db.describeTable({ TableName })).Table.ItemCount, ITEMS);
  assert.ok(storage.readBytes < 2_000, `opening read ${storage.readBytes} bytes`);
  assert.deepEqual(await get(db, 17), itemOf(17));
  const query = { IndexName: 'byKind', KeyConditionExpression: 'kind = :k', ExpressionAttributeValues: { ':k': 'k3' } };
  assert.equal((await db.documentClient().query({ TableName, ...query })).Count, ITEMS / 150);
  assert.ok(storage.readBytes < 80_000, `${storage.readBytes} bytes`);

  const before = await db.storageStats();
  assert.ok(before.storedBytes > 2 * 700 * ITEMS && before.runs === 2, JSON.stringify(before));
  await get(db, 17);
  const after = await db.storageStats();
  assert.deepEqual([after.cacheMisses, after.cacheHits > before.cacheHits], [before.cacheMisses, true]);
  await db.close();
});

test('a get of a small item does not read the large one beside it', async () => {
  const storage = new CountingStorage();
  const first = await Snowglobe.open({ storage, template: TABLE });
  const items = range(5).map((sk) => ({ pk: 'p', sk, text: incompressibleString(sk % 2 === 1 ? 200_000 : 20, sk) }));
  await Promise.all(items.map((Item) => first.documentClient().put({ TableName, Item })));
  await first.compact();
  await first.close();
  for (const sk of [0, 2, 4]) {
    const db = await Snowglobe.open({ storage });
    storage.readBytes = 0;
    assert.deepEqual((await db.documentClient().get({ TableName, Key: { pk: 'p', sk } })).Item, items[sk]);
    assert.ok(storage.readBytes > 0 && storage.readBytes <= 10_000, `item ${sk}: ${storage.readBytes} bytes`);
    await db.close();
  }
});

for (const [name, storageOf, options] of [
  ['range reads of short values', () => Object.assign(new MemoryStorage(), { maxValueBytes: 50_000 })],
  ...scaled(
    [],
    [
      ['range reads', () => new MemoryStorage()],
      ['five methods', () => new CrashingStorage()],
    ],
  ),
  ['encryption', () => new AppendingStorage(), { encryptionKey: new Uint8Array(32) }],
]) {
  test(`without a cache, items, indexes, backups and copies are complete after a restart: ${name}`, async () => {
    const storage = storageOf();
    const first = await filled(storage, options);
    const { BackupArn } = (await first.createBackup({ TableName, BackupName: 'before' })).BackupDetails;
    await first.updateTable(BY_GROUP);
    await put(first, range(ITEMS), 1);
    await first.close();

    const db = await Snowglobe.open({ storage, cacheBytes: 0, ...options });
    await db.restoreTableFromBackup({ BackupArn, TargetTableName: 'Restored' });
    await until(async () => (await isActive(db)) && isActive(db, 'Restored'));
    for (const IndexName of [undefined, 'byKind', 'byGroup']) assert.deepEqual(await versions(db, { IndexName }), all(1));
    assert.deepEqual(await versions(db, { TableName: 'Restored', IndexName: 'byKind' }), all(0));
    assert.deepEqual(await db.verify(), []);

    const copies = [
      await db.fork(),
      await Snowglobe.restore(await db.snapshot(), { storage: 'memory', encryptionKey: options?.encryptionKey }),
    ];
    for (const table of [TableName, 'Restored']) await db.deleteTable({ TableName: table });
    await db.deleteBackup({ BackupArn });
    await db.compact();
    await db.close();
    for (const copy of copies) assert.deepEqual(await versions(copy, { IndexName: 'byGroup' }), all(1));
    await Promise.all(copies.map((copy) => copy.close()));

    const last = await Snowglobe.open({ storage, ...options });
    await last.compact();
    await last.close();
    assert.equal((await storage.list('snowglobe/segment/')).length, 1, 'only the catalog is left');
  });
}

test('requests that wait for blocks are executed in the order of their calls', async () => {
  const db = await Snowglobe.open({ storage: compacted.recover(), cacheBytes: 0 });
  const doc = db.documentClient();
  const add = { UpdateExpression: 'ADD version :one', ExpressionAttributeValues: { ':one': 1 }, ReturnValues: 'ALL_NEW' };
  const updates = range(200).map((at) => doc.update({ TableName, Key: keyOf((at % 20) * 101), ...add }));
  const fork = db.fork();
  const found = (await Promise.all(updates)).map(({ Attributes }) => Attributes.version);
  assert.deepEqual(
    found,
    range(200).map((at) => 1 + Math.floor(at / 20)),
  );
  assert.equal((await get(await fork, 19 * 101)).version, 10);
  await Promise.all([db.close(), (await fork).close()]);
});

test('resumed replicas load the blocks of their queued requests', async () => {
  const db = await Snowglobe.open({ storage: compacted.recover(), cacheBytes: 0 });
  const doc = db.documentClient();
  db.cluster.pause('a');
  db.cluster.pause('b');
  db.cluster.pause('c');
  const numbers = range(20).map((at) => at * 101);
  const query = (n) =>
    doc.query({ TableName, KeyConditionExpression: 'pk = :pk', ExpressionAttributeValues: { ':pk': keyOf(n).pk } });
  const requests = Promise.all([Promise.all(numbers.map(query)), put(db, numbers, 1), get(db, 7)]);
  db.cluster.resume();
  const [pages, , item] = await requests;
  assert.deepEqual(new Set(pages.map(({ Count }) => Count)), new Set([ITEMS / 300]));
  assert.deepEqual([item, await get(db, 101)], [itemOf(7), itemOf(101, 1)]);
  await db.close();
});

test('a read that the storage fails is rejected with the cause, and the next one succeeds', async () => {
  const storage = compacted.recover();
  const db = await Snowglobe.open({ storage });
  const cause = new Error('I/O error');
  storage.get = () => Promise.reject(cause);
  await assert.rejects(get(db, 1), { name: 'InternalServerError', cause });
  await assert.rejects(put(db, [1], 1), { name: 'InternalServerError', cause });
  await assert.rejects(db.verify(), cause);
  delete storage.get;
  assert.deepEqual(await get(db, 1), itemOf(1));
  assert.deepEqual(await db.verify(), []);
  await db.close();
});

describe('a damaged block', () => {
  /** A storage in which one bit of the table's or of the index's segment is flipped. */
  async function damaged(part, options) {
    const names = (await compacted.list('snowglobe/segment/')).filter((name) => name.endsWith('.5'));
    for (const name of names) {
      const storage = compacted.recover();
      const value = await storage.get(name);
      value[1_000] ^= 1;
      await storage.put(name, value);
      const db = await Snowglobe.open({ storage, ...options });
      const problems = await db.verify();
      assert.deepEqual([problems.length, problems[0].table], [1, TableName]);
      if (problems[0].part === part) return db;
      await db.close();
    }
    assert.fail(`no segment has the ${part}`);
  }

  test('fails only the requests that need it, and names the table', async () => {
    const db = await damaged('items');
    const results = await Promise.allSettled(range(ITEMS).map((n) => get(db, n)));
    const lost = range(ITEMS).filter((n) => results[n].status === 'rejected');
    assert.ok(lost.length > 0 && lost.length < 40, `${lost.length} items`);
    for (const [n, { value, reason }] of results.entries()) {
      if (reason === undefined) assert.deepEqual(value, itemOf(n));
      else
        assert.deepEqual(
          [reason.name, reason.message.includes(TableName), reason.cause.reason],
          ['InternalServerError', true, 'damaged'],
        );
    }
    assert.deepEqual(await versions(db, { IndexName: 'byKind' }), all(0));

    // Merges pass it, and report that once.
    const intact = range(ITEMS).filter((n) => !lost.includes(n));
    const events = [];
    db.on('storage', ({ state }) => events.push(state));
    await put(db, intact, 1);
    await db.compact();
    assert.deepEqual([await get(db, intact[0]), events], [itemOf(intact[0], 1), ['stalled']]);
    await db.close();
  });

  for (const options of [{ clock: 'virtual' }, { cacheBytes: Number.POSITIVE_INFINITY }]) {
    test(`fails only those requests in a resident database, too: ${Object.keys(options)}`, async () => {
      const db = await damaged('items', options);
      const results = await Promise.allSettled(range(ITEMS).map((n) => get(db, n)));
      const causes = results.flatMap(({ reason }) => reason?.cause.reason ?? []);
      assert.ok(causes.length > 0 && causes.length < 40 && causes.every((cause) => cause === 'damaged'), `${causes}`);
      assert.deepEqual(await versions(db, { IndexName: 'byKind' }), all(0));
      await db.close();
    });
  }

  test('of an index leaves the table readable and writable', async () => {
    const db = await damaged('index byKind');
    await assert.rejects(versions(db, { IndexName: 'byKind' }), { name: 'InternalServerError' });
    await put(db, range(ITEMS), 1);
    assert.deepEqual(await versions(db), all(1));
    await db.close();
  });
});

test('a crash at any storage call of a backfill and its merges loses nothing, and leaks no segment', async (t) => {
  t.mock.method(console, 'error', () => {});
  const run = async (storage) => {
    const db = await Snowglobe.open({ storage, cacheBytes: 100_000 });
    const isAcknowledged = await db.updateTable(BY_GROUP).then(Boolean, () => false);
    await until(async () => storage.dead || isActive(db).catch(() => false));
    await db.compact().catch(() => assert.ok(storage.dead));
    await db.close().catch(() => assert.ok(storage.dead));
    return isAcknowledged;
  };
  const whole = compacted.recover();
  await run(whole);
  for (let failAt = 1; failAt <= whole.changes; failAt += scaled(5, 1)) {
    const storage = compacted.recover({ failAt, tear: failAt % 2 === 0 ? 'all' : 'nothing' });
    const isAcknowledged = await run(storage);
    const next = storage.recover();
    const db = await Snowglobe.open({ storage: next });
    await until(() => isActive(db));
    if (isAcknowledged) assert.deepEqual(await versions(db, { IndexName: 'byGroup' }), all(0), `call ${failAt}`);
    await db.compact();
    assert.deepEqual(await db.verify(), [], `call ${failAt}`);
    const { storedBytes } = await db.storageStats();
    await db.close();
    const segments = [...next.entries].filter(([name]) => name.includes('/segment/'));
    assert.equal(
      segments.reduce((sum, [, value]) => sum + value.length, 0),
      storedBytes,
      `call ${failAt}`,
    );
  }
});

test('in memory, there is nothing to verify, compact or count', async () => {
  const db = await Snowglobe.open({ storage: 'memory' });
  await db.createTable(TABLE);
  await db.compact();
  assert.deepEqual([await db.verify(), new Set(Object.values(await db.storageStats()))], [[], new Set([0])]);
  await db.close();
});

test('while the storage rejects writes, a fork has the stored state', async () => {
  const storage = compacted.recover();
  const db = await Snowglobe.open({ storage });
  db.on('storage', () => {});
  storage.append = () => Promise.reject(new Error('disk full'));
  await assert.rejects(put(db, [1], 1), { name: 'InternalServerError' });
  const fork = await db.fork();
  delete storage.append;
  await db.close();
  assert.deepEqual(await versions(fork, { IndexName: 'byKind' }), all(0));
  await fork.close();
});

test('a fork that the storage fails to read is rejected', async () => {
  const storage = compacted.recover();
  const db = await Snowglobe.open({ storage });
  storage.get = () => Promise.reject(new Error('I/O error'));
  await assert.rejects(db.fork(), /I\/O error/);
  await db.close();
});

test('a compaction that does not fit fails alone: writes continue', async () => {
  const storage = compacted.recover();
  const db = await Snowglobe.open({ storage });
  db.on('storage', () => {});
  await put(db, [1], 1);
  const { put: store } = storage;
  storage.put = (name, value) =>
    name.includes('/segment/') ? Promise.reject(new Error('disk full')) : store.call(storage, name, value);
  await assert.rejects(db.compact(), /disk full/);
  await db.documentClient().delete({ TableName, Key: keyOf(2) });
  delete storage.put;
  await Promise.all([db.compact(), put(db, [3], 1), db.compact()]);
  await db.close();
  const again = await Snowglobe.open({ storage: storage.recover() });
  assert.deepEqual(await Promise.all([1, 2, 3].map((n) => get(again, n))), [itemOf(1, 1), undefined, itemOf(3, 1)]);
  await again.close();
});

test('close() completes the requests that wait for blocks, even with a clock function', async () => {
  const storage = compacted.recover();
  const db = await Snowglobe.open({ storage, clock: () => Date.now() });
  await Promise.all([put(db, [1], 1), db.close()]);
  const again = await Snowglobe.open({ storage });
  assert.deepEqual(await get(again, 1), itemOf(1, 1));
  await again.close();
});

test('a subscription retries a read that the storage has failed', async () => {
  const storage = new AppendingStorage();
  const db = await Snowglobe.open({ storage, cacheBytes: 0 });
  await db.createTable({ ...TABLE, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } });
  await put(db, range(150));
  await db.compact();
  storage.get = () => {
    delete storage.get;
    return Promise.reject(new Error('I/O error'));
  };
  const records = [];
  await db.streams
    .subscribe(TableName, ({ Records }) => void records.push(...Records), { startingPosition: 'TRIM_HORIZON' })
    .drained();
  assert.deepEqual([records.length, Object.hasOwn(storage, 'get')], [150, false]);
  await db.close();
});
