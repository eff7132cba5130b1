// npm run lint: runs all formatters, linters and type checks, even after a failure. A check whose tool is missing is skipped; with
// CI=true it fails.

import { build, buildKind } from './build.mjs';
import { browserTestFlags } from './lib/browser-tests.mjs';
import { biome, Checks, clippy, native, rustfmt, ToolMissing, tsc } from './lib/checks.mjs';
import { inGroup } from './lib/cpu-time.mjs';
import { fuzzManifest } from './lib/fuzz.mjs';
import { checkImportCycles } from './lib/import-cycles.mjs';
import { inRoot, pkg } from './lib/paths.mjs';
import { run, runOpen } from './lib/run.mjs';
import { filesUnder } from './lib/stamp.mjs';
import { main } from './lib/terminal.mjs';
import { findProgram } from './setup/conda.mjs';
import { checkNotices } from './setup/notices.mjs';
import { ensureNpm, ensureSite, ensureTools, extraTool } from './setup/npm.mjs';
import { pythonLinter } from './setup/python.mjs';
import { checkColdCodeLists, checkCoreWarnings } from './setup/rust-build.mjs';
import { ensureToolchain } from './toolchain.mjs';

async function linter(name) {
  const command = await findProgram(name);
  if (command !== undefined) return command;
  throw new ToolMissing(`${name} is not installed.`, `put ${name} or micromamba on PATH.`);
}

async function cargoDeny() {
  const command = await linter('cargo-deny');
  // It reads the manifests of the crates for all platforms, which no build downloads.
  await run('cargo: fetch the dependencies', 'cargo', ['fetch', '--locked'], { hint: 'check the network.' });
  return runOpen(command, ['--offline', '--locked', 'check', 'licenses', 'bans', 'sources']);
}

const SOURCE_CHECKS = {
  rustfmt,
  'rustfmt for fuzz targets': () => rustfmt(...fuzzManifest),
  biome,
  'import cycles': checkImportCycles,
  clippy: () => clippy(['--all-targets', ...native]),
  'clippy for wasm': async () => clippy(['--lib', ...browserTestFlags()], { env: await ensureToolchain() }),
  ruff: async () => runOpen(...(await pythonLinter('ruff', 'check'))),
  'ruff format': async () => runOpen(...(await pythonLinter('ruff', 'format', '--check'))),
  mypy: async () => runOpen(...(await pythonLinter('mypy', 'pytest_snowglobe'))),
  'cargo-deny': cargoDeny,
  actionlint: async () => runOpen(await linter('actionlint'), filesUnder('.github/workflows')),
};

/** These need the built package or its generated types. The build has checked the types of the package itself. */
const PACKAGE_CHECKS = {
  'warnings of snowglobe/core': checkCoreWarnings,
  'lists of cold code': checkColdCodeLists,
  'licence notices': () => checkNotices(pkg),
  'types: the API as the SDK declares it': () => runOpen(process.execPath, [inRoot('scripts', 'api-types.mjs'), '--check']),
  'types: tests': () => tsc('tests', 'tsconfig.tests.json'),
  'types: console': () => tsc('www', 'tsconfig.json'),
  'types: site': () => ensureSite().then(() => tsc('site', 'tsconfig.json')),
  'types: reference generators': () => tsc('scripts', 'reference', 'tsconfig.json'),
  publint: () => runOpen(...extraTool('publint/src/cli.js', 'run', pkg, '--strict', '--pack', 'npm')),
};

await main(async () => {
  await ensureNpm();
  const checks = new Checks();
  // The release build uses one core for minutes, so the source checks run alongside it.
  await Promise.all([checks.run({ build: () => build(buildKind({})) }), inGroup('compile', () => checks.run(SOURCE_CHECKS))]);
  await ensureTools();
  // It takes as long as the other checks together.
  const reference = {
    'generated reference': () => runOpen(process.execPath, [inRoot('scripts', 'reference.mjs'), '--check', '--no-build']),
  };
  await inGroup('compile', () => Promise.all([checks.run(PACKAGE_CHECKS), checks.run(reference)]));
  return checks.finish('lint');
});
