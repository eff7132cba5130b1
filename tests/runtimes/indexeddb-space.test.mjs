// The measures that keep IndexedDB's share of the quota small. bench/browser-quota.mjs measures their effect.

import assert from 'node:assert/strict';
import { compiled } from '../../scripts/lib/paths.mjs';
import { inEachBrowser, serveSite } from '../support/browsers.mjs';
import { ID_TABLE } from '../support/storage.mjs';

/** Runs in a page, with timers that only the test fires. Returns the number of compactions after each step. */
async function countCompactions() {
  const [PAUSE_MS, CLOSE_MS_MAX] = [300, 1_000];
  const { setTimeout } = globalThis;
  let endPause;
  globalThis.setTimeout = (work, ms) => {
    if (ms === PAUSE_MS) endPause = work;
    return ms === PAUSE_MS || ms === CLOSE_MS_MAX ? -1 : setTimeout(work, ms);
  };
  const { IndexedDbStorage } = await import('/hosts/browser/indexeddb.js');
  let [compactions, onCompaction] = [0];
  indexedDB.deleteDatabase = (name) => {
    compactions += 1;
    onCompaction?.();
    return IDBFactory.prototype.deleteDatabase.call(indexedDB, name);
  };
  const parts = (length, value) => Array.from({ length }, (_, part) => ({ key: `test/segment/${part}`, value }));
  async function after(stored, deleted, beforeClose) {
    const store = await IndexedDbStorage.open('test');
    await store.batch(parts(stored, new Uint8Array(1)));
    await store.batch(parts(deleted));
    await beforeClose?.();
    await store.close();
    return compactions;
  }
  const pause = () =>
    new Promise((resolve) => {
      onCompaction = resolve;
      endPause();
    });
  return [await after(63, 63), await after(64, 64), await after(64, 64, pause), await after(1_200, 64)];
}

/** Runs in a page. */
async function storesVerbatim(table, options) {
  const { Snowglobe } = await import('snowglobe');
  const text = 'x'.repeat(3_000);
  let isFound = false;
  for (const method of ['put', 'add']) {
    const original = IDBObjectStore.prototype[method];
    IDBObjectStore.prototype[method] = function (value, key) {
      isFound ||= key.includes('/journal/') && new TextDecoder().decode(value).includes(text);
      return original.call(this, value, key);
    };
  }
  const db = await Snowglobe.open(options);
  await db.createTable(table);
  await db.documentClient().put({ TableName: table.TableName, Item: { id: 1, text } });
  await db.close();
  return isFound;
}

function defineTests(browser) {
  browser.test('many deleted segments cause one compaction, in a pause or at close()', async (t) => {
    const tab = await browser.open((await serveSite(t, {}, compiled)).address);
    assert.deepEqual(await tab.evaluate(countCompactions), [0, 1, 2, 2]);
  });

  browser.test('compression is left to the browser, unless the option is set', async (t) => {
    const tab = await browser.open((await serveSite(t)).address);
    assert.equal(await tab.evaluate(storesVerbatim, ID_TABLE, { name: 'auto' }), true);
    assert.equal(await tab.evaluate(storesVerbatim, ID_TABLE, { name: 'usual', storage: 'indexeddb' }), true);
    assert.equal(await tab.evaluate(storesVerbatim, ID_TABLE, { name: 'compressed', compression: true }), false);
  });
}

inEachBrowser('Space in IndexedDB', (browser) => browser.name === 'Chromium' && defineTests(browser));
