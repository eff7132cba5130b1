// The model of releases in workerd. See "The model of releases" in docs/internals/testing.md.

import assert from 'node:assert/strict';
import { after, before } from 'node:test';
import { REQUIRED_STATES } from '../../js/releases/coverage.mjs';
import { scaled } from '../../support/scale.mjs';
import { range, requireStates, seededSuites, test } from '../application/seeds.mjs';
import { bundle, here, json, startWorkerd, worker } from '../connect/workers.mjs';

const SEEDS = scaled([0, 127, 154], range(0, 20));
const TRACED_LINES = 400;

let workerd;
before(async () => {
  const modules = await bundle({ entryPoints: [here('../releases/worker.mjs')] });
  workerd = startWorkerd(worker(modules, ['Tenant', 'StreamingTenant']));
});
after(() => workerd?.dispose());

/** Returns the rare states that the history has reached. */
async function play(path) {
  const { failure, trace, coverage } = await json(workerd.dispatchFetch(`http://localhost/${path}`));
  assert.ok(failure === undefined, [failure, ...trace.slice(-TRACED_LINES)].join('\n'));
  return Object.keys(coverage);
}

const reached = [];
seededSuites('../releases/releases.test.mjs')(
  'a tenant loses nothing, whichever releases it skips or rolls back',
  SEEDS,
  async (seed) => {
    reached.push(...(await play(seed)));
  },
);
requireStates('the seeds reach the rare states', REQUIRED_STATES.object, reached);

test('50 tenants keep their items through four releases and a rollback, and the alarms of the idle half end', async () => {
  const states = await play('fleet');
  for (const state of [
    'skipped versions',
    'expired items saved by an upgrade',
    'items saved from a new TTL',
    'wakes of a pending object with expired items',
    'wakes of a newer object with expired items',
  ])
    assert.ok(states.includes(state), `no ${state}`);
});
