// Databases in Durable Objects through the objects' life cycle, in workerd: eviction, shared memory, removed data, RPC.

import assert from 'node:assert/strict';
import { cp, mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { incompressibleString } from '../support/incompressible.mjs';
import { scaledSample } from '../support/movie-sample.mjs';
import { packedProject } from '../support/packed.mjs';
import { scaled } from '../support/scale.mjs';
import { bundleWorker } from '../support/workerd.mjs';
import { startWorkerd } from './connect/workers.mjs';
import { movieStepCount } from './movie-workload.mjs';

const MB = 2 ** 20;
const LIMIT = { memoryLimitBytes: 64 * MB };
/** The host evicts an object after ten seconds without requests. */
const IDLE_MS = 11_000;
const EVICTIONS = scaled(2, 10);
const BACKENDS = { SQLite: { useSQLite: true }, 'key-value': { useSQLite: false, compatibilityDate: '2025-05-05' } };

let packed;
let modules;
/** By backend, an isolate for the tests that observe only their own object. */
const shared = {};
/** Ends the isolates that tests share. */
const disposals = [];
before(async () => {
  packed = await packedProject();
  for (const path of ['workerd', 'movie-workload.mjs', '../support/incompressible.mjs']) {
    await cp(new URL(path, import.meta.url), join(packed.project, 'runtimes', path), { recursive: true });
  }
  modules = await bundleWorker(join(packed.project, 'runtimes', 'workerd', 'shop.mjs'), packed.project);
  const file = { after: (dispose) => disposals.push(dispose) };
  for (const [backend, settings] of Object.entries(BACKENDS)) shared[backend] = await isolate(file, settings);
});
after(async () => {
  await Promise.all(disposals.map((dispose) => dispose()));
  await packed.remove();
});

/** Starts an isolate, until the end of `t`. Returns a function that gives the object of a name, or those of a list, with the methods of `Shop`. */
async function isolate(t, { useSQLite = true, compatibilityDate = '2026-12-08' } = {}) {
  const miniflare = startWorkerd({
    modules,
    compatibilityDate,
    durableObjects: { SHOP: { className: 'Shop', useSQLite } },
    resourcePersistencePath: await mkdtemp(join(packed.project, 'objects-')),
  });
  t.after(() => miniflare.dispose());
  const call = async (name, method, args) => {
    const response = await miniflare.dispatchFetch('http://worker/', {
      method: 'POST',
      body: JSON.stringify({ name, method, args: args.filter((arg) => arg !== undefined) }),
    });
    const { result, error } = await response.json();
    if (error !== undefined) throw Object.assign(new Error(), error);
    return result;
  };
  return (name = 'shop') =>
    new Proxy(
      {},
      {
        get:
          (_, method) =>
          (...args) =>
            call(name, method, args),
      },
    );
}

/** Ends the object, and opens the database in its next instance. */
async function evict(shop, options) {
  await assert.rejects(shop.abort(), /evicted by the test/);
  await shop.open(options);
}

/** Leaves the object alone until the host has evicted it. */
async function evictByHost(shop, options) {
  const instance = await shop.open(options);
  for (let attempt = 1; attempt <= 3; attempt += 1) {
    await sleep(attempt * IDLE_MS);
    if ((await shop.open(options)) !== instance) return;
  }
  assert.fail('the host did not evict the object');
}

async function assertMemory(shop, bytesMax) {
  const bytes = await shop.memoryBytes();
  assert.ok(bytes <= bytesMax, `wasm memory has ${bytes / MB} MB`);
}

describe('eviction', { concurrency: true }, () => {
  for (const backend of Object.keys(BACKENDS)) {
    test(`the movies survive ${EVICTIONS} evictions, one of them by the host: ${backend}`, async (t) => {
      const shop = shared[backend](t.name);
      const steps = movieStepCount(scaledSample);
      await shop.open();
      for (let round = 1, done = 0; round <= EVICTIONS; round += 1) {
        const to = Math.round((steps * round) / EVICTIONS);
        // A client repeats the step whose response it has lost.
        await shop.runMovies(scaledSample, Math.max(done - 1, 0), to);
        done = to;
        await (round === EVICTIONS / 2 ? evictByHost(shop) : evict(shop));
        const { items } = await shop.verifyMovies(scaledSample, done);
        if (round === EVICTIONS) assert.equal(items, scaled(2_000, 3_201));
      }
    });
  }

  test('an object with more items than fit in memory can write after each eviction', async (t) => {
    const shop = (await isolate(t))();
    await shop.create(50_000, LIMIT);
    const wakes = scaled(2, 4);
    for (let wake = 0; wake < wakes; wake += 1) {
      await (wake === 0 ? evictByHost(shop, LIMIT) : evict(shop, LIMIT));
      await shop.fill(50_000 + wake, 50_001 + wake);
    }
    assert.equal(await shop.count(), 50_000 + wakes);
    await assertMemory(shop, 64 * MB);
  });
});

describe('memory', () => {
  for (const durability of ['strict', 'relaxed']) {
    test(`the engine of an object that died during a write is freed by its successor: ${durability}`, async (t) => {
      const shop = (await isolate(t))();
      await shop.create(10_000);
      await evict(shop, { durability });
      const bytes = await shop.memoryBytes();
      for (let wake = 0; wake < 6; wake += 1) {
        await assert.rejects(shop.abortWhileWriting(0), /evicted by the test/);
        await shop.open({ durability });
      }
      assert.equal(await shop.count(), 10_000);
      // Each engine that stayed would take 6 MB.
      await assertMemory(shop, bytes + 5 * MB);
    });
  }

  for (const [backend, budget, options] of [
    ['SQLite', 'the default budget', {}],
    ...scaled([], [['key-value', 'a limit', LIMIT]]),
  ]) {
    test(`200 tenants that work and wake at the same time fit into 64 MB: ${backend}, ${budget}`, async (t) => {
      const shopOf = await isolate(t, BACKENDS[backend]);
      const names = Array.from({ length: 200 }, (_, n) => `tenant-${n}`);
      // Either way, a tenant takes 360 KB of memory.
      const [items, textBytes] = scaled([100, 3_400], [600, 380]);
      assert.deepEqual(new Set(await shopOf(names).create(items, options, textBytes)), new Set([null]));
      await shopOf(names.filter((_, n) => n % 2 === 0)).abort();
      assert.deepEqual(new Set(await shopOf(names).addOne(options)), new Set([items + 1]));
      await assertMemory(shopOf(), 64 * MB);
    });
  }

  // The tenants above reload from SQLite.
  for (const backend of scaled(['key-value'], Object.keys(BACKENDS))) {
    test(`a living object reloads with its client, live query and subscription: ${backend}`, async (t) => {
      const shopOf = await isolate(t, BACKENDS[backend]);
      const [shop, neighbour] = [shopOf(), shopOf('neighbour')];
      await shop.create(10);
      await shop.follow();
      await shop.fill(10, 11);
      assert.deepEqual(await shop.followed(), { results: [10, 11], changes: [10] });
      const instance = await shop.open();
      // This size makes it resident. A smaller cache would shrink before an engine is unloaded.
      await neighbour.create(0, { ...LIMIT, cacheBytes: 2 ** 32 });
      for (let n = 0; await shop.isInMemory(); n += 1) {
        assert.ok(n < 200, 'the engine was not freed');
        await neighbour.request('put', { Item: { id: n, text: incompressibleString(300_000) } });
      }
      await shop.fill(11, 12);
      assert.equal(await shop.open(), instance);
      assert.deepEqual(await shop.followed(), { results: [10, 11, 12], changes: [10, 11] });
    });
  }

  test('a database that is larger than the default budget stays within it', async (t) => {
    const shop = (await isolate(t))();
    const bytes = 390_000;
    // Larger batches need fewer merges.
    const [items, batch] = scaled([175, 5], [200, 1]);
    assert.ok(items * bytes > 64 * MB);
    await shop.create(0);
    for (let id = 0; id < items; id += batch) await shop.fill(id, id + batch, bytes);
    await evict(shop);
    for (let id = 0; id < items; id += 7)
      assert.equal((await shop.request('get', { Key: { id } })).Item.text, incompressibleString(bytes, id));
    await shop.request('delete', { Key: { id: 0 } });
    assert.equal(await shop.count(), items - 1);
    await assertMemory(shop, 64 * MB);
  });
});

for (const [backend, settings] of Object.entries(BACKENDS)) {
  describe(`objects with ${backend}`, () => {
    test('after deleteAll(), reads and writes find a new database', async (t) => {
      const shop = shared[backend](t.name);
      await shop.create(50);
      await shop.deleteAll();
      await assert.rejects(shop.count(), /Requested resource not found/);
      await shop.create(50);
      await evict(shop);
      await shop.deleteAll();
      await assert.rejects(shop.fill(50, 51), /Requested resource not found/);
      await shop.create(3);
      await evict(shop);
      assert.equal(await shop.count(), 3);
    });

    test('deleteAll() during a write leaves nothing behind', async (t) => {
      const shop = shared[backend](t.name);
      const outcomes = new Set();
      for (let turns = 0; turns < 80; turns += scaled(3, 1)) {
        await shop.create(5);
        outcomes.add(await shop.deleteAllWhileWriting(turns));
        await evict(shop);
        assert.deepEqual(await shop.listTables(), [], `after ${turns} turns`);
      }
      assert.ok(outcomes.has('stored') && outcomes.has('InternalServerError'), [...outcomes].join());
    });

    test('an idle database has no timer', async (t) => {
      const shop = (await isolate(t, settings))();
      await shop.create(50);
      await shop.follow();
      await shop.fill(50, 51);
      assert.equal(await shop.timers(), 0);
      await shop.request('get', { Key: { id: 1 } });
      assert.equal(await shop.timers(), 0);
    });

    test('a transaction that is repeated after an eviction is applied once', async (t) => {
      const shop = shared[backend](t.name);
      await shop.create(0);
      const Update = {
        TableName: 'Orders',
        Key: { id: 1 },
        UpdateExpression: 'ADD n :n',
        ExpressionAttributeValues: { ':n': 10 },
      };
      const pay = () => shop.request('transactWrite', { ClientRequestToken: 'pay-1', TransactItems: [{ Update }] });
      await pay();
      await evict(shop);
      await pay();
      assert.equal((await shop.request('get', { Key: { id: 1 } })).Item.n, 10);
    });
  });
}

test('a storage transaction that is rolled back takes its writes back, also with a checkpoint in it', async (t) => {
  const shop = shared.SQLite(t.name);
  await shop.create(50);
  for (const [round, items] of [20, scaled(4_000, 12_000)].entries()) {
    await shop.fillAndRollBack(100, 100 + items);
    assert.equal(await shop.count(), 50 + round);
    await shop.fill(50 + round, 51 + round);
    await evict(shop);
    assert.equal(await shop.count(), 51 + round);
  }
});

test('a subscription and a live query continue after a rollback', async (t) => {
  const shop = shared.SQLite(t.name);
  await shop.create(0);
  await shop.follow();
  await shop.fill(0, 1);
  await shop.fillAndRollBack(100, 150);
  await shop.fill(1, 2);
  const { results, changes } = await shop.followed();
  assert.equal(results.at(-1), 2);
  assert.deepEqual(
    changes.filter((id) => id < 100),
    [0, 1],
  );
});

describe('RPC', () => {
  const failing = {
    Item: { id: 0 },
    ConditionExpression: 'attribute_not_exists(id)',
    ReturnValuesOnConditionCheckFailure: 'ALL_OLD',
  };

  test('responses and errors cross with their fields', async (t) => {
    const shop = shared.SQLite(t.name);
    await shop.create(0);
    const { $metadata } = await shop.request('put', { Item: { id: 0, n: 1 } });
    assert.deepEqual({ ...$metadata, requestId: '' }, { httpStatusCode: 200, requestId: '', attempts: 1, totalRetryDelay: 0 });
    assert.match($metadata.requestId, /^[A-Z0-9]{52}$/);
    assert.deepEqual((await shop.request('get', { Key: { id: 0 } })).Item, { id: 0, n: 1 });
    await assert.rejects(shop.request('put', failing), {
      name: 'ConditionalCheckFailedException',
      message: 'The conditional request failed',
      statusCode: 400,
      Item: { id: { N: '0' }, n: { N: '1' } },
    });
    await assert.rejects(shop.connect(), { name: 'TypeError', message: /not an RPC stub/ });
  });

  test('at earlier compatibility dates, the name of an error is in its message', async (t) => {
    const shop = (await isolate(t, { compatibilityDate: '2026-04-01' }))();
    await shop.create(1);
    await assert.rejects(shop.request('put', failing), {
      message: 'ConditionalCheckFailedException: The conditional request failed',
    });
  });
});
