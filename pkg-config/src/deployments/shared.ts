// A database in a shared store, which any number of instances write through conditional writes.

import { isCore } from '../base/edition.js';
import { engineModule } from '../database/engine/engine.js';
import { masterKeys, type Settings } from '../database/options/options.js';
import { survey } from '../database/owner/recovery.js';
import { borrow } from '../database/owner/sharing.js';
import { traitsOf } from '../database/owner/storage-traits.js';
import { hasConditionalWrites, openShared } from '../database/shared-log/open.js';
import type { SharedStorage, StorageAdapter } from '../database/storage/adapter.js';
import { chainedStores } from '../database/storage/chained-store.js';
import type { Survey } from '../database/storage/encryption/encrypted-storage.js';
import { sharedMarkerKey } from '../database/storage/keys.js';
import { getValue } from '../database/storage/values.js';
import { type Deployment, type OpenDatabase, withSession } from './deployment.js';
import { sharedJobs } from './jobs.js';
import { encrypted, formatOf, openAlone, openStorage, owner, storeRestored, withDeadline } from './owner.js';
import { hasGlobalTables, isNamedAsRegion } from './stored-region.js';

export const shared: Deployment = {
  accepts: isShared,
  open: openWithManyWriters,
  async restore(settings, _seed, source) {
    // The first shared write converts the result.
    await borrow(settings.storage as StorageAdapter, () => storeRestored(settings, source));
    return openWithManyWriters(settings);
  },
  delete: owner.delete,
};

async function isShared(settings: Settings, isRestore: boolean): Promise<boolean> {
  const storage = settings.storage as StorageAdapter;
  if (await isRegion(settings, storage, isRestore)) return false;
  const { isBinding = false, productName } = traitsOf(storage);
  // Only an unmodified `PostgresStorage` is chained. Without a probe, it also opens on a read-only server.
  const isTrusted = isBinding || (await chainedStores.get(storage)?.()) !== undefined;
  if (!(await hasConditionalWrites(storage, settings, { isTrusted, productName }))) return false;
  // Also when no upgrade is due, so that the first test finds it.
  if (settings.upgrade === undefined || !settings.atomicUpgrade) return true;
  throw new TypeError(
    'An upgrade cannot be atomic in a shared store. Pass atomicUpgrade: false, and make its steps idempotent: see docs/guide/schema.md',
  );
}

/** A database that is already shared stays so, whatever its name. */
async function isRegion(settings: Settings, storage: StorageAdapter, isRestore: boolean): Promise<boolean> {
  const { name } = settings;
  const timed = withDeadline(storage, settings);
  const isConverted = async () => (await getValue(timed, sharedMarkerKey(name))) !== undefined;
  if (!name.includes('@') || (await isConverted())) return false;
  if (isNamedAsRegion(settings)) return true;
  // Core rejects global tables anyway, and a restore any existing data.
  if (isCore || isRestore || (await survey(formatOf(await engineModule()), timed, name)).liveKeys.length === 0) return false;
  let isGlobal = false;
  await borrow(storage, async () => {
    const opened = withSession(await openAlone({ ...settings, onProgress: undefined }), settings);
    isGlobal = await hasGlobalTables(opened).finally(opened.close);
  }).catch(async (error) => {
    // Another instance may have converted it meanwhile.
    if (!(await isConverted())) throw error;
  });
  return isGlobal;
}

async function openWithManyWriters(settings: Settings): Promise<OpenDatabase> {
  const module = await engineModule();
  const storage = (await openStorage(settings)) as SharedStorage;
  const encrypt = (plain: StorageAdapter, surveyed: Survey) => encrypted(settings.name, masterKeys(settings), plain, surveyed);
  return openShared(
    module,
    formatOf(module),
    settings,
    storage,
    sharedJobs(settings.host),
    encrypt,
    traitsOf(storage).isBinding === true,
  );
}
