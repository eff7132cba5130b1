// The code of the guides for browsers, for the tests that run it.
import { readFileSync } from 'node:fs';

function blocksOf(page) {
  const text = readFileSync(new URL(`../../docs/${page}.md`, import.meta.url), 'utf8');
  return [...text.matchAll(/^```\w+\n([\s\S]*?)^```$/gm)].map(([, code]) => code);
}

/** The examples that start with a file name in a comment, by that name. */
function filesOf(page) {
  const entries = blocksOf(page).map((code) => [/^(?:\/\/|<!--) (\w+\.\w+)(?: -->)?\n/.exec(code)?.[1], code]);
  return Object.fromEntries(entries.filter(([name]) => name !== undefined));
}

export const files = filesOf('web');

/** The files that move the database into a worker. */
export const workerFiles = filesOf('tabs');

/** The first example of a page that contains `text`. */
export function snippet(page, text) {
  const code = blocksOf(page).find((code) => code.includes(text));
  if (code === undefined) throw new Error(`docs/${page}.md has no example with ${text}`);
  return code;
}
