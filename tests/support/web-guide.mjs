// The code of the guides for browsers, for the tests that run it.
import { readFileSync } from 'node:fs';

const read = (page) => readFileSync(new URL(`../../docs/${page}.md`, import.meta.url), 'utf8');

const blocksOf = (text) => [...text.matchAll(/^```\w+\n([\s\S]*?)^```$/gm)].map(([, code]) => code);

/** The examples that start with a file name in a comment, by that name. */
function filesOf(text) {
  const entries = blocksOf(text).map((code) => [/^(?:\/\/|<!--) (\w+\.\w+)(?: -->)?\n/.exec(code)?.[1], code]);
  return Object.fromEntries(entries.filter(([name]) => name !== undefined));
}

// Each part has its own db.js.
const [inPage, inWorker] = read('guide/browser').split('## Run the database in a web worker');

export const files = filesOf(inPage);

/** The files that move the database into a worker. */
export const workerFiles = filesOf(inWorker);

/** The first example of a page that contains `text`. */
export function snippet(page, text) {
  const code = blocksOf(read(page)).find((code) => code.includes(text));
  if (code === undefined) throw new Error(`docs/${page}.md has no example with ${text}`);
  return code;
}
