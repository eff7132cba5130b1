// Headless Chromium and Firefox, driven by Puppeteer.

import { createRequire } from 'node:module';
import { OMNIBOX_FEATURES, QUIET, SQLITE_FEATURES } from '../../../scripts/lib/chromium.mjs';
import { scaled } from '../scale.mjs';
import { LOG_LINES_MAX } from './evidence.mjs';
import { preferShell } from './headless-shell.mjs';
import { backendsIn } from './indexeddb-backend.mjs';

const TIMEOUT_MS = 180_000;

/** Returns a function for the page's latest console output and uncaught errors, across navigations. */
function recordLog(page) {
  const lines = [];
  const add = (line) => lines.push(line) > LOG_LINES_MAX && lines.shift();
  page.on('console', (message) => {
    add(`console.${message.type()}: ${message.text()}`);
    // A handle would keep its object from being garbage collected.
    for (const handle of message.args()) handle.dispose().catch(() => {});
  });
  page.on('pageerror', (error) => add(`uncaught: ${error?.message ?? error}`));
  page.on('error', (error) => add(`crash: ${error.message}`));
  return async () => lines;
}

const PROFILE_FLAG = '--user-data-dir=';
const profileOf = (browser) =>
  browser
    .process()
    .spawnargs.find((flag) => flag.startsWith(PROFILE_FLAG))
    .slice(PROFILE_FLAG.length);

async function launch(options, prepare) {
  const puppeteer = createRequire(new URL('../../runtimes/', import.meta.url))('puppeteer-core');
  const browser = await puppeteer.launch({
    timeout: TIMEOUT_MS,
    protocolTimeout: 2 * TIMEOUT_MS,
    networkEnabled: false,
    ...options,
  });
  return {
    async newPage(url) {
      const page = await browser.newPage();
      const log = recordLog(page);
      await prepare?.(browser, url);
      await page.goto(url, { timeout: TIMEOUT_MS });
      // Puppeteer never settles a call into a page that has crashed.
      const crashed = new Promise((resolve) => page.once('error', resolve));
      const run = (expression) => Promise.race([page.evaluate(expression), crashed.then((error) => Promise.reject(error))]);
      return {
        run,
        traverse: run,
        setLifecycle: async (state) => (await page.createCDPSession()).send('Page.setWebLifecycleState', { state }),
        async crash() {
          // The command gets no response.
          (await page.createCDPSession()).send('Page.crash').catch(() => {});
          await crashed;
        },
        log,
        close: () => page.close(),
      };
    },
    backends: () => backendsIn(profileOf(browser)),
    quit: () => browser.close(),
  };
}

/** The override ends with its session, so it uses the initial tab, which no test closes. */
async function overrideQuota(browser, url, quotaSize) {
  const session = await (await browser.pages())[0].createCDPSession();
  await session.send('Storage.overrideQuotaForOrigin', { origin: new URL(url).origin, quotaSize });
}

/** Chromium bypasses the proxy for loopback addresses. */
export function launchChromium({ CHROMIUM }, sinkPort, { quotaBytes, prefersShell, backend }) {
  const executablePath = prefersShell ? preferShell(CHROMIUM) : CHROMIUM;
  const features =
    backend === 'SQLite'
      ? [`--disable-features=${OMNIBOX_FEATURES}`, `--enable-features=${SQLITE_FEATURES[0]}`]
      : [`--disable-features=${[...OMNIBOX_FEATURES, ...SQLITE_FEATURES]}`];
  return launch(
    {
      executablePath,
      headless: executablePath === CHROMIUM ? true : 'shell',
      args: [...QUIET, ...features, `--proxy-server=127.0.0.1:${sinkPort}`],
    },
    quotaBytes && ((browser, url) => overrideQuota(browser, url, quotaBytes)),
  );
}

export const startFirefox = ({ FIREFOX }, sinkPort, { quotaBytes, userDataDir }) =>
  launch({
    browser: 'firefox',
    executablePath: FIREFOX,
    userDataDir,
    defaultViewport: null,
    extraPrefsFirefox: {
      // For all sites together.
      ...(quotaBytes && { 'dom.quotaManager.temporaryStorage.fixedLimit': quotaBytes / 1024 }),
      // Process isolation and the back/forward cache as users have them.
      'fission.webContentIsolationStrategy': 1,
      'fission.bfcacheInParent': true,
      // Spare content processes cost CPU time, and most are never used.
      'dom.ipc.processPrelaunch.enabled': false,
      // A new tab reuses the process of a closed one, and the browser's own window is drawn less often.
      ...scaled({ 'dom.ipc.processReuse.unusedGraceMs': 30_000, 'layout.frame_rate': 10, 'ui.prefersReducedMotion': 1 }, {}),
      'places.history.enabled': false,
      'network.proxy.type': 1,
      'network.proxy.failover_direct': false,
      'network.proxy.allow_bypass': false,
      'network.proxy.http': '127.0.0.1',
      'network.proxy.http_port': sinkPort,
      'network.proxy.ssl': '127.0.0.1',
      'network.proxy.ssl_port': sinkPort,
      'network.dns.disabled': true,
      'network.trr.mode': 5,
      'network.captive-portal-service.enabled': false,
      'network.connectivity-service.enabled': false,
      'toolkit.telemetry.enabled': false,
      'datareporting.policy.dataSubmissionEnabled': false,
      'datareporting.healthreport.uploadEnabled': false,
      'app.normandy.enabled': false,
      'dom.push.connection.enabled': false,
      'browser.region.network.url': '',
      'media.gmp-manager.updateEnabled': false,
    },
  });
