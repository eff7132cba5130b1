// A clock that the application shares: times to live that it computes from its `Date`, whatever that says, and databases that are opened with
// another clock than they were stored by.
import assert from 'node:assert/strict';
import { afterEach, describe, mock, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { MemoryStorage, Snowglobe, virtualEpochMs } from 'snowglobe';

const HOUR_MS = 60 * 60 * 1000;
const TableName = 'Sessions';

/** A database with a table whose items expire. */
async function open(options) {
  const db = await Snowglobe.open({ storage: 'memory', seed: 1, ...options });
  if ((await db.listTables()).TableNames.length === 0) {
    await db.createTable({
      TableName,
      BillingMode: 'PAY_PER_REQUEST',
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
    });
    await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' } });
  }
  return db;
}

/** Puts an item as applications do: it lives so many milliseconds from now, by `Date`. */
const put = (db, id, ms) =>
  db.documentClient().put({ TableName, Item: { id, ttl: Math.floor(Date.now() / 1000) + ms / 1000 } });
const ids = async (db) => (await db.documentClient().scan({ TableName })).Items.map(({ id }) => id).sort();
const nowOf = (db) => db.cluster.describe().now;

describe('a virtual clock', () => {
  for (const [clock, start] of [
    ['virtual', virtualEpochMs],
    [{ virtual: new Date('2035-05-05') }, Date.UTC(2035, 4, 5)],
    [{ virtual: Date.UTC(2020, 0, 1) }, Date.UTC(2020, 0, 1)],
  ]) {
    test(`starts where ${JSON.stringify(clock)} says`, async () => {
      const db = await open({ clock });
      assert.equal(nowOf(db), start);
      db.cluster.advance(5);
      const fork = await db.fork();
      assert.equal(nowOf(fork), start + 5);
      await Promise.all([db.close(), fork.close()]);
    });
  }

  test("an hour of the application's is an hour of the region's", async () => {
    const db = await open({ clock: 'virtual' });
    await put(db, 'first', HOUR_MS);
    db.cluster.advance(HOUR_MS - 10_000);
    assert.deepEqual(await ids(db), ['first']);
    await put(db, 'second', HOUR_MS);
    const fork = await db.fork();
    db.cluster.advance(20_000);
    assert.deepEqual(await ids(db), ['second']);
    db.cluster.advance(HOUR_MS);
    assert.deepEqual(await ids(db), []);
    fork.cluster.advance(20_000);
    assert.deepEqual(await ids(fork), ['second']);
    await Promise.all([db.close(), fork.close()]);
  });
});

describe('the clock of a test runner', () => {
  afterEach(() => mock.timers.reset());

  for (const year of [1999, 2024, 2099]) {
    test(`items live as long as they are to in ${year}, and afterwards`, async () => {
      const db = await open();
      mock.timers.enable({ apis: ['Date', 'setTimeout'], now: Date.UTC(year, 0, 1) });
      await put(db, 'a', HOUR_MS);
      assert.deepEqual(await ids(db), ['a']);
      mock.timers.tick(HOUR_MS - 10_000);
      assert.deepEqual(await ids(db), ['a']);
      mock.timers.tick(20_000);
      assert.deepEqual(await ids(db), []);
      mock.timers.reset();
      await put(db, 'b', HOUR_MS);
      assert.deepEqual(await ids(db), ['b']);
      await db.close();
    });
  }

  for (const year of [1999, 2024]) {
    test(`the years since ${year} do not pass when the real clock is back`, async () => {
      const db = await open();
      await put(db, 'a', HOUR_MS);
      for (let round = 0; round < 3; round += 1) {
        mock.timers.enable({ apis: ['Date'], now: Date.UTC(year, 0, 1) });
        assert.deepEqual(await ids(db), ['a']);
        mock.timers.tick(HOUR_MS / 10);
        assert.deepEqual(await ids(db), ['a']);
        mock.timers.reset();
        assert.deepEqual(await ids(db), ['a']);
      }
      assert.ok(nowOf(db) < Date.now() + HOUR_MS / 2, `${new Date(nowOf(db))}`);
      await db.close();
    });
  }

  test('years to come pass once, however often a test goes there', async () => {
    const db = await open();
    for (let round = 0; round < 3; round += 1) {
      mock.timers.enable({ apis: ['Date'], now: Date.UTC(2099, 0, 1) });
      await put(db, 'a', HOUR_MS);
      mock.timers.tick(HOUR_MS + 10_000);
      assert.deepEqual(await ids(db), []);
      mock.timers.reset();
      await put(db, 'b', -HOUR_MS);
    }
    assert.equal(new Date(nowOf(db)).getUTCFullYear(), 2099);
    await db.close();
  });

  test('an hour that begins before the real time and ends after it is a whole hour', async () => {
    const db = await open();
    await ids(db);
    mock.timers.enable({ apis: ['Date'], now: Date.now() - HOUR_MS / 2 });
    await put(db, 'a', HOUR_MS);
    mock.timers.tick(HOUR_MS - 10_000);
    assert.deepEqual(await ids(db), ['a']);
    mock.timers.tick(20_000);
    assert.deepEqual(await ids(db), []);
    await db.close();
  });

  test('subscriptions go on while it stands still', async () => {
    const db = await open();
    mock.timers.enable({ apis: ['Date', 'setTimeout'], now: Date.UTC(2024, 0, 1) });
    let attempts = 0;
    const subscription = db.streams.subscribe(TableName, () => {
      attempts += 1;
      if (attempts < 3) throw new Error('not yet');
    });
    await put(db, 'a', HOUR_MS);
    await subscription.drained();
    assert.equal(attempts, 3);
    await db.close();
  });
});

describe('another clock than the one it was stored by', () => {
  test('a database of a virtual clock goes on by the real one', async () => {
    const storage = new MemoryStorage();
    const before = await open({ storage, clock: 'virtual' });
    const ttl = virtualEpochMs / 1000 + 3600;
    await before.documentClient().put({ TableName, Item: { id: 'an hour left', ttl } });
    await before.close();
    const opened = Date.now();
    const db = await open({ storage });
    assert.ok(nowOf(db) >= opened && nowOf(db) < virtualEpochMs, 'the year is this one');
    await put(db, 'new', HOUR_MS);
    assert.deepEqual(await ids(db), ['an hour left', 'new']);
    await db.close();
  });

  test('a virtual clock goes on where it was, and moves', async () => {
    const storage = new MemoryStorage();
    const before = await open({ storage, clock: 'virtual' });
    before.cluster.advance(48 * HOUR_MS);
    await put(before, 'a', HOUR_MS);
    await before.close();
    const db = await open({ storage, clock: 'virtual' });
    assert.equal(nowOf(db), virtualEpochMs + 48 * HOUR_MS);
    assert.deepEqual(await ids(db), ['a']);
    db.cluster.advance(HOUR_MS + 10_000);
    assert.deepEqual(await ids(db), []);
    await db.close();
  });

  test('a database of the real clock keeps its items under a virtual one', async () => {
    const storage = new MemoryStorage();
    const before = await open({ storage });
    await put(before, 'a', HOUR_MS);
    await before.close();
    const db = await open({ storage, clock: 'virtual' });
    assert.deepEqual(await ids(db), ['a']);
    db.cluster.advance(HOUR_MS / 2);
    assert.deepEqual(await ids(db), ['a']);
    db.cluster.advance(HOUR_MS / 2 + 10_000);
    assert.deepEqual(await ids(db), []);
    await db.close();
  });
});

test('requests that keep setting the timer of one region do not stall another', async (t) => {
  const regions = await Snowglobe.openRegions(['us-east-1', 'us-east-2'], {
    storage: 'memory',
    cluster: { network: { latencyMs: [1, 5] } },
  });
  t.after(() => regions.close());
  const [quiet, busy] = regions;
  let isCreated = false;
  const creation = quiet.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  });
  creation.then(() => (isCreated = true));
  // The shared timer never fires, as if each request came just before it.
  const { setTimeout } = globalThis;
  t.mock.method(globalThis, 'setTimeout', () => setTimeout(() => {}));
  for (let requests = 0; !isCreated; requests += 1) {
    assert.ok(requests < 5000, 'the other region stalls');
    await busy.listTables({});
    await sleep(1);
  }
  t.mock.restoreAll();
});
