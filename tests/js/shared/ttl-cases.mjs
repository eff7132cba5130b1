// TTL on hosts that run only during requests. The package detects a Worker when it is imported, so each host has a test file.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incompressibleString } from '../../support/incompressible.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { host } from '../model/host.mjs';
import { load } from '../support/compiled.mjs';
import { preload } from '../support/preload.mjs';
import { generator } from '../support/random.mjs';
import { ObjectStore } from './hosts/object-store.mjs';
import { customAdapter } from './hosts/services.mjs';

const { TableName } = ID_TABLE;
const TimeToLiveSpecification = { Enabled: true, AttributeName: 'expires' };
const TABLE = { ...ID_TABLE, TimeToLiveSpecification };
const LIFE_MS = 60_000;
const COLD_CALLS_MAX = 45;

const range = (length) => Array.from({ length }, (_, at) => at);

let snowglobe;

/** Instances on one store. None of their timers fires between requests. */
class Fleet {
  store = new ObjectStore(generator(1));
  template = TABLE;
  quota = Number.POSITIVE_INFINITY;
  calls = [];
  fails = () => false;
  #ids = 0;
  #instances = new Set();

  constructor(newHost) {
    this.newHost = newHost;
    this.store.faultOf = (call) => {
      this.calls.push(call);
      return this.fails(call) ? 'lost' : undefined;
    };
  }

  get bytes() {
    return [...this.store.values.values()].reduce((sum, { length }) => sum + length, 0);
  }

  /** Its first request opens the database. */
  instance(options) {
    const [compute, connection] = [this.newHost(), this.store.connect()];
    const storage = customAdapter(connection, { supportsGetRange: true });
    for (const [method, write] of Object.entries({ put: storage.put, create: storage.create })) {
      storage[method] = async (key, value) => {
        if (this.bytes + value.length > this.quota) throw new snowglobe.StorageError('full', 'the store is full');
        return write(key, value);
      };
    }
    let db;
    const instance = {
      request: (handler) =>
        compute.invoke(async () => {
          db ??= await snowglobe.Snowglobe.open({ storage, template: this.template, ...options });
          db.on('storage', () => {});
          return handler(db);
        }),
      vanish: async () => {
        this.#instances.delete(instance);
        connection.isDead = true;
        await compute.invoke(() => db?.close().catch(() => {}));
      },
    };
    this.#instances.add(instance);
    return instance;
  }

  cold(handler, options) {
    const { request, vanish } = this.instance(options);
    return request(handler).finally(vanish);
  }

  /** A handler that writes new items. Their order of expiry is not that of their blocks. */
  write(count, { table = TableName, bytes = 100, lifeMs = LIFE_MS } = {}) {
    const put = (id) => ({
      PutRequest: {
        Item: { id, text: incompressibleString(bytes, id), expires: Math.floor((Date.now() + lifeMs) / 1000) - (id % 30) },
      },
    });
    const batch = (at) => ({ RequestItems: { [table]: range(Math.min(25, count - 25 * at)).map(() => put(++this.#ids)) } });
    return (db) => Promise.all(range(Math.ceil(count / 25)).map((at) => db.documentClient().batchWrite(batch(at))));
  }

  /** Leaves expired items in segments. */
  async backlog(count, options) {
    await this.cold((db) => this.write(count, options)(db).then(() => db.compact()));
    host.moveClock(2 * LIFE_MS);
  }

  count(table = TableName) {
    return this.cold(async (db) => (await db.describeTable({ TableName: table })).Table.ItemCount);
  }

  async callsOf(work) {
    this.calls = [];
    await work();
    return [...this.calls];
  }

  async stop() {
    for (const { vanish } of this.#instances) await vanish();
  }
}

async function streamOf(db) {
  const StreamArn = (await db.describeTable({ TableName })).Table.LatestStreamArn;
  const records = [];
  for (const { ShardId } of (await db.describeStream({ StreamArn })).StreamDescription.Shards) {
    const { ShardIterator } = await db.getShardIterator({ StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' });
    records.push(...(await db.getRecords({ ShardIterator })).Records);
  }
  return records;
}

const increment = async (db) => {
  const update = { UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 }, ReturnValues: 'ALL_NEW' };
  return (await db.documentClient().update({ TableName: 'Counters', Key: { id: 0 }, ...update })).Attributes.n;
};
const WITH_COUNTERS = [TABLE, { ...ID_TABLE, TableName: 'Counters' }];

const CASES = {
  async 'cold instances bound the items and the stored bytes of batch writes'(fleet) {
    const sizes = [];
    for (const _ of range(36)) {
      await fleet.cold(fleet.write(50, { bytes: 2_000 }));
      sizes.push(fleet.bytes);
      host.moveClock(2 * LIFE_MS);
    }
    assert.equal(await fleet.count(), 50);
    assert.ok(Math.max(...sizes.slice(18)) < 1.25 * Math.max(...sizes.slice(0, 18)), `${sizes}`);
  },

  async 'a cold write deletes a small part of a large backlog, and a reader writes nothing'(fleet) {
    await fleet.backlog(3_000, { bytes: 1_000 });
    assert.deepEqual(
      (await fleet.callsOf(() => fleet.count())).filter(({ key, isWrite }) => isWrite && !key.endsWith('/head/00000000')),
      [],
    );
    for (const n of range(10)) {
      const { length } = await fleet.callsOf(() => fleet.cold(fleet.write(1)));
      assert.ok(length <= COLD_CALLS_MAX, `${length} calls`);
      assert.equal(await fleet.count(), 3_000 - 7 * (n + 1));
    }
  },

  async 'one table among many keeps up, and the others are emptied'(fleet) {
    const others = range(8).map((n) => `Other${n}`);
    fleet.template = [TABLE, ...others.map((name) => ({ ...TABLE, TableName: name }))];
    await fleet.cold((db) => Promise.all(others.map((table) => fleet.write(5, { table })(db))));
    for (const _ of others) {
      host.moveClock(2 * LIFE_MS);
      await fleet.cold(fleet.write(25));
      assert.equal(await fleet.count(), 25);
    }
    for (const table of others) assert.equal(await fleet.count(table), 0);
  },

  async 'conflicting instances delete each item once, with a stream record'(fleet) {
    fleet.template = { ...TABLE, StreamSpecification: { StreamEnabled: true, StreamViewType: 'OLD_IMAGE' } };
    await fleet.backlog(20);
    const instances = range(4).map(() => fleet.instance());
    for (const _ of range(10)) {
      host.moveClock(2 * LIFE_MS);
      await Promise.all(instances.map(({ request }) => request(fleet.write(5))));
    }
    assert.equal(await fleet.count(), 20);
    const removals = (await fleet.cold(streamOf)).filter(({ eventName }) => eventName !== 'INSERT');
    assert.deepEqual(
      removals.map(({ dynamodb }) => dynamodb.Keys.id.N - 1).sort((a, b) => a - b),
      range(200),
    );
    for (const { userIdentity, dynamodb } of removals) {
      assert.equal(userIdentity.PrincipalId, 'dynamodb.amazonaws.com');
      assert.ok(dynamodb.ApproximateCreationDateTime >= dynamodb.OldImage.expires.N * 1000);
    }
  },

  async 'one warm instance empties a backlog, and then writes in two calls'(fleet) {
    await fleet.backlog(300);
    const { request } = fleet.instance();
    const write = () => request(fleet.write(1, { lifeMs: 1e9 }));
    for (const _ of range(20)) await write().then(() => host.sleep(6_000));
    assert.equal(await fleet.count(), 20);
    assert.equal((await fleet.callsOf(write)).length, 2);
  },

  async 'a clock that stands still within each request'(fleet) {
    await fleet.backlog(20);
    const now = Date.now();
    await fleet.cold(fleet.write(10), { clock: () => now });
    assert.equal(await fleet.count(), 10);
  },

  async 'TTL that is enabled on stored items'(fleet) {
    fleet.template = ID_TABLE;
    await fleet.backlog(6_000, { bytes: 1_000 });
    await fleet.cold((db) => db.updateTimeToLive({ TableName, TimeToLiveSpecification }));
    for (const _ of range(10)) await fleet.cold(fleet.write(25));
    assert.ok((await fleet.count()) < 6_000);
  },

  async 'the expired keys of openKv() are deleted'(fleet) {
    const { kvTable, openKv } = await load('entries/kv-client.js');
    fleet.template = kvTable;
    for (const n of range(5)) {
      host.moveClock(2 * LIFE_MS);
      await fleet.cold((db) => openKv(db).set(`session:${n}`, n, { ttlMs: LIFE_MS }));
    }
    assert.equal(await fleet.count(fleet.template.TableName), 1);
  },

  async 'blocks that fail or hang neither fail nor repeat a write'(fleet) {
    fleet.template = WITH_COUNTERS;
    await fleet.backlog(5);
    const isBlock = ({ key }) => key.includes('/segment/');
    const faults = [() => (fleet.fails = isBlock), () => (fleet.store.travelMs = (call) => (isBlock(call) ? 1e6 : 1))];
    for (const [n, inject] of faults.entries()) {
      assert.equal(await fleet.cold((db) => inject() && increment(db), { readTimeoutMs: 4_000 }), n + 1);
      [fleet.fails, fleet.store.travelMs] = [() => false, () => 1];
    }
    assert.deepEqual([await fleet.count(), await fleet.cold(increment), await fleet.count()], [5, 3, 0]);
  },

  async 'a damaged block does not keep the other items'(fleet) {
    fleet.template = WITH_COUNTERS;
    await fleet.backlog(200, { bytes: 300 });
    const [segment] = fleet.store
      .keys('snowglobe/segment/')
      .map((key) => fleet.store.values.get(key))
      .sort((a, b) => b.length - a.length);
    segment[segment.length >> 1] ^= 1;
    for (const n of range(10)) assert.equal(await fleet.cold(increment), n + 1);
    const left = await fleet.count();
    assert.ok(left > 6 && left < 100, `${left} items`);
  },

  async 'deletions that do not fit do not fail a write that does'(fleet) {
    fleet.template = WITH_COUNTERS;
    await fleet.cold((db) => fleet.write(40, { bytes: 100_000, lifeMs: 1e9 })(db));
    await fleet.backlog(6, { bytes: 100_000 });
    fleet.quota = fleet.bytes + 50_000;
    assert.equal(await fleet.cold(increment), 1);
  },

  async 'a store that is full of expired items accepts a write'(fleet) {
    fleet.quota = 2 ** 20;
    const write = () => fleet.cold(fleet.write(1, { bytes: 40_000 }));
    await assert.rejects(async () => {
      for (;;) await write();
    }, /The storage is full/);
    host.moveClock(2 * LIFE_MS);
    await write();
    assert.equal(await fleet.count(), 1);
  },
};

/** `newHost` returns a host of hosts/compute.mjs. */
export async function testTtl(newHost, moreCases = {}) {
  snowglobe = await load('entries/node.js');
  await load('entries/kv-client.js');
  await preload(snowglobe);
  for (const [name, run] of Object.entries({ ...CASES, ...moreCases })) {
    const fleet = new Fleet(newHost);
    test(name, () => host.until(run(fleet).finally(() => fleet.stop())));
  }
}
