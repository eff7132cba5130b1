// PostgreSQL and PgBouncer for tests and benchmarks. They are taken from PATH, or unpacked from Debian's packages into the cache, which
// installs nothing and does not need root. conda-forge has no PgBouncer.

import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { basename, delimiter, join } from 'node:path';
import { cache } from '../lib/paths.mjs';
import { ask, run } from '../lib/run.mjs';
import { aptDownload, hasApt } from './apt.mjs';

const PROGRAMS = ['initdb', 'postgres', 'pg_dump', 'pg_restore', 'pgbouncer'];
/** Large libraries that only JIT compilation needs. */
const JIT_PACKAGES = /^lib(?:llvm|z3)/;
/** Exists only when it is complete. */
const unpacked = join(cache, 'debian-postgresql');

const choosePackages = (withDependencies) => [
  ...withDependencies('postgresql').filter((name) => /^postgresql-(?:client-)?\d+$/.test(name)),
  'libpq5',
  'pgbouncer',
];

async function unpack(archives) {
  mkdirSync(cache, { recursive: true });
  const root = mkdtempSync(join(cache, '.debian-postgresql-'));
  const files = archives.filter((file) => !JIT_PACKAGES.test(basename(file)));
  const script = `for file; do dpkg-deb --extract "$file" .; done
    rm -rf usr/share/doc usr/share/locale usr/share/postgresql/*/man usr/lib/postgresql/*/lib/bitcode`;
  try {
    await run('Debian: unpack PostgreSQL and PgBouncer', 'sh', ['-ec', script, 'sh', ...files], { cwd: root });
    // Another test may have finished first.
    if (!existsSync(unpacked)) renameSync(root, unpacked);
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

/** Returns `{ root }` of the unpacked packages, `{}` if the programs are on PATH, or undefined if they are not available. */
export async function findPostgres() {
  if (PROGRAMS.every((name) => ask(name, ['--version']) !== undefined)) return {};
  if (!existsSync(unpacked) && hasApt())
    await aptDownload('PostgreSQL and PgBouncer (into the cache, not installed)', choosePackages, unpack);
  return existsSync(unpacked) ? { root: unpacked } : undefined;
}

/** The environment that selects the programs under `root`, or those on PATH without one. */
export function postgresEnvironment(root) {
  const { PATH, LD_LIBRARY_PATH } = process.env;
  if (root === undefined) return { PATH, LD_LIBRARY_PATH };
  const lib = join(root, 'usr', 'lib');
  const [version] = readdirSync(join(lib, 'postgresql'));
  const multiarch = readdirSync(lib).find((name) => name.includes('-linux-gnu'));
  return {
    PATH: [join(lib, 'postgresql', version, 'bin'), join(root, 'usr', 'sbin'), PATH].join(delimiter),
    LD_LIBRARY_PATH: [join(lib, multiarch), join(root, 'lib', multiarch)].join(delimiter),
  };
}
