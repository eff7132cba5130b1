// What a request to a directory may cost. The machine is simulated and time is virtual, so each count is the same on every run.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { promiseHooks } from 'node:v8';
import { runClients } from '../../../bench/clients.mjs';
import { item } from '../../../bench/documents.mjs';
import { orderSizes } from '../../../bench/sizes.mjs';
import { BATCH_ITEMS, requestsOn } from '../../../bench/slow-storage/requests.mjs';
import { TABLE, TABLE_DEFINITION } from '../../../bench/snowglobe-subject.mjs';
import { wasmFile } from '../../../scripts/setup/rust-build.mjs';
import { Machine } from '../../support/fake-machine.mjs';
import { Volume } from '../../support/fake-volume.mjs';
import { NEEDS_MODULE } from '../core/support.mjs';
import { host } from '../model/host.mjs';
import { load } from '../support/compiled.mjs';
import { preloadPlatform } from '../support/platform.mjs';
import { assertWithin, countPerRequest } from './budget.mjs';
import { metered, watchInstance } from './metered-module.mjs';

const BUDGETS = {
  put: { promises: 4.6, turns: 0.11, calls: 25.9, instructions: 68_800 },
  load: { instructions: 171_000 },
  miss: { instructions: 66_000 },
  hit: { instructions: 12_500 },
  overwrite: { instructions: 367_200 },
};
const SAMPLES = 1_000;
const CALL_MS = 0.1;
/** An idle database has finished its flush and merges by then. */
const SETTLE_MS = 5_000;
const NEEDS_RELEASE = { skip: (NEEDS_MODULE.skip || process.env.SNOWGLOBE_BUILD === 'dev') && 'it needs the release build' };

/** `turns` are those of the event loop, and calls through the thread pool. */
const counts = { promises: 0, turns: 0 };
globalThis.setImmediate = (call) => {
  counts.turns += 1;
  return host.schedule(call, 0);
};

const { Snowglobe, provideModule } = await load('entries/node.js');
const { Folder } = await load('hosts/directory/folder.js');
provideModule(() => metered(readFileSync(wasmFile)));
const wasmCounts = watchInstance();
const counters = () => ({ ...counts, ...wasmCounts() });
// Virtual time would not wait for an import.
await preloadPlatform();

async function withDatabase(options, use) {
  const machine = new Machine(new Volume(), { name: 'a', isLocal: true, wait: () => host.sleep(CALL_MS) });
  const owner = Object.assign(machine.spawn(), { onCall: () => (counts.turns += 1) });
  // A lock whose timestamp is a whole second takes slower checks.
  await host.sleep(5);
  const db = await Snowglobe.open({ storage: await Folder.open('/data', true, owner), seed: 1, ...options });
  await db.createTable(TABLE_DEFINITION);
  await host.sleep(SETTLE_MS);
  await use(db).finally(() => db.close());
}

function simulate(options, use) {
  host.reset(0);
  return host.until(withDatabase(options, use));
}

test('a lone put stays within its budgets', NEEDS_RELEASE, (t) =>
  simulate({}, async (db) => {
    const doc = db.documentClient();
    const putAll = (revision) => runClients(SAMPLES, 1, (n) => doc.put({ TableName: TABLE, Item: { ...item(n), revision } }));
    await putAll(0);
    t.after(promiseHooks.onInit(() => (counts.promises += 1)));
    assertWithin(t, await countPerRequest(counters, 2 * SAMPLES, () => putAll(1).then(() => putAll(2))), BUDGETS.put);
  }),
);

test('requests for data of ten times the cache stay within their budgets', NEEDS_RELEASE, (t) => {
  const { count, cacheBytes } = orderSizes(200_000, 1 / 8);
  return simulate({ cacheBytes }, async (db) => {
    const requests = requestsOn(db, count);
    const measure = (items, ...clients) =>
      countPerRequest(counters, items, () => runClients(...clients).then(() => host.sleep(SETTLE_MS)));
    const measureGets = async (request) => {
      await runClients(SAMPLES, 1, request);
      const before = await db.storageStats();
      return {
        ...(await measure(SAMPLES, SAMPLES, 1, request)),
        misses: (await db.storageStats()).cacheMisses - before.cacheMisses,
      };
    };
    const hot = requests.distinct(100);
    const measured = {
      load: await measure(count, count / BATCH_ITEMS, 8, requests.load),
      miss: await measureGets(requests.get),
      hit: await measureGets((n) => requests.getItem(hot[n % hot.length])),
      overwrite: await measure(count / 2, count / 2, 32, requests.overwrite),
    };
    assert.ok(measured.hit.misses === 0 && measured.miss.misses > 0.8 * SAMPLES, JSON.stringify(measured));
    for (const [name, counted] of Object.entries(measured)) await t.test(name, (t) => assertWithin(t, counted, BUDGETS[name]));
  });
});
