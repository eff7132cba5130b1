// Tabs of both releases on one IndexedDB database.

import assert from 'node:assert/strict';
import { mkdtemp, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';
import { inAllEngines, serveSite } from '../support/browsers.mjs';
import { indexedNotes } from '../support/life-cycle.mjs';
import { ORDERS, PACKAGES } from './releases.mjs';

const root = await mkdtemp(join(tmpdir(), 'snowglobe-gradual-'));
for (const [release, path] of Object.entries(PACKAGES)) await symlink(path, join(root, release), 'junction');
after(() => rm(root, { recursive: true, force: true }));

/** Runs in a page. An upgrade of an existing database writes an item. */
async function load(release, template) {
  const { TableName } = template;
  globalThis.Snowglobe = (await import(`/${release}/dist/entries/browser.js`)).Snowglobe;
  globalThis.put = (id, to = db) => to.documentClient().put({ TableName, Item: { id, tag: 'x' } });
  globalThis.ids = async () => (await doc.scan({ TableName, IndexName: 'byTag' })).Items.map(({ id }) => id).sort();
  globalThis.increment = async () => {
    const update = { UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 }, ReturnValues: 'ALL_NEW' };
    return (await doc.update({ TableName, Key: { id: 'counter' }, ...update })).Attributes.n;
  };
  globalThis.openAt = async (version, failure) => {
    const upgrade = async (db, from) => {
      if (from > 0) await put(failure ?? `${from} to ${version}`, db);
      if (failure) throw new Error(failure);
    };
    const db = await Snowglobe.open({ template, version, upgrade });
    Object.assign(globalThis, { db, doc: db.documentClient(), events: [] });
    db.on('versionchange', (event) => events.push(event));
  };
}

/** Runs in a page. */
function follow() {
  globalThis.seen = { live: 0, streamed: [] };
  doc.live({ TableName: 'Notes' }, ({ Count }) => Object.assign(seen, { live: Count }));
  const handler = ({ Records }) => void seen.streamed.push(...Records.map(({ dynamodb }) => dynamodb.Keys.id.S));
  db.streams.subscribe('Notes', handler, { startingPosition: 'TRIM_HORIZON' });
}

async function assertClosed(tab, event) {
  assert.deepEqual(await tab.waitFor(() => events.length > 0 && events), [event]);
  await assert.rejects(
    tab.evaluate(() => put('late')),
    { name: 'DatabaseClosedError' },
  );
}

const TEMPLATE = { ...indexedNotes(), StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } };

inAllEngines('tabs of two releases', (browser) => {
  /** Opens version 1 in a tab for each release. The first is the leader. */
  async function tabsOf(t, ...releases) {
    const { address } = await serveSite(t, {}, root);
    const tabs = [];
    for (const release of releases) {
      const tab = await browser.open(address);
      await tab.evaluate(load, release, TEMPLATE);
      await tab.evaluate(() => openAt(1));
      tabs.push(tab);
    }
    return tabs;
  }

  for (const [first, second] of ORDERS) {
    browser.test(`${first} serves requests, errors, live queries and streams to ${second}, which takes over`, async (t) => {
      const [leader, follower] = await tabsOf(t, first, second);
      await follower.evaluate(follow);
      await leader.evaluate(() => put('a'));
      await follower.evaluate(() => put('b'));
      assert.deepEqual(await follower.evaluate(() => db.compact().then(() => db.verify())), []);
      await assert.rejects(
        follower.evaluate(() => doc.scan({ TableName: 'Missing' })),
        { name: 'ResourceNotFoundException' },
      );
      await follower.waitFor(() => seen.live === 2 && seen.streamed.length >= 2);
      await leader.close();
      await follower.evaluate(() => put('c'));
      await follower.waitFor(() => seen.live === 3 && seen.streamed.length >= 3);
      assert.deepEqual(await follower.evaluate(async () => [await ids(), seen.streamed]), [[...'abc'], [...'abc']]);
    });

    browser.test(`a failover from ${first} applies each write in flight once`, async (t) => {
      const [leader, ...followers] = await tabsOf(t, first, second, first);
      for (const tab of followers) {
        await tab.evaluate(async () => {
          const values = [await increment()];
          globalThis.counting = (async () => {
            while (!globalThis.isDone) values.push(await increment());
            return [...values, await increment()];
          })();
        });
      }
      await leader.close();
      const values = [];
      for (const tab of followers)
        values.push(...(await tab.evaluate(() => Object.assign(globalThis, { isDone: true }).counting)));
      assert.deepEqual(
        values.toSorted((a, b) => a - b),
        values.map((_, at) => at + 1),
      );
    });

    for (const actor of [first, second]) {
      browser.test(`with ${first} as the leader, a deletion by ${actor} closes all tabs`, async (t) => {
        const tabs = await tabsOf(t, first, second, actor);
        await tabs[1].evaluate(() => put('deleted'));
        await tabs[2].evaluate(() => Snowglobe.delete());
        for (const tab of tabs) await assertClosed(tab, { oldVersion: 1, newVersion: null });
        for (const tab of tabs) assert.deepEqual(await tab.evaluate(() => openAt(1).then(ids)), []);
      });
    }

    browser.test(`an upgrade by ${second} closes the tabs of ${first}`, async (t) => {
      const [leader, follower, upgrader] = await tabsOf(t, first, first, second);
      await upgrader.evaluate(() => db.close().then(() => openAt(2)));
      for (const tab of [leader, follower]) await assertClosed(tab, { oldVersion: 1, newVersion: 2 });
      await assert.rejects(
        leader.evaluate(() => openAt(1)),
        { reason: 'newer' },
      );
      assert.deepEqual(await follower.evaluate(() => openAt(2).then(ids)), ['1 to 2']);
    });
  }

  browser.test('old opens its version after a failed upgrade of new, and the completed one', async (t) => {
    const [old, upgrader] = await tabsOf(t, 'old', 'new');
    await assert.rejects(
      upgrader.evaluate(() => db.close().then(() => openAt(2, 'interrupted'))),
      /interrupted/,
    );
    await assertClosed(old, { oldVersion: 1, newVersion: 2 });
    assert.deepEqual(await old.evaluate(() => openAt(1).then(ids)), []);
    await upgrader.evaluate(() => openAt(2).then(() => db.close()));
    assert.deepEqual(await old.evaluate(() => openAt(2).then(ids)), ['1 to 2']);
  });

  // WebKitGTK has no OPFS.
  if (browser.name === 'WebKit') return;
  browser.test('workers share an OPFS file, and close each other for an upgrade', async (t) => {
    const tab = await browser.open((await serveSite(t, {}, root)).address);
    /** Runs in a page: a new worker opens the database, and increments the counter. */
    const start = (source) =>
      new Promise((resolve) => {
        const code = `${source}.then(increment).then(postMessage, ({ reason, message }) => postMessage(reason ?? message))`;
        const blob = new Blob([code.replace('import(`', `$&${location.origin}`)], { type: 'text/javascript' });
        globalThis.workers = [new Worker(URL.createObjectURL(blob), { type: 'module' }), globalThis.workers];
        workers[0].onmessage = ({ data }) => resolve(data);
      });
    const increment = (release, version) =>
      tab.evaluate(
        start,
        `await (${load})(...${JSON.stringify([release, TEMPLATE, { storage: 'opfs' }])}); openAt(${version})`,
      );
    const [first, second] = ORDERS[0];
    const outcomes = [];
    for (const step of [
      [first, 1],
      [second, 1],
      [second, 2],
      [first, 2],
      [first, 3],
    ])
      outcomes.push(await increment(...step));
    assert.deepEqual(outcomes, [1, 2, 3, 4, 5]);
  });
});
