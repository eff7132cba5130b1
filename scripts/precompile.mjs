// `node scripts/precompile.mjs quick|extended` compiles the native tests of a part at the lowest priority, so that CI can use the idle
// cores of the step before. The test command then finds them up to date, or reports the failure.

import { native } from './lib/checks.mjs';
import { runInBackground } from './lib/run.mjs';
import { nativeRuns } from './lib/test-plan.mjs';

const [args] = nativeRuns(process.argv[2]);
await runInBackground('cargo', ['test', '--no-run', ...native, ...args]);
