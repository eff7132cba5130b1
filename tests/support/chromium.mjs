// Headless Chromium by Playwright: the one that the set-up found, kept from talking to anybody but the test.

import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { chromiumPath, OMNIBOX_FEATURES, QUIET } from '../../scripts/lib/chromium.mjs';
import { preferShell } from './browsers/headless-shell.mjs';
import { isFullScale } from './scale.mjs';

// An `import` would first scan Playwright's bundle for exports, which doubles the time to load it.
const { chromium } = createRequire(import.meta.url)('playwright-core');

/** Chromium reads only the last `--disable-features`, so this list repeats those of Playwright's that apply to it. */
const DISABLED_FEATURES = [
  ...OMNIBOX_FEATURES,
  // Background requests.
  ...['AimEnabled', 'LensOverlay', 'MediaRouter', 'NetworkTimeServiceQuerying', 'OptimizationHints', 'PreconnectToSearch'],
  // Behaviour that interferes with automation.
  ...['AvoidCorsURLLoaderRestartOnRedirect', 'AvoidUnnecessaryBeforeUnloadCheckSync', 'DestroyProfileOnBrowserClose'],
  ...['HttpsFirstBalancedModeAutoEnable', 'HttpsUpgrades', 'PaintHolding', 'TcpPortRandomizationWin'],
  'ThirdPartyStoragePartitioning',
];

/** A browser with a profile of its own, which outlives pages and is gone with it. `preferences` are what a person sets in its settings. */
export async function launchChromium({ preferences, args = QUIET, ...options } = {}) {
  const profile = await mkdtemp(join(tmpdir(), 'snowglobe-chromium-'));
  if (preferences !== undefined) {
    await mkdir(join(profile, 'Default'));
    await writeFile(join(profile, 'Default', 'Preferences'), JSON.stringify(preferences));
  }
  const context = await chromium.launchPersistentContext(profile, {
    executablePath: chromiumPath(),
    headless: true,
    args: [...args, `--disable-features=${DISABLED_FEATURES}`],
    ...options,
  });
  return {
    context,
    async close() {
      await context.close();
      // Its processes write there until they have ended, which takes a busy machine some seconds.
      await rm(profile, { recursive: true, force: true, maxRetries: 20 });
    },
  };
}

/** For tests that need neither the browser's settings nor the back/forward cache. */
export const launchShell = (options) => launchChromium({ executablePath: preferShell(chromiumPath()), ...options });

/** For tests of a user interface. Except at full scale, all pages share one renderer process, so none of them may crash or block. */
export function launchLightChromium(options) {
  const oneRenderer = isFullScale ? [] : ['--renderer-process-limit=1', '--disable-site-isolation-trials'];
  return launchShell({ args: [...QUIET, ...oneRenderer], ...options });
}
