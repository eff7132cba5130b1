// The process of one deployment: `node main.mjs NAME` runs its seeds and canaries.

import { host } from '../model/host.mjs';
import { imports, installPatches, switches } from '../model/patches.mjs';
import { intercept } from '../model/run.mjs';
import { checkCoverage, checkSeeds, mainSeeds, name, runModel, selection } from '../model/runner.mjs';
import { load } from '../support/compiled.mjs';
import { CANARIES } from './canaries.mjs';
import { REQUIRED_STATES } from './coverage.mjs';
import { generateHistory } from './history.mjs';
import { withRepairs } from './repairs.mjs';
import { World } from './world.mjs';

/** The turns of a tick take a few minutes. */
const HUNG_SECONDS = 3_000;

const canaries = CANARIES[name];
const patchErrors = installPatches(canaries);
const { default: Deployment } = await import(`./deployments/${name}.mjs`);
const { DatabaseClosedError, Snowglobe } = await load('entries/node.js');
const { openOnHost } = await load('kv/kv.js');
/** The entry `snowglobe/kv` would import the bundle, which has no patches. */
const openKv = (source) => openOnHost(source, undefined, { Snowglobe }, DatabaseClosedError);
for (const module of imports) await module;
await host.until(Snowglobe.open({ storage: 'memory' }).then((db) => db.close()));

async function runSeed(seed, { canary, linesMax }) {
  host.reset(seed);
  switches.digests.clear();
  switches.canary = canary;
  const world = new World(seed, new Deployment({ Snowglobe, openKv }, seed));
  const { releases, ticks } = generateHistory(world.random);

  let failure;
  let isDone = false;
  const report = (message, cause) => (failure ??= { message, cause });
  const restore = intercept({ report, detail: (line) => world.detail(line) });
  const play = async () => {
    for (const turns of withRepairs(ticks, seed)) if (world.trace.length <= linesMax) await world.tick(turns);
  };
  play()
    .catch((error) => report(error.message, error.cause))
    .finally(() => (isDone = true));
  await host
    .run(() => isDone || Date.now() / 1_000 > world.now + HUNG_SECONDS)
    .catch((error) => report(`a timer threw ${error}`, error));
  if (!isDone) report('a turn hangs');
  restore();
  return { failure, config: releases, trace: world.trace, coverage: world.coverage };
}

async function checkWorkloads() {
  checkCoverage('seeds', await checkSeeds(mainSeeds(Deployment), selection, 'seeds'), REQUIRED_STATES[name]);
}

await runModel({
  name: 'release-model',
  file: 'tests/js/releases/model.test.mjs',
  canaries,
  patchErrors,
  runSeed,
  checkWorkloads,
});
