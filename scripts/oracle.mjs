// npm run test:oracle -- --endpoint URL: builds the package and runs the differential test. tests/oracle/run.mjs lists the options.

import { build, buildKind } from './build.mjs';
import { inRoot } from './lib/paths.mjs';
import { become } from './lib/run.mjs';
import { main } from './lib/terminal.mjs';

await main(async () => {
  await build(buildKind({}, 'quick'));
  return become(process.execPath, [inRoot('tests', 'oracle', 'run.mjs'), ...process.argv.slice(2)]);
});
