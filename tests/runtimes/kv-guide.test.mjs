// The link shortener and the chat of docs/guide/kv.md with the packed package, in Node, Chromium and workerd.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { EventEmitter, on } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { openKv } from 'snowglobe/kv';
import { inEachBrowser, serveSite } from '../support/browsers.mjs';
import { launchLightChromium } from '../support/chromium.mjs';
import { cloudflareProject } from '../support/cloudflare-project.mjs';
import { openTable } from '../support/console-panel.mjs';
import { blocksOf, filesOf, firstSection, page } from '../support/manual.mjs';
import { cli } from '../support/package.mjs';
import { scaled } from '../support/scale.mjs';
import { assertOnlyCore } from '../support/web-guide.mjs';
import { bundleWorker } from '../support/workerd.mjs';
import { Miniflare } from './miniflare.mjs';

const section = firstSection(await page('guide/kv'));
const files = filesOf(section);
const blocks = blocksOf(section).map(({ code }) => code);
const isAddition = (code) => code.startsWith('// Add to links.mjs');
const links = files['links.mjs'] + blocks.filter(isAddition).join('');

/** The commands of a `console` block, each with the output that follows it. */
const stepsOf = (code) => [...code.matchAll(/^\$ (.+)\n([^$]*)/gm)].map(([, command, output]) => ({ command, output }));

let app;
before(async () => {
  app = await cloudflareProject({ hasStacks: true });
  await app.write({ ...files, 'links.mjs': links, 'clock.cjs': 'Date.now = () => Number(process.env.NOW);' });
});
after(() => app.remove());

test('in Node, each command prints what is shown, with only the functions that precede it', async () => {
  // Only `sleep` moves the clock, so no link expires because the machine is slow.
  const env = { NODE_OPTIONS: '--require ./clock.cjs', NOW: Date.now() };
  let module = files['links.mjs'];
  const commands = new Set();
  for (const code of blocks) {
    if (isAddition(code)) module += code;
    await app.write({ 'links.mjs': module });
    for (const { command, output } of stepsOf(code)) {
      const [program, argument, name] = command.split(' ');
      if (program === 'sleep') env.NOW += 1000 * argument;
      if (program !== 'node') continue;
      assert.equal(await app.shell(`${command} 2>&1`, env), output, command);
      commands.add(name);
    }
  }
  assert.deepEqual([...commands], ['save', 'find', 'saveFor', 'list', 'rename']);
});

test('the console shows the links, and one that is saved while it runs', async (t) => {
  const [, command] = /Run `npx snowglobe (console .+?)`/.exec(section);
  await app.shell('node cli.mjs save first https://example.com');
  const child = spawn(process.execPath, [cli, ...command.split(' ')], {
    cwd: app.project,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  t.after(() => child.kill());
  let url;
  for await (const line of createInterface(child.stdout)) {
    url = /http:\S+#token=\w+/.exec(line)?.[0];
    if (url) break;
  }
  const browser = await launchLightChromium();
  t.after(() => browser.close());
  browser.context.setDefaultTimeout(120_000);
  const tab = await browser.context.newPage();
  await tab.goto(url);
  await openTable(tab, 'SnowglobeKv');
  await tab.getByRole('grid').getByText('links/first').waitFor();
  await app.shell('node cli.mjs save second https://example.com');
  await tab.getByRole('grid').getByText('links/second').waitFor();
});

test('a renamed link keeps its expiry', async () => {
  await app.write({
    'expiry.mjs': `import { openKv } from 'snowglobe/kv';
      import { rename, saveFor } from './links.mjs';
      const kv = openKv({ storage: 'memory' });
      await saveFor(kv, 'sale', 'https://example.com', 20);
      await rename(kv, 'sale', 'offer');
      console.log((await kv.entry('links/offer')).expiresMs - Date.now(), await kv.get('links/sale'));`,
  });
  assert.equal(await app.shell('node --require ./clock.cjs expiry.mjs', { NOW: Date.now() }), '20000 undefined\n');
});

async function startWorker(t, main) {
  const config = JSON.parse(files['wrangler.json']);
  const [{ name, class_name: className }] = config.durable_objects.bindings;
  assert.deepEqual(config.migrations[0].new_sqlite_classes, [className]);
  const miniflare = new Miniflare({
    modules: await bundleWorker(join(app.project, main ?? config.main), app.project),
    compatibilityDate: config.compatibility_date,
    cf: false,
    durableObjects: { [name]: { className, useSQLite: true } },
  });
  t.after(() => miniflare.dispose());
  return miniflare;
}

test('the Worker saves a link, and redirects to it', async (t) => {
  const miniflare = await startWorker(t);
  const [{ command, output }] = stepsOf(blocks.find((code) => code.startsWith('$ curl')));
  const [, method, url, body] = /^curl -X (\w+) (\S+) -d (\S+)$/.exec(command);
  const send = (init) => miniflare.dispatchFetch(url, { redirect: 'manual', ...init });
  assert.equal(await (await send()).text(), 'Not found');
  assert.equal(await (await send({ method, body })).text(), output.trimEnd());
  const { status, headers } = await send();
  assert.deepEqual([status, headers.get('Location')], [302, body]);
});

test("a page follows a user's chats, whose messages are large, until one call deletes the user", async (t) => {
  const { 'chat-worker.mjs': worker, 'chats.mjs': chats } = filesOf(await page('guide/kv'));
  await app.write({ 'chat-worker.mjs': worker, 'chats.mjs': chats });
  const miniflare = await startWorker(t, 'chat-worker.mjs');
  const { followChats } = await import(pathToFileURL(join(app.project, 'chats.mjs')));
  const url = await miniflare.ready;
  const events = new EventEmitter();
  const lists = on(events, 'list');
  t.after(followChats(new URL('ada', url), (entries) => events.emit('list', entries)));
  async function until(isExpected) {
    for (;;) if (isExpected(...(await lists.next()).value)) return;
  }
  const send = async (method, path, body) => assert.equal((await fetch(new URL(path, url), { method, body })).status, 204);

  await send('POST', 'adam/1', 'kept');
  for (let n = 0; n < scaled(3, 100); n++) {
    await send('POST', `ada/${n % 2}`, `${n}:`.padEnd((1 + (n % 3)) * 1e6, 'result '));
    await until((entries) => entries.some(({ value }) => value.preview.startsWith(`${n}:`) && value.at instanceof Date));
  }
  await send('DELETE', 'ada');
  await until(({ length }) => length === 0);
  const kv = openKv(await miniflare.getDurableObjectNamespace('KV_OBJECT'));
  const keys = await Array.fromAsync(kv.scan(), ({ key }) => key);
  assert.deepEqual(keys, ['adam/chats/1', 'adam/counts/1', 'adam/messages/1/000001']);
});

inEachBrowser('the link shortener', (browser) => {
  if (browser.name !== 'Chromium') return;

  browser.test('the page keeps its links after a reload, and in a second tab', async (t) => {
    await app.shell('node node_modules/vite/bin/vite.js build');
    assertOnlyCore(join(app.project, 'dist'));
    const address = `${(await serveSite(t, {}, join(app.project, 'dist'))).address}/index.html`;
    const showsLink = (tab) =>
      tab.waitFor(() => document.querySelector('pre').textContent === 'links/docs https://example.com');

    const first = await browser.open(address);
    await first.evaluate(() => {
      const [form] = document.forms;
      form.alias.value = 'docs';
      form.url.value = 'https://example.com';
      form.requestSubmit();
    });
    await showsLink(first);
    await first.reload();
    await showsLink(first);
    await showsLink(await browser.open(address));
  });
});
