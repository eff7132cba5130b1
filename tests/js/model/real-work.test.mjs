// What makes a model fail a seed for real asynchronous work.

import assert from 'node:assert/strict';
import { hkdfSync } from 'node:crypto';
import { statfs } from 'node:fs/promises';
import { test } from 'node:test';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { gzip, gzipSync } from 'node:zlib';
import { host } from './host.mjs';
import { watchRealWork } from './real-work.mjs';

async function reportsOf(work) {
  const errors = [];
  const stop = watchRealWork((error) => errors.push(error));
  await work().finally(stop);
  return errors;
}

for (const [name, work] of Object.entries({
  'a call of the file system': () => statfs('.'),
  'a real timer': () => sleep(1),
  WebCrypto: () => crypto.subtle.digest('SHA-256', new Uint8Array(1)),
  compression: () => promisify(gzip)('text'),
})) {
  test(`${name} is reported with its caller`, async () => {
    const [error] = await reportsOf(work);
    assert.match(error.stack, /real-work\.test\.mjs/);
  });
}

test('synchronous calls, microtasks and turns are not reported', async () => {
  const errors = await reportsOf(async () => {
    hkdfSync('sha256', 'key', 'salt', 'info', 32);
    gzipSync('text');
    await new Promise(queueMicrotask);
    await new Promise(process.nextTick);
    await setImmediate();
  });
  assert.deepEqual(errors, []);
});

test('the timeout of a signal is virtual', async () => {
  const errors = await reportsOf(async () => {
    host.reset(0);
    const signal = AbortSignal.timeout(30_000);
    await host.run(() => signal.aborted);
    assert.deepEqual([host.elapsed, signal.reason.name], [30_000, 'TimeoutError']);
  });
  assert.deepEqual(errors, []);
});
