// The archive as the deployments and the API use it. They import only its types, and get this module from the platform.

import { deleteArchived } from '../../database/archive/deletion.js';
import { restoresOf as restoresWith } from '../../database/archive/restores.js';
import { Shipper } from '../../database/archive/shipper.js';
import type { Session } from '../../database/engine/session.js';
import type { Shipping } from '../../database/engine/shipping.js';
import type { Settings } from '../../database/options/options.js';
import type { StoredDatabase } from '../../database/owner/local-database.js';
import type { Found } from '../../database/owner/recovery.js';
import { traitsOf } from '../../database/owner/storage-traits.js';
import type { StorageAdapter } from '../../database/storage/adapter.js';
import { openBucket, openObjectBucket } from './bucket.js';

export { ArchiveOperation } from '../../database/archive/operations.js';
export { supersededKey } from '../../database/archive/shipping-state.js';
export { admitCreation, admitUnused } from './creation.js';
export { passLeaseOn } from './disposable/lease-keeper.js';
export { openOrRestore } from './disposable/open.js';
export { markCleanClose } from './disposable/sync-reload.js';

/** {@link Shipping} lacks it, because the layers below the archive cannot name its result. */
export const shippedArchive = (shipper: Shipping) => (shipper as Shipper).archive();

export const restoresOf = (session: Session, settings: Settings) => restoresWith(session, { ...settings, openBucket });

/** Runs `remove`, and records the deletion in the archive. */
export const deleteWithArchive = (settings: Settings, storage: StorageAdapter, remove: () => Promise<void>) =>
  deleteArchived(settings, storage, openBucket, remove);

export function attachShipper(
  settings: Settings,
  stored: StoredDatabase,
  storage: StorageAdapter,
  found: Omit<Found, 'refused'>,
) {
  const hasCostlyListing = traitsOf(settings.storage).archive === 'object';
  return Shipper.attach(settings, stored, storage, found, {
    openBucket: hasCostlyListing ? openObjectBucket : openBucket,
    hasCostlyListing,
  });
}
