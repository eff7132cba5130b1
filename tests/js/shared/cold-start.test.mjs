// The storage calls of cold Workers on the free plan, and the opening that their concurrent requests share.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { incompressibleString } from '../../support/incompressible.mjs';
import { scaled } from '../../support/scale.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { host } from '../model/host.mjs';
import { load } from '../support/compiled.mjs';
import { preload } from '../support/preload.mjs';
import { generator } from '../support/random.mjs';
import { CANCELLED, Isolate } from './hosts/compute.mjs';
import { ObjectStore } from './hosts/object-store.mjs';
import { r2Binding, S3_URL, s3Fetch } from './hosts/services.mjs';

await Isolate.install();
const { R2Storage, S3Storage, Snowglobe } = await load('entries/node.js');
const { TableName } = ID_TABLE;
const KEY = new Uint8Array(32);
const COLD_CALLS_MAX = 45;

await preload(await load('entries/node.js'));

const send = (handler, endsAt) => new Isolate({ isFreePlan: true }).invoke(handler, endsAt);
const put = (db, id) => db.documentClient().put({ TableName, Item: { id, text: incompressibleString(200, id) } });
const get = async (db, id) => (await db.documentClient().get({ TableName, Key: { id }, ConsistentRead: true })).Item?.id;
const using = (opening, use) => opening.then((db) => use(db).finally(() => db.close()));

function simulate(name, run) {
  const store = new ObjectStore(generator(1));
  let calls = 0;
  store.faultOf = () => void calls++;
  const count = async (work) => {
    const before = calls;
    await work();
    return calls - before;
  };
  test(name, () => host.until(run(store, count)));
}

const WRITERS = {
  'one instance': { instances: 1, callsPerPut: 2.4 },
  'three instances, encrypted': { instances: 3, encryptionKey: KEY },
  'a new instance for each checkpoint': { instances: 1, isCold: (id) => id % 128 > 120 },
};

for (const [name, { instances, encryptionKey, callsPerPut, isCold }] of Object.entries(WRITERS)) {
  simulate(`a cold read after the writes of ${name}`, async (store, count) => {
    const template = [ID_TABLE, { ...ID_TABLE, TableName: 'Other' }];
    const open = () =>
      Snowglobe.open({
        storage: new S3Storage({ url: S3_URL, fetch: s3Fetch(store.connect()) }),
        template,
        version: 1,
        encryptionKey,
      });
    const writers = [];
    while (writers.length < instances) writers.push(await new Isolate().invoke(open));
    const puts = 270;
    let written = 0;
    for (let id = 0; id < puts; id += 1) {
      const write = () => (isCold?.(id) ? using(open(), (db) => put(db, id)) : put(writers[(id >> 4) % instances], id));
      written += await count(() => send(write));
      if (id % 17 !== 0) continue;
      const calls = await count(() => send(() => using(open(), async (db) => assert.equal(await get(db, id >> 1), id >> 1))));
      assert.ok(calls <= COLD_CALLS_MAX, `${calls} calls after ${id} writes`);
    }
    if (callsPerPut !== undefined) assert.ok(written / puts <= callsPerPut, `${written / puts} calls per put`);
    assert.ok(store.keys('snowglobe/slot/').length < 160);
    assert.equal((await send(() => using(open(), (db) => db.scan({ TableName })))).Count, puts);
    for (const db of writers) await send(() => db.close());
  });
}

simulate('a cleanup spares a cold read, and takes one step in each later request', async (store, count) => {
  const open = () =>
    Snowglobe.open({ storage: new S3Storage({ url: S3_URL, fetch: s3Fetch(store.connect()) }), template: ID_TABLE });
  const fill = (db) => put(db, 1).then(() => db.documentClient().delete({ TableName, Key: { id: 1 } }));
  await new Isolate().invoke(() => using(open(), fill));
  const slots = store.keys('snowglobe/slot/');
  host.moveClock(24 * 3_600_000);
  await send(() => using(open(), (db) => get(db, 1)));
  assert.deepEqual(store.keys('snowglobe/slot/'), slots);
  const db = await send(open);
  for (let step = 0; step < 4; step += 1) {
    await host.sleep(11_000);
    assert.ok((await count(() => send(() => get(db, 1)))) <= COLD_CALLS_MAX / 2);
  }
  assert.ok(store.keys('snowglobe/slot/').every((key) => !slots.includes(key)));
  await send(() => db.close());
});

simulate('Workers fill a store, delete from it, and write again', async (store) => {
  const unlimited = s3Fetch(store.connect());
  const fetch = async (url, init) => {
    const fits =
      init.method !== 'PUT' || [...store.values.values(), init.body].reduce((sum, { length }) => sum + length, 0) <= 2 ** 20;
    return fits ? unlimited(url, init) : new Response('', { status: 507 });
  };
  const request = (use) =>
    new Isolate().invoke(() =>
      using(Snowglobe.open({ storage: new S3Storage({ url: S3_URL, fetch }), template: ID_TABLE }), use),
    );
  const write = (id) =>
    request((db) => {
      db.on('storage', () => {});
      return db.documentClient().put({ TableName, Item: { id, data: randomBytes(scaled(80_000, 50_000)) } });
    });
  await assert.rejects(async () => {
    for (let id = 0; ; id += 1) await write(id);
  }, /The storage is full/);
  await request((db) => Promise.all([0, 1, 2, 3, 4].map((id) => db.documentClient().delete({ TableName, Key: { id } }))));
  await write(0);
  assert.equal(await request((db) => get(db, 0)), 0);
});

/** Returns a function that opens a database with one item, with new objects as options. */
async function opener(store) {
  const bucket = r2Binding(store.connect());
  const open = (options, Adapter = R2Storage) =>
    Snowglobe.open({
      storage: new Adapter(bucket),
      template: structuredClone(ID_TABLE),
      encryptionKey: KEY.slice(),
      ...options,
    });
  await send(() => using(open(), (db) => put(db, 1)));
  return open;
}

simulate('concurrent requests share an opening, wherever the first is cancelled', async (store, count) => {
  const open = await opener(store);
  for (let endsAt = 0, first = CANCELLED; first === CANCELLED; endsAt += 6) {
    let others;
    const calls = await count(async () => {
      [first, ...others] = await Promise.all([send(open, endsAt), ...Array.from({ length: 5 }, () => send(open))]);
    });
    assert.ok(calls <= COLD_CALLS_MAX, `${calls} calls`);
    for (const db of first === CANCELLED ? others : [first, ...others]) {
      assert.ok(db instanceof Snowglobe);
      assert.equal(await send(() => get(db, 1)), 1);
      await send(() => db.close().then(() => db.close()));
    }
    await assert.rejects(
      send(() => get(others[0], 1)),
      { name: 'DatabaseClosedError' },
    );
  }
});

simulate('a request that closes the database at once does not close that of another', async (store) => {
  const open = await opener(store);
  const [, id] = await Promise.all([async () => {}, (db) => get(db, 1)].map((use) => send(() => using(open(), use))));
  assert.equal(id, 1);
});

const STREAMED = { ...ID_TABLE, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } };
const pause = () => new Promise((resolve) => setTimeout(resolve, 1_000));

simulate('each caller of a joint opening has its own subscriptions, live queries and handlers', async (store) => {
  const storage = new R2Storage(r2Binding(store.connect()));
  await send(async () => {
    const [first, second] = await Promise.all([0, 1].map(() => Snowglobe.open({ storage, template: STREAMED })));
    const seen = [first, second].map((db) => {
      const kinds = new Set();
      db.streams.subscribe(TableName, () => void kinds.add('record'), { name: 'search' });
      db.documentClient().live({ TableName }, ({ Items }) => Items.length > 0 && kinds.add('update'));
      db.on('storage', () => kinds.add('storage'));
      db.on('versionchange', () => kinds.add('versionchange'));
      return kinds;
    });
    await pause();
    await first[Symbol.asyncDispose]();
    for (const call of [() => put(first, 1), () => first.flush(), () => first.compact()]) {
      await assert.rejects(async () => call(), { name: 'DatabaseClosedError' });
    }
    store.faultOf = () => 'lost';
    await assert.rejects(async () => put(second, 1));
    store.faultOf = () => undefined;
    await put(second, 2);
    await pause();
    assert.equal(await using(second.fork(), (fork) => get(fork, 2)), 2);
    await Snowglobe.delete({ storage });
    await pause();
    assert.deepEqual(seen, [new Set(), new Set(['record', 'update', 'storage', 'versionchange'])]);
  });
});

simulate('an opening with another key, name or adapter is not shared, and a failure is not kept', async (store) => {
  const open = await opener(store);
  const read = (...args) =>
    send(() => using(open(...args), (db) => get(db, 1))).catch((error) => error.reason ?? error.message);
  class Denied extends R2Storage {
    get() {
      throw new Error('denied');
    }
  }
  assert.deepEqual(await Promise.all([read(), read({ encryptionKey: new Uint8Array(32).fill(1) })]), [1, 'key']);
  assert.deepEqual(await Promise.all([read(), read({ name: 'other' }), read({}, Denied)]), [1, undefined, 'denied']);
  store.faultOf = () => 'lost';
  assert.deepEqual(await Promise.all([read(), read()]), ['failed', 'failed']);
  store.faultOf = () => undefined;
  assert.equal(await read(), 1);
});
