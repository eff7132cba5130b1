// Global tables with a storage that fails, is slow or crashes, through the public API. The protocol's own cases are in tests/cluster/global.

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { MessageQueue } from '../../../target/js/emulator/regions/message-queue.js';
import { incompressibleString } from '../../support/incompressible.mjs';
import { scaled } from '../../support/scale.mjs';
import { AppendingStorage, CrashingStorage } from '../../support/storage.mjs';

const [A, B, C] = ['eu-west-1', 'eu-west-2', 'eu-central-1'];
const TableName = 'Orders';
const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};
const Create = (RegionName) => ({ Create: { RegionName } });
const EVENTUAL = { TableName, ReplicaUpdates: [Create(B)] };
const STRONG = { TableName, MultiRegionConsistency: 'STRONG', ReplicaUpdates: [Create(B), Create(C)] };
const WITNESSED = { ...STRONG, ReplicaUpdates: [Create(B)], GlobalTableWitnessUpdates: [Create(C)] };
const ADD_INDEX = {
  TableName,
  AttributeDefinitions: [{ AttributeName: 'v', AttributeType: 'N' }],
  GlobalSecondaryIndexUpdates: [
    {
      Create: {
        IndexName: 'byValue',
        KeySchema: [{ AttributeName: 'v', KeyType: 'HASH' }],
        Projection: { ProjectionType: 'ALL' },
      },
    },
  ],
};
const LATENCY = { cluster: { network: { latencyMs: [1, 20] } } };

/** A storage whose writes take a turn of the event loop, and fail for some regions. */
class RegionalStorage extends AppendingStorage {
  failing = [];

  async #write(key) {
    await new Promise(setImmediate);
    if (this.failing.some((region) => key.includes(`@${region}/`))) throw new Error('the disk is full');
  }
  async put(key, value) {
    await this.#write(key);
    return super.put(key, value);
  }
  async append(key, bytes) {
    await this.#write(key);
    return super.append(key, bytes);
  }
}

async function open(t, storage, options = {}, names = [A, B, C]) {
  const regions = await Snowglobe.openRegions(names, { name: 'shop', storage, clock: 'virtual', seed: 7, ...options });
  for (const db of regions) db.on('storage', () => {});
  t.after(() => regions.close().catch(() => {}));
  return regions;
}
async function create(t, storage, change, options) {
  const regions = await open(t, storage, options);
  await regions.get(A).createTable(TABLE);
  if (change !== undefined) await regions.get(A).updateTable(change);
  return regions;
}
const put = (db, v, id = 'a') => db.documentClient().put({ TableName, Item: { id, v } });
const get = async (db, id = 'a') => (await db.documentClient().get({ TableName, Key: { id }, ConsistentRead: true })).Item?.v;
const described = async (db) => (await db.describeTable({ TableName })).Table;
const replicas = async (db) => (await described(db)).Replicas?.map(({ RegionName }) => RegionName);

test('a crash leaves a transaction whole or absent in its own region', async (t) => {
  const storage = new RegionalStorage();
  const regions = await create(t, storage, EVENTUAL, LATENCY);
  await regions.replicated();
  const ids = ['a', 'b', 'c', 'd'];
  const TransactItems = ids.map((id) => ({ Put: { TableName, Item: { id, v: 1 } } }));
  storage.failing = [A];
  await assert.rejects(regions.get(A).documentClient().transactWrite({ TransactItems }), { name: 'InternalServerError' });
  await regions.replicated();
  // Any of these items that the other region stored would return to this one after a crash.
  const items = (db) => Promise.all(ids.map((id) => get(db, id)));
  assert.deepEqual(await items(regions.get(B)), Array(4).fill(undefined));

  storage.failing = [];
  await regions.get(A).flush();
  await regions.replicated();
  assert.deepEqual(await items(regions.get(B)), [1, 1, 1, 1]);
});

describe('opening with latency', () => {
  test('the first request finds all tables and indexes, also in a snapshot and in the past', async (t) => {
    const options = { storage: new MemoryStorage(), clock: 'virtual', history: 1 };
    const before = await Snowglobe.open(options);
    await before.createTable(TABLE);
    await before.updateTable(ADD_INDEX);
    await put(before, 1);
    before.cluster.advance(5_000);
    await put(before, 1, 'b');
    const [bytes, now] = [await before.snapshot(), before.cluster.describe().now];
    await before.close();
    const opened = await Snowglobe.open({ ...options, ...LATENCY });
    const restored = await Snowglobe.restore(bytes, { storage: 'memory', clock: 'virtual', ...LATENCY });
    const count = async (db) => (await db.scan({ TableName, IndexName: 'byValue' })).Count;
    assert.deepEqual([await count(opened), await count(restored)], [2, 2]);
    const past = await opened.at(now - 2_000);
    assert.equal(await count(past), 1);
    t.after(() => Promise.all([opened, restored, past].map((db) => db.close())));
  });

  test('global tables keep their replicas', async (t) => {
    for (const change of [EVENTUAL, STRONG, WITNESSED]) {
      const storage = new MemoryStorage();
      await (await create(t, storage, change)).close();
      const regions = await open(t, storage, LATENCY);
      await put(regions.get(A), 1);
      await regions.replicated();
      assert.equal(await get(regions.get(B)), 1);
      await regions.close();
      const table = await described((await open(t, storage)).get(A));
      assert.deepEqual(
        [table.Replicas.length, table.MultiRegionConsistency],
        [change.ReplicaUpdates.length, change.MultiRegionConsistency],
      );
    }
  });

  test('a replica can be created at once', async (t) => {
    const storage = new MemoryStorage();
    await (await create(t, storage)).close();
    const regions = await open(t, storage, LATENCY);
    await regions.get(A).updateTable(EVENTUAL);
    regions.get(A).cluster.advance(100);
    assert.deepEqual(await replicas(regions.get(B)), [A]);
  });
});

describe('a crash', () => {
  test('a replica whose storage has failed gets all items afterwards', async (t) => {
    const storage = new RegionalStorage();
    const regions = await create(t, storage, EVENTUAL);
    storage.failing = [B];
    const doc = regions.get(A).documentClient();
    for (let first = 0; first < 3_000; first += 25) {
      const puts = Array.from({ length: 25 }, (_, n) => ({
        PutRequest: { Item: { id: `${first + n}`, text: incompressibleString(1_000) } },
      }));
      await doc.batchWrite({ RequestItems: { [TableName]: puts } });
      regions.get(A).cluster.advance(5);
    }
    await regions.replicated();
    const again = await open(t, storage.recover());
    await again.replicated();
    assert.equal((await described(again.get(B))).ItemCount, 3_000);
  });

  for (const durability of ['strict', 'relaxed']) {
    test(`${durability}: a change of a table is stored in all regions when it is acknowledged`, async (t) => {
      const storage = new RegionalStorage();
      const regions = await create(t, storage, EVENTUAL, { durability });
      await regions.get(A).updateTable(ADD_INDEX);
      const alone = await open(t, storage.recover(), {}, [B]);
      assert.equal((await described(alone.get(B))).GlobalSecondaryIndexes.length, 1);
    });

    test(`${durability}: replicated() waits until the other regions have stored the writes`, async (t) => {
      const storage = new RegionalStorage();
      const regions = await create(t, storage, EVENTUAL, { durability });
      regions.setNetwork({ latencyMs: [50, 50] });
      await put(regions.get(A), 1);
      await regions.replicated();
      assert.equal(await get((await open(t, storage.recover(), {}, [B])).get(B)), 1);
    });
  }

  test('a region whose storage has failed gets a new replica and a new index afterwards', async (t) => {
    for (const isReplicaStored of [false, true]) {
      const storage = new RegionalStorage();
      const regions = await create(t, storage, isReplicaStored ? EVENTUAL : undefined);
      storage.failing = [B];
      if (!isReplicaStored) await regions.get(A).updateTable(EVENTUAL);
      await regions.get(A).updateTable(ADD_INDEX);
      await put(regions.get(A), 1);
      const again = await open(t, storage.recover());
      assert.deepEqual(await replicas(again.get(A)), [B]);
      assert.equal((await again.get(B).scan({ TableName, IndexName: 'byValue' })).Count, 1);
    }
  });

  test('the regions become equal, at whichever write the power fails', async (t) => {
    for (let failAt = 1, hasFailed = true; hasFailed; failAt += 1) {
      const storage = new CrashingStorage();
      Object.assign(storage, { isExclusive: true });
      const regions = await create(t, storage);
      storage.failAt = storage.changes + failAt;
      const acknowledged = {};
      await (async () => {
        await regions.get(A).updateTable(EVENTUAL);
        acknowledged.replica = true;
        await Promise.all([put(regions.get(B), 1), Promise.resolve().then(() => put(regions.get(A), 2))]);
        acknowledged.item = true;
        await regions.get(B).updateTable(ADD_INDEX);
        acknowledged.index = true;
      })().catch(() => {});
      hasFailed = storage.dead;
      const again = await open(t, storage.recover());
      await again.replicated();
      const state = async (db) => ({
        replica: (await replicas(db)) !== undefined,
        item: await get(db),
        index: (await described(db)).GlobalSecondaryIndexes?.length,
      });
      const found = await state(again.get(A));
      for (const done of Object.keys(acknowledged)) assert.ok(found[done], `write ${failAt}: the ${done} is lost`);
      if (found.replica) assert.deepEqual(await state(again.get(B)), found, `write ${failAt}`);
      else assert.deepEqual((await again.get(B).listTables()).TableNames, []);
    }
  });
});

describe('a STRONG table', () => {
  for (const [kind, change] of Object.entries({ 'three replicas': STRONG, 'a witness': WITNESSED })) {
    test(`${kind}: an acknowledged write is stored in two regions`, async (t) => {
      const storage = new RegionalStorage();
      const regions = await create(t, storage, change);
      regions.setNetwork({ latencyMs: [5, 20] });
      await put(regions.get(A), 1);
      storage.failing = [B];
      await put(regions.get(A), 2);
      assert.equal(await get((await open(t, storage.recover(), {}, [B, C])).get(B)), 2);
      // Its last stored state is out of date.
      await assert.rejects(get(regions.get(B)), { name: /^(InternalServerError|ServiceUnavailable)$/ });
      storage.failing = [B, C];
      await assert.rejects(put(regions.get(A), 3), { name: 'InternalServerError' });
    });
  }

  test('a virtual clock waits for a folder', async (t) => {
    const directory = await mkdtemp(join(tmpdir(), 'snowglobe-regions-'));
    const regions = await create(t, { directory }, STRONG);
    t.after(() => rm(directory, { recursive: true, force: true }));
    regions.setNetwork({ latencyMs: [50, 50] });
    const now = () => regions.get(A).cluster.describe().now;
    const begun = now();
    for (let v = 1; v <= 5; v += 1) await put(regions.get(A), v);
    assert.equal(now() - begun, 5 * 200);
    assert.equal(await get(regions.get(C)), 5);
  });

  test('what a consistent read has shown stays when the third region returns', async (t) => {
    const storage = new RegionalStorage();
    let regions = await create(t, storage, STRONG);
    regions.setNetwork({ latencyMs: [100, 100] });
    for (const [v, region] of [A, B].entries()) {
      const failed = assert.rejects(put(regions.get(region), v), { name: 'InternalServerError' });
      regions.get(region).cluster.advance(250);
      regions.cut(
        [region],
        [A, B, C].filter((other) => other !== region),
      );
      await failed;
    }
    await regions.close();
    for (const names of [
      [A, C],
      [A, B, C],
    ]) {
      regions = await open(t, storage, {}, names);
      assert.equal(await get(regions.get(A)), 0);
      await regions.close();
    }
  });
});

describe('a clock that was set back', () => {
  test('a write replaces an earlier one in all regions', async (t) => {
    for (const change of [EVENTUAL, STRONG]) {
      const storage = new MemoryStorage();
      let regions = await create(t, storage, change, { clock: () => Date.now() + 3_600_000 });
      await put(regions.get(A), 1);
      for (const writes of [true, false]) {
        await regions.close();
        regions = await open(t, storage, { clock: 'real' });
        if (writes) await put(regions.get(A), 2);
        await regions.replicated();
        assert.deepEqual([await get(regions.get(A)), await get(regions.get(B))], [2, 2]);
      }
    }
  });

  test('the PITR history has the writes in their order, also after another restart', async () => {
    const storage = new MemoryStorage();
    const start = Date.UTC(2031, 0, 1);
    const openAt = (ms) => Snowglobe.open({ storage, history: 1, clock: { virtual: start + ms } });
    const valueAt = async (db, ms) => {
      const past = await db.at(start + ms);
      return get(past).finally(() => past.close());
    };
    let db = await openAt(0);
    await db.createTable(TABLE);
    db.cluster.advance(100_000);
    await put(db, 1);
    await db.close();
    db = await openAt(10_000);
    db.cluster.advance(5_000);
    await put(db, 2);
    db.cluster.advance(5_000);
    for (const isReopened of [false, true]) {
      if (isReopened) db = await openAt(200_000);
      const values = [await valueAt(db, 5_000), await valueAt(db, 12_000), await valueAt(db, 18_000)];
      assert.deepEqual(values, [undefined, 1, 2]);
      await db.close();
    }
  });
});

describe('changeKey() in one region', () => {
  const [former, next] = [1, 2].map((byte) => new Uint8Array(32).fill(byte));
  const opens = (storage, encryptionKey) =>
    Snowglobe.openRegions([A, B, C], { name: 'shop', storage, encryptionKey }).then(
      (regions) => get(regions.get(B)).finally(() => regions.close()),
      (error) => error.reason,
    );

  async function interruptEachWrite(t, newStorage) {
    for (let failAt = 1, hasFailed = true; hasFailed; failAt += 1) {
      const storage = newStorage();
      const regions = await create(t, storage, EVENTUAL, { encryptionKey: former });
      await put(regions.get(A), 1);
      await regions.replicated();
      storage.failAt = storage.changes + failAt;
      hasFailed = await regions
        .get(B)
        .changeKey(next)
        .then(
          () => false,
          () => true,
        );
      // The key that opens them first becomes the only one.
      for (const keys of [
        [next, former],
        [former, next],
      ]) {
        const found = storage.recover();
        const results = [await opens(found, keys[0]), await opens(found, keys[1])];
        assert.deepEqual(results.toSorted(), [1, 'key'], `write ${failAt}`);
        if (!hasFailed) assert.equal(results[keys.indexOf(next)], 1);
      }
    }
  }

  test('changes the key of all, and one of the two keys opens them if it is interrupted', (t) =>
    interruptEachWrite(t, () => new AppendingStorage()));

  test('does so without a lock too, where two of them follow deleted databases', (t) => {
    const tombstones = [B, C].map((region) => [`shop@${region}/term/00000002-deleted`, new Uint8Array(1)]);
    return interruptEachWrite(t, () => new CrashingStorage({ entries: new Map(tombstones) }));
  });
});

describe('messages that wait behind a cut', () => {
  test('their queue reads each of them a constant number of times', () => {
    const queue = new MessageQueue();
    const count = 10_000;
    let reads = 0;
    const oldestOf = (due) => (due % 100 === 99 ? due - 50 : due);
    for (let due = 0; due < count; due += 1) {
      queue.push({
        due,
        get oldest() {
          reads += 1;
          return oldestOf(due);
        },
      });
    }
    for (let due = 0; due < count; due += 1) {
      assert.equal(queue.oldest, Math.min(due, oldestOf(due - (due % 100) + 99)));
      assert.deepEqual([queue.last.due, queue.shift().due], [count - 1, due]);
    }
    assert.deepEqual([queue.first, queue.oldest, reads], [undefined, Number.POSITIVE_INFINITY, 2 * count]);
  });

  test('heal() delivers all of them', async (t) => {
    const regions = await create(t, 'memory', EVENTUAL);
    regions.cut([A], [B]);
    const doc = regions.get(A).documentClient();
    const count = scaled(2_000, 16_000);
    for (let n = 0; n < count; n += 1) await doc.put({ TableName, Item: { id: `${n}` } });
    regions.heal();
    await regions.replicated();
    assert.equal((await described(regions.get(B))).ItemCount, count);
  });
});
