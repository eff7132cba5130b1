// Programs that neither npm nor rustup provides. They are taken from PATH, or from conda-forge into the cache if micromamba is installed.

import { existsSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { cache } from '../lib/paths.mjs';
import { ask, run } from '../lib/run.mjs';

const PROGRAMS = {
  actionlint: { version: '1.7.12' },
  'cargo-deny': { version: '0.19.0' },
  weed: { version: '4.18', packageName: 'seaweedfs', probe: 'version' },
};

export const hasMicromamba = () => ask('micromamba', ['--version']) !== undefined;

/** Creates an environment in `prefix`. `args` has the packages. */
export function createEnvironment(title, prefix, args, hint) {
  const source = ['--override-channels', '--channel', 'conda-forge', ...args];
  return run(`${title}: download into the cache`, 'micromamba', ['create', '--yes', '--prefix', prefix, ...source], {
    env: { MAMBA_ROOT_PREFIX: join(cache, 'micromamba') },
    hint,
  });
}

/** Returns the program's command, or undefined if it is not available. */
export async function findProgram(name) {
  const { probe = '--version' } = PROGRAMS[name];
  return ask(name, [probe]) === undefined ? cachedProgram(name) : name;
}

async function cachedProgram(name) {
  const { version, packageName = name } = PROGRAMS[name];
  const prefix = join(cache, `${packageName}-${version}`);
  const path = join(prefix, 'bin', name);
  // micromamba completes this file last. An environment cannot be moved into its place, because its files contain their prefix.
  const history = join(prefix, 'conda-meta', 'history');
  const isComplete = () => existsSync(path) && statSync(history, { throwIfNoEntry: false })?.size > 0;
  if (!isComplete() && hasMicromamba()) {
    rmSync(prefix, { recursive: true, force: true });
    await createEnvironment(packageName, prefix, [`${packageName}=${version}`], `check the network, or put ${name} on PATH.`);
  }
  return isComplete() ? path : undefined;
}
