// A wake continues with the engine that the previous instance has left in its isolate. The model has seeded histories of that.

import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { scanAll } from '../../support/ledger.mjs';
import { scaled } from '../../support/scale.mjs';
import { load } from '../support/compiled.mjs';
import { generator } from '../support/random.mjs';
import { restore, SimulatedBucket } from './archive-support.mjs';
import { time } from './simulated-object.mjs';
import { placement } from './simulated-placement.mjs';
import { INDEXED, range, Shop, SPLIT_BYTES, TableName } from './spread-support.mjs';

const { registry } = await load('hosts/durable-object/registry.js');

const keyOf = (byte) => new Uint8Array(32).fill(byte);
const NOISE = Uint8Array.from({ length: 300_000 }, () => Math.random() * 256);
const noise = (bytes) => NOISE.slice(0, bytes);

/** Those of the running test, which decides when their owners are collected. */
const leases = [];
registry.bind = (lease) => leases.push(lease);

beforeEach((t) => {
  for (const level of ['error', 'warn']) t.mock.method(console, level, () => {});
  for (const lease of leases.splice(0)) registry.revoke(lease);
});

class Tenant extends Shop {
  static async create({ hasSqlite = true, ...members } = {}) {
    const tenant = new Tenant({ splitBytes: undefined, template: INDEXED, ...members });
    tenant.root.hasSqlite = hasSqlite;
    await tenant.wake();
    await tenant.put([0]);
    return tenant;
  }

  /** Starts a new instance, and returns how it got its engine. */
  async wake(isolate = 'A') {
    let kind = 'loaded';
    Object.assign(placement, { choose: () => isolate, onContinued: () => (kind = 'continued') });
    await this.deploy();
    await this.use(() => {});
    return kind;
  }

  use(work) {
    return this.inside(this.root, ({ instance }) => work(instance.db, instance.doc));
  }

  async putIn(isolate, id, more) {
    await this.wake(isolate);
    await this.put([id], more);
  }

  async ids() {
    return (await this.items({ ProjectionExpression: 'id' })).map(({ id }) => id);
  }

  get journal() {
    return [...this.root.disk.values].filter(([key]) => key.includes('/journal/'));
  }
}

for (const [title, members] of Object.entries({
  SQLite: {},
  'the key-value backend': { hasSqlite: false },
  encryption: { options: { encryptionKey: keyOf(1) } },
})) {
  test(`wakes append to one journal value, and reads write nothing: ${title}`, async () => {
    const tenant = await Tenant.create(members);
    const { length } = tenant.journal;
    for (const id of range(1, 4)) {
      const before = tenant.root.bookmark();
      assert.equal(await tenant.wake(), 'continued');
      assert.equal((await tenant.items({ IndexName: 'ByGroup' })).length, id);
      assert.deepEqual(tenant.root.bookmark(), before);
      await tenant.put([id]);
    }
    assert.equal(tenant.journal.length, length);
    assert.deepEqual([await tenant.wake('B'), await tenant.ids()], ['loaded', range(0, 4)]);
    assert.equal(await tenant.wake(), 'continued', 'a reader in another isolate changes nothing');
  });
}

/** Isolate A writes item 1. That is undone, and isolate B writes item 2 in its place. */
async function rewrite(tenant, more, finish = () => {}) {
  const lengths = () => tenant.journal.map(([key, { length }]) => [key, length]);
  await tenant.putIn('C', 3);
  const bookmark = tenant.root.bookmark();
  await tenant.putIn('A', 1, more);
  await tenant.use(finish);
  await tenant.wake();
  assert.equal(await tenant.wake(), 'continued');
  const undone = lengths();
  tenant.root.restore(bookmark);
  await tenant.putIn('B', 2, more);
  await tenant.use(finish);
  assert.deepEqual(lengths(), undone);
  return [0, 2, 3];
}

/** Each returns the ids that are stored afterwards. */
const CHANGES = {
  'a write in another isolate': (tenant) => tenant.putIn('B', 1).then(() => [0, 1]),
  async 'an append in another isolate'(tenant) {
    await tenant.putIn('B', 1);
    await tenant.wake();
    await tenant.putIn('B', 2);
    return [0, 1, 2];
  },
  async 'a write that has not reached the disk'(tenant) {
    const bookmark = tenant.root.bookmark();
    await tenant.put([1]);
    tenant.root.restore(bookmark);
    return [0];
  },
  'a restore, and a value with the same key and length': (tenant) => rewrite(tenant),
  'a restore, and a value with the same last part': (tenant) => rewrite(tenant, { text: noise(300_000) }),
  'a restore, and a root with the same key': (tenant) => rewrite(tenant, {}, (db) => db.compact()),
  async 'a rollback'(tenant) {
    await tenant.inside(tenant.root, ({ instance }, object) =>
      object.rollBack(() => instance.doc.put({ TableName, Item: { id: 1 } })),
    );
    return [0];
  },
  'deleteAll()': (tenant) => tenant.inside(tenant.root, (_, { ctx }) => ctx.storage.deleteAll()).then(() => []),
  async 'a failed commit that was retried'(tenant) {
    tenant.storageFault = (name) => (name === 'put' ? 'error' : undefined);
    await assert.rejects(tenant.put([1]));
    tenant.storageFault = () => undefined;
    await tenant.use((db) => db.flush());
    return [0, 1];
  },
  'a checkpoint': (tenant) => tenant.use((db) => db.compact()).then(() => [0]),
  'an injected fault': (tenant) => tenant.use((db) => db.faults.next({ error: 'InternalServerError' })).then(() => [0]),
  'a simulated network': (tenant) => tenant.use((db) => db.cluster.setNetwork({ latencyMs: [5, 5] })).then(() => [0]),
  'a clock that was set back'() {
    time.now -= 3_600_000;
    return [0];
  },
};

for (const [title, change] of Object.entries(CHANGES)) {
  test(`a wake loads after ${title}`, async () => {
    const template = { ...INDEXED, StreamSpecification: undefined };
    const tenant = await Tenant.create({ template, options: { compression: false } });
    const ids = await change(tenant);
    assert.deepEqual([await tenant.wake(), await tenant.ids()], ['loaded', ids]);
    assert.deepEqual([await tenant.wake(), await tenant.ids()], ['continued', ids]);
  });
}

test('a wake loads if an option has changed', async () => {
  const changes = { region: 'eu-west-1', account: '111111111111', history: 1, credentials: { id: 'secret' }, cacheBytes: 0 };
  const more = { compression: false, archive: { storage: new SimulatedBucket() }, encryptionKey: keyOf(1) };
  for (const [name, value] of Object.entries({ ...changes, ...more })) {
    const tenant = await Tenant.create();
    tenant.members.options = { [name]: value };
    assert.equal(await tenant.wake(), 'loaded', name);
  }
});

test('a simulation and a spread database always load', async () => {
  const simulations = [{ seed: 1 }, { cluster: {} }, { clock: 'virtual' }, { clock: () => time.now }];
  for (const members of [...simulations.map((options) => ({ options })), { splitBytes: SPLIT_BYTES }]) {
    const tenant = await Tenant.create(members);
    assert.deepEqual([await tenant.wake(), await tenant.wake()], ['loaded', 'loaded']);
  }
});

test('each wake needs its own key', async () => {
  const cryptoKey = (byte) => crypto.subtle.importKey('raw', keyOf(byte), 'AES-GCM', false, ['encrypt', 'decrypt']);
  const tenant = await Tenant.create({ options: { encryptionKey: keyOf(1) } });
  const idsWith = async (encryptionKey) => {
    await tenant.deploy({ options: { encryptionKey } });
    // Simulated time would not wait for Web Crypto, so it stands still.
    return (await tenant.root.callUntilReset(({ instance }) => scanAll(instance.doc, TableName))).map(({ id }) => id);
  };
  assert.deepEqual(await idsWith(await cryptoKey(1)), [0]);
  for (const wrong of [await cryptoKey(2), undefined]) {
    await assert.rejects(idsWith(wrong), /is encrypted/);
    assert.deepEqual(await idsWith(await cryptoKey(1)), [0]);
  }
  assert.deepEqual(await idsWith([keyOf(2), keyOf(1)]), [0]);
  await assert.rejects(idsWith(keyOf(1)), /is encrypted/);
});

test('the frames that wakes append have different nonces', async () => {
  const tenant = await Tenant.create({ options: { encryptionKey: keyOf(1) } });
  const nonces = new Set();
  for (const id of range(1, 4)) {
    const { length } = tenant.journal.at(-1)[1];
    await tenant.putIn('A', id);
    nonces.add(Buffer.from(tenant.journal.at(-1)[1]).readBigUInt64LE(length + 4));
  }
  assert.equal(nonces.size, 3);
});

test('a wake loads after another isolate has uploaded to the archive', async () => {
  const tenant = await Tenant.create({ options: { archive: { storage: new SimulatedBucket() } } });
  await tenant.use((db) => db.flushArchive());
  await tenant.put([1]);
  assert.equal(await tenant.wake(), 'continued');
  await tenant.wake('B');
  await tenant.use((db) => db.flushArchive());
  assert.equal(await tenant.wake(), 'loaded');
});

test('segments that the archive has released are deleted again if their deletion is lost', async () => {
  const [tenant, bucket] = [await Tenant.create({ hasSqlite: false }), new SimulatedBucket()];
  await tenant.use((db) => db.compact());
  bucket.fault = () => 'lose request';
  await tenant.deploy({ options: { archive: { storage: bucket } } });
  await tenant.put([0], { text: 'new' });
  await tenant.use((db) => db.compact());
  await tenant.wake();
  const held = [...tenant.root.disk.values].filter(([key]) => key.includes('/segment/'));
  bucket.fault = () => undefined;
  await tenant.use((db) => db.flushArchive());
  const { values, alarm } = tenant.root.bookmark();
  const deleted = held.filter(([key]) => !values.has(key));
  tenant.root.restore({ values: new Map([...values, ...deleted]), alarm });
  await tenant.put([1]);
  await tenant.use((db) => db.compact());
  const left = deleted.map(([key]) => key).filter((key) => tenant.root.disk.values.has(key));
  assert.deepEqual([deleted.length > 0, left], [true, []]);
});

test('it has the metrics of a loaded engine, no live query, and reads blocks through the new instance', async () => {
  const tenant = await Tenant.create({ options: { cacheBytes: 0 } });
  await tenant.use((db) => db.compact());
  const observe = () =>
    tenant.use(async (db, doc) => {
      const before = [await db.metrics.prometheus(), { ...(await db.storageStats()), cachedBytes: 0 }];
      const { Item } = await doc.get({ TableName, Key: { id: 0 } });
      await new Promise((resolve) => doc.live({ TableName, Key: { id: 1 } }, resolve));
      return [...before, Item];
    });
  await tenant.wake();
  const loaded = await observe();
  assert.equal(await tenant.wake(), 'continued');
  assert.deepEqual(await observe(), loaded);
  await tenant.put([1]);
});

test('its trace has no events of the earlier instance', async () => {
  const tenant = await Tenant.create();
  const trace = () => tenant.use((db) => db.cluster.trace());
  assert.notDeepEqual(await trace(), []);
  assert.deepEqual([await tenant.wake(), await trace()], ['continued', []]);
});

test('TTL and onStream() take the same alarms as with loads', async () => {
  const run = async (choose) => {
    const events = [];
    time.now = Math.ceil(time.now / 60_000) * 60_000;
    const start = time.now / 1_000;
    const onStream = ({ Records }) =>
      void events.push(...Records.map(({ eventName }) => [eventName, Math.round(time.now / 1_000 - start)]));
    const tenant = await Tenant.create({ onStream });
    for (const id of range(1, 20)) await tenant.put([id], { ttl: start + 13 * id });
    let continued = 0;
    Object.assign(placement, { choose, onContinued: () => (continued += 1) });
    await tenant.untilAsleep();
    return { continued, seen: [events, tenant.root.alarmRuns, await tenant.ids()] };
  };
  const [kept, loaded] = [await run(() => 'A'), await run(Symbol)];
  assert.deepEqual(kept.seen, loaded.seen);
  assert.deepEqual([kept.continued > 4, loaded.continued, kept.seen[2]], [true, 0, [0]]);
});

test('the engine of a collected object stays, and is freed before a living one loses its cache', async () => {
  const tenant = await Tenant.create();
  registry.collect(leases.at(-1));
  assert.equal(await tenant.wake(), 'continued');
  await tenant.put(range(1, 50), { text: noise(300_000) });
  await tenant.use((db) => db.compact());
  await tenant.deploy({ options: { cacheBytes: 20e6 } });
  tenant.root.idleMs = Number.POSITIVE_INFINITY;
  await tenant.use((_, doc) => scanAll(doc, TableName));
  const cached = async () => (await tenant.use((db) => db.storageStats())).cachedBytes;
  const [before, { length }] = [await cached(), leases];
  for (const id of range(0, 80)) {
    const other = tenant.object(`other ${id}`);
    await tenant.inside(other, ({ instance }) => instance.doc.put({ TableName, Item: { id, text: new Uint8Array(200_000) } }));
    other.reset();
    registry.collect(leases.at(-1));
  }
  assert.deepEqual([leases[length].isRevoked, leases.at(-1).isRevoked, await cached()], [true, false, before]);
  assert.ok(before > 14e6);
});

for (const [title, options] of Object.entries({
  'direct reads': { cacheBytes: 0 },
  'encryption, an archive and an upgrade': {
    encryptionKey: keyOf(1),
    archive: { storage: new SimulatedBucket() },
    version: 1,
    upgrade() {},
  },
})) {
  test(`a kept engine does not keep its earlier instances alive: ${title}`, async () => {
    setFlagsFromString('--expose-gc');
    const gc = runInNewContext('gc');
    const tenant = await Tenant.create({ options, onStream() {} });
    await tenant.use((db) => db.compact());
    await tenant.untilAsleep();
    const contexts = [];
    for (const kind of ['loaded', 'continued']) {
      assert.equal(await tenant.wake(), kind);
      await tenant.use((_, doc) => new Promise((resolve) => doc.live({ TableName }, resolve)));
      await tenant.put([contexts.length + 1]);
      // Lets the stream handler store its position.
      await tenant.root.advance(1_000);
      contexts.push(new WeakRef(tenant.root.instance.ctx));
    }
    // The simulation's own timers refer to the latest instance.
    await tenant.wake('B');
    const alive = () => contexts.map((context) => context.deref() !== undefined);
    for (let round = 0; round < 10 && alive().includes(true); round += 1) {
      await setImmediate();
      gc();
    }
    assert.deepEqual([alive(), await tenant.wake()], [[false, false], 'continued']);
  });
}

const { FIRST_SEED = 0, SEEDS = scaled(2, 20) } = process.env;
for (const seed of range(Number(FIRST_SEED), Number(FIRST_SEED) + Number(SEEDS))) {
  test(`the archive and onStream() get every write of both kinds of wake, seed ${seed}`, async () => {
    const { pick, below } = generator(seed);
    const [bucket, keys, handled, expected] = [new SimulatedBucket(), pick([keyOf(1), undefined]), new Set(), new Map()];
    const tenant = await Tenant.create({
      hasSqlite: seed % 3 > 0,
      options: { archive: { storage: bucket }, encryptionKey: keys },
      onStream: ({ Records }) => Records.map(({ dynamodb }) => handled.add(Number(dynamodb.NewImage.step?.N))),
    });
    const stepsOf = async (doc) => new Map((await scanAll(doc, TableName)).flatMap(({ id, step }) => (id ? [[id, step]] : [])));
    const kinds = new Set();
    for (const step of range(0, 40)) {
      kinds.add(await tenant.wake(pick([...'AAAAB'])));
      assert.deepEqual(await tenant.wait(stepsOf(tenant.doc)), expected);
      const id = 1 + below(8);
      await tenant.put([id], { step, text: noise(pick([1, 1, 1, 1, 3_000, 150_000])) });
      expected.set(id, step);
      if (below(6) === 0) bucket.fault = pick([() => undefined, () => 'lose request']);
      await tenant.root.advance(pick([0, 7, 12_000, 70_000]));
    }
    bucket.fault = () => undefined;
    await tenant.untilAsleep();
    assert.deepEqual(await tenant.wait(restore({ values: bucket.values, keys }, stepsOf)), expected);
    assert.deepEqual((await tenant.wait(tenant.db.status())).problems, []);
    assert.deepEqual([range(0, 40).filter((step) => !handled.has(step)), kinds.size], [[], 2]);
  });
}
