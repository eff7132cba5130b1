// npm test [-- SUITE...] [-- --dev]: sets up what is missing and runs the default suites, or the named ones, even after a failure. Ends with
// a table and the totals, `N passed, N failed, N skipped`. With CI=true, an unexpected skip is a failure. --dev tests a build with debug
// assertions instead of the release build.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { build, buildKind, buildOptions } from './build.mjs';
import { browserTestFlags, browserTestNames } from './lib/browser-tests.mjs';
import { fuzz } from './lib/fuzz.mjs';
import { cargoTargets, inRoot, isCi } from './lib/paths.mjs';
import { ask, runInBackground, runOpen, sideBySide } from './lib/run.mjs';
import { filesUnder } from './lib/stamp.mjs';
import {
  add,
  cargoCounts,
  failUnexpectedSkips,
  NONE,
  nextestCounts,
  nodeCounts,
  nodeFailures,
  result,
  summary,
} from './lib/tally.mjs';
import { main, report, StepFailed, say, seconds } from './lib/terminal.mjs';
import { availableBrowsers } from './setup/browser.mjs';
import { ensureLibraries, ensurePackaging, ensureRuntimes } from './setup/npm.mjs';
import { ensurePython, ensureVirtualEnv } from './setup/python.mjs';
import { ensureReleasedBuild } from './setup/released-build.mjs';
import { ensureTestToolchain } from './toolchain.mjs';
import { buildWheel } from './wheel.mjs';

/** Native unit tests, integration tests and doctests. `execute` runs a command like `runOpen`. */
async function rust(execute = runOpen) {
  const target = ['--target-dir', cargoTargets.native];
  if (ask('cargo', ['nextest', '--version']) === undefined) {
    const all = await execute('cargo', ['test', '--no-fail-fast', ...target]);
    return result(all.code, cargoCounts(all.output));
  }
  const tests = await execute('cargo', ['nextest', 'run', '--no-fail-fast', ...target]);
  const examples = await execute('cargo', ['test', '--doc', ...target]);
  // A crate may have no doctest; a failing one is counted.
  const documented = cargoCounts(examples.output);
  return add(
    result(tests.code, nextestCounts(tests.output)),
    examples.code === 0 ? documented : result(examples.code, documented),
  );
}

/** Runs a suite's commands at a low priority. Their output is appended to `transcript`. */
const inBackground = (transcript) => async (command, args) => {
  const outcome = await runInBackground(command, args);
  transcript.push(outcome.output);
  return outcome;
};

/** Files that cannot run count as one skipped test each. */
const withoutChromium = (files) => ({ ...NONE, skipped: files, note: files ? `${files} files need Chromium` : '' });

/** wasm-bindgen-test in headless Chromium: every tests/browser*.rs. */
async function browser() {
  const chromium = await availableBrowsers(['Chromium']);
  if (chromium.CHROMIUM === undefined) return withoutChromium(browserTestNames().length);
  const env = { ...(await ensureTestToolchain()), ...chromium };
  const { code, output } = await runOpen('cargo', ['test', '--no-fail-fast', ...browserTestFlags()], { env });
  return result(code, cargoCounts(output));
}

/** Packs the package once for all files of a suite. */
async function withArchive(run) {
  // It looks for the package, which has just been built.
  const { pack } = await import('../tests/support/packed.mjs');
  const folder = mkdtempSync(join(tmpdir(), 'snowglobe-archive-'));
  try {
    return await run({ SNOWGLOBE_ARCHIVE: await pack(folder) });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

const testFiles = (folder) => filesUnder(`tests/${folder}`).filter((file) => file.endsWith('.test.mjs'));

/** A file that does not exit fails after this time, and the other files still run. */
const FILE_TIMEOUT_MS = 900_000;

/** This file needs workerd to evict some objects and not others, which a busy machine upsets. */
const runsAlone = (file) => /runtimes.cloudflare\.test\.mjs$/.test(file);

/** Repeated at the end, which may be all that a CI service keeps of the log. */
const failures = [];
const FAILURES_SHOWN = 5;

async function nodeFiles(files, env) {
  if (files.length === 0) return NONE;
  const flags = [
    ...['--test', '--test-reporter=spec', `--test-timeout=${FILE_TIMEOUT_MS}`],
    `--test-concurrency=${availableParallelism()}`,
  ];
  const { code, output } = await runOpen(process.execPath, [...flags, ...files], { env });
  failures.push(...nodeFailures(output));
  return result(code, nodeCounts(output));
}

async function node(folder, { env, files = testFiles(folder) } = {}) {
  if (files.length === 0) return undefined;
  const others = files.filter((file) => !runsAlone(file));
  return add(await nodeFiles(others, env), await nodeFiles(files.filter(runsAlone), env));
}

/** Whether a file starts Chromium itself. Tests of `tests/support/browsers.mjs` skip a missing browser on their own. */
const needsChromium = (file) => /support\/(chromium|console)\.mjs/.test(readFileSync(inRoot(file), 'utf8'));

/** A suite with tests in browsers. */
async function inBrowsers(folder, { env } = {}) {
  const browsers = await availableBrowsers();
  const all = testFiles(folder);
  const files = browsers.CHROMIUM === undefined ? all.filter((file) => !needsChromium(file)) : all;
  const outcome = await node(folder, { env: { ...env, ...browsers }, files });
  return add(outcome ?? NONE, withoutChromium(all.length - files.length));
}

/**
 * In order. `built` suites need the package, and do not run if its build failed. `concurrent` suites run at the same time: each spends
 * most of its time in single-threaded phases of the compiler. A `background` suite has no timeouts, so it can run at a low priority
 * beside the later suites, and use the CPU while they wait for downloads, browsers and timers. An `optional` suite runs only if it is named.
 */
const SUITES = {
  browser: { title: 'Rust in Chromium', concurrent: true, run: browser },
  fuzz: { title: 'Fuzz targets', concurrent: true, run: fuzz },
  rust: { title: 'Rust: units, properties, doctests', background: true, run: rust },
  js: { title: 'JavaScript: the package in Node', built: true, run: () => node('js') },
  python: {
    title: 'boto3 over HTTP, and pytest-snowglobe from its wheel',
    built: true,
    async run() {
      const packages = ['aiobotocore', 'boto3', 'moto', 'pynamodb', 'pytest-socket', 'pytest-xdist'];
      const withPlugin = async () => ensureVirtualEnv('python-plugin', [await buildWheel(), ...packages]);
      const [env, PLUGIN_PYTHON] = await sideBySide(ensurePython, withPlugin);
      return node('python', { env: { ...env, PLUGIN_PYTHON } });
    },
  },
  libraries: {
    title: 'Libraries over the SDK: electrodb, dynamodb-toolbox, dynamoose, dynamodb-onetable',
    built: true,
    async run() {
      if (testFiles('libraries').length === 0) return undefined;
      await ensureLibraries();
      return node('libraries');
    },
  },
  runtimes: {
    title: 'Browsers, Deno, Bun, workerd from the packed tarball',
    built: true,
    async run() {
      if (testFiles('runtimes').length === 0) return undefined;
      await ensureRuntimes();
      // Some of them also run in workerd.
      await ensureLibraries();
      // The AWS CLI and boto3 call a Worker.
      const python = await ensurePython();
      return withArchive((env) => inBrowsers('runtimes', { env: { ...env, ...python } }));
    },
  },
  packaging: {
    title: 'The package from git, and in the tools of web projects',
    built: true,
    async run() {
      if (testFiles('packaging').length === 0) return undefined;
      await ensurePackaging();
      // The guide for web applications uses ElectroDB.
      await ensureLibraries();
      // The browser driver is a dependency of tests/runtimes.
      await ensureRuntimes();
      return withArchive((env) => inBrowsers('packaging', { env }));
    },
  },
  console: {
    title: 'The console page in Chromium',
    built: true,
    async run() {
      if (testFiles('console').length === 0) return undefined;
      await ensureRuntimes();
      return inBrowsers('console', { env: await ensurePython() });
    },
  },
  gradual: {
    title: 'The previous release beside this one',
    built: true,
    // It needs a second release build.
    optional: true,
    async run() {
      await sideBySide(ensureReleasedBuild, ensureRuntimes);
      return inBrowsers('gradual');
    },
  },
};

/** Runs one suite. If its set-up fails, that counts as one failed test. */
async function attempt(work) {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof StepFailed)) throw error;
    report(error);
    return { ...NONE, failed: 1, note: error.message.split('\n')[0] };
  }
}

function table(rows) {
  const width = Math.max(...rows.map(({ title }) => title.length));
  for (const { title, outcome, time } of rows) {
    const counted = outcome
      ? `${String(outcome.passed).padStart(6)} passed ${String(outcome.failed).padStart(4)} failed ${String(outcome.skipped).padStart(4)} skipped`
      : 'no such tests'.padStart(38);
    console.log(
      `${outcome?.failed ? '✗' : outcome ? '✓' : '-'} ${title.padEnd(width)} ${counted}  ${seconds(time).padStart(12)}  ${outcome?.note ?? ''}`.trimEnd(),
    );
  }
}

await main(async () => {
  const { values, positionals } = parseArgs({ options: buildOptions, allowPositionals: true });
  // Builds that npm starts during the tests use the same profile.
  if (values.dev) process.env.SNOWGLOBE_BUILD = 'dev';
  const unknown = positionals.filter((name) => !(name in SUITES));
  if (unknown.length) {
    throw new StepFailed(`There is no suite ${unknown.join(', ')}.`, `choose from ${Object.keys(SUITES).join(', ')}.`);
  }
  const chosen = Object.entries(SUITES).filter(([name, { optional }]) =>
    positionals.length === 0 ? !optional : positionals.includes(name),
  );
  const rows = [];
  const record = async (title, work) => {
    const started = Date.now();
    say(`\n— ${title}`);
    const counts = await attempt(work);
    const outcome = counts && isCi ? failUnexpectedSkips(counts) : counts;
    rows.push({ title, outcome, time: Date.now() - started });
    return outcome;
  };

  let packaged;
  const running = [];
  let finishBackground;
  for (const [index, [, suite]] of chosen.entries()) {
    if (suite.concurrent) {
      running.push(record(suite.title, suite.run));
      continue;
    }
    await Promise.all(running);
    if (suite.background && index < chosen.length - 1) {
      const transcript = [];
      const recorded = record(`${suite.title} (in the background)`, () => suite.run(inBackground(transcript)));
      finishBackground = async () => {
        say(`\n— ${suite.title}`);
        await recorded;
        process.stdout.write(transcript.join(''));
      };
      continue;
    }
    if (suite.built && packaged === undefined) {
      const built = await record('Build', async () => {
        await build(buildKind(values));
        return { ...NONE, note: '' };
      });
      packaged = built.failed === 0;
    }
    if (suite.built && !packaged) {
      rows.push({ title: suite.title, outcome: { ...NONE, failed: 1, note: 'not run: no package' }, time: 0 });
      continue;
    }
    await record(suite.title, suite.run);
  }
  await Promise.all(running);
  await finishBackground?.();

  for (const failure of failures.slice(0, FAILURES_SHOWN)) console.log(`\n${failure}`);
  console.log();
  table(rows);
  const total = rows.reduce((sum, { outcome }) => add(sum, outcome ?? NONE), NONE);
  console.log(`\n${summary(total)}`);
  return total.failed ? 1 : 0;
});
