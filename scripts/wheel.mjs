// npm run wheel: builds pytest-snowglobe, with the server inside, into target/wheel.

import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build, buildKind } from './build.mjs';
import { inRoot, pkg } from './lib/paths.mjs';
import { run } from './lib/run.mjs';
import { fingerprint, unlessDone } from './lib/stamp.mjs';
import { main, say } from './lib/terminal.mjs';
import { NOTICES } from './setup/notices.mjs';
import { findPython, PIP_FLAGS } from './setup/python.mjs';

const output = inRoot('target', 'wheel');
const staging = inRoot('target', 'wheel-source');

/** What `snowglobe serve` can load in Node, relative to the package. */
const serverFiles = () => [
  'package.json',
  NOTICES,
  'dist/entries/node.js',
  ...readdirSync(join(pkg, 'dist'))
    .filter((name) => /\.(js|wasm)$/.test(name))
    .map((name) => `dist/${name}`),
  ...readdirSync(join(pkg, 'dist', 'chunks')).map((name) => `dist/chunks/${name}`),
];

/** Builds the wheel from the built package, unless it is up to date. Returns its path. */
export async function buildWheel() {
  const { version } = JSON.parse(readFileSync(join(pkg, 'package.json'), 'utf8'));
  const wheel = join(output, `pytest_snowglobe-${version}-py3-none-any.whl`);
  const files = serverFiles();
  const print = fingerprint(['python', 'scripts/wheel.mjs', ...files.map((file) => `pkg/${file}`)]);
  await unlessDone({ name: 'wheel', print, outputs: [wheel] }, async () => {
    for (const folder of [output, staging]) rmSync(folder, { recursive: true, force: true });
    cpSync(inRoot('python'), staging, { recursive: true });
    for (const file of files) cpSync(join(pkg, file), join(staging, 'pytest_snowglobe', 'server', file));
    for (const file of ['LICENSE-APACHE', 'LICENSE-MIT']) cpSync(inRoot(file), join(staging, file));
    const project = join(staging, 'pyproject.toml');
    writeFileSync(project, readFileSync(project, 'utf8').replace('"0.0.0"', `"${version}"`));
    const args = ['-m', 'pip', 'wheel', ...PIP_FLAGS, '--no-deps', '--wheel-dir', output, staging];
    await run('pytest-snowglobe: build the wheel', findPython().python, args, { hint: 'check the network.' });
  });
  return wheel;
}

if (import.meta.main) {
  await main(async () => {
    await build(buildKind({}));
    say(`The wheel is ${await buildWheel()}`);
  });
}
