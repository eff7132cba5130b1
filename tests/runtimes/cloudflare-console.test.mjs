// `snowglobe console` on a Durable Object in workerd, through the signed endpoint of docs/reference/durable-objects.md.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'snowglobe/cloudflare/client';
import { launchLightChromium } from '../support/chromium.mjs';
import { cloudflareProject } from '../support/cloudflare-project.mjs';
import { openTable, saveScreenshots, visitAllViews } from '../support/console-panel.mjs';
import { startProxy } from '../support/console-proxy.mjs';
import { filesOf, page as manualPage } from '../support/manual.mjs';
import { bundleWorker } from '../support/workerd.mjs';
import { Miniflare } from './miniflare.mjs';

let app;
let browser;
let modules;
before(async () => {
  [app, browser] = await Promise.all([cloudflareProject(), launchLightChromium()]);
  browser.context.setDefaultTimeout(120_000);
  await app.write({
    'src/tables.ts': filesOf(await manualPage('guide/cloudflare'))['src/tables.ts'],
    'src/endpoint.ts': filesOf(await manualPage('reference/durable-objects'))['src/endpoint.ts'],
    'both.js': `
      import { Shop } from './src/endpoint';
      export { default, Shop as Single } from './src/endpoint';
      export class Spread extends Shop { static spread = { binding: 'SHOP', splitBytes: 8_000 } }`,
  });
  modules = await bundleWorker(join(app.project, 'both.js'), app.project);
});
after(() => Promise.all([browser?.close(), app?.remove()]));

for (const className of ['Single', 'Spread']) {
  test(`shows the items and health of a ${className.toLowerCase()} database`, { timeout: 300_000 }, async (t) => {
    const durableObjects = { SHOP: { className, useSQLite: true } };
    const worker = new Miniflare({
      modules,
      durableObjects,
      bindings: { KEY_acme: 'secret' },
      compatibilityDate: '2026-12-08',
      cf: false,
    });
    t.after(() => worker.dispose());
    const db = connect(await worker.getDurableObjectNamespace('SHOP'), 'acme');
    const orders = Array.from({ length: 20 }, (_, n) => ({ id: `${n}`, customer: `Ada ${n}`, note: 'x'.repeat(300) }));
    await db.documentClient().batchWrite({ RequestItems: { Orders: orders.map((Item) => ({ PutRequest: { Item } })) } });
    while (className === 'Spread' && (await db.status()).shards.length < 2) await sleep(100, undefined, { signal: t.signal });

    const proxy = await startProxy(t, `${(await worker.ready).origin}/acme`, ['--access-key', 'admin:secret']);
    const page = await browser.context.newPage();
    t.after(() => page.close());
    const errors = [];
    page.on('pageerror', (error) => errors.push(error.stack));
    await page.goto(proxy.url);
    await openTable(page, 'Orders');
    await page.locator('[role=grid][aria-rowcount="21"]').waitFor();
    await saveScreenshots(page, `proxy-${className}-items`);

    page.on('response', (response) => response.status() >= 400 && errors.push(response.request().headers()['x-amz-target']));
    const views = await visitAllViews(page, 'Orders');
    const optional = views.filter((name) => /region|metrics|requests|buckets|stream|backups|health/.test(name));
    assert.deepEqual(optional.sort(), [...(className === 'Single' ? ['backups'] : []), 'health', 'stream']);
    await page.getByRole('link', { name: 'Health' }).click();
    await page.getByRole('main').getByText('acme').first().waitFor();
    await saveScreenshots(page, `proxy-${className}-health`);
    await page.goto(`${proxy.origin}/#/table/Orders/stream`);
    await page.getByText('Newest first').waitFor();
    assert.equal(await page.locator('.records > li').count(), orders.length);
    assert.deepEqual(errors, []);
  });
}
