// What each test suite needs besides the package. Run as a script, it installs that for the named suites or for all, so that CI can do so beside the compilers.

import { main } from '../lib/terminal.mjs';
import { availableBrowsers } from './browser.mjs';
import { ensureLibraries, ensurePackaging, ensureRuntimes, ensureStacks } from './npm.mjs';
import { ensurePython } from './python.mjs';

const NEEDS = {
  python: [ensurePython],
  libraries: [ensureLibraries],
  // Some of the libraries also run in workerd, and the AWS CLI and boto3 call a Worker.
  runtimes: [ensureRuntimes, ensureStacks, ensureLibraries, ensurePython, availableBrowsers],
  // The browser driver is a dependency of tests/runtimes, and the guide for web applications uses ElectroDB.
  packaging: [ensurePackaging, ensureStacks, ensureLibraries, ensureRuntimes, availableBrowsers],
  console: [ensureRuntimes, ensurePython, availableBrowsers],
  gradual: [ensureRuntimes, availableBrowsers],
};

/** Installs what is missing, and returns the variables that tell the tests where it is. */
export async function prepareSuites(...names) {
  const env = {};
  for (const ensure of new Set(names.flatMap((name) => NEEDS[name] ?? []))) Object.assign(env, await ensure());
  return env;
}

if (import.meta.main) {
  const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(NEEDS);
  await main(async () => void (await prepareSuites(...names)));
}
