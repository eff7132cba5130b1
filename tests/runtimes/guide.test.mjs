// docs/guide on real hosts: the tutorial and its backups with the packed package in Node, Chromium and workerd.
// The files of schema.md and data-tools.md continue the tutorial.

import assert from 'node:assert/strict';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { transform } from 'esbuild';
import { connect } from 'snowglobe/cloudflare/client';
import { inEachBrowser, serveSite } from '../support/browsers.mjs';
import { cloudflareProject } from '../support/cloudflare-project.mjs';
import { examples, filesOf, page } from '../support/manual.mjs';
import { packageRoot } from '../support/package.mjs';
import { assertOnlyCore, files as movieFiles, snippet } from '../support/web-guide.mjs';
import { bundleWorker } from '../support/workerd.mjs';
import { Miniflare } from './miniflare.mjs';

const tutorial = await page('guide/start');
const files = filesOf(tutorial);
const backupFiles = filesOf(await page('guide/backup'));
const migration = filesOf(await page('guide/schema'));
const { 'worker/paged.ts': paged, 'worker/full.ts': full } = filesOf(await page('reference/durable-objects'));

const block = (heading, language) =>
  examples(tutorial).find((one) => one.heading === heading && one.language === language).code;

/** The commands of a section's `console` block, each with the output that follows it. */
function transcript(heading) {
  const steps = [...block(heading, 'console').matchAll(/^\$ (.+)\n([^$]+)/gm)];
  assert.ok(steps.length > 0, heading);
  return steps.map(([, command, output]) => ({ command, output }));
}

let app;
before(async () => {
  app = await cloudflareProject({ hasStacks: true });
  await app.write(files);
});
after(() => app.remove());

/** Runs a section's `sh` block. The project's tools are on the path, which saves starting npm. */
const runCommands = (heading) => app.shell(block(heading, 'sh').replaceAll(/^npx /gm, ''));

/** Miniflare's options for the Worker of a wrangler.jsonc, in a folder of the project. */
async function workerOptions(jsonc, folder = '.') {
  const config = JSON.parse(jsonc.replace(/^\/\/.*/, ''));
  const [{ name, class_name: className }] = config.durable_objects.bindings;
  assert.deepEqual(config.migrations[0].new_sqlite_classes, [className]);
  await rm(join(app.project, 'bundle'), { recursive: true, force: true });
  return {
    modules: await bundleWorker(join(app.project, folder, config.main), app.project),
    compatibilityDate: config.compatibility_date,
    cf: false,
    durableObjects: { [name]: { className, useSQLite: true } },
    r2Buckets: config.r2_buckets?.map(({ binding }) => binding) ?? [],
  };
}

/** Type-checks and starts the Worker of a wrangler.jsonc. */
async function startWorker(t, jsonc, bindings = {}) {
  await runCommands('Move it to a Worker');
  const miniflare = new Miniflare({ ...(await workerOptions(jsonc)), bindings });
  t.after(() => miniflare.dispose());
  return miniflare;
}

describe('the tutorial', { timeout: 600_000 }, () => {
  test('each file starts with its name', () => {
    for (const [name, code] of Object.entries(files)) assert.equal(code.split(/\s/)[1], name);
  });

  test('the program in Node keeps its data between runs', async () => {
    for (const { command, output } of transcript('Run it in Node')) assert.equal(await app.shell(command), output, command);
  });

  test('data-tools.md imports into its directory, and exports it', async () => {
    const { 'transfer.sh': commands, ...inputs } = filesOf(await page('guide/data-tools'));
    await app.write(inputs);
    await app.shell(`node cli.ts\n${commands.replaceAll(/^npx /gm, '')}`);
    const items = JSON.parse(await app.shell('cat pantry.json'));
    const apples = items.find(({ food }) => food === 'apples');
    assert.deepEqual(apples, { place: 'shed', food: 'apples', quantity: 12 });
  });

  test('its tests pass, and its files compile', async () => {
    assert.match(await runCommands('Test it'), /^. pass 2\n. fail 0$/m);
  });

  test('the Worker compiles, and responds as shown', async (t) => {
    const miniflare = await startWorker(t, files['wrangler.jsonc']);
    for (const { command, output } of transcript('Move it to a Worker')) {
      const [, method = 'GET', url] = /^curl (?:-X (\w+) )?(\S+)$/.exec(command);
      const response = await miniflare.dispatchFetch(url, { method });
      assert.equal(await response.text(), output.trimEnd(), command);
    }
  });

  const automatic = { ...migration, 'worker/full.ts': full };
  for (const [variant, changes] of Object.entries({ automatic, paged: { ...automatic, 'worker/index.ts': paged } })) {
    test(`schema.md compiles, and migrates the Worker's items: ${variant}`, async (t) => {
      const folder = 'release';
      const release = Object.entries({ ...files, ...changes }).map(([name, code]) => [`${folder}/${name}`, code]);
      await app.write(Object.fromEntries(release));
      // The variants differ only in the Worker's code.
      await app.shell(`cd ${folder}; [ -e worker/env.d.ts ] || { wrangler types worker/env.d.ts; tsc; }; tsc -p worker`);

      const resourcePersistencePath = join(app.project, `${variant}-objects`);
      const miniflare = new Miniflare({ ...(await workerOptions(files['wrangler.jsonc'])), resourcePersistencePath });
      t.after(() => miniflare.dispose());
      const client = async () => connect(await miniflare.getDurableObjectNamespace('PANTRY'), 'smith').documentClient();
      const old = await client();
      // More than one page of the migration.
      const items = Array.from({ length: 101 }, (_, n) => ({ place: 'fridge', food: `food ${n}`, quantity: 1 }));
      await Promise.all(items.map((Item) => old.put({ TableName: 'Pantry', Item })));

      const bindings = { ADMIN_TOKEN: 'local' };
      await miniflare.setOptions({
        ...(await workerOptions(files['wrangler.jsonc'], folder)),
        resourcePersistencePath,
        bindings,
      });
      const migrate = async (headers) =>
        (await miniflare.dispatchFetch('http://localhost:8787/?migrate=smith', { method: 'POST', headers })).text();
      if (variant === 'paged')
        for (const headers of [{}, { 'Admin-Token': 'wrong' }]) assert.equal(await migrate(headers), 'Forbidden');
      assert.equal(await migrate({ 'Admin-Token': 'local' }), variant === 'paged' ? 'Migrated' : 'Not found');
      const { Items } = await (await client()).scan({ TableName: 'Pantry', IndexName: 'ByFood' });
      assert.equal(Items.filter(({ category }) => category === 'other').length, items.length);
    });
  }
});

describe('backup.md', { timeout: 600_000 }, () => {
  before(() => app.write({ ...backupFiles, '.dev.vars': 'ADMIN_TOKEN=local' }));

  test('a directory is restored, and its backup continues', async () => {
    const runScript = (name) => app.shell(backupFiles[name].replaceAll(/^npx /gm, ''));
    await app.shell('tsc; node stock.ts');
    await runScript('restore.sh');
    assert.equal(await app.shell('node cli.ts list cellar; node rehearse.ts'), "[ 'apples: 3' ]\n".repeat(2));
    assert.equal(await app.shell('node stock.ts 2>&1; node rehearse.ts'), "[ 'apples: 6' ]\n");
    await runScript('maintain.sh');
  });

  test('an administrator restores a Durable Object', async (t) => {
    const miniflare = await startWorker(t, backupFiles['wrangler.jsonc'], { ADMIN_TOKEN: 'local' });
    async function send(url, init) {
      const response = await miniflare.dispatchFetch(new URL(url, 'http://localhost').href, init);
      return response.text();
    }
    function curl(command) {
      const [, header, value, url, body] = /^curl -H '(.+): (.+)' (\S+) -d '(.+)'$/.exec(command);
      return send(url, { method: 'POST', headers: { [header]: value }, body });
    }
    const [flush, restore, status] = backupFiles['restore-object.sh'].split('\n');
    assert.equal(await send('/admin/restore'), 'Forbidden');
    assert.equal(await curl(restore.replace(': local', ': wrong')), 'Forbidden');

    await send('/smith/fridge/eggs', { method: 'POST' });
    await curl(flush);
    for (let result = JSON.parse(await curl(restore)); result.state !== 'ok'; result = JSON.parse(await curl(status))) {
      assert.notEqual(result.restore?.state, 'failed', result.restore?.error);
      await sleep(50, undefined, { signal: t.signal });
    }
    assert.equal(await send('/smith-2/fridge'), '["eggs: 1"]');
    await curl(status.replace('/status', '/ttl').replace('smith-2', 'smith-2&table=Pantry&attribute=expiresAt'));
    const restored = connect(await miniflare.getDurableObjectNamespace('PANTRY'), 'smith-2');
    assert.equal((await restored.describeTimeToLive({ TableName: 'Pantry' })).TimeToLiveDescription.AttributeName, 'expiresAt');
  });
});

// Without `snowglobe`, so that a page that imports the full build fails.
const imports = { 'snowglobe/core': '/dist/core/entries/browser.js', 'snowglobe/schema': '/dist/schema.js' };
const EMPTY_PAGE = `<!doctype html><script type="importmap">${JSON.stringify({ imports })}</script>`;

/** A request handler that serves TypeScript as a module. */
async function moduleOf(source) {
  const { code } = await transform(source, { loader: 'ts' });
  return (_, response) => response.writeHead(200, { 'content-type': 'text/javascript' }).end(code);
}

async function buildAndServe(t) {
  await app.shell('node node_modules/vite/bin/vite.js build');
  assertOnlyCore(join(app.project, 'dist'));
  return serveSite(t, {}, join(app.project, 'dist'));
}

inEachBrowser('the guide', (browser) => {
  if (browser.name !== 'Chromium') return;

  browser.test("the tutorial's page keeps its data, and shares it between tabs", async (t) => {
    const site = await buildAndServe(t);
    const shows = (tab, text) => tab.waitFor((expected) => document.querySelector('main').textContent === expected, text);

    const first = await browser.open(`${site.address}/index.html`);
    await first.evaluate(() => {
      for (const food of ['milk', 'eggs', 'eggs']) {
        document.querySelector('input').value = food;
        document.querySelector('form button').click();
      }
    });
    await shows(first, 'eggs: 2milk: 1');
    await first.reload();
    await shows(first, 'eggs: 2milk: 1');

    const second = await browser.open(`${site.address}/index.html`);
    await shows(second, 'eggs: 2milk: 1');
    await second.evaluate(() => document.querySelector('main button').click());
    for (const tab of [first, second]) await shows(tab, 'eggs: 1milk: 1');
  });

  browser.test('the page of backup.md restores its download, and rejects a truncated one', async (t) => {
    await app.write({
      'backup.ts': backupFiles['backup.ts'],
      'page.ts': `import { addBackupControls } from './backup.ts'\n${files['page.ts']}addBackupControls(db, showError)`,
    });
    const site = await buildAndServe(t);
    const tab = await browser.open(`${site.address}/index.html`);
    const shows = (text) => tab.waitFor((expected) => document.querySelector('main')?.textContent === expected, text);

    await tab.evaluate(() => {
      document.querySelector('input').value = 'eggs';
      document.querySelector('form button').click();
    });
    await shows('eggs: 1');
    await tab.evaluate(async () => {
      const url = await new Promise((resolve) => {
        HTMLAnchorElement.prototype.click = function () {
          resolve(this.href);
        };
        document.querySelector('footer button').click();
      });
      const download = await (await fetch(url)).blob();
      globalThis.choose = (end) => {
        const transfer = new DataTransfer();
        transfer.items.add(new File([download.slice(0, end)], 'pantry.snapshot'));
        Object.assign(document.querySelector('footer input'), { files: transfer.files }).dispatchEvent(new Event('change'));
      };
      globalThis.choose(-10);
    });
    await tab.waitFor(() => document.querySelector('output').value.startsWith('SnapshotError'));
    await tab.evaluate(() => document.querySelector('main button').click());
    await shows('eggs: 0');
    // The page's own reload would race with the driver's calls.
    await tab.evaluate(
      () =>
        new Promise((resolve) => {
          navigation.addEventListener('navigate', (event) => resolve(event.preventDefault()), { once: true });
          globalThis.choose();
        }),
    );
    await tab.reload();
    await shows('eggs: 1');
  });

  browser.test("schema.md migrates a page's items", async (t) => {
    const pages = { '/': EMPTY_PAGE, '/old.ts': await moduleOf(files['schema.ts']) };
    for (const [file, source] of Object.entries(migration)) pages[`/${file}`] = await moduleOf(source);
    const { address } = await serveSite(t, pages);
    const tab = await browser.open(address);
    const items = await tab.evaluate(async (address) => {
      const { Snowglobe } = await import(`${address}/dist/core/entries/browser.js`);
      const { template } = await import(`${address}/old.ts`);
      const old = await Snowglobe.open({ name: 'pantry', storage: 'indexeddb', template });
      await old.documentClient().put({ TableName: 'Pantry', Item: { place: 'fridge', food: 'eggs', quantity: 6 } });
      await old.close();
      const { doc } = await import(`${address}/db.ts`);
      return (await doc.scan({ TableName: 'Pantry', IndexName: 'ByFood' })).Items;
    }, address);
    assert.deepEqual(items, [{ place: 'fridge', food: 'eggs', quantity: 6, category: 'other' }]);
  });

  browser.test('browsers.md shows the last result until the database responds, but not after a deletion', async (t) => {
    const wasmPath = '/dist/core/snowglobe_core_bg.wasm';
    const wasm = await readFile(join(packageRoot, wasmPath));
    let download;
    const { address } = await serveSite(t, {
      '/': EMPTY_PAGE + movieFiles['index.html'],
      '/empty': EMPTY_PAGE,
      '/db.js': await moduleOf(movieFiles['db.js']),
      '/tables.js': await moduleOf(movieFiles['tables.js']),
      '/screen.js': await moduleOf(snippet('reference/browsers', '// screen.js')),
      '/main.js': await moduleOf(
        movieFiles['main.js'].replace(/^doc\.live.*/m, snippet('reference/browsers', "'./screen.js'")),
      ),
      async [wasmPath](_, response) {
        await download;
        response.writeHead(200, { 'content-type': 'application/wasm', 'cache-control': 'no-store' }).end(wasm);
      },
    });
    /** Returns the function that lets the wasm file respond. */
    function holdDownload() {
      let release;
      download = new Promise((resolve) => {
        release = resolve;
      });
      return release;
    }
    const put = async (title) =>
      void (await (await import('/db.js')).doc.put({ TableName: 'Movie', Item: { year: 2013, title } }));
    const shows = (text) => document.forms[0].onsubmit !== null && document.forms[0].movies.value === text;

    const first = await browser.open(address);
    await first.evaluate(put, 'Rush');
    await first.waitFor(shows, 'Rush');
    await first.close();
    // This tab has no live query, so its write makes the copy outdated.
    const writer = await browser.open(`${address}/empty`);
    await writer.evaluate(put, 'Her');
    await writer.evaluate(async () => (await import('/db.js')).db.close());

    const release = holdDownload();
    const second = await browser.open(address);
    await second.waitFor(shows, 'Rush');
    release();
    await second.waitFor(shows, 'Her, Rush');

    // The deletion reloads the page, which can then show nothing but a copy.
    holdDownload();
    await writer.evaluate(async () => void (await (await import('snowglobe/core')).Snowglobe.delete({ name: 'movies' })));
    await second.waitFor(() => performance.getEntriesByType('navigation')[0].type === 'reload');
    await second.waitFor(shows, '');
    assert.equal(await second.evaluate(() => localStorage.length), 0);
  });
});
