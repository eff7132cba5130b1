// The real build of the previous release, which tests/gradual runs beside the current one. It is built once, in the cache.
// SNOWGLOBE_RELEASED_COMMIT selects an earlier release. SNOWGLOBE_RELEASED names a built checkout of the selected one, to use instead.

import { existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { cache } from '../lib/paths.mjs';
import { run } from '../lib/run.mjs';
import { unlessDone } from '../lib/stamp.mjs';
import { StepFailed } from '../lib/terminal.mjs';

/** The releases that can run beside this one, newest first. */
const COMMITS = [
  '15e5b95ab1499974fb66d8bfdea944a350e18442',
  '5ca656363429a6c626c99ae92cb411fe0fdb8a4d',
  '85a3c0358423dfcaf0dbc7a0a57c9597311fce9d',
  '4614e24cebcb5ec509a2b567dc5c6e531b0b34ba',
  'd2c99c2fb220c8d95f9e19f9160540fa4e89f0ef',
  '16f3d10eb51ba6084f627e1e7c84744df2393906',
  '6413c3ba2f8c7bc86a112ecd4029312f83f018ed',
];

const COMMIT = COMMITS.find((commit) => commit.startsWith(process.env.SNOWGLOBE_RELEASED_COMMIT ?? ''));
if (COMMIT === undefined) throw new Error(`SNOWGLOBE_RELEASED_COMMIT must be one of ${COMMITS.join(', ')}, or a prefix of it`);

export const releasedCommit = COMMIT.slice(0, 8);

/** Whether the selected release is `commit` or a later one. */
export function isReleasedSince(commit) {
  const at = COMMITS.findIndex((known) => known.startsWith(commit));
  if (at < 0) throw new Error(`${commit} is not one of ${COMMITS.join(', ')}`);
  return COMMITS.indexOf(COMMIT) <= at;
}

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
