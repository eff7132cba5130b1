// A database that the application has dropped is garbage collected, whatever is scheduled in it. One that it still observes keeps running.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { MemoryStorage, Snowglobe } from 'snowglobe';

setFlagsFromString('--expose-gc');
const gc = runInNewContext('gc');

const TableName = 'Sessions';
const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
};

/** Gives a database an item that expires in so many seconds. */
async function expiring(db, seconds, now = Date.now()) {
  await db.createTable(TABLE);
  await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } });
  await db.documentClient().put({ TableName, Item: { id: 'a', expires: Math.floor(now / 1000) + seconds } });
  return db;
}

/** A clock function is held by everything that keeps a database running, and by nothing else. */
async function isCollected(use) {
  const reference = await (async () => {
    const clock = () => Date.now();
    await use(clock);
    return new WeakRef(clock);
  })();
  for (let round = 0; round < 20; round += 1) {
    await setTimeout(10);
    gc();
    if (reference.deref() === undefined) return true;
  }
  return false;
}

describe('a dropped database is collected', () => {
  const cases = {
    'with an item that expires later': async (clock) => expiring(await Snowglobe.open({ storage: 'memory', clock }), 3600),
    'as a fork': async (clock) => {
      const db = await expiring(await Snowglobe.open({ storage: 'memory', clock }), 3600);
      const fork = await db.fork();
      await db.close();
      await fork.documentClient().put({ TableName, Item: { id: 'b' } });
    },
    'with a storage': async (clock) => expiring(await Snowglobe.open({ clock, storage: new MemoryStorage() }), 3600),
    'with a scheduled cleanup': async (clock) => {
      const db = await Snowglobe.open({ clock, storage: new MemoryStorage() });
      await db.createTable(TABLE);
      await db.deleteTable({ TableName });
    },
    'with auto scaling': async (clock) => {
      const db = await Snowglobe.open({ storage: 'memory', clock });
      await db.createTable({
        ...TABLE,
        BillingMode: 'PROVISIONED',
        ProvisionedThroughput: { ReadCapacityUnits: 50, WriteCapacityUnits: 50 },
      });
      await db.autoscale({ TableName, write: { min: 1, max: 100 } });
      await db.documentClient().put({ TableName, Item: { id: 'a' } });
    },
    'with a table that is still being created': async (clock) => {
      await (await Snowglobe.open({ storage: 'memory', clock, cluster: { transientStates: true } })).createTable(TABLE);
    },
    'after its observers have ended': async (clock) => {
      const db = await expiring(await Snowglobe.open({ storage: 'memory', clock }), 3600);
      const subscription = db.streams.subscribe(TableName, () => {});
      const end = db.live({ TableName }, () => {});
      await subscription.drained();
      subscription.close();
      subscription.close();
      end();
    },
    'as regions': async (clock) => {
      const [europe] = await Snowglobe.openRegions(['eu-west-1', 'us-east-1'], { storage: 'memory', clock });
      await expiring(europe, 3600);
    },
  };
  for (const [name, use] of Object.entries(cases)) test(name, async () => assert.ok(await isCollected(use)));

  test('and its timer is cancelled', { timeout: 60_000 }, async (t) => {
    // The test runner's mocks would keep the database alive through the stacks that they record.
    const { setTimeout: set, clearTimeout: clear } = globalThis;
    t.after(() => Object.assign(globalThis, { setTimeout: set, clearTimeout: clear }));
    const distant = new Set();
    globalThis.setTimeout = (call, ms) => {
      const timer = set(call, ms);
      if (ms > 3_000_000) distant.add(timer);
      return timer;
    };
    globalThis.clearTimeout = (timer) => {
      distant.delete(timer);
      clear(timer);
    };
    const wasCollected = await isCollected(async (clock) => {
      await expiring(await Snowglobe.open({ storage: 'memory', clock }), 3600);
      assert.equal(distant.size, 1);
    });
    assert.ok(wasCollected);
    while (distant.size > 0) await setImmediate().then(gc);
  });
});

describe('a dropped database keeps running', { concurrency: true }, () => {
  const observers = {
    'a subscription': (db, done) =>
      db.streams.subscribe(TableName, ({ Records }) => Records.some(({ eventName }) => eventName === 'REMOVE') && done()),
    'a live query': (db, done) => db.live({ TableName }, ({ Count }) => Count === 0 && done()),
  };
  const openers = {
    'a database': (clock) => Snowglobe.open({ storage: 'memory', clock }),
    'a region': async (clock) =>
      (await Snowglobe.openRegions(['eu-west-1', 'us-east-1'], { storage: 'memory', clock })).get('us-east-1'),
  };
  for (const [what, observe] of Object.entries(observers)) {
    for (const [where, open] of Object.entries(openers)) {
      test(`while ${what} observes ${where}`, { timeout: 60_000 }, async () => {
        // The clock stands still until the garbage has been collected.
        let now = Date.now();
        let hasExpired = false;
        await (async () => {
          observe(await expiring(await open(() => now), 1, now), () => {
            hasExpired = true;
          });
        })();
        for (let round = 0; round < 3; round += 1) await setTimeout(10).then(gc);
        assert.equal(hasExpired, false);
        now += 60_000;
        while (!hasExpired) await setTimeout(20);
      });
    }
  }
});
