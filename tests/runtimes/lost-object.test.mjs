// In workerd, an object serves whatever the state of its archive, and reports what a directory would refuse.

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { accountOf } from '../support/ledger.mjs';
import { until } from '../support/storage.mjs';
import { bundle, here, startWorkerd, worker } from './connect/workers.mjs';

const TableName = 'Accounts';

test('a new object serves during an outage and after a loss, is critical, and no restore guesses', async (t) => {
  const resourcePersistencePath = await mkdtemp(join(tmpdir(), 'snowglobe-object-'));
  const options = worker(await bundle({ entryPoints: [here('../workerd/archived-bank.mjs')] }), ['Bank'], {
    r2Buckets: ['BUCKET'],
    bindings: { KEY: Array(32).fill(1) },
    compatibilityFlags: ['nodejs_compat'],
  });
  const start = () => startWorkerd({ ...options, resourcePersistencePath });
  let workerd = start();
  t.after(() => workerd.dispose().then(() => rm(resourcePersistencePath, { recursive: true })));
  const send = async (name, ...message) => {
    const body = JSON.stringify([name, ...message]);
    const { result, error } = await (await workerd.dispatchFetch('http://localhost/', { method: 'POST', body })).json();
    return error === undefined ? result : Promise.reject(Object.assign(new Error(), error));
  };
  const put = (id) => send('shop', 'doc', 'put', { TableName, Item: accountOf(id) });
  const problems = async () => (await send('shop', 'db', 'status')).problems.map(({ code, severity }) => `${code} ${severity}`);

  await send('shop', 'setOutage', true);
  for (const id of [0, 1]) await put(id);
  await assert.rejects(send('shop', 'db', 'flushArchive'));
  assert.deepEqual(await problems(), ['archiveFailing critical']);
  await send('shop', 'setOutage', false);
  await send('shop', 'db', 'flushArchive');
  assert.deepEqual(await problems(), []);
  const { incarnation } = (await send('shop', 'db', 'status')).archive;

  await workerd.dispose();
  await rm(join(resourcePersistencePath, 'do'), { recursive: true });
  workerd = start();
  await put(2);
  await send('shop', 'db', 'flushArchive');
  assert.deepEqual(await problems(), ['archiveConflict critical']);
  const message = new RegExp(`several histories.*${incarnation}`);
  await assert.rejects(send('copy', 'db', 'restore', { from: 'shop' }), { name: 'ValidationException', message });

  await send('shop', 'destroy');
  await send('shop', 'db', 'restore', { incarnation });
  await until(async () => (await send('shop', 'db', 'status')).state === 'ok');
  assert.equal((await send('shop', 'doc', 'scan', { TableName })).Count, 2);
});
