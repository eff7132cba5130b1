// The package with the reactive proxies of Vue and Svelte, and the ElectroDB recipe of docs/reference/compatibility.md.

import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { Snowglobe } from 'snowglobe';
import { compileModule } from 'svelte/compiler';
import { inEachBrowser, serveSite } from '../support/browsers.mjs';
import { files, snippet } from '../support/web-guide.mjs';

const here = fileURLToPath(new URL('.', import.meta.url));

/** Each module exports `reactive(value)`, a deep proxy. */
const FRAMEWORKS = {
  Vue: "export { reactive } from 'vue';",
  Svelte: compileModule('export function reactive(value) { const state = $state(value); return state; }', {}).js.code,
};

const APP = {
  TableName: 'App',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: ['pk', 'sk'].map((AttributeName) => ({ AttributeName, AttributeType: 'S' })),
  KeySchema: [
    { AttributeName: 'pk', KeyType: 'HASH' },
    { AttributeName: 'sk', KeyType: 'RANGE' },
  ],
};
const MODEL = {
  model: { service: 'app', entity: 'note', version: '1' },
  attributes: { book: { type: 'string' }, id: { type: 'string' }, tags: { type: 'set', items: 'string' } },
  indexes: { byBook: { pk: { field: 'pk', composite: ['book'] }, sk: { field: 'sk', composite: ['id'] } } },
};
const SOURCES = {
  ...files,
  'notes.js': snippet('reference/compatibility', "from 'electrodb'"),
  'tables.js': `export const template = ${JSON.stringify(APP)}`,
  'model.js': `export const model = ${JSON.stringify(MODEL)}`,
};

const libraries = join(here, '../libraries');

/** Finds the guide's files, and leaves the package to the page's import map. */
const guideFiles = {
  name: 'guide-files',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^snowglobe\/core$/ }, () => ({ path: 'snowglobe', external: true }));
    onResolve({ filter: /^\.\/\w+\.js$/ }, ({ path, importer, namespace }) =>
      namespace === 'guide' || importer === '<stdin>' ? { path: path.slice(2), namespace: 'guide' } : undefined,
    );
    onLoad({ filter: /./, namespace: 'guide' }, ({ path }) => ({ contents: SOURCES[path], resolveDir: libraries }));
  },
};

async function bundle(contents) {
  const options = { bundle: true, format: 'esm', write: false, define: { 'process.env.NODE_ENV': '"production"' } };
  const stdin = { contents, resolveDir: here };
  const { outputFiles } = await build({
    mainFields: ['browser', 'module', 'main'],
    plugins: [guideFiles],
    ...options,
    stdin,
  });
  return { body: outputFiles[0].text, headers: { 'content-type': 'text/javascript' } };
}

/** Opens the database with reactive options, and keeps it in reactive state. */
async function open(method) {
  const { Snowglobe } = await import('snowglobe');
  globalThis.framework = await import('/framework.js');
  const options = framework.reactive({ name: 'shop', cluster: { network: { latencyMs: [0, 1] } } });
  globalThis.state = framework.reactive({ db: await Snowglobe[method](options) });
  state.doc = state.db.documentClient();
}

/** The item that a server with the AWS SDK stores for a note. */
async function itemOfServer(note) {
  const require = createRequire(join(libraries, 'server.js'));
  const [{ Entity }, { DynamoDBClient }] = [require('electrodb'), require('@aws-sdk/client-dynamodb')];
  const db = await Snowglobe.open({ storage: 'memory', template: APP });
  await new Entity(MODEL, { client: new DynamoDBClient(db.clientConfig()), table: 'App' }).put(note).go();
  const { Items } = await db.documentClient().scan({ TableName: 'App' });
  await db.close();
  return { ...Items[0], tags: [...Items[0].tags] };
}

inEachBrowser('reactive state', (browser) => {
  browser.test('ElectroDB: a page stores what a server does, and watches it', async (t) => {
    const tab = await browser.open(
      (await serveSite(t, { '/app.js': await bundle("export * from './notes.js'; export * from './db.js';") })).address,
    );
    const note = { book: 'Work', id: '1', tags: ['urgent'] };
    const item = await tab.evaluate(async (note) => {
      const { doc, Note, watchBook } = await import('/app.js');
      watchBook('Work', (notes) => Object.assign(globalThis, { notes }));
      await Note.put(note).go();
      const [stored] = (await doc.scan({ TableName: 'App' })).Items;
      return { ...stored, tags: [...stored.tags] };
    }, note);
    assert.deepEqual(item, await itemOfServer(note));
    assert.deepEqual(await tab.waitFor(() => notes.length > 0 && notes), [note]);
  });

  for (const [name, source] of Object.entries(FRAMEWORKS)) {
    browser.test(`${name}: a connection may be reactive`, async (t) => {
      const tab = await browser.open((await serveSite(t, { '/framework.js': await bundle(source) })).address);
      await tab.evaluate(open, 'lazy');
      const seen = await tab.evaluate(async (table) => {
        const { port1, port2 } = new MessageChannel();
        state.db.serve(port1);
        state.remote = (await import('/dist/connect.js')).connect(port2);
        state.doc = state.remote.documentClient();
        await state.remote.createTable(table);
        state.result = await state.doc.scan({ TableName: 'App' });
        await state.remote.close();
        return [state.result.Count, state.result.$metadata.requestId.length];
      }, APP);
      assert.deepEqual(seen, [0, 52]);
    });

    browser.test(`${name}: the package's objects and requests may be reactive`, async (t) => {
      const site = await serveSite(t, { '/framework.js': await bundle(source) });
      const owner = await browser.open(site.address);
      await owner.evaluate(open, 'open');
      const seen = await owner.evaluate(async () => {
        const { MemoryStorage, Snowglobe } = await import('snowglobe');
        await state.db.createTable({
          TableName: 'Movie',
          BillingMode: 'PAY_PER_REQUEST',
          AttributeDefinitions: [
            { AttributeName: 'year', AttributeType: 'N' },
            { AttributeName: 'title', AttributeType: 'S' },
          ],
          KeySchema: [
            { AttributeName: 'year', KeyType: 'HASH' },
            { AttributeName: 'title', KeyType: 'RANGE' },
          ],
        });
        state.movie = {
          year: 2013,
          title: 'Rush',
          cast: [{ name: 'Brühl' }],
          tags: new Set(['race']),
          poster: new Uint8Array([1]),
        };
        await state.doc.put({ TableName: 'Movie', Item: state.movie });
        state.response = await state.doc.get({
          TableName: 'Movie',
          Key: { year: 2013, title: 'Rush' },
          ConsistentRead: true,
        });
        const { Item, $metadata } = state.response;

        state.cluster = state.db.cluster;
        state.cluster.setNetwork(framework.reactive({ latencyMs: [0, 1] }));
        state.fault = state.db.faults.next(framework.reactive({ operation: 'ListTables', error: 'InternalServerError' }));
        state.error = await state.db.listTables().catch((error) => error);
        state.storage = new MemoryStorage();
        await state.storage.put('key', new Uint8Array(1));
        state.regions = await Snowglobe.openRegions(framework.reactive(['eu-west-1']), { storage: state.storage });
        const { TableNames } = await state.regions.get('eu-west-1').listTables();
        await state.regions.close();
        return {
          item: { ...Item, tags: [...Item.tags], poster: [...Item.poster] },
          ids: [$metadata.requestId.length, state.error.$metadata.requestId.length],
          strikes: state.fault.strikes,
          TableNames,
        };
      });
      assert.deepEqual(seen, {
        item: { year: 2013, title: 'Rush', cast: [{ name: 'Brühl' }], tags: ['race'], poster: [1] },
        ids: [52, 52],
        strikes: 1,
        TableNames: [],
      });

      // A second tab sends its options and requests to the owner, and a proxy cannot be cloned.
      const tab = await browser.open(site.address);
      for (const method of ['open', 'lazy']) {
        await tab.evaluate(open, method);
        await tab.evaluate(async (title) => {
          const Key = { year: 2013, title };
          await state.doc.put(framework.reactive({ TableName: 'Movie', Item: Key }));
          state.doc.live(framework.reactive({ TableName: 'Movie', Key }), ({ Item }) => Object.assign(state, { Item }));
        }, method);
        assert.deepEqual(await tab.waitFor(() => state.Item), { year: 2013, title: method });
      }
    });
  }
});
