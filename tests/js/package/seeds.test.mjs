// `npm run test:seeds`: its schedule on a virtual clock, and the commands that it prints.

import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { inRoot } from '../../../scripts/lib/paths.mjs';
import { firstSeed, searchSeeds } from '../../../scripts/lib/seed-search.mjs';
import { failuresIn, workloadsOf } from '../../../scripts/lib/seeded-workloads.mjs';

const MINUTE_MS = 60_000;
const START_UP_MS = 2_000;

/** Runs workloads `{ name, seedMs, failing }` on one core. Returns the results, the seeds that each has started, and the time taken. */
async function search(workloads, durationMs) {
  let clock = 0;
  const started = new Map(workloads.map(({ name }) => [name, []]));
  const runBatch = async ({ name, seedMs, failing }, first, count, msLeft) => {
    const seeds = Array.from({ length: count }, (_, at) => first + at);
    started.get(name).push(...seeds);
    const ms = START_UP_MS + count * seedMs;
    clock += Math.min(ms, msLeft);
    return { failures: seeds.filter((seed) => seed === failing), isComplete: ms <= msLeft };
  };
  const results = await searchSeeds({ workloads, commit: 'abc', durationMs, cores: 1, runBatch, now: () => clock });
  return { results, started, clock };
}

test('fast and slow workloads share the time, repeat no seed, continue after a failure, and end on time', async () => {
  const failing = firstSeed('abc', 'slow') + 1;
  const workloads = [
    { name: 'fast', seedMs: 10 },
    { name: 'slow', seedMs: 5_000, failing },
  ];
  const { results, started, clock } = await search(workloads, 10 * MINUTE_MS);
  assert.ok(clock > 9.8 * MINUTE_MS && clock <= 10 * MINUTE_MS, `${clock} ms`);
  for (const { workload, first, count, spentMs } of results) {
    assert.ok(spentMs > 4 * MINUTE_MS && count * workload.seedMs > 3.5 * MINUTE_MS, workload.name);
    // The deadline may interrupt the last batch.
    const seeds = started.get(workload.name);
    assert.ok(seeds.length >= count && seeds.every((seed, at) => seed === first + at), workload.name);
  }
  assert.deepEqual(
    results.map(({ failures }) => failures),
    [[], [failing]],
  );
});

test('seeds that the deadline interrupts are not counted', async () => {
  const { results, clock } = await search([{ name: 'endless', seedMs: Number.POSITIVE_INFINITY }], MINUTE_MS);
  assert.deepEqual([results[0].count, clock], [0, MINUTE_MS]);
});

test('a seed that has failed before the deadline is counted', async () => {
  const failing = firstSeed('abc', 'endless');
  const { results } = await search([{ name: 'endless', seedMs: Number.POSITIVE_INFINITY, failing }], MINUTE_MS);
  assert.deepEqual([results[0].count, results[0].failures], [1, [failing]]);
});

test('one cheap seed does not lead to a large batch', async () => {
  let clock = 0;
  const counts = [];
  const runBatch = async (_workload, _first, count) => {
    clock += counts.push(count) === 1 ? 1 : count * 10_000;
    return { failures: [], isComplete: true };
  };
  const workloads = [{ name: 'uneven' }];
  await searchSeeds({ workloads, commit: 'abc', durationMs: 10 * MINUTE_MS, cores: 1, runBatch, now: () => clock });
  assert.deepEqual(counts.slice(0, 3), [1, 4, 6]);
});

test('the seeds depend on the commit and on the workload', () => {
  assert.equal(new Set([firstSeed('a', 'x'), firstSeed('a', 'y'), firstSeed('b', 'x')]).size, 3);
});

test('a name selects a workload or a family', () => {
  const names = (...selected) => workloadsOf(selected).map(({ name }) => name);
  assert.deepEqual(names('sync-model', 'model/archived'), ['model/archived', 'sync-model/adapter', 'sync-model/tabs']);
  assert.throws(() => names('mod'), /There is no workload mod\./);
});

test('each workload runs a test that exists', () => {
  for (const { name, target, command } of workloadsOf([])) {
    const [, words] = command(1, 1);
    if (target === undefined) assert.ok(existsSync(inRoot(words.at(-1))), name);
    else {
      // A filter that matches nothing would pass.
      const tests = readFileSync(inRoot('tests', `${target}.rs`), 'utf8').match(/(?<=#\[test\]\r?\nfn )\w+/g);
      assert.equal(tests.filter((title) => title.includes(words[4])).length, 1, name);
    }
  }
});

test('each failing seed gets its command', () => {
  const commands = (name, output) => failuresIn(workloadsOf([name])[0], output);
  assert.deepEqual(commands('database_sim/quota', 'seed 7 fails: a\nseed 9 fails: a\nSIM_SEED=7 SIM_STEPS=1 finds a'), [
    'SIM_SEED=7 cargo test --test database_sim a_quota_stops -- --nocapture',
    'SIM_SEED=9 cargo test --test database_sim a_quota_stops -- --nocapture',
  ]);
  assert.deepEqual(commands('workerd/spread', 'ok 1 - transfers, seed 4\nnot ok 2 - transfers, seed 5'), [
    'FIRST_SEED=5 SEEDS=1 node tests/runtimes/connect/spread.test.mjs',
  ]);
  assert.deepEqual(commands('model/tabs', 'tabs: seed 3: lost\n  repeat with: MODEL_SEED=3 node a\n'), ['MODEL_SEED=3 node a']);
});
