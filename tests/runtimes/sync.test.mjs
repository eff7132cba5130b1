// Replicas in every browser. Each write increments a counter, so a lost or repeated one shows.

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { BOTH_BACKENDS, inAllEngines, inEachBrowser, ONLY_CHROMIUM } from '../support/browsers.mjs';
import { incompressibleString } from '../support/incompressible.mjs';
import { scaled } from '../support/scale.mjs';
import { serveSync } from './sync-site.mjs';
import { startTenant } from './sync-tenant.mjs';

const EMPTY = { pending: 0, rejected: 0, subscriptions: [] };

// These run in a page.

async function open({ host = 'page', ...options } = {}) {
  globalThis.db = await openers[host](options);
  globalThis.events = { sync: [], versionchange: [] };
  for (const [type, list] of Object.entries(events)) db.on(type, (event) => list.push(event));
  globalThis.counters = async () => {
    const { Items } = await db.documentClient().scan({ TableName: 'Tasks', ConsistentRead: true });
    return Object.fromEntries(Items.map(({ id, n }) => [id, n]));
  };
}

async function increment(...ids) {
  const update = { TableName: 'Tasks', UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 } };
  for (const id of ids) await db.documentClient().update({ ...update, Key: { list: 'ann', id } });
}

const create = (id) => db.documentClient().put({ TableName: 'Tasks', Item: { list: 'ann', id, n: 1 } });
const subscribe = () => db.sync.subscribe({ TableName: 'Tasks', Key: { list: 'ann' } });
const now = () => db.sync.now();
const pending = () => db.sync.pending();
const shows = async (id) => id in (await counters());
const isDrained = async () => (await db.sync.status()).pending === 0;

/** An automatic round may already have set `pulledAt`. */
const state = async () => ({ ...(await db.sync.status()), pulledAt: undefined });
const signOut = () => db.sync.signOut();
const progress = async () => (await db.sync.status()).subscriptions[0].progress;

/** Collects the item counts that a live query and a loop of reads see, until both have seen `total`. */
function watchCounts(total) {
  const [doc, scan] = [db.documentClient(), { TableName: 'Tasks', ProjectionExpression: 'id' }];
  const seen = new Set();
  const live = new Promise((resolve, reject) =>
    doc.live(scan, ({ Items }) => seen.add(Items.length) && Items.length === total && resolve(), reject),
  );
  async function poll() {
    // One item from each end of the load, in one request.
    const TransactItems = ['0', '9'].map((id) => ({ Get: { TableName: 'Tasks', Key: { list: 'ann', id } } }));
    for (let found = 0; found < 2; await new Promise((resolve) => setTimeout(resolve))) {
      const { Responses } = await doc
        .transactGet({ TransactItems })
        .catch((error) => (error.name === 'NotLoadedException' ? { Responses: [] } : Promise.reject(error)));
      found = Responses.filter(({ Item }) => Item).length;
      seen.add((found / 2) * total);
    }
  }
  globalThis.counts = Promise.all([live, poll()]).then(() => [...seen]);
}

const subscribeInOrder = (loadOrder) => db.sync.subscribe({ TableName: 'Tasks', Key: { list: 'ann' }, loadOrder });
const loadState = async () => (await db.sync.status()).subscriptions[0].state;

/** Collects the results of a live query in `screens`, as `[id, n]` for each item. */
function watchScreens(input) {
  globalThis.screens = [];
  const query = { TableName: 'Tasks', KeyConditionExpression: '#list = :list', ExpressionAttributeNames: { '#list': 'list' } };
  db.documentClient().live(
    { ...query, ExpressionAttributeValues: { ':list': 'ann' }, ...input },
    ({ Items }) => screens.push(Items.map(({ id, n }) => [id, n])),
    (error) => errors.push(String(error)),
  );
}

async function allItems() {
  const items = [];
  for (let page; page === undefined || page.LastEvaluatedKey; items.push(...page.Items))
    page = await db.documentClient().scan({ TableName: 'Tasks', ExclusiveStartKey: page?.LastEvaluatedKey });
  return items;
}

const unavailable = (response) => response.writeHead(503).end();

async function until(t, condition) {
  while (!condition()) await sleep(10, undefined, { signal: t.signal });
}

async function assertConverged(site, tabs, expected) {
  for (const tab of tabs) {
    await tab.waitFor(isDrained);
    assert.deepEqual(await tab.evaluate(async () => [await counters(), errors]), [expected, []]);
  }
  assert.deepEqual(await site.counters(), expected);
}

/** Resolves when the server has executed the next request. Its response is never sent. */
const loseResponse = (site) =>
  new Promise((resolve) => {
    site.intercept = (_, handle) => {
      site.intercept = undefined;
      resolve(handle());
    };
  });

/**
 * Delays each request until `allow()` permits its response, and drops those that are `waiting` at `drop()`. `received` has the ids of all
 * pulled items. `forward` replaces the site's server.
 */
function gateResponses(site, forward) {
  let allowed = 0;
  const gate = {
    waiting: [],
    received: [],
    allow(count) {
      allowed += count;
      for (; allowed > 0 && gate.waiting.length > 0; allowed -= 1) gate.waiting.shift()(true);
    },
    drop() {
      for (const resume of gate.waiting.splice(0)) resume(false);
    },
  };
  site.hasSockets = false;
  site.intercept = async (response, handle, message) => {
    // The round of the opening may precede the first subscription.
    if (JSON.parse(message).pull?.length === 0) return response.end(await (forward ?? handle)(message));
    const isAllowed = new Promise((resolve) => gate.waiting.push(resolve));
    gate.allow(0);
    if (!(await isAllowed)) return response.destroy();
    const text = await (forward ?? handle)(message);
    gate.received.push(...(JSON.parse(text).pull?.pages[0]?.items ?? []).map(({ id }) => id.S));
    response.end(text);
  };
  return gate;
}

async function openTabIn(profile, site, { isLoaded = true, ...options } = {}) {
  const tab = await profile.open(site.url);
  await tab.evaluate(open, options);
  await tab.evaluate(subscribe);
  if (isLoaded) await tab.evaluate(now);
  return tab;
}

function defineTests(browser) {
  const openTab = (site, options, profile = browser) => openTabIn(profile, site, options);

  browser.test(
    'pending writes survive a captive portal and a reload, and hints survive a lost socket and a navigation',
    async (t) => {
      const site = await serveSync(t);
      const tab = await openTab(site);
      site.intercept = (response) => response.writeHead(302, { location: '/other' }).end();
      await tab.evaluate(increment, 'a', 'a');
      await assert.rejects(tab.evaluate(now), { name: 'ServiceUnavailable', message: /redirect/ });
      const writes = await tab.evaluate(pending);
      await tab.reload();
      await tab.evaluate(open);
      assert.deepEqual(await tab.evaluate(pending), writes);
      site.intercept = undefined;
      await assertConverged(site, [tab], { a: 2 });

      await until(t, () => site.sockets.size === 1);
      const [lost] = site.sockets;
      lost.terminate();
      await until(t, () => site.sockets.size === 1 && !site.sockets.has(lost));
      await tab.evaluate(now);
      await site.put('hinted');
      await tab.waitFor(shows, 'hinted');

      await tab.goto('/other');
      await until(t, () => site.sockets.size === 0);
      await site.put('missed');
      await tab.back();
      // The browser decides whether it caches the page.
      if (await tab.evaluate(() => globalThis.db === undefined)) await tab.evaluate(open);
      await tab.waitFor(shows, 'missed');
      await tab.evaluate(increment, 'a');
      await assertConverged(site, [tab], { a: 3, hinted: 1, missed: 1 });
      await tab.evaluate(() => db.close());
      await until(t, () => site.sockets.size === 0);
    },
  );

  // WebKitGTK has no OPFS.
  const storage = browser.name === 'WebKit' ? 'indexeddb' : 'opfs';
  for (const [title, options] of [
    ['pages', {}],
    [`workers on ${storage}`, { host: 'worker', storage }],
  ]) {
    browser.test(`${title}: only the owner sends, and a failover during a push applies each write once`, async (t) => {
      const site = await serveSync(t);
      site.hasSockets = false;
      const owner = await openTab(site, { ...options, tab: 'owner', auto: false });
      const follower = await openTab(site, { ...options, tab: 'follower' });
      await follower.evaluate(increment, 'a', 'invalid');
      await follower.waitFor(() => events.sync.at(-1)?.pending === 2);
      site.intercept = (response) => response.writeHead(401).end();
      await assert.rejects(follower.evaluate(now), { name: 'UnauthorizedException' });
      site.intercept = undefined;
      await follower.evaluate(now);
      for (const tab of [owner, follower]) await tab.waitFor(() => events.sync.at(-1).rejected === 1);
      const [{ id, error }] = await follower.evaluate(() => db.sync.rejected());
      assert.deepEqual(error, { name: 'ValidationException', message: 'Invalid task' });
      await follower.evaluate((id) => db.sync.dismiss(id), id);

      await owner.evaluate(increment, 'a');
      await follower.evaluate(increment, 'b');
      const executed = loseResponse(site);
      await follower.evaluate(() => void Object.assign(globalThis, { round: db.sync.now() }));
      await executed;
      assert.deepEqual([await site.counters(), [...site.senders]], [{ a: 2, b: 1 }, ['owner']]);
      await Promise.all([follower.evaluate(increment, ...'a'.repeat(20)), owner.close()]);
      await follower.evaluate(() => round);
      await assertConverged(site, [follower], { a: 22, b: 1 });
      await follower.waitFor(() => events.sync.at(-1).pending + events.sync.at(-1).rejected === 0);
      await follower.evaluate(() => db.sync.unsubscribe({ TableName: 'Tasks', Key: { list: 'ann' } }));
      await assert.rejects(follower.evaluate(increment, 'a'), { name: 'NotSubscribedException' });
    });
  }

  browser.test("a follower's calls wait for an unknown item, also when the owner closes", async (t) => {
    const site = await serveSync(t);
    await site.put('a');
    site.intercept = () => {};
    const [owner, follower] = [await openTab(site, { isLoaded: false }), await openTab(site, { isLoaded: false })];
    await follower.evaluate(async () => {
      const [doc, a] = [db.documentClient(), { TableName: 'Tasks', Key: { list: 'ann', id: 'a' } }];
      const added = doc.update({ ...a, UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 } });
      globalThis.waiting = Promise.all([new Promise((resolve) => doc.live(a, resolve)), doc.get(a), added]);
      await counters();
    });
    site.intercept = undefined;
    await owner.evaluate(() => db.close());
    const ids = await follower.evaluate(async () => (await waiting).slice(0, 2).map(({ Item }) => Item?.id));
    assert.deepEqual(ids, ['a', 'a']);
    await assertConverged(site, [follower], { a: 2 });
  });

  browser.test('only its user opens or upgrades a replica, and signing out ends it', async (t) => {
    const site = await serveSync(t);
    const [a, b] = [await openTab(site), await browser.open(site.url)];
    site.intercept = unavailable;
    for (const version of [1, 2]) {
      await a.evaluate(increment, 'a');
      await assert.rejects(b.evaluate(open, { user: 'bob', version }), { name: 'UnauthorizedException' });
      await assert.rejects(
        b.evaluate(async (version) => void (await Snowglobe.open({ name: 'tasks', version })), version),
        /openReplica/,
      );
    }
    await a.evaluate(increment, 'a');
    await b.evaluate(open, { version: 2 });
    await a.waitFor(() => events.versionchange.length === 1);
    await assert.rejects(a.evaluate(now), { name: 'DatabaseClosedError' });
    await b.evaluate(increment, 'a');
    site.intercept = undefined;
    await b.evaluate(now);
    await assertConverged(site, [b], { a: 4 });
    assert.deepEqual([...site.versions], [1, 2]);

    for (const clear of [() => Snowglobe.delete({ name: 'tasks' }), async () => void (await fetch('/sign-out'))]) {
      site.intercept = () => {};
      await b.evaluate(increment, 'unsent');
      await b.evaluate(() => void Object.assign(globalThis, { round: db.sync.now().catch(({ name }) => name) }));
      await a.evaluate(clear);
      await b.waitFor(() => events.versionchange.length === 1);
      assert.equal(await b.evaluate(() => round), 'DatabaseClosedError');
      await until(t, () => site.sockets.size === 0);
      site.intercept = undefined;
      await b.evaluate(open);
      assert.deepEqual(await b.evaluate(state), EMPTY);
      await b.evaluate(subscribe);
      await b.waitFor(shows, 'a');
      await assertConverged(site, [b], { a: 4 });
    }
  });

  browser.test('a load survives a reload, and becomes visible in one step in both tabs', async (t) => {
    const [site, total] = [await serveSync(t), 40];
    for (let id = 0; id < total; id++) await site.put(`${id}`, { text: 'x'.repeat(40_000) });
    site.intercept = async (response, handle) => {
      site.intercept = () => {};
      response.end(await handle());
    };
    const owner = await openTab(site, { storage: 'indexeddb', auto: false, isLoaded: false });
    await owner.evaluate(() => void db.sync.now().catch(() => {}));
    const stored = await owner.waitFor(progress);
    await owner.reload();
    await owner.evaluate(open, { storage: 'indexeddb', auto: false });
    const tabs = [owner, await openTab(site, { storage: 'indexeddb', isLoaded: false })];
    for (const tab of tabs) {
      assert.deepEqual([await tab.evaluate(progress), await tab.evaluate(() => counters())], [stored, {}]);
      await tab.evaluate(watchCounts, total);
    }
    let received = 0;
    site.intercept = async (response, handle) => {
      const text = await handle();
      received += JSON.parse(text).pull.pages[0]?.items?.length ?? 0;
      response.end(text);
    };
    await owner.evaluate(now);
    assert.equal(stored.items + received, total);
    for (const tab of tabs) assert.deepEqual(await tab.evaluate(async () => [await counts, errors]), [[0, total], []]);
  });

  browser.test("a follower's signOut() loses none of the owner's concurrent writes", async (t) => {
    const site = await serveSync(t);
    const [owner, follower] = [await openTab(site, { auto: false }), await openTab(site)];
    await owner.evaluate(increment, 'a');
    site.intercept = unavailable;
    const names = await follower.evaluate(() => db.sync.signOut().catch(({ name, cause }) => [name, cause?.name]));
    assert.deepEqual(names, ['UnsavedWritesException', 'ServiceUnavailable']);
    // The push of the first attempt cannot have this write.
    site.intercept = async (response, handle) => {
      site.intercept = undefined;
      await owner.evaluate(increment, 'a');
      response.end(await handle());
      writing = write().catch(({ name }) => assert.match(name, /^(NotSubscribedException|DatabaseClosedError)$/));
    };
    let [writing, acknowledged] = [undefined, 2];
    async function write() {
      for (; acknowledged < 20; acknowledged += 1) await owner.evaluate(increment, 'a');
    }
    await follower.evaluate(async () => {
      const isUnsaved = (error) => error.name === 'UnsavedWritesException' || Promise.reject(error);
      while (await db.sync.signOut().catch(isUnsaved));
    });
    await writing;
    assert.deepEqual(await site.counters(), { a: acknowledged });
    await owner.waitFor(() => events.versionchange.length === 1);
    assert.deepEqual(await follower.evaluate(() => [events.versionchange, errors]), [[], []]);
    await follower.evaluate(open);
    assert.deepEqual(await follower.evaluate(state), EMPTY);
  });

  browser.test(`workers on ${storage}: a connection withdraws a stuck write, and signs out`, async (t) => {
    const [site, options] = [await serveSync(t), { host: 'worker', storage, auto: false }];
    site.intercept = async (response, handle, message) =>
      message.includes('blocked') ? response.writeHead(403).end() : response.end(await handle());
    // After the earlier tests, Firefox often fails to open OPFS with "Could not create actor".
    const profile = browser.name === 'Firefox' ? browser.newProfile(t) : browser;
    const tabs = [await openTab(site, options, profile), await openTab(site, options, profile)];
    const [owner, follower] = tabs;
    await follower.evaluate(increment, 'blocked', 'a');
    await assert.rejects(follower.evaluate(signOut), { name: 'UnsavedWritesException' });
    const { id } = await follower.waitFor(() => events.sync.at(-1).stuckWrite);
    await follower.evaluate((id) => db.sync.withdraw(id), id);
    await follower.evaluate(now);
    const [{ error }] = await follower.evaluate(() => db.sync.rejected());
    assert.equal(error.name, 'WithdrawnException');
    await follower.evaluate((id) => db.sync.dismiss(id), id);

    for (const [leaving, other] of [tabs, [follower, owner]]) {
      await other.evaluate(increment, 'a');
      await leaving.evaluate(signOut);
      await other.waitFor(() => events.versionchange.length === 1);
      await assert.rejects(leaving.evaluate(now), { name: 'DatabaseClosedError' });
      assert.deepEqual(await leaving.evaluate(() => [events.versionchange, errors]), [[], []]);
      await owner.evaluate(open, options);
      assert.deepEqual(await owner.evaluate(state), EMPTY);
      if (leaving === follower) break;
      await follower.evaluate(open, options);
      await follower.evaluate(subscribe);
      await follower.evaluate(now);
    }
    assert.deepEqual(await site.counters(), { a: 3 });
  });

  if (browser.name !== 'Chromium') return;
  browser.test('an idle follower replaces an owner that is frozen during a push', async (t) => {
    const site = await serveSync(t);
    const [owner, follower] = [await openTab(site, { auto: false }), await openTab(site)];
    await owner.evaluate(increment, 'a');
    const executed = loseResponse(site);
    await owner.evaluate(() => void Object.assign(globalThis, { round: db.sync.now() }));
    await executed;
    await follower.waitFor(() => events.sync.at(-1)?.pending === 1);
    await owner.setLifecycle('frozen');
    await follower.waitFor(() => events.sync.at(-1).pending === 0);
    await owner.setLifecycle('active');
    await owner.evaluate(() => round);
    await owner.evaluate(increment, 'a');
    await assertConverged(site, [owner, follower], { a: 2 });
  });
}

function defineQuotaTests(browser) {
  if (browser.name !== 'Chromium') return;

  browser.test('a pull of about the quota is rejected without a lasting outage', BOTH_BACKENDS, async (t) => {
    const site = await serveSync(t);
    const tab = await openTabIn(browser, site, { auto: false, isLoaded: false });
    for (let id = 0; id < 70; id++) await site.put(`${id}`, { photo: crypto.getRandomValues(new Uint8Array(60_000)) });
    const failure = await tab.evaluate(() => db.sync.now().catch(({ name, cause }) => [name, cause?.reason]));
    if (browser.backend === 'SQLite') {
      assert.deepEqual(failure, ['ServiceUnavailable', 'full']);
      await tab.evaluate(create, 'a');
    } else {
      // A compaction can miss the deleted values, so even a small commit may fail until the next one.
      assert.match(failure.join(), /^(ServiceUnavailable|InternalServerError),full$/);
      await tab.waitFor(`async (id) => (await (${create})(id), true)`, 'a');
    }
  });

  for (const options of [{ storage: 'indexeddb' }, { storage: 'opfs', host: 'worker' }]) {
    browser.test(`${options.storage}: an outbox that has filled the quota drains, and frees its space`, async (t) => {
      const site = await serveSync(t);
      const tab = await openTabIn(browser, site, { ...options, auto: false });
      const [acknowledged, reason] = await tab.evaluate(async () => {
        const update = { TableName: 'Tasks', Key: { list: 'ann', id: 'a' }, UpdateExpression: 'ADD n :one SET photo = :photo' };
        for (let count = 0; ; count += 1) {
          const ExpressionAttributeValues = { ':one': 1, ':photo': crypto.getRandomValues(new Uint8Array(60_000)) };
          const result = await db
            .documentClient()
            .update({ ...update, ExpressionAttributeValues })
            .catch((error) => error);
          if (result instanceof Error) return [count, result.cause?.reason ?? result.message];
        }
      });
      assert.equal(reason, 'full');
      await tab.reload();
      await tab.evaluate(open, options);
      // A write whose commit has failed may be stored too.
      const { a } = await tab.evaluate(() => counters());
      assert.ok(acknowledged > 1 && [0, 1].includes(a - acknowledged), `${a} of ${acknowledged} writes`);
      await assertConverged(site, [tab], { a });
      await tab.evaluate(increment, 'a');
      await assertConverged(site, [tab], { a: a + 1 });
    });
  }
}

function defineOrderedLoadTests(browser) {
  const idOf = (at) => String(at).padStart(5, '0');
  const idsOf = (count) => Array.from({ length: count }, (_, at) => idOf(at));

  // WebKitGTK has no OPFS.
  const storage = browser.name === 'WebKit' ? 'indexeddb' : 'opfs';
  for (const [title, options, only] of [
    [`workers on ${storage}`, { host: 'worker', storage }, {}],
    ['pages', {}, ONLY_CHROMIUM],
  ]) {
    browser.test(`${title}: a follower continues the load of a closed owner`, only, async (t) => {
      const [site, ids] = [await serveSync(t), idsOf(130)];
      for (const id of ids) await site.put(id);
      const gate = gateResponses(site);
      const [owner, follower] = [await browser.open(site.url), await browser.open(site.url)];
      for (const tab of [owner, follower]) await tab.evaluate(open, options);
      await follower.evaluate(watchScreens);
      await follower.waitFor(() => screens.length === 1);
      await follower.evaluate(subscribeInOrder, 'ascending');
      gate.allow(1);
      await follower.waitFor(() => screens.length === 2);
      await until(t, () => gate.waiting.length === 1);
      await owner.evaluate(increment, ids[0]);
      await follower.waitFor(() => screens.length === 3);
      assert.equal(await follower.evaluate(loadState), 'loading');

      // Its request stays unanswered. After a reset, the browser would resend it for a worker that has not ended yet.
      gate.waiting.pop();
      await owner.close();
      gate.allow(Number.POSITIVE_INFINITY);
      await follower.waitFor(() => events.sync.at(-1).subscriptions[0].state === 'loaded');
      const screen = (count, first) => ids.slice(0, count).map((id, at) => [id, at === 0 ? first : 1]);
      await assertConverged(site, [follower], Object.fromEntries(screen(130, 2)));
      await follower.waitFor(() => screens.at(-1).length === 130);
      // A live query repeats its result after a failover.
      const screens = await follower.evaluate(() => screens.filter((items, at) => `${items}` !== `${screens[at - 1]}` || !at));
      assert.deepEqual(screens, [[], screen(100, 1), screen(100, 2), screen(130, 2)]);
      assert.deepEqual(gate.received.toSorted(), [ids[0], ...ids]);
    });
  }

  if (browser.name !== 'Chromium') return;
  browser.test('a new device shows messages after one response of a Worker, and survives a reload', async (t) => {
    const ids = idsOf(scaled(2_500, 30_000));
    const messages = ids.map((id) => ({ list: 'ann', id, n: 1, text: incompressibleString(1_000, id) }));
    const [site, tenant] = [await serveSync(t), await startTenant(t, messages)];
    const gate = gateResponses(site, tenant.handle);
    const newest = { ScanIndexForward: false, Limit: 50 };
    const tab = await browser.open(site.url);
    await tab.evaluate(open);
    await tab.evaluate(watchScreens, newest);
    await tab.evaluate(subscribeInOrder, 'descending');
    gate.allow(1);
    const firstScreen = ids
      .slice(-50)
      .reverse()
      .map((id) => [id, 1]);
    assert.deepEqual(await tab.waitFor(() => screens.find((items) => items.length > 0)), firstScreen);
    assert.deepEqual([gate.received.length, await tab.evaluate(loadState)], [100, 'loading']);

    // Both sides write a visible message and an absent one.
    await until(t, () => gate.waiting.length === 1);
    await tab.evaluate(increment, ids.at(-1));
    await tab.evaluate(create, ids[0]);
    await tenant.transactWrite(
      [ids.at(-2), ids[1]].map((id) => ({ Delete: { TableName: 'Tasks', Key: { list: 'ann', id } } })),
    );
    gate.allow(1);
    await until(t, () => gate.received.length > 100 && gate.waiting.length === 1);

    const online = site.intercept;
    site.intercept = (response) => response.destroy();
    gate.drop();
    await tab.evaluate(increment, ids.at(-1));
    await tab.evaluate(create, 'new');
    await assert.rejects(tab.evaluate(increment, ids[2]), { name: 'NotLoadedException' });
    await assert.rejects(tab.evaluate(now), /Failed to fetch/);
    await tab.reload();
    await tab.evaluate(open);
    await assert.rejects(tab.evaluate(now), /Failed to fetch/);
    const loaded = gate.received.length;
    assert.ok(loaded < ids.length - 2, `${loaded} messages are loaded`);
    const last = [
      { ...messages.at(-1), n: 3 },
      { list: 'ann', id: 'new', n: 1 },
    ];
    assert.deepEqual(await tab.evaluate(allItems), [
      { list: 'ann', id: ids[0], n: 1 },
      ...messages.slice(-loaded, -2),
      ...last,
    ]);
    assert.equal(await tab.evaluate(loadState), 'loading');

    await tab.evaluate(watchScreens, newest);
    site.intercept = online;
    gate.allow(Number.POSITIVE_INFINITY);
    await tab.evaluate(now);
    const expected = [{ list: 'ann', id: ids[0], n: 1 }, ...messages.slice(2, -2), ...last];
    assert.deepEqual(await tab.evaluate(allItems), expected);
    assert.deepEqual(
      (await tenant.items()).toSorted((a, b) => (a.id < b.id ? -1 : 1)),
      expected,
    );
    assert.deepEqual(
      [await tab.evaluate(loadState), await tab.evaluate(pending), await tab.evaluate(() => errors)],
      ['loaded', [], []],
    );
    // The rest of the load has not changed the screen, and only written messages have arrived twice.
    assert.equal(await tab.evaluate(() => new Set(screens.map(String)).size), 1);
    const unwritten = gate.received.filter((id) => ![ids[0], ids.at(-1)].includes(id));
    assert.equal(new Set(unwritten).size, unwritten.length);
  });
}

inEachBrowser('a replica', defineTests);
inEachBrowser('a replica with a quota of 4 MiB', defineQuotaTests, { quotaBytes: 4 * 1024 * 1024 });
inAllEngines('an ordered load', defineOrderedLoadTests, { prefersShell: true });
