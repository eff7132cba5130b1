// Headless Chromium and Firefox, driven by Puppeteer.

import { createRequire } from 'node:module';
import { OMNIBOX_FEATURES, QUIET } from '../../../scripts/lib/chromium.mjs';

const TIMEOUT_MS = 180_000;

async function launch(options) {
  const puppeteer = createRequire(new URL('../../runtimes/', import.meta.url))('puppeteer-core');
  const browser = await puppeteer.launch({ timeout: TIMEOUT_MS, protocolTimeout: 2 * TIMEOUT_MS, ...options });
  return {
    async newPage(url) {
      const page = await browser.newPage();
      await page.goto(url, { timeout: TIMEOUT_MS });
      return {
        run: (expression) => page.evaluate(expression),
        traverse: (expression) => page.evaluate(expression),
        close: () => page.close(),
      };
    },
    quit: () => browser.close(),
  };
}

/** Chromium bypasses the proxy for loopback addresses. */
export const launchChromium = ({ CHROMIUM }, sinkPort) =>
  launch({
    executablePath: CHROMIUM,
    args: [...QUIET, `--disable-features=${OMNIBOX_FEATURES}`, `--proxy-server=127.0.0.1:${sinkPort}`],
  });

export const launchFirefox = ({ FIREFOX }, sinkPort) =>
  launch({
    browser: 'firefox',
    executablePath: FIREFOX,
    extraPrefsFirefox: {
      // Process isolation and the back/forward cache as users have them.
      'fission.webContentIsolationStrategy': 1,
      'fission.bfcacheInParent': true,
      // Spare content processes cost CPU time, and most are never used.
      'dom.ipc.processPrelaunch.enabled': false,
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
