// A repeat visit in Chromium: from the navigation to a live query's first result. Each visit has a new tab, and so a new renderer process.

import { EventEmitter, once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { build } from 'esbuild';
import { chromiumPath } from '../../scripts/lib/chromium.mjs';
import { inRoot } from '../../scripts/lib/paths.mjs';
import { servePages } from '../../tests/support/page-server.mjs';
import { duration, printTable, ratio } from '../report.mjs';
import { summary } from '../rounds.mjs';
import { launch } from './browser.mjs';

const SUBJECTS = [
  { name: 'Dexie', entry: 'dexie-page.mjs' },
  { name: 'snowglobe/core, with cached wasm code', entry: 'core-page.mjs', isCodeCached: true },
  { name: 'snowglobe/core, without cached wasm code', entry: 'core-page.mjs', isCodeCached: false },
];
const WASM = 'snowglobe_core_bg.wasm';
/**
 * V8 caches a module's code after a megabyte of optimized code, or on a timer that often does not fire during a visit. Browsing exceeds
 * this lower threshold.
 */
const CODE_CACHE_FLAG = '--js-flags=--wasm-caching-hard-threshold=40000';
const CODE_CACHE_DELAY_MS = 2000;
const CODE_CACHE_ATTEMPTS = 4;
/** Lets a checkpoint finish. */
const AFTER_FILL_MS = 2000;
/** Lets the previous tab's process end. */
const PAUSE_MS = 500;
/** Chromium caches the code of a script at its second visit. */
const WARM_UP_VISITS = 2;

const cacheable = (type, body) => ({ body, headers: { 'content-type': type, 'cache-control': 'max-age=3600' } });
const html = (body) => cacheable('text/html', `<!doctype html><link rel="icon" href="data:,">${body}`);

async function bundle(entry) {
  const { outputFiles } = await build({
    entryPoints: { main: join(import.meta.dirname, entry) },
    outdir: 'unused',
    write: false,
    bundle: true,
    splitting: true,
    minify: true,
    format: 'esm',
    // The root's tsconfig.json would resolve `snowglobe` to its sources.
    tsconfigRaw: {},
    conditions: ['production'],
  });
  return Object.fromEntries(outputFiles.map(({ path, text }) => [`/${basename(path)}`, cacheable('text/javascript', text)]));
}

/** Serves a subject on its own origin, which has its own storage and caches. */
async function serve(browser, { name, entry, isCodeCached }) {
  const results = new EventEmitter();
  const site = await servePages(import.meta.dirname, {
    ...(await bundle(entry)),
    [`/${WASM}`]: cacheable('application/wasm', readFileSync(inRoot('pkg', 'dist', 'core', WASM))),
    '/': html('<script type="module" src="/main.js"></script>'),
    // A new response in the HTTP cache invalidates the code that was compiled from the previous one.
    '/invalidate': html(`<script type="module">
      await (await fetch('/${WASM}', { cache: 'reload' })).arrayBuffer();
      await fetch('/result', { method: 'POST', body: '{}' });
    </script>`),
    async '/result'(request, response) {
      results.emit('result', await json(request));
      response.end();
    },
  });

  async function open(path, stayMs = 0) {
    const result = once(results, 'result', { signal: AbortSignal.timeout(180_000) });
    const close = await browser.openTab(site.address + path);
    const [{ ms, error }] = await result;
    if (error) throw new Error(`${name}: ${error}`);
    await sleep(stayMs);
    await close();
    await sleep(PAUSE_MS);
    return ms;
  }

  async function visit(stayMs) {
    if (isCodeCached === false) await open('/invalidate');
    return open('/#show', stayMs);
  }

  /** Makes a visit of its own, because tracing takes time. */
  async function usesCachedCode() {
    const events = await browser.trace('v8.wasm', () => visit(PAUSE_MS));
    if (!events.some((event) => event.startsWith('wasm.'))) throw new Error(`${name}: the trace has no wasm events`);
    return events.includes('wasm.Deserialize');
  }

  async function fillCodeCache() {
    for (let attempt = 1; attempt <= CODE_CACHE_ATTEMPTS; attempt += 1) {
      await open('/#browse', attempt * CODE_CACHE_DELAY_MS);
      if (await usesCachedCode()) return;
    }
    throw new Error('Chromium has not cached the wasm code');
  }

  return {
    name,
    visit,
    stop: site.stop,
    async prepare() {
      await open('/#fill', AFTER_FILL_MS);
      if (isCodeCached) await fillCodeCache();
      for (let count = 0; count < WARM_UP_VISITS; count += 1) await visit(PAUSE_MS);
    },
    async checkCodeCache() {
      if (isCodeCached !== undefined && (await usesCachedCode()) !== isCodeCached)
        throw new Error(`The trace contradicts "${name}"`);
    },
  };
}

export async function measureRepeatVisit({ rounds }) {
  if (!existsSync(chromiumPath())) return console.log('left out: repeat visit: it needs Chromium');
  const browser = await launch([CODE_CACHE_FLAG]);
  const sites = [];
  const times = SUBJECTS.map(() => []);
  try {
    for (const subject of SUBJECTS) sites.push(await serve(browser, subject));
    for (const site of sites) await site.prepare();
    for (let round = 0; round < rounds; round += 1)
      for (const [at, site] of sites.entries()) times[at].push(await site.visit());
    for (const site of sites) await site.checkCodeCache();
  } finally {
    for (const site of sites) site.stop();
    await browser.close();
  }
  const figures = times.map(summary);
  printTable('A repeat visit', [
    ['', 'Median', 'Best'],
    ...figures.map(({ median, best }, at) => [
      sites[at].name,
      `${duration(median * 1000)} (${ratio(median / figures[0].median)})`,
      duration(best * 1000),
    ]),
  ]);
}
