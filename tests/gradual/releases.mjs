// The two builds of a gradual deployment: the previous release (`old`) and this checkout (`new`).

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { isReleasedSince, releasedCommit, releasedPackage } from '../../scripts/setup/released-build.mjs';
import { packageRoot } from '../support/package.mjs';

export const PACKAGES = { old: releasedPackage, new: packageRoot };

/** What depends on the release that `old` is. */
export const OLD_HAS = {
  compression: isReleasedSince('16f3d10e'),
  replicas: isReleasedSince('16f3d10e'),
  archives: isReleasedSince('16f3d10e'),
  upgradeMarks: isReleasedSince('16f3d10e'),
  opfsTabs: isReleasedSince('16f3d10e'),
  tableLayout: isReleasedSince('d2c99c2f'),
  receiptsInPulls: isReleasedSince('d2c99c2f'),
  postgres: isReleasedSince('4614e24c'),
  batches: isReleasedSince('4614e24c'),
  ties: isReleasedSince('4614e24c'),
  cleanupProgress: isReleasedSince('85a3c035'),
  orderedLoads: isReleasedSince('5ca65636'),
  releasedClaims: isReleasedSince('5ca65636'),
  calendarHosts: isReleasedSince('5ca65636'),
  smallCleanupsAtOpening: isReleasedSince('15e5b95a'),
  // A defect: a Worker's cleanups miss their deadline, so their bytes are written in other weeks. Only the total is comparable.
  deferredWorkerCleanups: releasedCommit === '5ca65636',
  // A defect: without a lock, such a cleanup fences the owner.
  cleanupsByReaders: releasedCommit === '16f3d10e',
};

/** The options with which each build writes only what the other can read. */
export const COMPATIBLE = { old: {}, new: OLD_HAS.compression ? {} : { compression: false } };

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
  const db = await (await importRelease(release)).Snowglobe.open({ ...COMPATIBLE[release], ...options });
  // Without a handler, being fenced is logged.
  db.on('storage', () => {});
  t.after(() => db.close().catch(() => {}));
  return db;
}

export const range = (count) => Array.from({ length: count }, (_, n) => n);
