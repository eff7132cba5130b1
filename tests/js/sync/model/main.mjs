// The process of one deployment: `node main.mjs NAME` runs its seeds and canaries.

import { host } from '../../model/host.mjs';
import { imports, installPatches, switches } from '../../model/patches.mjs';
import { intercept } from '../../model/run.mjs';
import { checkCoverage, checkSeeds, isDefaultRun, mainSeeds, name, runModel, selection } from '../../model/runner.mjs';
import { load } from '../../support/compiled.mjs';
import { KEYS, templateOf } from './application.mjs';
import { CANARIES } from './canaries.mjs';
import { World } from './world.mjs';

/** A run that takes longer hangs. */
const TIMEOUT_MS = 60 * 60_000;
const COVERAGE_SEEDS_MAX = 256;

/** They apply to every seed. */
const PATCHES = [
  // Smaller limits give a few small writes several pages and writers.
  { file: 'integrations/sync/protocol.js', find: 'const MESSAGE_BYTES_MAX', replace: 'let MESSAGE_BYTES_MAX' },
  {
    file: 'integrations/sync/protocol.js',
    find: 'export const WRITER_WRITES_MAX',
    replace: `modelSwitches.setLimits = (config) => ({ messageBytes: MESSAGE_BYTES_MAX, writerWrites: WRITER_WRITES_MAX } = config); export let WRITER_WRITES_MAX`,
  },
  // They also give them downloads, and installations of several steps.
  {
    file: 'integrations/sync/replica/round.js',
    find: '> BUFFERED_BYTES_MAX',
    replace: '> modelSwitches.world.config.bufferedBytes',
  },
  {
    file: 'integrations/sync/replica/store.js',
    find: 'export const STEP_ROWS_MAX',
    replace: 'modelSwitches.setStepRows = (count) => (STEP_ROWS_MAX = count); export let STEP_ROWS_MAX',
  },
  {
    file: 'integrations/sync/replica/steps.js',
    find: 'const step = await',
    replace: 'modelSwitches.world.onInstallationStep(store.db); $&',
  },
  {
    file: 'integrations/sync/replica/ordered-load.js',
    find: 'Math.ceil((LOADED_SHARE * STEP_ROWS_MAX) / pulled.filter(isOrdered).length)',
    replace: 'modelSwitches.world.config.partItems',
  },
  // An observation reads all items in one transaction, including those that the replica does not know. Without `newDevices`, a replica
  // also updates such items, as in the outboxes of 0.8.0.
  {
    file: 'integrations/sync/replica/load-gate.js',
    find: '!isDataCall(operation, request)',
    replace: `$& || !modelSwitches.world.has.newDevices || request.TransactItems?.length === ${KEYS.length}`,
  },
  // Virtual time would not wait for an import.
  { file: 'entries/sync-server.js', find: "import('snowglobe/core')", replace: 'modelSwitches.core' },
];

const canaries = name === 'adapter' ? CANARIES : {};
const patchErrors = installPatches({ always: { patches: PATCHES }, ...canaries });
if (patchErrors.has('always')) throw patchErrors.get('always');
const { default: Deployment } = await import(`./deployments/${name}.mjs`);
globalThis.setImmediate = (call) => setTimeout(call);
switches.core = await import('snowglobe/core');
const product = {
  ...switches.core,
  ...(await load('integrations/sync/replica/open.js')),
  ...(await load('entries/sync-server.js')),
};
for (const module of imports) await module;
await host.until(product.Snowglobe.open({ storage: 'memory', template: templateOf(1) }).then((db) => db.close()));

async function runSeed(seed, { forced, canary, linesMax }) {
  host.reset(seed);
  const world = new World(product, Deployment, seed, forced);
  const { deployment, config, trace, coverage } = world;
  host.use(deployment.scheduler);
  switches.canary = canary;
  switches.world = world;
  switches.setLimits(config);
  switches.setStepRows(config.stepRows);
  const restore = intercept(world);
  let isDone = false;
  deployment
    .run(() => world.play())
    .then(
      () => (isDone = true),
      (error) => world.report(String(error), error),
    );
  void host.sleep(TIMEOUT_MS).then(() => world.report(`the run hangs in: ${world.requestsInFlight()}`));
  await host
    .run(() => isDone || world.failure || trace.length > linesMax)
    .catch((error) => world.report(`a timer threw ${error}`, error));
  const { failure } = world;
  await host.until(deployment.run(() => world.stop())).catch(() => {});
  restore();
  return { failure, config, trace, coverage };
}

async function checkWorkloads() {
  const all = mainSeeds(Deployment);
  const coverage = await checkSeeds(all, selection, 'seeds');
  // A change of the package's timing changes what the seeds reach, so a rare situation may need further ones.
  const isCovered = () => Deployment.coverage.every((situation) => situation in coverage);
  for (let seed = 0; isDefaultRun && !isCovered() && seed < COVERAGE_SEEDS_MAX; seed += 1) {
    if (!all.includes(seed)) Object.assign(coverage, await checkSeeds([seed], selection, `further seed (${seed})`));
  }
  checkCoverage('seeds', coverage, Deployment.coverage);
}

await runModel({
  name: 'sync-model',
  file: 'tests/js/sync/model/model.test.mjs',
  canaries,
  patchErrors,
  runSeed,
  checkWorkloads,
});
