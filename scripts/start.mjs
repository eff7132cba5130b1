// npm start [-- --port N] [-- --data DIR]: set up what is missing, build, and serve the endpoint with the console and a table of
// movies. The line `listening on ...` is passed on once the table is loaded. Without --port, it takes the first free port from 8000.

import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { build, buildKind, buildOptions } from './build.mjs';
import { pkg } from './lib/paths.mjs';
import { choosePort } from './lib/port.mjs';
import { become } from './lib/run.mjs';
import { main, say, step } from './lib/terminal.mjs';
import { loadSample, spreadLeaders, VEGA_CREDIT } from './sample/load.mjs';

const LISTENING = /^listening on (\S+)/m;

await main(async () => {
  const { values } = parseArgs({
    options: { ...buildOptions, port: { type: 'string' }, data: { type: 'string' } },
  });
  const port = await choosePort(values.port);
  // Nobody wants to wait for the last tenth of speed before the first look.
  await build(buildKind(values, 'quick'));
  const place = values.data ? ['--data', values.data] : ['--memory'];
  const cli = [join(pkg, 'dist', 'cli.js'), 'serve', '--port', port, '--control', ...place];
  return become(process.execPath, cli, {
    cwd: process.cwd(),
    intercept: LISTENING,
    async onIntercept([line, endpoint]) {
      const count = await step('sample: load the movies', () => loadSample(endpoint));
      say(count === 0 ? '  (the table Movie is there already)' : `  ${VEGA_CREDIT}`);
      await spreadLeaders(endpoint);
      console.log(line);
      say(`Open ${endpoint} in a browser for the console, or point an AWS SDK at it. Ctrl-C stops it.`);
    },
  });
});
