// The stored size of an object, as `shards()` reports it.
import { storageStats } from '../../../database/engine/maintenance.js';
import type { ObjectStorage } from '../platform.js';
import type { Instance } from './host.js';

export function sqliteBytes(storage: ObjectStorage): number | undefined {
  try {
    return (storage as { sql?: { databaseSize?: number } }).sql?.databaseSize;
  } catch {
    // The key-value backend has no SQL API.
    return undefined;
  }
}

/** The size that counts against the object's limit. Without SQLite, it is that of the database's segments. */
export async function storedBytesOf(storage: ObjectStorage, { database }: Instance): Promise<number> {
  return sqliteBytes(storage) ?? (await database.backend.control('database.storageStats', [], storageStats)).storedBytes;
}
