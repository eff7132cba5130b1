// The process of one deployment: `node main.mjs NAME` runs its seeds and canaries. With `MODEL_FROM`, each history begins on that checkout.

import { pathToFileURL } from 'node:url';
import { host } from '../../model/host.mjs';
import { imports, installPatches, switches } from '../../model/patches.mjs';
import { checkCoverage, checkSeeds, mainSeeds, name, runModel, selection } from '../../model/runner.mjs';
import { CANARIES, REQUIRED_STATES } from './canaries.mjs';
import { loadCheckout, playHistory } from './play.mjs';
import { ProcessDeployment } from './process-deployment.mjs';
import { SCENARIOS } from './scenarios.mjs';

const { MODEL_FROM } = process.env;
const STEPS = 40;
const EARLIER_STEPS = 20;

const canaries = CANARIES[name] ?? {};
const patchErrors = installPatches(canaries);
const { default: Deployment } = await import(`./deployments/${name}.mjs`);
const hasObjects = !(Deployment.prototype instanceof ProcessDeployment);
const build = await loadCheckout(new URL('../../../../', import.meta.url), imports, hasObjects);
const earlier = MODEL_FROM && (await loadCheckout(pathToFileURL(`${MODEL_FROM}/`), imports, hasObjects));

function runSeed(seed, { canary, forced }) {
  host.reset(seed);
  switches.digests.clear();
  switches.canary = canary;
  const deployment = new Deployment(earlier ?? build, seed);
  return playHistory(seed, deployment, async (world) => {
    const scenario = SCENARIOS[Object.keys(forced).find((feature) => forced[feature])];
    if (scenario) await world.playScenario(scenario);
    else if (earlier || deployment.load) {
      const state = earlier ? await world.playEarlier(EARLIER_STEPS) : deployment.load(seed);
      deployment.build = build;
      await world.resume(state);
      await world.play(STEPS - EARLIER_STEPS);
    } else {
      await world.begin();
      await world.play(STEPS);
    }
    await world.end();
  });
}

async function checkWorkloads() {
  checkCoverage('seeds', await checkSeeds(mainSeeds(Deployment), selection, 'seeds'), earlier ? [] : REQUIRED_STATES[name]);
}

await runModel({
  name: 'gap-model',
  file: 'tests/js/streams/model/model.test.mjs',
  canaries: earlier ? {} : canaries,
  patchErrors,
  runSeed,
  checkWorkloads,
});
