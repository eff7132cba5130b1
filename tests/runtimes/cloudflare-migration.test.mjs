// An `upgrade` in workerd, beside failures, critical sections, sockets and restores. cloudflare-tenants-guide.test.mjs has the ordinary case.

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { until } from '../support/storage.mjs';
import { bundle, here, startWorkerd, worker } from './connect/workers.mjs';

const ITEMS = 5;
const LARGE = 2_500;
/** An upgrade waits for the disk after its record, its writes and its version. */
const SYNCS = [1, 2, 3];
const TENANTS = {
  ...Object.fromEntries(SYNCS.map((nth) => [`sync ${nth}`, { hasNoTimer: true }])),
  reset: { resets: true },
  failing: { fails: true },
  constructor: { readsAtStart: true },
  transaction: {},
  live: {},
  restored: {},
  large: { pageSize: 100 },
};

let folder;
let workerd;
let beforeMigration;

async function deploy(version) {
  await workerd?.dispose();
  const modules = await bundle({
    entryPoints: [here('../workerd/migrating-shop.mjs')],
    define: { 'globalThis.VERSION': `${version}` },
  });
  workerd = startWorkerd(worker(modules, ['Shop'], { r2Buckets: ['BUCKET'], resourcePersistencePath: folder }));
}

async function send(...message) {
  const response = await workerd.dispatchFetch('http://localhost/', { method: 'POST', body: JSON.stringify(message) });
  const { result, error } = await response.json();
  return error === undefined ? result : Promise.reject(Object.assign(new Error(), error));
}

const codesOf = async (name) => (await send(name, 'db', 'status')).problems.map(({ code }) => code);

before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'snowglobe-migration-'));
  await deploy(1);
  for (const [name, settings] of Object.entries(TENANTS))
    await send(name, 'object', 'fill', name === 'large' ? LARGE : ITEMS, settings);
  beforeMigration = Date.now();
  await deploy(2);
});
after(() => workerd?.dispose().then(() => rm(folder, { recursive: true })));

test('an upgrade that is reset halfway starts over at a later request, although its engine has survived', async () => {
  await assert.rejects(send('reset', 'object', 'report'), /reset by the test/);
  assert.deepEqual(await codesOf('reset'), ['upgradeFailed']);
  assert.deepEqual([await send('reset', 'count'), await codesOf('reset')], [ITEMS, []]);
});

test('a failing upgrade rejects requests and transactions with its cause, but not destroy()', async () => {
  await assert.rejects(send('failing', 'count'), { name: 'ServiceUnavailable', message: /a defect/ });
  assert.match((await send('failing', 'object', 'rollBack'))[0], /has failed.*a defect/);
  await send('failing', 'object', 'destroy');
  assert.equal(await send('failing', 'count'), 0);
});

test('a request of the constructor starts the upgrade inside its critical section', async () => {
  const { count, atStart } = await send('constructor', 'object', 'report');
  assert.deepEqual([count, atStart], [ITEMS, ITEMS]);
});

test('a critical section completes an upgrade that waits for the disk outside it', async () => {
  const counts = await Promise.all(SYNCS.map((nth) => send(`sync ${nth}`, 'object', 'countDuringSync', nth)));
  assert.deepEqual(counts.flat(), Array(2 * SYNCS.length).fill(ITEMS));
});

test('a transaction waits for the upgrade, so its rollback does not undo that', async () => {
  assert.deepEqual(await send('transaction', 'object', 'rollBack'), ['rolled back', 2]);
  assert.equal(await send('transaction', 'count'), ITEMS);
});

test('the first result of a live socket is migrated', async () => {
  assert.match(await send('live', 'live'), /"form"/);
});

test('a long upgrade continues in a new invocation', async () => {
  const { count, alarms } = await send('large', 'object', 'report');
  assert.equal(count, LARGE);
  assert.ok(alarms > 0);
});

test('a restore from before the migration is migrated again', async () => {
  assert.equal(await send('restored', 'count'), ITEMS);
  // The count then tells the earlier state from the latest one.
  await send('restored', 'db', 'deleteItem', { TableName: 'Orders', Key: { id: { N: '0' } } });
  await send('restored', 'db', 'flushArchive');
  await send('restored', 'object', 'destroy');
  await send('restored', 'db', 'restore', { at: beforeMigration });
  await until(async () => (await codesOf('restored')).length === 0);
  assert.equal(await send('restored', 'object', 'storedVersion'), 1);
  assert.equal(await send('restored', 'count'), ITEMS);
});
