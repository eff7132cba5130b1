// Divides the tests into two parts: 'quick' for `npm test`, and 'extended' for `npm run test:extended`. The part 'all' has both,
// and 'before-extended' is the quick part without the tests that the extended one repeats.
// Whatever is not listed as quick is extended, so a new test always runs.

import { relative, resolve, sep } from 'node:path';
import { root } from './paths.mjs';
import { filesUnder } from './stamp.mjs';
import { StepFailed } from './terminal.mjs';

/** cargo's flags for the quick native tests. Any further target would compile the crate a second time. */
const QUICK_NATIVE = ['--lib'];

/** The randomized unit tests that take seconds each, by a part of their name. They are extended. */
const SLOW_NATIVE = [
  'crashes_and_io_errors_lose_no_acknowledged_write',
  'reads_and_changes_match_a_map',
  'reads_match_a_map_during_merges',
  'careless_and_careful_spellings_are_one_item',
  'damaged_bytes_are_refused_or_still_an_item',
  'different_values_are_not_equal',
  'order_of_entries_is_not_seen',
  'a_value_is_read_whole_or_not_at_all',
  'bytes_to_tree_and_back_are_the_same_bytes',
];

/** The quick files in each folder of tests/js, chosen by their CPU time. Without a list, all are quick. */
export const QUICK_NODE = {
  access: { except: ['routes'] },
  archive: { only: ['directory-backups', 'released'] },
  'bad-input': { only: ['methods'] },
  base: {},
  capabilities: { except: ['core'] },
  cli: { only: ['arguments', 'readiness', 'windows-command'] },
  client: {},
  cloudflare: {
    only: ['adding-spread', 'channel', 'error-causes', 'readiness', 'routing', 'spread-features', 'unknown-outcome'],
  },
  cluster: { only: ['cluster-faults', 'faults', 'throttling'] },
  database: { only: ['backups', 'deletion', 'lifecycle', 'upgrades'] },
  docs: { only: ['reference'] },
  followers: { only: ['frames', 'released'] },
  formats: { only: ['csv-changes', 'csv-types', 'other-formats'] },
  health: { only: ['status'] },
  jobs: { only: ['jobs'] },
  kv: { only: ['items', 'methods', 'order', 'transaction'] },
  live: {},
  metrics: { only: ['metrics'] },
  options: {},
  package: { only: ['lazy-modules', 'seeds', 'test-plan'] },
  'public-api': {},
  regions: { only: ['cross-region', 'shared-clock'] },
  remote: { only: ['opening', 'protocol'] },
  scheduler: { only: ['stalled-reads'] },
  sdk: {},
  server: { only: ['live-sharing', 'metrics-http', 'past-http', 'table-delays'] },
  shared: { only: ['hosts', 'misses', 'short-lived'] },
  storage: {
    only: [
      'cleanup',
      'close-marker',
      'directory-calls',
      'errors',
      'file-layer',
      'flush',
      'folder',
      'format',
      'idle-timers',
      'integrity',
      'merges',
      'outage',
    ],
  },
  streams: {},
  sync: { only: ['connection', 'server-format', 'server-outages', 'server-push', 'transport'] },
  tabs: { only: ['fence', 'quota'] },
  template: { only: ['serverless', 'skipped', 'upgrade', 'workbench'] },
  testing: { only: ['loaded', 'shake-storage'] },
  transfers: { only: ['export-time'] },
};

/** The quick part runs only their first seeds, by `MODEL_PART`. */
export const MODELS = ['tests/js/model/model.test.mjs', 'tests/js/sync/model/model.test.mjs'];

const pathOf = (file) => relative(root, file).split(sep).join('/');
const pathsUnder = (folder) => filesUnder(folder).map(pathOf);
const nodeFiles = (suite) => pathsUnder(`tests/${suite}`).filter((file) => file.endsWith('.test.mjs'));

function nativeTargets() {
  const names = pathsUnder('tests').flatMap((file) => /^tests\/([^/]+)(?:\/main)?\.rs$/.exec(file)?.[1] ?? []);
  // Natively, those for the browser are empty.
  return ['--lib', ...names.filter((name) => !name.startsWith('browser')).map((name) => `--test=${name}`)];
}

function isQuickFile(file) {
  const [, folder, name] = /^tests\/js\/(.*?)\/?([^/]+)\.test\.mjs$/.exec(file);
  const { only, except = [] } = QUICK_NODE[folder] ?? { only: [] };
  return only?.includes(name) ?? !except.includes(name);
}

/** In the order of their start within each lane of test-schedule.mjs. `list` returns a suite's files or targets. An optional suite runs only if it is named. */
const SUITES = {
  rust: { list: nativeTargets, isQuick: (target) => QUICK_NATIVE.includes(target) },
  browser: { list: () => ['browser'] },
  // It needs a build of its own. The native tests run the same targets on seeded inputs.
  fuzz: { list: () => pathsUnder('tests/fuzz/fuzz_targets'), isOptional: true },
  js: { list: nodeFiles, isQuick: isQuickFile },
  python: { list: nodeFiles },
  libraries: { list: nodeFiles },
  runtimes: { list: nodeFiles },
  packaging: { list: nodeFiles },
  console: { list: nodeFiles },
  // It needs a second release build.
  gradual: { list: nodeFiles, isOptional: true },
};

/** The extended part runs all of such a test, because a second build or process would cost more than its quick share. */
const isInBothParts = (suite, test) => MODELS.includes(test) || (suite === 'rust' && QUICK_NATIVE.includes(test));

/** The files or targets of a part, by suite: of the named suites, or of the default ones. It omits suites that have none. */
export function planOf(part, names = []) {
  const unknown = names.filter((name) => !Object.hasOwn(SUITES, name));
  if (unknown.length) {
    throw new StepFailed(`There is no suite ${unknown.join(', ')}.`, `choose from ${Object.keys(SUITES).join(', ')}.`);
  }
  const plan = {};
  for (const [name, { list, isQuick, isOptional }] of Object.entries(SUITES)) {
    if (names.length === 0 ? isOptional : !names.includes(name)) continue;
    const partsOf = (test) => {
      if (isInBothParts(name, test)) return ['quick', 'extended'];
      return isQuick?.(test) ? ['quick', 'before-extended'] : ['extended'];
    };
    const tests = list(name).filter((test) => part === 'all' || partsOf(test).includes(part));
    if (tests.length > 0) plan[name] = tests;
    else if (names.length > 0) throw new StepFailed(`The suite ${name} has no such tests.`, `run \`npm test -- ${name}\`.`);
  }
  return plan;
}

/** The plan of `npm test -- --repeat N FILE`: `times` runs of one Node test file of `suite`. `paths` are relative to `folder`. */
export function repetitionOf(count, paths, folder = root) {
  const usage = 'run `npm test -- --repeat N FILE`, with one *.test.mjs file under tests/.';
  if (!/^[1-9]\d*$/.test(count)) throw new StepFailed(`--repeat needs a positive integer, not ${count}.`, usage);
  if (paths.length !== 1) throw new StepFailed(`--repeat needs one file, not ${paths.length}.`, usage);
  const file = pathOf(resolve(folder, paths[0]));
  const [suite, { isQuick } = {}] =
    Object.entries(SUITES).find(([name, { list }]) => list === nodeFiles && list(name).includes(file)) ?? [];
  if (suite === undefined) throw new StepFailed(`There is no Node test file ${file}.`, usage);
  return { suite, file, times: Number(count), isQuick: isQuick?.(file) === true && !MODELS.includes(file) };
}

/** The arguments of each `cargo test` of a part. The unit tests are a build of their own, which is never worth optimising. */
export function nativeRuns(part) {
  const unoptimized = '--profile=unoptimized';
  if (part === 'quick') return [[unoptimized, ...QUICK_NATIVE, '--', ...SLOW_NATIVE.map((name) => `--skip=${name}`)]];
  return [nativeTargets().filter((target) => target !== '--lib'), [unoptimized, '--lib'], ['--doc']];
}

/** What `npm test` does not run, as lines of text. */
export function omissions() {
  const { rust, js, ...others } = planOf('extended');
  const targets = rust.filter((target) => !QUICK_NATIVE.includes(target));
  return [
    'Omitted here, and run by `npm run test:extended`:',
    `  rust: ${targets.join(', ').replaceAll('--test=', '')}, the doctests, and the slow randomized unit tests`,
    `  js: ${js.length - MODELS.length} of ${nodeFiles('js').length} files, and the other seeds and the canaries of both models`,
    `  all of: ${Object.keys(others).join(', ')}`,
    '`npm run test:browser` runs only the Rust tests in Chromium.',
    '`npm test -- gradual` runs the previous release beside this one, and `npm run test:seeds` fresh seeds.',
  ];
}
