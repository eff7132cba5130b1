// A tab that is suspended during a transaction blocks IndexedDB for all others, as in WebKit. Every wait for it has a deadline.

import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { browserOf, loadPackage } from '../../support/fake-browser.mjs';
import { changesOf, ids, NOTES, put } from '../../support/life-cycle.mjs';

const { Snowglobe } = await loadPackage();
mock.method(console, 'warn', () => {});

// The first opening loads files, for which simulated time would not wait.
const warmUp = browserOf(0);
await warmUp.until(warmUp.tab('tab').run(() => Snowglobe.open({ name: 'shop', template: NOTES })));

const readTimeoutMs = 10_000;
/** With the heartbeats before a takeover. */
const STALL_MS = readTimeoutMs + 8_000;
const BUSY = { name: 'StorageError', reason: 'busy', message: /switch to that tab, or close it/ };
const isBusy = (name) => (error) => error.name === name && error.cause.reason === 'busy';

/** Runs a scenario with and without Web Locks. */
function scenario(title, play, lockModes = [true, false]) {
  for (const hasLocks of lockModes) {
    test(`${title}${hasLocks ? '' : ', without Web Locks'}`, async () => {
      const browser = Object.assign(browserOf(1), { hasLocks, commitNeedsTab: true });
      let count = 0;
      const newTab = () => browser.tab(`tab ${++count}`);
      /** Settles like `promise`, which must do so in time. */
      const inTime = (promise, ms = STALL_MS) =>
        browser.until(Promise.race([promise, browser.sleep(ms).then(() => assert.fail('the call has no deadline'))]));
      const open = async (options, tab = newTab()) => {
        const db = await inTime(tab.run(() => Snowglobe.open({ name: 'shop', template: NOTES, readTimeoutMs, ...options })));
        const states = [];
        db.on('storage', ({ state, reason }) => states.push(reason ?? state));
        const start = (work, ...args) => tab.run(() => work(db, ...args));
        return { tab, db, states, changes: changesOf(db), start, run: (...args) => inTime(start(...args)) };
      };
      const remove = (tab = newTab()) => inTime(tab.run(() => Snowglobe.delete({ name: 'shop', readTimeoutMs })));
      await play({ browser, newTab, inTime, open, remove });
    });
  }
}

/** Suspends an owner during a write. */
function suspend({ tab, start }) {
  const suspended = tab.freezeInTransaction();
  start(put, 'in flight').catch(() => {});
  return tab.browser.until(suspended);
}

/** Suspends a tab that only reads, and holds no lock. */
async function block(tab) {
  const suspended = tab.freezeInTransaction();
  tab.run(() => {
    const request = indexedDB.open('snowglobe:shop');
    request.onsuccess = () => {
      request.result.transaction('entries', 'readonly').commit();
      request.result.close();
    };
  });
  await tab.browser.until(suspended);
  return tab;
}

for (const end of ['thaw', 'kill']) {
  scenario(`requests and openings fail with busy, and continue after the owner's ${end}`, async ({ browser, open }) => {
    const [owner, follower] = [await open(), await open()];
    const live = { errors: [] };
    const show = ({ Items }) => (live.ids = Items.map(({ id }) => id));
    follower.start((db) => db.documentClient().live({ TableName: 'Notes' }, show, (error) => live.errors.push(error)));
    await follower.run(put, 'before');
    await suspend(owner);
    await assert.rejects(follower.run(put, 'in doubt'), isBusy('InternalServerError'));
    await assert.rejects(follower.run(put, 'rejected'), isBusy('ServiceUnavailable'));
    await assert.rejects(follower.run(ids), isBusy('ServiceUnavailable'));
    await assert.rejects(open(), BUSY);
    assert.deepEqual(follower.states, ['busy']);

    owner.tab[end]();
    await follower.run(put, 'after');
    await browser.pass(60_000);
    const stored = await (await open()).run(ids);
    assert.deepEqual(
      stored.filter((id) => !id.startsWith('in ')),
      ['after', 'before'],
    );
    assert.deepEqual([live.ids.sort(), live.errors, follower.states], [stored, [], ['busy', 'saved']]);
  });
}

scenario('a tab can be closed during the stall', async ({ open }) => {
  const [owner, follower] = [await open(), await open()];
  await suspend(owner);
  const write = follower.start(put, 'in doubt').catch((error) => error);
  await follower.run((db) => db.close());
  assert.ok((await write) instanceof Error);
});

scenario('a claim fails with busy, in an opening and in a restore', async ({ newTab, inTime, open }) => {
  const first = await open();
  await first.run(put, 'before');
  const snapshot = await first.run((db) => db.snapshot());
  await first.run((db) => db.close());
  const blocker = await block(newTab());
  await assert.rejects(open(), BUSY);
  const options = { name: 'shop', storage: 'indexeddb', readTimeoutMs };
  await assert.rejects(inTime(newTab().run(() => Snowglobe.restore(snapshot, options))), BUSY);
  blocker.thaw();
  assert.deepEqual(await (await open()).run(ids), ['before']);
});

scenario("a successor's claim fails the requests of all tabs with busy, and is repeated", async ({ newTab, open }) => {
  const [owner, ...followers] = [await open(), await open(), await open(), await open()];
  const blocker = await block(newTab());
  owner.tab.kill();
  for (const follower of followers.toReversed()) await assert.rejects(follower.run(ids), isBusy('ServiceUnavailable'));
  await assert.rejects(open(), BUSY);
  blocker.thaw();
  for (const follower of followers) {
    await follower.run(put, 'after');
    assert.deepEqual(follower.states, ['busy', 'saved']);
  }
});

scenario('an opening behind a blocked deleteDatabase() fails with busy', async ({ browser, newTab, open }) => {
  const owner = await open();
  owner.tab.freeze();
  newTab().run(() => indexedDB.deleteDatabase('snowglobe:shop'));
  await browser.pass(100);
  await assert.rejects(open(), BUSY);
  owner.tab.kill();
  assert.deepEqual(await (await open()).run(ids), []);
});

scenario('a tab joins an owner that responds, although it cannot check the storage', async ({ browser, newTab, open }) => {
  await (await open()).run(put, 'before');
  const blocker = await block(newTab());
  const follower = await open({ template: undefined });
  blocker.thaw();
  await browser.pass(100);
  assert.deepEqual(await follower.run(ids), ['before']);
});

scenario("a relaxed write fails if the check of the site's data is blocked", async ({ browser, newTab, open }) => {
  const owner = await open({ durability: 'relaxed' });
  await owner.run((db) => db.flush());
  const blocker = await block(newTab());
  owner.tab.closeConnections();
  await browser.pass(100);
  await assert.rejects(owner.run(put, 'in doubt'), ({ cause }) => /timed out/.test(cause.message));
  blocker.thaw();
  await browser.pass(5_000);
  await owner.run(put, 'after');
});

scenario('an owner that is suspended for less than the deadline causes no error', async ({ browser, open }) => {
  const [owner, follower] = [await open(), await open()];
  await suspend(owner);
  void browser.sleep(readTimeoutMs + 4_000).then(() => owner.tab.thaw());
  await follower.run(put, 'slow');
  await browser.pass(60_000);
  assert.deepEqual([await follower.run(ids), follower.states], [['in flight', 'slow'], []]);
});

scenario(
  'an owner that responds again is neither reported nor replaced, while the storage stays slow',
  async ({ browser, inTime, open }) => {
    const [owner, follower] = [await open({ readTimeoutMs: Number.POSITIVE_INFINITY }), await open()];
    browser.isStorageBusy = true;
    owner.tab.freeze();
    const write = follower.start(put, 'slow');
    await browser.pass(9_000);
    owner.tab.thaw();
    await browser.pass(3 * readTimeoutMs);
    browser.isStorageBusy = false;
    await inTime(write);
    assert.deepEqual([follower.states, browser.databases.get('snowglobe:shop').owner], [[], owner.tab]);
  },
  [true],
);

scenario('the deadline applies to each transaction of an opening or a deletion', async ({ browser, newTab, inTime }) => {
  const tab = newTab();
  const options = { name: 'shop', readTimeoutMs };
  browser.onTransaction = () => {
    browser.isStorageBusy = true;
    void browser.sleep(readTimeoutMs / 4).then(() => (browser.isStorageBusy = false));
  };
  const db = await inTime(
    tab.run(() => Snowglobe.open(options)),
    100_000,
  );
  await inTime(tab.run(() => db.close()));
  await inTime(
    tab.run(() => Snowglobe.delete(options)),
    100_000,
  );
});

scenario('a deletion fails with busy, closes no tab, and erases nothing later', async ({ browser, open, remove }) => {
  const [owner, follower] = [await open(), await open()];
  await suspend(owner);
  await assert.rejects(remove(), BUSY);
  owner.tab.thaw();
  await follower.run(put, 'after');
  await browser.pass(60_000);
  assert.deepEqual([owner.changes, follower.changes], [[], []]);
  // Its request for the lock is gone too.
  for (const page of [owner, follower]) await page.run((db) => db.close());
  assert.deepEqual(await (await open()).run(ids), ['after', 'in flight']);
  await remove();
  assert.deepEqual(await (await open()).run(ids), []);
});

for (const isFull of [false, true]) {
  scenario(`a deletion${isFull ? ' at the quota' : ''} that stalls at any transaction erases no later write`, async (site) => {
    const { browser, newTab, open, remove } = site;
    let stalls = 0;
    for (let isDone = false; !isDone; stalls += 1) {
      const [owner, deleter] = [await open(), newTab()];
      await owner.run(put, 'before');
      let remaining = stalls;
      browser.isFull = () => isFull;
      browser.isStorageBusy = remaining === 0;
      browser.onTransaction = (tab) => (browser.isStorageBusy ||= tab === deleter && --remaining === 0);
      const deletion = deleter.run(() => Snowglobe.delete({ name: 'shop', readTimeoutMs }));
      const error = await browser.until(deletion.catch((cause) => cause));
      isDone = remaining > 0;
      assert.ok(isDone || error === undefined || ['busy', isFull && 'full'].includes(error.reason), String(error));

      // These begin while the deletion's last transaction is still in the queue.
      const write = owner.start(put, 'owner').then(
        () => ['owner'],
        () => [],
      );
      Object.assign(browser, { isStorageBusy: false, isFull: () => false, onTransaction() {} });
      const acknowledged = await browser.until(write);
      const next = await open();
      await next.run(put, 'next');
      await browser.pass(3 * readTimeoutMs);
      for (const { tab } of [owner, next]) tab.kill();
      const last = await open();
      const stored = await last.run(ids);
      assert.deepEqual(
        stored.filter((id) => id !== 'before'),
        ['next', ...acknowledged],
        `after ${stalls} transactions`,
      );
      last.tab.kill();
      await remove();
    }
    assert.ok(stalls > 5);
  });
}
