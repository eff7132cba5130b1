// Upgrades, deletion and persistent storage in every browser.

import assert from 'node:assert/strict';
import { chromiumAnd, inAllEngines, ONLY_CHROMIUM, PAGE, serveSite } from '../support/browsers.mjs';
import { indexedNotes, NOTES } from '../support/life-cycle.mjs';

/** Runs in a page: starts to open the database. Its upgrade writes an item, and with `isHeld` never ends. */
async function start(options, isHeld) {
  globalThis.Snowglobe = (await import('snowglobe')).Snowglobe;
  globalThis.put = (id, to = db) => to.documentClient().put({ TableName: 'Notes', Item: { id, tag: 'x' } });
  globalThis.ids = async (IndexName) =>
    (await db.documentClient().scan({ TableName: 'Notes', IndexName })).Items.map(({ id }) => id).sort();
  Object.assign(globalThis, { runs: [], events: [] });
  const upgrade = async (db, from) => {
    await put(`${from} to ${options.version}`, db);
    runs.push(from);
    if (isHeld) await new Promise(() => {});
  };
  globalThis.opening = Snowglobe.open({ name: 'shop', upgrade, ...options }).then((db) => {
    globalThis.db = db;
    db.on('versionchange', (event) => events.push(event));
  });
  opening.catch(() => {});
}

async function open(tab, options) {
  await tab.evaluate(start, { template: NOTES, ...options }, false);
  await tab.evaluate(() => opening);
  return tab;
}

async function assertClosed(tab, event) {
  assert.deepEqual(await tab.waitFor(() => events.length > 0 && events), [event]);
  await assert.rejects(
    tab.evaluate(() => put('late')),
    { name: 'DatabaseClosedError' },
  );
}

const WORKER = `
  import { Snowglobe } from '/dist/entries/browser.js';
  const db = await Snowglobe.open({ name: 'shop', storage: 'opfs', template: ${JSON.stringify(NOTES)}, version: 1 });
  db.on('versionchange', () => {});
  db.serve(globalThis);`;

function defineTests(browser) {
  browser.test('tabs upgrade once, repeat an interrupted upgrade, and are closed by a deletion', ONLY_CHROMIUM, async (t) => {
    const { address } = await serveSite(t);
    const [a, b, c] = [await browser.open(address), await browser.open(address), await browser.open(address)];
    await open(a, { version: 1 });
    const next = { version: 2, template: indexedNotes(), history: 7 };
    await b.evaluate(start, next, true);
    await b.waitFor(() => runs.length > 0);
    await assertClosed(a, { oldVersion: 1, newVersion: 2 });
    for (const tab of [a, c]) await tab.evaluate(start, next, false);
    await b.reload();
    const runs = [];
    for (const tab of [a, c]) runs.push(...(await tab.evaluate(() => opening.then(() => runs))));
    assert.deepEqual([runs, await c.evaluate(() => ids('byTag'))], [[1], ['0 to 1', '1 to 2']]);
    await assert.rejects(open(b, { version: 1 }), { name: 'StorageError', reason: 'newer' });

    await open(b, { version: 1, name: 'other' });
    await b.evaluate(() => Snowglobe.delete({ name: 'shop' }));
    for (const tab of [a, c]) await assertClosed(tab, { oldVersion: 2, newVersion: null });
    assert.deepEqual(await b.evaluate(() => ids()), ['0 to 1']);
    await open(a, { version: 1 });
    assert.deepEqual(await a.evaluate(() => ids()), ['0 to 1']);

    // A deletion that bypasses Snowglobe must not leave a leader that serves the old items.
    await a.evaluate(() => put('old'));
    await c.evaluate(async () => {
      await new Promise((resolve) => Object.assign(indexedDB.deleteDatabase('snowglobe:shop'), { onsuccess: resolve }));
    });
    await open(c, { version: 1 });
    assert.deepEqual(await c.evaluate(() => ids()), ['0 to 1']);
    await assertClosed(a, { oldVersion: 1, newVersion: null });

    for (const tab of [b, c]) await tab.evaluate(() => db.close());
    await b.evaluate(() => Snowglobe.delete({ name: 'shop' }));
    await b.waitFor(async () => (await indexedDB.databases()).map(({ name }) => name).join() === 'snowglobe:other');
  });

  browser.test('two tabs at once open a database that has no object store, with and without Web Locks', async (t) => {
    for (const hasLocks of [true, false]) {
      const { address } = await serveSite(t);
      const tabs = [await browser.open(address), await browser.open(address)];
      await tabs[0].evaluate(async () => {
        const request = indexedDB.open('snowglobe:shop');
        await new Promise((resolve) => (request.onsuccess = resolve));
        request.result.close();
      });
      // Both start on one message, with their code loaded.
      const prepare = async (options, hasLocks, id) => {
        if (!hasLocks) delete Navigator.prototype.locks;
        const { Snowglobe } = await import('snowglobe');
        await (await Snowglobe.open({ storage: 'memory' })).close();
        globalThis.channel = new BroadcastChannel('start');
        globalThis.written = new Promise((resolve) => (channel.onmessage = resolve)).then(async () => {
          globalThis.db = await Snowglobe.open(options);
          await db.documentClient().put({ TableName: 'Notes', Item: { id } });
        });
      };
      for (const [at, tab] of tabs.entries())
        await tab.evaluate(prepare, { name: 'shop', template: NOTES }, hasLocks, `tab ${at}`);
      await tabs[0].evaluate(() => new BroadcastChannel('start').postMessage(''));
      for (const tab of tabs) await tab.evaluate(() => written);
      for (const tab of tabs) await tab.evaluate(() => db.close());
      await open(tabs[0], { version: 1 });
      assert.deepEqual(await tabs[0].evaluate(() => ids()), ['0 to 1', 'tab 0', 'tab 1']);
    }
  });

  browser.test(
    'persistentStorage asks the browser without waiting, and a page deletes the OPFS database of a worker',
    chromiumAnd('WebKit'),
    async (t) => {
      const { address } = await serveSite(t, {
        '/worker.js': { body: WORKER, headers: { 'content-type': 'text/javascript' } },
      });
      const tab = await browser.open(address);
      await tab.evaluate(() => {
        globalThis.asked = 0;
        const storage = navigator.storage ?? {};
        storage.persist = () => new Promise(() => void asked++);
        Object.defineProperty(navigator, 'storage', { value: storage });
      });
      await open(tab, { version: 1 });
      await open(tab, { version: 1, persistentStorage: true });
      assert.equal(await tab.evaluate(() => asked), 1);

      const remove = () => tab.evaluate(() => Snowglobe.delete({ name: 'shop', storage: 'opfs' }));
      if (browser.name === 'WebKit') return assert.rejects(remove(), /OPFS is not available/);
      await remove();
      await tab.evaluate(async () => {
        globalThis.db = await Snowglobe.connect(new Worker('/worker.js', { type: 'module' }));
        db.on('versionchange', (event) => events.push(event));
        await put('a');
      });
      await remove();
      await assertClosed(tab, { oldVersion: 1, newVersion: null });
      const files = async () =>
        Array.fromAsync((await (await navigator.storage.getDirectory()).getDirectoryHandle('snowglobe')).keys());
      assert.deepEqual(await tab.evaluate(files), []);
    },
  );

  browser.test('readOnly and salvage leave the owner alone, and do not block a deletion', ONLY_CHROMIUM, async (t) => {
    const tab = await open(await browser.open((await serveSite(t)).address), { version: 1 });
    const seen = await tab.evaluate(async () => {
      const reader = (name) => Snowglobe.open({ name, readOnly: true });
      const count = async (from) => (await from.scan({ TableName: 'Notes' })).Count;
      await db.compact();
      const [warm, cold] = [await reader('shop'), await reader('shop')];
      await put('later');
      await Snowglobe.salvage({ name: 'shop' }, { name: 'copy' });
      const counts = [await count(warm), await count(await reader('copy')), await count(db)];
      await Snowglobe.delete({ name: 'shop' });
      cold.on('storage', () => {});
      const reasons = [
        await count(cold).catch(({ cause }) => cause.reason),
        await reader('shop').catch(({ reason }) => reason),
      ];
      return [counts, reasons];
    });
    assert.deepEqual(seen, [
      [1, 2, 2],
      ['taken', 'failed'],
    ]);
  });

  // The other browsers keep a page with an open database out of the back/forward cache.
  if (browser.name !== 'WebKit') return;
  browser.test('a page that comes back after a deletion does not write to the new database', async (t) => {
    const { address } = await serveSite(t, { '/other': PAGE });
    const tab = await open(await browser.open(address), { version: 2 });
    await tab.goto(`${address}/other`);
    await tab.evaluate(async () => (await import('snowglobe')).Snowglobe.delete({ name: 'shop' }));
    await open(tab, { version: 1 });
    await tab.back();
    await assertClosed(tab, { oldVersion: 2, newVersion: null });
    await open(tab, { version: 1 });
    assert.deepEqual(await tab.evaluate(() => ids()), ['0 to 1']);
  });
}

inAllEngines('upgrades and deletion', defineTests, { prefersShell: true });
