// The options `version` and `upgrade` on simulated objects. atomic-upgrade.test.mjs has discarded attempts, and
// tests/runtimes/cloudflare-migration.test.mjs critical sections and sockets.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { beforeEach, test } from 'node:test';
import { scaled } from '../../support/scale.mjs';
import { load } from '../support/compiled.mjs';
import { generator } from '../support/random.mjs';
import { SimulatedBucket } from './archive-support.mjs';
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
import { INDEXED, PLAIN, range, Shop, SPLIT_BYTES, TableName } from './spread-support.mjs';

const NOT_ATOMIC = { options: { atomicUpgrade: false } };

const { registry } = await load('hosts/durable-object/registry.js');
const { upgradeGates } = await load('integrations/cloudflare/object/critical-sections.js');

beforeEach((t) => {
  for (const level of ['error', 'warn']) t.mock.method(console, level, () => {});
});

for (const hasSqlite of [true, false]) {
  test(`only a request starts the upgrade, and requests wait for it in order (SQLite: ${hasSqlite})`, async () => {
    const options = { archive: { storage: new SimulatedBucket() } };
    const shop = await deployed((db) => sleep(5_000).then(() => markAll(db)), { options, hasSqlite, onStream() {} });
    await shop.wait(shop.db.flushArchive());
    await shop.inside(shop.root, ({ instance }) => instance.db.compact());
    assert.deepEqual([await codesOf(shop), shop.calls], [[], []]);
    const append = (number) =>
      shop.doc.update({
        TableName,
        Key: { id: 0 },
        UpdateExpression: 'SET seen = list_append(if_not_exists(seen, :none), :own)',
        ConditionExpression: 'attribute_exists(form)',
        ExpressionAttributeValues: { ':none': [], ':own': [number] },
      });
    const appended = [];
    for (const number of range(0, 60)) {
      appended.push(append(number));
      await shop.root.advance(100);
      if (number === 10) assert.deepEqual(await codesOf(shop), ['upgrading']);
    }
    await shop.wait(Promise.all(appended));
    assert.deepEqual((await get(shop)).Item.seen, range(0, 60));
    assert.deepEqual([await codesOf(shop), shop.calls, await versionOf(shop)], [[], [0], 1]);
    await shop.release(3, () => {});
    await get(shop);
    assert.deepEqual([shop.calls, await versionOf(shop), shop.root.disk.values.has(KEY)], [[0, 1], 3, false]);
  });
}

test('the wake of an up-to-date object makes the same storage calls as without a version', async () => {
  const shop = await deployed(markAll);
  await get(shop);
  const callsOfWake = async () => {
    const calls = [];
    await shop.untilAsleep();
    shop.storageFault = (name) => void calls.push(name);
    await get(shop);
    return [...calls];
  };
  const versioned = await callsOfWake();
  await shop.release();
  assert.deepEqual(versioned, await callsOfWake());
});

test('a request fails unexecuted after 30 seconds, and the upgrade continues', async () => {
  const shop = await deployed((db) => sleep(45_000).then(() => markAll(db)));
  const start = time.now;
  await assert.rejects(shop.put([9]), unavailable(/use only the db that it receives/));
  assert.equal(Math.round((time.now - start) / 1_000), 30);
  registry.revokeIdle(() => true);
  assert.deepEqual([await formsOf(shop), shop.calls], [all('new'), [0]]);
});

test('a burst beyond the limit is rejected, and leaves the upgrade its memory', async () => {
  const shop = await deployed((db) => sleep(1_000).then(() => markAll(db)));
  const put = ({ doc }, id) => doc.put({ TableName, Item: { id, text: 'x'.repeat(300_000) } });
  const results = await shop.inside(shop.root, ({ instance }) =>
    Promise.allSettled(range(10, 50).map((id) => put(instance, id))),
  );
  const accepted = results.filter(({ reason }) => reason === undefined).length;
  assert.equal(accepted, 27);
  for (const { reason } of results.slice(accepted)) assert.match(reason.message, /too many requests are waiting/);
});

test('a failed upgrade is retried with a backoff that outlasts evictions', async () => {
  let late;
  const shop = await deployed((db) => {
    late = db;
    return mark(db, 0).then(fail);
  });
  await assert.rejects(get(shop), (error) => /a defect/.test(error.message) && error.cause.name === 'RangeError');
  await assert.rejects(mark(late, 1), { name: 'DatabaseClosedError' });
  const response = await shop.wait(shop.db.fetch('http://shop/', { method: 'POST', body: '{}' }).then((one) => one.text()));
  assert.match(response, /ServiceUnavailable/);
  assert.doesNotMatch(response, /a defect/);
  const starts = [];
  for (const second of range(0, 900)) {
    const { length } = shop.calls;
    if (second % 100 === 50) shop.root.reset();
    await assert.rejects(get(shop), unavailable(/has failed/));
    if (shop.calls.length > length) starts.push(second);
    await shop.root.advance(1_000);
  }
  assert.deepEqual(
    starts.slice(1).map((second, at) => second - starts[at]),
    [2, 4, 8, 16, 32, 64, 128, 256, 300],
  );
  await shop.untilAsleep();
  assert.deepEqual(await codesOf(shop), ['upgradeFailed']);
  await shop.release();
  assert.deepEqual([await formsOf(shop), await codesOf(shop)], [all(), []]);
});

test('a stored backoff applies to its version only', async () => {
  const [[key, record]] = Object.entries(
    JSON.parse(readFileSync(new URL('../../released/upgrade-attempts.json', import.meta.url))),
  );
  const shop = await deployed(fail, { version: 2 });
  time.now = record.retryAt - 4_000;
  shop.root.disk.values.set(key, record);
  await assert.rejects(get(shop), unavailable(/log has the cause/));
  await shop.root.advance(4_000);
  await assert.rejects(get(shop), unavailable(/a defect/));
  const { retryAt, ...stored } = shop.root.disk.values.get(KEY);
  assert.deepEqual([stored, Math.round((retryAt - time.now) / 1_000)], [{ version: 2, count: 5 }, 8]);
  await shop.release(3, markAll);
  assert.deepEqual(await formsOf(shop), all('new'));
});

test('with atomicUpgrade: false, a lower version is rejected exactly if an upgrade has changed data', async () => {
  const shop = await deployed(undefined, NOT_ATOMIC);
  await get(shop);
  for (const upgrade of [(db) => db.listTables().then(fail), (db) => mark(db, 0).then(fail)]) {
    await shop.release(1);
    await get(shop);
    await shop.release(2, upgrade);
    await assert.rejects(get(shop), unavailable(/a defect/));
  }
  await shop.release(1);
  await assert.rejects(get(shop), unavailable('The database has version 2, but options() returns version 1'));
  assert.deepEqual(await codesOf(shop), ['upgradeFailed']);
});

test('the template is applied before and after, also after an attempt that has deleted a table', async () => {
  const shop = await deployed(async (db) => {
    assert.equal((await db.describeTable({ TableName })).Table.GlobalSecondaryIndexes.length, 1);
    await db.deleteTable({ TableName });
    if (shop.calls.length === 1) await fail();
  });
  await shop.deploy({ template: INDEXED });
  await assert.rejects(get(shop), unavailable(/a defect/));
  assert.deepEqual(await shop.items({ IndexName: 'ByGroup' }), []);
});

test("with atomicUpgrade: false, onStream() gets the writes of all attempts, whose failures are not the handler's", async () => {
  const [seen, stream] = [[], { maximumRetryAttempts: 0 }];
  const onStream = async ({ Records }, { host }) => {
    await host.instance.db.listTables();
    seen.push(...Records.map(({ dynamodb }) => dynamodb.NewImage.form?.S));
  };
  const shop = await deployed((db) => mark(db, 0, `${shop.calls.length}`).then(() => shop.calls.length < 5 && fail()), {
    onStream,
    stream,
    ...NOT_ATOMIC,
  });
  seen.length = 0;
  await assert.rejects(get(shop), unavailable(/a defect/));
  await shop.root.advance(30_000);
  assert.deepEqual([seen, shop.root.instance], [[], undefined]);
  await shop.untilAsleep();
  assert.deepEqual(seen, ['1', '2', '3', '4', '5']);
});

test('a live query shows no state from during the upgrade', async () => {
  const shop = await deployed((db) => markAll(db, 0, 'half').then(() => sleep(1_000).then(() => markAll(db))));
  const seen = [];
  await shop.inside(shop.root, async ({ instance }) => {
    instance.doc.live({ TableName, Key: { id: 0 } }, ({ Item }) => seen.push(Item.form));
    await sleep(500);
    registry.revokeIdle(() => true);
    await sleep(2_000);
  });
  assert.deepEqual(seen, ['new']);
});

test('destroy() ends the attempt, which cannot create the database again', async () => {
  let error;
  const shop = await deployed((db) => sleep(5_000).then(() => mark(db, 0).catch((thrown) => (error = thrown))));
  const rejected = assert.rejects(shop.doc.get({ TableName, Key: { id: 0 } }), unavailable(/deleted/));
  await shop.root.advance(1_000);
  await shop.inside(shop.root, (host) => host.destroy());
  await shop.root.advance(6_000);
  await rejected;
  assert.deepEqual([error.name, shop.stored], ['DatabaseClosedError', []]);
});

test('with atomicUpgrade: false, an attempt that has lost writes does not store the version', async () => {
  const shop = await deployed(async (db) => {
    const step = () => mark(db, 0);
    await (shop.calls.length === 1 ? shop.root.instance.rollBack(step) : step());
    await mark(db, 1).catch(() => {});
  }, NOT_ATOMIC);
  await assert.rejects(get(shop), unavailable(/interrupted/));
  assert.deepEqual(
    [(await formsOf(shop)).slice(0, 2), shop.calls],
    [
      ['new', 'new'],
      [0, 0],
    ],
  );
});

for (const [state, first] of Object.entries({ 'no attempt': undefined, 'a running one': never, 'a failed one': fail })) {
  test(`after a restore with ${state}, the next request upgrades from the archive's version`, async () => {
    const options = { archive: { storage: new SimulatedBucket() } };
    const shop = await deployed(undefined, { options });
    await get(shop);
    await shop.inside(shop.root, (host) => host.destroy());
    await shop.release(2, (db, from) => (from === 1 ? markAll(db) : first()));
    for (const _ of range(0, first ? 3 : 0)) await assert.rejects(get(shop), { name: 'ServiceUnavailable' });
    await shop.wait(shop.db.restore());
    await shop.root.advance(5_000);
    assert.deepEqual([await codesOf(shop), await versionOf(shop)], [[], 1]);
    assert.deepEqual([await formsOf(shop), shop.calls.at(-1)], [all('new'), 1]);
  });
}

test('the status route neither starts nor awaits the upgrade', async () => {
  const shop = await deployed(fail, { options: { credentials: { admin: 'secret' } } });
  const codesOverHttp = async () => {
    const headers = { authorization: `Basic ${btoa('admin:secret')}` };
    const status = shop.connect().fetch('http://shop/_snowglobe/status', { method: 'POST', headers, body: '{}' });
    return (await shop.wait(status.then((response) => response.json()))).problems?.map(({ code }) => code);
  };
  assert.deepEqual([await codesOverHttp(), shop.calls], [[], []]);
  await assert.rejects(get(shop), unavailable(/a defect/));
  assert.deepEqual([await codesOverHttp(), shop.calls], [['upgradeFailed'], [0]]);
});

for (const atomicUpgrade of [true, false])
  test(`writes that the upgrade has not awaited precede a fork, the version and the waiting requests (atomic: ${atomicUpgrade})`, async () => {
    let flushed;
    const shop = await deployed(
      async (db) => {
        // As in the class, which lets the upgrade pause.
        shop.root.instance.host.alarm.pauses.isWatched = true;
        for (const number of range(0, 200)) void mark(db, 0, number);
        if (!atomicUpgrade) await db.flush();
        flushed = await db.fork();
        for (const number of range(0, 200)) void mark(db, 1, number);
      },
      { options: { atomicUpgrade } },
    );
    assert.deepEqual((await formsOf(shop)).slice(0, 2), [199, 199]);
    assert.equal((await shop.wait(flushed.documentClient().get({ TableName, Key: { id: 0 } }))).Item.form, 199);
    await flushed.close();
  });

test('a live query that outlasts destroy() starts the upgrade of the new database', async () => {
  const shop = await deployed((db) => mark(db, 0, `${shop.calls.length}`));
  const seen = [];
  await shop.inside(shop.root, async (host) => {
    const { doc } = host.instance;
    const note = ({ Item, message }) => seen.push(message ?? Item?.form);
    doc.live({ TableName, Key: { id: 0 } }, note, note);
    await sleep(1_000);
    await host.destroy();
    await doc.get({ TableName, Key: { id: 0 } });
    await sleep(1_000);
  });
  assert.deepEqual(seen, ['1', '2']);
});

test('the live queries of a failed attempt end with it', async () => {
  const seen = [];
  const shop = await deployed(async (db) => {
    if (shop.calls.length > 1) return markAll(db);
    await new Promise((resolve) =>
      db.documentClient().live({ TableName, Key: { id: 0 } }, ({ Item }) => resolve(seen.push(Item.form))),
    );
    await fail();
  });
  await assert.rejects(get(shop), unavailable(/a defect/));
  assert.deepEqual([await formsOf(shop), seen], [all('new'), [undefined]]);
});

test('a transaction starts the upgrade after db.close()', async () => {
  const shop = await deployed(markAll);
  await shop.inside(shop.root, async (host, { ctx }) => {
    await host.instance.db.close();
    await upgradeGates.get(ctx.storage)();
  });
  assert.deepEqual([shop.calls, await versionOf(shop)], [[0], 1]);
});

test('the upgrade finds the tables of a template whose first application has failed', async () => {
  const shop = await deployed((db) => db.describeTable({ TableName: 'Added' }));
  await shop.deploy({ template: [PLAIN, { ...PLAIN, TableName: 'Added' }] });
  let faults = 1;
  shop.storageFault = (name) => (name === 'put' && faults-- > 0 ? 'error' : undefined);
  await get(shop);
  assert.deepEqual(shop.calls, [0]);
});

test('with atomicUpgrade: false, the upgrade can compact the database', async () => {
  const shop = await deployed((db) => markAll(db).then(() => db.compact()), NOT_ATOMIC);
  // An endless compaction would never yield to a timeout.
  let calls = 0;
  shop.storageFault = () => (++calls > 200 ? 'error' : undefined);
  assert.deepEqual(await formsOf(shop), all('new'));
});

test('a full object says how to free space', async () => {
  const shop = await deployed(markAll);
  await codesOf(shop);
  shop.limits.storageBytes = 1;
  await assert.rejects(get(shop), unavailable(/for this tenant only, and free space/));
  assert.deepEqual([shop.calls, shop.exceeded], [[], []]);
});

test('a class with spread rejects a version', async () => {
  const shop = new Shop({ splitBytes: SPLIT_BYTES, options: { version: 1 } });
  await assert.rejects(
    shop.inside(shop.root, () => {}),
    /static spread does not support version/,
  );
});

const FIRST_SEED = Number(process.env.FIRST_SEED ?? 0);
for (const seed of range(FIRST_SEED, FIRST_SEED + Number(process.env.SEEDS ?? scaled(3, 20)))) {
  test(`through resets, errors and deployments, a request sees only whole versions (seed ${seed})`, async () => {
    const { next: random } = generator(seed);
    const atomicUpgrade = seed % 4 !== 1;
    const upgradeTo = (version) => async (db, from) => {
      for (const id of IDS) {
        if (isFaulty && random() < 0.05) await (random() < 0.5 ? fail() : sleep(random() * 40_000));
        const { Item } = await db.documentClient().get({ TableName, Key: { id } });
        if (atomicUpgrade && (Item.form ?? 0) !== from) mixed.push({ from, Item });
        await mark(db, id, version);
      }
    };
    const mixed = [];
    let [isFaulty, version, highest] = [true, 1, 1];
    const shop = await deployed(upgradeTo(1), {
      template: PLAIN,
      hasSqlite: seed % 3 > 0,
      onStream() {},
      options: { atomicUpgrade },
    });
    shop.storageFault = () =>
      isFaulty && random() < 0.01 ? ['error', 'crash', 'late crash'][Math.floor(random() * 3)] : undefined;
    for (const _ of range(0, 40)) {
      const choice = random();
      if (choice < 0.3) {
        version = choice < 0.05 ? Math.max(highest - 1, 1) : ++highest;
        await shop.release(version, upgradeTo(version));
      } else if (choice < 0.4) registry.revokeIdle(() => true);
      else if (choice < 0.6) await shop.root.advance(random() * 20_000);
      const forms = await formsOf(shop).catch((error) => assert.match(error.name, /ServiceUnavailable|InternalServerError/));
      if (forms !== undefined) assert.deepEqual(forms, all(version));
    }
    isFaulty = false;
    await shop.release(highest, upgradeTo(highest));
    await shop.root.advance(300_000);
    assert.deepEqual([await formsOf(shop), await codesOf(shop), mixed], [all(highest), [], []]);
    await shop.untilAsleep();
  });
}
