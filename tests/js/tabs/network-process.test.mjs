// The end of WebKit's network process, in the fake browser. tests/runtimes/network-process.test.mjs has real browsers.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { browserOf, loadPackage } from '../../support/fake-browser.mjs';
import { ID_TABLE } from '../../support/storage.mjs';

const { Snowglobe } = await loadPackage();

const COUNTER = { TableName: ID_TABLE.TableName, Key: { id: 0 } };
const INCREMENT = {
  ...COUNTER,
  UpdateExpression: 'ADD n :one',
  ExpressionAttributeValues: { ':one': 1 },
  ReturnValues: 'UPDATED_NEW',
};
const SERVER_LOST = /Connection to Indexed Database server lost/;
/** Several rounds of a follower's offers. */
const LONG_MS = 30_000;

/** A browser with a tab for each kind, `'page'` or `'worker'`. The first one leads, and has counted to 1. */
async function siteOf(kinds, { seed = 1, options, ...behaviour } = {}) {
  const browser = Object.assign(browserOf(seed), behaviour);
  async function open(kind) {
    const tab = Object.assign(browser.tab(kind), { isWorker: kind === 'worker' });
    const call = (work) => browser.until(tab.run(work));
    const db = await call(() => Snowglobe.open({ name: 'shop', storage: 'indexeddb', template: ID_TABLE, ...options }));
    const [doc, events] = [db.documentClient(), []];
    db.on('storage', ({ state, reason }) => events.push(reason ?? state));
    db.on('versionchange', () => events.push('versionchange'));
    const send = () => tab.run(() => doc.update(INCREMENT).then(({ Attributes }) => Attributes.n));
    const read = () => call(async () => (await doc.get({ ...COUNTER, ConsistentRead: true })).Item?.n);
    return { tab, db, doc, events, call, send, read, add: () => browser.until(send()) };
  }
  const tabs = [];
  for (const kind of kinds) tabs.push(await open(kind));
  await tabs[0].add();
  await tabs[0].call(() => tabs[0].db.flush());
  const store = () => browser.databases.get('snowglobe:shop');
  const steps = async (count) => {
    for (let step = 0; step < count; step += 1) await browser.step(browser.now);
  };
  return { browser, tabs, open, store, steps, owner: () => store().owner };
}

test('healthy tabs create no iframe, and followers do not use the storage', async () => {
  const { browser, tabs } = await siteOf(['page', 'page']);
  const users = new Set();
  browser.onTransaction = (tab) => users.add(tab);
  tabs[0].tab.closeConnections();
  assert.deepEqual([await tabs[0].add(), await tabs[1].add()], [2, 3]);
  await browser.pass(LONG_MS);
  const { messages } = browser;
  await browser.pass(LONG_MS);
  assert.equal(browser.messages, messages);
  assert.deepEqual(
    [...users].map((tab) => tab === tabs[0].tab),
    [true],
  );
  assert.deepEqual(
    tabs.map(({ tab }) => tab.document.createdFrames),
    [0, 0],
  );
});

describe('a page', () => {
  for (const abortRule of ['any', 'none']) {
    test(`stores each write once, whenever the process ends or its iframe is removed (abort rule ${abortRule})`, async () => {
      const { browser, tabs, open, steps } = await siteOf(['page', 'page'], { abortRule });
      const { document } = tabs[0].tab;
      let count = 1;
      for (let moment = 0; moment < 8; moment += 1) {
        for (const fault of [() => browser.killNetworkProcess(), () => document.removeFrames()]) {
          const writes = Promise.all(tabs.map(({ send }) => send()));
          await steps(moment);
          fault();
          assert.deepEqual(new Set(await browser.until(writes)), new Set([++count, ++count]));
          await browser.pass(2_000);
          assert.equal(document.frames.size, 1);
        }
      }
      assert.deepEqual(
        tabs.flatMap(({ events }) => events),
        [],
      );
      for (const { tab } of tabs) tab.kill();
      assert.equal(await (await open('page')).read(), count);
    });
  }

  test("loses no follower's request if the process ends again before it has reconnected", async () => {
    const { browser, tabs } = await siteOf(['page', 'page']);
    const [leader, follower] = tabs;
    // Its openings fail and are retried, so it is still reconnecting when the follower has its new link.
    leader.tab.hasNoStorage = true;
    browser.killNetworkProcess();
    await browser.pass(1_100);
    // The request waits in its channel.
    leader.tab.freeze();
    const write = follower.send();
    await browser.pass(10);
    browser.killNetworkProcess();
    leader.tab.thaw();
    leader.tab.hasNoStorage = false;
    const timeout = browser.sleep(LONG_MS).then(() => 'no response');
    assert.equal(await browser.until(Promise.race([write, timeout])), 2);
  });

  test('does not repeat a write that its removed iframe has stored, after another tab has taken over', async () => {
    const { browser, tabs } = await siteOf(['page', 'page']);
    const [{ tab, add, send }, next] = tabs;
    browser.killNetworkProcess();
    await add();
    browser.onTransaction = () => {
      browser.onTransaction = () => {};
      tab.document.removeFrames();
      tab.freeze();
    };
    const write = assert.rejects(send(), { name: 'InternalServerError' });
    await browser.pass(1_000);
    assert.equal(await next.read(), 3);
    tab.thaw();
    await browser.until(write);
    assert.equal(await next.read(), 3);
  });

  test('is fenced on the connection of its iframe', async () => {
    const { browser, tabs } = await siteOf(['page', 'page']);
    browser.killNetworkProcess();
    await tabs[0].add();
    tabs[0].tab.freeze();
    assert.equal(await tabs[1].add(), 3);
    tabs[0].tab.thaw();
    assert.deepEqual([await tabs[0].add(), browser.staleWrites], [4, []]);
  });

  for (const moment of ['before it recovers', 'after it has recovered', 'after its iframe was removed']) {
    test(`does not recreate data that is cleared ${moment}`, async () => {
      const { browser, tabs } = await siteOf(['page']);
      const [{ tab, events, add }] = tabs;
      browser.killNetworkProcess();
      if (moment !== 'before it recovers') {
        await add();
        if (moment === 'after its iframe was removed') tab.document.removeFrames();
        await browser.pass(1_000);
      }
      browser.databases.clearSiteData();
      await browser.pass(1_000);
      assert.deepEqual([events, browser.databases.size], [['emptied', 'versionchange'], 0]);
      await assert.rejects(add(), { name: 'DatabaseClosedError' });
    });
  }

  test('deletes the database', async () => {
    const { browser, tabs } = await siteOf(['page']);
    const [{ db, call }] = tabs;
    await call(() => db.close());
    browser.killNetworkProcess();
    await call(() => Snowglobe.delete({ name: 'shop' }));
    assert.equal(browser.databases.size, 0);
  });

  test('that was suspended meanwhile gets the results of its live query again', async () => {
    const { browser, tabs } = await siteOf(['page', 'page']);
    const [leader, { tab, doc }] = tabs;
    const seen = [];
    tab.run(() => doc.live(COUNTER, ({ Item }) => seen.push(Item.n)));
    await browser.pass(1_000);
    tab.freeze();
    browser.killNetworkProcess();
    await leader.add();
    await browser.pass(LONG_MS);
    tab.thaw();
    await browser.pass(5_000);
    const { messages } = browser;
    await browser.pass(LONG_MS);
    assert.deepEqual([seen, browser.messages], [[1, 2], messages]);
  });
});

describe('a leader that cannot recover', () => {
  for (const hasLocks of [true, false]) {
    for (const kind of ['worker', 'page']) {
      test(`resigns once for a tab that can store: a ${kind}, ${hasLocks ? 'with' : 'without'} Web Locks`, async () => {
        const { browser, tabs, owner } = await siteOf([kind, 'worker', 'page'], { hasLocks });
        tabs[0].tab.document.rejectsFrames = true;
        browser.killNetworkProcess();
        await assert.rejects(tabs[0].add(), { name: 'InternalServerError', message: SERVER_LOST });
        for (const [at, { add }] of tabs.entries()) {
          await browser.pass(LONG_MS);
          assert.equal(await add(), at + 2);
          assert.ok(owner() === tabs[2].tab);
        }
        for (const { events } of tabs) assert.deepEqual(events, ['failed', 'saved']);
        assert.deepEqual(browser.staleWrites, []);
      });
    }
  }

  test('serves reads until a reloaded tab can store', async () => {
    const { browser, tabs, open } = await siteOf(['worker', 'worker']);
    browser.killNetworkProcess();
    await assert.rejects(tabs[1].add(), { message: SERVER_LOST });
    await assert.rejects(tabs[1].add(), { name: 'ServiceUnavailable' });
    for (let second = 0; second < 20; second += 1) {
      for (const { read } of tabs) assert.equal(await read(), 1);
      await browser.pass(1_000);
    }
    tabs[1].tab.kill();
    assert.deepEqual([await (await open('worker')).add(), await tabs[0].add()], [2, 3]);
  });

  test('resigns if only reads have failed', async () => {
    const { browser, tabs, owner } = await siteOf(['worker', 'page'], { options: { cacheBytes: 0, durability: 'relaxed' } });
    const [{ db, call, read }, follower] = tabs;
    await call(() => db.compact());
    browser.killNetworkProcess();
    await assert.rejects(read(), { message: /cannot be read/ });
    await browser.pass(LONG_MS);
    assert.deepEqual([await read(), owner() === follower.tab], [1, true]);
  });

  test('acknowledges no relaxed write that it cannot store, and resigns', async () => {
    const { browser, tabs, owner } = await siteOf(['worker', 'page'], { options: { durability: 'relaxed' } });
    browser.killNetworkProcess();
    await browser.pass(100);
    tabs[1].tab.freeze();
    await assert.rejects(tabs[0].add(), { name: 'InternalServerError', message: SERVER_LOST });
    await assert.rejects(tabs[0].add(), { name: 'ServiceUnavailable' });
    tabs[1].tab.thaw();
    await browser.pass(LONG_MS);
    assert.deepEqual([await tabs[0].add(), owner() === tabs[1].tab], [2, true]);
    await tabs[0].call(() => tabs[0].db.flush());
  });

  test('stays while it has acknowledged writes that are not stored', async () => {
    const { browser, tabs, owner } = await siteOf(['worker', 'page'], { options: { durability: 'relaxed' } });
    assert.equal(await tabs[0].add(), 2);
    browser.killNetworkProcess();
    await browser.pass(LONG_MS);
    assert.deepEqual([await tabs[1].read(), tabs[1].events, owner() === tabs[0].tab], [2, ['failed'], true]);
  });

  test('stays if it has acknowledged a write during a check of the data, before the process ended', async () => {
    const { browser, tabs, owner } = await siteOf(['worker', 'page'], { options: { durability: 'relaxed' } });
    const [{ tab, add }, follower] = tabs;
    browser.isStorageBusy = true;
    tab.closeConnections();
    await browser.pass(100);
    const added = add();
    browser.isStorageBusy = false;
    assert.equal(await added, 2);
    browser.killNetworkProcess();
    await browser.pass(LONG_MS);
    assert.deepEqual([await follower.read(), owner() === tab], [2, true]);
  });

  test('stays after any other error, and if its openings succeed', async () => {
    const faults = [
      (_, tab) => {
        tab.hasNoStorage = true;
        tab.loseConnections();
      },
      (browser, tab) => (browser.onTransaction = () => tab.loseConnections()),
    ];
    for (const fault of faults) {
      const { browser, tabs, owner } = await siteOf(['worker', 'page']);
      fault(browser, tabs[0].tab);
      await assert.rejects(tabs[0].add(), { name: 'InternalServerError' });
      await browser.pass(LONG_MS);
      assert.deepEqual([tabs[1].events, owner() === tabs[0].tab], [['failed'], true]);
    }
  });

  test('closes when a follower finds that the data was cleared', async () => {
    const { browser, tabs } = await siteOf(['worker', 'page']);
    browser.killNetworkProcess();
    browser.databases.clearSiteData();
    await assert.rejects(tabs[0].add());
    await browser.pass(LONG_MS);
    for (const { events } of tabs) assert.deepEqual(events.slice(-2), ['emptied', 'versionchange']);
    assert.equal(browser.databases.size, 0);
  });
});
