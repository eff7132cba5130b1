// Linters that neither npm nor rustup provides. They are taken from PATH, or from conda-forge into the cache if micromamba is installed.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { cache } from '../lib/paths.mjs';
import { ask, run } from '../lib/run.mjs';

const VERSIONS = { actionlint: '1.7.12', 'cargo-deny': '0.19.0' };

/** Returns the linter's command, or undefined if it is not available. */
export async function findLinter(name) {
  if (ask(name, ['--version']) !== undefined) return name;
  const prefix = join(cache, `${name}-${VERSIONS[name]}`);
  const command = join(prefix, 'bin', name);
  if (!existsSync(command) && ask('micromamba', ['--version']) !== undefined) {
    const source = ['--override-channels', '--channel', 'conda-forge', `${name}=${VERSIONS[name]}`];
    await run(`${name}: download into the cache`, 'micromamba', ['create', '--yes', '--prefix', prefix, ...source], {
      env: { MAMBA_ROOT_PREFIX: join(cache, 'micromamba') },
      hint: `check the network, or put ${name} on PATH.`,
    });
  }
  return existsSync(command) ? command : undefined;
}
