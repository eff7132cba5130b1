// The files of docs/guide/browser.md, with the default settings of Vite and SvelteKit.

import assert from 'node:assert/strict';
import { readdir, readFile, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { inEachBrowser, serveSite } from '../support/browsers.mjs';
import { isFullScale, scaled } from '../support/scale.mjs';
import { ANY_PORT, toolProject, VITE } from '../support/tool-project.mjs';
import { assertOnlyCore, files, snippet, workerFiles } from '../support/web-guide.mjs';

const DEVELOPMENT = snippet('guide/browser', 'import.meta.hot') + snippet('guide/browser', 'openConsole');
const IN_PAGE = { ...files, 'db.js': files['db.js'] + DEVELOPMENT };
const IN_WORKER = { ...files, ...workerFiles, 'db.js': workerFiles['db.js'] + DEVELOPMENT };
const MANIFEST = JSON.stringify({ type: 'module', dependencies: { snowglobe: '*' } });

const within = (folder, entries) =>
  Object.fromEntries(Object.entries(entries).map(([path, text]) => [`${folder}/${path}`, text]));

/** The guide's page with its three components, each in a module of its own that imports db.js concurrently. */
const COMPONENTS = {
  'vite.config.js': `
    import { svelte } from '@sveltejs/vite-plugin-svelte';
    import vue from '@vitejs/plugin-vue';
    export default { plugins: [vue(), svelte()] };`,
  'index.html': files['index.html'].replace('main.js', 'components.js'),
  'components.js': `
    import { createElement } from 'react';
    import { createRoot } from 'react-dom/client';
    import { createClassComponent } from 'svelte/legacy';
    import { h, render } from 'vue';
    Promise.all([import('./Movies.jsx'), import('./Movies.vue'), import('./Movies.svelte'), import('./main.js')]).then(([react, vue, svelte]) => {
      const [first, second, target] = [1, 2, 3].map(() => document.body.appendChild(document.createElement('div')));
      const root = createRoot(first);
      const instance = createClassComponent({ component: svelte.default, target, props: { year: 2013 } });
      globalThis.showYear = (year) => {
        root.render(createElement(react.default, { year }));
        render(h(vue.default, { year }), second);
        instance.$set({ year });
      };
      showYear(2013);
    });`,
};

/** Both the layout and the page import db.js, and both are rendered on the server. */
const kit = (library) => ({
  ...within('src/lib', library),
  'vite.config.js': "import { sveltekit } from '@sveltejs/kit/vite'; export default { plugins: [sveltekit()] };",
  'src/app.html':
    '<!doctype html><head><link rel="icon" href="data:,">%sveltekit.head%</head><body><div>%sveltekit.body%</div></body>',
  'src/routes/+layout.svelte': `
    <script>
      import { doc } from '../lib/db.js';
      let { children } = $props();
      let titles = $state('');
      $effect(() => doc.live({ TableName: 'Movie' }, ({ Items }) => (titles = Items.map(({ title }) => title).join(', '))));
    </script>
    <output>{titles}</output>
    {@render children()}`,
  'src/routes/+page.svelte': `
    <script>
      import { doc } from '../lib/db.js';
      import Movies from '../lib/Movies.svelte';
      let form;
      $effect(() => {
        form.onsubmit = (event) => {
          event.preventDefault();
          doc.put({ TableName: 'Movie', Item: { year: 2013, title: form.movie.value } });
        };
      });
    </script>
    <form bind:this={form}><input name="movie"></form>
    <Movies year={2013} />`,
});

/** `lists` is the number of places in the page that list the movies. */
const APPS = {
  page: { title: 'the first program', lists: 1, sources: files },
  components: { title: 'React, Vue and Svelte', lists: 4, sources: { ...IN_PAGE, ...COMPONENTS } },
  worker: { title: 'the components with a worker on IndexedDB', lists: 4, sources: { ...IN_WORKER, ...COMPONENTS } },
  opfs: {
    title: 'a worker on OPFS',
    lists: 1,
    sources: { ...IN_WORKER, 'worker.js': workerFiles['worker.js'].replace("'indexeddb'", "'opfs'") },
  },
  kit: { title: 'SvelteKit', lists: 2, sources: kit(IN_PAGE), isKit: true },
  kitWorker: { title: 'SvelteKit with a worker', lists: 2, sources: kit(IN_WORKER), isKit: true },
};

/** At the reduced scale, each application runs either as a build or on the development server. */
const BUILT = Object.entries(APPS).filter(([name]) => isFullScale || !['components', 'kitWorker'].includes(name));

async function add(tab, title) {
  await tab.waitFor(() => document.querySelector('form').onsubmit !== null);
  await tab.evaluate((title) => {
    const form = document.querySelector('form');
    form.movie.value = title;
    form.requestSubmit();
  }, title);
}

/** Runs in a page. The error becomes the cause of a timeout. */
function shows(titles, count) {
  const textOf = (list) => [...list.children].map(({ textContent }) => textContent).join(', ') || list.textContent;
  if ([...document.querySelectorAll('output, ul')].filter((list) => textOf(list) === titles).length === count) return true;
  throw new Error(`Expected "${titles}" in ${count} lists: ${document.body.innerText}`);
}

/** Runs in a page. */
function hasOneConsole() {
  const [panel, ...others] = document.querySelectorAll('snowglobe-console');
  return others.length === 0 && panel.shadowRoot.querySelector('iframe').contentDocument.body.innerText.includes('Movie');
}

async function shareBetweenTabs(browser, address, { lists }) {
  const first = await browser.open(address);
  await add(first, 'Rush');
  await first.waitFor(shows, 'Rush', lists);
  const second = await browser.open(address);
  await add(second, 'Gravity');
  for (const tab of [first, second]) await tab.waitFor(shows, 'Gravity, Rush', lists);
  await first.close();
  await add(second, 'Her');
  await second.waitFor(shows, 'Gravity, Her, Rush', lists);
  return second;
}

describe('the guides for browsers', () => {
  let project;
  const previews = {};
  const inProject = (...path) => join(project.project, ...path);
  const assetsOf = async (name) => (await readdir(inProject(name, 'dist/assets'))).sort();

  before(async () => {
    project = await toolProject();
    await project.write({ 'package.json': JSON.stringify({ type: 'module', workspaces: Object.keys(APPS) }) });
    for (const [name, { sources }] of Object.entries(APPS))
      await project.write(within(name, { ...sources, 'package.json': MANIFEST }));
    for (const [name, { isKit }] of BUILT) {
      const printed = await project.run(VITE, ['build'], {}, name);
      assert.doesNotMatch(printed, /dynamically imported|externalized|EMPTY_IMPORT_META/);
      if (isKit) previews[name] = await project.serve(VITE, ['preview', ...ANY_PORT], name);
    }
  });
  after(async () => {
    await Promise.all(Object.values(previews).map((server) => server.stop()));
    await project?.remove();
  });

  /** Serves a build, under the minimum Content Security Policy if it is static. */
  async function serve(t, name) {
    if (APPS[name].isKit) return previews[name];
    const headers = { 'content-security-policy': snippet('reference/compatibility', 'script-src').trim() };
    const body = await readFile(inProject(name, 'dist/index.html'));
    return serveSite(t, { '/': { body, headers } }, inProject(name, 'dist'));
  }

  test('the lines for the console and for hot reload add nothing to a build', async () => {
    await project.write(within('development', { ...IN_PAGE, 'package.json': MANIFEST }));
    await project.run(VITE, ['build'], {}, 'development');
    // The names contain hashes of the contents.
    assert.deepEqual(await assetsOf('development'), await assetsOf('page'));
  });

  test('no page gets the full build', () => {
    for (const [name, { isKit }] of BUILT) assertOnlyCore(inProject(name, isKit ? '.svelte-kit/output/client' : 'dist'));
  });

  test('SvelteKit renders the page on the server', async () => {
    for (const { address } of Object.values(previews)) assert.match(await (await fetch(address)).text(), /<p>Loading…<\/p>/);
  });

  inEachBrowser('two tabs', (browser) => {
    for (const [name, app] of BUILT) {
      browser.test(app.title, async (t) => {
        const { address } = await serve(t, name);
        // WebKitGTK has no OPFS, so the page must show the worker's opening error.
        if (name === 'opfs' && browser.name === 'WebKit') {
          const tab = await browser.open(address);
          assert.match(await tab.waitFor(() => document.querySelector('output').value), /^StorageError: .*OPFS/);
          return;
        }
        const tab = await shareBetweenTabs(browser, address, app);
        if (name === 'opfs') {
          await tab.evaluate(async () => void (await (await navigator.storage.getDirectory()).getDirectoryHandle('snowglobe')));
        }
        if ('components.js' in app.sources) {
          await tab.evaluate(() => showYear(1995));
          await tab.waitFor(shows, '', 3);
        }
      });
    }

    if (browser.name !== 'Chromium') return;
    for (const name of scaled(['kitWorker'], ['kit', 'kitWorker'])) {
      browser.test(`${APPS[name].title}: hot reloads of db.js leave one client`, async (t) => {
        const tab = await develop(t, name);
        const lockCount = async () => Object.values(await navigator.locks.query()).flat().length;
        const locks = await tab.evaluate(lockCount);
        await tab.evaluate(() => void Object.assign(globalThis, { isSamePage: true }));
        for (const edit of [1, 2]) {
          // The file is replaced atomically: Vite may read it while it is empty, and then miss the change that fills it.
          await project.write({ 'edited.js': `${APPS[name].sources['src/lib/db.js']}\nglobalThis.edit = ${edit}` });
          await rename(inProject('edited.js'), inProject(name, 'src/lib/db.js'));
          await tab.waitFor((edit) => globalThis.edit === edit, edit);
        }
        await tab.waitFor(shows, 'Gravity, Her, Rush', 2);
        await tab.waitFor(hasOneConsole);
        await tab.waitFor(`async () => isSamePage && (await (${lockCount})()) <= ${locks}`);
      });
    }
    for (const name of scaled(['components'], ['components', 'opfs'])) {
      browser.test(`${APPS[name].title}: the development server`, (t) => develop(t, name));
    }

    async function develop(t, name) {
      const server = await project.serve(VITE, ANY_PORT, name);
      t.after(() => server.stop());
      const tab = await shareBetweenTabs(browser, server.address, APPS[name]);
      await tab.waitFor(hasOneConsole);
      return tab;
    }
  });
});
