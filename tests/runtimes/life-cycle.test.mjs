// A database in IndexedDB through the life cycle of pages and workers, in every browser.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { BOTH_BACKENDS, chromiumAnd, inAllEngines, ONLY_CHROMIUM, PAGE, serveSite } from '../support/browsers.mjs';
import { block, createGate } from '../support/gate.mjs';
import { scaledSample } from '../support/movie-sample.mjs';
import { isFullScale, scaled } from '../support/scale.mjs';
import { movieStepCount } from './movie-workload.mjs';

const script = (body) => ({ body, headers: { 'content-type': 'text/javascript' } });

/** Runs in a page or a worker: opens the database, or connects to `worker`. */
async function open(options) {
  const { Snowglobe } = await import('/dist/entries/browser.js');
  globalThis.db = await (globalThis.worker ? Snowglobe.connect(worker) : Snowglobe.open(options));
  globalThis.doc = db.documentClient();
  globalThis.put = (id) => doc.put({ TableName: 'Notes', Item: { id } });
  globalThis.ids = async () => (await doc.scan({ TableName: 'Notes' })).Items.map(({ id }) => id).sort();
  if ((await db.listTables()).TableNames.length > 0) return;
  await db.createTable({
    TableName: 'Notes',
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
  });
  await db.flush();
}

/** Runs in a page: `seen()` returns what a live query and a subscription have delivered. */
function follow() {
  let live = [];
  const streamed = [];
  doc.live({ TableName: 'Notes' }, ({ Items }) => {
    live = Items.map(({ id }) => id).sort();
  });
  const handler = ({ Records }) => void streamed.push(...Records.map(({ dynamodb }) => dynamodb.Keys.id.S));
  db.streams.subscribe('Notes', handler, { startingPosition: 'TRIM_HORIZON' });
  globalThis.seen = () => ({ live, streamed: streamed.toSorted() });
}

async function assertFollows(tab, ids) {
  await tab.waitFor(({ length }) => seen().live.length >= length && seen().streamed.length >= length, ids);
  assert.deepEqual(await tab.evaluate(() => seen()), { live: ids, streamed: ids });
}

/** A worker that opens the database and serves it. `block()` stops its event loop until the test opens the gate. */
const WORKER = `
  ${block}
  addEventListener('message', async ({ data: { run } }) => {
    if (run !== undefined) postMessage({ outcome: await eval(run)().catch((error) => 'failed: ' + error.message) });
  });
  // The page gets no event for an unhandled rejection, and would wait for the database forever.
  (${open})().then(() => db.serve(globalThis)).catch((error) => reportError(error));`;

/** Runs in a page. */
function startWorker() {
  globalThis.worker = new Worker('/worker.js', { type: 'module' });
  worker.addEventListener('message', ({ data }) => {
    if (data === 'blocked') globalThis.isBlocked = true;
    else if (data.outcome !== undefined) globalThis.outcome = data.outcome;
  });
}

async function siteOf(t, browser) {
  const gate = createGate();
  const { address } = await serveSite(t, { '/other': PAGE, '/worker.js': script(WORKER), '/gate': gate.handler });
  return {
    openGate: gate.open,
    async tab({ inWorker = false } = {}) {
      const tab = await browser.open(address);
      if (inWorker) await tab.step('start the worker', startWorker);
      await tab.step(inWorker ? 'connect to the worker' : 'open the database', open);
      return tab;
    },
  };
}

const put = (tab, id) => tab.evaluate((id) => put(id), id);
const ids = (tab) => tab.evaluate(() => ids());

async function idsAfterReload(tab) {
  await tab.reload();
  await tab.evaluate(open);
  return ids(tab);
}

inAllEngines('the life cycle', (browser) => {
  /** Goes back, and returns whether the page was restored. WebKit caches a page that holds locks; the others may load it again. */
  async function back(tab) {
    await tab.back();
    const isRestored = await tab.evaluate(() => globalThis.db !== undefined);
    assert.ok(isRestored || browser.name !== 'WebKit', 'WebKit restores the page');
    return isRestored;
  }

  browser.test('regions do not hide a database, and continue its restored snapshot', ONLY_CHROMIUM, async (t) => {
    const tab = await (await siteOf(t, browser)).tab();
    await put(tab, 'a');
    const [message, stores, count] = await tab.evaluate(async () => {
      const Snowglobe = db.constructor;
      const { message } = await Snowglobe.openRegions(['eu-west-1']).catch((error) => error);
      const stores = await indexedDB.databases();
      await (await Snowglobe.openRegions(['eu-west-1'], { name: 'other' })).close();
      await put('b');
      await (await Snowglobe.restore(await db.snapshot(), { name: 'snowglobe@eu-west-1', storage: 'indexeddb' })).close();
      const [europe] = await Snowglobe.openRegions(['eu-west-1']);
      return [message, stores.map(({ name }) => name), (await europe.scan({ TableName: 'Notes' })).Count];
    });
    assert.match(message, /"snowglobe" .* has no regions.* as "snowglobe@eu-west-1"/);
    assert.deepEqual([stores.filter((name) => name.includes('@')), count], [[], 2]);
  });

  browser.test('a named subscription delivers each record in one tab', ONLY_CHROMIUM, async (t) => {
    const site = await siteOf(t, browser);
    const tabs = [await site.tab(), await site.tab()];
    for (const tab of tabs) {
      await tab.evaluate(() => {
        globalThis.handled = [];
        const handler = ({ Records }) => void handled.push(...Records.map(({ dynamodb }) => dynamodb.Keys.id.S));
        globalThis.subscription = db.streams.subscribe('Notes', handler, { name: 'sync' });
        return subscription.drained();
      });
    }
    const all = [];
    for (const [at, tab] of tabs.entries()) {
      await put(tab, `${at}`);
      await tab.evaluate(() => subscription.drained());
    }
    for (const tab of tabs) all.push(...(await tab.evaluate(() => handled)));
    assert.deepEqual(all.sort(), ['0', '1']);
  });

  browser.test('the movies keep every acknowledged write through reloads and hand-overs', async (t) => {
    // Only the whole sample causes a checkpoint by itself.
    const isWhole = isFullScale || browser.name === 'Chromium';
    const sample = isWhole ? scaledSample : { ...scaledSample, items: scaledSample.items.slice(0, 1_000) };
    const { address } = await serveSite(t, {
      '/workload.js': script(readFileSync(new URL('./movie-workload.mjs', import.meta.url))),
      '/sample.json': JSON.stringify(sample),
    });
    const load = (tab) =>
      tab.evaluate(async () => {
        const { Snowglobe } = await import('snowglobe');
        globalThis.workload = await import('/workload.js');
        globalThis.sample = await (await fetch('/sample.json')).json();
        globalThis.db = await Snowglobe.open({ storage: 'indexeddb' });
      });
    /** Runs the steps up to `to`, and returns once `from + 10` are acknowledged. */
    const start = async (tab, from, to) => {
      await tab.evaluate(
        (from, to) => {
          globalThis.done = from;
          globalThis.running = workload.runMovies(db, sample, from, to, (steps) => {
            globalThis.done = steps;
            sessionStorage.done = steps;
          });
        },
        from,
        to,
      );
      await tab.waitFor((steps) => done >= steps, Math.min(from + 10, to));
    };
    const finish = (tab) => tab.evaluate(() => running);
    const verify = (tab, done) => tab.evaluate((done) => workload.verifyMovies(db, sample, done), done);
    const total = movieStepCount(sample);
    const sixth = Math.floor(total / 6);

    // The only tab is reloaded while it writes, and continues after its last acknowledged step.
    const first = await browser.open(address);
    await load(first);
    let done = 0;
    for (const to of scaled([2 * sixth], [sixth, 2 * sixth])) {
      await start(first, done, to);
      await first.reload();
      await load(first);
      done = Number(await first.evaluate(() => sessionStorage.done));
    }
    // A second tab writes while its owner is reloaded, and then owns the database for the first tab until it is closed.
    const second = await browser.open(address);
    await load(second);
    await start(second, done, 4 * sixth);
    await first.reload();
    await finish(second);
    await load(first);
    if (isWhole) await verify(first, 4 * sixth);
    else await second.evaluate(() => db.compact());
    await start(first, 4 * sixth, total);
    await second.close();
    await finish(first);

    await first.reload();
    await load(first);
    assert.equal((await verify(first, total)).items, sample.items.length);
  });

  browser.test('a busy owner is replaced, and sends its calls to the new owner', chromiumAnd('WebKit'), async (t) => {
    const site = await siteOf(t, browser);
    const [first, second] = [await site.tab({ inWorker: true }), await site.tab()];
    await first.evaluate(follow);
    const work = async () => {
      // An ownership check that is in flight could keep its transaction open until the gate opens.
      await ids();
      // This write is in the engine, and not yet in the storage.
      const before = put('before');
      block();
      const read = ids();
      await Promise.all([before, ...Array.from({ length: 50 }, (_, n) => put(`after ${n}`))]);
      return read;
    };
    await first.evaluate((run) => worker.postMessage({ run }), `(${work})`);
    await first.waitFor(() => globalThis.isBlocked);
    await first.evaluate(() => {
      globalThis.waiting = put('page');
    });
    await put(second, 'second');
    site.openGate();
    assert.deepEqual(await first.waitFor(() => globalThis.outcome), ['before', 'second']);
    // Its page has waited for longer than a tab would, and the call did not fail.
    await first.evaluate(() => waiting);
    const all = ['before', 'page', 'second', ...Array.from({ length: 50 }, (_, n) => `after ${n}`)].sort();
    await assertFollows(first, all);
    await first.close();
    assert.deepEqual(await idsAfterReload(second), all);
  });

  browser.test('an owner that comes back from the back/forward cache loses no write', { engines: ['WebKit'] }, async (t) => {
    const tab = await (await siteOf(t, browser)).tab();
    await tab.reload();
    // Added before the database's own listener.
    await tab.evaluate(() => addEventListener('pageshow', () => Object.assign(globalThis, { shown: put('pageshow') })));
    await tab.evaluate(open);
    await tab.evaluate(follow);
    await put(tab, 'first page');
    await tab.goto('/other');
    await tab.evaluate(open);
    await put(tab, 'second page');
    const all = ['first page', 'second page'];
    if (await back(tab)) {
      await tab.evaluate(() => shown);
      all.splice(1, 0, 'pageshow');
      await assertFollows(tab, all);
    }
    assert.deepEqual(await idsAfterReload(tab), all);
  });

  for (const inWorker of [false, true]) {
    for (const role of ['owner', 'guest']) {
      // Only WebKit restores these pages. The others load them again.
      const engines = role === 'owner' ? ['WebKit', inWorker ? 'Firefox' : 'Chromium'] : ['WebKit'];
      browser.test(`a ${inWorker ? 'worker' : 'page'} that was the ${role} resumes after Back`, { engines }, async (t) => {
        const site = await siteOf(t, browser);
        const owner = await site.tab({ inWorker: inWorker && role === 'owner' });
        const guest = await site.tab({ inWorker: inWorker && role === 'guest' });
        const [leaving, staying] = role === 'owner' ? [owner, guest] : [guest, owner];
        for (const tab of [leaving, staying]) await tab.evaluate(follow);
        await put(leaving, 'a');
        await assertFollows(leaving, ['a']);
        await leaving.goto('/other');
        await put(staying, 'b');
        if (!(await back(leaving))) {
          await leaving.evaluate(open);
          await leaving.evaluate(follow);
        }
        await assertFollows(leaving, ['a', 'b']);
        await put(leaving, 'c');
        await assertFollows(staying, ['a', 'b', 'c']);
        // It is in the queue for the lock again.
        await staying.close();
        await put(leaving, 'd');
        await assertFollows(leaving, ['a', 'b', 'c', 'd']);
        assert.deepEqual(await idsAfterReload(leaving), ['a', 'b', 'c', 'd']);
      });
    }
  }

  if (browser.name !== 'WebKit') {
    browser.test("a write in the application's own pagehide handler is stored", async (t) => {
      const site = await siteOf(t, browser);
      const leave = async (tab, id) => {
        await tab.evaluate((id) => addEventListener('pagehide', () => put(id)), id);
        await tab.goto('/other');
      };
      const [owner, guest, reader] = [await site.tab(), await site.tab(), await site.tab()];
      await reader.evaluate(follow);
      await leave(guest, 'guest');
      await assertFollows(reader, ['guest']);
      await leave(owner, 'owner');
      await assertFollows(reader, ['guest', 'owner']);
      await leave(reader, 'single');
      await reader.evaluate(open);
      assert.deepEqual(await ids(reader), ['guest', 'owner', 'single']);
    });

    for (const durability of ['strict', 'relaxed']) {
      browser.test(
        `a large write in a pagehide handler is stored, with '${durability}'`,
        durability === 'strict' ? BOTH_BACKENDS : ONLY_CHROMIUM,
        async (t) => {
          const tab = await browser.open((await serveSite(t)).address);
          await tab.evaluate(open, { durability });
          await tab.evaluate(() =>
            addEventListener('pagehide', () => {
              const { transaction } = IDBDatabase.prototype;
              IDBDatabase.prototype.transaction = function (stores, mode, options) {
                sessionStorage.firstMode ??= mode;
                return transaction.call(this, stores, mode, options);
              };
              // Random bytes, because Chromium compresses a value before it compares its size with the limit for Blobs.
              const parts = [0, 1].map(() => crypto.getRandomValues(new Uint8Array(50_000)));
              void doc.put({ TableName: 'Notes', Item: { id: 'large', parts } });
            }),
          );
          assert.deepEqual(await idsAfterReload(tab), ['large']);
          // The browser may abort a write that is queued behind a read.
          assert.equal(await tab.evaluate(() => sessionStorage.firstMode), 'readwrite');
        },
      );
    }
  }

  browser.test('a terminated worker fails waiting calls, later calls and live queries', async (t) => {
    const tab = await (await siteOf(t, browser)).tab({ inWorker: true });
    const errors = [
      await tab.step('the call that waits when the worker is terminated', () => {
        globalThis.live = new Promise((resolve) => doc.live({ TableName: 'Notes' }, () => {}, resolve));
        worker.terminate();
        return put('waiting').catch(({ name }) => name);
      }),
      await tab.step('a call after the termination', () => put('later').catch(({ name }) => name)),
      await tab.step('the error of the live query', async () => (await live).name),
    ];
    assert.deepEqual(errors, Array(3).fill('ServiceUnavailable'));
  });

  browser.test("with 'relaxed', a page stores its last writes before it is reloaded or left", async (t) => {
    const options = { durability: 'relaxed' };
    // The package keeps the `setTimeout` that it finds. With this one, no timer stores the writes, however slowly the page is left.
    const withoutTimers = async () => {
      const { setTimeout } = globalThis;
      globalThis.setTimeout = (call, ms) => setTimeout(call, ms >= 100 ? 600_000 : ms);
      await import('/dist/entries/browser.js');
      globalThis.setTimeout = setTimeout;
    };
    const tab = await browser.open((await serveSite(t, { '/other': PAGE })).address);
    await tab.evaluate(withoutTimers);
    await tab.evaluate(open, options);
    const all = [];
    for (let round = 0; round < scaled(2, 4); round += 1) {
      const written = Array.from({ length: 20 }, (_, n) => `${round}-${n}`);
      all.push(...written);
      await tab.evaluate(
        (written, round) => {
          globalThis.isOld = true;
          setTimeout(async () => {
            for (const id of written) await put(id);
            if (round % 2 === 0) location.reload();
            else location.assign(`/other?${round}`);
          });
        },
        written,
        round,
      );
      await tab.waitFor(() => !globalThis.isOld);
      await tab.evaluate(withoutTimers);
      await tab.evaluate(open, options);
      assert.deepEqual(await ids(tab), all.toSorted(), `round ${round}`);
    }
  });
});
