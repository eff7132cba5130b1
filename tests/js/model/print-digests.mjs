// Prints the digests of a fixed set of seeds on shared stores, for the current build. See docs/internals/testing.md#digests.

import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { FLAGS } from './processes.mjs';

const WORKLOADS = [
  { deployment: 'shared', seeds: 40 },
  { deployment: 'worker', seeds: 16 },
  { deployment: 'shared', feature: 'onlyRollbacks', seeds: 10 },
  { deployment: 'shared', feature: 'callOrder', seeds: 6 },
  { deployment: 'shared', feature: 'budgets', seeds: 1 },
];

const main = fileURLToPath(new URL('main.mjs', import.meta.url));
// The caller's variables would change the seeds.
const inherited = Object.entries(process.env).filter(([name]) => !/^(MODEL_|TEST_SCALE$)/.test(name));

for (const { deployment, feature, seeds } of WORKLOADS) {
  const env = {
    ...Object.fromEntries(inherited),
    MODEL_DIGESTS: '1',
    MODEL_SEEDS: String(seeds),
    MODEL_WITH: feature,
    // The model would otherwise add that workload.
    MODEL_WITHOUT: feature === 'callOrder' ? undefined : 'callOrder',
  };
  const options = { env, encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] };
  const { status, stdout } = spawnSync(process.execPath, [...FLAGS, main, deployment], options);
  // The other lines have CPU times.
  for (const line of stdout.match(/^.* has the digest .*$/gm) ?? []) console.log(feature ? `${feature}, ${line}` : line);
  if (status !== 0) process.exitCode = 1;
}
