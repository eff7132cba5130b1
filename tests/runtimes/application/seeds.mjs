// Selects the tests of a run. `SEEDS=300` runs so many seeds. With `FIRST_SEED`, they start there, and are the only tests.

import assert from 'node:assert/strict';
import * as runner from 'node:test';
import { scaled } from '../../support/scale.mjs';

const { FIRST_SEED, SEEDS } = process.env;

export const range = (from, count) => Array.from({ length: count }, (_, at) => from + at);

/** Whether the run has the default seeds, which must reach certain states. */
export const requiresCoverage = FIRST_SEED === undefined && SEEDS === undefined;

/** The length of a history. A shorter one is a prefix of the same steps, so the printed command still repeats it. */
export const steps = requiresCoverage ? scaled(8, 14) : 14;

/** These register the tests without a seed. */
export const { describe, test } = FIRST_SEED === undefined ? runner : { describe() {}, test() {} };

/** Returns a function that registers a suite of `file`, with a test for each seed. */
export const seededSuites = (file) => (title, defaults, run) =>
  runner.describe(title, () => {
    for (const seed of requiresCoverage ? defaults : range(Number(FIRST_SEED ?? 0), Number(SEEDS ?? defaults.length))) {
      runner.test(`seed ${seed}`, async (t) => {
        try {
          await run(seed, t);
        } catch (error) {
          console.log(`repeat with: FIRST_SEED=${seed} SEEDS=1 node tests/runtimes/application/${file}`);
          throw error;
        }
      });
    }
  });

/** Registers a test that the default seeds have added each of `states` to `reached`. */
export function requireStates(title, states, reached) {
  if (!requiresCoverage) return;
  runner.test(title, (t) => {
    for (const state of states) t.diagnostic(`${state}: ${reached.filter((other) => other === state).length} times`);
    assert.deepEqual(
      states.filter((state) => !reached.includes(state)),
      [],
    );
  });
}
