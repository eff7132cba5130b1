// The package with the reactive proxies of Vue and Svelte, and the components of docs/live-queries.md.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { compile, compileModule } from 'svelte/compiler';
import { compileScript, parse } from 'vue/compiler-sfc';
import { inEachBrowser, serveSite } from '../support/browsers.mjs';

const here = fileURLToPath(new URL('.', import.meta.url));
const guide = await readFile(join(here, '../../docs/live-queries.md'), 'utf8');
const example = (language) => new RegExp(`^\`\`\`${language}\n([^]*?)^\`\`\`$`, 'm').exec(guide)[1];

/** Each module exports `reactive(value)`, a deep proxy, and `show(props)`, which mounts the component and returns its reactive props. */
const FRAMEWORKS = {
  Vue: `
    ${compileScript(parse(example('vue')).descriptor, { id: 'movies', inlineTemplate: true, genDefaultAs: 'Movies' }).content}
    import { createApp, h, reactive } from 'vue';
    export { reactive };
    export function show(given) {
      const props = reactive(given);
      createApp(() => h(Movies, { ...props })).mount(document.body);
      return props;
    }`,
  Svelte: `
    ${compile(example('svelte'), { name: 'Movies' }).js.code}
    ${compileModule('export function reactive(value) { const state = $state(value); return state; }', {}).js.code.replace(/^import .*$/m, '')}
    import { mount } from 'svelte';
    export function show(given) {
      const props = reactive(given);
      mount(Movies, { target: document.body, props });
      return props;
    }`,
};

async function bundle(contents) {
  const options = { bundle: true, format: 'esm', write: false, define: { 'process.env.NODE_ENV': '"production"' } };
  const { outputFiles } = await build({ ...options, stdin: { contents, resolveDir: here } });
  return { body: outputFiles[0].text, headers: { 'content-type': 'text/javascript' } };
}

/** Opens the database with reactive options, and keeps it in reactive state. */
async function open() {
  const { Snowglobe } = await import('snowglobe');
  globalThis.framework = await import('/framework.js');
  const options = framework.reactive({ name: 'shop', cluster: { network: { latencyMs: [0, 1] } } });
  globalThis.state = framework.reactive({ db: await Snowglobe.open(options) });
  state.doc = state.db.documentClient();
}

inEachBrowser('reactive state', (browser) => {
  for (const [name, source] of Object.entries(FRAMEWORKS)) {
    browser.test(
      `${name}: the package's objects and requests may be reactive, and the documented component follows`,
      async (t) => {
        const site = await serveSite(t, { '/framework.js': await bundle(source) });
        const owner = await browser.open(site.address);
        await owner.evaluate(open);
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
        await tab.evaluate(open);
        await tab.evaluate(() => {
          globalThis.props = framework.show({ doc: state.doc, year: 2013 });
        });
        const lists = (titles) => [...document.querySelectorAll('li')].map(({ textContent }) => textContent).join() === titles;
        await tab.waitFor(lists, 'Rush');
        await tab.evaluate(async () => {
          await state.doc.put(framework.reactive({ TableName: 'Movie', Item: { year: 2013, title: 'Gravity' } }));
          await state.doc.put(framework.reactive({ TableName: 'Movie', Item: { year: 1995, title: 'Heat' } }));
        });
        await tab.waitFor(lists, 'Gravity,Rush');
        await tab.evaluate(() => {
          props.year = 1995;
        });
        await tab.waitFor(lists, 'Heat');
      },
    );
  }
});
