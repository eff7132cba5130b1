import { StorageError } from '../../base/storage-error.js';
import type { StorageAdapter } from '../storage/adapter.js';
import { allSegmentsPrefix, deletedTerm, latestOf, segmentName, templateKey, termOf } from '../storage/keys.js';
import { storedKeys } from '../storage/values.js';

/** For a database that shows no trace of any table. @throws StorageError `damaged` if a template was applied to it */
export async function rejectLostTables(storage: StorageAdapter, database: string): Promise<void> {
  if ((await storedKeys(storage, database, templateKey(database))).length === 0) return;
  throw new StorageError('damaged', `the database "${database}" has had tables, but the journal that created them is missing`);
}

/**
 * For a database without roots and journal values. `terms` are the keys of its writer epochs.
 *
 * @throws StorageError `damaged` if a template was applied, or a segment is of a later checkpoint than the first, which an interrupted
 * restore leaves too
 */
export async function rejectLostRoot(storage: StorageAdapter, database: string, terms: readonly string[]): Promise<void> {
  if (storage.isExclusive === true) await rejectLostTables(storage, database);
  // Without a lock, other epochs are late writes to a deleted database, or the random ones of a shared store.
  const deleted = Math.max(deletedTerm(database, terms), 0);
  const latest = storage.isExclusive === true ? Number.POSITIVE_INFINITY : latestOf(terms.map((key) => termOf(database, key)));
  if (latest <= deleted) return;
  for (const key of await storedKeys(storage, database, allSegmentsPrefix(database))) {
    const [checkpoint = 0, term = 0] = segmentName(database, key)?.name ?? [];
    if (checkpoint > 1 && deleted < term && term <= latest) {
      throw new StorageError('damaged', `the database "${database}" has segments, but its checkpoint root is missing`);
    }
  }
}
