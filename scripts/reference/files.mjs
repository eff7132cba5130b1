// Compares generated pages with their files. All of the subfolder `api` is generated, so any other page there is obsolete.
// @ts-check

import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { StepFailed } from '../lib/terminal.mjs';

/** @typedef {Record<string, string>} Pages Markdown by path within the folder. */

/** @param {string} folder @param {Pages} pages */
function stalePages(folder, pages) {
  const api = join(folder, 'api');
  const present = existsSync(api) ? readdirSync(api).filter((name) => name.endsWith('.md')) : [];
  return [...new Set([...Object.keys(pages), ...present.map((name) => `api/${name}`)])].filter((page) => {
    const file = join(folder, page);
    return !existsSync(file) || readFileSync(file, 'utf8').replaceAll('\r\n', '\n') !== pages[page];
  });
}

/** @param {string} folder @param {Pages} pages */
export function checkPages(folder, pages) {
  const stale = stalePages(folder, pages);
  if (stale.length === 0) return;
  throw new StepFailed(
    `These generated pages in ${folder} are out of date: ${stale.join(', ')}`,
    'run `npm run docs:reference` and commit the result. To change a page, edit the source that it names.',
  );
}

/** @param {string} folder @param {Pages} pages */
export function writePages(folder, pages) {
  mkdirSync(join(folder, 'api'), { recursive: true });
  for (const page of stalePages(folder, pages)) {
    if (page in pages) writeFileSync(join(folder, page), pages[page]);
    else rmSync(join(folder, page));
  }
}
