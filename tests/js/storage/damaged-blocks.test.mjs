// A block that stays damaged fails only the requests that need it, and salvage in place removes it.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { beforeEach, test } from 'node:test';
import { Snowglobe, StorageError } from 'snowglobe';
import { MERGING, MERGING_ITEMS } from '../../released/merging.mjs';
import { isKept, RETAINED, RETAINED_ITEMS } from '../../released/retained.mjs';
import { incompressibleString } from '../../support/incompressible.mjs';
import { isFullScale, scaled } from '../../support/scale.mjs';
import { ID_TABLE, until } from '../../support/storage.mjs';
import { Store } from '../shared/store.mjs';
import {
  ADD_INDEX,
  clientOf,
  fill,
  flipBit,
  ids,
  keysIn,
  LAYOUTS,
  put,
  range,
  TableName,
  textOf,
  VARIANTS,
  withDatabase,
} from '../support/layouts.mjs';

const INDEXED = { ...ID_TABLE, GlobalSecondaryIndexes: [ADD_INDEX.GlobalSecondaryIndexUpdates[0].Create] };
const IN_PLACE = { inPlace: true };

beforeEach((t) => {
  for (const level of ['error', 'warn']) t.mock.method(console, level, () => {});
});

const get = async (db, id) => (await clientOf(db).get({ TableName, Key: { id } })).Item;
const remove = (db, id) => clientOf(db).delete({ TableName, Key: { id } });
const codes = async (db) => (await db.status()).problems.map(({ code }) => code);
const middlePart = (store) => keysIn(store, 'segment').find((key) => key.endsWith('.2'));

/** The ids for which `request` fails, which it may only for this reason. */
async function failing(all, request, reason = 'damaged') {
  const failed = [];
  const attempt = (id) =>
    request(id).catch((error) => (error.cause?.reason === reason ? failed.push(id) : Promise.reject(error)));
  for (let at = 0; at < all.length; at += 100) await Promise.all(all.slice(at, at + 100).map(attempt));
  return failed.sort((a, b) => a - b);
}

async function damagedStore(adapterOf, keys) {
  const store = new Store();
  const options = { storage: adapterOf(store), ...keys };
  await fill(options, 600, 0);
  const key = middlePart(store);
  flipBit(store, key);
  const lost = await withDatabase(options, (db) => failing(range(600), (id) => get(db, id)));
  assert.ok(lost.length > 0 && lost.length < 70, `${lost}`);
  return { store, options, key, lost };
}

for (const [title, adapterOf, keys] of VARIANTS.filter(([name]) => !/(fenced|shared), /.test(name))) {
  test(`${title}: merges pass a damaged block, and recover it if the damage ends`, async () => {
    const { store, options, key, lost } = await damagedStore(adapterOf, keys);
    const kept = range(600).filter((id) => id >= 300 || lost.includes(id));
    await withDatabase(options, async (db) => {
      await failing(range(300), (id) => remove(db, id));
      await db.compact();
      assert.equal((await db.storageStats()).jobs, undefined);
    });
    await withDatabase(options, async (db) => {
      assert.deepEqual(await codes(db), ['dataDamaged']);
      assert.equal((await db.describeTable({ TableName })).Table.ItemCount, kept.length);
      assert.equal((await db.scan({ TableName, Limit: 10 })).Count, 10);
      const check = async (id) => assert.equal((await get(db, id))?.text, kept.includes(id) ? textOf(id) : undefined);
      assert.deepEqual(await failing(range(600), check), lost);
    });
    flipBit(store, key);
    await withDatabase(options, async (db) => {
      assert.deepEqual(await ids(db), kept);
      await db.compact();
      assert.deepEqual([await codes(db), await db.verify(), store.values.has(key)], [[], [], false]);
    });
  });

  test(`${title}: a template does not wait for a stalled backfill, which salvage completes`, async () => {
    const { options, lost } = await damagedStore(adapterOf, keys);
    const template = [INDEXED, { ...ID_TABLE, TableName: 'Later' }];
    for (const id of [600, 601]) {
      await withDatabase({ ...options, template }, async (db) => {
        assert.deepEqual((await db.listTables()).TableNames, ['Later', TableName]);
        await put(db, id);
        await assert.rejects(ids(db, 'byId'));
      });
    }
    const target = title.startsWith('shared') ? { name: 'salvaged' } : undefined;
    if (target) await assert.rejects(Snowglobe.salvage(options, IN_PLACE), /pass another name/);
    const { losses } = await Snowglobe.salvage(options, target ?? IN_PLACE);
    // A flipped bit in an encrypted value is corrected.
    assert.deepEqual(
      losses,
      keys.encryptionKey ? [] : [{ kind: 'items', table: TableName, missing: lost.length, unreadable: lost.length }],
    );
    await withDatabase({ ...options, ...target, template }, async (db) => {
      await Promise.all(lost.map((id) => put(db, id)));
      assert.deepEqual([await ids(db, 'byId'), await codes(db), await db.verify()], [range(602), [], []]);
    });
  });
}

test('an upgrade to a new version fails with the error of its stalled backfill', async () => {
  const { options } = await damagedStore(LAYOUTS.locked);
  await assert.rejects(Snowglobe.open({ ...options, template: INDEXED, version: 1 }), { reason: 'damaged', message: /byId/ });
});

test('a full storage reclaims the space around a damaged block, and is salvaged within its quota', async () => {
  const store = new Store();
  const options = { storage: LAYOUTS.locked(store), template: ID_TABLE };
  const itemBytes = scaled(3_500, 700);
  const add = (db, id) => put(db, id, { text: incompressibleString(itemBytes, id) });
  store.quota = 12_000_000;
  await withDatabase(options, async (db) => {
    for (let first = 0; (await failing(range(100), (id) => add(db, first + id), 'full')).length === 0;) first += 100;
    await db.compact();
  });
  flipBit(store, keysIn(store, 'segment')[5]);
  await withDatabase(options, async (db) => {
    assert.ok((await failing(range(4_200_000 / itemBytes), (id) => remove(db, id))).length < 8);
    await db.compact();
    assert.ok(store.bytes < 9_000_000, `${store.bytes}`);
    await add(db, -1);
  });
  await withDatabase({ ...options, template: INDEXED }, async (db) => {
    assert.deepEqual(await codes(db), ['jobFailed', 'dataDamaged']);
    assert.equal((await db.describeTable({ TableName })).Table.GlobalSecondaryIndexes[0].IndexStatus, 'CREATING');
    await db.updateTable({ TableName, GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: 'byId' } }] });
    await assert.rejects(Snowglobe.salvage(options, IN_PLACE), { reason: 'busy' });
    await db.compact();
  });
  store.quota = store.bytes + 500_000;
  assert.ok((await Snowglobe.salvage(options, IN_PLACE)).losses[0].missing < 8);
  await withDatabase(options, async (db) => assert.deepEqual([await db.verify(), await codes(db)], [[], []]));
});

for (const [layout, adapterOf] of Object.entries(LAYOUTS)) {
  test(`${layout}: compact() rejects during an outage, and repeats a read that returns wrong bytes`, async () => {
    const store = new Store();
    const storage = adapterOf(store);
    await fill({ storage }, 600, 1);
    const [key, cause] = [middlePart(store), new Error('I/O error')];
    await withDatabase({ storage, cacheBytes: 0 }, async (db) => {
      storage.before = (name, read) => name === 'get' && read.includes('/segment/') && Promise.reject(cause);
      await assert.rejects(db.compact(), { reason: 'failed', cause });
      let reads = 0;
      storage.before = (name, read) => name === 'get' && read === key && reads++ < 2 && flipBit(store, key);
      await db.compact();
      assert.deepEqual([(await db.storageStats()).runs, await ids(db)], [1, range(601)]);
    });
  });
}

/** Fails the reads that include one byte of a value, or lets them hang. `failures` counts down. */
function withBadSector(storage, store, sector) {
  const getRange = async (key, offset, length) => {
    if (key === sector.key && offset <= sector.at && sector.at < offset + length && sector.failures-- > 0)
      await (sector.hangs ? new Promise(() => {}) : Promise.reject(new StorageError('failed', 'I/O error')));
    return store.values.get(key)?.subarray(offset, offset + length);
  };
  return Object.assign(storage, { getRange, supportsGetRange: true, maxValueBytes: 4_000_000 });
}

for (const layout of ['locked', 'shared']) {
  for (const [title, failures, hangs] of [
    ['retries a brief I/O error', 3, false],
    ['passes a lasting I/O error', Number.POSITIVE_INFINITY, false],
    ['retries a read that times out', 2, true],
    ['passes a block whose reads always time out', Number.POSITIVE_INFINITY, true],
  ]) {
    if (!isFullScale && (layout === 'shared') !== (hangs && failures > 3)) continue;
    test(`${layout}: a merge ${title}`, async () => {
      const [store, sector, isLasting] = [new Store(), { at: 100_000, failures, hangs }, failures > 3];
      // All other calls settle within microtasks, so they cannot time out.
      const options = { storage: withBadSector(LAYOUTS[layout](store), store, sector), cacheBytes: 0, readTimeoutMs: 50 };
      await fill(options, 2_400, 0);
      await withDatabase(options, (db) => failing(range(250), (id) => remove(db, id)));
      const inputs = keysIn(store, 'segment').filter((key) => store.values.get(key).length > sector.at);
      assert.ok(inputs.length > 1);
      [sector.key] = inputs;
      const check = (db) =>
        failing(
          range(2_400),
          async (id) => assert.equal((await get(db, id))?.text, id < 250 ? undefined : textOf(id)),
          'failed',
        );
      await withDatabase(options, async (db) => {
        await db.compact();
        assert.deepEqual(
          inputs.filter((key) => store.values.has(key)),
          isLasting ? [sector.key] : [],
        );
        if (isLasting || isFullScale) assert.ok((await check(db)).length < 10);
        assert.equal((await codes(db)).includes('dataDamaged'), isLasting);
      });
      sector.failures = 0;
      await withDatabase(options, async (db) => {
        await db.compact();
        assert.deepEqual([await check(db), await codes(db), store.values.has(sector.key)], [[], [], false]);
      });
    });
  }
}

test('a merge passes nothing in a storage that is too slow for all reads of segments', async () => {
  const store = new Store();
  const storage = LAYOUTS.locked(store);
  await fill({ storage }, 600, 1);
  await withDatabase({ storage, cacheBytes: 0, readTimeoutMs: 50 }, async (db) => {
    storage.before = (name, key) =>
      name === 'get' && key.includes('/segment/') && store.values.has(key) && new Promise(() => {});
    await assert.rejects(db.compact(), { reason: 'failed' });
    storage.before = undefined;
  });
  assert.deepEqual(await withDatabase({ storage }, codes), []);
});

test('shared: the wrong bytes of concurrent reads are all evicted from the cache', async () => {
  const store = new Store();
  const storage = LAYOUTS.shared(store);
  await fill({ storage }, 600, 0);
  await withDatabase({ storage }, async (db) => {
    const read = () =>
      db.documentClient().batchGet({ RequestItems: { [TableName]: { Keys: range(20).map((id) => ({ id })) } } });
    const intact = storage.get;
    storage.get = (key) => (/\/segment\/.*\.\d+$/.test(key) ? undefined : intact(key));
    await assert.rejects(read());
    storage.get = intact;
    assert.equal((await read()).Responses[TableName].length, 20);
  });
});

test('salvage in place loses nothing to a read that fails or is wrong once', async () => {
  const { store: original, key, lost } = await damagedStore(LAYOUTS.locked);
  for (const isWrong of [false, true]) {
    for (let faulty = 0, reads = 1; faulty < reads; faulty += 3) {
      const store = new Store(new Map(original.values));
      const storage = LAYOUTS.locked(store);
      const read = storage.get;
      reads = 0;
      storage.get = async (name) => {
        if (name === key || !name.endsWith('.4') || reads++ !== faulty) return read(name);
        return isWrong ? undefined : Promise.reject(new Error('I/O error'));
      };
      await Snowglobe.salvage({ storage }, IN_PLACE).catch(() => Snowglobe.salvage({ storage }, IN_PLACE));
      assert.equal((await withDatabase({ storage: LAYOUTS.locked(store) }, ids)).length, 600 - lost.length);
    }
  }
});

test('salvage in place corrects a flipped bit in the head of a segment', async () => {
  const store = new Store();
  const options = { storage: LAYOUTS.locked(store) };
  await fill(options, 300, 0);
  const key = middlePart(store).slice(0, -2);
  flipBit(store, key, 100);
  assert.deepEqual(await Snowglobe.salvage(options, IN_PLACE), { losses: [], skipped: [], repaired: [key] });
  assert.deepEqual(await withDatabase(options, ids), range(300));
});

test('TTL continues after a damaged block of its index, and returns to it', async () => {
  const [store, clock] = [new Store(), { now: Date.UTC(2030, 0) }];
  const options = { storage: LAYOUTS.locked(store), clock: () => clock.now, template: ID_TABLE };
  await withDatabase(options, async (db) => {
    await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expiry' } });
    await Promise.all(range(1_500).map((id) => put(db, id, { text: 'a row', expiry: clock.now / 1000 + 600 + id })));
    await db.compact();
  });
  const isIndex = (value) => value.length > 5_000 && !Buffer.from(value).includes('a row');
  const key = keysIn(store, 'segment').find((name) => isIndex(store.values.get(name)));
  clock.now += 3_600_000;
  for (const leftMax of [250, 0]) {
    flipBit(store, key);
    await withDatabase(options, async (db) => {
      await until(async () => {
        clock.now += 5_000;
        return (await ids(db)).length <= leftMax;
      });
      await db.compact();
      assert.deepEqual(await codes(db), leftMax > 0 ? ['jobFailed', 'dataDamaged'] : []);
    });
  }
});

for (const offsets of [[6_000], [6_000, 16_000, 26_000]]) {
  test(`TTL continues after ${offsets.length} unreadable blocks of its index, and returns to them`, async () => {
    const [store, clock] = [new Store(), { now: Date.UTC(2030, 0) }];
    const sectors = [...offsets];
    const storage = withBadSector(LAYOUTS.locked(store), store, {});
    const options = { storage, clock: () => clock.now, template: ID_TABLE, compression: false, cacheBytes: 0 };
    await withDatabase(options, async (db) => {
      await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expiry' } });
      await Promise.all(range(4_000).map((id) => put(db, id, { text: 'a row', expiry: clock.now / 1000 + 600 + (id >> 1) })));
      await db.compact();
    });
    // A smaller segment would be read whole.
    const isIndex = (value) => value.length > 70_000 && !Buffer.from(value).includes('a row');
    const index = keysIn(store, 'segment').find((name) => isIndex(store.values.get(name)));
    storage.getRange = async (key, offset, length) => {
      if (key === index && sectors.some((at) => offset <= at && at < offset + length)) throw new Error('I/O error');
      return store.values.get(key)?.subarray(offset, offset + length);
    };
    clock.now += 3_600_000;
    await withDatabase(options, async (db) => {
      const sweepUntil = (leftMax) =>
        until(async () => {
          clock.now += 60_000;
          return (await ids(db)).length <= leftMax;
        });
      await sweepUntil(250 * offsets.length);
      assert.ok((await ids(db)).length > 0);
      sectors.length = 0;
      await sweepUntil(0);
    });
  });
}

const releasedStore = (file) =>
  new Store(new Map(JSON.parse(readFileSync(file)).map(({ key, value }) => [key, Buffer.from(value, 'base64')])));

test('a released merge continues although its position lies within damage of all inputs', async () => {
  const store = releasedStore(MERGING);
  const options = { storage: LAYOUTS.locked(store) };
  const segments = keysIn(store, 'segment').filter((key) => store.values.get(key).length > 2_000);
  for (const problems of [['dataDamaged'], []]) {
    for (const key of segments) flipBit(store, key, 20);
    await withDatabase(options, async (db) => {
      await db.compact();
      assert.deepEqual([await codes(db), (await db.describeTable({ TableName })).Table.ItemCount], [problems, MERGING_ITEMS]);
    });
  }
  await withDatabase(options, async (db) => {
    for (const id of range(MERGING_ITEMS)) assert.equal((await get(db, id)).id, id);
  });
});

test('the released form of a retained run opens', async () => {
  await withDatabase({ storage: LAYOUTS.locked(releasedStore(RETAINED)) }, async (db) => {
    const state = async () => [await codes(db), await ids(db), await db.verify()];
    assert.deepEqual(await state(), [['dataDamaged'], range(RETAINED_ITEMS).filter(isKept), []]);
    await db.compact();
    assert.deepEqual(await state(), [[], range(RETAINED_ITEMS).filter(isKept), []]);
  });
});
