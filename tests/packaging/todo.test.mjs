// examples/todo, built as its users build it: what it downloads of the package, and that it works offline.

import assert from 'node:assert/strict';
import { cp, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { brotliCompressSync } from 'node:zlib';
import { NEEDS_MODULE } from '../js/core/support.mjs';
import { launchChromium } from '../support/chromium.mjs';
import { servePages } from '../support/page-server.mjs';
import { toolProject } from '../support/tool-project.mjs';

/** The size reached, with Brotli, and a margin for other compiler versions. Lower it when the package shrinks. */
const DOWNLOAD_BYTES_MAX = 625_000;

/** The example's configuration, with React in a file of its own so that it is not counted. */
const CONFIG = `
  import example from './vite.config.js';
  const manualChunks = (id) => (/node_modules.(react|react-dom|scheduler)\\W/.test(id) ? 'react' : undefined);
  export default { ...example, esbuild: { jsx: 'automatic' }, build: { rollupOptions: { output: { manualChunks } } } };`;

describe('examples/todo', () => {
  let project;
  let browser;
  let dist;
  let site;
  let page;
  const requests = [];
  before(async () => {
    [project, browser] = await Promise.all([toolProject(), launchChromium()]);
    const example = new URL('../../examples/todo/', import.meta.url);
    const sources = (await readdir(example)).filter((name) => /\.(html|jsx?)$/.test(name));
    for (const name of sources) await cp(new URL(name, example), join(project.project, name));
    await project.write({ 'measured.config.js': CONFIG });
    await project.run('node_modules/vite-7/bin/vite.js', ['build', '--config', 'measured.config.js']);
    dist = join(project.project, 'dist');
    site = await servePages(dist, {});
    page = await browser.context.newPage();
    page.on('request', (request) => requests.push(request));
    await page.goto(`${site.address}/index.html`);
    await page.getByLabel('New task').fill('Buy figs');
    await page.getByRole('button', { name: 'Add' }).click();
    await page.getByLabel('Buy figs', { exact: true }).click();
    await page.waitForFunction(() => document.querySelector('input[type=checkbox]').checked);
  });
  after(async () => {
    site?.stop();
    await browser?.close();
    await project?.remove();
  });

  test('the live list stays within the download limit, without a blocking request', NEEDS_MODULE, async (t) => {
    assert.ok(requests.every((request) => request.resourceType() !== 'xhr'));
    const paths = new Set(requests.map((request) => new URL(request.url()).pathname));
    const ours = [...paths].filter((path) => /^\/assets\/(?!react-)/.test(path));
    assert.equal(ours.filter((path) => path.endsWith('.wasm')).length, 1);
    assert.doesNotMatch(ours.join(), /template/);
    const sizes = await Promise.all(ours.map(async (path) => brotliCompressSync(await readFile(join(dist, path))).length));
    const bytes = sizes.reduce((sum, size) => sum + size);
    t.diagnostic(`${sizes.join(' + ')} = ${bytes} bytes`);
    assert.ok(bytes <= DOWNLOAD_BYTES_MAX, `${bytes} bytes with Brotli`);
  });

  test('it starts without its server', NEEDS_MODULE, async () => {
    await page.evaluate(() => navigator.serviceWorker.ready.then(() => {}));
    site.stop();
    await page.reload();
    assert.ok(await page.getByLabel('Buy figs', { exact: true }).isChecked());
  });
});
