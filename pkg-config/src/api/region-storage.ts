// Regions are databases of their own, so new ones would hide an existing database of their name. `neighbours.ts` checks a `{ directory }`.

import { StorageError } from '../base/storage-error.js';
import type { Settings } from '../database/options/options.js';
import { IndexedDbConnection, isEmptied, keysOf, refusalOf, settled } from '../hosts/browser/indexeddb-connection.js';
import { isDataMissing } from '../hosts/browser/opfs-file.js';

export const hiddenDatabase = (name: string, region: string, place: string): StorageError =>
  new StorageError(
    'failed',
    `the database "${name}" in ${place} has no regions, so they would be empty. ` +
      `To convert it, restore its snapshot as "${region}". To keep it apart, give the regions another name or storage`,
  );

/** @throws StorageError if the database exists, and none of the regions does */
export async function rejectHidden(
  name: string,
  regions: readonly string[],
  exists: (name: string) => Promise<boolean>,
): Promise<void> {
  if (!(await exists(name))) return;
  for (const region of regions) if (await exists(region)) return;
  throw hiddenDatabase(name, regions[0]!, 'this storage');
}

/** It creates nothing, and does not disturb a tab that has the database open. */
export async function existsInBrowser({ storage, name, readTimeoutMs }: Settings): Promise<boolean> {
  if (storage === 'opfs') return !(await isDataMissing(name));
  if (storage === 'memory' || !('indexedDB' in globalThis)) return false;
  const connection = new IndexedDbConnection(name, { mustExist: true, timeoutMs: readTimeoutMs });
  try {
    const list = (kind: string) => connection.transact('readonly', (entries) => settled(keysOf(entries, `${name}/${kind}/`)));
    return (await list('manifest')).length > 0 || (await list('journal')).length > 0;
  } catch (error) {
    if (isEmptied(error)) return false;
    throw refusalOf(name, error);
  } finally {
    await connection.close();
  }
}
