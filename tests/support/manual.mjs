// The pages under docs/, for the tests that check them or run their code.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';

export const page = (name) => readFile(new URL(`../../docs/${name}.md`, import.meta.url), 'utf8');

/** The code blocks of a text. `file` is the name after a block's language, if it has one. */
export const blocksOf = (text) =>
  [...text.matchAll(/^ *```\w+(?: (\S+))?\n([\s\S]*?)^ *```$/gm)].map(([, file, code]) => ({ file, code }));

/** The code of the blocks that have a file name, by that name. */
export function filesOf(text) {
  const named = blocksOf(text).filter(({ file }) => file !== undefined);
  const files = Object.fromEntries(named.map(({ file, code }) => [file, code]));
  assert.equal(Object.keys(files).length, named.length, 'two blocks have the same file name');
  return files;
}

/** The section under a page's first subheading. */
export const firstSection = (text) => text.split(/^## /m)[1];
