// npm run demo [-- --port N] [-- --data DIR]: sets up what is missing, and serves examples/todo with its Worker on local workerd.

import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { build, buildKind, buildOptions } from './build.mjs';
import { inRoot } from './lib/paths.mjs';
import { checkPort } from './lib/port.mjs';
import { become, run } from './lib/run.mjs';
import { main, say } from './lib/terminal.mjs';
import { ensureTodoExample, npmCommand } from './setup/npm.mjs';

const cwd = inRoot('examples', 'todo');

await main(async () => {
  const { values } = parseArgs({ options: { ...buildOptions, port: { type: 'string' }, data: { type: 'string' } } });
  const { port, data } = values;
  if (port !== undefined) checkPort(port);
  await build(buildKind(values, 'quick'));
  await ensureTodoExample();
  await run('examples/todo: build the page', ...npmCommand('run', 'build:sync'), { cwd });

  // Started without npm, whose shell would not forward signals.
  const wrangler = [join(cwd, 'node_modules', 'wrangler', 'bin', 'wrangler.js'), 'dev'];
  if (port) wrangler.push('--port', port);
  if (data) wrangler.push('--persist-to', resolve(data));
  return become(process.execPath, wrangler, {
    cwd,
    intercept: /Ready on .*?(http:\/\/[\d.]+:\d+)/,
    async onIntercept([, origin]) {
      console.log(`listening on ${origin}`);
      say(`Open these in two windows or browser profiles:\n\n  ${origin}/?user=alice\n  ${origin}/?user=bob\n`);
      say(
        'Add a task, select "Work offline" in both, rename the task in both, reload, and reconnect. Ctrl-C stops the server.',
      );
    },
  });
});
