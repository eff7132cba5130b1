// `node scripts/source-times.mjs save|restore`. cargo compares modification times, so it would rebuild everything in a fresh clone, although
// CI keeps its output. `restore` gives each unchanged file the time that it had at the last `save`.

import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { cargoTargets, inRoot, root } from './lib/paths.mjs';
import { filesUnder, fingerprint } from './lib/stamp.mjs';

const SOURCES = ['Cargo.toml', 'Cargo.lock', 'README.md', 'clippy.toml', 'bench/rust', 'src', 'tests'];
const output = cargoTargets.native;
const record = join(output, 'source-times.json');
const modifiedMs = (path) => statSync(path).mtimeMs;

function save() {
  const paths = filesUnder(...SOURCES).map((file) => relative(root, file));
  mkdirSync(output, { recursive: true });
  writeFileSync(record, JSON.stringify(paths.map((path) => [path, fingerprint([path]), modifiedMs(inRoot(path))])));
}

function restore() {
  if (!existsSync(record)) return;
  // A later build may have had other sources.
  const builds = readdirSync(output, { recursive: true }).filter((path) => basename(path) === 'invoked.timestamp');
  if (builds.some((path) => modifiedMs(join(output, path)) > modifiedMs(record))) return;
  for (const [path, print, ms] of JSON.parse(readFileSync(record, 'utf8'))) {
    if (fingerprint([path]) === print) utimesSync(inRoot(path), ms / 1000, ms / 1000);
  }
}

({ save, restore })[process.argv[2]]();
