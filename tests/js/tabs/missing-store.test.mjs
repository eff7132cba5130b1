// An IndexedDB database that exists without its object store.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { browserOf, loadPackage } from '../../support/fake-browser.mjs';
import { ids, NOTES, put } from '../../support/life-cycle.mjs';

const { Snowglobe } = await loadPackage();

const NAME = 'snowglobe:shop';
const OPTIONS = { name: 'shop', template: NOTES };

/** A browser in which other code has created the database with these stores. */
async function browserWith(seed, stores = [], staysOpen = false) {
  const browser = Object.assign(browserOf(seed), { hasLocks: seed % 2 === 0 });
  const tab = browser.tab('other code');
  const request = tab.run(() => indexedDB.open(NAME));
  request.onupgradeneeded = () => stores.map((name) => request.result.createObjectStore(name));
  request.onsuccess = () => staysOpen || request.result.close();
  await browser.pass(100);
  return { browser, tab, run: (name, work) => browser.until(browser.tab(name).run(work)) };
}

test('it starts empty, and keeps the writes of tabs that open it at once', async () => {
  for (let seed = 0; seed < 20; seed += 1) {
    const { browser, run } = await browserWith(seed);
    const tabs = ['a', 'b', 'c'].map((name) => browser.tab(name));
    await browser.until(Promise.all(tabs.map((tab) => tab.run(async () => put(await Snowglobe.open(OPTIONS), tab.name)))));
    await browser.pass(1_000);
    for (const tab of tabs) tab.kill();
    assert.deepEqual(await run('next', () => Snowglobe.open(OPTIONS).then(ids)), ['a', 'b', 'c'], `seed ${seed}`);
  }
});

test('only the holder of the lock replaces it', async () => {
  const { browser, tab, run } = await browserWith(0);
  const found = browser.databases.get(NAME);
  tab.run(() => navigator.locks.request(NAME, {}, () => new Promise(() => {})));
  await assert.rejects(
    run('waiting', () => Snowglobe.open(OPTIONS)),
    { reason: 'busy' },
  );
  assert.equal(browser.databases.get(NAME), found);
});

test('a database with another object store is not replaced', async () => {
  const { browser, run } = await browserWith(0, ['other']);
  await assert.rejects(
    run('tab', () => Snowglobe.open(OPTIONS)),
    { reason: 'failed' },
  );
  assert.deepEqual(browser.databases.get(NAME).objectStoreNames, ['other']);
});

test('the opening fails with busy while other code keeps it open', async () => {
  const { tab, run } = await browserWith(0, [], true);
  const open = () => run('tab', () => Snowglobe.open(OPTIONS).then(ids));
  await assert.rejects(open(), { reason: 'busy' });
  tab.kill();
  assert.deepEqual(await open(), []);
});

test('it can be deleted', async () => {
  for (const seed of [0, 1]) {
    const { run } = await browserWith(seed);
    await run('deleter', () => Snowglobe.delete({ name: 'shop' }));
    assert.deepEqual(await run('next', () => Snowglobe.open(OPTIONS).then(ids)), []);
  }
});
