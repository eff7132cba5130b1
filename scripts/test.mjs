// `npm test` runs the quick tests, on the module of `npm start` unless a release build exists. `npm run test:extended [-- SUITE...]` runs the
// others, and `npm test -- SUITE...` whole suites, both on the release build. --dev tests a build with debug assertions instead.
// `npm test -- --repeat N FILE` runs one Node test file N times, and fails if any run does. --before-extended omits the quick tests that
// the extended ones repeat, and `--quick SUITE` runs only the quick tests of a suite.
//
// Each sets up what is missing, continues after a failure, and ends with `N passed, N failed, N skipped`. With CI=true, an unexpected skip
// is a failure.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { scaled } from '../tests/support/scale.mjs';
import { build, buildKind, buildOptions } from './build.mjs';
import { browserTestFlags } from './lib/browser-tests.mjs';
import { inGroup, measure } from './lib/cpu-time.mjs';
import { fuzz } from './lib/fuzz.mjs';
import { NodeTests } from './lib/node-tests.mjs';
import { cargoTargets, inRoot, isCi } from './lib/paths.mjs';
import { runCaptured, runInBackground, runOpen } from './lib/run.mjs';
import { add, cargoCounts, failUnexpectedSkips, NONE, result, staleSeeds, summary } from './lib/tally.mjs';
import { main, report, StepFailed, say, seconds } from './lib/terminal.mjs';
import { isolateTests } from './lib/test-environment.mjs';
import { nativeRuns, omissions, planOf, repetitionOf } from './lib/test-plan.mjs';
import { runStages, stagesOf } from './lib/test-schedule.mjs';
import { availableBrowsers } from './setup/browser.mjs';
import { ensureVirtualEnv } from './setup/python.mjs';
import { ensureReleasedBuild } from './setup/released-build.mjs';
import { prepareSuites } from './setup/suites.mjs';
import { ensureTestToolchain } from './toolchain.mjs';
import { buildWheel } from './wheel.mjs';

const FAILURES_SHOWN = 5;
const SLOWEST_SHOWN = 20;
/** For suites that download nothing. Node parses these certificates at every start, which can triple its start-up time. */
const OFFLINE = { NODE_EXTRA_CA_CERTS: undefined };
/** In seconds. A busy machine can exceed the defaults of 5 and 20. */
const WASM_TIMEOUTS = { WASM_BINDGEN_TEST_DRIVER_TIMEOUT: '120', WASM_BINDGEN_TEST_TIMEOUT: '300' };
const WEBDRIVER = { WASM_BINDGEN_TEST_WEBDRIVER_JSON: inRoot('tests', 'browser', 'webdriver.json') };
/** For the property tests among the unit tests, which run without optimisation. */
const FEWER_CASES = { PROPTEST_CASES: process.env.PROPTEST_CASES ?? '64' };

const nodeTests = new NodeTests();
const staleNativeSeeds = [];

/** Native unit tests, integration tests and doctests. `execute` runs a command like `runOpen`. */
async function rust(_targets, part, execute = runOpen) {
  let total = NONE;
  for (const args of nativeRuns(part)) {
    const isDoc = args.includes('--doc');
    const flags = ['--target-dir', cargoTargets.native, ...args];
    const env = args.includes('--lib') ? scaled(FEWER_CASES, {}) : {};
    // A failure is reported by the next command.
    if (!isDoc) await inGroup('compile', () => execute('cargo', ['test', '--no-run', '--quiet', ...flags]));
    const { code, output } = await inGroup('native', () => execute('cargo', ['test', '--no-fail-fast', ...flags], { env }));
    staleNativeSeeds.push(...staleSeeds(output));
    const counts = cargoCounts(output);
    // A crate may have no doctest.
    total = add(total, isDoc && code === 0 ? counts : result(code, counts));
  }
  return total;
}

/** Prints each command's output at its end, so that the foreground's does not interleave with it. */
function rustInBackground(targets, part) {
  // At the lowest priority, the compiler's single thread would wait for the quick Node tests, and then run alone.
  const execute = part === 'quick' ? runCaptured : runInBackground;
  return rust(targets, part, async (...command) => {
    const outcome = await execute(...command);
    process.stdout.write(outcome.output);
    return outcome;
  });
}

/** Files that cannot run count as one skipped test each. */
const withoutChromium = (files) => ({ ...NONE, skipped: files, note: files ? `${files} files need Chromium` : '' });

/** wasm-bindgen-test in headless Chromium: tests/browser, which includes tests/api. */
async function browser(names) {
  const chromium = await availableBrowsers(['Chromium']);
  if (chromium.CHROMIUM === undefined) return withoutChromium(names.length);
  const env = { ...(await ensureTestToolchain()), ...chromium, ...WASM_TIMEOUTS, ...WEBDRIVER };
  const { code, output } = await inGroup('compile', () =>
    runOpen('cargo', ['test', '--no-fail-fast', ...browserTestFlags()], { env }),
  );
  return result(code, cargoCounts(output));
}

/** The parent folder of tests/support/shared-folder.mjs, for this run. */
function createSharedFolder() {
  const folder = mkdtempSync(join(tmpdir(), 'snowglobe-shared-'));
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
  process.env.TEST_SHARED = folder;
}

/** Whether a file starts Chromium itself. Tests of `tests/support/browsers.mjs` skip a missing browser on their own. */
const needsChromium = (file) => /support\/(chromium|console)\.mjs/.test(readFileSync(inRoot(file), 'utf8'));

/** A suite with tests in browsers. `env` names their programs. */
async function inBrowsers(all, env) {
  const files = env.CHROMIUM === undefined ? all.filter((file) => !needsChromium(file)) : all;
  return add(await nodeTests.run(files, env), withoutChromium(all.length - files.length));
}

const modelPart = (part) => ({ MODEL_PART: part === 'quick' ? 'quick' : 'all' });

/**
 * `run` takes the files or targets of a stage, and the part. `runInBackground` also takes the signal of its timeout. `built` suites need the
 * package, and do not run if its build failed.
 */
const SUITES = {
  rust: { title: 'Rust: native tests', run: rust, runInBackground: rustInBackground },
  browser: { title: 'Rust in Chromium: wasm-bindgen-test', run: browser },
  fuzz: { title: 'Fuzz targets', run: fuzz },
  js: {
    title: 'JavaScript: the package in Node',
    built: true,
    run: (files, part) => nodeTests.run(files, { ...OFFLINE, ...modelPart(part) }),
    runInBackground: (files, part, signal) => nodeTests.runInBackground(files, { ...OFFLINE, ...modelPart(part) }, signal),
  },
  python: {
    title: 'boto3 over HTTP, and pytest-snowglobe from its wheel',
    built: true,
    async run(files) {
      const packages = ['aiobotocore[aiohttp]', 'boto3', 'moto', 'pynamodb', 'pytest-socket', 'pytest-xdist'];
      const PLUGIN_PYTHON = await ensureVirtualEnv('python-plugin', [await buildWheel(), ...packages]);
      return nodeTests.run(files, { ...OFFLINE, ...(await prepareSuites('python')), PLUGIN_PYTHON });
    },
  },
  libraries: {
    title: 'Libraries over the SDK: electrodb, dynamodb-toolbox, dynamoose, dynamodb-onetable',
    built: true,
    run: async (files) => nodeTests.run(files, { ...OFFLINE, ...(await prepareSuites('libraries')) }),
  },
  runtimes: {
    title: 'Browsers, Deno, Bun, workerd from the packed tarball',
    built: true,
    run: async (files) => inBrowsers(files, { ...OFFLINE, ...(await prepareSuites('runtimes')) }),
  },
  packaging: {
    title: 'The package from git, and in the tools of web projects',
    built: true,
    run: async (files) => inBrowsers(files, await prepareSuites('packaging')),
  },
  console: {
    title: 'The console page in Chromium',
    built: true,
    run: async (files) => inBrowsers(files, { ...OFFLINE, ...(await prepareSuites('console')) }),
  },
  gradual: {
    title: 'The previous release beside this one',
    built: true,
    async run(files) {
      await ensureReleasedBuild();
      return inBrowsers(files, await prepareSuites('gradual'));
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

/** Returns a row of the closing table. */
async function record(title, work) {
  say(`\n— ${title}`);
  const { value, ...time } = await measure(() => attempt(work));
  return { title, outcome: isCi ? failUnexpectedSkips(value) : value, ...time };
}

const LANE_NOTES = { background: ' (in the background)', exclusive: ' (alone)' };

/** A suite that counts no test fails. */
const requireTests = (counts) => (counts.note ? counts : result(0, counts));

const recordBuild = (kind) => record('Build', () => build(kind).then(() => NONE));

/** Returns the rows of the closing table. */
async function runPlan(plan, part, kind) {
  let built;
  const runStage = async ({ suite: name, tests, lane }, signal) => {
    const suite = SUITES[name];
    if (suite.built) built ??= recordBuild(kind);
    const lacksPackage = suite.built && (await built).outcome.failed > 0;
    return record(suite.title + (LANE_NOTES[lane] ?? ''), async () => {
      if (lacksPackage) return { ...NONE, failed: 1, note: 'not run: no package' };
      return requireTests(await (lane === 'background' ? suite.runInBackground(tests, part, signal) : suite.run(tests, part)));
    });
  };
  const rows = await runStages(stagesOf(plan), runStage, () => nodeTests.whenLastStarts());
  return built ? [await built, ...rows] : rows;
}

/** Returns the rows of the closing table. The runs are sequential, because a file may not expect a second run beside it. */
async function runRepeatedly({ suite, file, times }, kind) {
  const rows = [await recordBuild(kind)];
  if (rows[0].outcome.failed > 0) return rows;
  for (let run = 1; run <= times; run += 1) {
    rows.push(
      await record(`${file}: run ${run} of ${times}`, async () => requireTests(await SUITES[suite].run([file], 'all'))),
    );
  }
  return rows;
}

const timeColumns = ({ elapsedMs, cpuMs }) =>
  `${seconds(elapsedMs).padStart(12)} ${(cpuMs === undefined ? '' : `${seconds(cpuMs)} CPU`).padStart(16)}`;

function printSlowest(times) {
  const cost = ({ cpuMs, elapsedMs }) => cpuMs ?? elapsedMs;
  const slowest = times.toSorted((a, b) => cost(b) - cost(a)).slice(0, SLOWEST_SHOWN);
  if (slowest.length > 0) console.log('\nThe slowest files:');
  for (const time of slowest) console.log(`${timeColumns(time)}  ${time.file}`);
}

function printStaleSeeds(lines) {
  if (lines.length === 0) return;
  console.log(`\nThese canaries needed a search. \`npm run test:canaries\` records their seeds:\n  ${lines.join('\n  ')}`);
}

function printTable(rows) {
  const width = Math.max(...rows.map(({ title }) => title.length));
  console.log();
  for (const { title, outcome, ...time } of rows) {
    const counts = ['passed', 'failed', 'skipped'].map((name) => `${String(outcome[name]).padStart(5)} ${name}`).join(' ');
    console.log(
      `${outcome.failed ? '✗' : '✓'} ${title.padEnd(width)} ${counts} ${timeColumns(time)}  ${outcome.note ?? ''}`.trimEnd(),
    );
  }
}

await main(async () => {
  const { values, positionals } = parseArgs({
    options: {
      ...buildOptions,
      quick: { type: 'boolean' },
      extended: { type: 'boolean' },
      'before-extended': { type: 'boolean' },
      repeat: { type: 'string' },
    },
    allowPositionals: true,
  });
  const part =
    ['quick', 'extended', 'before-extended'].find((name) => values[name]) ?? (positionals.length > 0 ? 'all' : 'quick');
  isolateTests();
  createSharedFolder();
  // Builds that npm starts during the tests use the same profile.
  if (values.dev) process.env.SNOWGLOBE_BUILD = 'dev';
  // npm runs a script in the root, and names the caller's folder in INIT_CWD.
  const repetition = values.repeat === undefined ? undefined : repetitionOf(values.repeat, positionals, process.env.INIT_CWD);
  const kind = buildKind(values, part === 'quick' || repetition?.isQuick ? 'quick' : 'release');
  const { value: rows, ...time } = await measure(() =>
    repetition ? runRepeatedly(repetition, kind) : runPlan(planOf(part, positionals), part, kind),
  );
  const total = rows.map(({ outcome }) => outcome).reduce(add);

  printSlowest(nodeTests.times);
  // The end of the log may be all that a CI service keeps.
  for (const failure of nodeTests.failures.slice(0, FAILURES_SHOWN)) console.log(`\n${failure}`);
  printTable([...rows, { title: 'Total', outcome: { ...total, note: '' }, ...time }]);
  printStaleSeeds([...staleNativeSeeds, ...nodeTests.staleSeeds]);
  if (part === 'quick' && positionals.length === 0) console.log(`\n${omissions().join('\n')}`);
  console.log(`\n${summary(total)}`);
  return total.failed ? 1 : 0;
});
