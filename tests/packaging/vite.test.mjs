// Development servers of Vite put packages together anew, into a folder of their own.

import assert from 'node:assert/strict';
import { readdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { EXPECTED } from '../runtimes/smoke.mjs';
import { launchChromium } from '../support/chromium.mjs';
import { servePages } from '../support/page-server.mjs';
import { until } from '../support/storage.mjs';
import { toolProject } from '../support/tool-project.mjs';
import { files } from '../support/web-guide.mjs';

describe('Vite', () => {
  let project;
  let browser;
  before(async () => {
    [project, browser] = await Promise.all([toolProject(), launchChromium()]);
    await project.write({
      'index.html': '<!doctype html><link rel="icon" href="data:,"><script type="module" src="/main.js"></script>',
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

  test("hot reloads of the guide's database module leave one client", async (t) => {
    await project.write({
      'hot/index.html': '<!doctype html><link rel="icon" href="data:,"><script type="module" src="./app.js"></script>',
      'hot/app.js': `
        import { db } from './db.js';
        import { template } from './tables.js';
        (globalThis.opened ??= {})[template[0].TableName] = db;
        import.meta.hot.accept();`,
      'hot/db.js': files['db.js'],
      'hot/tables.js': files['tables.js'],
    });
    const server = await project.serve('node_modules/vite-7/bin/vite.js', ['hot', '--host', '127.0.0.1', '--port', '0']);
    t.after(() => server.stop());
    const page = await browser.context.newPage();
    await page.goto(server.address);
    await page.waitForFunction(() => globalThis.opened?.Movie !== undefined);
    for (const name of ['Movie2', 'Movie3']) {
      // The file is replaced atomically: Vite may read it while it is empty, and then miss the change that fills it.
      await project.write({ 'tables.js': files['tables.js'].replace("'Movie'", `'${name}'`) });
      await rename(join(project.project, 'tables.js'), join(project.project, 'hot/tables.js'));
      await page.waitForFunction((name) => name in opened, name);
    }
    const reloadTwice = async () => {
      // The reloads overlap, as after a save that is followed by formatting.
      const reloads = await Promise.all([0, 1].map((later) => import(`/db.js?t=${Date.now() + later}`)));
      const lists = await Promise.allSettled(reloads.map(({ db }) => db.listTables()));
      const { held, pending } = await navigator.locks.query();
      return [lists.flatMap(({ value }) => value?.TableNames ?? []), held.length, pending.length];
    };
    // The database's lock, and the presence lock of one tab. Vite may report a change twice, so one more reload may interfere.
    const expected = [['Movie', 'Movie2', 'Movie3'], 2, 0];
    await until(async () => isDeepStrictEqual(await page.evaluate(reloadTwice), expected));
    await page.close();
  });

  for (const version of ['vite-5', 'vite-7']) {
    test(`the development server of ${version} needs to be told nothing`, async (t) => {
      const server = await project.serve(`node_modules/${version}/bin/vite.js`, ['--host', '127.0.0.1', '--port', '0']);
      t.after(() => server.stop());
      const page = await browser.context.newPage();
      await page.goto(server.address);
      // Vite reloads the page when it has found a package.
      await page.waitForFunction(() => globalThis.seen !== undefined);
      await page.waitForLoadState('networkidle');
      assert.deepEqual(await page.evaluate(() => globalThis.seen), EXPECTED);
    });

    test(`${version} builds a page with one copy of the module, and without a warning about the package`, async (t) => {
      const printed = await project.run(`node_modules/${version}/bin/vite.js`, ['build']);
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
  }
});
