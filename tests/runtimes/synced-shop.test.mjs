// The defaults of Durable Objects, backups and sync together, with the code of the guides: a shop in workerd, and two devices in Chromium.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'snowglobe/cloudflare/client';
import { inEachBrowser } from '../support/browsers.mjs';
import { cloudflareProject } from '../support/cloudflare-project.mjs';
import { filesOf, page } from '../support/manual.mjs';
import { servePages } from '../support/page-server.mjs';
import { bundleWorker } from '../support/workerd.mjs';
import { Miniflare } from './miniflare.mjs';
import { buildPage } from './sync-site.mjs';

const guide = filesOf(await page('preview/sync'));

const TABLES = `import { defineTable } from 'snowglobe/schema'
export const template = [defineTable('Tasks', { key: ['list', 'id'] }), defineTable('Settings', { key: ['id'] })]`;

/** It adds the backup guide's `options()` and Cloudflare's own alarm to the class of the sync guide. */
const WORKER = `import { R2Storage } from 'snowglobe'
import { connect } from 'snowglobe/cloudflare'
import synced, { Shop as Base } from './synced.ts'
import { template } from './tables.mjs'

export class Shop extends Base {
  options() {
    return { archive: { storage: new R2Storage(this.env.ARCHIVE) } }
  }

  syncOptions() {
    return { template, authorize: ({ user, TableName, Key }) => Key[TableName === 'Tasks' ? 'list' : 'id'] === user.id && 'write' }
  }

  async remindIn(ms) {
    await this.ctx.storage.setAlarm(Date.now() + ms)
  }

  async alarm() {
    const count = { UpdateExpression: 'ADD calls :one', ExpressionAttributeValues: { ':one': 1 } }
    await this.doc.update({ TableName: 'Tasks', Key: { list: 'ada', id: 'reminder' }, ...count })
    await this.remindIn(86_400_000)
  }
}

export default {
  fetch(request, env) {
    const { pathname } = new URL(request.url)
    if (pathname === '/sync') return synced.fetch(request, env)
    return pathname === '/dynamodb' ? connect(env.SHOP, 'acme').fetch(request) : fetch(env.PAGES + pathname)
  },
}`;

const PAGE = {
  'index.html': '<!doctype html><link rel="icon" href="data:,"><script type="module" src="/main.js"></script>',
  'main.js': `import { openTasks } from './page.mjs';
    import { settingsOf } from './settings.mjs';
    Object.assign(globalThis, { openTasks, settingsOf });`,
  'page.mjs': guide['page.mjs'],
  'settings.mjs': guide['settings.mjs'],
  'tables.mjs': TABLES,
};

async function startShop(t) {
  const app = await cloudflareProject();
  t.after(() => app.remove());
  await app.write({ 'src/synced.ts': guide['src/synced.ts'], 'src/tables.mjs': TABLES, 'src/shop.js': WORKER });
  const pages = await servePages(await buildPage(PAGE), {});
  t.after(() => pages.stop());
  const miniflare = new Miniflare({
    modules: await bundleWorker(join(app.project, 'src/shop.js'), app.project),
    compatibilityDate: '2026-12-08',
    cf: false,
    durableObjects: { SHOP: { className: 'Shop', useSQLite: true } },
    kvNamespaces: ['SESSIONS'],
    r2Buckets: ['ARCHIVE'],
    bindings: { PAGES: pages.address },
  });
  t.after(() => miniflare.dispose());
  const sessions = await miniflare.getKVNamespace('SESSIONS');
  for (const user of ['ada', 'eve']) await sessions.put(`session-of-${user}`, user);
  return { origin: (await miniflare.ready).origin, namespace: await miniflare.getDurableObjectNamespace('SHOP') };
}

// These run in a page.

async function signIn(user) {
  // biome-ignore lint/suspicious/noDocumentCookie: it stands for the login's response.
  document.cookie = `session=session-of-${user}`;
  const { doc, sync } = await openTasks(user, () => {});
  Object.assign(globalThis, { doc, sync });
}

const getOrCreate = (user) => settingsOf({ sync, documentClient: () => doc }, user).catch(({ name }) => name);

async function set(name, value) {
  const update = { UpdateExpression: `SET ${name} = :value`, ExpressionAttributeValues: { ':value': value } };
  await doc.update({ TableName: 'Settings', Key: { id: 'ada' }, ...update });
  await sync.now();
}

const reminder = async () => (await doc.get({ TableName: 'Tasks', Key: { list: 'ada', id: 'reminder' } })).Item;

async function itemsOf(db) {
  const scans = ['Settings', 'Tasks'].map((TableName) => db.documentClient().scan({ TableName, ConsistentRead: true }));
  return (await Promise.all(scans)).flatMap(({ Items }) => Items);
}

inEachBrowser('a shop with an archive, an alarm and sync', (browser) => {
  browser.test('keeps the settings, calls the alarm, archives every write, and serves no stranger', async (t) => {
    const { origin, namespace } = await startShop(t);
    const shop = connect(namespace, 'acme');
    async function openDevice(profile, user) {
      const tab = await profile.open(`${origin}/index.html`);
      await tab.waitFor(() => 'openTasks' in globalThis);
      await tab.evaluate(signIn, user);
      return tab;
    }

    const laptop = await openDevice(browser, 'ada');
    assert.deepEqual(await laptop.evaluate(getOrCreate, 'ada'), { id: 'ada', theme: 'light' });
    // The write after it must not replace the alarm.
    await namespace.getByName('acme').remindIn(1_000);
    await laptop.evaluate(set, 'theme', 'dark');

    const phone = await openDevice(browser.newProfile(t), 'ada');
    assert.deepEqual(await phone.evaluate(getOrCreate, 'ada'), { id: 'ada', theme: 'dark' });
    await phone.waitFor(reminder);
    // The alarm has set tomorrow's, which must not delay the upload of this write.
    await phone.evaluate(set, 'locale', 'de');
    const expected = [
      { id: 'ada', theme: 'dark', locale: 'de' },
      { list: 'ada', id: 'reminder', calls: 1 },
    ];
    assert.deepEqual(await itemsOf(shop), expected);

    const post = (path, body, headers) => fetch(origin + path, { method: 'POST', body: JSON.stringify(body), headers });
    const pull = {
      protocol: 1,
      version: 1,
      user: 'ada',
      id: 'm',
      pull: [{ TableName: 'Settings', Key: { id: { S: 'ada' } } }],
      writers: [],
    };
    const asJson = { 'content-type': 'application/json' };
    const asScan = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': 'DynamoDB_20120810.Scan' };
    for (const [response, status] of [
      [await post('/sync', pull, asJson), 401],
      [await post('/sync', pull, { ...asJson, cookie: 'session=session-of-eve' }), 401],
      [await post('/sync', { ...pull, user: 'eve' }, { ...asJson, cookie: 'session=session-of-eve' }), 200],
      [await post('/dynamodb', { TableName: 'Settings' }, asScan), 403],
      [await post('/sync', pull, { ...asJson, cookie: 'session=session-of-ada' }), undefined],
    ]) {
      assert.deepEqual([response.status, (await response.text()).includes('dark')], [status ?? 200, status === undefined]);
    }

    // Nothing flushes the archive.
    while ((await shop.status()).shards[0].archive.unshippedBytes > 0) await sleep(250, undefined, { signal: t.signal });
    const copy = connect(namespace, 'copy');
    await copy.restore({ from: 'acme' });
    while ((await copy.status()).restore) await sleep(100, undefined, { signal: t.signal });
    assert.deepEqual(await itemsOf(copy), expected);
  });
});
