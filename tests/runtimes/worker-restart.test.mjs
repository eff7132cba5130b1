// A page with a worker in the back/forward cache. Of the tested browsers, only WebKit caches a page whose worker holds locks.

import assert from 'node:assert/strict';
import { inAllEngines, PAGE, serveSite } from '../support/browsers.mjs';
import { NOTES } from '../support/life-cycle.mjs';

/** After the message `hold`, it has a transaction that never ends. After `stall`, it stores relaxed writes only in a flush. */
const workerScript = (version) => ({
  headers: { 'content-type': 'text/javascript', 'cache-control': 'no-store' },
  body: `import '/timers.js';
    import { Snowglobe } from '/dist/core/entries/browser.js';
    function hold() {
      indexedDB.open('snowglobe:notes').onsuccess = ({ target: { result: db } }) => {
        const store = db.transaction(db.objectStoreNames, 'readwrite').objectStore(db.objectStoreNames[0]);
        const read = () => (store.get('').onsuccess = read);
        store.get('').onsuccess = () => postMessage('holding', void read());
      };
    }
    addEventListener('message', ({ data }) => data === 'hold' && hold());
    const { isEndless, ...options } = JSON.parse(name);
    if (isEndless) options.upgrade = () => new Promise(hold);
    Snowglobe.serve(Snowglobe.open({ name: 'notes', template: ${JSON.stringify(NOTES)}, version: ${version}, ...options }), globalThis);`,
});

const TIMERS = {
  headers: { 'content-type': 'text/javascript' },
  body: `let [set, isStalled] = [setTimeout, false];
    addEventListener('message', ({ data }) => (isStalled ||= data === 'stall'));
    globalThis.setTimeout = (run, ms) => set(() => (isStalled && ms > 0) || run(), ms);`,
};

/** Runs in a page. */
async function connect({ isEndless, ...options } = {}) {
  const { connect } = await import('/dist/connect.js');
  Object.assign(globalThis, { starts: 0, events: [] });
  globalThis.db = connect(async () => {
    const name = JSON.stringify({ ...options, isEndless: starts++ === 0 && isEndless });
    globalThis.worker = new Worker('/worker.js', { type: 'module', name });
    worker.onmessage = ({ data }) => (globalThis.isHolding ||= data === 'holding');
    return worker;
  });
  const [doc, counter] = [db.documentClient(), { TableName: 'Notes', Key: { id: 'counter' } }];
  const update = { UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 }, ReturnValues: 'ALL_NEW' };
  const nameOf = ({ name }) => name;
  globalThis.add = () => doc.update({ ...counter, ...update }).then(({ Attributes }) => Attributes.n, nameOf);
  globalThis.get = () => doc.get(counter).then(({ Item }) => Item?.n, nameOf);
  doc.live(counter, ({ Item }) => (globalThis.live = Item?.n), nameOf);
  db.on('versionchange', (event) => events.push(event));
}

const add = (tab) => tab.evaluate(() => add());
/** The write is queued while the new worker starts. */
const addOnReturn = (tab) => tab.evaluate(() => addEventListener('pageshow', () => (globalThis.queued = add())));

inAllEngines('a worker in the back/forward cache', (browser) => {
  if (browser.name !== 'WebKit') return;

  async function open(t, options = {}) {
    const script = workerScript(1);
    const { address } = await serveSite(t, { '/worker.js': script, '/timers.js': TIMERS, '/other': PAGE });
    const tab = await browser.open(address);
    await tab.evaluate(connect, options);
    return { tab, script };
  }

  browser.test('its open transaction does not block the next page, and its own page continues afterwards', async (t) => {
    const { tab } = await open(t);
    for (const n of [1, 3]) {
      assert.equal(await add(tab), n);
      await tab.evaluate(() => Object.assign(globalThis, { isHolding: false }).worker.postMessage('hold'));
      await tab.waitFor(() => isHolding);
      await tab.evaluate(() => void Object.assign(globalThis, { inFlight: Promise.all([add(), get()]) }));
      await tab.goto('/other');
      await tab.evaluate(connect);
      assert.equal(await add(tab), n + 1);
      await tab.back();
      assert.deepEqual(await tab.evaluate(() => inFlight), ['InternalServerError', n + 1]);
      await tab.waitFor((count) => live === count, n + 1);
    }
    await tab.evaluate(() => db.close());
    await tab.goto('/other');
    await tab.back();
    assert.deepEqual(await tab.evaluate(() => [starts, events]), [3, []]);
  });

  browser.test('flush() and close() report lost relaxed writes, and only those', async (t) => {
    const { tab } = await open(t, { durability: 'relaxed' });
    const leave = () => tab.goto('/other').then(() => tab.back());
    const flush = () =>
      tab.evaluate(() =>
        db.flush().then(
          () => 'stored',
          ({ reason }) => reason,
        ),
      );
    const addUnsaved = async () => {
      await tab.evaluate(() => worker.postMessage('stall'));
      assert.equal(await add(tab), 2);
    };
    await add(tab);
    await flush();
    await leave();
    assert.equal(await flush(), 'stored');
    await addUnsaved();
    for (let visit = 0; visit < 2; visit++) {
      await leave();
      assert.equal(await tab.evaluate(() => get()), 1);
    }
    assert.deepEqual([await flush(), await flush()], ['failed', 'stored']);
    await addUnsaved();
    await tab.evaluate(() =>
      addEventListener('pagehide', () => (globalThis.closing = db.close().catch(({ reason }) => reason))),
    );
    await leave();
    assert.equal(await tab.evaluate(() => closing), 'failed');
  });

  browser.test('an interrupted opening starts again, and keeps the queued requests', async (t) => {
    const { tab } = await open(t, { isEndless: true });
    await tab.evaluate(() => void Object.assign(globalThis, { queued: add() }));
    await tab.waitFor(() => globalThis.isHolding);
    await tab.goto('/other');
    await tab.evaluate(connect);
    assert.equal(await add(tab), 1);
    await tab.back();
    assert.equal(await tab.evaluate(() => queued), 2);
  });

  browser.test('a database in memory keeps its worker', async (t) => {
    const { tab } = await open(t, { storage: 'memory' });
    await add(tab);
    await tab.goto('/other');
    await tab.back();
    assert.deepEqual(await tab.evaluate(async () => [await add(), starts]), [2, 1]);
  });

  const erase = async () => (await import('snowglobe')).Snowglobe.delete({ name: 'notes' });
  for (const [change, newVersion, make] of [
    ['a deletion', null, ({ tab }) => tab.evaluate(erase)],
    ['an upgrade', 2, ({ tab }) => tab.evaluate(connect, { version: 2 }).then(() => tab.evaluate(() => get()))],
    ['a new script', 2, ({ script }) => Object.assign(script, workerScript(2))],
  ]) {
    browser.test(`after ${change}, the page gets versionchange and writes nothing`, async (t) => {
      const { tab, script } = await open(t);
      await add(tab);
      await addOnReturn(tab);
      await tab.goto('/other');
      await make({ tab, script });
      await tab.back();
      assert.deepEqual(await tab.waitFor(() => events[0]), { oldVersion: 1, newVersion });
      assert.deepEqual(await tab.evaluate(async () => [await queued, await add()]), [
        'ServiceUnavailable',
        'DatabaseClosedError',
      ]);
      await tab.evaluate(connect, { version: 2 });
      assert.equal(await add(tab), newVersion === null ? 1 : 2);
    });
  }

  browser.test('requests fail if the new worker cannot start', async (t) => {
    const { tab, script } = await open(t);
    await add(tab);
    await addOnReturn(tab);
    await tab.goto('/other');
    script.body = 'throw new Error("offline")';
    await tab.back();
    assert.equal(await tab.evaluate(() => queued), 'ServiceUnavailable');
    await tab.evaluate(() => db.close());
  });
});
