// Upgrades and exclusive subscriptions run in one instance at a time.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { host } from '../model/host.mjs';
import { FATES, raceHandlers, raceUpgrades } from '../model/leases.mjs';
import { preload } from '../support/preload.mjs';
import { generator } from '../support/random.mjs';
import { ObjectStore } from './hosts/object-store.mjs';
import { customAdapter } from './hosts/services.mjs';

host.installImmediates();
const { Snowglobe } = await import('snowglobe');
const { EXCLUSIVE, LEASED_AT, LEASES } = await import('../../released/leases.mjs');
const { TABLE, TableName } = await import('./store.mjs');

await preload(await import('snowglobe'));

function simulate(name, run) {
  const store = new ObjectStore(generator(name.length));
  const connect = () => {
    const connection = store.connect();
    return {
      connection,
      open: (options) => Snowglobe.open({ template: TABLE, ...options, storage: customAdapter(connection, {}) }),
    };
  };
  const open = (options) => connect().open(options);
  test(name, () => host.until(run({ store, open, random: store.random, check: assert.ok, deployment: { connect } })));
}

const put = (db, id) => db.documentClient().put({ TableName, Item: { id } });

for (const fate of FATES) {
  simulate(`competing upgrades: ${fate}`, (world) => raceUpgrades(world, fate));
  simulate(`competing handlers: ${fate}`, (world) => raceHandlers(world, fate));
}

for (const travelMs of [100, 300, 500]) {
  simulate(`a lower version's opening deletes no expired item, at a latency of ${travelMs} ms`, async ({ store, open }) => {
    const template = { ...TABLE, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } };
    const db = await open({ template, version: 1 });
    const expires = Math.floor(Date.now() / 1000) + 60;
    for (const id of ['expired', 'deleted']) await db.documentClient().put({ TableName, Item: { id, expires } });
    await db.compact();
    await db.documentClient().delete({ TableName, Key: { id: 'deleted' } });
    await db.close();
    const failing = (upgraded) => put(upgraded, 'upgraded').then(() => Promise.reject(new Error('a defect')));
    await assert.rejects(open({ template, version: 2, atomicUpgrade: false, upgrade: failing }), /a defect/);
    // A due cleanup precedes the rejection, and the TTL timer may fire between its steps.
    host.moveClock(25 * 3_600_000);
    store.travelMs = () => travelMs;
    await assert.rejects(open({ template, version: 1 }), { reason: 'newer' });
    let found;
    const upgrade = async (upgraded) => (found = await upgraded.documentClient().scan({ TableName }));
    await (await open({ template, version: 2, atomicUpgrade: false, upgrade })).close();
    assert.deepEqual(found.Items.map(({ id }) => id).sort(), ['expired', 'upgraded']);
  });
}

simulate('a failed upgrade locks out the previous version only if it has changed more than its lease', async ({ open }) => {
  const db = await open({ version: 1 });
  const fail = (use) => {
    const upgrade = async (upgraded) => {
      await host.sleep(7_000);
      await put(db, `${host.elapsed}`);
      await host.sleep(7_000);
      await use?.(upgraded);
      throw new Error('it fails');
    };
    return assert.rejects(open({ version: 2, atomicUpgrade: false, upgrade }), /it fails/);
  };
  await fail();
  await (await open({ version: 1 })).close();
  await fail((upgraded) => put(upgraded, 'b'));
  await assert.rejects(open({ version: 1 }), { reason: 'newer' });
  await db.close();
});

simulate('an upgrade completes although each commit takes longer than a lease', async ({ store }) => {
  const storage = customAdapter(store.connect(), {});
  const create = storage.create.bind(storage);
  let creates = 0;
  storage.create = async (key, value) => {
    assert.ok(++creates < 40);
    await host.sleep(16_000);
    return create(key, value);
  };
  const db = await Snowglobe.open({
    storage,
    template: TABLE,
    version: 1,
    atomicUpgrade: false,
    upgrade: (upgraded) => put(upgraded, 'a'),
  });
  assert.deepEqual([await db.version(), (await db.scan({ TableName })).Count], [1, 1]);
  await db.close();
});

simulate('an idle subscription writes nothing, and closing hands its lease over', async ({ store, open }) => {
  const [first, second, got] = [await open(), await open(), []];
  const subscribe = (db) => db.streams.subscribe(TableName, ({ Records }) => void got.push(Records.length), EXCLUSIVE);
  const subscription = subscribe(first);
  await put(first, 'a').then(() => subscription.drained());
  const keys = store.keys();
  await host.sleep(60_000);
  assert.deepEqual(store.keys(), keys);
  await put(first, 'b').then(() => subscription.drained());
  await first.close();
  const start = host.elapsed;
  await put(second, 'c').then(() => subscribe(second).drained());
  assert.deepEqual([got, host.elapsed - start < 1_000], [[1, 1, 1], true]);
  assert.throws(() => second.streams.subscribe(TableName, () => {}, { exclusive: true }), /name must be set/);
  await second.close();
});

for (const [title, options, expected] of [
  ['a named subscription runs in one instance', [{ name: 'mail' }, { name: 'mail' }], 1],
  ['one that is not exclusive runs in each', Array(2).fill({ name: 'mail', exclusive: false }), 2],
  ['an unnamed one runs in each', [{}, {}], 2],
]) {
  simulate(title, async ({ open }) => {
    const instances = [await open(), await open()];
    const calls = [];
    const handler = (event) => host.sleep(3_000).then(() => void calls.push(event));
    for (const [at, db] of instances.entries()) await db.streams.subscribe(TableName, handler, options[at]).drained();
    await put(instances[0], 'a');
    await host.sleep(30_000);
    assert.equal(calls.length, expected);
    for (const db of instances) await db.close();
  });
}

simulate('an outage at any storage call does not end an exclusive subscription', async ({ store, open }) => {
  const [db, writer, got] = [await open(), await open(), new Set()];
  db.on('storage', () => {});
  const subscription = db.streams.subscribe(
    TableName,
    ({ Records }) => void got.add(Records.at(-1).dynamodb.Keys.id.S),
    EXCLUSIVE,
  );
  await subscription.drained();
  for (let spared = 0; spared < 16; spared += 2) {
    await put(writer, `${spared}`);
    let calls = 0;
    store.faultOf = () => (calls++ < spared ? undefined : 'lost');
    await host.sleep(3_000);
    store.faultOf = () => undefined;
    await host.sleep(6_000);
    await subscription.drained();
    assert.ok(got.has(`${spared}`));
  }
  await Promise.all([db.close(), writer.close()]);
});

for (const [ageMs, waitMs] of [
  [10_000, 5_000],
  [20_000, 0],
  [-3_600_000, 15_000],
]) {
  simulate(`stored leases that are ${ageMs} ms old expire in ${waitMs} ms`, async ({ store, open }) => {
    for (const { key, value } of JSON.parse(readFileSync(LEASES))) store.set(key, new Uint8Array(Buffer.from(value, 'base64')));
    host.moveClock(LEASED_AT + ageMs - host.now);
    const [start, waits, db] = [host.elapsed, [], await open()];
    const note = () => void waits.push(host.elapsed - start);
    const [upgraded] = await Promise.all([
      open({ version: 1, atomicUpgrade: false, upgrade: note }),
      db.streams.subscribe(TableName, note, EXCLUSIVE).drained(),
    ]);
    assert.equal(waits.filter((ms) => ms >= waitMs && ms < waitMs + 3_000).length, 2, `${waits}`);
    await Promise.all([db.close(), upgraded.close()]);
  });
}
