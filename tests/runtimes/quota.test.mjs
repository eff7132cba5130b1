// IndexedDB and OPFS at the browser's quota. WebKit does not let a test set one.

import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { compiled } from '../../scripts/lib/paths.mjs';
import { BOTH_BACKENDS, inAllEngines, ONLY_CHROMIUM, serveSite } from '../support/browsers.mjs';
import { block, createGate } from '../support/gate.mjs';
import { packageRoot } from '../support/package.mjs';
import { ID_TABLE } from '../support/storage.mjs';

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

const chunks = join(packageRoot, 'dist', 'chunks');
const indexedDbChunk = readdirSync(chunks).find((file) =>
  /\bIndexedDbStorage = class\b/.test(readFileSync(join(chunks, file), 'utf8')),
);

const PAGES = {
  '/worker.js': script(`(${workerMain})()`),
  '/served.js': script(`import { Snowglobe } from '/dist/entries/browser.js';
    Snowglobe.serve(Snowglobe.open({ storage: 'opfs', clock: Date.now }), globalThis);`),
  '/steps.js': script(readFileSync(new URL('../support/full-storage.mjs', import.meta.url))),
  // The bundle does not export the class.
  [`/dist/chunks/${indexedDbChunk}`]: script(`${readFileSync(join(chunks, indexedDbChunk))}\nexport { IndexedDbStorage };`),
  '/internals.js': script(`export { IndexedDbStorage } from '/dist/chunks/${indexedDbChunk}';
    export ${block}`),
};

/** Runs in a page. Without a reserve, as an earlier release leaves it, not even the fence's keys fit. */
async function exhaustAdapter() {
  const { IndexedDbStorage } = await import('/hosts/browser/indexeddb.js');
  const random = (length) => new Uint8Array(length).map(() => Math.random() * 256);
  const lock = { release() {} };
  const former = await IndexedDbStorage.open('test', lock);
  const [keys, reasons] = [[], new Set()];
  for (const value of [500_000, 30_000, 2_000, 100].map(random)) {
    for (let error; error === undefined;) {
      const key = String(1_000 + keys.length);
      error = await former.put(key, value).catch((error) => error);
      if (error === undefined) keys.push(key);
      else reasons.add(error.reason);
    }
  }
  let store = await IndexedDbStorage.open('test', lock);
  const isComplete = String(await store.list('')) === String(keys);
  const fenced = await former.delete(keys[9]).catch(({ reason }) => reason);
  const successor = await store.list('').then(
    () => 'continues',
    ({ reason }) => reason,
  );
  if (successor !== 'continues') store = await store.close().then(() => IndexedDbStorage.open('test', lock));
  await store.delete(keys[0]);
  await store.batch(keys.slice(1, 4).map((key) => ({ key })));
  await store.put('again', random(500_000));
  const removed = keys.length - (await store.list('1')).length;
  await Promise.all([former.close(), store.close()]);
  return { reasons: [...reasons], isComplete, fenced, successor, removed };
}

// These run in the two tabs of a takeover.

async function openThings(template) {
  const { Snowglobe } = await import('snowglobe');
  globalThis.db = await Snowglobe.open({ storage: 'indexeddb', template });
  db.on('storage', () => {});
}

async function putThings(...ids) {
  for (const id of ids)
    await db.documentClient().put({ TableName: 'Things', Item: { id, data: crypto.getRandomValues(new Uint8Array(20_000)) } });
}

async function readThings() {
  const { Items } = await db.documentClient().scan({ TableName: 'Things', ConsistentRead: true });
  return Items.flatMap(({ id, data }) => (data.length === 20_000 ? id : [])).sort((a, b) => a - b);
}

/** It must run before the package is imported, which keeps the `performance.now` that it finds. */
function makeClocksStoppable() {
  for (const clock of [Date, performance]) {
    const now = clock.now.bind(clock);
    let latest = now();
    clock.now = () => {
      if (!globalThis.areClocksStopped) latest = now();
      return latest;
    };
  }
}

/**
 * The owner blocks just before it deletes the journal that a checkpoint has replaced. Its clocks stop, so that its lease outlasts the
 * takeover, as it can without Web Locks.
 */
async function blockInCompaction() {
  const { block, IndexedDbStorage } = await import('/internals.js');
  const { prototype } = IndexedDbStorage;
  const { batch } = prototype;
  const isAbsent = async (key) => !(await IndexedDbStorage.look('snowglobe', (store) => store.get(key)));
  globalThis.areClocksStopped = true;
  globalThis.lateDeletion = new Promise((resolve) => {
    prototype.batch = function (operations) {
      if (operations.some(({ key, value }) => value || !key.includes('/journal/'))) return batch.call(this, operations);
      prototype.batch = batch;
      block();
      const deletion = batch.call(this, operations).finally(() => (globalThis.areClocksStopped = false));
      deletion.then(resolve, async ({ reason }) => resolve({ reason, isApplied: await isAbsent(operations[0].key) }));
      return deletion;
    };
  });
  setTimeout(() => db.compact().catch(() => {}));
}

/** Takes the site's remaining space with another database. */
async function exhaustSite() {
  const { IndexedDbStorage } = await import('/internals.js');
  globalThis.filler = await IndexedDbStorage.open('filler');
  let count = 0;
  for (const value of [500_000, 30_000, 2_000, 1].map((length) => new Uint8Array(length).map(() => Math.random() * 256)))
    while (!(await filler.put(String(count++), value).catch((error) => error)));
}

function defineTests(browser) {
  if (browser.name === 'WebKit') return;

  for (const storage of ['indexeddb', 'opfs']) {
    // opfs.test.mjs and sync.test.mjs fill OPFS in Chromium.
    const only = storage === 'opfs' ? { engines: ['Firefox'] } : BOTH_BACKENDS;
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
      for (let id = -1; await put(id).catch(() => false);) id -= 1;
      await db.listTables();
      return events.find(([state]) => state === 'failing');
    });
    await owner.evaluate(callWorker, 'delete', 'opfs');
    assert.deepEqual(event, ['failing', 'full']);
  });

  browser.test('IndexedDB without a free byte opens, fences its former owner, and deletes', BOTH_BACKENDS, async (t) => {
    const tab = await browser.open((await serveSite(t, {}, compiled)).address);
    // On SQLite, the former owner's deletion makes room for its own guard. That ends the provisional claim.
    const late = browser.backend === 'SQLite' ? { successor: 'taken', removed: 5 } : { successor: 'continues', removed: 4 };
    assert.deepEqual(await tab.evaluate(exhaustAdapter), { reasons: ['full'], isComplete: true, fenced: 'taken', ...late });
  });

  if (browser.name !== 'Chromium') return;
  browser.test('two tabs lose no item if a late deletion ends a provisional claim', { backends: ['SQLite'] }, async (t) => {
    const [gate, blocked] = [createGate(), new EventEmitter()];
    const { address } = await serveSite(t, {
      ...PAGES,
      '/gate'(request, response) {
        blocked.emit('blocked');
        gate.handler(request, response);
      },
    });
    const tabs = [await browser.open(address), await browser.open(address)];
    const [former, successor] = tabs;
    const ids = Array.from({ length: 12 }, (_, id) => id);
    await former.evaluate(makeClocksStoppable);
    await former.evaluate(openThings, ID_TABLE);
    await former.evaluate(putThings, ...ids.slice(0, 10));
    await Promise.all([once(blocked, 'blocked'), former.evaluate(blockInCompaction)]);
    await successor.evaluate(exhaustSite);
    await successor.evaluate(openThings, ID_TABLE);
    assert.deepEqual(await successor.evaluate(readThings), ids.slice(0, 10));

    gate.open();
    assert.deepEqual(await former.evaluate(() => lateDeletion), { reason: 'taken', isApplied: true });
    for (const tab of tabs) assert.deepEqual(await tab.evaluate(readThings), ids.slice(0, 10));
    await successor.evaluate(async () => filler.batch((await filler.list('')).map((key) => ({ key }))));
    for (const [at, tab] of tabs.entries()) await tab.evaluate(putThings, 10 + at);
    for (const tab of tabs) assert.deepEqual(await tab.evaluate(readThings), ids);
    await former.close();
    await successor.reload();
    await successor.evaluate(openThings, ID_TABLE);
    assert.deepEqual(await successor.evaluate(readThings), ids);
  });
}

inAllEngines('A quota of 10 MiB', defineTests, { quotaBytes: 10 * 1024 * 1024 });
