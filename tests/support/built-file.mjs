// Finds a compiled module in another checkout, whose package may have the flat folders of 16f3d10e and earlier releases.

import { existsSync } from 'node:fs';

/** A current prefix, and what it may have been. The first that names an existing file counts. */
const EARLIER_PREFIXES = [
  ['api/archive-bucket.js', 'archive/bucket.js'],
  ['api/', 'database/'],
  ['database/owner/', 'persistence/'],
  ['database/shared-log/', 'shared/'],
  ['hosts/browser/tabs/', 'tabs/'],
  ['hosts/browser/', 'persistence/'],
  ['hosts/directory/archive-folder.js', 'archive/folder.js'],
  ['hosts/directory/folder-bucket.js', 'transfers/folder-bucket.js'],
  [/^(base|database|emulator|hosts|integrations|tools)\/(?=.*\/)/, ''],
  [/^hosts\/[\w-]+\//, 'storage/'],
];

/** The URL of a file of `target/js` in the checkout at the URL `root`, by its path in this one. */
export function builtFile(root, path) {
  const urlOf = (file) => new URL(`target/js/${file}`, root);
  const earlier = existsSync(urlOf('api')) ? [] : EARLIER_PREFIXES.map((prefixes) => path.replace(...prefixes));
  return urlOf(earlier.find((file) => file !== path && existsSync(urlOf(file))) ?? path);
}
