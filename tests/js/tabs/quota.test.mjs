// Tabs of the fake browser at its quota. tests/runtimes/quota.test.mjs uses real browsers.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { browserOf, loadPackage } from '../../support/fake-browser.mjs';
import { ids, NOTES, put } from '../../support/life-cycle.mjs';
import { load } from '../support/compiled.mjs';

const { Snowglobe } = await loadPackage();
const { IndexedDbStorage } = await load('hosts/browser/indexeddb.js');
const { Reserve } = await load('database/owner/reserve.js');

const ONE = Uint8Array.of(1);
const [FULL, TAKEN] = [{ reason: 'full' }, { reason: 'taken' }];

/** Returns a function that uses, in a new tab, what `open` has opened there. */
async function inTab(browser, open) {
  const tab = browser.tab('tab');
  const opened = await browser.until(tab.run(open));
  return (use, ...args) => browser.until(tab.run(async () => use(opened, ...args)));
}

/** Without the Web Lock, so that only the fence separates the owners. */
const openStore = (browser) => inTab(browser, () => IndexedDbStorage.open('shop', { release() {} }));
const write = (store, key) => store.put(key, ONE);
const remove = (store, key) => store.delete(key);
const keys = (store) => store.list('');

async function fullStore(abortRule) {
  const browser = Object.assign(browserOf(1), { abortRule });
  const former = await openStore(browser);
  for (const key of 'abc') await former(write, key);
  browser.quotaBytes = 0;
  return { browser, former };
}

for (const rule of ['any', 'last', 'none']) {
  test(`abort rule ${rule}: provisional owners delete, and the first that stores a value fences all others`, async () => {
    const { browser, former } = await fullStore(rule);
    await former(remove, 'a');
    const [first, second] = [await openStore(browser), await openStore(browser)];
    await assert.rejects(second(write, 'd'), FULL);
    await second(remove, 'b');
    browser.quotaBytes = 1e6;
    await second(write, 'd');
    await assert.rejects(
      first((store) => store.ownership.whenConfirmed()),
      TAKEN,
    );
    for (const other of [former, first]) await assert.rejects(other(write, 'late'), TAKEN);
    assert.deepEqual(await second(keys), ['c', 'd']);
  });

  test(`abort rule ${rule}: a former owner deletes nothing in a full store`, async () => {
    const { browser, former } = await fullStore(rule);
    const next = await openStore(browser);
    await assert.rejects(former(remove, 'a'), TAKEN);
    assert.deepEqual(await next(keys), [...'abc']);
  });

  test(`abort rule ${rule}: a late write is not acknowledged, and ends a provisional claim`, async () => {
    const { browser, former } = await fullStore(rule);
    const next = await openStore(browser);
    browser.quotaBytes = 1e6;
    await assert.rejects(former(write, 'late'), TAKEN);
    await assert.rejects(next(write, 'd'), TAKEN);
  });
}

test('writes that exceed the quota do not starve concurrent ones', async () => {
  for (let seed = 0; seed < 10; seed += 1) {
    const use = await openStore(Object.assign(browserOf(seed), { quotaBytes: 10_000 }));
    const series = async (store, name) => {
      await assert.rejects(store.put(name, new Uint8Array(20_000)), FULL);
      for (let count = 0; count < 10; count += 1) await write(store, name + count);
    };
    await use((store) => Promise.all([...'abc'].map((name) => series(store, name))));
    assert.equal((await use(keys)).length, 30);
  }
});

const MIB = 2 ** 20;

/** Grows a reserve twice, under a quota that ignores the writes in flight, as Chromium's does. */
async function growReserve(store, quotaBytes) {
  const [sizes, put] = [new Map(), store.put.bind(store)];
  let [inFlight, concurrency, written] = [0, 0, 0];
  store.put = async (key, value) => {
    const others = [...sizes].reduce((sum, [other, size]) => sum + (other === key ? 0 : size), 0);
    if (others + value.length > quotaBytes) throw new DOMException('No room', 'QuotaExceededError');
    concurrency = Math.max(concurrency, ++inFlight);
    await put(key, value);
    sizes.set(key, value.length);
    [inFlight, written] = [inFlight - 1, written + value.length];
  };
  const reserve = new Reserve(store, 'shop');
  await reserve.resize(MIB / 8);
  return { bytes: await reserve.resize(2 * MIB), concurrency, written };
}

test("the reserve stays within Chromium's quota", async () => {
  const use = await openStore(browserOf(1));
  const { bytes } = await use(growReserve, 1.2 * MIB);
  assert.ok(bytes > MIB && bytes <= 1.2 * MIB, `${bytes} bytes`);
});

for (const [abortRule, expected] of Object.entries({ any: 1, last: 4 })) {
  test(`abort rule ${abortRule}: the reserve writes each new piece once, ${expected} at a time`, async () => {
    const use = await openStore(Object.assign(browserOf(1), { abortRule }));
    const { bytes, concurrency, written } = await use(growReserve, Infinity);
    assert.deepEqual([bytes, concurrency, Math.floor(written / (MIB / 8))], [2 * MIB, expected, 17]);
  });
}

test('a follower drops the stream records that fill the quota', async () => {
  const browser = Object.assign(browserOf(1), { quotaBytes: 600_000 });
  const { TableName } = NOTES;
  const template = { ...NOTES, StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' } };
  const open = () => inTab(browser, () => Snowglobe.open({ name: 'shop', template }));
  const [leader, follower] = [await open(), await open()];
  for (const use of [leader, follower]) await use((db) => db.on('storage', () => {}));
  const overwrite = async (db) => {
    for (;;) await put(db, 'draft', { data: randomBytes(8_000) });
  };
  await assert.rejects(follower(overwrite), /the stream of the table/);
  await follower((db) => db.updateTable({ TableName, StreamSpecification: { StreamEnabled: false } }));
  await follower((db) => db.compact({ dropClosedStreams: true }));
  await follower(put, 'large', { data: randomBytes(150_000) });
});

test('followers get the error and the events of a full database, also across a failover', async () => {
  const browser = Object.assign(browserOf(1), { quotaBytes: 600_000 });
  const open = () => inTab(browser, () => Snowglobe.open({ name: 'shop', template: NOTES }));
  const [leader, next, follower] = [await open(), await open(), await open()];
  const events = [[], [], []];
  for (const [at, use] of [leader, next, follower].entries()) {
    await use((db) => db.on('storage', ({ state, reason }) => events[at].push(reason ?? state)));
  }
  let count = 0;
  const fill = async (db) => {
    for (; ; count += 1) await put(db, String(count), { data: randomBytes(8_000) });
  };
  for (const end of [() => {}, () => leader((db) => db.close())]) {
    await assert.rejects(follower(fill), ({ name, cause }) => name === 'ServiceUnavailable' && cause.reason === 'full');
    assert.equal((await follower(ids)).length, count);
    browser.quotaBytes += 300_000;
    await end();
    await browser.pass(2_000);
    await follower(put, '0');
    for (const seen of events.slice(1)) assert.deepEqual(seen.splice(0), ['full', 'saved']);
  }
});

/** A leader and a follower of a full database. The follower sends a put that waits for space, and a delete behind it. */
async function waitingWrites(steps) {
  const browser = Object.assign(browserOf(1), { quotaBytes: 300_000 });
  const open = async (tab) => {
    const db = await browser.until(tab.run(() => Snowglobe.open({ name: 'shop', template: NOTES })));
    db.on('storage', () => {});
    return { tab, run: (use) => tab.run(async () => use(db)) };
  };
  const [leader, follower] = [await open(browser.tab('leader')), await open(browser.tab('follower'))];
  const fill = async (db) => {
    for (let id = 0; ; id += 1) await put(db, String(id), { data: randomBytes(20_000) });
  };
  await assert.rejects(browser.until(leader.run(fill)), { name: 'ServiceUnavailable' });
  await browser.pass(2_000);
  const remove = (db) => db.documentClient().delete({ TableName: NOTES.TableName, Key: { id: '0' } });
  const writes = follower.run((db) => Promise.allSettled([put(db, 'large', { data: randomBytes(100_000) }), remove(db)]));
  let isSettled = false;
  void writes.then(() => (isSettled = true));
  for (let step = 0; step < steps && !isSettled; step += 1) await browser.step();
  const outcomes = async () => (await browser.until(writes)).map(({ reason }) => reason?.cause?.reason ?? reason?.name);
  return { leader, isSettled, outcomes };
}

test('a write that has waited for space has a known outcome after a failover', async () => {
  for (let steps = 0, isLast = false; !isLast; steps += 1) {
    const { leader, isSettled, outcomes } = await waitingWrites(steps);
    leader.tab.kill();
    assert.deepEqual(await outcomes(), ['full', undefined], `${steps} steps`);
    isLast = isSettled;
  }
});
