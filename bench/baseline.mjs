// Another build of the package, which sections measure beside the current one.

import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

/**
 * `given` is the directory of a package, or the commit of a release, which is built once.
 *
 * @returns {Promise<{name: string, directory: string, entry: string}>} `entry` is the URL of its entry for Node
 */
export async function resolveBaseline(given) {
  const { name, directory } = existsSync(given) ? { name: 'baseline', directory: resolve(given) } : await release(given);
  return { name, directory, entry: pathToFileURL(join(directory, 'dist/entries/node.js')).href };
}

async function release(commit) {
  process.env.SNOWGLOBE_RELEASED_COMMIT = commit;
  const { ensureReleasedBuild, releasedCommit, releasedPackage } = await import('../scripts/setup/released-build.mjs');
  await ensureReleasedBuild();
  return { name: releasedCommit, directory: releasedPackage };
}
