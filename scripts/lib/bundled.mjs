// Records the npm packages that a bundler has included in a part of the output. scripts/setup/notices.mjs reads the records.
// @ts-check

import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { inRoot, root } from './paths.mjs';

/** @typedef {'package' | 'console' | 'site'} Part */

/** @param {Part} part */
export const recordOf = (part) => inRoot('target', 'bundled', `${part}.txt`);

/** The folder of the package that has this file, if any. @param {string} file */
export const packageOf = (file) => /^.*node_modules[\\/](?:@[^\\/]+[\\/])?[^\\/]+/.exec(file.replace('\0', ''))?.[0];

/** @param {Part} part */
export function clearRecord(part) {
  mkdirSync(dirname(recordOf(part)), { recursive: true });
  writeFileSync(recordOf(part), '');
}

/**
 * @param {Part} part
 * @param {string[]} files absolute, or relative to `base`
 */
export function record(part, files, base = process.cwd()) {
  const folders = new Set(files.flatMap((file) => packageOf(file) ?? []));
  mkdirSync(dirname(recordOf(part)), { recursive: true });
  appendFileSync(recordOf(part), [...folders].map((folder) => `${relative(root, resolve(base, folder))}\n`).join(''));
}

/** The absolute folders. @param {Part} part */
export const recorded = (part) =>
  [...new Set(readFileSync(recordOf(part), 'utf8').match(/.+/g))].map((folder) => inRoot(folder));

/** A plugin for Rolldown and Vite. @param {Part} part */
export const recorder = (part) => ({
  name: 'record-packages',
  /**
   * @param {unknown} _
   * @param {Record<string, { moduleIds?: string[], originalFileNames?: string[] }>} bundle
   */
  generateBundle(_, bundle) {
    record(
      part,
      Object.values(bundle).flatMap((file) => file.moduleIds ?? file.originalFileNames ?? []),
    );
  },
});
