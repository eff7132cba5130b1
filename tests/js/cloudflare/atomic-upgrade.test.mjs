// Nothing of an object's upgrade is stored or seen until it commits. migration.test.mjs has its scheduling.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { beforeEach, test } from 'node:test';
import { incompressibleString } from '../../support/incompressible.mjs';
import { isFullScale } from '../../support/scale.mjs';
import { load } from '../support/compiled.mjs';
import { restore, SimulatedBucket } from './archive-support.mjs';
import {
  all,
  codesOf,
  deployed,
  fail,
  formsOf,
  get,
  IDS,
  KEY,
  mark,
  markAll,
  unavailable,
  versionOf,
} from './migration-support.mjs';
import { never } from './simulated-instance.mjs';
import { sleep, time } from './simulated-object.mjs';
import { placement } from './simulated-placement.mjs';
import { INDEXED, PLAIN, range, TableName } from './spread-support.mjs';

const { Snowglobe } = await load('entries/node.js');
const { registry } = await load('hosts/durable-object/registry.js');

const DIGEST = 'snowglobe/template';

let leases;
let logged;
const bind = registry.bind.bind(registry);
registry.bind = (lease, owner) => {
  leases.push(lease);
  bind(lease, owner);
};

beforeEach((t) => {
  [leases, logged] = [[], []];
  for (const level of ['error', 'warn']) t.mock.method(console, level, (message) => logged.push(message));
  Object.assign(placement, { choose: () => 'A', onContinued() {} });
});

/** It is not idempotent. */
const count = (db, id = 0) =>
  db
    .documentClient()
    .update({ TableName, Key: { id }, UpdateExpression: 'ADD form :one', ExpressionAttributeValues: { ':one': 1 } });
const countAll = (db) => Promise.all(IDS.map((id) => count(db, id)));

/** Writes enough for several checkpoints. */
async function grow(db) {
  for (const id of range(100, 130))
    await db.documentClient().put({ TableName, Item: { id, text: incompressibleString(300_000) } });
}

const problemsOf = async (shop) => (await shop.wait(shop.db.status())).problems;
const storedBytes = (shop) => shop.root.instance.ctx.storage.sql.databaseSize;
const settled = (promise) => promise.catch((error) => error);
/** Unlike a connection, it does not retry after a reset. */
const getOnce = (shop) => shop.inside(shop.root, ({ instance }) => instance.doc.get({ TableName, Key: { id: 0 } }));
/** Sends a request, and lets its upgrade run for a second. */
async function begin(shop) {
  const outcome = settled(shop.doc.get({ TableName, Key: { id: 0 } }));
  await shop.root.advance(1_000);
  return { outcome };
}

for (const [kind, first] of Object.entries({ 'with changes': countAll, 'without changes': () => {} })) {
  test(`the next instance does not take the engine of an attempt ${kind}`, async () => {
    const shop = await deployed(async (db) => (shop.calls.length > 1 ? countAll(db) : never(await first(db))));
    await begin(shop);
    let continued = 0;
    placement.onContinued = () => (continued += 1);
    const lease = leases.at(-1);
    shop.root.reset();
    assert.deepEqual([await formsOf(shop), continued, lease.isRevoked], [all(1), 0, true]);
  });
}

test('an engine can be evicted again after its upgrade', async () => {
  const shop = await deployed(countAll);
  await get(shop);
  registry.revokeIdle(() => true);
  assert.deepEqual([leases.at(-1).isRevoked, await formsOf(shop), shop.calls], [true, all(1), [0]]);
});

test('memory pressure spares an attempt that waits for a fetch, unless it hangs for 15 minutes', async () => {
  const shop = await deployed((db) => countAll(db).then(() => sleep(3_600_000)));
  await begin(shop);
  const isEvictedAfter = async (minutes) => {
    await shop.root.advance(minutes * 60_000);
    while (registry.evict());
    return leases.at(-1).isRevoked;
  };
  assert.deepEqual([await isEvictedAfter(1), await isEvictedAfter(15)], [false, true]);
});

test('an unload aborts the attempt, whose later requests do not reach the next engine', async () => {
  let late;
  const shop = await deployed(async (db) => {
    await count(db, 0);
    if (shop.calls.length === 1) registry.revoke(leases.at(-1));
    const rest = Promise.all(IDS.slice(1).map((id) => count(db, id)));
    late ??= settled(rest);
    await rest;
  });
  // The waiting request starts the next attempt.
  await get(shop);
  assert.deepEqual([await formsOf(shop), (await late).name, shop.calls], [all(1), 'DatabaseClosedError', [0, 0]]);
});

test('a waiting request outlasts several evictions, but not endless ones', async () => {
  const evicted = (times) => {
    let left = times;
    return deployed(async (db) => {
      await count(db, 0);
      if (left-- > 0) registry.revoke(leases.at(-1));
      await Promise.all(IDS.slice(1).map((id) => count(db, id)));
    });
  };
  const shop = await evicted(4);
  await get(shop);
  assert.deepEqual([await formsOf(shop), shop.calls.length], [all(1), 5]);
  const hopeless = await evicted(Number.POSITIVE_INFINITY);
  await assert.rejects(get(hopeless), unavailable(/has failed, and a later request retries it/));
  assert.equal(hopeless.calls.length, 8);
});

for (const hasSqlite of [true, false]) {
  test(`after a throw, the previous release finds its items, and no segment is left (SQLite: ${hasSqlite})`, async () => {
    const shop = await deployed(undefined, { hasSqlite });
    await get(shop);
    const size = () => (hasSqlite ? storedBytes(shop) : shop.root.instance.state.values.size);
    const before = size();
    let peak;
    await shop.release(2, async (db) => {
      await countAll(db);
      await grow(db);
      peak = size();
      await fail();
    });
    await assert.rejects(get(shop), unavailable(/a defect/));
    assert.ok(size() - before < (peak - before) / 20, `${before}, ${peak}, ${size()}`);
    assert.match((await problemsOf(shop))[0].action, /has changed nothing/);
    await shop.release(1);
    assert.deepEqual([await formsOf(shop), await codesOf(shop), await versionOf(shop)], [all(), [], 1]);
  });

  for (const fault of hasSqlite || isFullScale ? ['crash', 'late crash', 'error'] : ['late crash']) {
    test(`a fault at any storage call converts each item once (${fault}, SQLite: ${hasSqlite})`, async () => {
      const shop = await deployed(undefined, { hasSqlite });
      await get(shop);
      await shop.untilAsleep();
      const bookmark = shop.root.bookmark();
      const versions = new Set();
      for (let [at, isStruck] = [0, true]; isStruck; at += 1) {
        shop.root.restore(bookmark);
        await shop.release(2, countAll);
        await versionOf(shop);
        let calls = 0;
        shop.storageFault = () => (calls++ === at ? fault : undefined);
        await settled(getOnce(shop));
        shop.storageFault = () => undefined;
        isStruck = calls > at;
        await shop.release();
        const version = await versionOf(shop);
        versions.add(version);
        assert.deepEqual(await formsOf(shop), version === 1 ? all() : all(1), `at call ${at}`);
        await shop.release(2, countAll);
        await shop.root.advance(10_000);
        assert.deepEqual(await formsOf(shop), all(1), `at call ${at}`);
      }
      assert.deepEqual([...versions], [1, 2]);
    });
  }
}

for (const remedy of ['atomicUpgrade: false', 'free space']) {
  test(`an upgrade that does not fit changes nothing, and completes with the remedy ${remedy}`, async () => {
    const ids = range(100, 130);
    const rewrite = async (db) => {
      for (const id of ids) await count(db, id);
    };
    const shop = await deployed(undefined, { template: { ...PLAIN, StreamSpecification: undefined } });
    await shop.inside(shop.root, ({ instance: { db } }) => grow(db).then(() => db.compact()));
    shop.limits.storageBytes = storedBytes(shop) + 6e6;
    await shop.release(2, rewrite);
    await assert.rejects(get(shop), unavailable(/too full.*atomicUpgrade: false.*for this tenant only, and free space/));
    if (remedy === 'free space') {
      await shop.release();
      for (const id of ids.splice(5)) await shop.wait(shop.doc.delete({ TableName, Key: { id } }));
    }
    await shop.release(2, rewrite, { atomicUpgrade: remedy === 'free space' });
    const formOf = async (id) => (await shop.wait(shop.doc.get({ TableName, Key: { id } }))).Item.form;
    assert.deepEqual([await formOf(ids[0]), await formOf(ids.at(-1)), shop.exceeded], [1, 1, []]);
  });
}

test("the template's digest follows the root, so a load repeats what a lost attempt has applied", async () => {
  const shop = await deployed(undefined, { template: { ...PLAIN, TimeToLiveSpecification: undefined } });
  await get(shop);
  await shop.release(2, countAll);
  await shop.deploy({ template: INDEXED });
  await versionOf(shop);
  const { values } = shop.root.instance.state;
  const roots = () => [...values.keys()].filter((key) => key.includes('/manifest/')).join();
  const [before, seen] = [roots(), new Set()];
  shop.storageFault = () =>
    void (shop.calls.length > 0 && seen.add(`root ${roots() !== before}, digest ${values.has(DIGEST)}`));
  await get(shop);
  assert.deepEqual([...seen], ['root false, digest false', 'root true, digest false', 'root true, digest true']);
});

test('onStream() and a subscription get only the records of the attempt that commits', async () => {
  const [handled, subscribed] = [[], []];
  const formsIn = ({ Records }) => Records.map(({ dynamodb }) => dynamodb.NewImage.form?.S);
  const upgrade = async (db) => {
    await mark(db, 0, `attempt ${shop.calls.length}`);
    await sleep(40_000);
    if (shop.calls.length < 3) await fail();
  };
  const shop = await deployed(upgrade, { onStream: (event) => void handled.push(...formsIn(event)) });
  handled.length = 0;
  // An eviction would end the subscription.
  shop.root.idleMs = 600_000;
  await shop.inside(shop.root, ({ instance }) => {
    instance.db.streams.subscribe(TableName, (event) => void subscribed.push(...formsIn(event)), { name: 'audit' });
  });
  for (const _ of range(0, 3)) {
    await begin(shop);
    await shop.root.advance(45_000);
  }
  assert.deepEqual([handled, subscribed], [['attempt 3'], ['attempt 3']]);
  assert.deepEqual(new Set(logged), new Set(['snowglobe: the upgrade to version 1 has failed']));
});

test('a stream that a failed attempt has deleted keeps its undelivered records', async () => {
  const handled = [];
  const onStream = ({ Records }) => (shop?.calls.length > 0 ? void handled.push(...Records) : isBroken && fail());
  let [isBroken, shop] = [false];
  shop = await deployed(undefined, { onStream });
  isBroken = true;
  await shop.put([7]);
  await shop.release(2, async (db) => {
    if (shop.calls.length > 1) return;
    await db.deleteTable({ TableName });
    await sleep(5_000);
    await fail();
  });
  await shop.untilAsleep();
  assert.deepEqual([handled.map(({ dynamodb }) => dynamodb.Keys.id.N), await versionOf(shop)], [['7'], 2]);
});

for (const isCommitted of [true, false]) {
  test(`no other reader sees an attempt (it commits: ${isCommitted})`, async () => {
    const shop = await deployed(async (db) => {
      await markAll(db, 0, 'half');
      await sleep(5_000);
      await (isCommitted ? markAll(db) : fail());
    });
    await begin(shop);
    const formIn = async (copy) => {
      await using db = await copy;
      return (await db.documentClient().get({ TableName, Key: { id: 0 } })).Item.form;
    };
    const restored = async (bytes) => Snowglobe.restore(await bytes, { storage: 'memory' });
    const seen = await shop.inside(shop.root, async ({ instance: { db, doc } }) => {
      const [version] = await Promise.all([db.version(), db.flush(), db.storageStats()]);
      const readers = [
        formIn(db.fork()),
        formIn(restored(db.snapshot())),
        formIn(restored(db.snapshotStream())),
        new Promise((resolve, reject) => doc.live({ TableName, Key: { id: 0 } }, ({ Item }) => resolve(Item.form), reject)),
        db.compact().then(() => 'new'),
      ];
      return [version, ...(await Promise.all(readers.map((reader) => reader.catch(({ name }) => name))))];
    });
    assert.deepEqual(seen, [0, ...Array(5).fill(isCommitted ? 'new' : 'ServiceUnavailable')]);
  });
}

test('an attempt spans alarms, which store nothing of it', async () => {
  const shop = await deployed(
    async (db) => {
      // As in the class, which lets the upgrade pause.
      shop.root.instance.host.alarm.pauses.isWatched = true;
      await countAll(db);
      // Each counts as 12 KB of the 32 MB of an invocation.
      for (const _ of range(0, 3_000)) await db.listTables();
      if (shop.calls.length === 1) await fail();
    },
    { onStream() {}, template: { ...PLAIN, StreamSpecification: undefined } },
  );
  const before = shop.root.alarmRuns;
  await assert.rejects(get(shop), unavailable(/a defect/));
  assert.ok(shop.root.alarmRuns > before);
  assert.deepEqual([await formsOf(shop), shop.root.retriedAt], [all(1), 0]);
});

test('after three resets in a row, status() names the remedies, and each of them works', async () => {
  const upgrade = (db) => markAll(db).then(() => (isLimited ? never(shop.root.reset()) : isBroken && fail()));
  let [isLimited, isBroken] = [true, false];
  const shop = await deployed(undefined);
  await get(shop);
  await shop.release(2, upgrade);
  const actionAfterAttempt = async () => {
    await shop.root.advance(300_000);
    const { length } = shop.calls;
    await assert.rejects(getOnce(shop));
    assert.equal(shop.calls.length, length + 1);
    await shop.untilAsleep();
    const [{ code, action }] = await problemsOf(shop);
    assert.equal(code, 'upgradeFailed');
    return /previous release.*pages.*atomicUpgrade: false/.test(action);
  };
  const named = [];
  for (const end of 'reset reset throw reset reset reset reset'.split(' ')) {
    [isLimited, isBroken] = [end === 'reset', end === 'throw'];
    named.push(await actionAfterAttempt());
  }
  assert.deepEqual(named, [false, false, false, false, false, true, true]);
  await shop.release(1);
  assert.deepEqual([await formsOf(shop), await codesOf(shop)], [all(), []]);
  await shop.release(2, upgrade, { atomicUpgrade: false });
  isLimited = false;
  await shop.root.advance(300_000);
  assert.deepEqual([await formsOf(shop), await codesOf(shop), shop.root.disk.values.has(KEY)], [all('new'), [], false]);
});

test('the stored count of resets is read', async () => {
  const record = JSON.parse(readFileSync(new URL('../../released/upgrade-resets.json', import.meta.url)))[KEY];
  const shop = await deployed(markAll, { version: 2 });
  shop.root.disk.values.set(KEY, record);
  assert.match((await problemsOf(shop))[0].message, /interrupted 3 times in a row/);
});

const archived = (upgrade) => {
  const storage = new SimulatedBucket();
  return deployed(upgrade, { options: { archive: { storage } } }).then((shop) => [shop, storage]);
};

/** The version and the first form in the archive. */
function inArchive(shop, { values }, at) {
  const read = async (doc, db) => [await db.version(), (await doc.get({ TableName, Key: { id: 0 } })).Item.form];
  return shop.wait(restore({ values, at }, read));
}

test('the archive has the old version until the commit, and flushArchive() does not wait for that', async () => {
  const [shop, storage] = await archived((db) => countAll(db).then(() => sleep(120_000)));
  await begin(shop);
  await shop.wait(shop.db.flushArchive());
  const inside = time.now;
  assert.deepEqual([await inArchive(shop, storage), await codesOf(shop)], [[0, undefined], ['upgrading']]);
  await shop.root.advance(180_000);
  assert.deepEqual(
    [await inArchive(shop, storage), await inArchive(shop, storage, inside)],
    [
      [1, 1],
      [0, undefined],
    ],
  );
  assert.deepEqual([await codesOf(shop), logged], [[], []]);
});

test('destroy() during an attempt archives the old version, and leaves nothing', async () => {
  const [shop, storage] = await archived((db) => countAll(db).then(() => grow(db).then(never)));
  const { outcome } = await begin(shop);
  await shop.inside(shop.root, (host) => host.destroy());
  assert.match((await outcome).message, /deleted/);
  assert.deepEqual([await inArchive(shop, storage), logged], [[0, undefined], []]);
  assert.deepEqual(
    [...shop.root.disk.values.keys()].filter((key) => /segment|journal|upgrade/.test(key)),
    [],
  );
});

test('restore() judges the stored data, and not what an attempt has deleted', async () => {
  const [shop] = await archived((db) => (shop.calls.length > 1 ? countAll(db) : db.deleteTable({ TableName }).then(never)));
  await shop.wait(shop.db.flushArchive());
  const { outcome } = await begin(shop);
  await assert.rejects(shop.wait(shop.db.restore()), /The database has items/);
  assert.match((await outcome).message, /restore\(\) has interrupted it/);
  assert.deepEqual(await formsOf(shop), all(1));
});

test('flush() inside the upgrade is rejected', async () => {
  const shop = await deployed((db) => countAll(db).then(() => db.flush()));
  await assert.rejects(get(shop), unavailable(/flush\(\).*atomicUpgrade: false/));
  await shop.release(1, (db) => countAll(db).then(() => db.flush()), { atomicUpgrade: false });
  assert.deepEqual(await formsOf(shop), all(1));
});

test('a half-upgraded tenant needs an upgrade, which is atomic from there', async () => {
  const shop = await deployed((db) => mark(db, 0).then(fail), { options: { atomicUpgrade: false } });
  await assert.rejects(get(shop), unavailable(/a defect/));
  const release = (upgrade) => shop.release(1, upgrade, { atomicUpgrade: true }).then(() => shop.root.advance(10_000));
  await release(undefined);
  await assert.rejects(get(shop), unavailable(/incomplete upgrade to version 1/));
  await release((db) => mark(db, 1).then(fail));
  await assert.rejects(get(shop), unavailable(/a defect/));
  assert.match((await problemsOf(shop))[0].action, /keep version/);
  await release(() => {});
  assert.deepEqual(await formsOf(shop), ['new', ...all().slice(1)]);
});

test('a restore ends the open live queries, which would see the attempt that follows', async () => {
  const [shop] = await archived(undefined);
  await get(shop);
  await shop.inside(shop.root, (host) => host.destroy());
  shop.root.idleMs = 600_000;
  await shop.release(2, (db, from) => from === 1 && markAll(db, from, 'half').then(() => sleep(1_000).then(() => markAll(db))));
  await get(shop);
  const seen = new Set();
  const note = ({ Item, name }) => seen.add(name ?? Item?.form);
  await shop.inside(shop.root, ({ instance }) => void instance.doc.live({ TableName, Key: { id: 0 } }, note, note));
  await shop.wait(shop.db.restore());
  await shop.root.advance(5_000);
  await get(shop);
  await shop.root.advance(1_000);
  assert.deepEqual([...seen], [undefined, 'ServiceUnavailable']);
});
