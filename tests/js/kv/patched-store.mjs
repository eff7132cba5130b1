// Bundles the compiled store with one change, for a canary. The bundle exports `openStore` and `borrow`.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { build } from 'esbuild';
import { inRoot } from '../../../scripts/lib/paths.mjs';

const FOLDER = inRoot('target/js/kv');

/** `find` must occur once in the file. In `replace`, `$&` is the match. */
export async function patchedStore(file, find, replace) {
  const source = readFileSync(`${FOLDER}/${file}.js`, 'utf8');
  assert.equal(source.split(find).length, 2, `${file}.js must have one occurrence of: ${find}`);
  const filter = new RegExp(`kv.${file}\\.js$`);
  const patch = {
    name: 'patch',
    setup: ({ onLoad }) => onLoad({ filter }, () => ({ contents: source.replace(find, replace) })),
  };
  const { outputFiles } = await build({
    entryPoints: [`${FOLDER}/kv.js`],
    bundle: true,
    format: 'esm',
    write: false,
    plugins: [patch],
  });
  return outputFiles[0].text;
}
