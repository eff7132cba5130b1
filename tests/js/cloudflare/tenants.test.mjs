// listTenants() on the archives of simulated objects. tests/runtimes/lost-namespace.test.mjs has real IDs and names.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from '../support/compiled.mjs';
import { ArchivedShop, SimulatedBucket } from './archive-support.mjs';
import { range, SPLIT_BYTES } from './spread-support.mjs';

const { listTenants } = await load('integrations/cloudflare/object/archive/tenants.js');

console.warn = console.error = () => {};

const namespace = { idFromString: (id) => assert.doesNotMatch(id, /foreign/) };
const idOf = (number) => `t${`${number}`.padStart(3, '0')}`;
const destroy = (shop, options) => shop.inside(shop.root, (host) => host.destroy(options));

async function write(shop, ids = [1]) {
  await shop.put(ids);
  await shop.wait(shop.db.flushArchive());
  return shop;
}

const singleObject = () => write(new ArchivedShop({ splitBytes: undefined }));
const listed = async ({ bucket }) => (await listTenants(namespace, { archive: bucket })).tenants.map(({ id }) => id);

/** Copies the archive of the shop to other IDs. */
function copyTo(bucket, shop, ids) {
  for (const id of ids) for (const [key, value] of shop.bucket.values) bucket.values.set(key.replace('shop/', `${id}/`), value);
  return bucket;
}

async function pagesOf(bucket, afterPage = () => {}) {
  const pages = [];
  let calls;
  const counted = (name) => [name, (...given) => ++calls && bucket[name](...given)];
  const archive = { ...bucket, ...Object.fromEntries(['get', 'getRange', 'list'].map(counted)) };
  for (let cursor = null; cursor !== undefined; afterPage(cursor)) {
    calls = 0;
    const page = await listTenants(namespace, { archive: { storage: archive }, cursor });
    assert.ok(calls < 1_000, `${calls} calls`);
    pages.push(page.tenants.map(({ id }) => id));
    cursor = page.cursor;
  }
  return pages;
}

for (const archive of ['retain', 'delete']) {
  test(`a tenant is listed once, except between destroy({ archive: '${archive}' }) and its next upload`, async () => {
    const shop = await singleObject();
    await shop.wait(shop.db.flushArchive({ restart: true }));
    assert.deepEqual(await listTenants(namespace, { archive: shop.bucket }), { tenants: [{ id: 'shop' }] });
    await destroy(shop, { archive });
    assert.deepEqual(await listTenants(namespace, { archive: shop.bucket }), { tenants: [] });
    assert.deepEqual(await listed(await write(shop)), ['shop']);
  });
}

test('a destroyed tenant is omitted, although the incarnation of its lost storage stays', async () => {
  const lost = await singleObject();
  await lost.root.advance(60_000);
  const shop = new ArchivedShop({ splitBytes: undefined });
  copyTo(shop.bucket, lost, ['shop']);
  assert.deepEqual(await listed(await write(shop)), ['shop']);
  await destroy(shop);
  assert.deepEqual(await listed(shop), []);
});

test('a spread database is one tenant', async () => {
  const shop = await write(new ArchivedShop({ splitBytes: SPLIT_BYTES }), range(0, 40));
  await shop.untilAsleep();
  assert.ok(shop.archivedShards.length > 1);
  assert.deepEqual(await listed(shop), ['shop']);
});

test('a page covers 50 IDs of the namespace, may be empty, and its cursor survives an erasure', async () => {
  const [shop, bucket, ids] = [await singleObject(), new SimulatedBucket(), range(0, 150).map(idOf)];
  copyTo(bucket, shop, [...ids.slice(0, 50), ...ids.slice(100), 't010-foreign', 'z-foreign']);
  await destroy(shop);
  copyTo(bucket, shop, ids.slice(50, 100));
  const erase = (id) => bucket.keys.map((key) => key.includes(`${id}/`) && bucket.values.delete(key));
  assert.deepEqual(await pagesOf(bucket, erase), [ids.slice(0, 50), [], ids.slice(100)]);
});

test('a page ends early if its tenants have many incarnations', async () => {
  const [shop, ids] = [await singleObject(), range(0, 50).map(idOf)];
  for (const _ of range(0, 3)) await destroy(shop).then(() => write(shop));
  const pages = await pagesOf(copyTo(new SimulatedBucket(), shop, ids));
  assert.ok(pages.length > 1);
  assert.deepEqual(pages.flat(), ids);
});

test('a failed read rejects the page instead of omitting a tenant', async () => {
  const { bucket } = await singleObject();
  const archive = { ...bucket, getRange: () => Promise.reject(new Error('down')) };
  await assert.rejects(listTenants(namespace, { archive }), { name: 'StorageError', reason: 'failed' });
});

test('invalid arguments are rejected', async () => {
  const archive = new SimulatedBucket();
  for (const [given, message] of [
    [[undefined, { archive }], /a Durable Object namespace/],
    [[namespace], /expects options/],
    [[namespace, archive], /expects options/],
    [[namespace, {}], /archive must be an adapter/],
    [[namespace, { archive: { directory: '.' } }], /archive must be an adapter/],
    [[namespace, { archive, limit: 5 }], /Unknown option 'limit'/],
    [[namespace, { archive, cursor: 5 }], /cursor is 5/],
    [[namespace, { archive, encryptionKey: 'secret' }], /encryptionKey/],
  ])
    await assert.rejects(listTenants(...given), { name: 'TypeError', message });
});

test("the archive's warnings name the object", async (t) => {
  const shop = await singleObject();
  const warn = t.mock.method(console, 'warn');
  shop.bucket.fault = () => 'lose request';
  await shop.put([2]);
  await shop.root.advance(60_000);
  assert.match(warn.mock.calls[0].arguments[0], /an upload of the database "shop" has failed/);
});
