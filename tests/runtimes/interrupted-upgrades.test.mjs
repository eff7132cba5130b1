// A tab ends, or loses the database, during an upgrade. Another one waits, and must find none of its changes.

import assert from 'node:assert/strict';
import { describe } from 'node:test';
import { inEachBrowser } from '../support/browsers.mjs';
import { PAGE_ITEMS, wholeAt } from '../support/doubled-prices.mjs';
import { ENTRIES, pricesSite } from './prices-site.mjs';

/** The small one is all in memory when it is interrupted, and would fit into a page's last batch. */
const SMALL = { count: PAGE_ITEMS, bytes: 10 };
const LARGE = { count: 3 * PAGE_ITEMS, bytes: 6_000 };

/** Runs in a page. The lock of the database has the shortest name. */
async function awaitsLock() {
  const { held, pending } = await navigator.locks.query();
  return pending.find(({ name }) => held.every((other) => other.name.length >= name.length))?.name;
}

/** Runs in a page. */
const steal = (name) => navigator.locks.request(name, { steal: true }, () => {});

function defineTests(browser, entry, storage) {
  /** `first` is about to return from its upgrade, and `second` waits for it. */
  async function upgrading(t, data, options) {
    const newTab = await pricesSite(t, browser, entry, { storage, cacheBytes: 2 ** 19, ...options });
    const [first, second] = [await newTab(), await newTab()];
    await first.call('fill', data);
    assert.equal(await first.call('start', 2, data.count / PAGE_ITEMS - 1), data === LARGE, 'it has written segments');
    await second.call('open', 2);
    return { first, second, lock: await second.waitFor(awaitsLock) };
  }

  async function assertUpgradedBy(tab, { count }) {
    assert.deepEqual([await tab.call('census'), await tab.call('runs')], [wholeAt(2, count), 1]);
  }

  /** The displaced tab returns from its upgrade, and must neither commit it nor delete a segment of its successor. */
  async function assertFollows(first, second) {
    await first.call('release');
    assert.deepEqual([await first.call('census'), await first.call('runs')], [wholeAt(2, LARGE.count), 1]);
    await Promise.all([first.call('close'), second.call('close')]);
    await first.call('open');
    assert.deepEqual(await first.call('census'), wholeAt(2, LARGE.count));
  }

  browser.test('a tab that closes', async (t) => {
    const { first, second } = await upgrading(t, LARGE);
    await first.close();
    await assertUpgradedBy(second, LARGE);
  });

  // Relaxed writes are also stored at `beforeunload`.
  browser.test('a page that reloads', async (t) => {
    const { first, second } = await upgrading(t, SMALL, { durability: 'relaxed' });
    await first.reload();
    await assertUpgradedBy(second, SMALL);
  });

  browser.test('an upgrade that closes its database', async (t) => {
    const { first, second } = await upgrading(t, SMALL);
    await first.call('closeAttempt');
    await first.call('release');
    await assert.rejects(first.call('census'), { name: 'DatabaseClosedError' });
    await assertUpgradedBy(second, SMALL);
  });

  // A frozen tab is noticed only after several seconds.
  const freezes = entry === ENTRIES.snowglobe;

  if (storage === 'opfs') {
    /** Nobody can take the file from a worker, so its upgrade is the only one. */
    const assertKept = async (first, second) => {
      await first.call('release');
      await assertUpgradedBy(first, SMALL);
      assert.deepEqual([await second.call('census'), await second.call('runs')], [wholeAt(2, SMALL.count), 0]);
    };
    browser.test('a tab that loses its lock keeps its upgrade', async (t) => {
      const { first, second, lock } = await upgrading(t, SMALL);
      await second.evaluate(steal, lock);
      await assertKept(first, second);
    });
    if (!freezes) return;
    browser.test('a tab that is frozen keeps its upgrade', async (t) => {
      const { first, second } = await upgrading(t, SMALL);
      await first.setLifecycle('frozen');
      await assert.rejects(second.call('census'), /switch to that tab, or close it/);
      await first.setLifecycle('active');
      await second.call('open', 2);
      await assertKept(first, second);
    });
    return;
  }

  browser.test('a tab that loses its lock', async (t) => {
    const { first, second, lock } = await upgrading(t, LARGE);
    await second.evaluate(steal, lock);
    await assertUpgradedBy(second, LARGE);
    await assertFollows(first, second);
  });

  if (!freezes) return;
  browser.test('a tab that is frozen', async (t) => {
    const { first, second } = await upgrading(t, LARGE);
    await first.setLifecycle('frozen');
    await assertUpgradedBy(second, LARGE);
    await first.setLifecycle('active');
    await assertFollows(first, second);
  });
}

inEachBrowser('interrupted upgrades', (browser) => {
  if (browser.name !== 'Chromium') return;
  for (const [name, entry] of Object.entries(ENTRIES))
    for (const storage of ['indexeddb', 'opfs']) describe(`${name} on ${storage}`, () => defineTests(browser, entry, storage));
});
