// The real build of the previous release, which tests/gradual runs beside the current one. It is built once, in the cache.
// SNOWGLOBE_RELEASED names a built checkout of it, to use instead.

import { existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { cache } from '../lib/paths.mjs';
import { run } from '../lib/run.mjs';
import { unlessDone } from '../lib/stamp.mjs';
import { StepFailed } from '../lib/terminal.mjs';

/** 0.8.0 */
const COMMIT = 'a87d1579c64673020d3edf40beb2a64116725eca';

export const releasedCommit = COMMIT.slice(0, 8);

const given = process.env.SNOWGLOBE_RELEASED;
const checkout = given ? resolve(given) : join(cache, 'released', COMMIT);

/** The package of the previous release. */
export const releasedPackage = join(checkout, 'pkg');

async function build() {
  const title = `release ${releasedCommit}`;
  const [archive, target] = [join(checkout, 'sources.tar'), join(checkout, 'target')];
  rmSync(checkout, { recursive: true, force: true });
  mkdirSync(checkout, { recursive: true });
  await run(`${title}: export the sources`, 'git', ['archive', `--output=${archive}`, COMMIT], {
    hint: 'fetch the history with `git fetch --unshallow`, or set SNOWGLOBE_RELEASED to a built checkout of that commit.',
  });
  await run(`${title}: unpack the sources`, 'tar', ['-xf', archive], { cwd: checkout });
  // In a shared directory, cargo could take the current sources' output for that of these older files.
  const env = { CARGO_TARGET_DIR: target, SNOWGLOBE_CACHE: cache };
  await run(`${title}: build`, process.execPath, [join('scripts', 'build.mjs')], { cwd: checkout, env });
  // Simulated hosts load the compiled modules.
  const outputs = readdirSync(target).filter((name) => name !== 'js');
  for (const path of [archive, ...outputs.map((name) => join(target, name))]) rmSync(path, { recursive: true });
}

/** Builds {@link releasedPackage} unless it exists. */
export async function ensureReleasedBuild() {
  const manifest = join(releasedPackage, 'package.json');
  const outputs = [manifest, join(checkout, 'target', 'js')];
  if (!given) await unlessDone({ print: COMMIT, outputs, stamp: join(checkout, '.built') }, build);
  else if (!existsSync(manifest)) {
    throw new StepFailed(`SNOWGLOBE_RELEASED names ${checkout}, which has no package.`, 'run `npm run build` there.');
  }
}
