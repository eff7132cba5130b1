// Instances that take turns on a chained store, as they do behind a load balancer. Time is virtual, so the waits are exact.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scaled } from '../../support/scale.mjs';
import { host } from '../model/host.mjs';
import { load } from '../support/compiled.mjs';
import { preload } from '../support/preload.mjs';
import { generator } from '../support/random.mjs';
import { ObjectStore } from './hosts/object-store.mjs';
import { chainedAdapter } from './hosts/services.mjs';

host.installImmediates();
const entry = await load('entries/node.js');
const { chainedStores } = await load('database/storage/chained-store.js');
const { EngineFactory } = await load('database/shared-log/engines.js');
await preload(entry);

const TRIP_MS = 10;
const TableName = 'Things';
const key = (AttributeName, KeyType) => ({ AttributeName, KeyType });
const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: ['pk', 'sk', 'rank'].map((AttributeName) => ({ AttributeName, AttributeType: 'N' })),
  KeySchema: [key('pk', 'HASH'), key('sk', 'RANGE')],
  LocalSecondaryIndexes: [
    { IndexName: 'local', KeySchema: [key('pk', 'HASH'), key('rank', 'RANGE')], Projection: { ProjectionType: 'ALL' } },
  ],
  GlobalSecondaryIndexes: [{ IndexName: 'global', KeySchema: [key('rank', 'HASH')], Projection: { ProjectionType: 'ALL' } }],
  TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' },
};

function simulate(name, run, seed = 1) {
  const store = new ObjectStore(generator(seed));
  store.travelMs = () => TRIP_MS / 2;
  const opened = new Set();
  async function open(options) {
    const storage = chainedAdapter(store.connect(), {}, (adapter) => chainedStores.set(adapter, async () => adapter));
    const db = await entry.Snowglobe.open({ template: TABLE, ...options, storage });
    opened.add(db);
    return { db, doc: db.documentClient({ params: { TableName } }) };
  }
  test(name, async (t) => {
    const loads = t.mock.method(EngineFactory.prototype, 'load').mock;
    const closeAll = () => Promise.all([...opened].map((db) => db.close()));
    await host.until(run({ t, store, open, random: store.random, loads }).finally(closeAll));
  });
}

async function instances(open, count, options) {
  const all = [];
  while (all.length < count) all.push(await open(options));
  return all;
}

const increment = ({ doc }) =>
  doc.update({ Key: { pk: 0, sk: 0 }, UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 } });

async function tripsOf(write) {
  const start = host.elapsed;
  await write();
  return (host.elapsed - start) / TRIP_MS;
}

async function checkMean(t, { doc }, trips, limit) {
  const mean = trips.reduce((sum, each) => sum + each) / trips.length;
  t.diagnostic(`${mean.toFixed(2)} round trips per write`);
  assert.ok(mean <= limit, `${mean} round trips`);
  assert.equal((await doc.get({ Key: { pk: 0, sk: 0 }, ConsistentRead: true })).Item.n, trips.length);
}

for (const [count, limit] of [
  [1, 1.2],
  [2, 2.5],
  [16, 2.5],
]) {
  simulate(`${count} in turn: a write waits for at most ${limit} round trips`, async ({ t, open, loads }) => {
    const [all, trips] = [await instances(open, count), []];
    loads.resetCalls();
    for (let at = 0; at < scaled(200, 400); at += 1) {
      trips.push(await tripsOf(() => increment(all[at % count])));
      await host.sleep(50);
    }
    // Each instance replays the log after its first lost slot and after each checkpoint.
    assert.ok(loads.callCount() <= scaled(5, 8) * count, `${loads.callCount()} replays`);
    await checkMean(t, all[0], trips, limit);
  });
}

simulate(
  '4 instances with 200 random writes a second: a write waits for at most 14 round trips',
  async ({ t, open, random }) => {
    const [all, writes] = [await instances(open, 4), []];
    for (let at = 0; at < scaled(400, 800); at += 1) {
      const instance = random.pick(all);
      writes.push(tripsOf(() => increment(instance)));
      await host.sleep(-5 * Math.log(1 - random.next()));
    }
    await checkMean(t, all[0], await Promise.all(writes), 14);
  },
);

simulate('while the store hangs, a write fails after one timeout, and stale reads continue', async ({ open, store }) => {
  const [first, second] = await instances(open, 2, { readTimeoutMs: 2_000, staleMs: 60_000 });
  for (const instance of [first, second, first, second, first]) await increment(instance).then(() => host.sleep(50));
  first.db.on('storage', () => {});
  store.travelMs = () => 10_000;
  const write = tripsOf(() => assert.rejects(increment(first)));
  assert.ok((await tripsOf(() => first.doc.get({ Key: { pk: 1, sk: 1 } }))) <= 220);
  assert.ok((await write) <= 220, `${await write}`);
  const rejected = await tripsOf(() => assert.rejects(increment(first), { name: 'ServiceUnavailable' }));
  assert.ok(rejected < 10, `${rejected}`);
  store.travelMs = () => TRIP_MS / 2;
  await host.sleep(20_000);
  await increment(first);
});

/** All that an engine shows of its state. */
async function stateOf({ db, doc }) {
  const scans = [];
  for (const IndexName of [undefined, 'local', 'global'])
    scans.push((await doc.scan({ IndexName, ConsistentRead: IndexName !== 'global' })).Items);
  const { storedBytes, runs } = await db.storageStats();
  return { scans, storedBytes, runs, cleanupDue: db.session.engine.cleanupDue() };
}

for (let seed = Number(process.env.FIRST_SEED ?? 1), end = seed + scaled(1, 20); seed < end; seed += 1) {
  const run = async ({ open, random, loads }) => {
    const options = { cacheBytes: random.pick([0, undefined]) };
    const all = await instances(open, 3, options);
    const Key = () => ({ pk: random.below(4), sk: random.below(4) });
    const Item = () => ({
      ...Key(),
      text: 'ab'.repeat(random.pick([0, 2_000])),
      ...random.pick([{}, { rank: random.below(3) }]),
      ...random.pick([{}, { expires: Math.floor(host.now / 1000) + random.pick([20, 3_600]) }]),
    });
    const transactions = [];
    const transact = ({ doc }, request) => doc.transactWrite(request);
    const steps = [
      ({ doc }) => doc.put({ Item: Item() }),
      ({ doc }) => Promise.all([1, 2, 3].map(() => doc.put({ Item: Item() }))),
      ({ doc }) => doc.delete({ Key: Key() }),
      (instance) => {
        const Update = { TableName, Key: { pk: 9, sk: 9 }, UpdateExpression: 'ADD n :one' };
        const TransactItems = [
          { Put: { TableName, Item: Item() } },
          { Update: { ...Update, ExpressionAttributeValues: { ':one': 1 } } },
        ];
        transactions.push({ TransactItems, ClientRequestToken: `token ${transactions.length}` });
        return transact(instance, transactions.at(-1));
      },
      (instance) => transactions.length > 0 && transact(instance, random.pick(transactions)),
    ];
    let [followed, replayed] = [0, 0];
    for (let step = 1; step <= 60; step += 1) {
      for (const instance of [random.pick(all), random.pick(all)]) await random.pick(steps)(instance);
      if (step % 20 === 10) await random.pick(all).db.compact();
      // Sweeps run at multiples of five seconds, and none may fall between the two states.
      await host.sleep(step % 15 === 0 ? 30_000 : 50);
      if (host.now % 5_000 > 3_500 || host.now % 5_000 < 500) await host.sleep(2_000);
      const before = loads.callCount();
      const state = await stateOf(random.pick(all));
      [followed, replayed] = [followed + 1, replayed + loads.callCount() - before];
      const fresh = await open(options);
      assert.deepEqual(state, await stateOf(fresh), `step ${step}`);
      await fresh.db.close();
    }
    assert.ok(replayed < followed / 3, `${replayed} of ${followed} reads have replayed the log`);
    const [{ db, doc }] = all;
    assert.equal((await doc.get({ Key: { pk: 9, sk: 9 }, ConsistentRead: true })).Item.n, transactions.length);
    await db.compact();
    assert.deepEqual(await db.verify(), []);
  };
  simulate(`an engine that applies writes in place has the state of a replay, seed ${seed}`, run, seed);
}
