// Builds the manual's site from the built package.
// @ts-check

import { checkNotices, writeNotices } from '../setup/notices.mjs';
import { ensureSite, npmCommand } from '../setup/npm.mjs';
import { clearRecord } from './bundled.mjs';
import { inRoot } from './paths.mjs';
import { run } from './run.mjs';

/**
 * @param {string} folder receives the static files
 * @param {string} base the URL path at which they will be served
 */
export async function buildSite(folder, base) {
  await ensureSite();
  clearRecord('site');
  const command = npmCommand('run', 'build', '--silent', '--', '--outDir', folder, '--base', base);
  await run('site: build the pages', ...command, { cwd: inRoot('site'), hint: 'fix the error above in docs/ or site/.' });
  await writeNotices([folder], ['package', 'console', 'site']);
  checkNotices(folder);
}
