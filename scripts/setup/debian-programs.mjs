// Programs that are unpacked from Debian's packages into the cache, which installs nothing and does not need root.

import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { basename, delimiter, join } from 'node:path';
import { cache } from '../lib/paths.mjs';
import { run } from '../lib/run.mjs';
import { aptDownload, hasApt } from './apt.mjs';

/**
 * Returns the root of the unpacked packages, or undefined without apt. `choose` is that of `aptDownload`. `skipped` matches the archives,
 * and `unused` has shell patterns for the paths, that are not worth keeping.
 */
export async function unpackDebian({ name, title, choose, skipped, unused = [] }) {
  // It exists only when it is complete.
  const unpacked = join(cache, `debian-${name}`);
  async function unpack(archives) {
    mkdirSync(cache, { recursive: true });
    const root = mkdtempSync(join(cache, `.debian-${name}-`));
    const files = archives.filter((file) => !skipped?.test(basename(file)));
    const script = `for file; do dpkg-deb --extract "$file" .; done
      rm -rf usr/share/doc usr/share/locale ${unused.join(' ')}`;
    try {
      await run(`Debian: unpack ${title}`, 'sh', ['-ec', script, 'sh', ...files], { cwd: root });
      // Another test may have finished first.
      if (!existsSync(unpacked)) renameSync(root, unpacked);
    } finally {
      rmSync(root, { recursive: true, force: true });
    }
  }
  if (!existsSync(unpacked) && hasApt()) await aptDownload(`${title} (into the cache, not installed)`, choose, unpack);
  return existsSync(unpacked) ? unpacked : undefined;
}

/** The environment that selects the programs under `root` and in `folders`, or those on PATH without a root. */
export function debianEnvironment(root, ...folders) {
  const { PATH, LD_LIBRARY_PATH } = process.env;
  if (root === undefined) return { PATH, LD_LIBRARY_PATH };
  const libraries = [join(root, 'usr', 'lib'), join(root, 'lib')].filter(existsSync).flatMap((lib) =>
    readdirSync(lib)
      .filter((name) => name.includes('-linux-gnu'))
      .map((name) => join(lib, name)),
  );
  return { PATH: [...folders, join(root, 'usr', 'sbin'), PATH].join(delimiter), LD_LIBRARY_PATH: libraries.join(delimiter) };
}
