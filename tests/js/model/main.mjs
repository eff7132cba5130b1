// The process of one deployment: `node main.mjs NAME` runs its seeds and canaries.

import { existsSync } from 'node:fs';
import { scaled } from '../../support/scale.mjs';
import { PERIODIC_FEATURES, SCENARIOS } from './config.mjs';
import { host } from './host.mjs';
import { imports, installPatches } from './patches.mjs';
import { observeSessions, runSeed } from './run.mjs';
import { checkCoverage, checkSeeds, isDefaultRun, isQuick, mainSeeds, name, runModel, seeds, selection } from './runner.mjs';
import { UPGRADE_COVERAGE, upgradeFeatures } from './upgrades.mjs';

const { MODEL_BUILD } = process.env;
const DAMAGE_SEEDS = scaled(2, 4);
const SMALL_SEGMENT_SEEDS = scaled(6, 20);

const canaryFile = new URL(`canaries/${name}.mjs`, import.meta.url);
const { default: canaries = {}, common } = existsSync(canaryFile) ? await import(canaryFile) : {};
for (const canary of Object.values(canaries)) {
  for (const list of ['with', 'without']) canary[list] = [...(common?.[list] ?? []), ...(canary[list] ?? [])];
  canary.without.push(...Object.keys(PERIODIC_FEATURES), ...Object.keys(SCENARIOS));
}
const patchErrors = installPatches(canaries, MODEL_BUILD, name === 'sliced');
const { default: Deployment } = await import(`./deployments/${name}.mjs`);
const BACKUPS = Deployment.capabilities.includes('backups') ? ['backups', 'restores'] : [];
const SMALL_SEGMENTS = ['smallSegments', 'checkpoints', 'manyItems', 'compactions', ...BACKUPS];
await host.until(Deployment.load());
for (const module of imports) await module;
await host.until(observeSessions(Deployment.entry));

async function checkWorkloads() {
  if (!selection.with?.includes('callOrder')) {
    const coverage = await checkSeeds(mainSeeds(Deployment), selection, 'seeds');
    checkCoverage('seeds', coverage, Deployment.scenarioCoverage);
  }
  if (selection.with?.includes('damage') || selection.with?.includes('budgets')) return;
  if (isDefaultRun && Deployment.budgetSeeds) {
    const coverage = await checkSeeds(seeds(Deployment.budgetSeeds), { with: ['budgets'] }, 'budget seeds');
    checkCoverage('budget seeds', coverage, Deployment.budgetCoverage);
  }
  if (!isQuick && !selection.with && !selection.without && Deployment.optInFeatures.includes('damage'))
    checkCoverage('damage seeds', await checkSeeds(seeds(DAMAGE_SEEDS), { with: ['damage'] }, 'damage seeds'), [
      'damaged blocks',
    ]);
  if (!isQuick && !selection.with && !selection.without && Deployment.optInFeatures.includes('damage'))
    await checkSeeds(seeds(SMALL_SEGMENT_SEEDS), { with: SMALL_SEGMENTS }, 'small segment seeds');
  if (!isQuick && isDefaultRun && Deployment.smallSegmentRegressionSeeds.length > 0)
    await checkSeeds(Deployment.smallSegmentRegressionSeeds, { with: SMALL_SEGMENTS }, 'small segment regression seeds');
  if (!isQuick && isDefaultRun && Deployment.upgradeSeeds.length > 0)
    checkCoverage(
      'upgrade seeds',
      await checkSeeds(Deployment.upgradeSeeds, upgradeFeatures(Deployment), 'upgrade seeds'),
      UPGRADE_COVERAGE,
    );
  if (isQuick || selection.without?.includes('callOrder') || Deployment.callOrderSeeds === 0) return;
  const features = { ...selection, with: [...new Set(selection.with).add('callOrder')] };
  const coverage = await checkSeeds(seeds(Deployment.callOrderSeeds), features, 'call order seeds');
  checkCoverage('call order seeds', coverage, Deployment.coverage);
}

await runModel({
  name: 'model',
  file: 'tests/js/model/model.test.mjs',
  canaries,
  patchErrors,
  runSeed: (seed, options) => runSeed(Deployment, seed, options),
  checkWorkloads,
});
