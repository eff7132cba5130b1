// The package captures its timers at import time, so this case needs its own process.

import assert from 'node:assert/strict';
import { test } from 'node:test';

const { setTimeout: realTimeout } = globalThis;
let speed = 1;
globalThis.setTimeout = (callback, ms = 0, ...rest) => realTimeout(callback, ms / speed, ...rest);
const { openClient, startSite } = await import('./support.mjs');

test('a silent transport times out, the status shows it, and the next round succeeds', async (t) => {
  const site = await startSite(t);
  const client = await openClient(t, site);
  await client.put('a');
  speed = 1000;
  client.network.intercept = () => new Promise(() => {});
  await assert.rejects(client.sync.now(), { name: 'TimeoutError' });
  speed = 1;
  const { pending, error } = await client.sync.status();
  assert.deepEqual([pending, error.name], [1, 'TimeoutError']);

  client.network.intercept = undefined;
  await client.sync.now();
  assert.deepEqual(await site.ids(), ['a']);
});
