// The API tests, unchanged, on `snowglobe/core`. Code of a missing feature traps there, so a test that needs one must get a rejection first.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { before, test } from 'node:test';
import { inRoot } from '../../../scripts/lib/paths.mjs';
import { NEEDS_MODULE } from './support.mjs';

const testsIn = (folder) =>
  readdirSync(inRoot('tests', 'js', folder))
    .filter((file) => file.endsWith('.test.mjs'))
    .map((file) => `${folder}/${file.replace('.test.mjs', '')}`);

const FILES = [...testsIn('sdk'), ...testsIn('bad-input'), 'client/collections', 'client/http-edge', 'client/order'];

/** What core rejects in each file, in alphabetical order. */
const REJECTED = {
  'bad-input/methods': ['the option cluster.network'],
  'client/http-edge': ['the option cluster.network'],
  'sdk/annotations': ['metrics, Contributor Insights or auto scaling', 'resource policies', 'the option credentials'],
  'sdk/clock-skew': ['the option credentials'],
  'sdk/consistency': ['db.cluster.describe()', 'the option cluster.network', 'the option cluster.transientStates'],
  'sdk/control-plane': ['the option history'],
  'sdk/own-client': ['exports, imports or bulk operations'],
  'sdk/shapes': ['PartiQL'],
  'sdk/signatures': ['the option credentials'],
  'sdk/statements': ['PartiQL'],
  'sdk/streams': ['db.cluster.describe()'],
  'sdk/transactions': ['the option cluster.network'],
  'sdk/vectors': ['vector indexes'],
};

/** The tests that meet a documented difference, with their failures. */
const DIFFERENCES = {
  // A fork has no idempotency tokens.
  'a token makes a transaction happen once, for ten minutes': /Missing expected rejection \(IdempotentParameterMismatch/,
};

const hasFailed = ({ failure }) => failure !== undefined;

/** Returns the results of each file's tests. */
function runOnCore() {
  const reporter = `--test-reporter=${new URL('rerun/reporter.mjs', import.meta.url)}`;
  const preload = `--require=${inRoot('scripts', 'lib', 'v8-tuning.cjs')}`;
  // With NODE_TEST_CONTEXT, the child would ignore the reporter.
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined, SNOWGLOBE_TEST_ENTRY: 'snowglobe/core' };
  const hook = `--import=${new URL('rerun/register.mjs', import.meta.url)}`;
  const byPath = new Map(FILES.map((file) => [inRoot('tests', 'js', `${file}.test.mjs`), file]));
  const args = [preload, reporter, hook, inRoot('scripts', 'lib', 'one-process.mjs'), ...byPath.keys()];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, {
    env,
    encoding: 'utf8',
    timeout: 600_000,
    maxBuffer: 2 ** 26,
  });
  assert.match(stdout, /^\[\{/, `no test has run: ${stderr}`);
  const results = JSON.parse(stdout);
  assert.equal(status, results.some(hasFailed) ? 1 : 0, stderr);
  const byFile = Object.fromEntries(FILES.map((file) => [file, []]));
  let file;
  for (const result of results) {
    if (byPath.has(result.name)) file = byPath.get(result.name);
    else byFile[file].push(result);
  }
  return byFile;
}

let resultsByFile;
before(() => (resultsByFile = NEEDS_MODULE.skip ? {} : runOnCore()));

for (const file of FILES) {
  test(`${file} passes on core, apart from the features that it rejects`, NEEDS_MODULE, () => {
    assert.ok(resultsByFile[file].length > 0, 'no test has run');
    const rejected = new Set();
    for (const { name, failure } of resultsByFile[file].filter(hasFailed)) {
      // The panic of a debug build has the same message as the rejection.
      assert.doesNotMatch(failure, /EngineFailedError|RuntimeError/);
      const [, feature] = /snowglobe\/core does not include (.*?):/.exec(failure) ?? [];
      if (feature !== undefined) rejected.add(feature);
      else assert.ok(DIFFERENCES[name]?.test(failure), `${name}: ${failure}`);
    }
    assert.deepEqual([...rejected].sort(), REJECTED[file] ?? []);
  });
}
