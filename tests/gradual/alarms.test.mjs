// An alarm that is pending at an upgrade or a rollback fires once.

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { bundle, json, startWorkerd, worker } from '../runtimes/connect/workers.mjs';
import { entryOf, ORDERS } from './releases.mjs';
import { eventually } from './shop.mjs';

const DAY_MS = 24 * 3_600_000;
const SOON_MS = 2_000;

const modules = await bundle({
  entryPoints: [fileURLToPath(new URL('alarm-worker.mjs', import.meta.url))],
  alias: { 'old-release': entryOf('old', 'cloudflare'), 'new-release': entryOf('new', 'cloudflare') },
});
const workerd = startWorkerd(worker(modules, ['Shop']));
after(() => workerd.dispose());

async function shopOf(settings) {
  const name = randomUUID();
  const call = (...command) =>
    json(workerd.dispatchFetch('http://shop/', { method: 'POST', body: JSON.stringify([name, ...command]) }));
  await call('tenant', settings);
  const fired = async () => (await call('tenant')).fired;
  /** Waits for these calls of the handler. A further one would have an alarm of its own, also after a wake. */
  async function expect(releases, days) {
    await eventually(fired, releases);
    await eventually(() => call('days'), days);
    await call('deploy', {});
    assert.deepEqual([await call('days'), await fired()], [days, releases]);
  }
  return { call, expect };
}

describe('a pending alarm', { concurrency: true }, () => {
  for (const [from, to] of ORDERS) {
    for (const newKind of ['onAlarm', 'alarm']) {
      const classes = { old: { release: 'old', kind: 'onAlarm' }, new: { release: 'new', kind: newKind } };
      test(`goes from ${classes[from].kind}() of ${from} to ${classes[to].kind}() of ${to}`, async () => {
        const shop = await shopOf(classes[from]);
        await shop.call('expireIn', 3 * DAY_MS);
        await shop.call('deploy', classes[to], SOON_MS);
        await shop.expect([to], 3);
        await shop.call('deploy', classes[from]);
        await shop.expect([to], 3);
      });
    }
  }

  test("of the database is not the application's, if the class has onAlarm()", async () => {
    const shop = await shopOf({ release: 'old', kind: 'onAlarm' });
    await shop.call('expireIn', 3 * DAY_MS);
    await shop.call('deploy', { release: 'new' });
    assert.equal(await shop.call('getAlarm'), null);
    await shop.call('deploy', { kind: 'alarm' });
    assert.deepEqual([await shop.call('getAlarm'), await shop.call('days')], [null, 3]);
  });

  for (const wake of ['the alarm', 'a request']) {
    test(`of an override is adopted when ${wake} wakes the object`, async () => {
      const shop = await shopOf({ release: 'old', kind: 'alarm' });
      await shop.call('deploy', { release: 'new' }, SOON_MS);
      if (wake === 'a request') await shop.call('expireIn', 3 * DAY_MS);
      await shop.expect(['new'], wake === 'a request' ? 3 : null);
    });
  }

  test('of an override continues its chain through a rollback and the return from it', async () => {
    const shop = await shopOf({ release: 'old', kind: 'alarm', repeats: true });
    await shop.call('deploy', { release: 'new' }, 2 * SOON_MS);
    await shop.call('deploy', { release: 'old' });
    await shop.expect(['old'], 1);
    await shop.call('tenant', { repeats: false });
    await shop.call('deploy', { release: 'new' });
    await shop.expect(['old'], 1);
    await shop.call('setIn', 1);
    await shop.expect(['old', 'new'], null);
  });
});
