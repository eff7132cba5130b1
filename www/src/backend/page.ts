// Chooses the backend for the argument of `openConsole()`.
import type { Snowglobe } from 'snowglobe';
import { BrowserBackend } from './browser.js';
import { LocalBackend, type LocalDatabase } from './local.js';
import { probeFeatures } from './probes.js';

const LABEL = 'this page';

const isDatabase = (value: unknown): value is LocalDatabase & { ready?(): Promise<unknown> } => 'clientConfig' in Object(value);

/** `cluster.describe()` throws if this thread or the owner uses `snowglobe/core`. */
function hasAllFeatures(db: LocalDatabase): db is Snowglobe {
  try {
    return (db as Partial<Snowglobe>).cluster?.describe() !== undefined;
  } catch {
    return false;
  }
}

/** @throws the database's opening error */
export async function pageBackend(source: unknown): Promise<LocalBackend> {
  const db = await source;
  if (!isDatabase(db)) throw new TypeError('The promise passed to openConsole() did not resolve with a database');
  await db.ready?.();
  if (hasAllFeatures(db)) return new BrowserBackend(db, 'page', LABEL);
  const backend = new LocalBackend(db, 'page', LABEL);
  // An owner with the full entry would accept a backup or a vector index, and `snowglobe/core` could then not open the database.
  backend.features = { ...(await probeFeatures(backend)), unmeteredReads: true, backups: false, vectorIndexes: false };
  return backend;
}
