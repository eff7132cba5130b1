// The rules by which engines of Durable Objects are freed and reloaded, on storages that can be stalled and broken. A test stands in for
// an engine that needs memory by calling the registry. tests/runtimes/durable-object.test.mjs has the real host and the real budget.

import assert from 'node:assert/strict';
import { afterEach, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { incompressibleString } from '../../support/incompressible.mjs';
import { ID_TABLE, until } from '../../support/storage.mjs';
import { load } from '../support/compiled.mjs';

// The package captures this function when it is imported.
const elapsedMs = performance.now.bind(performance);
let skippedMs = 0;
performance.now = () => elapsedMs() + skippedMs;

const { DurableObjectStorage, Snowglobe } = await load('entries/node.js');
const { registry } = await load('hosts/durable-object/registry.js');
const { GuardedStorage } = await load('hosts/durable-object/guarded-storage.js');
const { Lease, Workload } = await load('hosts/durable-object/lease.js');
const { settingsOf } = await load('api/settings.js');
const { engineModule } = await load('database/engine/engine.js');
const { TableName } = ID_TABLE;

/** A `ctx.storage` over `data`. Another one over the same data is that of the object's next instance. */
function hostStorage(data = new Map(), { hasSqlite = true } = {}) {
  const host = {
    data,
    lists: 0,
    /** A put waits for it. */
    gate: undefined,
    error: undefined,
    stalled: 0,
    ...(hasSqlite && { kv: { get: (key) => data.get(key) } }),
    get: async (key) => data.get(key),
    async put(key, value) {
      if (host.gate !== undefined) {
        host.stalled += 1;
        await host.gate;
      }
      data.set(key, value);
    },
    delete: async (key) => data.delete(key),
    transaction: (work) => work(host),
    async list({ prefix, startAfter = '', limit }) {
      if (host.error !== undefined) throw host.error;
      host.lists += 1;
      const keys = [...data.keys()].filter((key) => key.startsWith(prefix) && key > startAfter).sort();
      return new Map(keys.slice(0, limit).map((key) => [key, data.get(key)]));
    },
    /** Stalls puts until the returned function is called. */
    stall() {
      let open;
      host.gate = new Promise((resolve) => {
        open = resolve;
      });
      return () => {
        host.gate = undefined;
        open();
      };
    },
  };
  return host;
}

const opened = [];
afterEach(() => Promise.allSettled(opened.splice(0).map((db) => db.close())));

function shopOf(db, host) {
  opened.push(db);
  const doc = db.documentClient();
  const put = (id, more) => doc.put({ TableName, Item: { id, ...more } });
  const ids = async () => (await doc.scan({ TableName })).Items.map(({ id }) => id).sort((a, b) => a - b);
  return { db, doc, host, put, ids };
}

const open = async (host, options) =>
  shopOf(await Snowglobe.open({ ...options, storage: new DurableObjectStorage(host) }), host);

async function create(host, options) {
  const shop = await open(host, options);
  await shop.db.createTable({ ...ID_TABLE, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } });
  await shop.db.flush();
  return shop;
}

const settle = () => new Promise((resolve) => setImmediate(resolve));

/** Background work may keep an engine busy for a moment. The retries end long before it could be freed as stalled. */
async function evict() {
  await settle();
  for (let retries = 0; !registry.evict(); retries += 1) {
    assert.ok(retries < 1_000, 'no engine became idle');
    await sleep(2);
  }
}

/** Whether the next request has to load the database. */
async function reloads({ host, ids }) {
  const { lists } = host;
  await ids();
  return host.lists > lists;
}

for (const hasSqlite of [true, false]) {
  describe(hasSqlite ? 'with SQLite' : 'without SQLite', () => {
    const newHost = () => hostStorage(new Map(), { hasSqlite });

    test('the least recently used engine is freed first', async () => {
      const [first, second] = [await create(newHost()), await create(newHost())];
      await first.put(1);
      await evict();
      assert.deepEqual([await reloads(first), await reloads(second)], [false, true]);
    });

    test('a resident engine is freed last, unless it has been idle for five minutes', async () => {
      const [resident, other] = [await create(newHost(), { cacheBytes: Number.POSITIVE_INFINITY }), await create(newHost())];
      await evict();
      assert.deepEqual([await reloads(resident), await reloads(other)], [false, true]);
      skippedMs += 300_000;
      await evict();
      assert.deepEqual([await reloads(resident), await reloads(other)], [true, false]);
    });

    test('requests that wait for a reload keep their order and their input', async () => {
      const { db, doc, ids } = await create(newHost());
      await evict();
      const Item = { id: 1, text: incompressibleString(300_000) };
      const writes = [doc.put({ TableName, Item })];
      Item.id = 2;
      writes.push(doc.put({ TableName, Item }), doc.delete({ TableName, Key: { id: 2 } }));
      const snapshot = db.snapshot();
      await db.flush();
      await Promise.all(writes);
      await evict();
      assert.deepEqual(await ids(), [1]);
      assert.deepEqual(await shopOf(await Snowglobe.restore(await snapshot, { storage: 'memory' })).ids(), [1]);
    });

    test('an engine with unstored relaxed writes is never freed', async () => {
      const shop = await create(newHost(), { durability: 'relaxed' });
      const resume = shop.host.stall();
      await shop.put(1);
      assert.equal(registry.evict(), false);
      await until(() => shop.host.stalled > 0);
      skippedMs += 3_600_000;
      assert.equal(registry.evict(), false);
      resume();
      await shop.db.flush();
      await evict();
      assert.deepEqual(await shop.ids(), [1]);
    });

    test('a busy engine is freed after 30 s without progress, and its unanswered requests fail', async () => {
      const shop = await create(newHost());
      await shop.put(1);
      const resume = shop.host.stall();
      const write = shop.put(2);
      await until(() => shop.host.stalled > 0);
      assert.equal(registry.evict(), false);
      skippedMs += 30_000;
      assert.equal(registry.evict(), true);
      resume();
      await assert.rejects(write, { name: 'InternalServerError', message: /evicted from memory/ });
      await shop.put(3);
      await evict();
      assert.deepEqual(await shop.ids(), [1, 2, 3]);
    });

    test('a request with simulated latency keeps its engine', async () => {
      let now = Date.now();
      const shop = await create(newHost(), { clock: () => now });
      shop.db.cluster.setNetwork({ latencyMs: [5, 5] });
      const write = shop.put(1);
      await settle();
      assert.equal(registry.evict(), false);
      now += 1_000;
      await write;
      await until(() => registry.evict());
      assert.deepEqual(await shop.ids(), [1]);
    });

    test('a reload that fails is an error of its requests only', async () => {
      const shop = await create(newHost());
      const results = [];
      shop.doc.live({ TableName }, ({ Count }) => results.push(Count));
      await shop.put(1);
      await evict();
      shop.host.error = new Error('the disk is gone');
      await assert.rejects(shop.put(2), { name: 'InternalServerError', message: /the disk is gone/ });
      shop.host.error = undefined;
      await shop.put(3);
      await settle();
      assert.deepEqual(await shop.ids(), [1, 3]);
      assert.equal(results.at(-1), 2);
    });

    test('a subscription outlasts a reload that fails', async () => {
      const { db, host, put } = await create(newHost());
      await put(1);
      await evict();
      host.error = new Error('the disk is gone');
      const changes = [];
      const handler = ({ Records }) => void changes.push(...Records.map(({ dynamodb }) => dynamodb.Keys.id.N));
      const subscription = db.streams.subscribe(TableName, handler, { startingPosition: 'TRIM_HORIZON' });
      await assert.rejects(put(2), /the disk is gone/);
      await settle();
      host.error = undefined;
      await put(3);
      await subscription.drained();
      assert.deepEqual(changes, ['1', '3']);
    });

    test('a named subscription outlasts reloads that fail while it opens and while it advances', async () => {
      const { db, host, put } = await create(newHost());
      const failReloads = async () => {
        await settle();
        await evict();
        host.error = new Error('the disk is gone');
      };
      const recover = async (id) => {
        await until(() => host.error !== undefined);
        await settle();
        await assert.rejects(put(0), /the disk is gone/);
        host.error = undefined;
        await put(id);
      };
      await failReloads();
      const changes = [];
      const handler = async ({ Records }) => {
        if (changes.push(...Records.map(({ dynamodb }) => dynamodb.Keys.id.N)) === 1) await failReloads();
      };
      const subscription = db.streams.subscribe(TableName, handler, { name: 'own' });
      await recover(1);
      await recover(2);
      await subscription.drained();
      assert.deepEqual(changes, ['1', '2']);
    });

    test('subscriptions, live queries, metrics and descriptions work on an evicted database', async () => {
      const { db, doc, put } = await create(newHost());
      await put(1);
      const { partitions } = db.cluster.describe();
      await evict();
      assert.deepEqual(db.cluster.describe().partitions, partitions);
      assert.equal(typeof db.metrics.prometheus(), 'string');
      const [changes, results] = [[], []];
      const subscription = db.streams.subscribe(TableName, ({ Records }) => {
        changes.push(...Records.map(({ dynamodb }) => dynamodb.Keys.id.N));
      });
      doc.live({ TableName }, ({ Count }) => results.push(Count));
      await until(() => results.length === 1);
      for (const id of [2, 3]) {
        await evict();
        await put(id);
        await subscription.drained();
      }
      assert.deepEqual({ changes, results }, { changes: ['2', '3'], results: [1, 2, 3] });
    });

    test('an item expires while its database is evicted', async () => {
      const { db, doc, put } = await create(newHost(), { clock: 'virtual' });
      await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } });
      const start = db.cluster.describe().now;
      await put(1, { expires: start / 1_000 + 60 });
      const results = [];
      doc.live({ TableName }, ({ Count }) => results.push(Count));
      await evict();
      await doc.get({ TableName, Key: { id: 1 } });
      assert.equal(db.cluster.describe().now, start);
      await evict();
      db.cluster.advance(120_000);
      await until(() => results.at(-1) === 0);
    });

    test('a fork outlives the engine that it was made of', async () => {
      const { db, put } = await create(newHost());
      await put(1);
      await evict();
      const fork = shopOf(await db.fork());
      await evict();
      await fork.put(2);
      assert.deepEqual(await fork.ids(), [1, 2]);
    });

    test('an encrypted database reloads with its latest key, and survives deleteAll()', async () => {
      const [before, after] = [1, 2].map((byte) => new Uint8Array(32).fill(byte));
      const { db, host, put, ids } = await create(newHost(), { encryptionKey: before });
      await put(1);
      await evict();
      await db.changeKey(after);
      await evict();
      assert.deepEqual(await ids(), [1]);
      host.data.clear();
      assert.deepEqual((await db.listTables()).TableNames, []);
      await evict();
      await db.listTables();
      host.data.clear();
      await db.createTable(ID_TABLE);
      await put(2);
      assert.deepEqual(await (await open(hostStorage(host.data), { encryptionKey: after })).ids(), [2]);
    });

    test('a restored database reloads', async () => {
      const source = await create(newHost());
      await source.put(1);
      const snapshot = await source.db.snapshot();
      await source.db.close();
      const host = newHost();
      const shop = shopOf(await Snowglobe.restore(snapshot, { storage: new DurableObjectStorage(host) }), host);
      await evict();
      assert.deepEqual(await shop.ids(), [1]);
    });

    test('two openings of one database in one object lose nothing', async () => {
      const first = await create(newHost(), { durability: 'relaxed' });
      await first.put(0);
      const second = await open(first.host);
      const write = async (shop, from) => {
        for (let id = from; id < from + 10; id += 1) await shop.put(id);
      };
      await Promise.all([write(first, 1), write(second, 11)]);
      for (const shop of [first, second]) assert.deepEqual(await shop.ids(), [...Array(21).keys()]);
    });

    test('relaxed writes that deleteAll() has overtaken are reported, and not stored behind the gap', async () => {
      const { db, host, put } = await create(newHost(), { durability: 'relaxed' });
      const events = [];
      db.on('storage', ({ state, reason }) => events.push(reason ?? state));
      await put(1);
      host.data.clear();
      await assert.rejects(db.flush(), { name: 'StorageError', reason: 'emptied' });
      assert.equal(host.data.size, 0);
      assert.deepEqual((await db.listTables()).TableNames, []);
      assert.deepEqual(events, ['emptied', 'saved']);
    });
  });
}

test("a copy of an object's storage does not free the unstored writes of its source", async () => {
  const source = await create(hostStorage(), { durability: 'relaxed' });
  await source.put(1);
  await open(hostStorage(new Map(source.host.data)));
  await source.db.close();
  assert.deepEqual(await (await open(source.host)).ids(), [1]);
});

test('regions are not evicted, and fail once their data is removed', async (t) => {
  const host = hostStorage();
  const regions = await Snowglobe.openRegions(['eu-west-1', 'us-east-1'], { storage: new DurableObjectStorage(host) });
  t.after(() => regions.close().catch(() => {}));
  const [europe, america] = [...regions].map((db) => shopOf(db, host));
  for (const db of regions) db.on('storage', () => {});
  await europe.db.createTable({
    ...ID_TABLE,
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
  });
  await europe.db.updateTable({ TableName, ReplicaUpdates: [{ Create: { RegionName: 'us-east-1' } }] });
  await europe.put(1);
  await regions.replicated();
  assert.deepEqual(await america.ids(), [1]);
  await settle();
  assert.equal(registry.evict(), false);
  host.data.clear();
  await assert.rejects(europe.ids(), /removed by deleteAll/);
  await assert.rejects(europe.put(2), /removed by deleteAll/);
  assert.equal(host.data.size, 0);
});

test('after a trap, the other databases reload in a new wasm instance', async (t) => {
  const [failing, other] = [await create(hostStorage()), await create(hostStorage())];
  await failing.put(1);
  await other.put(2);
  await settle();
  const damaged = await engineModule();
  t.mock.method(damaged.Engine.prototype, 'call', () => {
    throw new WebAssembly.RuntimeError('unreachable');
  });
  await assert.rejects(failing.put(3), { name: 'EngineFailedError' });
  assert.deepEqual(await other.ids(), [2]);
  assert.deepEqual(await (await open(failing.host)).ids(), [1]);
});

test('a trap fails all requests that have waited for a reload', async (t) => {
  const { put } = await create(hostStorage());
  await evict();
  t.mock.method((await engineModule()).Engine.prototype, 'call', () => {
    throw new WebAssembly.RuntimeError('unreachable');
  });
  await Promise.all([1, 2, 3].map((id) => assert.rejects(put(id), { name: 'EngineFailedError' })));
});

test('a damaged database is an error of open(), and leaves no engine behind', async (t) => {
  const { db, host, put } = await create(hostStorage());
  for (const id of [1, 2]) await put(id, { text: incompressibleString(10_000) });
  await db.close();
  host.data.delete([...host.data.keys()].filter((key) => key.includes('/journal/')).sort()[1]);
  const { mock } = t.mock.method(registry, 'grant');
  await assert.rejects(open(host), { name: 'StorageError', reason: 'damaged' });
  assert.deepEqual(
    mock.calls.map(({ result }) => result.isRevoked),
    [true],
  );
});

test('a read that is waiting for a block is repeated after an eviction', async () => {
  const host = hostStorage();
  const shop = await create(host, { cacheBytes: 0 });
  await shop.put(1);
  await shop.db.compact();
  const { get } = host;
  host.get = async (key) => {
    if (key.includes('/segment/')) {
      host.get = get;
      skippedMs += 30_000;
      while (registry.evict());
    }
    return get(key);
  };
  assert.deepEqual([await shop.ids(), host.get], [[1], get]);
});

test('a reload starts over if its engine is evicted just before it is used', async (t) => {
  const shop = await create(hostStorage());
  await shop.put(1);
  await evict();
  const { Lease } = await load('hosts/durable-object/lease.js');
  const { mock } = t.mock.method(Lease.prototype, 'markSaved', function (engine) {
    mock.restore();
    this.markSaved(engine);
    queueMicrotask(() => registry.revoke(this));
  });
  assert.deepEqual([await shop.ids(), mock.callCount()], [[1], 1]);
});

test('a named subscription opens after a check of the storage has failed, although nothing is reloaded', async () => {
  const { db, host, put } = await create(hostStorage(new Map(), { hasSqlite: false }));
  const { get } = host;
  host.get = () => Promise.reject(new Error('the disk is gone'));
  const changes = [];
  const subscription = db.streams.subscribe(TableName, ({ Records }) => void changes.push(...Records), { name: 'own' });
  await assert.rejects(put(0), /the disk is gone/);
  host.get = get;
  await put(1);
  await subscription.drained();
  assert.equal(changes.length, 1);
});

describe('the guard', () => {
  function guardOf(host) {
    const lease = new Lease({ workload: new Workload() });
    return new GuardedStorage(
      new DurableObjectStorage(host),
      settingsOf({ name: 'db', storage: 'memory' }),
      lease,
      assert.fail,
    );
  }

  test('does not take concurrent overwrites of the reserve for a rollback', async () => {
    const guard = guardOf(hostStorage());
    await guard.put('db/reserve/1', Uint8Array.of(1));
    await Promise.all([1, 2].map((piece) => guard.put(`db/reserve/${piece}`, Uint8Array.of(2))));
    assert.equal(await guard.isIntact(), true);
  });

  for (const kind of ['reserve', 'segment']) {
    test(`notices a rolled-back commit after a later ${kind} value was deleted`, async () => {
      const host = hostStorage();
      const guard = guardOf(host);
      for (const key of ['db/journal/1', `db/${kind}/1`]) await guard.put(key, Uint8Array.of(1));
      await guard.delete(`db/${kind}/1`);
      host.data.delete('db/journal/1');
      assert.equal(await guard.isIntact(), false);
    });
  }
});

describe('an upgrade', () => {
  const put = (db, id) => db.documentClient().put({ TableName, Item: { id } });

  for (const [title, interrupt, expected] of [
    ['throws', () => Promise.reject(new Error('a defect')), /a defect/],
    [
      'loses its engine',
      async () => {
        await settle();
        skippedMs += 16 * 60_000;
        return evict();
      },
      /upgrade was interrupted, because the database was evicted/,
    ],
  ]) {
    test(`that ${title} stores nothing`, async () => {
      const host = hostStorage();
      await (await create(host, { version: 1 })).db.close();
      const upgrade = async (db) => {
        await put(db, 1);
        await interrupt();
        await put(db, 2);
      };
      await assert.rejects(open(host, { version: 2, upgrade }), expected);
      assert.deepEqual(await (await open(host, { version: 1 })).ids(), []);
    });
  }

  test('keeps its engine while it waits, and no longer', async () => {
    const host = hostStorage();
    await (await create(host, { version: 1 })).db.close();
    const upgrade = async (db) => {
      for (const id of [1, 2]) {
        await settle();
        skippedMs += 60_000;
        while (registry.evict());
        await put(db, id);
      }
    };
    const shop = await open(host, { version: 2, upgrade });
    await evict();
    assert.deepEqual([await reloads(shop), await shop.ids()], [true, [1, 2]]);
  });
});
