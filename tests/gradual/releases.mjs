// The two builds of a gradual deployment: the previous release (`old`) and this checkout (`new`).

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { releasedPackage } from '../../scripts/setup/released-build.mjs';
import { packageRoot } from '../support/package.mjs';

export const PACKAGES = { old: releasedPackage, new: packageRoot };

/** An upgrade and a rollback. */
export const ORDERS = [
  ['old', 'new'],
  ['new', 'old'],
];

export const entryOf = (release, host) => join(PACKAGES[release], 'dist', 'entries', `${host}.js`);

export const importRelease = (release) => import(pathToFileURL(entryOf(release, 'node')).href);

export const importSync = (release) => import(pathToFileURL(join(PACKAGES[release], 'dist', 'sync.js')).href);

export const importSyncServer = (release) => import(pathToFileURL(join(PACKAGES[release], 'dist', 'sync-server.js')).href);

/** Opens a database until the test ends. */
export async function open(t, release, options) {
  const db = await (await importRelease(release)).Snowglobe.open(options);
  // Without a handler, being fenced is logged.
  db.on('storage', () => {});
  t.after(() => db.close().catch(() => {}));
  return db;
}

export const range = (count) => Array.from({ length: count }, (_, n) => n);
