// A request fails, its retry succeeds, and it takes effect after all: in the next database of that name, or after the next key rotation.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scaled } from '../../support/scale.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { host } from '../model/host.mjs';
import { load } from '../support/compiled.mjs';
import { generator } from '../support/random.mjs';
import { ObjectStore } from './hosts/object-store.mjs';
import { customAdapter, denoKv, r2Binding, S3_URL, s3Fetch } from './hosts/services.mjs';

// Imported after the host is installed.
const { DenoKvStorage, R2Storage, S3Storage, Snowglobe } = await import('snowglobe');
const { unwrapKey } = await load('database/storage/encryption/wrapped-key.js');

const { TableName } = ID_TABLE;
const KEYS = [1, 2, 3].map((byte) => new Uint8Array(32).fill(byte));
const [DATA_KEY, ANCHOR] = ['db/key', 'db/head/00000000'];
const [DELETION, SHARED] = ['db/manifest/001fffffffffffff', 'db/manifest/001ffffffffffffe'];

/** DenoKvStorage leaves retries to the client. */
const retrying = ({ store, call }) => ({ store, call: (...args) => call(...args).catch(() => call(...args)) });
const ADAPTERS = {
  R2: (connection) => new R2Storage(r2Binding(connection)),
  S3: (connection) => new S3Storage({ url: S3_URL, fetch: s3Fetch(connection) }),
  'Deno KV': (connection) => new DenoKvStorage(denoKv(retrying(connection))),
};
const custom = (connection) => customAdapter(retrying(connection), {});
const singleOwner = (connection) => customAdapter(retrying(connection), { isShared: false });

const put = (db, id) => db.documentClient().put({ TableName, Item: { id } });

function worldOf(adapterOf) {
  const store = new ObjectStore(generator(1));
  const options = (more) => ({ name: 'db', storage: adapterOf(store.connect()), ...more });
  const open = (encryptionKey) => Snowglobe.open(options({ template: ID_TABLE, encryptionKey }));
  const use = async (key, work) => {
    const db = await open(key);
    return work(db).finally(() => db.close());
  };
  return {
    store,
    options,
    open,
    use,
    remove: () => Snowglobe.delete(options()),
    write: (id, key) => use(key, (db) => put(db, id)),
    ids: (key) => use(key, async (db) => (await db.documentClient().scan({ TableName })).Items.map(({ id }) => id).sort()),
    /** The names of the stored values that a master key unwraps. */
    async wrappedBy(key) {
      const unwrapped = await Promise.all(store.keys().map((name) => unwrapKey(store.values.get(name), key)));
      return store.keys().filter((_, at) => unwrapped[at] !== undefined);
    },
    /**
     * Suspends the calls of `work` from its `count`th on. Returns a function that resumes it and awaits its end, or undefined if it makes fewer.
     * `work` gets the options of its own connection, and a function that starts the count.
     */
    suspend(count, work) {
      const connection = store.connect();
      let [left, resume] = [Number.POSITIVE_INFINITY];
      const resumed = new Promise((resolve) => (resume = resolve));
      return new Promise((resolve, reject) => {
        const call = async (...args) => {
          if (--left === 0) resolve(() => Promise.allSettled([resume(), ended]));
          if (left <= 0) await resumed;
          return connection.call(...args);
        };
        const ended = work({ name: 'db', storage: adapterOf({ store, call }) }, () => (left = count));
        ended.then(() => resolve(undefined), reject);
      });
    },
    /** Delays the first write to each matching key during `work`, until the returned function is called. */
    async delay(prefix, work) {
      const delayed = new Set();
      const arrivals = [];
      store.lateArrival = () => new Promise((resolve) => arrivals.push(resolve));
      store.faultOf = ({ key, isWrite }) =>
        isWrite && key.includes(prefix) && !delayed.has(key) && delayed.add(key) ? 'late' : undefined;
      await work();
      store.faultOf = () => undefined;
      assert.notEqual(arrivals.length, 0);
      return async () => {
        // R2's rate limit would reject it.
        await host.sleep(1_000);
        for (const arrive of arrivals) arrive();
        await store.settle();
      };
    },
  };
}

for (const [name, adapterOf] of Object.entries(ADAPTERS)) {
  const simulate = (title, run) => test(`${name}: ${title}`, () => host.until(run(worldOf(adapterOf))));

  for (const prefix of [DELETION, ANCHOR, SHARED, 'db/']) {
    simulate(`late writes to ${prefix} leave the next database whole`, async ({ store, write, delay, remove, ids }) => {
      const first = await delay('db/term/', () => write(1));
      const second = await delay(prefix, remove);
      await write(2);
      await Promise.all([first(), second()]);
      assert.deepEqual([await ids(), store.keys('db/manifest/')], [[2], [SHARED]]);
      await remove();
      assert.deepEqual(await ids(), []);
    });
  }

  simulate('a late marker spares a restored database', async ({ options, use, write, delay, remove, ids }) => {
    await write(1);
    const snapshot = await use(undefined, (db) => db.snapshot());
    const arrive = await delay(DELETION, remove);
    await (await Snowglobe.restore(snapshot, options())).close();
    await arrive();
    assert.deepEqual(await ids(), [1]);
  });

  simulate('a late marker spares the data key of a database without writes', async ({ options, write, delay, remove, ids }) => {
    await write(1);
    const arrive = await delay(DELETION, remove);
    const db = await Snowglobe.open(options({ encryptionKey: KEYS[0] }));
    await arrive();
    await (await Snowglobe.open(options({ encryptionKey: KEYS[0] }))).close();
    await db.createTable(ID_TABLE);
    await put(db, 2);
    await db.close();
    assert.deepEqual(await ids(KEYS[0]), [2]);
  });

  simulate('an idle instance does not replace a lost anchor', async ({ options, write, delay, remove, ids }) => {
    await write(1);
    const arrive = await delay(ANCHOR, remove);
    const idle = await Snowglobe.open(options());
    await write(2);
    await arrive();
    await idle.createTable({ ...ID_TABLE, TableName: 'Other' });
    await idle.close();
    assert.deepEqual(await ids(), [2]);
  });

  simulate('of concurrent rotations, only the effective one succeeds', async ({ store, open, ids }) => {
    const both = [await open(KEYS[0]), await open(KEYS[0])];
    store.travelMs = ({ isWrite }) => (isWrite ? 2_000 : 1);
    const results = await Promise.allSettled(both.map((db, at) => db.changeKey(KEYS[at + 1])));
    const reasons = results.map(({ reason }) => reason?.reason);
    for (const db of both) await db.close();
    assert.deepEqual([[...reasons].sort(), await ids(KEYS[reasons.indexOf(undefined) + 1])], [['busy', undefined], []]);
  });

  simulate(
    'a repeated deletion that stops at any write is completed by the next opening',
    async ({ store, options, write, remove, ids }) => {
      for (let last = 1, isDone = false; !isDone; last += 1) {
        await remove();
        const idle = await Snowglobe.open(options());
        idle.on('storage', () => {});
        await write(1);
        await host.sleep(1_000);
        let writes = 0;
        store.faultOf = ({ isWrite }) => (isWrite && ++writes > last ? 'lost' : undefined);
        isDone = await remove().then(
          () => true,
          () => false,
        );
        await host.sleep(10_000);
        store.faultOf = () => undefined;
        await Promise.allSettled([idle.createTable({ ...ID_TABLE, TableName: 'Other' }).finally(() => idle.close())]);
        assert.deepEqual(await ids(), [], `after ${last} writes`);
      }
    },
  );

  simulate('a deletion completes although its marker is removed', async ({ store, write, remove }) => {
    await write(1);
    store.faultOf = ({ isWrite }) => void (isWrite || store.set(DELETION));
    await remove();
    assert.deepEqual(store.keys(), ['db/term/00000002-deleted']);
  });
}

for (const [name, adapterOf] of Object.entries({ ...ADAPTERS, custom })) {
  const simulate = (title, run) => test(`${name}: ${title}`, () => host.until(run(worldOf(adapterOf))));

  simulate('a late deletion interrupts no instance of an encrypted successor', async ({ open, write, delay, remove, ids }) => {
    await write(1, KEYS[0]);
    const arrive = await delay('db/', remove);
    const db = await open(KEYS[1]);
    await arrive();
    await put(db, 2);
    await db.close();
    assert.deepEqual(await ids(KEYS[1]), [2]);
  });

  simulate('late data keys do not replace that of a successor', async ({ use, write, delay, remove, ids, wrappedBy }) => {
    await write(1, KEYS[0]);
    const arrive = await use(KEYS[0], (db) => delay('db/', () => db.changeKey(KEYS[1])));
    await remove();
    assert.deepEqual(await wrappedBy(KEYS[1]), []);
    await write(2, KEYS[2]);
    await arrive();
    assert.deepEqual([await ids(KEYS[2]), await wrappedBy(KEYS[1])], [[2], []]);
    assert.ok((await wrappedBy(KEYS[2])).includes(DATA_KEY));
  });

  simulate('neither the first key nor a rotation undoes a later one', async ({ use, write, delay, ids, wrappedBy }) => {
    const rotate = (from) => use(KEYS[from], (db) => db.changeKey(KEYS[from + 1]));
    const retired = async () => [...(await wrappedBy(KEYS[0])), ...(await wrappedBy(KEYS[1]))];
    const arrivals = [await delay('db/', () => write(1, KEYS[0])), await delay('db/', () => rotate(0))];
    await rotate(1);
    assert.deepEqual(await retired(), []);
    await Promise.all(arrivals.map((arrive) => arrive()));
    for (const key of KEYS.slice(0, 2)) await assert.rejects(ids(key), { reason: 'key' });
    assert.deepEqual([await ids(KEYS[2]), await retired()], [[1], []]);
  });
}

const simulate = (title, run) => test(title, () => host.until(run(worldOf(custom))));

simulate('a database without writes stays encrypted after a late delete', async ({ options, write, delay, remove }) => {
  await write(1, KEYS[0]);
  const arrive = await delay(DATA_KEY, remove);
  await (await Snowglobe.open(options({ encryptionKey: KEYS[0] }))).close();
  await arrive();
  for (const key of [undefined, KEYS[1]]) await assert.rejects(write(2, key), { reason: 'key' });
});

simulate('an opening survives a hung repair of the data key, and reports the outage', async ({ store, options, use, ids }) => {
  await use(KEYS[0], (db) => put(db, 1).then(() => db.changeKey(KEYS[1])));
  store.set(DATA_KEY);
  store.travelMs = ({ key, isWrite }, _, leg) => (isWrite && key === DATA_KEY && leg === 'request' ? 3_000 : 1);
  const db = await Snowglobe.open(options({ encryptionKey: KEYS[1], readTimeoutMs: 1_000 }));
  const states = [];
  db.on('storage', ({ state }) => states.push(state));
  await assert.rejects(put(db, 2), { name: 'ServiceUnavailable' });
  await store.settle();
  await put(db, 3);
  await db.close();
  assert.deepEqual([states.at(-1), await ids(KEYS[1])], ['saved', [1, 3]]);
});

simulate('a late marker and a late claim spare the data key', async ({ options, write, delay, remove, ids }) => {
  const arrivals = [await delay('db/term/', () => write(1)), await delay(DELETION, remove)];
  const db = await Snowglobe.open(options({ encryptionKey: KEYS[0] }));
  await Promise.all(arrivals.map((arrive) => arrive()));
  await (await Snowglobe.open(options({ encryptionKey: KEYS[0] }))).close();
  await db.createTable(ID_TABLE);
  await put(db, 2);
  await db.close();
  assert.deepEqual(await ids(KEYS[0]), [2]);
});

for (const [fault, name, isStored] of [
  ['lost its marker', SHARED, false],
  ['an encrypted marker', SHARED, true],
  ['a data key', DATA_KEY, true],
]) {
  simulate(`a plaintext successor that has ${fault} can be encrypted`, async ({ store, write, remove, ids }) => {
    await write(1, KEYS[0]);
    const late = isStored ? store.values.get(name) : undefined;
    await remove();
    await write(2);
    store.set(name, late);
    assert.deepEqual(await ids(KEYS[0]), [2]);
    await assert.rejects(ids(), { reason: 'key' });
  });
}

simulate('a successor does not take the id of a late anchor', async ({ store, write, remove, ids }) => {
  await write(1);
  const [anchor, slots] = [store.values.get(ANCHOR), store.keys('db/slot/')];
  await remove();
  store.set(ANCHOR, anchor);
  await write(2);
  for (const slot of slots) store.set(slot);
  store.set(ANCHOR, anchor);
  assert.deepEqual(await ids(), [2]);
});

simulate('a lost anchor is restored before any checkpoint is published', async ({ store, write, remove, ids }) => {
  await write(1);
  await remove();
  await write(2);
  for (const key of [ANCHOR, store.keys('db/head/').at(-1)]) store.set(key);
  assert.deepEqual(await ids(), [2]);
});

simulate('a marker that is ahead of its tombstone counts', async ({ store, write, remove, ids }) => {
  await write(1);
  await remove();
  await write(2);
  store.set(DELETION, new Uint8Array(1));
  const tombstone = host.sleep(2_000).then(() => store.set('db/term/00000004-deleted', new Uint8Array(1)));
  assert.deepEqual((await Promise.all([ids(), tombstone]))[0], []);
});

simulate('a tombstone without its marker leaves a shared database readable', async ({ store, use, write, remove, ids }) => {
  await write(1);
  await remove();
  await write(2, KEYS[0]);
  store.set('db/term/00000004-deleted', new Uint8Array(1));
  await use(KEYS[0], (db) => db.changeKey(KEYS[1]));
  assert.deepEqual(await ids(KEYS[1]), [2]);
});

simulate('a retried deletion stores no further tombstone', async ({ store, write, remove, suspend }) => {
  await write(1);
  await suspend(4, (options, start) => start() && Snowglobe.delete(options));
  await remove();
  assert.deepEqual(store.keys(), ['db/term/00000002-deleted']);
});

/**
 * Suspends `work` at one call after another, in a new store: at each of the first 16, or of all at full scale.
 * `scenario` gets the world, the function that resumes, and the call's number.
 */
function atEachCall(title, adapterOf, work, scenario) {
  const run = async () => {
    for (let count = 1; ; count += scaled(1 + (count >> 4), 1)) {
      const world = worldOf(adapterOf);
      const resume = await world.suspend(count, (options, start) => work(world, options, start));
      if (resume === undefined) return assert.ok(count > 3);
      await scenario(world, resume, count).catch((cause) => Promise.reject(new Error(`at call ${count}`, { cause })));
    }
  };
  test(title, () => host.until(run()));
}

async function rotation({ write }, options, start) {
  await write(1, KEYS[0]);
  const db = await Snowglobe.open({ ...options, encryptionKey: KEYS[0] });
  start();
  await db.changeKey(KEYS[1]).finally(() => db.close());
}

async function deletion({ write }, options, start) {
  await write(1, KEYS[0]);
  start();
  await Snowglobe.delete(options);
}

async function creation(_, options, start) {
  const db = await Snowglobe.open(options);
  db.on('storage', () => {});
  start();
  try {
    await db.createTable({ ...ID_TABLE, TableName: 'Other' });
    await db.compact();
  } finally {
    await db.close();
  }
}

for (const [name, adapterOf, callsToCommit] of [
  ['a shared store', custom, 1],
  ['a single owner', singleOwner, 2],
]) {
  atEachCall(`${name}: a suspended rotation spares the next database`, adapterOf, rotation, async (world, resume) => {
    await world.remove();
    await world.write(2, KEYS[2]);
    await resume();
    assert.deepEqual([await world.ids(KEYS[2]), await world.wrappedBy(KEYS[1])], [[2], []]);
  });

  atEachCall(`${name}: a suspended deletion spares the next database`, adapterOf, deletion, async (world, resume, count) => {
    await world.remove();
    await world.write(2, KEYS[2]);
    await resume();
    // A deletion that has not begun applies to the database that it finds.
    assert.deepEqual(await world.ids(KEYS[2]), count <= callsToCommit ? [] : [2]);
  });
}

test('a failed rotation does not undo its retry', async () => {
  const run = async ({ store, use, ids }) => {
    for (let round = 0; round < 8; round += 1) {
      let arrive;
      store.lateArrival = () => new Promise((resolve) => (arrive = resolve));
      await use(KEYS[0], async (db) => {
        store.faultOf = ({ method, key }) => (method === 'put' && /(?:-0|\/key)$/.test(key) ? 'late' : undefined);
        await assert.rejects(db.changeKey(KEYS[1]));
        store.faultOf = () => undefined;
        await db.changeKey(KEYS[0]);
      });
      arrive();
      await store.settle();
      assert.deepEqual(await ids(KEYS[0]), []);
    }
  };
  await host.until(run(worldOf((connection) => customAdapter(connection, {}))));
});

for (const [kind, adapterOf] of Object.entries({ shared: custom, unconverted: singleOwner })) {
  atEachCall(`a suspended first write spares the next, ${kind} database`, custom, creation, async (world, resume) => {
    await world.write(1);
    await world.remove();
    const db = await Snowglobe.open({ name: 'db', storage: adapterOf(world.store.connect()), template: ID_TABLE });
    await put(db, 2);
    await db.compact();
    await db.close();
    await resume();
    assert.deepEqual(await world.ids(), [2]);
  });
}
