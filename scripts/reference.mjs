// npm run docs:reference [-- --check] [--no-build]: writes the generated pages of docs/reference, or checks that they are current.
// @ts-check

import { parseArgs } from 'node:util';
import { build, buildKind } from './build.mjs';
import { inRoot } from './lib/paths.mjs';
import { main, step } from './lib/terminal.mjs';
import { cliPage } from './reference/cli.mjs';
import { errorsPage } from './reference/errors.mjs';
import { checkPages, writePages } from './reference/files.mjs';
import { ensureTools } from './setup/npm.mjs';

/** The package must have been built. */
export async function generateReference({ check = false } = {}) {
  await ensureTools();
  // These import TypeDoc, which may only just have been installed.
  const { loadModel } = await import('./reference/model.mjs');
  const { apiPages } = await import('./reference/api.mjs');
  const pages = await step('generate the reference', async () => ({
    ...apiPages(await loadModel()),
    'cli.md': cliPage(),
    'errors.md': await errorsPage(),
  }));
  (check ? checkPages : writePages)(inRoot('docs', 'reference'), pages);
}

if (import.meta.main) {
  await main(async () => {
    const { values } = parseArgs({ options: { check: { type: 'boolean' }, 'no-build': { type: 'boolean' } } });
    // The declarations and help texts are the same in every build profile.
    if (!values['no-build']) await build(buildKind({}, 'quick'));
    await generateReference({ check: values.check });
  });
}
