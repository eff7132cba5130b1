// Snapshots as streams, and restores that write to the storage while they read.

import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { attribute, key } from '../../support/definitions.mjs';
import { incompressibleString } from '../../support/incompressible.mjs';
import { isFullScale } from '../../support/scale.mjs';
import { AppendingStorage } from '../../support/storage.mjs';

const TableName = 'Files';
const ITEMS = 500;
const itemOf = (n) => ({ pk: `p${n % 50}`, sk: n, kind: `k${n % 3}`, size: -n, text: incompressibleString(20_000, n) });
const KEYS = { ProjectionType: 'KEYS_ONLY' };

const source = await Snowglobe.open({ storage: new MemoryStorage(), cacheBytes: 0, version: 3 });
after(() => source.close());
for (const name of [TableName, 'Small']) {
  await source.createTable({
    TableName: name,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [attribute('pk', 'S'), attribute('sk', 'N'), attribute('kind', 'S'), attribute('size', 'N')],
    KeySchema: [key('pk'), key('sk', 'RANGE')],
    GlobalSecondaryIndexes: [{ IndexName: 'byKind', KeySchema: [key('kind')], Projection: KEYS }],
    LocalSecondaryIndexes: [{ IndexName: 'bySize', KeySchema: [key('pk'), key('size', 'RANGE')], Projection: KEYS }],
  });
}
await Promise.all(Array.from({ length: ITEMS }, (_, n) => source.documentClient().put({ TableName, Item: itemOf(n) })));
await source.documentClient().put({ TableName: 'Small', Item: itemOf(0) });
const snapshot = await source.snapshot();

async function assertComplete(db) {
  const { Table } = await db.describeTable({ TableName });
  const counts = [Table, ...Table.GlobalSecondaryIndexes, ...Table.LocalSecondaryIndexes].map(({ ItemCount }) => ItemCount);
  assert.deepEqual(counts, [ITEMS, ITEMS, ITEMS]);
  for (const IndexName of ['byKind', 'bySize']) {
    assert.equal((await db.scan({ TableName: 'Small', IndexName })).Count, 1);
    assert.equal((await db.scan({ TableName, IndexName })).Count, ITEMS);
  }
  assert.deepEqual((await db.documentClient().get({ TableName, Key: { pk: 'p7', sk: 457 } })).Item, itemOf(457));
  assert.deepEqual(await db.verify(), []);
  await db.close();
}

test('the stream has the state at its call, although writes and checkpoints continue', async () => {
  const db = await Snowglobe.restore(snapshot, { storage: new MemoryStorage(), cacheBytes: 0 });
  const stream = db.snapshotStream();
  await db.deleteTable({ TableName });
  await db.compact();
  await assertComplete(await Snowglobe.restore(stream, { storage: 'memory' }));
  await db.compact();
  assert.ok((await db.storageStats()).storedBytes < 100_000);
  await db.close();
});

test('cancelling a stream releases its data, and close() fails a stream', async () => {
  const db = await Snowglobe.restore(snapshot, { storage: new MemoryStorage() });
  await db.snapshotStream().cancel();
  await db.deleteTable({ TableName });
  await db.compact();
  assert.ok((await db.storageStats()).storedBytes < 100_000);
  await db.close();
  await assert.rejects(Snowglobe.restore(db.snapshotStream(), { storage: 'memory' }), { name: 'DatabaseClosedError' });
});

for (const [name, storage, options] of [
  ['without a lock', new MemoryStorage()],
  ['encrypted', new AppendingStorage(), { encryptionKey: new Uint8Array(32) }],
]) {
  test(`a restore stores items before the stream ends: ${name}`, async () => {
    let storedEarly;
    async function* chunks() {
      // The preamble arrives in pieces.
      for (let at = 0; at < 40; at += 5) yield snapshot.subarray(at, at + 5);
      yield snapshot.subarray(40, -10);
      storedEarly = await storage.list('snowglobe/segment/');
      yield snapshot.subarray(-10);
    }
    await assertComplete(await Snowglobe.restore(chunks(), { storage, ...options }));
    assert.ok(storedEarly.length > 0);
    const upgrade = () => assert.fail('the version was restored');
    await assertComplete(await Snowglobe.open({ storage, version: 3, upgrade, ...options }));
  });
}

test('a stream that is cut off, fails or has no bytes leaves nothing', async () => {
  const failure = new Error('connection reset');
  async function* cutOff(error) {
    yield snapshot.subarray(0, -10);
    if (error) throw error;
  }
  async function* text() {
    yield 'text';
  }
  for (const [chunks, expected] of [
    [cutOff(), { name: 'SnapshotError' }],
    [cutOff(failure), failure],
    [text(), TypeError],
  ]) {
    const storage = new MemoryStorage();
    await assert.rejects(Snowglobe.restore(chunks, { storage }), expected);
    assert.deepEqual(await storage.list(''), []);
  }
});

test('a failed restore deletes no segment of a concurrent one', async () => {
  const storage = new MemoryStorage();
  async function* chunks() {
    yield snapshot.subarray(0, -10);
    const stored = await storage.list('snowglobe/segment/');
    await assert.rejects(Snowglobe.restore(snapshot.subarray(0, -10), { storage }), { name: 'SnapshotError' });
    assert.deepEqual([stored.length > 0, await storage.list('snowglobe/segment/')], [true, stored]);
    yield snapshot.subarray(-10);
  }
  await (await Snowglobe.restore(chunks(), { storage })).close();
});

test('a failed restore deletes the data key that it has created', async () => {
  const options = { storage: new AppendingStorage(), encryptionKey: new Uint8Array(32) };
  const keysAfterFailure = async () => {
    await assert.rejects(Snowglobe.restore(snapshot.subarray(0, -10), options), { name: 'SnapshotError' });
    return options.storage.list('');
  };
  assert.deepEqual(await keysAfterFailure(), []);
  await (await Snowglobe.open(options)).close();
  assert.deepEqual(await keysAfterFailure(), ['snowglobe/key']);
});

test('after a crash, a restore is complete or absent, and no segment leaks', async (t) => {
  t.mock.method(console, 'error', () => {});
  const whole = new AppendingStorage();
  await (await Snowglobe.restore(snapshot, { storage: whole })).close();
  const outcomes = new Set();
  for (let failAt = 1; failAt <= whole.changes; failAt += failAt < whole.changes - 8 ? 11 : 3) {
    // At the reduced scale, one early crash stands for the others.
    if (!isFullScale && failAt !== 12 && failAt < whole.changes - 8) continue;
    const crashed = new AppendingStorage({ failAt, tear: 'all' });
    await Snowglobe.restore(snapshot, { storage: crashed })
      .then((db) => db.close())
      .catch(() => assert.ok(crashed.dead));
    const storage = crashed.recover();
    const isAbsent = (await storage.list('snowglobe/manifest/')).length === 0;
    outcomes.add(isAbsent);
    const db = await (isAbsent ? Snowglobe.restore(snapshot, { storage }) : Snowglobe.open({ storage }));
    await db.scan({ TableName, IndexName: 'bySize' });
    await db.compact();
    const { storedBytes } = await db.storageStats();
    await assertComplete(db);
    const segments = [...storage.entries].filter(([name]) => name.includes('/segment/'));
    const bytes = segments.reduce((sum, [, value]) => sum + value.length, 0);
    assert.ok(bytes < storedBytes + 500_000 && storedBytes < 2.2 * snapshot.length, `call ${failAt}: ${bytes}, ${storedBytes}`);
  }
  assert.equal(outcomes.size, 2);
});
