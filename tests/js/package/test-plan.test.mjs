// `npm test` and `npm run test:extended` together run every test, and CI runs each once.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { NodeTests, processesOf } from '../../../scripts/lib/node-tests.mjs';
import { inRoot, root } from '../../../scripts/lib/paths.mjs';
import { filesUnder } from '../../../scripts/lib/stamp.mjs';
import { summary } from '../../../scripts/lib/tally.mjs';
import { MODELS, nativeRuns, planOf, QUICK_NODE, repetitionOf } from '../../../scripts/lib/test-plan.mjs';

const [quick, before, extended] = ['quick', 'before-extended', 'extended'].map((part) => planOf(part));
const gradual = planOf('all', ['gradual']);
const testsOf = (...plans) => plans.flatMap(Object.values).flat().sort();
const read = (file) => readFileSync(inRoot(file), 'utf8');

test('each Node test file is in one part, and the models are in both', () => {
  const isTest = (file) => file.endsWith('.test.mjs');
  const absolute = (files) => files.map((file) => inRoot(file));
  assert.deepEqual(
    absolute(testsOf(quick, extended, gradual).filter(isTest)).sort(),
    [...filesUnder('tests').filter(isTest), ...absolute(MODELS)].sort(),
  );
  assert.deepEqual(testsOf(planOf('all')), [...new Set(testsOf(quick, extended))]);
  assert.deepEqual(testsOf(planOf('all')), testsOf(before, extended));
});

test('each target that cargo would test is in the extended part', () => {
  const metadata = execFileSync('cargo', ['metadata', '--no-deps', '--offline', '--format-version=1'], { cwd: root });
  const flags = JSON.parse(metadata)
    .packages.flatMap(({ targets }) => targets.filter((target) => target.test))
    .flatMap(({ kind, name }) => (kind.includes('rlib') ? ['--lib', '--doc'] : `--${kind}=${name}`));
  const native = nativeRuns('extended')
    .flat()
    .filter((flag) => !flag.startsWith('--profile'));
  const wasmOnly = extended.browser.filter((name) => read(`tests/${name}/main.rs`).includes('#![cfg(target_arch = "wasm32")]'));
  assert.deepEqual([...native, ...wasmOnly.map((name) => `--test=${name}`)].sort(), flags.sort());
});

test('the quick part names files that exist, and none that needs the release build', () => {
  for (const [folder, { only = [], except = [] }] of Object.entries(QUICK_NODE)) {
    for (const name of ['.', ...[...only, ...except].map((file) => `${file}.test.mjs`)]) {
      assert.ok(existsSync(inRoot('tests/js', folder, name)), `${folder}/${name}`);
    }
  }
  assert.deepEqual(
    quick.js.filter((file) => /^import .*NEEDS_MODULE/m.test(read(file))),
    [],
  );
});

test('--repeat finds the suite and the build of a file, and rejects other arguments', () => {
  const file = 'tests/js/package/test-plan.test.mjs';
  assert.deepEqual(repetitionOf('20', [file]), { suite: 'js', file, times: 20, isQuick: true });
  assert.deepEqual(repetitionOf('1', ['./life-cycle.test.mjs'], inRoot('tests', 'runtimes')), {
    suite: 'runtimes',
    file: 'tests/runtimes/life-cycle.test.mjs',
    times: 1,
    isQuick: false,
  });
  for (const count of ['0', '-1', '1.5', '', file]) assert.throws(() => repetitionOf(count, [file]), /a positive integer/);
  for (const files of [[], [file, file]]) assert.throws(() => repetitionOf('2', files), /needs one file/);
  for (const path of ['js', 'browser', 'tests/js', 'tests/support/browsers.mjs', 'tests/js/missing.test.mjs'])
    assert.throws(() => repetitionOf('2', [path]), /no Node test file/);
});

const COMMAND = /npm (?:test|run test:(extended))(?: --silent)?(?: -- (?:--(before-extended)|(\w+(?: \w+)*)))?/g;
const NAMED_SUITES = 'npm test --silent -- "$@"';

test('.ci/run, and the Linux jobs of the workflow, run both parts', () => {
  const plansIn = (script) =>
    [...script.replace('npm run test:browser', 'npm test -- browser').replace(NAMED_SUITES, '').matchAll(COMMAND)].map(
      ([, command, flag, names]) => planOf(command ?? flag ?? (names ? 'all' : 'quick'), names?.split(' ')),
    );
  const [linux] = read('.github/workflows/ci.yml').split(/^ {2}foreign:$/m);
  assert.deepEqual(testsOf(...plansIn(read('.ci/run'))), testsOf(before, extended));
  assert.deepEqual(testsOf(...plansIn(linux)), testsOf(quick, extended, gradual));
});

test('files that fail or crash are counted, and the others still run and are measured', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'snowglobe-plan-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const bodies = ["throw Error('cause')", 'process.exit(3)', 'process.exit(0)', 'while (process.cpuUsage().user < 200_000);'];
  const files = bodies.map((_, n) => join(folder, `${n}.test.mjs`));
  for (const [n, body] of bodies.entries()) writeFileSync(files[n], `import test from 'node:test'; test(() => { ${body} });`);
  const tests = new NodeTests(() => {});
  assert.equal(summary(await tests.run(files, { NODE_TEST_CONTEXT: undefined })), '1 passed, 3 failed, 0 skipped');
  assert.match(tests.failures.join(), /cause/);
  assert.match(tests.failures.join(), /1\.test\.mjs exited with code 3/);
  assert.deepEqual(tests.times.map(({ file }) => file).sort(), files);
  if (process.platform === 'linux') assert.ok(tests.times.reduce((sum, { cpuMs }) => sum + cpuMs, 0) >= 200);
});

test("a failure of a file's after() hook is counted", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'snowglobe-plan-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'hook.test.mjs');
  writeFileSync(file, "import { after, test } from 'node:test'; after(() => Promise.reject(Error('late'))); test(() => {});");
  assert.equal((await new NodeTests(() => {}).run([file], { NODE_TEST_CONTEXT: undefined })).failed, 1);
});

test('the files of the SDK share a process, and every file runs once', () => {
  const files = ['tests/js/kv/a.test.mjs', 'tests/js/sdk/b.test.mjs', 'tests/js/sync/c.test.mjs', 'tests/js/sdk/d.test.mjs'];
  const filesOf = ({ args }) => args.filter((arg) => files.includes(arg));
  assert.deepEqual(processesOf(files).map(filesOf), [[files[0]], [files[1], files[3]], [files[2]]]);
});

test('hooks and uncaught errors belong to the test that has started their code', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'snowglobe-plan-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'context.test.mjs');
  writeFileSync(
    file,
    `import { beforeEach, describe, test } from 'node:test';
    const never = () => new Promise(() => {});
    let hooks = 0;
    describe(async () => {
      await new Promise(setImmediate);
      beforeEach(() => hooks++);
      test('throws', async () => never(await 0, setTimeout(() => { throw Error('exception'); })));
      test('rejects', async () => never(await 0, Promise.reject(Error('rejection'))));
    });
    test(() => { if (hooks !== 2) throw Error(); });`,
  );
  const tests = new NodeTests(() => {});
  assert.equal(summary(await tests.run([file], { NODE_TEST_CONTEXT: undefined })), '1 passed, 2 failed, 0 skipped');
  assert.match(tests.failures.join(), /throws.*exception.*rejects.*rejection/s);
});
