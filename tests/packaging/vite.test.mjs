// Development servers of Vite put packages together anew, into a folder of their own.

import assert from 'node:assert/strict';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { EXPECTED } from '../runtimes/smoke.mjs';
import { launchLightChromium } from '../support/chromium.mjs';
import { NOTES } from '../support/life-cycle.mjs';
import { servePages } from '../support/page-server.mjs';
import { ANY_PORT, toolProject, VITE } from '../support/tool-project.mjs';

describe('Vite', () => {
  let project;
  let browser;
  before(async () => {
    [project, browser] = await Promise.all([toolProject(), launchLightChromium()]);
    await project.write({
      'index.html': '<!doctype html><link rel="icon" href="data:,"><script type="module" src="/main.js"></script>',
      'kv.html': `<!doctype html><link rel="icon" href="data:,"><script type="module">
        import { openKv } from 'snowglobe/kv';
        const kv = openKv();
        globalThis.seen = kv.set('a', 7).then(() => kv.get('a'), String);</script>`,
      'sync.html': `<!doctype html><link rel="icon" href="data:,"><script type="module">
        import { Snowglobe } from 'snowglobe/core';
        import { openReplica } from 'snowglobe/sync';
        const options = { template: [${JSON.stringify(NOTES)}], user: 'ada', url: '/sync', auto: false, storage: 'memory' };
        globalThis.seen = openReplica(options).then((db) => db instanceof Snowglobe, String);</script>`,
      'main.js': `
        import * as snowglobe from 'snowglobe';
        import { smoke } from './smoke.mjs';
        globalThis.seen = smoke(snowglobe).catch((error) => String(error));`,
    });
  });
  after(async () => {
    await browser?.close();
    await project?.remove();
  });

  test('the development server needs no configuration', async (t) => {
    const server = await project.serve(VITE, ANY_PORT);
    t.after(() => server.stop());
    const page = await browser.context.newPage();
    await page.goto(server.address);
    // Vite reloads the page when it has found a package.
    await page.waitForFunction(() => globalThis.seen !== undefined);
    await page.waitForLoadState('networkidle');
    assert.deepEqual(await page.evaluate(() => globalThis.seen), EXPECTED);
    await page.goto(new URL('/kv.html', server.address).href);
    assert.equal(await page.evaluate(() => globalThis.seen), 7);
    await page.goto(new URL('/sync.html', server.address).href);
    assert.equal(await page.evaluate(() => globalThis.seen), true);
  });

  test('a build has one copy of the module, and no warning about the package', async (t) => {
    const printed = await project.run(VITE, ['build']);
    assert.doesNotMatch(printed, /dynamically imported|externalized/);
    const dist = join(project.project, 'dist');
    const files = await readdir(join(dist, 'assets'));
    assert.equal(files.filter((file) => file.endsWith('.wasm')).length, 1);
    const site = await servePages(dist, {});
    t.after(() => site.stop());
    const page = await browser.context.newPage();
    await page.goto(`${site.address}/index.html`);
    assert.deepEqual(await page.evaluate(() => globalThis.seen), EXPECTED);
  });
});
