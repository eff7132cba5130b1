// Compares the installed npm packages with a lock file. npm reports success although it has omitted packages, or skipped a binary whose
// download has failed.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

function packagesIn(file) {
  try {
    return JSON.parse(readFileSync(file, 'utf8')).packages ?? {};
  } catch (error) {
    // An interrupted installation may leave half of its file.
    if (error.code === 'ENOENT' || error instanceof SyntaxError) return {};
    throw error;
  }
}

const isForThisMachine = (entry) => entry?.os?.includes(process.platform) && entry.cpu?.includes(process.arch);

/** The paths of the locked packages that `folder` lacks, or has in another version. */
export function missingPackages(folder) {
  const locked = JSON.parse(readFileSync(join(folder, 'package-lock.json'), 'utf8')).packages;
  // npm writes this file last.
  const installed = packagesIn(join(folder, 'node_modules', '.package-lock.json'));
  const isInstalled = (path) =>
    path in installed && installed[path].version === locked[path].version && existsSync(join(folder, path, 'package.json'));
  const paths = Object.keys(locked).filter((path) => path.startsWith('node_modules/'));
  const required = paths.filter((path) => !locked[path].optional || path in installed);
  // A tool has one binary for each platform and C library, among its optional dependencies.
  const binaries = required.flatMap((path) => {
    const candidates = Object.keys(locked[path].optionalDependencies ?? {})
      .map((name) => [`${path}/node_modules/${name}`, `node_modules/${name}`].find((place) => place in locked))
      .filter((place) => isForThisMachine(locked[place]));
    return candidates.some(isInstalled) ? [] : candidates.slice(0, 1);
  });
  return [...new Set([...required.filter((path) => !isInstalled(path)), ...binaries])];
}
