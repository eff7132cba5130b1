// Durable Objects in workerd whose storage is full, or that get a burst of writes.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { scaled } from '../support/scale.mjs';
import { bundle, here, json, startWorkerd, worker } from './connect/workers.mjs';

const MB = 2 ** 20;
const HOUR_MS = 3_600_000;
const BINDINGS = ['SINGLE', 'SPREAD', 'PLAIN'];
const timeout = 300_000;

let workerd;
before(async () => {
  const modules = await bundle({ entryPoints: [here('../workerd/full-tenant.mjs')] });
  workerd = startWorkerd(worker(modules, ['Single', 'Spread', 'Plain'], { compatibilityFlags: ['experimental'] }));
});
after(() => workerd.dispose());

let tenants = 0;
async function tenant(binding, pages) {
  const url = `${(await workerd.ready).origin}/${binding}/${++tenants}`;
  const call = (method, input = null) =>
    json(workerd.dispatchFetch(`${url}/${method}`, { method: 'POST', body: JSON.stringify(input) }));
  await call('configure', { pages, aheadMs: 0, tables: ['Orders'] });
  return call;
}

const inAnHour = () => Math.floor((Date.now() + HOUR_MS) / 1000);

async function untilWritable(call) {
  while ((await call('put', { from: -1, count: 1, bytes: 8_000 })).outcome !== 'ok') await sleep(100);
}

test('the adapter rejects what does not fit without a reset, and deletes with no page free', { timeout }, async () => {
  const call = await tenant('PLAIN', 1_000);
  const full = 'StorageError: full';
  assert.deepEqual(await call('adapter'), {
    concurrent: ['ok', full],
    rejected: [full, full],
    reused: 'ok',
    keys: 39,
    tables: [],
  });
});

for (const binding of BINDINGS) {
  test(`${binding}: with no page free, an object starts despite expired items and a new template`, { timeout }, async () => {
    const call = await tenant(binding, 500);
    await call('put', { count: 5, bytes: 100 });
    await call('put', { from: 5, count: 5, bytes: 100, ttl: inAnHour() });
    assert.equal(await call('occupy'), 500);
    await call('configure', { aheadMs: 2 * HOUR_MS, tables: ['Orders', 'Second'] });
    await call('abort');
    assert.equal(await call('count'), 10);
    assert.match((await call('put', { count: 1, bytes: 8_000 })).outcome, /: full$/);
    await call('destroy');
    if (binding === 'PLAIN') await call('abort');
    assert.equal(await call('count'), 0);
  });

  test(`${binding}: a full object rejects growth, and recovers by DeleteItem and by TTL`, { timeout }, async () => {
    const call = await tenant(binding, 500);
    const fill = () => call('put', { count: 1_000, bytes: 16_000, ttl: inAnHour() });
    const { count, outcome } = await fill();
    assert.equal(outcome, 'ServiceUnavailable: full');
    await call('abort');
    assert.equal(await call('count'), count);
    await call('compact');
    await call('remove', count);
    await untilWritable(call);

    assert.equal((await fill()).outcome, 'ServiceUnavailable: full');
    await call('configure', { aheadMs: 2 * HOUR_MS });
    await call('abort');
    while ((await call('count')) > 1) await sleep(100);
    await untilWritable(call);
  });
}

test('bursts in several objects leave a quarter of the isolate to JavaScript', { timeout }, async () => {
  const calls = await Promise.all(BINDINGS.map((binding) => tenant(binding, 2 ** 20)));
  for (const call of calls) assert.deepEqual(new Set(await call('burst', { count: 5 })), new Set(['ok']));
  // With their index entries, the items of 16 batches for each object already take 96 MB.
  const outcomes = await Promise.all(calls.map((call) => call('burst', { count: scaled(16, 32) })));
  for (const outcome of outcomes.flat()) assert.match(outcome, /^ok$|^ServiceUnavailable: Not enough memory/);
  for (const call of calls) await untilWritable(call);
  const bytes = await calls[2]('memoryBytes');
  assert.ok(bytes <= 96 * MB, `${bytes / MB} MB`);
});
