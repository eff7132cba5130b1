// Upgrades that are killed in Chromium and in workerd. tests/js/database/killed-upgrade.test.mjs has a directory.

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { inEachBrowser } from '../support/browsers.mjs';
import { CACHE_BYTES, DATA, killUpgrades } from '../support/killed-upgrades.mjs';
import { scaled } from '../support/scale.mjs';
import { bundle, here, json, startWorkerd, worker } from './connect/workers.mjs';
import { ENTRIES, pricesSite } from './prices-site.mjs';

inEachBrowser('killed upgrades', (browser) => {
  if (browser.name !== 'Chromium') return;
  for (const storage of ['indexeddb', 'opfs']) {
    browser.test(`tabs on ${storage} crash and close`, { timeout: scaled(300_000, 1_800_000) }, async (t) => {
      const newTab = await pricesSite(t, browser, ENTRIES.snowglobe, { storage, cacheBytes: CACHE_BYTES });
      let tab = await newTab();
      await killUpgrades(t, {
        fill: () => tab.call('fill', DATA),
        start: (version, page) => tab.call('start', version, page),
        async kill(round) {
          if (round % 2 === 0) await tab.crash();
          await tab.close();
          tab = await newTab();
        },
        async census(version) {
          await tab.call('open', version);
          return tab.call('census').finally(() => tab.call('close'));
        },
      });
    });
  }
});

test('workerd is killed, and its object is reset', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'snowglobe-prices-'));
  const modules = await bundle({ entryPoints: [here('../workerd/prices-tenant.mjs')] });
  const launch = () => startWorkerd(worker(modules, ['Shop'], { resourcePersistencePath: folder }));
  let workerd = launch();
  t.after(() => workerd.dispose().then(() => rm(folder, { recursive: true })));
  const send = (...call) => json(workerd.dispatchFetch('http://localhost/', { method: 'POST', body: JSON.stringify(call) }));
  const reset = () => assert.rejects(send('reset'), /reset by the test/);
  const deploy = (release) => send('deploy', { ...release, cacheBytes: CACHE_BYTES }).then(reset);
  await killUpgrades(t, {
    fill: () => deploy({ version: 1 }).then(() => send('fill', DATA)),
    start: (version, page) => deploy({ version, page, isReported: true }).then(() => send('start')),
    async kill(round) {
      if (round % 2 === 1) return reset();
      // It sends SIGKILL.
      await workerd.dispose();
      workerd = launch();
    },
    census: (version) => deploy({ version }).then(() => send('census')),
  });
});
