// npm run check: the inner loop. It lints, checks types, and runs the native tests and the Node API tests, all on incremental builds. It
// leaves a package with debug assertions in pkg/, on which single test files can run.

import { availableParallelism } from 'node:os';
import { buildPackage } from './build.mjs';
import { biome, Checks, clippy, native, rustfmt, tsc } from './lib/checks.mjs';
import { runOpen } from './lib/run.mjs';
import { filesUnder } from './lib/stamp.mjs';
import { main } from './lib/terminal.mjs';
import { isolateTests } from './lib/test-environment.mjs';
import { ensureNpm } from './setup/npm.mjs';
import { buildWasm } from './setup/rust-build.mjs';

const API_TESTS = ['tests/js/client', 'tests/js/sdk', 'tests/js/public-api'];

/** The native tests that run for seconds. */
const NATIVE_TESTS = ['api', 'cluster', 'conformance', 'determinism', 'differences', 'messages', 'precedence', 'tidy'];
const NATIVE_TARGETS = ['--lib', ...NATIVE_TESTS.map((name) => `--test=${name}`)];

const NATIVE_CHECKS = {
  rustfmt,
  'native tests': () => runOpen('cargo', ['test', '--quiet', '--no-fail-fast', ...NATIVE_TARGETS, ...native]),
  clippy: () => clippy(['--lib', ...native]),
};

const PACKAGE_CHECKS = {
  'types: tests': () => tsc('tests', 'tsconfig.tests.json'),
  'types: console': () => tsc('www', 'tsconfig.json'),
  'API tests': () =>
    runOpen(process.execPath, [
      '--test',
      '--test-reporter=dot',
      `--test-concurrency=${availableParallelism()}`,
      ...filesUnder(...API_TESTS).filter((file) => file.endsWith('.test.mjs')),
    ]),
};

/** This also checks the types of the package. */
async function build() {
  await buildWasm({ profile: 'dev', optimise: 'none', skipsCore: true });
  await buildPackage();
}

await main(async () => {
  isolateTests();
  await ensureNpm();
  const checks = new Checks();
  await checks.run({ biome });
  const checkPackage = async () => (await checks.run({ build })) && checks.run(PACKAGE_CHECKS);
  await Promise.all([checks.run(NATIVE_CHECKS), checkPackage()]);
  return checks.finish('check');
});
