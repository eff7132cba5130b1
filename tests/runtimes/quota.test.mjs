// IndexedDB and OPFS at the browser's quota. WebKit does not let a test set one.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { compiled } from '../../scripts/lib/paths.mjs';
import { inAllEngines, ONLY_CHROMIUM, serveSite } from '../support/browsers.mjs';

const script = (body) => ({ body, headers: { 'content-type': 'text/javascript' } });

/** Runs in a worker, and executes the steps of full-storage.mjs. */
function workerMain() {
  let steps;
  addEventListener('message', async ({ data: [step, argument], ports: [port] }) => {
    try {
      const [{ Snowglobe }, { openFilling }] = await Promise.all([import('/dist/entries/browser.js'), import('/steps.js')]);
      if (step === 'open') steps = await openFilling(Snowglobe, { storage: argument }, argument === 'indexeddb');
      if (step === 'delete') await Snowglobe.delete({ storage: argument });
      port.postMessage({ value: await steps[step]?.(argument) });
    } catch ({ message, cause }) {
      port.postMessage({ error: `${step}: ${message} (${cause?.reason})` });
    }
  });
}

async function callWorker(...message) {
  globalThis.worker ??= new Worker('/worker.js', { type: 'module' });
  const { port1, port2 } = new MessageChannel();
  worker.postMessage(message, [port2]);
  const { data } = await new Promise((resolve) => {
    port1.onmessage = resolve;
  });
  if (data.error !== undefined) throw new Error(data.error);
  return data.value;
}

const PAGES = {
  '/worker.js': script(`(${workerMain})()`),
  '/served.js': script(`import { Snowglobe } from '/dist/entries/browser.js';
    Snowglobe.serve(Snowglobe.open({ storage: 'opfs', clock: Date.now }), globalThis);`),
  '/steps.js': script(readFileSync(new URL('../support/full-storage.mjs', import.meta.url))),
};

/** Runs in a page. Without a reserve, as an earlier release leaves it, not even the fence's keys fit. */
async function exhaustAdapter() {
  const { IndexedDbStorage } = await import('/hosts/browser/indexeddb.js');
  const random = (length) => new Uint8Array(length).map(() => Math.random() * 256);
  const lock = { release() {} };
  const former = await IndexedDbStorage.open('test', lock);
  const [keys, reasons] = [[], new Set()];
  for (const value of [500_000, 30_000, 2_000, 100].map(random)) {
    for (let error; error === undefined; ) {
      const key = String(1_000 + keys.length);
      error = await former.put(key, value).catch((error) => error);
      if (error === undefined) keys.push(key);
      else reasons.add(error.reason);
    }
  }
  const store = await IndexedDbStorage.open('test', lock);
  const isComplete = String(await store.list('')) === String(keys);
  const fenced = await former.delete(keys[9]).catch(({ reason }) => reason);
  await store.delete(keys[0]);
  await store.batch(keys.slice(1, 4).map((key) => ({ key })));
  await store.put('again', random(500_000));
  const removed = keys.length - (await store.list('1')).length;
  await Promise.all([former.close(), store.close()]);
  return { reasons: [...reasons], isComplete, fenced, removed };
}

function defineTests(browser) {
  if (browser.name === 'WebKit') return;

  for (const storage of ['indexeddb', 'opfs']) {
    // opfs.test.mjs and sync.test.mjs fill OPFS in Chromium.
    const only = storage === 'opfs' ? { engines: ['Firefox'] } : {};
    browser.test(`${storage}: a full database reopens, exports and deletes, and then accepts writes`, only, async (t) => {
      const tab = await browser.open((await serveSite(t, PAGES)).address);
      const run = (...message) => tab.evaluate(callWorker, ...message);
      await run('open', storage);
      const acknowledged = await run('fill');
      assert.ok(acknowledged > 50, `${acknowledged} items`);
      await tab.reload();
      await run('open', storage);
      // A put whose commit has failed may be stored too.
      const [count, exported] = await run('read');
      assert.ok(count >= acknowledged, `${count} of ${acknowledged} items`);
      assert.equal(exported, count);
      await run('free', 11);
      await run('compact');
      assert.deepEqual(await run('read'), [count - 10, count - 10]);
      // In Firefox, all sites share the quota.
      await run('delete', storage);
    });
  }

  browser.test('a tab that joins a full database gets the storage event', ONLY_CHROMIUM, async (t) => {
    const { address } = await serveSite(t, PAGES);
    const owner = await browser.open(address);
    await owner.evaluate(callWorker, 'open', 'opfs');
    await owner.evaluate(callWorker, 'fill');
    const event = await (await browser.open(address)).evaluate(async () => {
      const { connect } = await import('/dist/connect.js');
      const [db, events] = [connect(() => new Worker('/served.js', { type: 'module' })), []];
      db.on('storage', ({ state, reason }) => events.push([state, reason]));
      // A merge may have freed space meanwhile.
      const put = (id) =>
        db.documentClient().put({ TableName: 'Kept', Item: { id, data: crypto.getRandomValues(new Uint8Array(20_000)) } });
      for (let id = -1; await put(id).catch(() => false); ) id -= 1;
      await db.listTables();
      return events.find(([state]) => state === 'failing');
    });
    await owner.evaluate(callWorker, 'delete', 'opfs');
    assert.deepEqual(event, ['failing', 'full']);
  });

  browser.test('IndexedDB without a free byte opens, fences its former owner, and deletes', async (t) => {
    const tab = await browser.open((await serveSite(t, {}, compiled)).address);
    assert.deepEqual(await tab.evaluate(exhaustAdapter), { reasons: ['full'], isComplete: true, fenced: 'taken', removed: 4 });
  });
}

inAllEngines('A quota of 10 MiB', defineTests, { quotaBytes: 10 * 1024 * 1024 });
