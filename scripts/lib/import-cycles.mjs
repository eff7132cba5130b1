// Biome finds only the cycles of static imports of values. A reader also follows types and `import()`.
// @ts-check

import { readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { root } from './paths.mjs';
import { filesUnder } from './stamp.mjs';
import { StepFailed } from './terminal.mjs';

const FOLDERS = ['pkg-config/src/deployments', 'pkg-config/src/api'];
/** `Snowglobe` and the two classes that it creates name each other's types. */
const FILES_MAX = 3;

/** @throws {StepFailed} if more files of these folders lead back to each other */
export function checkImportCycles() {
  const files = FOLDERS.flatMap((folder) => filesUnder(folder));
  /** @param {string} file */
  const importsOf = (file) =>
    [...readFileSync(file, 'utf8').matchAll(/(?:from |import |import\()'(\.[^']*)\.js'/g)].map(([, path]) =>
      join(dirname(file), `${path}.ts`),
    );
  const imports = new Map(files.map((file) => [file, importsOf(file)]));
  const reachable = new Map(
    files.map((file) => {
      const reached = new Set([file]);
      for (const next of reached) for (const imported of imports.get(next) ?? []) reached.add(imported);
      return [file, reached];
    }),
  );
  for (const [file, reached] of reachable) {
    const cycle = [...reached].filter((other) => reachable.get(other)?.has(file));
    if (cycle.length <= FILES_MAX) continue;
    const names = cycle.map((other) => relative(root, other)).join(', ');
    throw new StepFailed(`These files import each other: ${names}.`, 'see "Deployments" in docs/internals/map.md.');
  }
}
