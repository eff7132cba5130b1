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

/** The pieces of code of a page: `{ heading, language, code }`, those under one heading and in one language joined. */
export function examples(text) {
  const found = new Map();
  let heading = '';
  for (const [, title, language, code] of text.matchAll(/^#+ (.+)$|^```(\w+)\n([\s\S]*?)^```$/gm)) {
    if (title !== undefined) heading = title;
    else {
      const key = `${heading}\n${language}`;
      found.set(key, { heading, language, code: (found.get(key)?.code ?? '') + code });
    }
  }
  return [...found.values()];
}

/** What the comments behind the calls of `console.log` say that these print. */
export function announced(code) {
  return [...code.matchAll(/console\.log\(.*\)+ {3}\/\/ (.+)$/gm)].map(([, text]) => text);
}
