// Runs the same tests in several browsers. `inEachBrowser` uses only Chromium, and `inAllEngines` also Firefox and WebKit: it is for tests
// of storage, locks and the page life cycle. `TEST_SCALE=full` runs both in all three, and `BROWSERS=firefox,webkit` in the named ones.
//
//   inAllEngines('reloading', (browser) => {
//     browser.test('keeps an item', async (t) => {
//       const site = await serveSite(t);
//       const tab = await browser.open(site.address);
//       await tab.evaluate(async (name) => { ... }, 'shop');
//     });
//   });

import assert from 'node:assert/strict';
import { after, describe, test } from 'node:test';
import { BROWSER_NAMES, browsersAreRequired, findBrowser, missingBrowser } from '../../scripts/setup/browser.mjs';
import { PendingCalls, section } from './browsers/evidence.mjs';
import { launchFirefox } from './browsers/firefox-profile.mjs';
import { BACKENDS, namedBackend } from './browsers/indexeddb-backend.mjs';
import { launchChromium } from './browsers/puppeteer.mjs';
import { startSink } from './browsers/sink.mjs';
import { Tab } from './browsers/tab.mjs';
import { launchWebKit } from './browsers/webkit.mjs';
import { packageRoot } from './package.mjs';
import { servePages } from './page-server.mjs';
import { isFullScale } from './scale.mjs';

const LAUNCHERS = { Chromium: launchChromium, Firefox: launchFirefox, WebKit: launchWebKit };
const TEST_TIMEOUT_MS = 300_000;
const EVIDENCE_TIMEOUT_MS = 10_000;

/** The option of a test in `inAllEngines` that does not depend on the engine. */
export const ONLY_CHROMIUM = { engines: ['Chromium'] };

/** The option of a test of a behaviour that differs in one other engine. */
export const chromiumAnd = (engine) => ({ engines: ['Chromium', engine] });

/** The option of a test that Chromium runs twice: with IndexedDB in LevelDB, and in SQLite. */
export const BOTH_BACKENDS = { backends: BACKENDS };

/** An empty page that can `import('snowglobe')`. */
export const PAGE = `<!doctype html><link rel="icon" href="data:,">
<script type="importmap">{"imports":{"snowglobe":"/dist/entries/browser.js"}}</script>`;

/** Serves `root`, `PAGE` at `/`, and `pages` until the test ends. Each site has its own port, so its storage is empty. */
export async function serveSite(t, pages = {}, root = packageRoot) {
  const site = await servePages(root, { '/': PAGE, ...pages });
  t.after(() => site.stop());
  return site;
}

/** One browser. It is launched when the first tab is opened. */
class Browser {
  #options;
  #sink;
  /** By backend. */
  #drivers = new Map();
  #tabs = [];
  /** The other instances of the current test. */
  #profiles = [];
  #pending = new PendingCalls();

  constructor(name, options, backend = name === 'Chromium' ? (namedBackend() ?? BACKENDS[0]) : undefined) {
    this.#options = options;
    this.name = name;
    /** In Chromium, where the current test's IndexedDB is stored. */
    this.backend = backend;
  }

  /**
   * Like `test` of node:test. The test's tabs are closed when it ends. If it fails or times out, it first reports their state. The option
   * `engines` lists the browsers that run it by default, and `backends` those of IndexedDB in Chromium.
   */
  test(title, ...rest) {
    const body = rest.pop();
    const { engines = BROWSER_NAMES, backends, ...given } = rest[0] ?? {};
    if (!selectedBrowsers(engines).includes(this.name)) return;
    const isSkipped = findBrowser(this.name) === undefined && !browsersAreRequired();
    const options = { timeout: TEST_TIMEOUT_MS, ...given, ...(isSkipped && { skip: `${this.name} is not installed` }) };
    if (this.name !== 'Chromium' || backends === undefined) return void test(title, options, (t) => this.#run(t, body));
    for (const backend of backends.filter((backend) => backend === (namedBackend() ?? backend))) {
      test(`${title}, on ${backend}`, options, (t) => this.#run(t, body, backend));
    }
  }

  async #run(t, body, backend) {
    const usual = this.backend;
    this.backend = backend ?? usual;
    let hasPassed = false;
    t.after(async () => {
      if (!hasPassed) t.diagnostic((await this.evidence()).join('\n'));
      this.#profiles = [];
      this.backend = usual;
      await this.#closeTabs();
    });
    await body(t);
    if (backend !== undefined) assert.deepEqual((await this.#drivers.get(backend)).backends(), [backend]);
    hasPassed = true;
  }

  /** Opens a tab, and resolves when its page has loaded. */
  async open(url) {
    const { backend } = this;
    if (!this.#drivers.has(backend)) this.#drivers.set(backend, this.#launch(backend));
    const driver = await this.#pending.track('launch', this.#drivers.get(backend));
    const tab = new Tab(await this.#pending.track(`new tab for ${url}`, driver.newPage(url)));
    this.#tabs.push(tab);
    await tab.waitFor(() => true);
    return tab;
  }

  /** Another instance of this browser with a separate profile, until the test ends. */
  newProfile(t) {
    const other = new Browser(this.name, this.#options, this.backend);
    this.#profiles.push(other);
    t.after(() => other.quit());
    return other;
  }

  /** The pending calls, console output, page errors and Web Locks of each tab, as lines of text. */
  async evidence(deadlineMs = EVIDENCE_TIMEOUT_MS) {
    const pending = section(`Pending calls of ${this.name}`, this.#pending.lines());
    const sections = await Promise.all([
      ...this.#tabs.map(async (tab, at) => section(`Tab ${at + 1}`, await tab.evidence(deadlineMs))),
      ...this.#profiles.map(async (other, at) => section(`Profile ${at + 2}`, await other.evidence(deadlineMs))),
    ]);
    return [...pending, ...sections.flat()];
  }

  async #launch(backend) {
    const programs = findBrowser(this.name);
    if (programs === undefined) throw missingBrowser(this.name);
    this.#sink ??= await startSink();
    return LAUNCHERS[this.name](programs, this.#sink.address().port, { ...this.#options, backend });
  }

  async #closeTabs() {
    try {
      for (const tab of this.#tabs.splice(0)) await tab.close();
    } catch {
      // The browser has crashed, so the next test gets a new one. An error here would skip the test's other hooks, which stop its servers.
      await this.quit();
    }
  }

  async quit() {
    const drivers = await Promise.all([...this.#drivers.values()].map((driver) => driver.catch(() => undefined)));
    this.#drivers.clear();
    this.#sink?.closeAllConnections();
    this.#sink?.close();
    this.#sink = undefined;
    await Promise.all(drivers.map((driver) => driver?.quit()));
  }
}

/** The browsers that BROWSERS names. Without it, all of them at full scale, or else `defaults`. */
function selectedBrowsers(defaults) {
  const selected = process.env.BROWSERS?.toLowerCase().split(',');
  if (selected === undefined) return isFullScale ? BROWSER_NAMES : defaults;
  const unknown = selected.find((name) => !BROWSER_NAMES.some((known) => known.toLowerCase() === name));
  if (unknown !== undefined) throw new Error(`BROWSERS has "${unknown}". Choose from ${BROWSER_NAMES.join(', ')}`);
  return BROWSER_NAMES.filter((name) => selected.includes(name.toLowerCase()));
}

function inBrowsers(defaults, title, define, options = {}) {
  for (const name of selectedBrowsers(defaults)) {
    describe(`${title} in ${name}`, () => {
      const browser = new Browser(name, options);
      after(() => browser.quit());
      define(browser);
    });
  }
}

/**
 * Calls `define` with each browser, inside a suite of its own. Define the tests with `browser.test`. WebKit ignores `options.quotaBytes`.
 * `options.prefersShell` selects Chromium's headless shell, which is cheaper, and has no back/forward cache.
 */
export const inAllEngines = (title, define, options) => inBrowsers(BROWSER_NAMES, title, define, options);

/** Like `inAllEngines`, but by default only in Chromium, for which it prefers the headless shell. */
export const inEachBrowser = (title, define, options) =>
  inBrowsers(['Chromium'], title, define, { prefersShell: true, ...options });
