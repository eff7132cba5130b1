// The process of one deployment: `node main.mjs NAME` runs its seeds and canaries.

import { host } from '../../model/host.mjs';
import { imports, installPatches, switches } from '../../model/patches.mjs';
import { intercept } from '../../model/run.mjs';
import { checkSeeds, mainSeeds, name, runModel, selection } from '../../model/runner.mjs';
import { load } from '../../support/compiled.mjs';
import { CANARIES } from './canaries.mjs';
import { play } from './operator.mjs';
import { DAY_MS, DEFAULT_DAYS, World } from './world.mjs';

/** They apply to every seed. */
const PATCHES = [
  // A lock's heartbeats would take nearly all the CPU time of a simulated day.
  { file: 'hosts/directory/folder-lock.js', find: '}, BEAT_MS)', replace: `}, ${DAY_MS})` },
  // So would the checks of a database that has a conflict.
  { file: 'database/archive/checks.js', find: 'RETRY_MS - ageOf', replace: `(lastCheck?.error ? 0 : ${DAY_MS / 2}) + $&` },
  // Servers overlap, as they do beside 0.8.0 or while one is cut off. ../lease-model.test.mjs has the lease.
  { file: 'database/archive/lease-log.js', find: 'async read(bucket) {', replace: '$& return;' },
  {
    file: 'deployments/archive/disposable/lease-keeper.js',
    find: 'async acquire() {',
    replace: '$& return void (this.#lease.log.last = { number: 0 });',
  },
  ...['resume()', 'attach(session)'].map((method) => ({
    file: 'deployments/archive/disposable/lease-keeper.js',
    find: `async ${method} {`,
    replace: '$& return;',
  })),
  { file: 'database/options/options.js', find: 'ARCHIVE_DAYS = 35', replace: `ARCHIVE_DAYS = ${DEFAULT_DAYS}` },
  { file: 'tools/cli/archive/location.js', find: 'existingArchive(location) {', replace: '$& return modelSwitches.bucket;' },
];

const canaries = CANARIES[name];
const patchErrors = installPatches({ always: { patches: PATCHES }, ...canaries });
if (patchErrors.has('always')) throw patchErrors.get('always');
const { default: Deployment } = await import(`./deployments/${name}.mjs`);
const product = { ...(await load('entries/node.js')), ...(await load('tools/cli/archive/commands.js')) };
for (const module of imports) await module;
await host.until(product.Snowglobe.open({ storage: 'memory' }).then((db) => db.close()));

async function runSeed(seed, { forced, canary, linesMax }) {
  host.reset(seed);
  switches.digests.clear();
  const world = new World(product, Deployment, seed, forced);
  const { config, coverage } = world;

  Object.assign(switches, { canary, journalDivisor: config.journalDivisor, bucket: world.bucket.adapter() });
  const restore = intercept(world);
  let isDone = false;
  const hasEnded = () => isDone || world.trace.length > linesMax;
  play(world).then(
    () => (isDone = true),
    (error) => world.report(error.message, error),
  );
  await host
    .run(() => hasEnded() || world.failure || Date.now() > world.deadline)
    .catch((error) => world.report(`a timer threw ${error}`, error));
  if (!hasEnded()) world.report('a step hangs');
  const [{ failure }, trace] = [world, [...world.trace]];
  await host.until(world.stop());
  restore();
  return { failure, config, trace, coverage };
}

const checkWorkloads = () => checkSeeds(mainSeeds(Deployment), selection, 'seeds');

await runModel({
  name: 'archive-model',
  file: 'tests/js/archive/model/model.test.mjs',
  canaries,
  patchErrors,
  runSeed,
  checkWorkloads,
});
