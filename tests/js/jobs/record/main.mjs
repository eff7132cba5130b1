// `node main.mjs NAME` prints the record of one deployment.

import { host } from '../../model/host.mjs';
import { imports, installPatches } from '../../model/patches.mjs';
import { watchTimers } from './recorder.mjs';
import { Run } from './run.mjs';
import { SCENARIOS } from './scenarios.mjs';

const [name] = process.argv.slice(2);

watchTimers();
installPatches({}, undefined, name === 'sliced');
const { default: Deployment } = await import(`../../model/deployments/${name}.mjs`);
await host.until(Deployment.load());
for (const module of imports) await module;
// Jitter must not depend on how many numbers were drawn before.
Math.random = () => 0.5;

for (const [title, scenario] of Object.entries(SCENARIOS)) {
  if (scenario.deployments?.includes(name) === false) continue;
  const lines = await new Run(Deployment, scenario).record();
  process.stdout.write(`# ${name}: ${title}\n${lines.join('\n')}\n\n`);
}
