// Retries under fake timers that a setup file has installed before the import. They never fire.

import assert from 'node:assert/strict';
import { test } from 'node:test';

// Vitest, Jest and Sinon mark their timers like this.
const real = { setTimeout, clearTimeout };
Object.assign(globalThis, { setTimeout: Object.assign(() => ({}), { clock: {} }), clearTimeout() {} });
const { openKv } = await import('snowglobe/kv');
const { conflicting, memoryKv, temporaryDirectory } = await import('./support.mjs');
Object.assign(globalThis, real);

const burst = (length, call) => Promise.all(Array.from({ length }, call));

test('a burst of transactions on one key commits', async () => {
  for (const storage of ['memory', { directory: temporaryDirectory(), followers: false }]) {
    await using kv = openKv({ storage });
    await burst(100, () => kv.transaction(async (tx) => tx.set('a', ((await tx.get('a')) ?? 0) + 1)));
    assert.equal(await kv.get('a'), 100);
  }
});

test('a burst of asynchronous updates commits', async () => {
  await using kv = openKv({ storage: 'memory' });
  await burst(100, () => kv.update('a', async (count = 0) => (await count) + 1));
  assert.equal(await kv.get('a'), 100);
});

test('a write that meets a transaction on AWS is resent', async (t) => {
  const kv = openKv(conflicting((await memoryKv(t)).doc));
  for (const value of [1, 2, 3]) await kv.set('a', value);
  assert.equal(await kv.get('a'), 3);
});
