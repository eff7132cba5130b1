// Signing out in every browser, with `Clear-Site-Data` or with `Snowglobe.delete()`: the next user gets none of the data.

import assert from 'node:assert/strict';
import { inAllEngines, PAGE, serveSite } from '../support/browsers.mjs';
import { NOTES } from '../support/life-cycle.mjs';
import { files } from '../support/web-guide.mjs';

const script = (body) => ({ body, headers: { 'content-type': 'text/javascript' } });
const DELETED = [{ oldVersion: 1, newVersion: null }];

const PAGES = {
  '/core': PAGE.replace('/dist/entries/browser.js', '/dist/core/entries/browser.js'),
  '/sign-out': { body: '', headers: { 'clear-site-data': '"storage"', 'cache-control': 'no-store' } },
  '/db.js': script(files['db.js'].replace('snowglobe/core', 'snowglobe')),
  '/tables.js': script(`export const template = ${JSON.stringify(NOTES)}`),
  '/worker.js': script(`
    import { Snowglobe } from '/dist/entries/browser.js';
    import { template } from '/tables.js';
    (await Snowglobe.open({ name: 'movies', storage: name, template, version: 1 })).serve(globalThis);`),
};

/** Runs in a page: opens `db` there, with the guide's module, or in a worker with that storage. */
async function open(where) {
  const [{ Snowglobe }, { template }] = [await import('snowglobe'), await import('/tables.js')];
  if (where === 'guide') globalThis.db = (await import('/db.js')).db;
  else if (where === 'page') globalThis.db = await Snowglobe.open({ name: 'movies', template, version: 1 });
  else globalThis.db = await Snowglobe.connect(new Worker('/worker.js', { type: 'module', name: where }));
  if (where === 'guide') await db.ready();
  Object.assign(globalThis, { Snowglobe, events: [] });
  db.on('versionchange', (event) => events.push(event));
}

async function fill(length) {
  await Promise.all(Array.from({ length }, (_, id) => db.putItem({ TableName: 'Notes', Item: { id: { S: `${id}` } } })));
}

const count = async () => (await db.scan({ TableName: 'Notes' })).Count;
const signOut = async () => void (await fetch('/sign-out'));

async function assertClosed(tab) {
  assert.deepEqual(await tab.waitFor(() => events.length > 0 && events), DELETED);
  await assert.rejects(tab.evaluate(count), { name: 'DatabaseClosedError' });
  await tab.evaluate(() => db.close());
}

async function assertOpensEmpty(tab, where) {
  await tab.evaluate(open, where);
  assert.equal(await tab.evaluate(count), 0);
  await tab.evaluate(fill, 1);
  assert.equal(await tab.evaluate(count), 1);
}

/** The page's handler of `versionchange` reloads it. */
async function deleteUntilReloaded(tab, storage) {
  await tab.evaluate((storage) => {
    // The driver needs its response before the page is gone.
    setTimeout(() => Snowglobe.delete({ name: 'movies', storage }), 100);
  }, storage);
  await tab.waitFor(() => globalThis.db === undefined);
}

function defineTests(browser) {
  const withTwoTabs = (title, path, body) =>
    browser.test(title, async (t) => {
      const { address } = await serveSite(t, PAGES);
      await body(await browser.open(address + path), await browser.open(address + path));
    });

  withTwoTabs('cleared site data closes the leader and its followers', '/core', async (a, b) => {
    for (const tab of [a, b]) await tab.evaluate(open, 'page');
    await a.evaluate(fill, 20);
    await b.evaluate(signOut);
    await b.reload();
    await assertOpensEmpty(b, 'page');
    await assertClosed(a);

    await a.evaluate(open, 'indexeddb');
    await b.evaluate(signOut);
    for (const tab of [b, a]) await assertClosed(tab);
  });

  withTwoTabs("a deletion is committed before the guide's handler reloads the page", '/core', async (a, b) => {
    for (const tab of [a, b]) await tab.evaluate(open, 'guide');
    await a.evaluate(fill, 100);
    await deleteUntilReloaded(b, 'indexeddb');
    await assertOpensEmpty(b, 'guide');
  });

  // WebKitGTK has no OPFS.
  if (browser.name === 'WebKit') return;
  withTwoTabs('both remove the OPFS database of a worker', '/', async (a, b) => {
    await assertOpensEmpty(a, 'opfs');
    await b.evaluate(signOut);
    await assertOpensEmpty(b, 'opfs');
    await assertClosed(a);

    await b.evaluate(() => void db.on('versionchange', () => location.reload()));
    await deleteUntilReloaded(b, 'opfs');
    await assertOpensEmpty(b, 'opfs');
  });
}

inAllEngines('signing out', defineTests, { prefersShell: true });
