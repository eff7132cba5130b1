// npm run docs: generates the API reference from the package's declarations, as static pages in target/docs.

import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, buildKind } from './build.mjs';
import { inRoot } from './lib/paths.mjs';
import { run } from './lib/run.mjs';
import { main, say } from './lib/terminal.mjs';
import { ensureTools, extraTool } from './setup/npm.mjs';

const output = inRoot('target', 'docs');

/** The package must have been built. */
export async function generateReference() {
  await ensureTools();
  const args = ['--options', inRoot('scripts', 'tools', 'typedoc.json'), '--out', output];
  await run('TypeDoc', ...extraTool('typedoc/bin/typedoc', ...args), { hint: 'fix the error above.' });
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  await main(async () => {
    // The declarations are the same in every build profile.
    await build(buildKind({}, 'quick'));
    await generateReference();
    say(`Open ${join(output, 'index.html')}`);
  });
}
