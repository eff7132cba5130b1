// `node scripts/foreign-machine.mjs` runs the quick Node tests as on a machine that differs from ours: in a copy of the checkout that has no .git
// and that only its owner can read, and with settings that have broken them. The copy installs its own npm packages, and takes the compiled
// modules from the cache.

import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { buildKind } from './build.mjs';
import { inGroup } from './lib/cpu-time.mjs';
import { root } from './lib/paths.mjs';
import { runOpen } from './lib/run.mjs';
import { main } from './lib/terminal.mjs';
import { buildWasm } from './setup/rust-build.mjs';

const GENERATED = new Set(['.git', '.tools', 'node_modules', 'pkg', 'target', 'dist']);

function foreignSettings(folder) {
  const AWS_CONFIG_FILE = join(folder, 'aws-config');
  writeFileSync(AWS_CONFIG_FILE, '[profile work]\nignore_configured_endpoint_urls = true\nuse_fips_endpoint = true\n');
  return {
    NODE_ENV: 'production',
    npm_config_omit: 'dev',
    npm_config_ignore_scripts: 'true',
    AWS_PROFILE: 'work',
    AWS_CONFIG_FILE,
    FORCE_COLOR: '1',
  };
}

await main(async () => {
  await buildWasm(buildKind({}, 'quick'));
  process.umask(0o077);
  const folder = mkdtempSync(join(tmpdir(), 'snowglobe-foreign-'));
  try {
    const [cwd, TMPDIR] = ['checkout', 'tmp'].map((name) => join(folder, name));
    cpSync(root, cwd, { recursive: true, filter: (path) => path === root || !GENERATED.has(basename(path)) });
    mkdirSync(TMPDIR);
    const env = { ...foreignSettings(folder), TMPDIR };
    return (await inGroup('foreign', () => runOpen('npm', ['test', '--silent', '--', '--quick', 'js'], { cwd, env }))).code;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});
