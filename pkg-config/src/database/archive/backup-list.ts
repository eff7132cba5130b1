// The backups of a database, in all its incarnations. So they stay listed after its storage is lost or destroyed.
import { StorageError } from '../../base/storage-error.js';
import { Archive } from './archive.js';
import { mapConcurrently } from './bucket.js';
import { listArchives } from './histories.js';
import { succeeds } from './survey.js';
import type { Cut } from './types.js';

/** The name under which the base with the PITR history from before the first split is pinned. It is no table's backup. */
export const HISTORY = 'history';

export interface ListedBackup {
  readonly archive: Archive;
  readonly key: string;
  readonly cut: Cut;
  readonly record: Uint8Array;
  /** Whether the bucket lacks a value of it. */
  readonly isLost: boolean;
}

/** The unexpired backups whose keys have a prefix. A listing of all skips those that are damaged or need another encryption key. */
export async function findBackups({ bucket, id, keys }: Archive, prefix: string, now: number): Promise<ListedBackup[]> {
  const skipUnreadable = (error: unknown): undefined => {
    if (prefix !== '' || !(error instanceof StorageError && ['damaged', 'key'].includes(error.reason))) throw error;
    console.warn(`snowglobe: a backup is not listed, because ${error.message}`);
  };
  const found: ListedBackup[] = [];
  for (const incarnation of await listArchives(bucket, id.source)) {
    const archive = new Archive(bucket, incarnation, keys);
    const names = (await archive.backupNames()).filter((key) => key !== HISTORY && key.startsWith(prefix));
    const suspects = names.length === 0 ? [] : await archive.lostNames();
    await mapConcurrently(names, async (key) => {
      const backup = await archive.backup(key).catch(skipUnreadable);
      if (backup === undefined || (backup.cut.expiresAt ?? Number.POSITIVE_INFINITY) <= now) return;
      const isLost = suspects.includes(key) && !(await succeeds(archive.checkWithKeys(backup.cut)));
      if (!isLost || prefix !== '') found.push({ archive, key, cut: backup.cut, record: backup.description, isLost });
    });
  }
  return found;
}
