// `Snowglobe.lazy()` and `snowglobe/connect` in every browser, and in the global scope of a Cloudflare Worker.

import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { chromiumAnd, inAllEngines, ONLY_CHROMIUM, PAGE } from '../support/browsers.mjs';
import { attribute, key } from '../support/definitions.mjs';
import { packageRoot } from '../support/package.mjs';
import { packedProject } from '../support/packed.mjs';
import { servePages } from '../support/page-server.mjs';
import { bundleWorker } from '../support/workerd.mjs';

const template = {
  TableName: 'Note',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('id')],
  KeySchema: [key('id')],
};
const CORE = "import { Snowglobe } from '/dist/core/entries/browser.js';";
const OPTIONS = JSON.stringify({ template, version: 1, durability: 'relaxed' });
const WASM = '/dist/core/snowglobe_core_bg.wasm';

const script = (body) => ({ body, headers: { 'content-type': 'text/javascript' } });
const PAGES = {
  '/': PAGE,
  '/worker.js': script(`${CORE} Snowglobe.serve(Snowglobe.open(${OPTIONS}), globalThis);`),
  // Its timers are so late that only a flush stores its relaxed writes.
  '/slow-timers.js': script('const set = setTimeout; globalThis.setTimeout = (run, ms) => set(run, ms > 0 ? 60_000 : 0);'),
  '/slow-worker.js': script("import '/slow-timers.js'; import '/worker.js';"),
  '/slow-cipher.js': script(`${CORE} const encrypt = crypto.subtle.encrypt.bind(crypto.subtle);
    crypto.subtle.encrypt = (...args) => encrypt(...args).then((bytes) => new Promise((resolve) => setTimeout(resolve, 150, bytes)));
    Snowglobe.serve(Snowglobe.open({ ...${OPTIONS}, encryptionKey: new Uint8Array(32) }), globalThis);`),
  '/lazy.js': script(`${CORE} globalThis.create = () => Snowglobe.lazy(${OPTIONS});`),
  '/connect.js': script(`import { connect } from '/dist/connect.js';
    globalThis.create = (file = '/worker.js') => connect(() => new Worker(file, { type: 'module' }));`),
};

/** Runs in a page. */
async function load(module) {
  await import(module);
  globalThis.db = create();
  globalThis.put = (id) =>
    db
      .documentClient()
      .put({ TableName: 'Note', Item: { id } })
      .then(
        () => 'stored',
        ({ name }) => name,
      );
  globalThis.count = () =>
    new Promise((resolve, reject) => db.live({ TableName: 'Note' }, ({ Count }) => resolve(Count), reject));
}

function defineTests(browser) {
  async function open(t, module, pages = PAGES) {
    const site = await servePages(packageRoot, pages);
    t.after(() => site.stop());
    const tab = await browser.open(site.address);
    await tab.evaluate(load, module);
    return tab;
  }

  for (const [module, file] of [
    ['/lazy.js', WASM],
    ['/connect.js', WASM],
    ['/connect.js', '/worker.js'],
  ]) {
    browser.test(
      `${module} recovers from a failed download of ${file}`,
      file === WASM ? ONLY_CHROMIUM : chromiumAnd('WebKit'),
      async (t) => {
        const pages = {
          ...PAGES,
          [file]: file in PAGES ? undefined : { body: 'Offline', headers: { 'cache-control': 'no-store' } },
        };
        const tab = await open(t, module, pages);
        assert.equal(await tab.evaluate(() => put('lost')), 'ModuleLoadError');
        pages[file] = PAGES[file];
        assert.deepEqual(await tab.evaluate(async () => [await put('kept'), await count()]), ['stored', 1]);
      },
    );
  }

  for (const module of ['/lazy.js', '/connect.js']) {
    browser.test(`${module} loses no write to hot reloads that overlap`, ONLY_CHROMIUM, async (t) => {
      const tab = await open(t, module);
      const stored = await tab.evaluate(async () => {
        const closings = [];
        for (const id of 'abcd') {
          const written = put(id);
          if (id === 'c') await written;
          closings.push(db.close());
          db = create();
        }
        await Promise.all(closings);
        return count();
      });
      assert.equal(stored, 4);
    });
  }

  browser.test("closing the owner's worker loses no relaxed write of another tab", ONLY_CHROMIUM, async (t) => {
    const tab = await open(t, '/connect.js');
    const [acknowledged, stored] = await tab.evaluate(async () => {
      const owner = await create('/slow-worker.js').ready();
      await db.ready();
      let [acknowledged, isClosed] = [0, false];
      void owner.putItem({ TableName: 'Note', Item: { id: { S: '0' } } });
      void owner.close().then(() => (isClosed = true));
      while (!isClosed) if ((await put(`${acknowledged}`)) === 'stored') acknowledged += 1;
      return [acknowledged, await count()];
    });
    assert.equal(stored, acknowledged);
  });

  browser.test('a worker stores its relaxed writes before its page hears of an upgrade', ONLY_CHROMIUM, async (t) => {
    const tab = await open(t, '/connect.js');
    const [acknowledged, stored] = await tab.evaluate(async (options) => {
      const { Snowglobe } = await import('/dist/core/entries/browser.js');
      db = await create('/slow-cipher.js').ready();
      // Like a reload, this terminates the worker.
      db.on('versionchange', () => db.close());
      await put('0');
      const upgraded = Snowglobe.open({ ...options, version: 2, encryptionKey: new Uint8Array(32) });
      let acknowledged = 1;
      while ((await put(`${acknowledged}`)) === 'stored') acknowledged += 1;
      db = await upgraded;
      return [acknowledged, await count()];
    }, JSON.parse(OPTIONS));
    // The write that failed may have been applied.
    assert.ok(stored >= acknowledged, `${stored} of ${acknowledged}`);
  });

  browser.test(
    'a worker that is terminated during a transaction does not block the next',
    { engines: ['WebKit'] },
    async (t) => {
      const writer = script(`${CORE} Snowglobe.open({ ...${OPTIONS}, durability: 'strict' }).then(async (db) => {
      for (let n = 0; ; n++) {
        await db.documentClient().put({ TableName: 'Note', Item: { id: name, n } });
        postMessage(n);
      }
    });`);
      const tab = await open(t, '/lazy.js', { ...PAGES, '/writer.js': writer });
      const stored = await tab.evaluate(async () => {
        for (const name of '012345') {
          const worker = new Worker('/writer.js', { type: 'module', name });
          await new Promise((resolve) => (worker.onmessage = () => setTimeout(resolve, Number(name))));
          worker.terminate();
        }
        return count();
      });
      assert.equal(stored, 6);
    },
  );

  browser.test('a page that only connects fetches no wasm, also with Snowglobe.connect()', ONLY_CHROMIUM, async (t) => {
    const tab = await open(t, '/connect.js');
    const result = await tab.evaluate(async () => {
      const fetched = [];
      globalThis.fetch = (address) => fetched.push(String(address));
      await put('a');
      const { Snowglobe } = await import('snowglobe');
      db = await Snowglobe.connect(new Worker('/worker.js', { type: 'module' }));
      await db.status();
      return [await count(), fetched];
    });
    assert.deepEqual(result, [1, []]);
  });
}

inAllEngines('handles', defineTests, { prefersShell: true });

test('workerd: handles can be created in the global scope', async (t) => {
  const { Miniflare } = await import('./miniflare.mjs');
  const packed = await packedProject();
  t.after(() => packed.remove());
  const entry = join(packed.project, 'worker.mjs');
  await writeFile(
    entry,
    `import { Snowglobe } from 'snowglobe/core';
    import { connect } from 'snowglobe/connect';
    const db = Snowglobe.lazy({ ...${OPTIONS}, storage: 'memory' });
    for (const handle of [db, Snowglobe.lazy({ storage: 'opfs' }), connect(() => new Worker('worker.js'))]) {
      handle.documentClient();
      handle.clientConfig();
      handle.on('versionchange', () => {});
    }
    export default { fetch: async () => Response.json((await db.listTables()).TableNames) };`,
  );
  const miniflare = new Miniflare({
    modules: await bundleWorker(entry, packed.project),
    cf: false,
    compatibilityDate: '2025-09-01',
  });
  t.after(() => miniflare.dispose());
  const tables = async () => (await miniflare.dispatchFetch('http://worker/')).json();
  assert.deepEqual([...(await Promise.all([tables(), tables()])), await tables()], [['Note'], ['Note'], ['Note']]);
});
