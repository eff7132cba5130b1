// With a single owner, an upgrade is all or nothing. upgrade-crashes.test.mjs has the crashes, and upgrade-steps.test.mjs what a step can do.

import assert from 'node:assert/strict';
import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, mock, test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import {
  COUNT,
  create,
  DATA_BYTES,
  FAILURE,
  multiply,
  RELEASES,
  recovered,
  TableName,
  visit,
  wholeVersion,
} from '../../support/prices.mjs';
import { isRoot } from '../../support/storage.mjs';
import { sharedDirectory } from '../followers/support.mjs';
import { Store } from '../shared/store.mjs';
import { encryptionKey, LAYOUTS } from '../support/layouts.mjs';
import { directoryOf } from './adapters.mjs';

let warnings;
mock.method(console, 'warn', (message) => warnings.push(message));
mock.method(console, 'error', () => {});
beforeEach(() => {
  warnings = [];
});

const open = (release, options, use) => visit(Snowglobe, { ...RELEASES[release], ...options }, use);
const NO_ROOM = {
  name: 'StorageError',
  reason: 'full',
  message: /no room for both the old and the upgraded data\. Provide more space, or pass atomicUpgrade: false$/,
};

/** The same storage as another process has it. Openings of one location in one thread wait for each other. */
async function elsewhere(t, { storage, ...options }) {
  if (storage.directory === undefined) return { ...options, storage: { ...storage } };
  const directory = join(await directoryOf(t), 'link');
  await symlink(storage.directory, directory, 'junction');
  return { ...options, storage: { ...storage, directory } };
}

const HOSTS = {
  'a directory': async (t) => ({ storage: { directory: await directoryOf(t) } }),
  'an encrypted, relaxed directory': async (t) => ({
    storage: { directory: await directoryOf(t) },
    encryptionKey,
    durability: 'relaxed',
  }),
  'a directory with followers': (t) => ({ storage: { directory: sharedDirectory(t).directory, followers: true } }),
  'an adapter with a lock': () => ({ storage: LAYOUTS.locked(new Store()) }),
  'an adapter without a lock': () => ({ storage: LAYOUTS.fenced(new Store()) }),
  'a virtual clock': () => ({ storage: LAYOUTS.locked(new Store()), clock: 'virtual', cacheBytes: undefined }),
};

for (const [host, optionsOf] of Object.entries(HOSTS)) {
  test(`${host}: a failed upgrade changes nothing, and its retry converts each item once`, async (t) => {
    const options = await optionsOf(t);
    await create(Snowglobe, options);
    const upgrade = async (db) => {
      await multiply(db);
      assert.equal(await open('old', { ...options, readOnly: true }, wholeVersion), 1);
      throw FAILURE;
    };
    await assert.rejects(open('new', { ...options, upgrade }), FAILURE);
    assert.equal(await open('old', options, wholeVersion), 1);
    await open('new', options, async (db) => {
      assert.deepEqual([await wholeVersion(db), (await db.status()).problems], [2, []]);
      assert.equal(await open('new', { ...options, readOnly: true }, wholeVersion), 2);
    });
    assert.equal(await open('new', options, wholeVersion), 2);
    await assert.rejects(open('old', options), { reason: 'newer' });
    assert.deepEqual(warnings, []);
  });
}

test('a follower that opens during a failing upgrade gets the old version', async (t) => {
  const options = HOSTS['a directory with followers'](t);
  await create(Snowglobe, options);
  let follower;
  const upgrade = async (db) => {
    follower = open('old', await elsewhere(t, options), wholeVersion);
    await RELEASES.failing.upgrade(db);
  };
  await assert.rejects(open('new', { ...options, upgrade }), FAILURE);
  assert.equal(await follower, 1);
});

for (const layout of ['locked', 'fenced']) {
  /** Version 1 in a store. `options()` has a new adapter, as another process does. */
  async function stored() {
    const store = new Store();
    const options = (more) => ({ storage: Object.assign(LAYOUTS[layout](store), more) });
    await create(Snowglobe, options());
    await open('old', options(), (db) =>
      db.createTable({ ...RELEASES.old.template, TableName: 'Other' }).then(() => db.compact()),
    );
    return { store, options };
  }

  /** Returns the values that a crash leaves once `upgrade` has converted all items. */
  async function crashed(values, rounds = 1) {
    const store = new Store(new Map(values));
    let left;
    const upgrade = async (db) => {
      for (let round = 0; round < rounds; round += 1) await multiply(db, 1, 2);
      left = new Store(new Map(store.values));
      throw FAILURE;
    };
    await assert.rejects(open('new', { storage: LAYOUTS[layout](store), upgrade }), FAILURE);
    return left;
  }

  test(`${layout}: an attempt writes only segments, and then one root`, async () => {
    const { options } = await stored();
    const changes = [];
    const before = (method, key) => ['put', 'batch'].includes(method) && changes.push(key[0].key ?? key);
    const upgrade = async (db) => {
      changes.length = 0;
      await multiply(db);
      assert.ok(changes.length > 0);
      assert.deepEqual(
        changes.filter((key) => !key.includes('/segment/')),
        [],
      );
    };
    await open('new', { ...options({ before }), upgrade });
    assert.ok(isRoot(changes.find((key) => !key.includes('/segment/'))));
  });

  test(`${layout}: an opening with no upgrade due makes the storage calls of one without upgrade`, async () => {
    const { options } = await stored();
    await open('new', options());
    const callsOf = async (more) => {
      const { storage } = options();
      await open('new', { storage, ...more });
      return storage.calls;
    };
    const calls = await callsOf({});
    assert.deepEqual(calls, await callsOf({ version: undefined, upgrade: undefined }));
    assert.deepEqual([...new Set(calls)].sort(), ['get', 'list']);
  });

  test(`${layout}: ten failed attempts do not accumulate`, async () => {
    let { store, options } = await stored();
    const before = store.bytes;
    for (let attempt = 0; attempt < 10; attempt += 1) await assert.rejects(open('failing', options()), FAILURE);
    assert.ok(store.bytes < before + DATA_BYTES / 10, `${before} bytes have become ${store.bytes}`);
    for (let attempt = 0; attempt < 10; attempt += 1) {
      store = await crashed(store.values);
      // Only the last attempt has leftovers, and they include no copy of the old items.
      assert.ok(store.bytes < before + 1.1 * DATA_BYTES, `${before} bytes have become ${store.bytes}`);
    }
    assert.equal(await recovered(Snowglobe, { storage: LAYOUTS[layout](store) }), 1);
  });

  test(`${layout}: the leftovers of an attempt whose merges have deleted its first segments are found`, async () => {
    const store = await crashed((await stored()).store.values, 8);
    assert.equal(await recovered(Snowglobe, { storage: LAYOUTS[layout](store) }), 1);
  });

  test(`${layout}: the previous version writes in a storage that leftovers have filled`, async () => {
    const { values, bytes } = (await stored()).store;
    const store = await crashed(values, 2);
    assert.ok(store.bytes > bytes + DATA_BYTES / 2);
    store.quota = store.bytes;
    await open('old', { storage: LAYOUTS[layout](store) }, async (db) => {
      for (let id = 0; id < 20; id += 1) await db.documentClient().put({ TableName: 'Other', Item: { id } });
      assert.equal(await wholeVersion(db), 1);
    });
    assert.ok(store.bytes < store.quota - DATA_BYTES / 4);
  });

  for (const remedy of ['more space', 'atomicUpgrade: false']) {
    test(`${layout}: a full storage fails the upgrade at once, and ${remedy} completes it`, async () => {
      const { store, options } = await stored();
      store.quota = store.bytes + DATA_BYTES * 0.8;
      const reserve = store.keys('reserve');
      // A step that ignores errors must not get its version either.
      for (const upgrade of [multiply, (db) => multiply(db).catch(() => {})])
        await assert.rejects(open('new', { ...options(), upgrade }), NO_ROOM);
      assert.deepEqual(
        reserve.filter((key) => !store.values.has(key)),
        [],
      );
      assert.equal(await open('old', options(), wholeVersion), 1);
      if (remedy === 'more space') store.quota += 3 * DATA_BYTES;
      assert.equal(await open('new', { ...options(), atomicUpgrade: remedy === 'more space' }, wholeVersion), 2);
    });
  }

  test(`${layout}: an upgrade needs no room for the items that it leaves unchanged`, async () => {
    const { store, options } = await stored();
    store.quota = store.bytes + DATA_BYTES / 2;
    const upgrade = async (db) => {
      const doc = db.documentClient({ params: { TableName } });
      for (let id = 0; id < COUNT / 8; id += 1) await doc.put(await doc.get({ Key: { id } }));
    };
    assert.equal(await open('new', { ...options(), upgrade }, (db) => db.version()), 2);
  });

  test(`${layout}: nothing is discarded once the root is sent`, async () => {
    const { options } = await stored();
    let isConverted = false;
    const after = (method, key) => {
      if (isConverted && method === 'put' && isRoot(key)) throw new Error('the response is lost');
    };
    const upgrade = (db) => multiply(db).then(() => (isConverted = true));
    await assert.rejects(open('new', { ...options({ after }), upgrade }), /the response is lost/);
    assert.equal(await recovered(Snowglobe, options()), 2);
  });

  test(`${layout}: a lasting outage fails the opening, and a brief one does not`, async () => {
    const { options } = await stored();
    let failures = 0;
    const before = (method) => {
      if (['put', 'batch', 'delete'].includes(method) && failures-- > 0) throw new Error('the storage is down');
    };
    const upgradeWith = (count) => async (db) => {
      failures = count;
      await multiply(db);
    };
    await assert.rejects(open('new', { ...options({ before }), upgrade: upgradeWith(Number.POSITIVE_INFINITY) }), /down/);
    failures = 0;
    assert.equal(await open('old', options(), wholeVersion), 1);
    assert.equal(await open('new', { ...options({ before }), upgrade: upgradeWith(1) }, wholeVersion), 2);
    assert.ok(failures < 0);
  });

  test(`${layout}: a write that hangs fails the opening`, async () => {
    const { options } = await stored();
    const hung = Promise.withResolvers();
    let isHanging = false;
    const before = (method) => isHanging && ['put', 'batch'].includes(method) && hung.promise;
    const upgrade = (db) => {
      isHanging = true;
      return multiply(db);
    };
    // Deadlines do not keep the process alive.
    const timer = setInterval(() => {}, 1_000);
    await assert
      .rejects(open('new', { ...options({ before }), readTimeoutMs: 500, upgrade }), /timed out/)
      .finally(() => clearInterval(timer));
    hung.resolve();
    assert.equal(await open('old', options(), wholeVersion), 1);
  });
}

test('without a lock, an attempt that another process has displaced changes nothing', async () => {
  const store = new Store();
  const options = () => ({ storage: LAYOUTS.fenced(store) });
  await create(Snowglobe, options());
  let runs = 0;
  const upgrade = async (db) => {
    await multiply(db);
    runs += 1;
    await open('old', options(), (old) => old.createTable({ ...RELEASES.old.template, TableName: `Rival${runs}` }));
  };
  await assert.rejects(open('new', { ...options(), upgrade }), { reason: 'taken' });
  await open('old', options(), async (db) => {
    assert.deepEqual([await wholeVersion(db), (await db.listTables()).TableNames], [1, [TableName, 'Rival1', 'Rival2']]);
  });
});

test('a restore whose upgrade fails leaves the restored version', async () => {
  const [source, target] = [new Store(), new Store()].map((store) => ({ storage: LAYOUTS.locked(store) }));
  await create(Snowglobe, source);
  const snapshot = await open('old', source, (db) => db.snapshot());
  await assert.rejects(Snowglobe.restore(snapshot, { ...RELEASES.failing, ...target }), FAILURE);
  assert.equal(await recovered(Snowglobe, target), 1);
  assert.equal(await open('new', target, wholeVersion), 2);
});

test('data that an earlier attempt has left half upgraded is the base, with one warning', async () => {
  const options = { storage: LAYOUTS.locked(new Store()) };
  await create(Snowglobe, options);
  const setPrices = (count) => async (db) => {
    const update = { UpdateExpression: 'SET price = :price', ExpressionAttributeValues: { ':price': 500 } };
    for (let id = 0; id < count; id += 1) await db.documentClient().update({ TableName, Key: { id }, ...update });
    if (count < COUNT) throw FAILURE;
  };
  await assert.rejects(open('new', { ...options, atomicUpgrade: false, upgrade: setPrices(1) }), FAILURE);
  assert.deepEqual(warnings, []);
  await assert.rejects(open('new', { ...options, upgrade: setPrices(2) }), FAILURE);
  assert.match(warnings.pop(), /has an incomplete upgrade to version 2, so upgrade runs on partly converted data$/);
  assert.deepEqual(warnings, []);
  await assert.rejects(open('old', options), { reason: 'newer' });
  await visit(Snowglobe, { ...options, readOnly: true }, async (db) => {
    const priceOf = async (id) => (await db.documentClient().get({ TableName, Key: { id } })).Item.price;
    assert.deepEqual([await priceOf(0), await priceOf(1)], [500, 5]);
  });
  warnings.length = 0;
  for (let opening = 0; opening < 2; opening += 1)
    assert.equal(await open('new', { ...options, upgrade: setPrices(COUNT) }, wholeVersion), 2);
  assert.equal(warnings.length, 1);
});

test('streams, named subscriptions and PITR get only the successful attempt', async () => {
  let now = Date.UTC(2031, 0, 1);
  const template = { ...RELEASES.old.template, StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' } };
  const options = { storage: LAYOUTS.locked(new Store()), template, history: 1, clock: () => now };
  const consume = async (db) => {
    const prices = [];
    const handler = ({ Records }) => void prices.push(...Records.map(({ dynamodb }) => Number(dynamodb.NewImage.price.N)));
    await db.streams.subscribe(TableName, handler, { name: 'audit', startingPosition: 'TRIM_HORIZON' }).drained();
    return prices;
  };
  await create(Snowglobe, options);
  now += 10_000;
  const failedAt = now;
  const upgrade = async (db) => {
    await multiply(db);
    // Its position is discarded too.
    assert.equal((await consume(db)).length, 2 * COUNT);
    throw FAILURE;
  };
  await assert.rejects(open('new', { ...options, upgrade }), FAILURE);
  now += 10_000;
  await open('new', options, async (db) => {
    assert.deepEqual((await consume(db)).sort(), [...Array(COUNT).fill(5), ...Array(COUNT).fill(500)]);
    await using past = await db.at(failedAt + 1_000);
    assert.equal((await past.documentClient().get({ TableName, Key: { id: 0 } })).Item.price, 5);
  });
});
