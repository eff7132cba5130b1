// `npm test` runs the quick tests, on the module of `npm start` unless a release build exists. `npm run test:extended [-- SUITE...]` runs the
// others, and `npm test -- SUITE...` whole suites, both on the release build. --dev tests a build with debug assertions instead.
// `npm test -- --repeat N FILE` runs one Node test file N times, and fails if any run does.
//
// Each sets up what is missing, continues after a failure, and ends with `N passed, N failed, N skipped`. With CI=true, an unexpected skip
// is a failure.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { createFirefoxProfile } from '../tests/support/browsers/firefox-profile.mjs';
import { build, buildKind, buildOptions } from './build.mjs';
import { browserTestFlags } from './lib/browser-tests.mjs';
import { measure } from './lib/cpu-time.mjs';
import { fuzz, precompileFuzzTargets } from './lib/fuzz.mjs';
import { NodeTests } from './lib/node-tests.mjs';
import { cargoTargets, inRoot, isCi } from './lib/paths.mjs';
import { ask, runInBackground, runOpen, sideBySide } from './lib/run.mjs';
import { add, cargoCounts, failUnexpectedSkips, NONE, nextestCounts, result, summary } from './lib/tally.mjs';
import { main, report, StepFailed, say, seconds } from './lib/terminal.mjs';
import { nativeRuns, omissions, planOf, repetitionOf } from './lib/test-plan.mjs';
import { runStages, stagesOf } from './lib/test-schedule.mjs';
import { availableBrowsers } from './setup/browser.mjs';
import { ensureLibraries, ensurePackaging, ensureRuntimes, ensureStacks } from './setup/npm.mjs';
import { ensurePython, ensureVirtualEnv } from './setup/python.mjs';
import { ensureReleasedBuild } from './setup/released-build.mjs';
import { ensureTestToolchain } from './toolchain.mjs';
import { buildWheel } from './wheel.mjs';

const FAILURES_SHOWN = 5;
const SLOWEST_SHOWN = 20;
/** For suites that download nothing. Node parses these certificates at every start, which can triple its start-up time. */
const OFFLINE = { NODE_EXTRA_CA_CERTS: undefined };
/** In seconds. A busy machine can exceed the defaults of 5 and 20. */
const WASM_TIMEOUTS = { WASM_BINDGEN_TEST_DRIVER_TIMEOUT: '120', WASM_BINDGEN_TEST_TIMEOUT: '300' };

const nodeTests = new NodeTests();

/** Native unit tests, integration tests and doctests. `execute` runs a command like `runOpen`. */
async function rust(_targets, part, execute = runOpen) {
  const hasNextest = ask('cargo', ['nextest', '--version']) !== undefined;
  let total = NONE;
  for (const args of nativeRuns(part)) {
    const isDoc = args.includes('--doc');
    // nextest runs no doctests, and would count the tests that a filter excludes as skipped.
    const usesNextest = hasNextest && !isDoc && !args.includes('--');
    const command = [...(usesNextest ? ['nextest', 'run'] : ['test']), '--no-fail-fast', '--target-dir', cargoTargets.native];
    const { code, output } = await execute('cargo', [...command, ...args]);
    const counts = (usesNextest ? nextestCounts : cargoCounts)(output);
    // A crate may have no doctest.
    total = add(total, isDoc && code === 0 ? counts : result(code, counts));
  }
  return total;
}

/** Like `runOpen` at the lowest priority. It prints the output at the end, so that the foreground's does not interleave with it. */
async function inBackground(command, args) {
  const outcome = await runInBackground(command, args);
  process.stdout.write(outcome.output);
  return outcome;
}

/** Files that cannot run count as one skipped test each. */
const withoutChromium = (files) => ({ ...NONE, skipped: files, note: files ? `${files} files need Chromium` : '' });

/** wasm-bindgen-test in headless Chromium: tests/browser. */
async function browser(names) {
  const chromium = await availableBrowsers(['Chromium']);
  if (chromium.CHROMIUM === undefined) return withoutChromium(names.length);
  const env = { ...(await ensureTestToolchain()), ...chromium, ...WASM_TIMEOUTS };
  const { code, output } = await runOpen('cargo', ['test', '--no-fail-fast', ...browserTestFlags()], { env });
  return result(code, cargoCounts(output));
}

/** Returns a function that calls `create` once, with a folder that lasts for this run. */
function sharedFixture(create) {
  let created;
  return (...args) => {
    if (created !== undefined) return created;
    const folder = mkdtempSync(join(tmpdir(), 'snowglobe-shared-'));
    process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
    created = create(folder, ...args);
    return created;
  };
}

const installedPackage = sharedFixture(async (folder) => {
  // It looks for the package, which has just been built.
  const { install } = await import('../tests/support/packed.mjs');
  await install(folder);
  return { SNOWGLOBE_INSTALLED: folder };
});

/** Without it, each file creates its own profile, and reports why Firefox does not start. */
const firefoxProfile = sharedFixture((folder, browsers) =>
  createFirefoxProfile(browsers, folder).then(
    () => folder,
    (error) => void say(`Firefox has created no profile: ${error.message}`),
  ),
);

/** Whether a file starts Chromium itself. Tests of `tests/support/browsers.mjs` skip a missing browser on their own. */
const needsChromium = (file) => /support\/(chromium|console)\.mjs/.test(readFileSync(inRoot(file), 'utf8'));

/** A suite with tests in browsers. */
async function inBrowsers(all, env) {
  const browsers = await availableBrowsers();
  const files = browsers.CHROMIUM === undefined ? all.filter((file) => !needsChromium(file)) : all;
  const FIREFOX_PROFILE = browsers.FIREFOX && (await firefoxProfile(browsers));
  return add(await nodeTests.run(files, { ...env, ...browsers, FIREFOX_PROFILE }), withoutChromium(all.length - files.length));
}

/**
 * `run` takes the files or targets of a stage, and the part. `runInBackground` also takes the signal of its timeout. `built` suites need the
 * package, and do not run if its build failed.
 */
const SUITES = {
  rust: { title: 'Rust: native tests', run: rust, runInBackground: (targets, part) => rust(targets, part, inBackground) },
  browser: { title: 'Rust in Chromium: wasm-bindgen-test', run: browser },
  fuzz: { title: 'Fuzz targets', run: fuzz },
  js: {
    title: 'JavaScript: the package in Node',
    built: true,
    run: (files, MODEL_PART) => nodeTests.run(files, { ...OFFLINE, MODEL_PART }),
    runInBackground: (files, MODEL_PART, signal) => nodeTests.runInBackground(files, { ...OFFLINE, MODEL_PART }, signal),
  },
  python: {
    title: 'boto3 over HTTP, and pytest-snowglobe from its wheel',
    built: true,
    async run(files) {
      const packages = ['aiobotocore', 'boto3', 'moto', 'pynamodb', 'pytest-socket', 'pytest-xdist'];
      const withPlugin = async () => ensureVirtualEnv('python-plugin', [await buildWheel(), ...packages]);
      const [env, PLUGIN_PYTHON] = await sideBySide(ensurePython, withPlugin);
      return nodeTests.run(files, { ...OFFLINE, ...env, PLUGIN_PYTHON });
    },
  },
  libraries: {
    title: 'Libraries over the SDK: electrodb, dynamodb-toolbox, dynamoose, dynamodb-onetable',
    built: true,
    async run(files) {
      await ensureLibraries();
      return nodeTests.run(files, OFFLINE);
    },
  },
  runtimes: {
    title: 'Browsers, Deno, Bun, workerd from the packed tarball',
    built: true,
    async run(files) {
      await ensureRuntimes();
      await ensureStacks();
      // Some of them also run in workerd.
      await ensureLibraries();
      // The AWS CLI and boto3 call a Worker.
      const python = await ensurePython();
      return inBrowsers(files, { ...OFFLINE, ...(await installedPackage()), ...python });
    },
  },
  packaging: {
    title: 'The package from git, and in the tools of web projects',
    built: true,
    async run(files) {
      await ensurePackaging();
      await ensureStacks();
      // The guide for web applications uses ElectroDB.
      await ensureLibraries();
      // The browser driver is a dependency of tests/runtimes.
      await ensureRuntimes();
      return inBrowsers(files, await installedPackage());
    },
  },
  console: {
    title: 'The console page in Chromium',
    built: true,
    async run(files) {
      await ensureRuntimes();
      return inBrowsers(files, { ...OFFLINE, ...(await ensurePython()) });
    },
  },
  gradual: {
    title: 'The previous release beside this one',
    built: true,
    async run(files) {
      await sideBySide(ensureReleasedBuild, ensureRuntimes);
      return inBrowsers(files);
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
  const stages = stagesOf(plan);
  const precompiled = plan.fuzz && stages.length > 1 ? precompileFuzzTargets() : undefined;
  let built;
  const rows = await runStages(stages, async ({ suite: name, tests, lane }, signal) => {
    const suite = SUITES[name];
    if (name === 'fuzz') await precompiled;
    if (suite.built) built ??= recordBuild(kind);
    const lacksPackage = suite.built && (await built).outcome.failed > 0;
    return record(suite.title + (LANE_NOTES[lane] ?? ''), async () => {
      if (lacksPackage) return { ...NONE, failed: 1, note: 'not run: no package' };
      return requireTests(await (lane === 'background' ? suite.runInBackground(tests, part, signal) : suite.run(tests, part)));
    });
  });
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
    options: { ...buildOptions, extended: { type: 'boolean' }, repeat: { type: 'string' } },
    allowPositionals: true,
  });
  const part = values.extended ? 'extended' : positionals.length > 0 ? 'all' : 'quick';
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
  if (part === 'quick') console.log(`\n${omissions().join('\n')}`);
  console.log(`\n${summary(total)}`);
  return total.failed ? 1 : 0;
});
