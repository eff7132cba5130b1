// The storages that the options `'indexeddb'` and `'opfs'` select, for a database without tabs.

import { instantiate } from '../database/engine/wasm.js';
import type { Settings } from '../database/options/options.js';
import type { StorageAdapter } from '../database/storage/adapter.js';
import { IndexedDbStorage } from '../hosts/browser/indexeddb.js';
import {
  IndexedDbConnection,
  isEmptied,
  keysOf,
  noIndexedDb,
  refusalOf,
  settled,
} from '../hosts/browser/indexeddb-connection.js';
import { OpfsStorage } from '../hosts/browser/opfs.js';
import { isDataMissing } from '../hosts/browser/opfs-file.js';

export async function openInBrowser({ storage, name, readTimeoutMs }: Settings): Promise<StorageAdapter> {
  if (storage === 'opfs') return OpfsStorage.open(name, instantiate);
  if ('indexedDB' in globalThis) return IndexedDbStorage.open(name, undefined, undefined, readTimeoutMs);
  throw noIndexedDb();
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
