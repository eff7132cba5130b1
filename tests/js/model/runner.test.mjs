// The runner of the models, and the file of canary seeds.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { SEEDS_FILE, withSeeds } from '../../support/canary-seeds.mjs';

/**
 * Runs a model of four seeds, of which only `rare` has the required coverage. Its canary has no recorded seed, and fails in line 10 of the
 * seed `caughtBy`. With the rule, that seed fails in the line `brokenAt`.
 */
function runFake(env, { rare = 9, caughtBy = 0, brokenAt = Number.NaN } = {}) {
  const program = `
    import { checkCoverage, checkSeeds, mainSeeds, runModel } from '${new URL('runner.mjs', import.meta.url)}';
    const runs = new Set();
    await runModel({
      name: 'fake',
      file: 'fake.mjs',
      canaries: { rule: { with: ['aimed'] } },
      patchErrors: new Map(),
      runSeed(seed, { forced, canary, linesMax }) {
        runs.add(canary ?? (forced.aimed ? 'control' : seed));
        const fails = seed === ${caughtBy} && forced.aimed && (canary !== undefined || ${brokenAt} <= linesMax);
        const coverage = seed === ${rare} ? { rare: 1 } : {};
        return { failure: fails ? { message: 'lost' } : undefined, trace: Array(10).fill(''), coverage };
      },
      async checkWorkloads() {
        const all = mainSeeds({ seeds: [0, 1, 2, 3, 9], regressionSeeds: [3, 50] });
        checkCoverage('seeds', await checkSeeds(all, {}, 'seeds'), ['rare']);
      },
    });
    console.log(...runs);`;
  const { status, stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', program, 'main.mjs', 'host'], {
    env,
    encoding: 'utf8',
  });
  return { status, stdout, stderr, runs: stdout.trim().split('\n').at(-1) };
}

test('MODEL_PART and MODEL_SEEDS select the seeds and canaries', () => {
  for (const [env, expected] of [
    [{ MODEL_PART: 'all' }, '0 1 2 3 9 50 rule control'],
    [{ MODEL_PART: 'quick' }, '0 1'],
    [{ MODEL_SEEDS: '2147483646..2147483648' }, '2147483646 2147483647'],
  ]) {
    const { status, runs } = runFake(env);
    assert.deepEqual([status, runs], [0, expected]);
  }
});

test('the default run fails without the required coverage', () => {
  assert.match(runFake({}, { rare: 4 }).stderr, /the seeds have no rare/);
});

test('a canary counts only if its control run passes the line of its failure', () => {
  const { status, stderr } = runFake({}, { brokenAt: 10 });
  assert.equal(status, 1);
  assert.match(stderr, /repeat with: MODEL_WITH=aimed MODEL_DEPLOYMENT=host MODEL_SEED=0 node fake.mjs/);
  assert.equal(runFake({}, { brokenAt: 11 }).status, 0);
  // These control runs are complete.
  assert.equal(runFake({ TEST_SCALE: 'full' }, { brokenAt: 11 }).status, 1);
  assert.equal(runFake({}, { caughtBy: 2, brokenAt: 11 }).status, 1);
});

test('a stale seed passes, and the seed that catches its canary is printed and logged', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'snowglobe-canaries-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const CANARY_LOG = join(folder, 'log');
  assert.doesNotMatch(runFake({ CANARY_LOG }).stdout, /stale/);
  const { status, stdout } = runFake({ CANARY_LOG }, { caughtBy: 7 });
  assert.equal(status, 0);
  assert.match(stdout, /^stale canary seed: /m);
  assert.match(readFileSync(CANARY_LOG, 'utf8'), /^fake\/host\trule\t0\nfake\/host\trule\t7\n$/);
});

test('a rewrite replaces complete groups, and loses no line of the others', () => {
  const text = '# comment\na\tdeleted\t1\na\tkept\t2\nb\tfailed\t3\nb\tstale\t4\n';
  const caught = [
    { group: 'b', name: 'stale', seed: 5 },
    { group: 'a', name: 'kept', seed: 2 },
    { group: 'a', name: 'added', seed: 6 },
  ];
  assert.equal(
    withSeeds(text, caught, (group) => group === 'a'),
    '# comment\na\tadded\t6\na\tkept\t2\nb\tfailed\t3\nb\tstale\t5\n',
  );
});

test('the file of seeds is sorted, and names no canary twice', () => {
  const text = readFileSync(SEEDS_FILE, 'utf8');
  assert.equal(
    withSeeds(text, [], () => false),
    text,
  );
});
