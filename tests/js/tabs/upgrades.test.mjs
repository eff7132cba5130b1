// Upgrades, deletion and cleared site data among the tabs of the fake browser, whose seed decides the order of messages, locks and transactions.

import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { browserOf, loadPackage } from '../../support/fake-browser.mjs';
import { changesOf, ids, indexedNotes, NOTES, put } from '../../support/life-cycle.mjs';
import { scaled } from '../../support/scale.mjs';

const { Snowglobe } = await loadPackage();
mock.method(console, 'warn', () => {});

const SEEDS = scaled(2, 3);

/** Runs a scenario with each seed. Every third browser has no Web Locks. */
function scenario(title, play) {
  test(title, async () => {
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const browser = browserOf(seed);
      browser.hasLocks = seed % 3 !== 0;
      browser.abortRule = ['any', 'last'][seed % 2];
      let count = 0;
      const start = (options) => {
        const tab = browser.tab(`tab ${++count}`);
        tab.isWorker = options?.storage === 'opfs';
        const opening = tab.run(async () => {
          const db = await Snowglobe.open({ name: 'shop', template: NOTES, ...options });
          return { tab, db, events: changesOf(db), run: (work, ...args) => browser.until(tab.run(() => work(db, ...args))) };
        });
        opening.catch(() => {});
        return Object.assign(opening, { tab });
      };
      const open = (options) => browser.until(start(options));
      const remove = () => browser.until(browser.tab('deleter').run(() => Snowglobe.delete({ name: 'shop' })));
      await play({ browser, start, open, remove }).catch((error) => {
        error.message = `seed ${seed}: ${error.message}`;
        throw error;
      });
    }
  });
}

const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** The ways in which a tab misses announcements, each with what ends that. */
const ABSENCES = { frozen: ['freeze', 'thaw'], cached: ['hide', 'show'] };

scenario('one of several new tabs upgrades, after the older ones have closed', async ({ browser, start, open }) => {
  const old = [await open({ version: 1 }), await open({})];
  await old[1].run(put, 'old');
  const runs = [];
  const upgrade = async (db, from) => {
    runs.push([from, await ids(db)]);
    await sleep(8_000);
    await put(db, 'upgraded');
  };
  // Other options may change with the version.
  const pages = await browser.until(Promise.all([1, 2, 3].map(() => start({ version: 2, upgrade, history: 7 }))));
  assert.deepEqual(runs, [[1, ['old']]]);
  for (const page of pages) assert.deepEqual(await page.run(ids), ['old', 'upgraded']);
  for (const page of old) {
    assert.deepEqual(page.events, [{ oldVersion: 1, newVersion: 2 }]);
    await assert.rejects(page.run(put, 'late'), { name: 'DatabaseClosedError' });
  }
  await assert.rejects(open({ version: 1 }), { reason: 'newer' });
  for (const page of pages) assert.deepEqual([await page.run((db) => db.version()), page.events], [2, []]);
  for (const page of pages) await page.run((db) => db.close());
  await assert.rejects(open({ version: 1 }), { reason: 'newer' });
});

scenario('tabs add the same table and index concurrently, and older ones continue', async ({ browser, start, open }) => {
  const old = await open({});
  await old.run(put, 'a', { tag: 'x' });
  const template = [indexedNotes(), { ...NOTES, TableName: 'More', TimeToLiveSpecification: { AttributeName: 'expires' } }];
  const pages = await browser.until(Promise.all([1, 2, 3].map(() => start({ template }))));
  for (const page of [old, ...pages]) assert.deepEqual(await page.run(ids, 'byTag'), ['a']);
});

for (const end of ['throws', 'is killed', 'freezes']) {
  scenario(`a waiting tab repeats the upgrade of one that ${end}`, async ({ browser, start, open }) => {
    const { promise: begun, resolve } = withResolvers();
    const first = start({
      version: 1,
      async upgrade(db) {
        await put(db, 'first');
        resolve();
        await sleep(2_000);
        if (end === 'throws') throw new Error('no');
        await put(db, 'stale');
      },
    });
    await browser.until(begun);
    if (end === 'is killed') first.tab.kill();
    if (end === 'freezes') first.tab.freeze();
    const second = await open({ version: 1, upgrade: (db, from) => put(db, `second from ${from}`) });
    first.tab.thaw();
    if (end === 'throws') await assert.rejects(browser.until(first), /no$/);
    if (end === 'freezes') await browser.until(first);
    assert.deepEqual(await second.run(ids), ['second from 0']);
  });
}

scenario('a tab that is left during an upgrade stores nothing of it', async ({ browser, start, open }) => {
  for (const durability of ['strict', 'relaxed']) {
    const { promise: begun, resolve } = withResolvers();
    const upgrade = async (db) => {
      resolve(await put(db, 'half'));
      await sleep(20_000);
    };
    const { tab } = start({ version: 2, durability, upgrade });
    await browser.until(begun);
    await tab.hide();
    await browser.pass(1_000);
    tab.kill();
    const old = await open({ version: 1 });
    assert.deepEqual(await old.run(ids), []);
    await old.run((db) => db.close());
  }
});

scenario(
  'with atomicUpgrade: false, an interrupted upgrade locks out lower leaders and followers',
  async ({ browser, start, open }) => {
    const absent = [await open({ version: 1 }), await open({})];
    for (const { tab } of absent) await tab.hide();
    const { promise: begun, resolve } = withResolvers();
    const upgrade = async (db) => {
      resolve(await put(db, 'half'));
      await sleep(20_000);
    };
    const { tab } = start({ version: 2, atomicUpgrade: false, upgrade });
    await browser.until(begun);
    tab.kill();
    for (const page of absent) {
      await assert.rejects(open({ version: 1 }), { reason: 'newer' });
      await page.tab.show();
      await assert.rejects(page.run(ids), { name: 'DatabaseClosedError' });
      assert.deepEqual(page.events, [{ oldVersion: 1, newVersion: 2 }]);
      // Without a version it opens, so the next round has a leader.
      assert.deepEqual(await (await open({})).run(ids), ['half']);
    }
    const next = await open({ version: 2, upgrade: (db, from) => put(db, `from ${from}`) });
    assert.deepEqual(await next.run(ids), ['from 1', 'half']);
  },
);

function withResolvers() {
  const result = {};
  result.promise = new Promise((resolve) => Object.assign(result, { resolve }));
  return result;
}

for (const [absence, [leave, resume]] of Object.entries(ABSENCES)) {
  for (const change of ['upgrade', 'deletion', 'deletion and a new database']) {
    scenario(
      `${absence} tabs that have missed an ${change} write nothing`.replace('an d', 'a d'),
      async ({ browser, open, remove }) => {
        const old = [await open({ version: 1 }), await open({ version: 1 })];
        await old[1].run(put, 'old');
        for (const { tab } of old) await tab[leave]();
        if (change !== 'upgrade') await remove();
        const version = change === 'upgrade' ? 2 : 1;
        const next = change === 'deletion' ? undefined : await open({ version });
        // The old tabs find either a leader or the storage.
        if (browser.draw(2) === 0) await next?.run((db) => db.close());
        for (const page of browser.draw(2) === 0 ? old : old.toReversed()) {
          await page.tab[resume]();
          await assert.rejects(page.run(put, 'late'), { name: 'DatabaseClosedError' });
          assert.deepEqual(page.events, [{ oldVersion: 1, newVersion: change === 'upgrade' ? 2 : null }]);
        }
        const last = await open({ version });
        assert.deepEqual([await last.run(ids), next?.events ?? []], [change === 'upgrade' ? ['old'] : [], []]);
      },
    );
  }
}

scenario('a deletion closes all tabs under writes', async ({ browser, open, remove }) => {
  const pages = [await open({ version: 3 }), await open({ version: 3 }), await open({ version: 3 })];
  const write = async (db) => {
    for (let id = 0; ; id += 1) await put(db, `${id}`);
  };
  const writes = pages.map(({ tab, db }) =>
    assert.rejects(
      tab.run(() => write(db)),
      // Without Web Locks, a write can be fenced between its commit and its ownership check.
      { name: browser.hasLocks ? 'DatabaseClosedError' : /^(DatabaseClosed|InternalServer)Error$/ },
    ),
  );
  await remove();
  await browser.until(Promise.all(writes));
  for (const { events } of pages) assert.deepEqual(events, [{ oldVersion: 3, newVersion: null }]);
  assert.equal(browser.databases.size, browser.hasLocks ? 0 : 1);
  assert.deepEqual(await (await open({ version: 1 })).run(ids), []);
});

scenario('a deletion ends an upgrade', async ({ browser, start, open, remove }) => {
  const { promise: begun, resolve } = withResolvers();
  const upgrade = async (db) => {
    await put(db, 'first');
    resolve();
    await sleep(20_000);
  };
  const upgrading = start({ version: 1, upgrade });
  await browser.until(begun);
  await remove();
  await assert.rejects(browser.until(upgrading), { reason: 'emptied' });
  const page = await open({});
  assert.deepEqual([await page.run(ids), await page.run((db) => db.version())], [[], 0]);
});

const DELETED = [{ oldVersion: 0, newVersion: null }];

scenario('a deletion is committed before a handler can reload its page, also at the quota', async ({ browser, open }) => {
  for (const role of [0, 1]) {
    for (const isFull of [false, true]) {
      const pages = [await open({}), await open({})];
      assert.deepEqual(await pages[0].run(ids), []);
      await pages[0].run(put, 'old');
      browser.isFull = () => isFull && [...browser.databases.get('snowglobe:shop').keys()].some((key) => key > '\x01');
      for (const { tab, db } of pages) db.on('versionchange', () => tab.kill());
      void pages[role].tab.run(() => Snowglobe.delete({ name: 'shop' }));
      await browser.pass(5_000);
      browser.isFull = () => false;
    }
  }
  assert.deepEqual(await (await open({})).run(ids), []);
});

scenario('cleared site data closes idle tabs, and a forced close alone does not', async ({ browser, open }) => {
  const pages = [await open({}), await open({})];
  const reasons = [];
  for (const { db } of pages) db.on('storage', ({ reason }) => reasons.push(reason));
  pages[0].tab.closeConnections();
  await pages[1].run(put, 'old');
  for (const page of pages) assert.deepEqual([await page.run(ids), page.events], [['old'], []]);

  browser.databases.clearSiteData();
  await browser.pass(100);
  assert.deepEqual([reasons, browser.databases.size], [['emptied', 'emptied'], 0]);
  for (const page of pages) {
    assert.deepEqual(page.events, DELETED);
    await assert.rejects(page.run(ids), { name: 'DatabaseClosedError' });
    await page.run((db) => db.close());
  }
  assert.deepEqual(await (await open({})).run(ids), []);
});

scenario('a new tab does not join a leader that has missed the clearing', async ({ browser, open }) => {
  const old = await open({});
  await old.run(put, 'old');
  for (const connection of old.tab.connections) connection.onclose = undefined;
  browser.databases.clearSiteData();
  const next = await open({});
  assert.deepEqual([await next.run(ids), next.events, old.events], [[], [], DELETED]);
});

scenario('a write that the clearing interrupts is not repeated in the next database', async ({ browser, open }) => {
  const old = await open({});
  browser.isStorageBusy = true;
  const written = old.tab.run(() => put(old.db, 'old'));
  await old.tab.hide();
  browser.databases.clearSiteData();
  browser.isStorageBusy = false;
  await open({});
  await old.tab.show();
  await assert.rejects(browser.until(written), { name: 'InternalServerError' });
  assert.deepEqual(browser.staleWrites, []);
});

scenario('cleared site data closes regions', async ({ browser }) => {
  const tab = browser.tab('regions');
  const regions = await browser.until(
    tab.run(() => Snowglobe.openRegions(['eu-west-1', 'eu-west-2'], { storage: 'indexeddb' })),
  );
  const events = [...regions].map(changesOf);
  for (const db of regions) db.on('storage', () => {});
  browser.databases.clearSiteData();
  await browser.pass(100);
  assert.deepEqual(events, [DELETED, DELETED]);
});

scenario('a higher version with a wrong or missing key closes no tab', async ({ browser, open: openIn }) => {
  const open = (options) => openIn({ ...options, storage: browser.abortRule === 'any' ? 'opfs' : 'indexeddb' });
  const [encryptionKey, wrongKey] = [1, 2].map((byte) => new Uint8Array(32).fill(byte));
  const pages = [await open({ version: 1, encryptionKey }), await open({ version: 1, encryptionKey })];
  for (const other of [wrongKey, undefined])
    await assert.rejects(open({ version: 2, encryptionKey: other }), { reason: 'key' });
  await browser.pass(2_000);
  for (const page of pages) assert.equal(await page.run((db) => db.version()), 1);
  await open({ version: 2, encryptionKey });
  await browser.pass(2_000);
  for (const { events } of pages) assert.equal(events.length, 1);
});
