// The entry of the lazy module `archive`. Other code imports only the archive's types, and reaches the rest by `lazyModule('archive')`.

import { restoresOf as restoresWith } from '../database/archive/restores.js';
import type { Shipper } from '../database/archive/shipper.js';
import type { Session } from '../database/engine/session.js';
import type { Shipping } from '../database/engine/shipping.js';
import type { Settings } from '../database/options/options.js';
import { isStorageAdapter } from '../database/storage/adapter.js';
import { ENTRIES } from '../database/storage/file-names.js';
import { exists } from '../hosts/directory/folder-files.js';
import { realFileSystem } from '../hosts/directory/folder-host.js';
import { openBucket, openObjectBucket } from './archive-bucket.js';

export { Archive } from '../database/archive/archive.js';
export { deleteArchived } from '../database/archive/deletion.js';
export { archiveConflict } from '../database/archive/errors.js';
export { listArchives, readHistories } from '../database/archive/histories.js';
export { logKey, nextIncarnation } from '../database/archive/layout.js';
export { prepareRestore } from '../database/archive/local-restore.js';
export { ArchiveOperation } from '../database/archive/operations.js';
export { erase, eraseShard, prune } from '../database/archive/retention.js';
export { Shipper } from '../database/archive/shipper.js';
export { supersededKey } from '../database/archive/shipping-state.js';
export { listSources } from '../database/archive/sources.js';
export { admitCreation, admitUnused } from './archive-creation.js';
export { passLeaseOn } from './disposable/lease-keeper.js';
export { openOrRestore } from './disposable/open.js';
export { markCleanClose } from './disposable/sync-reload.js';
export { openBucket, openObjectBucket };

/** {@link Shipping} lacks it, because the layers below the archive cannot name its result. */
export const shippedArchive = (shipper: Shipping) => (shipper as Shipper).archive();

/** Whether the storage is a directory that has been opened before. */
export async function mayHaveData({ storage }: Settings): Promise<boolean> {
  if (typeof storage === 'string' || isStorageAdapter(storage)) return false;
  return exists(await realFileSystem(), `${storage.directory}/${ENTRIES}`);
}

export const restoresOf = (session: Session, settings: Settings) => restoresWith(session, { ...settings, openBucket });
