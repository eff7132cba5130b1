// The first encryptionKey of a database that is too large for one invocation, in workerd. Written bytes stand in for CPU time.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { bundle, here, json, startWorkerd, worker } from './connect/workers.mjs';

let workerd;
before(async () => {
  workerd = startWorkerd(worker(await bundle({ entryPoints: [here('../workerd/first-key-tenant.mjs')] }), ['Shop', 'Plain']));
});
after(() => workerd.dispose());

/** An object with so many MB of plaintext, which has a key from its next call on. */
async function tenant(name, mb, config, binding = 'SHOP') {
  const call = (...command) =>
    json(workerd.dispatchFetch('http://shop/', { method: 'POST', body: JSON.stringify([binding, name, ...command]) }));
  await call('fill', mb);
  assert.ok((await call('plaintextMb')) > mb - 1);
  await call('configure', { hasKey: true, ...config });
  await assert.rejects(call('abort'), /reset by the test/);
  return call;
}

async function assertEncrypted(call, mb) {
  assert.deepEqual([await call('countMb'), await call('plaintextMb')], [mb, 0]);
}

test('a request waits for the end, and no invocation reaches its limit', async () => {
  const call = await tenant('waiting', 50, { limitMb: 40 });
  assert.equal(await call('get', 7), 7);
  assert.equal(await call('plaintextMb'), 0);
  await assertEncrypted(call, 50);
  assert.equal((await call('counters')).resets, 0);
});

test('it continues without requests, also after a reset, and other tenants load meanwhile', async () => {
  await tenant('small', 1, { hasKey: false });
  const call = await tenant('large', 50, { resetAtMb: 45 });
  assert.equal(await call('overtakenBy', 'small'), true);
  while ((await call('counters')).writtenMb < 60) await sleep(200);
  await assertEncrypted(call, 50);
});

test('a rollback keeps the writes that have waited beside it', async () => {
  const call = await tenant('rollback', 20);
  await call('putBesideRollback');
  assert.deepEqual([await call('has', -1), await call('has', -2)], [true, false]);
  await assertEncrypted(call, 20);
});

test("a request in the constructor's blockConcurrencyWhile() needs no alarm", async () => {
  await assertEncrypted(await tenant('constructor', 20, { readsInConstructor: true }), 20);
});

test('without SnowglobeObject, a reset keeps the progress', async () => {
  const call = await tenant('plain', 110, { resetAtMb: 120 }, 'PLAIN');
  await assert.rejects(call('open'), /reset by the test/);
  assert.ok((await call('plaintextMb')) < 60);
  await assertEncrypted(call, 110);
});
