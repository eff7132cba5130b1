// `node main.mjs DEPLOYMENT [PATTERN]` checks the degraded states of one deployment against the table from which the manual is generated.

import assert from 'node:assert/strict';
import { Run } from '../../jobs/record/run.mjs';
import { host } from '../../model/host.mjs';
import { imports, installPatches, switches } from '../../model/patches.mjs';
import { load } from '../../support/compiled.mjs';
import { prepare, put, STATES, TIMEOUT_MS } from './table.mjs';

const RECOVERY_MS = 6_000;
const [name, pattern = ''] = process.argv.slice(2);

const { DEGRADED_STATES } = await load('tools/reference/degraded-states.js');
assert.deepEqual(Object.keys(DEGRADED_STATES), Object.keys(STATES));

// The databases of earlier rows stand for ended processes. If memory pressure flushed one, it would write to the current row's storage.
const forget = {
  file: 'database/options/memory-budget.js',
  find: 'const tenants = new Set();',
  replace: '$& globalThis.budgetTenants = tenants;',
};
// Nor may a garbage collection free their memory in the middle of a row that has filled the rest.
FinalizationRegistry.prototype.register = () => {};
assert.ifError(installPatches({ always: { patches: [forget] } }).get('always'));
const { default: Deployment } = await import(`../../model/deployments/${name}.mjs`);
await host.until(Deployment.load());
for (const module of imports) await module;

async function play(run, code, { enter, request = put('probe'), recoveryMs = RECOVERY_MS, attempts = 1 }) {
  const codes = async () => (await run.send((db) => db.status())).problems.map((problem) => problem.code);
  await prepare(run);
  assert.deepEqual(await codes(), []);
  const leave = await enter(run, name);
  let reported = [];
  for (let attempt = 0; attempt < attempts && reported.length === 0; attempt += 1) {
    await assert.rejects(run.send(request), ({ name }) => !/^(Type|Reference|Assertion)Error$/.test(name));
    await host.sleep(2_000);
    reported = await codes();
  }
  assert.ok(reported.includes(code), `status() has [${reported}] instead of ${code}`);
  await leave();
  await host.sleep(recoveryMs);
  await run.send(request);
  await host.sleep(2_000);
  assert.deepEqual(await codes(), []);
  // The next row needs its memory.
  await run.closeNeighbour?.();
}

for (const [title, state] of Object.entries(STATES)) {
  // An open handle is the deployment `locked`.
  const hasState = state.deployments?.includes(name) ?? (name !== 'lazy' && !state.except?.includes(name));
  if (!hasState || !title.match(pattern)) continue;
  globalThis.budgetTenants?.clear();
  switches.readFaults = switches.writeFaults = undefined;
  const options = { readTimeoutMs: TIMEOUT_MS, cacheBytes: 0, ...state.options };
  const run = new Run(Deployment, {
    ...state,
    options,
    play: () => play(run, state.codes?.[name] ?? DEGRADED_STATES[title].code, state),
  });
  await run.record().catch((error) => {
    process.stderr.write(`${name}: ${title}: ${error.stack}\n`);
    process.exitCode = 1;
  });
}
