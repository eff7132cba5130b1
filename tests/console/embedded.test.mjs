// `snowglobe/console` in an application's page, without a bundler.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import { openConsole } from 'snowglobe/console';
import { inEachBrowser, serveSite } from '../support/browsers.mjs';
import { NOTES, openTable, panelOf, saveScreenshots, visitAllViews } from '../support/console-panel.mjs';
import { launchForConsole } from './support/launch.mjs';

const script = (body) => ({ body, headers: { 'content-type': 'text/javascript' } });
const SHARED = `
  import { Snowglobe } from '/dist/core/entries/browser.js';
  const options = { name: 'app', template: ${JSON.stringify(NOTES)} };`;
const APP = `<!doctype html><title>App</title><link rel="icon" href="data:,"><script type="module" src="/app.js"></script>
  <h1>Notes</h1><input aria-label="Note">`;
const CSP = "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; connect-src 'self'; img-src data:";
const PAGES = {
  '/': APP,
  '/strict': { body: APP, headers: { 'content-security-policy': CSP } },
  '/worker.js': script(`${SHARED} Snowglobe.serve(Snowglobe.open(options), globalThis);`),
  '/app.js': script(`${SHARED}
    import { openConsole } from '/dist/console.js';
    const worker = () => new Worker('/worker.js', { type: 'module' });
    const full = async () => (await import('/dist/entries/browser.js')).Snowglobe;
    const sources = {
      core: () => Snowglobe.open(options),
      lazy: () => Snowglobe.lazy(options),
      connected: () => Snowglobe.connect(worker()),
      handle: async () => (await import('/dist/connect.js')).connect(worker),
      full: async () => (await full()).lazy(options),
      signed: async () => (await full()).open({ ...options, credentials: { admin: 'secret' } }),
    };
    for (const type of ['error', 'unhandledrejection']) addEventListener(type, (event) => uncaught.push(String(event.reason ?? event.message)));
    Object.assign(globalThis, {
      uncaught: [],
      Snowglobe,
      options,
      openConsole,
      sources,
      put: (text) => db.documentClient().put({ TableName: 'Note', Item: { id: 'a', text, bytes: Uint8Array.of(1) } }),
      find: (selector) => document.querySelector('snowglobe-console').shadowRoot.querySelector('iframe').contentDocument.querySelector(selector),
      async start(name, text = 'first') {
        const source = sources[name]();
        globalThis.panel = openConsole(source);
        globalThis.db = await source;
        await put(text);
      },
    });`),
};

test('does nothing during server rendering', () => {
  const untouchable = new Proxy({}, { get: () => assert.fail('the database was used') });
  openConsole(untouchable).close();
});

inEachBrowser('the panel', (browser) => {
  browser.test('lets the end of the page scroll into view, and takes no space when collapsed', async (t) => {
    const tab = await browser.open((await serveSite(t, PAGES)).address);
    const result = await tab.evaluate(() => {
      document.querySelector('h1').style.height = '3000px';
      const height = document.documentElement.scrollHeight;
      openConsole(sources.lazy());
      const { shadowRoot } = document.querySelector('snowglobe-console');
      scrollTo(0, 10_000);
      const isVisible =
        document.body.getBoundingClientRect().bottom <= shadowRoot.querySelector('section').getBoundingClientRect().top;
      shadowRoot.querySelector('[aria-expanded]').click();
      return { isVisible, added: document.documentElement.scrollHeight - height };
    });
    assert.deepEqual(result, { isVisible: true, added: 0 });
  });

  for (const source of browser.name === 'Chromium' ? ['lazy', 'handle', 'connected', 'signed'] : ['lazy', 'handle']) {
    browser.test(`follows the writes of a ${source} database under a strict CSP, until it closes`, async (t) => {
      const tab = await browser.open(`${(await serveSite(t, PAGES)).address}/strict`);
      const shows = (selector, text) =>
        tab.waitFor((selector, text) => find(selector).textContent.includes(text), selector, text);
      const where = () => tab.evaluate(() => [location.href, history.length]);
      const initial = await where();
      await tab.evaluate((name) => start(name), source);
      await tab.waitFor(() => find('a[href^="#/table/Note"]').click() ?? true);
      await shows('[role=grid]', 'first');
      // The table's size and item count stay the same.
      await tab.evaluate(() => put('other'));
      await shows('[role=grid]', 'other');
      assert.equal(await tab.evaluate(() => getComputedStyle(find('#app')).display), 'grid');
      await tab.evaluate(() => db.createTable({ ...options.template, TableName: 'Added' }));
      await shows('.side', 'Added');
      // Removes a console that has requests in flight.
      await tab.evaluate(() => {
        find('a[href*="/settings"]').click();
        panel.close();
        openConsole(db);
      });
      await shows('.side', 'Added');
      await tab.evaluate((name) => (name === 'handle' ? Snowglobe.delete({ name: 'app' }) : db.close()), source);
      await shows('main', 'The database is closed');
      assert.deepEqual(await where(), initial);
      assert.deepEqual(await tab.evaluate(() => uncaught), []);
    });
  }
});

describe('the panel and its application', () => {
  let browser;
  const errors = [];
  before(async () => {
    browser = await launchForConsole({ width: 1280, height: 860 });
    browser.context.setDefaultTimeout(120_000);
  });
  after(async () => {
    await browser?.close();
    assert.deepEqual(errors, []);
  });

  async function open(t, url) {
    const page = await browser.context.newPage();
    t.after(() => page.close());
    page.on('pageerror', (error) => errors.push(error.stack));
    page.on('console', (message) => message.type() === 'error' && errors.push(message.text()));
    await page.goto(url ?? `${(await serveSite(t, PAGES)).address}/#route`);
    return { page, view: panelOf(page) };
  }

  const contents = async () => {
    const input = { TableName: 'Note' };
    const responses = await Promise.all([
      db.listTables(),
      db.scan(input),
      db.describeTable(input),
      db.describeTimeToLive(input),
    ]);
    return JSON.stringify(responses.map(({ $metadata, ...response }) => response));
  };
  const surroundings = async () => [
    [location.href, history.length, document.title, document.body.outerHTML, document.documentElement.attributes.length],
    [document.styleSheets.length, document.adoptedStyleSheets.length, document.fonts.size, Object.keys(globalThis).sort()],
    [localStorage.length, sessionStorage.length, await indexedDB.databases(), await navigator.serviceWorker.getRegistrations()],
  ];

  for (const source of ['core', 'full']) {
    test(`browsing every view of a ${source} database changes neither it nor the page`, async (t) => {
      const { page, view } = await open(t);
      await page.evaluate(async (name) => {
        globalThis.db = await sources[name]();
        await put('first');
        globalThis.keys = [];
        addEventListener('keydown', ({ key }) => keys.push(key));
      }, source);
      await page.getByLabel('Note').focus();
      const expected = [await page.evaluate(contents), await page.evaluate(surroundings)];
      const requests = [];
      page.on('request', (request) => requests.push(new URL(request.url()).pathname));
      await page.evaluate(() => void openConsole(db));
      await view.locator('.side').getByText('Note').waitFor();
      await page.keyboard.type('/?');
      assert.equal(await page.getByLabel('Note').inputValue(), '/?');

      const views = await visitAllViews(view, 'Note');
      assert.ok(views.includes('health') && views.includes('stream'), `${views}`);
      for (const name of ['region', 'metrics', 'requests', 'backups'])
        assert.equal(views.includes(name), source === 'full', name);
      await page.keyboard.press('?');
      await view.getByRole('dialog').waitFor();
      assert.deepEqual(await page.evaluate(() => keys), ['/', '?']);
      assert.deepEqual([await page.evaluate(contents), await page.evaluate(surroundings)], expected);
      assert.deepEqual(requests, ['/console/embedded.js']);

      await page.reload();
      await page.evaluate(async () => void Object.assign(globalThis, { db: await sources.core() }));
      assert.equal(await page.evaluate(contents), expected[0]);
    });
  }

  test('a core tab edits, imports and exports through a full owner, and offers no backups', async (t) => {
    const { page: owner } = await open(t);
    await owner.evaluate(async () => void Object.assign(globalThis, { db: await (await sources.full()).ready() }));
    const { page, view } = await open(t, owner.url());
    await page.evaluate(() => start('core'));
    await openTable(view, 'Note');
    await view.getByRole('grid').getByText('first').waitFor();
    await saveScreenshots(page, 'panel');
    assert.equal(await view.getByRole('link', { name: /Backups/ }).count(), 0);

    await view.getByRole('grid').getByText('first').click();
    const drawer = view.getByTestId('drawer');
    await drawer.getByRole('radio', { name: 'JSON', exact: true }).click();
    await drawer.getByLabel('Item as JSON').fill('{ "id": "a", "text": "edited" }');
    await saveScreenshots(page, 'panel-editor');
    await drawer.locator('.main').click();
    await view
      .getByTestId('notice')
      .getByText(/^Saved/)
      .waitFor();
    await page.keyboard.press('Escape');

    await view.getByRole('button', { name: 'Import', exact: true }).click();
    await view
      .getByLabel('File to import')
      .setInputFiles({ name: 'a.csv', mimeType: 'text/csv', buffer: Buffer.from('id,text\nb,imported') });
    await view.getByRole('button', { name: 'Import 1 item' }).click();
    await view.getByRole('grid').getByText('imported').waitFor();
    await view.getByRole('button', { name: 'Export', exact: true }).click();
    const [file] = await Promise.all([page.waitForEvent('download'), view.getByRole('button', { name: 'Download' }).click()]);
    assert.match(await readFile(await file.path(), 'utf8'), /imported/);
    const { Items } = await owner.evaluate(() => db.documentClient().scan({ TableName: 'Note' }));
    assert.deepEqual(Items.map(({ text }) => text).sort(), ['edited', 'imported']);
  });

  test('a later call replaces the database and keeps the view, and close() removes the panel', async (t) => {
    const { page, view } = await open(t);
    await page.evaluate(() => start('core'));
    await openTable(view, 'Note');
    await page.evaluate(async () => {
      const earlier = panel;
      await db.close();
      const { openConsole } = await import('/dist/console.js?reloaded');
      globalThis.db = await Snowglobe.open({ ...options, name: 'other' });
      await put('second');
      openConsole(db);
      panel = openConsole(db);
      earlier.close();
    });
    await view.getByRole('grid').getByText('second').waitFor();
    assert.equal(await page.locator('snowglobe-console').count(), 1);
    await page.evaluate(() => panel.close());
    assert.equal(await page.locator('snowglobe-console').count(), 0);
    await page.evaluate(() => put('still open'));
  });

  test('starts collapsed without opening a handle, and reports opening errors and invalid arguments', async (t) => {
    const { page, view } = await open(t);
    await assert.rejects(
      page.evaluate(() => openConsole({})),
      /expects a database/,
    );
    await assert.rejects(
      page.evaluate(() => openConsole(sources.lazy(), { closed: true })),
      /closed/,
    );
    await page.evaluate(() => {
      const upgrade = () => Promise.reject(new Error('<b>broken</b> upgrade'));
      openConsole(Snowglobe.lazy({ ...options, version: 1, upgrade }), { collapsed: true });
    });
    await saveScreenshots(page, 'panel-collapsed');
    assert.deepEqual(await page.evaluate(() => indexedDB.databases()), []);
    await page.getByRole('button', { name: 'Snowglobe console' }).click();
    await view.getByRole('alert').getByText('<b>broken</b> upgrade').waitFor();
    await saveScreenshots(page, 'panel-error');
    await page.evaluate(() => void openConsole(Promise.reject(new Error('rejected promise'))));
    await view.getByRole('alert').getByText('rejected promise').waitFor();
  });

  test('stays collapsed or expanded after a reload, unless session storage is blocked', async (t) => {
    const { page } = await open(t);
    const toggle = page.locator('snowglobe-console [aria-expanded]');
    async function reloadAndToggle(collapsed) {
      await page.reload();
      await page.evaluate((collapsed) => void openConsole(new Promise(() => {}), { collapsed }), collapsed);
      const expanded = await toggle.getAttribute('aria-expanded');
      await toggle.click();
      return expanded;
    }
    assert.equal(await reloadAndToggle(false), 'true');
    assert.equal(await reloadAndToggle(false), 'false');
    assert.equal(await reloadAndToggle(true), 'true');
    await page.addInitScript(
      `if (window === top) Object.defineProperty(window, 'sessionStorage', { get() { throw new Error('blocked') } })`,
    );
    assert.equal(await reloadAndToggle(false), 'true');
  });

  test('an embedding page of another origin cannot reach it', async (t) => {
    const app = await serveSite(t, PAGES);
    const outer = await serveSite(t, {
      '/': `<link rel="icon" href="data:,"><iframe src="${app.address}" width="900" height="700"></iframe>`,
    });
    const { page } = await open(t, 'about:blank');
    await page.addInitScript(() => {
      const listen = addEventListener;
      Object.assign(globalThis, { messages: [], listened: [] });
      listen('message', ({ data }) => messages.push(data));
      globalThis.addEventListener = (type, ...rest) => listened.push(type) && listen(type, ...rest);
    });
    await page.goto(outer.address);
    await page.frames()[1].evaluate(() => start('core'));
    await openTable(panelOf(page.frames()[1]), 'Note');
    assert.equal(page.frames().length, 3);
    for (const frame of page.frames()) {
      assert.deepEqual(await frame.evaluate(() => [messages, listened.includes('message'), onmessage]), [[], false, null]);
    }
    assert.equal(await page.evaluate(() => frames[0].length), 0, 'the panel is not among the frames that it can address');
  });
});
