// examples/todo, built and served as its README says.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { brotliCompressSync } from 'node:zlib';
import { NEEDS_MODULE } from '../js/core/support.mjs';
import { launchLightChromium } from '../support/chromium.mjs';
import { assertSize } from '../support/size-limits.mjs';
import { addTask, removeButton, todoProject } from '../support/todo-project.mjs';
import { ANY_PORT, VITE } from '../support/tool-project.mjs';

/** The example's configuration, with React in a file of its own so that it is not counted. */
const CONFIG = `
  import example from './vite.config.js';
  const groups = [{ name: 'react', test: /node_modules.(react|react-dom|scheduler)\\W/ }];
  export default { ...example, build: { rolldownOptions: { output: { codeSplitting: { groups } } } } };`;

const rows = (page) => page.getByRole('listitem').allTextContents();

describe('examples/todo', () => {
  let project;
  let browser;
  before(async () => {
    [project, browser] = await Promise.all([todoProject(), launchLightChromium()]);
    await project.write({ 'measured.config.js': CONFIG });
    await project.run(VITE, ['build', '--config', 'measured.config.js']);
  });
  after(async () => {
    await browser?.close();
    await project?.remove();
  });

  const usedAddresses = new Set();

  /** The system may assign a port twice, and the browser still has the storage and the service worker of that origin. */
  async function serveOnNewPort(command) {
    for (;;) {
      const server = await project.serve(VITE, [command, ...ANY_PORT]);
      if (!usedAddresses.has(server.address)) {
        usedAddresses.add(server.address);
        return server;
      }
      await server.stop();
    }
  }

  /** Each server has its own port, so its storage is empty. */
  async function start(t, command = 'preview') {
    const [server, page] = await Promise.all([serveOnNewPort(command), browser.context.newPage()]);
    t.after(() => Promise.all([page.close(), server.stop()]));
    return { server, page };
  }

  test('the live list stays within the download limit, without a blocking request', NEEDS_MODULE, async (t) => {
    const { server, page } = await start(t);
    const requests = [];
    page.on('request', (request) => requests.push(request));
    await page.goto(server.address);
    await addTask(page, 'Buy figs');
    await page.getByLabel('Buy figs', { exact: true }).click();
    await page.getByRole('checkbox', { checked: true }).waitFor();

    assert.ok(requests.every((request) => request.resourceType() !== 'xhr'));
    const modules = requests.filter((request) => request.url().endsWith('.wasm'));
    assert.equal(modules.length, 1);
    assert.equal((await modules[0].response()).headers()['content-encoding'], 'gzip');
    const paths = new Set(requests.map((request) => new URL(request.url()).pathname));
    const ours = [...paths].filter((path) => /^\/assets\/(?!react-)/.test(path));
    assert.doesNotMatch(ours.join(), /template/);
    const sizeOf = async (path) => brotliCompressSync(await readFile(join(project.project, 'dist', path))).length;
    const sizes = await Promise.all(ours.map(sizeOf));
    const bytes = sizes.reduce((sum, size) => sum + size);
    t.diagnostic(sizes.join(' + '));
    assertSize(t, 'examples/todo, Brotli', bytes);
  });

  test('input before the wasm module arrives is marked, stored later, and there offline', NEEDS_MODULE, async (t) => {
    const { server, page } = await start(t);
    const hold = (url) => new Promise((resolve) => page.route(url, resolve));
    const [script, wasm] = [hold('**/tasks-*.js'), hold('**/*.wasm')];
    await page.goto(server.address, { waitUntil: 'commit' });
    await addTask(page, 'Buy figs');
    await (await script).continue();
    await wasm;
    await addTask(page, 'Eat figs');
    assert.deepEqual(await rows(page), ['Eat figsNot saved yet', 'Buy figsNot saved yet']);
    assert.equal(await page.evaluate(() => dispatchEvent(new Event('beforeunload', { cancelable: true }))), false);
    assert.deepEqual(await page.evaluate(() => navigator.serviceWorker.getRegistrations()), []);

    await (await wasm).continue();
    await removeButton(page, 'Eat figs').waitFor();
    await page.evaluate(() => navigator.serviceWorker.ready.then(() => {}));
    await server.stop();
    await page.reload();
    await removeButton(page, 'Eat figs').waitFor();
    assert.deepEqual(await rows(page), ['Eat figs×', 'Buy figs×']);
  });

  test('an opening error is shown, and the input is kept for a retry', async (t) => {
    const { server, page } = await start(t);
    await page.route('**/*.wasm', (route) => route.abort());
    await page.goto(server.address);
    assert.match(await page.getByRole('alert').textContent(), /could not be loaded: .*wasm/i);
    await addTask(page, 'Buy figs');
    await page.getByText('Not saved', { exact: true }).waitFor();

    await page.unrouteAll();
    await page.getByRole('button', { name: 'Retry' }).click();
    await removeButton(page, 'Buy figs').waitFor();
    await page.getByRole('alert').waitFor({ state: 'detached' });
  });

  test('existing tasks open, and a rename does not silently overwrite that of another tab', async (t) => {
    const { server, page } = await start(t);
    await page.route('**/pkg/**', (route) =>
      route.fulfill({ path: join(project.installed, route.request().url().split('/pkg/')[1]) }),
    );
    await page.route('**/empty', (route) => route.fulfill({ contentType: 'text/html', body: '' }));
    await page.goto(`${server.address}/empty`);
    // Users have databases with this name, version, table and owner.
    await page.evaluate(async () => {
      const { Snowglobe } = await import('/pkg/dist/core/entries/browser.js');
      const template = {
        TableName: 'Task',
        BillingMode: 'PAY_PER_REQUEST',
        AttributeDefinitions: Object.entries({ owner: 'S', made: 'N' }).map(([AttributeName, AttributeType]) => ({
          AttributeName,
          AttributeType,
        })),
        KeySchema: Object.entries({ owner: 'HASH', made: 'RANGE' }).map(([AttributeName, KeyType]) => ({
          AttributeName,
          KeyType,
        })),
      };
      const db = await Snowglobe.open({ name: 'todo', version: 1, template });
      await db.documentClient().put({ TableName: 'Task', Item: { owner: 'me', made: 1, text: 'Buy figs', done: false } });
      await db.close();
    });
    const other = await browser.context.newPage();
    t.after(() => other.close());
    for (const [text, tab] of Object.entries({ 'Buy dates': page, 'Buy plums': other })) {
      await tab.goto(server.address);
      await tab.getByRole('button', { name: 'Edit Buy figs' }).click();
      await tab.getByLabel('Task text').fill(text);
    }
    await other.keyboard.press('Enter');
    await other.locator('[aria-label="Edit Buy plums"]:focus').waitFor();
    await page.getByText('renamed to “Buy plums”').waitFor();
    await page.getByRole('button', { name: 'Save' }).click();
    await removeButton(other, 'Buy dates').waitFor();
  });

  test('two tabs of the development server show the same, also when the first is gone', async (t) => {
    const { server, page: second } = await start(t, 'dev');
    const first = await browser.context.newPage();
    await first.goto(server.address);
    await addTask(first, 'Buy figs');
    await removeButton(first, 'Buy figs').waitFor();
    await second.goto(server.address);
    await second.getByLabel('Buy figs', { exact: true }).click();
    await first.getByRole('checkbox', { checked: true }).waitFor();
    await first.close();
    await addTask(second, 'Eat figs');
    await removeButton(second, 'Buy figs').click();
    await removeButton(second, 'Buy figs').waitFor({ state: 'detached' });
    await second.reload();
    await removeButton(second, 'Eat figs').waitFor();
    assert.deepEqual(await rows(second), ['Eat figs×']);
  });
});
