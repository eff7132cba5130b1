// A Firefox profile for all test files to copy. Creating its databases and its start-up cache takes as long as the rest of a launch.

import { servePages } from '../page-server.mjs';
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
