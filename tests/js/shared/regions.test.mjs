// In a shared store, a region keeps a single owner, and any other database with an `@` in its name is shared.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { Store, TABLE, TableName } from './store.mjs';

const TENANT = { name: 'shop@tenant-7' };
const encryptionKey = new Uint8Array(32);

async function assertShared(t, store, options, before = 0) {
  const [a, b] = await Promise.all([store.open(t, options), store.open(t, options)]);
  for (const instance of [a, b, a, b]) await instance.increment();
  assert.equal((await a.get('counter')).n, before + 4);
}

async function incrementOnce(t, store, options) {
  const { db, increment } = await store.open(t, options);
  await increment();
  await db.close();
}

async function restore(store, name) {
  const source = await Snowglobe.open({ storage: 'memory', template: TABLE });
  const restored = await Snowglobe.restore(await source.snapshot(), { name, storage: store.adapter() });
  await Promise.all([source.close(), restored.close()]);
}

/** Reads the counter through `openRegions()`. */
async function counterIn(store, region, options) {
  const [db] = await Snowglobe.openRegions([region], { ...options, name: 'shop', storage: store.adapter() });
  const { Item } = await db.documentClient().get({ TableName, Key: { id: 'counter' } });
  await db.close();
  return Item.n;
}

test('a new database of a tenant is shared', (t) => assertShared(t, new Store(), TENANT));

test('a restored database of a tenant is shared', async (t) => {
  const store = new Store();
  await restore(store, TENANT.name);
  await assertShared(t, store, TENANT);
});

test('an encrypted database of a tenant that had a single owner is shared', async (t) => {
  const store = new Store();
  await incrementOnce(t, store, { ...TENANT, encryptionKey, storage: { ...store.adapter(), create: undefined } });
  await assertShared(t, store, { ...TENANT, encryptionKey }, 1);
});

test('a shared database stays shared if the option region matches its name', async (t) => {
  const store = new Store();
  await incrementOnce(t, store, { name: 'shop@europe' });
  await assertShared(t, store, { name: 'shop@europe', region: 'europe' }, 1);
});

test('a region is recognized by the option region, or by a name that AWS uses', async (t) => {
  for (const [region, options] of [['europe', { region: 'europe' }], ['eu-west-1'], ['ap-southeast-2'], ['us-gov-east-1']]) {
    const [store, name] = [new Store(), `shop@${region}`];
    await restore(store, name);
    await incrementOnce(t, store, { name, ...options });
    assert.equal(await counterIn(store, region), 1);
  }
});

test('a region is recognized by its global tables', async (t) => {
  const [store, names] = [new Store(), ['site-1', 'site-2']];
  const regions = await Snowglobe.openRegions(names, { name: 'shop', storage: store.adapter(), encryptionKey });
  const [first] = regions;
  await first.createTable({ ...TABLE, StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' } });
  await first.updateTable({ TableName, ReplicaUpdates: [{ Create: { RegionName: 'site-2' } }] });
  await regions.replicated();
  await regions.close();
  await incrementOnce(t, store, { name: 'shop@site-1', encryptionKey, template: undefined });
  assert.equal(await counterIn(store, 'site-1', { encryptionKey }), 1);
});
