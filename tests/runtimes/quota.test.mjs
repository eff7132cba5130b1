// IndexedDB without room left. Only Chromium lets a test set the quota.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compiled } from '../../scripts/lib/paths.mjs';
import { launchChromium } from '../support/chromium.mjs';
import { servePages } from '../support/page-server.mjs';

test('a site without room left is told so', async (t) => {
  const server = await servePages(compiled, { '/': '<!doctype html><link rel="icon" href="data:,">' });
  t.after(() => server.stop());
  const browser = await launchChromium();
  t.after(() => browser.close());
  const page = await browser.context.newPage();
  const session = await browser.context.newCDPSession(page);
  await session.send('Storage.overrideQuotaForOrigin', { origin: server.address, quotaSize: 100_000 });
  await page.goto(server.address);
  const seen = await page.evaluate(async () => {
    const { IndexedDbStorage } = await import('/storage/indexeddb.js');
    const store = await IndexedDbStorage.open('test');
    const error = await store.put('a', new Uint8Array(5_000_000)).catch((error) => error);
    await store.put('b', new Uint8Array(1));
    return [error instanceof Error, error.name, error.reason, await store.list('')];
  });
  assert.deepEqual(seen, [true, 'StorageError', 'full', ['b']]);
});
