// npm run format: rustfmt, Biome and ruff, writing what `npm run lint` would complain of.

import { inRoot } from './lib/paths.mjs';
import { runOpen } from './lib/run.mjs';
import { main } from './lib/terminal.mjs';
import { ensureNpm, nodeTool } from './setup/npm.mjs';
import { pythonLinter } from './setup/python.mjs';

await main(async () => {
  await ensureNpm();
  const rust = await runOpen('cargo', ['fmt']);
  const fuzz = await runOpen('cargo', ['fmt', '--manifest-path', inRoot('tests', 'fuzz', 'Cargo.toml')]);
  const biome = await runOpen(...nodeTool('@biomejs/biome/bin/biome', 'check', '--write'));
  const ruff = await runOpen(...(await pythonLinter('ruff', 'format')));
  return rust.code || fuzz.code || biome.code || ruff.code;
});
