// `node scripts/precompile.mjs unit|integration` compiles those native tests at the lowest priority, so that CI can use the idle cores of
// the steps before. The test command then finds them up to date, or reports the failure.

import { native } from './lib/checks.mjs';
import { inGroup } from './lib/cpu-time.mjs';
import { runInBackground } from './lib/run.mjs';
import { nativeRuns } from './lib/test-plan.mjs';

const [integration, unit] = nativeRuns('extended');
const args = { integration, unit }[process.argv[2]];
await inGroup('compile', () => runInBackground('cargo', ['test', '--no-run', ...native, ...args]));
