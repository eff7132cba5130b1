// The archive and restores in `status()`, on simulated Durable Objects.

import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { ArchivedShop } from '../cloudflare/archive-support.mjs';
import { range } from '../cloudflare/spread-support.mjs';
import { codesOf } from './support.mjs';

const statusOf = (shop, db = shop.db) => shop.wait(db.status());
const codes = async (shop) => codesOf(await statusOf(shop));
const flush = (shop) => shop.wait(shop.db.flushArchive());

beforeEach((t) => {
  for (const method of ['warn', 'error']) t.mock.method(console, method, () => {});
});

async function archivedShop(members) {
  const shop = new ArchivedShop(members);
  await shop.put(range(0, 20));
  await shop.untilAsleep();
  return shop;
}

test('it has the window and the lag, and responds while the bucket fails or hangs', async () => {
  const shop = await archivedShop();
  const before = await statusOf(shop);
  assert.deepEqual([codesOf(before), before.archive.gaps], [[], []]);
  assert.ok(before.shards.length > 1 && before.archive.from <= before.archive.to);
  await shop.untilAsleep();
  shop.bucket.calls = {};
  assert.deepEqual([await codes(shop), shop.bucket.calls], [[], {}]);
  shop.bucket.fault = () => 'hang';
  await shop.root.advance(25 * 3_600_000);
  assert.deepEqual(await codes(shop), ['archiveFailing']);
  shop.bucket.fault = () => 'lose request';
  await shop.put([1], { text: '' });
  await shop.root.advance(120_000);
  await shop.deploy();
  const during = await statusOf(shop);
  assert.deepEqual([codesOf(during), during.archive], [['archiveFailing'], undefined]);
  const isBehind = ({ archive, oldestMs }) => /bucket is down/.test(archive.error) && oldestMs.unshippedCommit >= 120_000;
  assert.ok(during.shards.some(isBehind));
  shop.bucket.fault = () => undefined;
  await shop.untilAsleep();
  const after = await statusOf(shop);
  assert.deepEqual(codesOf(after), []);
  assert.ok(after.archive.to > before.archive.to && after.shards.every(({ oldestMs }) => oldestMs.unshippedCommit === 0));
});

test('fetch() serves the status of all shards, with a key', async () => {
  const shop = await archivedShop();
  await shop.deploy({ options: { credentials: { admin: 'secret' } } });
  const post = (key) =>
    shop.wait(
      shop
        .connect()
        .fetch('http://shop/acme/_snowglobe/status', { method: 'POST', headers: { authorization: `Basic ${btoa(key)}` } }),
    );
  assert.equal((await post('admin:wrong')).status, 400);
  assert.ok((await (await post('admin:secret')).json()).shards.length > 1);
});

test('a gap is a problem for a day, and stays in the window', async () => {
  const shop = await archivedShop({ splitBytes: undefined });
  const { options } = shop.members;
  await shop.deploy({ options: {} });
  await shop.put([100]);
  await shop.inside(shop.root, ({ instance }) => instance.db.compact());
  await shop.root.advance(60_000);
  await shop.deploy({ options });
  await flush(shop);
  assert.deepEqual(await codes(shop), ['archiveGap']);
  await shop.root.advance(25 * 3_600_000);
  const status = await statusOf(shop);
  assert.deepEqual([codesOf(status), status.archive.gaps.length], [[], 1]);
});

test('a conflict with the archive is critical', async () => {
  const shop = await archivedShop({ splitBytes: undefined });
  const bookmark = shop.root.bookmark();
  await shop.put([100]);
  await flush(shop);
  shop.root.restore(bookmark);
  await shop.put([200]);
  await assert.rejects(flush(shop));
  assert.deepEqual(await codes(shop), ['archiveStopped']);
});

test('a previous key is in use until every shard has uploaded its new one', async () => {
  const [current, previous] = [1, 2].map((byte) => new Uint8Array(32).fill(byte));
  const shop = await archivedShop({ options: { encryptionKey: previous } });
  shop.bucket.fault = (method, _, object) => (method === 'put' && object === shop.root ? 'lose request' : undefined);
  await shop.deploy({ options: { ...shop.members.options, encryptionKey: [current, previous] } });
  await statusOf(shop);
  await shop.root.advance(60_000);
  const { shards } = await statusOf(shop);
  assert.deepEqual(
    shards.filter(({ usesPreviousKey }) => usesPreviousKey).map(({ name }) => name),
    ['shop'],
  );
  shop.bucket.fault = () => undefined;
  await shop.untilAsleep();
  assert.deepEqual(await codes(shop), []);
});

test('a restore is reported while it runs, and after it has failed', async () => {
  const shop = await archivedShop();
  const restore = async (name) => {
    const db = shop.build.connect(shop, name);
    await shop.wait(db.restore({ from: 'shop' }));
    return db;
  };
  shop.bucket.latencyMs = () => 200;
  const copy = await restore('copy');
  const running = await statusOf(shop, copy);
  assert.deepEqual([codesOf(running), running.restore.state, running.restore.from], [['restoring'], 'running', 'shop']);
  await shop.untilAsleep();
  assert.equal((await statusOf(shop, copy)).restore, undefined);
  const broken = await restore('broken');
  for (const key of shop.bucket.keys) if (/^shop\/.*\/(log|segment)\//.test(key)) shop.bucket.values.delete(key);
  await shop.deploy();
  await shop.untilAsleep();
  const failed = await statusOf(shop, broken);
  assert.deepEqual([codesOf(failed), failed.state], [['restoreFailed'], 'critical']);
});
