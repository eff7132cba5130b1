// npm run docs [-- --base /PATH/]: sets up what is missing, and builds the manual as a static site in target/docs.
// @ts-check

import { parseArgs } from 'node:util';
import { build, buildKind } from './build.mjs';
import { inRoot } from './lib/paths.mjs';
import { buildSite } from './lib/site.mjs';
import { main, StepFailed, say } from './lib/terminal.mjs';

await main(async () => {
  const { base } = parseArgs({ options: { base: { type: 'string', default: '/' } } }).values;
  if (!/^\/(?:[\w.~-]+\/)*$/.test(base)) {
    throw new StepFailed(`--base=${base} is not a base path.`, 'start and end it with a slash, as in /snowglobe/.');
  }
  const folder = inRoot('target', 'docs');
  await build(buildKind({}, 'quick'));
  await buildSite(folder, base);
  say(
    `The site is in ${folder}. To view it, run:\n\n  npm run preview --prefix site${base === '/' ? '' : ` -- --base ${base}`}\n`,
  );
});
