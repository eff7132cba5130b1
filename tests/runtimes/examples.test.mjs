// examples/cloudflare and examples/deno with the packed package, started as their READMEs say.

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { cp } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { AxeBuilder } from '@axe-core/playwright';
import { inRoot } from '../../scripts/lib/paths.mjs';
import { launchLightChromium } from '../support/chromium.mjs';
import { cloudflareProject } from '../support/cloudflare-project.mjs';
import { openTable } from '../support/console-panel.mjs';
import { startProxy } from '../support/console-proxy.mjs';
import { serve } from '../support/example-server.mjs';
import { packedProject } from '../support/packed.mjs';

/** What running an example in the checkout leaves behind. */
const GENERATED = /^(?:node_modules|\.wrangler|links\.sqlite.*)$/;

const copyExample = (name, project) =>
  cp(inRoot('examples', name), project, { recursive: true, filter: (path) => !GENERATED.test(basename(path)) });

// Each test has its own boards, and two of them mostly wait for alarms.
describe('examples/cloudflare', { concurrency: true }, () => {
  let app;
  let server;
  let browser;
  before(async () => {
    app = await cloudflareProject({ hasStacks: true });
    await copyExample('cloudflare', app.project);
    const flags = ['--ip', '127.0.0.1', '--port', '0', '--inspector-port', '0', '--var', 'KEEP_DONE_SECONDS:5'];
    flags.push('--var', 'ADMIN_SECRET:local');
    server = await serve('npm', ['run', 'dev', '--', ...flags], app.project, app.environment);
    browser = await launchLightChromium();
    // TTL alarms can be 30 seconds apart.
    browser.context.setDefaultTimeout(90_000);
  });
  after(async () => {
    await browser?.close();
    await server?.stop();
    await app?.remove();
  });

  async function open(url = server.origin) {
    const page = await browser.context.newPage();
    await page.goto(url);
    await page.waitForFunction(() => document.querySelector('[aria-busy]') === null);
    return page;
  }

  /** Waits until a list has these texts. */
  const shows = (page, list, texts) =>
    page.waitForFunction(
      ([list, texts]) =>
        [...document.querySelectorAll(`#${list} :is(label, p)`)].map((one) => one.textContent).join('\n') === texts,
      [list, texts.join('\n')],
    );

  async function add(page, title) {
    await page.getByLabel('New task').fill(title);
    await page.getByRole('button', { name: 'Add' }).click();
    await page.getByLabel(title, { exact: true }).waitFor();
  }

  const send = (method, path, body) => fetch(server.origin + path, { method, body });

  test('two windows show the same board, and another board shows nothing of it', async () => {
    const first = await open();
    const [second, other] = [await open(first.url()), await open()];
    const markup = '<img src=x onerror=alert(1)> & "figs"';
    await add(first, 'Buy figs');
    await add(second, markup);
    await shows(first, 'open', [markup, 'Buy figs']);
    await shows(first, 'activity', [`Added ${markup}`, 'Added Buy figs']);
    assert.equal(await first.locator('img').count(), 0);
    await first.getByRole('button', { name: `Delete ${markup}` }).click();
    await shows(second, 'open', ['Buy figs']);

    await add(other, 'Other');
    await shows(other, 'open', ['Other']);
    await shows(other, 'activity', ['Added Other']);
    await second.reload();
    await shows(second, 'activity', [`Deleted ${markup}`, `Added ${markup}`, 'Added Buy figs']);
    assert.deepEqual((await new AxeBuilder({ page: second }).analyze()).violations, []);
  });

  test('the console shows a board through its endpoint, which requires the key', async (t) => {
    const page = await open();
    await add(page, 'Inspect figs');
    const endpoint = `${server.origin.replace('127.0.0.1', 'localhost')}/admin/${page.url().split('#')[1]}`;
    // `wrangler dev` sometimes drops a POST on an idle connection: https://github.com/cloudflare/workers-sdk/issues/14641
    await page.addLocatorHandler(
      page.getByRole('heading', { name: 'Cannot connect to the endpoint' }),
      async () => {
        t.diagnostic(await page.locator('.problem').innerText());
        await page.getByRole('button', { name: 'Retry' }).click();
      },
      { times: 2 },
    );
    await page.goto((await startProxy(t, endpoint, ['--access-key', 'admin:local'])).url);
    await openTable(page, 'Tasks');
    await page.getByRole('grid').getByText('Inspect figs').waitFor();
    await page.getByRole('link', { name: 'Health' }).waitFor();
    await page.goto((await startProxy(t, endpoint, ['--access-key', 'admin:wrong'])).url);
    await page
      .getByText('The endpoint rejected the credentials')
      .waitFor()
      .catch(async (cause) => {
        throw new Error(`The console shows: ${await page.locator('body').innerText()}`, { cause });
      });
  });

  test('TTL deletes a completed task, and the stream handler reports it', async () => {
    const page = await open();
    await add(page, 'Eat figs');
    await page.getByLabel('Eat figs', { exact: true }).click();
    await shows(page, 'activity', ['Expired Eat figs', 'Completed Eat figs', 'Added Eat figs']);
    await Promise.all([shows(page, 'open', []), shows(page, 'done', [])]);
  });

  test("the API rejects invalid requests, and another board's task", async () => {
    const [board, other] = [`/boards/${randomUUID()}`, `/boards/${randomUUID()}`];
    const { id } = await (await send('POST', `${board}/tasks`, '{"title":"Mine"}')).json();
    for (const [status, ...request] of [
      [404, 'PATCH', `${other}/tasks/${id}`, '{"state":"done"}'],
      [204, 'DELETE', `${other}/tasks/${id}`],
      [404, 'POST', '/boards/undefined/tasks', '{"title":"Lost"}'],
      [400, 'POST', `${board}/tasks`, '{'],
      [400, 'POST', `${board}/tasks`, 'null'],
      [400, 'POST', `${board}/tasks`, '{"title":" "}'],
      [400, 'POST', `${board}/tasks`, JSON.stringify({ title: 'x'.repeat(201) })],
      [400, 'PATCH', `${board}/tasks/${id}`, '{"state":"lost"}'],
      [405, 'GET', `${board}/tasks`],
      [426, 'GET', `${board}/live?query=open`],
    ]) {
      assert.equal((await send(...request)).status, status, request.join(' '));
    }
    const completed = await send('PATCH', `${board}/tasks/${id}`, '{"state":"done"}');
    assert.equal(completed.status, 200);
    const { expires } = await completed.json();
    const response = await send('PATCH', `${board}/tasks/${id}`, '{"state":"open"}');
    // On a slow machine, TTL may delete the task first.
    if (response.status === 404 && Date.now() >= expires * 1000) return;
    const reopened = await response.json();
    assert.deepEqual([reopened.title, reopened.expires], ['Mine', undefined]);
  });

  test('a board is archived, and reports its status', { timeout: 120_000 }, async () => {
    const board = `/boards/${randomUUID()}`;
    await send('POST', `${board}/tasks`, '{"title":"Keep"}');
    const status = async () => (await send('GET', `${board}/status`)).json();
    while ((await status()).restorableUntil === undefined) await new Promise((resolve) => setTimeout(resolve, 500));
    const { state, restorableUntil } = await status();
    assert.equal(state, 'ok');
    assert.match(restorableUntil, /^\d{4}-/);
  });

  test("compiles with Cloudflare's types", () => app.shell('npm run check'));
});

test('examples/deno keeps its links across a crash', async (t) => {
  const { project, remove } = await packedProject();
  t.after(remove);
  await copyExample('deno', project);
  await cp(inRoot('tests', 'runtimes', 'node_modules', 'postgres'), join(project, 'node_modules', 'postgres'), {
    recursive: true,
  });
  const { NODE_OPTIONS: _, DATABASE_URL: __, ...inherited } = process.env;
  const env = { ...inherited, PORT: '0', DENO_DIR: join(project, '.deno'), DENO_NO_UPDATE_CHECK: '1', NO_COLOR: '1' };
  const deno = inRoot('tests', 'runtimes', 'node_modules', '.bin', 'deno');
  async function withServer(use) {
    const { origin, stop } = await serve(deno, ['task', 'start'], project, env);
    await use((method, path, body) => fetch(origin + path, { method, body, redirect: 'manual' })).finally(stop);
  }

  const url = 'https://example.com/';
  await withServer(async (send) => {
    for (const [status, ...request] of [
      [201, 'PUT', '/home', url],
      [409, 'PUT', '/home', `${url}other`],
      [400, 'PUT', '/script', 'javascript:alert(1)'],
      [404, 'GET', '/missing'],
      [404, 'GET', '/missing/stats'],
      [405, 'POST', '/home'],
    ]) {
      assert.equal((await send(...request)).status, status, request.join(' '));
    }
    const visits = await Promise.all(Array.from({ length: 20 }, () => send('GET', '/home')));
    for (const { status, headers } of visits) assert.deepEqual([status, headers.get('location')], [302, url]);
  });
  await withServer(async (send) => {
    assert.deepEqual(await (await send('GET', '/home/stats')).json(), { name: 'home', url, visits: 20 });
  });
});
