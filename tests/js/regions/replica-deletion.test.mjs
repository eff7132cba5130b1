// The remaining replicas keep the writes of a deleted one.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { attribute, key } from '../../support/definitions.mjs';

const REGIONS = ['us-east-1', 'us-east-2', 'us-west-2'];
const TableName = 'Carts';
const TABLE = { TableName, BillingMode: 'PAY_PER_REQUEST', AttributeDefinitions: [attribute('id')], KeySchema: [key('id')] };

const updates = (action, names) => names.map((RegionName) => ({ [action]: { RegionName } }));
const put = (db, id, n) => db.documentClient().put({ TableName, Item: { id, n } });
const read = async (db, id) => (await db.documentClient().get({ TableName, Key: { id }, ConsistentRead: true })).Item?.n;

async function open(t, names, options) {
  const regions = await Snowglobe.openRegions(names, { storage: 'memory', clock: 'virtual', seed: 1, ...options });
  t.after(() => regions.close());
  return regions;
}

async function openGlobal(t, names, options) {
  const regions = await open(t, names, options);
  const [first] = regions;
  await first.createTable(TABLE);
  for (const update of updates('Create', names.slice(1))) {
    first.cluster.advance(60_000);
    await first.updateTable({ TableName, ReplicaUpdates: [update] });
  }
  first.cluster.advance(60_000);
  await regions.replicated();
  return regions;
}

const removeLast = (dbs) => dbs[0].updateTable({ TableName, ReplicaUpdates: updates('Delete', [REGIONS[dbs.length - 1]]) });
const DELETIONS = { UpdateTable: removeLast, DeleteTable: (dbs) => dbs.at(-1).deleteTable({ TableName }) };
const NETWORKS = {
  slow: (regions) => regions.setNetwork({ latencyMs: [60_000, 60_000] }),
  partitioned: (regions, names) => regions.cut(names.slice(0, -1), names.slice(-1)),
};

for (const [operation, remove] of Object.entries(DELETIONS)) {
  describe(operation, () => {
    for (const [network, impair] of Object.entries(NETWORKS)) {
      for (const names of [REGIONS.slice(0, 2), REGIONS]) {
        test(`keeps the last writes of one of ${names.length} replicas, in a ${network} network`, async (t) => {
          const options = { name: 'shop', storage: new MemoryStorage() };
          const regions = await openGlobal(t, names, options);
          const dbs = [...regions];
          const [first, last] = [dbs[0], dbs.at(-1)];
          await put(first, 'deleted', 1);
          await regions.replicated();
          impair(regions, names);
          await put(first, 'replaced', 1);
          await put(last, 'replaced', 2);
          await put(last, 'outdated', 1);
          await put(first, 'outdated', 2);
          await last.documentClient().delete({ TableName, Key: { id: 'deleted' } });
          await last.documentClient().transactWrite({ TransactItems: [{ Put: { TableName, Item: { id: 'new', n: 2 } } }] });
          await remove(dbs);
          assert.deepEqual((await last.listTables({})).TableNames, []);
          await regions.close();
          const reopened = await open(t, names, options);
          await reopened.replicated();
          for (const db of [...reopened].slice(0, -1)) {
            const values = await Promise.all(['replaced', 'outdated', 'new', 'deleted'].map((id) => read(db, id)));
            assert.deepEqual(values, [2, 2, 2, undefined]);
          }
        });
      }
    }

    for (const isPersistent of [false, true]) {
      test(`ends with its response under latency within a region, ${isPersistent ? 'with' : 'without'} a storage`, async (t) => {
        for (let seed = 1; seed <= 8; seed += 1) {
          const options = { seed, ...(isPersistent && { name: 'shop', storage: new MemoryStorage() }) };
          const names = REGIONS.slice(0, seed > 4 ? 3 : 2);
          let regions = await openGlobal(t, names, { ...options, cluster: { network: { latencyMs: [2 * seed, 2 * seed] } } });
          const dbs = [...regions];
          if (seed % 2 === 0) regions.setNetwork({ latencyMs: [1000, 1000] });
          const last = dbs.at(-1);
          await put(last, 'a', 1);
          await last.documentClient().transactWrite({ TransactItems: [{ Put: { TableName, Item: { id: 'a', n: 2 } } }] });
          await remove(dbs);
          assert.deepEqual((await last.listTables({})).TableNames, [], `seed ${seed}`);
          const remaining = names.slice(0, -1);
          if (isPersistent) {
            await regions.close();
            regions = await open(t, remaining, options);
          }
          for (const db of remaining.map((name) => regions.get(name))) {
            const { Replicas = [] } = (await db.describeTable({ TableName })).Table;
            assert.deepEqual([Replicas.length, await read(db, 'a')], [remaining.length - 1, 2], `seed ${seed}`);
          }
        }
      });
    }

    test('counts a write that loses to one of the deleted replica once', async (t) => {
      const regions = await openGlobal(t, REGIONS);
      const dbs = [...regions];
      regions.setNetwork({ latencyMs: [100, 100] });
      await put(dbs[0], 'a', 1);
      await put(dbs[2], 'a', 2);
      await remove(dbs);
      await regions.replicated();
      assert.equal(regions.lostWrites, 1);
    });

    test('lets no late write of the deleted replica replace a newer one', async (t) => {
      const regions = await openGlobal(t, REGIONS.slice(0, 2));
      const dbs = [...regions];
      regions.setNetwork({ latencyMs: [100, 100] });
      await put(dbs[1], 'a', 1);
      await remove(dbs);
      assert.equal(await read(dbs[0], 'a'), 1);
      await put(dbs[0], 'a', 2);
      await dbs[0].updateTable({ TableName, ReplicaUpdates: updates('Create', [REGIONS[1]]) });
      await regions.replicated();
      assert.deepEqual([await read(dbs[0], 'a'), await read(dbs[1], 'a')], [2, 2]);
    });
  });
}

test('a replica that stays DELETING during thousands of writes brings back no older item', async (t) => {
  const regions = await openGlobal(t, REGIONS, { cluster: { transientStates: true } });
  const dbs = [...regions];
  await put(dbs[2], 'a', 1);
  await regions.replicated();
  await removeLast(dbs);
  await put(dbs[0], 'a', 2);
  for (let id = 0; id < 3000; id += 1) await put(dbs[0], `${id}`, 0);
  dbs[0].cluster.advance(60_000);
  await regions.replicated();
  assert.deepEqual((await dbs[2].listTables({})).TableNames, []);
  assert.deepEqual([await read(dbs[0], 'a'), await read(dbs[1], 'a')], [2, 2]);
});

async function openStrong(t, options) {
  const regions = await open(t, REGIONS, options);
  const [first] = regions;
  await first.createTable(TABLE);
  first.cluster.advance(20_000);
  await first.updateTable({ TableName, MultiRegionConsistency: 'STRONG', ReplicaUpdates: updates('Create', REGIONS.slice(1)) });
  first.cluster.advance(20_000);
  await regions.replicated();
  return regions;
}

for (const transientStates of [false, true]) {
  test(`the last replica of a STRONG table has a write whose quorum it missed, transientStates: ${transientStates}`, async (t) => {
    const regions = await openStrong(t, { cluster: { transientStates } });
    const [first, second] = regions;
    regions.cut(REGIONS.slice(0, 1), REGIONS.slice(1));
    await put(second, 'a', 1);
    await first.updateTable({ TableName, ReplicaUpdates: updates('Delete', REGIONS.slice(1)) });
    assert.equal(await read(first, 'a'), 1);
  });
}

test('one advance of the clock creates both replicas of a stored table, and another deletes them', async (t) => {
  const regions = await openStrong(t, { name: 'shop', storage: new MemoryStorage(), cluster: { transientStates: true } });
  const [first, ...others] = regions;
  for (const db of others) assert.equal((await db.describeTable({ TableName })).Table.TableStatus, 'ACTIVE');
  regions.cut(REGIONS.slice(0, 1), REGIONS.slice(1));
  await put(others[0], 'a', 1);
  await first.updateTable({ TableName, ReplicaUpdates: updates('Delete', REGIONS.slice(1)) });
  first.cluster.advance(60_000);
  assert.equal((await first.describeTable({ TableName })).Table.Replicas, undefined);
});
