// Writes that wait for merges must not hold up a lease, or wait for the backoff of an outage. Time is simulated.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incompressibleBytes } from '../../support/incompressible.mjs';
import { host } from '../model/host.mjs';
import { preload } from '../support/preload.mjs';

host.installImmediates();
const { Snowglobe } = await import('snowglobe');
const { defineTable } = await import('snowglobe/schema');
const { Store, TableName } = await import('./store.mjs');

await preload(await import('snowglobe'));

const template = defineTable(TableName, { key: ['id'], indexes: { ByA: ['a'], ByB: ['b'] } });
const itemOf = (id) => ({ id: `${id}`, a: `a${id}`, b: `b${id}`, data: incompressibleBytes(40_000) });
const write = (db, length) =>
  Promise.all(Array.from({ length }, (_, id) => db.documentClient().put({ TableName, Item: itemOf(id) })));
const outage = () => Promise.reject(new Error('the store is down'));

async function open(store, options) {
  const storage = Object.assign(store.adapter(), { maxValueBytes: 2 ** 20 });
  const db = await Snowglobe.open({ template, cacheBytes: 2 ** 20, version: 1, storage, ...options });
  db.on('storage', () => {});
  return { db, storage: options?.storage ?? storage };
}

function kill({ db, storage }) {
  storage.before = outage;
  return db.close().catch(() => {});
}

/** Its merges are behind. */
const lagging = new Store();
await host.until(
  open(lagging).then(async (writer) => {
    for (let pass = 0; pass < 3; pass += 1) await write(writer.db, 100);
    await kill(writer);
  }),
);

const simulate = (name, run) => test(name, () => host.until(run(new Store(new Map(lagging.values)))));

simulate('an upgrade keeps its lease while its writes wait for merges', async (store) => {
  const storage = Object.assign(store.adapter(), { maxValueBytes: 2 ** 20, before: () => host.sleep(150) });
  const [upgraders, began] = [[], host.elapsed];
  let rival;
  const upgrade = async (db) => {
    upgraders.push('first');
    rival = open(store, { version: 2, atomicUpgrade: false, upgrade: () => void upgraders.push('rival') });
    await write(db, 250);
  };
  await Promise.all([await open(store, { storage, version: 2, atomicUpgrade: false, upgrade }), await rival].map(kill));
  assert.deepEqual(upgraders, ['first']);
  assert.ok(host.elapsed - began > 20_000, 'the upgrade outlasts a lease');
});

simulate("an instance's first write does not wait for the backoff of a failed read", async (store) => {
  const { db, storage } = await open(store);
  storage.before = outage;
  await assert.rejects(db.listTables());
  const began = host.elapsed;
  storage.before = undefined;
  const puts = Array.from({ length: 25 }, (_, id) => ({
    PutRequest: { Item: { id: `${id}`, data: incompressibleBytes(350_000) } },
  }));
  await db.documentClient().batchWrite({ RequestItems: { [TableName]: puts } });
  assert.ok(host.elapsed - began < 1_000, `${host.elapsed - began} ms`);
  await kill({ db, storage });
});
