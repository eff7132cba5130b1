// Chromium stores IndexedDB in LevelDB or in SQLite. It ignores a feature that it does not know, so the tests check the profile's files.

import { readdirSync } from 'node:fs';
import { join } from 'node:path';

export const BACKENDS = ['LevelDB', 'SQLite'];

/** The backend that IDB_BACKEND names for all tests, if any. */
export function namedBackend() {
  const named = process.env.IDB_BACKEND?.toLowerCase();
  const backend = BACKENDS.find((known) => known.toLowerCase() === named);
  if (named && backend === undefined) throw new Error(`IDB_BACKEND is "${named}". Choose from ${BACKENDS.join(', ')}`);
  return backend;
}

/** The backends of all sites that have used IndexedDB in a profile. A site has a LevelDB folder, or a folder of SQLite files. */
export function backendsIn(profile) {
  const sites = readdirSync(join(profile, 'Default', 'IndexedDB')).filter((name) => !name.endsWith('.indexeddb.blob'));
  return [...new Set(sites.map((name) => (name.endsWith('.indexeddb.leveldb') ? 'LevelDB' : 'SQLite')))];
}
