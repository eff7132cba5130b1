// The frozen directories and buckets of tests/released/shipping-states.mjs.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadSite } from '../../released/shipping.mjs';
import { encryptionKey } from '../support/layouts.mjs';
import { DAY_MS, Site } from './shipping-support.mjs';

/** `timeOf(n)` is the time of the scenario's nth write. */
async function open(t, fixture, count, days = 0) {
  const site = await loadSite(new URL(`../../released/${fixture}.json`, import.meta.url), new Site(t));
  const [start, bases] = [site.now, site.store.keys('base').length];
  await Object.assign(site, { count, now: start + days * DAY_MS + 60_000 }).open({ encryptionKey });
  return { site, bases, timeOf: (n) => start + 2_000 * n, restored: (at) => site.restored({ at }, { encryptionKey }) };
}

test('a stored gap is reported, and a pending base is uploaded', async (t) => {
  const { site, bases, timeOf, restored } = await open(t, 'shipping-gap', 4);
  const { from, to } = site.shipper.status().gap;
  assert.ok(timeOf(1) <= from && from <= timeOf(2) && timeOf(2) < to);
  await site.write();
  await site.db.flushArchive();
  await site.db.flushArchive();
  assert.deepEqual([site.store.keys('base').length, site.store.keys('index').length], [bases + 1, 1]);
  assert.deepEqual([await restored(timeOf(4)), await restored()], [4, 5]);
  await assert.rejects(restored(timeOf(2)), { name: 'InvalidRestoreTimeException' });
});

test('damage that an earlier release has stored is found again by the check', async (t) => {
  const { site, restored } = await open(t, 'shipping-damage', 2, 40);
  assert.equal((await site.db.status()).problems[0]?.code, 'archiveGap');
  await site.write();
  await site.db.flushArchive({ restart: true });
  assert.deepEqual([site.shipper.status().error, await restored()], [undefined, 3]);
});

test('a stored conflict stops uploads until the archive restarts', async (t) => {
  const { site, timeOf, restored } = await open(t, 'shipping-conflict', 2);
  await assert.rejects(site.db.flushArchive(), { reason: 'taken', message: /restart: true/ });
  assert.deepEqual(site.bucket.calls, []);
  await site.db.flushArchive({ restart: true });
  assert.deepEqual([await restored(timeOf(2)), await restored()], [3, 2]);
});

test('a stored retention period applies before any upload', async (t) => {
  const { site, restored } = await open(t, 'shipping-days', 2);
  assert.deepEqual([site.shipper.days, await restored()], [365, 2]);
});

test('a root whose commit was announced starts a chain without a gap', async (t) => {
  const { site, timeOf, restored } = await open(t, 'shipping-commit', 2);
  await site.db.flushArchive();
  assert.deepEqual([site.shipper.status().gap, site.logged, await restored(timeOf(2) + 1_000)], [undefined, [], 2]);
});
