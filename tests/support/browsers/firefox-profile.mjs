// A Firefox profile for all test files to copy. Creating its databases and its start-up cache takes as long as the rest of a launch.

import { rmSync } from 'node:fs';
import { cp, mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { servePages } from '../page-server.mjs';
import { sharedFolder } from '../shared-folder.mjs';
import { startFirefox } from './puppeteer.mjs';
import { startSink } from './sink.mjs';

export async function createFirefoxProfile(programs, folder) {
  const [sink, site] = [await startSink(), await servePages(folder, { '/': '<!doctype html>' })];
  try {
    const browser = await startFirefox(programs, sink.address().port, { userDataDir: folder });
    await browser.newPage(site.address).finally(browser.quit);
  } finally {
    site.stop();
    sink.close().closeAllConnections();
  }
}

/** Starts on a copy of the run's profile. A file that runs alone starts on an empty one. */
export async function launchFirefox(programs, sinkPort, options) {
  if (process.env.TEST_SHARED === undefined) return startFirefox(programs, sinkPort, options);
  const profile = await sharedFolder('firefox-profile', (folder) => createFirefoxProfile(programs, folder));
  const userDataDir = await mkdtemp(join(tmpdir(), 'snowglobe-firefox-'));
  process.once('exit', () => rmSync(userDataDir, { recursive: true, force: true, maxRetries: 20 }));
  await cp(profile, userDataDir, { recursive: true, filter: (path) => basename(path) !== 'lock' });
  return startFirefox(programs, sinkPort, { ...options, userDataDir });
}
