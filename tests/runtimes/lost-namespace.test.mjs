// In workerd, tenants are restored into namespaces that cannot compute their ids.

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { R2Storage, Snowglobe } from 'snowglobe';
import { accountOf } from '../support/ledger.mjs';
import { until } from '../support/storage.mjs';
import { bundle, here, startWorkerd, worker } from './connect/workers.mjs';

const KEY = Array.from({ length: 32 }, (_, n) => n);
const TableName = 'Accounts';
const NAME = 'Acme/Größe 1';

test('a tenant is listed in its namespace, restored by its encrypted name, and by its ID if the name is ambiguous', async (t) => {
  const resourcePersistencePath = await mkdtemp(join(tmpdir(), 'snowglobe-namespace-'));
  const modules = await bundle({ entryPoints: [here('../workerd/archived-bank.mjs')] });
  const options = worker(modules, ['Bank'], {
    r2Buckets: ['BUCKET'],
    bindings: { KEY },
    compatibilityFlags: ['nodejs_compat'],
  });
  let workerd;
  t.after(() => workerd.dispose().then(() => rm(resourcePersistencePath, { recursive: true })));
  const deploy = async (unsafeUniqueKey) => {
    await workerd?.dispose();
    await rm(join(resourcePersistencePath, 'do'), { recursive: true, force: true });
    workerd = startWorkerd({
      ...options,
      resourcePersistencePath,
      durableObjects: { BANK: { ...options.durableObjects.BANK, unsafeUniqueKey } },
    });
  };
  const send = async (...message) => {
    const response = await workerd.dispatchFetch('http://localhost/', { method: 'POST', body: JSON.stringify(message) });
    const { result, error } = await response.json();
    return error === undefined ? result : Promise.reject(Object.assign(new Error(), error));
  };
  const put = async (id) => {
    await send(NAME, 'doc', 'put', { TableName, Item: accountOf(id) });
    await send(NAME, 'db', 'flushArchive');
  };
  const restored = async (target, from) => {
    await send(target, 'db', 'restore', { from });
    await until(async () => (await send(target, 'db', 'status')).state === 'ok');
    return (await send(target, 'doc', 'scan', { TableName })).Count;
  };

  await deploy('first');
  await put(0);
  const id = await send(NAME, 'id');
  const storage = new R2Storage(await workerd.getR2Bucket('BUCKET'));
  for (const key of await storage.list('')) assert.ok(!`${key}${Buffer.from(await storage.get(key))}`.includes('Acme'), key);
  await assert.rejects(Snowglobe.restore({ archive: storage, from: NAME }, { storage: 'memory' }), /pass its key/);
  const local = await Snowglobe.restore(
    { archive: storage, from: NAME },
    { storage: 'memory', encryptionKey: Uint8Array.from(KEY) },
  );
  assert.equal((await local.scan({ TableName }).finally(() => local.close())).Count, 1);

  await deploy('first');
  assert.deepEqual(await send(NAME, 'tenants', KEY), { tenants: [{ id, name: NAME }] });
  for (const keys of [[], [KEY.toReversed()]]) assert.deepEqual(await send(NAME, 'tenants', ...keys), { tenants: [{ id }] });
  assert.equal(await send(NAME, 'woken'), 0);

  await deploy('second');
  assert.deepEqual(await send(NAME, 'tenants', KEY), { tenants: [] });
  await send(NAME, 'db', 'flushArchive');
  assert.equal(await restored(NAME), 1);
  await put(1);
  assert.equal(await restored('copy', NAME), 2);

  await send('copy', 'db', 'flushArchive');
  const names = async () => (await send(NAME, 'tenants', KEY)).tenants.map(({ name }) => name).sort();
  assert.deepEqual(await names(), [NAME, 'copy']);
  await send('copy', 'destroy');
  assert.deepEqual(await names(), [NAME]);

  await deploy('third');
  await assert.rejects(restored(NAME), { name: 'ValidationException', message: new RegExp(id) });
  assert.equal(await restored(NAME, id), 1);
});
