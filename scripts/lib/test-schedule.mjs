// Orders the tests of a plan so that no core is idle. Tests with timeouts get a core each, and often wait for timers, browsers and servers.
// Work that does not depend on real time fills those waits at the lowest priority.

import { scaled } from '../../tests/support/scale.mjs';
import { step } from './terminal.mjs';
import { MODELS } from './test-plan.mjs';

/** They need workerd to evict some objects and not others, which a busy machine upsets. */
export const EXCLUSIVE = ['tests/runtimes/cloudflare.test.mjs'];

/** They run on the models' virtual time. */
export const SIMULATED = [
  ...MODELS,
  ...['archive/model/model', 'health/states', 'jobs/record', 'releases/model'].map((name) => `tests/js/${name}.test.mjs`),
];

/** They take over a minute, and would otherwise end a run with a single busy core. */
export const LONG = [
  ...MODELS,
  ...['life-cycle', 'time-slices', 'worker-tabs'].map((name) => `tests/runtimes/${name}.test.mjs`),
  ...['site', 'web-guide'].map((name) => `tests/packaging/${name}.test.mjs`),
  'tests/console/region.test.mjs',
];

/** Background tests have no timeout while they yield to the foreground. This one starts when that has ended. */
const BACKGROUND_TIMEOUT_MS = scaled(1_200_000, 3_600_000);

/** Divides a plan into stages `{ suite, tests, lane }`, in the order in which they start. */
export function stagesOf(plan) {
  const hasBackground = Object.keys(plan).length > 1;
  const laneOf = (suite, test) => {
    if (EXCLUSIVE.includes(test)) return 'exclusive';
    return hasBackground && (suite === 'rust' || SIMULATED.includes(test)) ? 'background' : 'foreground';
  };
  const stagesIn = (...lanes) =>
    Object.entries(plan).flatMap(([suite, all]) => {
      const sorted = all.toSorted((a, b) => LONG.includes(b) - LONG.includes(a));
      return lanes.map((lane) => ({ suite, lane, tests: sorted.filter((test) => laneOf(suite, test) === lane) }));
    });
  return [...stagesIn('background', 'foreground'), ...stagesIn('exclusive')].filter(({ tests }) => tests.length > 0);
}

/**
 * Returns the results of `run(stage, signal)`. The signal aborts if the background does not end in time. A stage begins once the previous
 * one has started its last file, which `whenLastStarts()` reports.
 */
export async function runStages(stages, run, whenLastStarts) {
  const deadline = new AbortController();
  const running = [];
  for (const stage of stages.filter(({ lane }) => lane !== 'exclusive')) {
    const lastStart = whenLastStarts();
    running.push(run(stage, deadline.signal));
    if (stage.lane !== 'background') await Promise.race([running.at(-1), lastStart]);
  }
  await Promise.all(running.filter((_, at) => stages[at].lane === 'foreground'));
  const timer = setTimeout(() => deadline.abort(), BACKGROUND_TIMEOUT_MS);
  const finish = () => Promise.all(running).finally(() => clearTimeout(timer));
  const results = await (stages.some(({ lane }) => lane === 'background')
    ? step('the tests in the background', finish)
    : finish());
  for (const stage of stages.filter(({ lane }) => lane === 'exclusive')) results.push(await run(stage));
  return results;
}
