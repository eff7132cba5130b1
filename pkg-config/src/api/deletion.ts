// `Snowglobe.delete()`: closes a database's handles, and deletes it from its storage.

import { isCore, isPageBuild } from '../base/edition.js';
import { missingFeature } from '../base/missing-feature.js';
import { nodeModule } from '../base/node-modules.js';
import type { Settings } from '../database/options/options.js';
import { deleteStored } from '../database/owner/deletion.js';
import { abandonedStores } from '../database/owner/persistence.js';
import { borrow } from '../database/owner/sharing.js';
import { isStorageAdapter, type StorageAdapter } from '../database/storage/adapter.js';
import { ENTRIES } from '../database/storage/file-names.js';
import { MemoryStorage } from '../database/storage/memory.js';
import { ReadDeadline } from '../database/storage/read-deadline.js';
import { WriteDeadline } from '../database/storage/write-deadline.js';
import { noIndexedDb, refusalOf } from '../hosts/browser/indexeddb-connection.js';
import { DirectoryStorage } from '../hosts/directory/directory.js';
import { DurableObjectStorage, hostStorageOf } from '../hosts/durable-object/durable-object.js';
import { lazyModule } from './lazy-modules.js';
import { CLOSE_REPLICAS } from './life-cycle.js';
import { isNameOpen, Location } from './locations.js';

/** @throws StorageError if the storage cannot be used, or the database stays open elsewhere */
export function deleteDatabase(settings: Settings): Promise<void> {
  return Location.use(settings, true, (location) => {
    const remove = () => deleteAt(location, settings);
    return location?.deleting(remove) ?? remove();
  });
}

async function deleteAt(location: Location | undefined, settings: Settings): Promise<void> {
  const { name, storage } = settings;
  const closeAll = async (): Promise<void> => {
    await location?.closeOutdated(null);
    if (!isCore) await Reflect.get(globalThis, Symbol.for(CLOSE_REPLICAS))?.(settings);
    await abandonedStores();
  };
  if (storage === 'opfs') return (await lazyModule('tabs')).deleteFromOpfs(name, () => location!.closeOutdated(null));
  if (typeof storage === 'string') return deleteFromBrowser(settings, storage);
  if (isStorageAdapter(storage)) {
    return borrow(storage, async () => {
      await closeAll();
      await deleteFrom(storage, settings, mayHaveOwners(storage, name));
    });
  }
  await closeAll();
  await deleteFromDirectory(settings, storage.directory);
}

async function deleteFrom(
  adapter: StorageAdapter,
  settings: Settings,
  mayHaveOwners: boolean,
  release?: () => Promise<void>,
): Promise<void> {
  const identity = !isPageBuild && adapter instanceof DurableObjectStorage ? hostStorageOf(adapter) : adapter;
  WriteDeadline.rejectIfHung(identity, settings.name);
  const writes = new WriteDeadline(settings, adapter.isExclusive === true ? identity : undefined);
  const storage = new ReadDeadline(settings).around(adapter, release, writes);
  const remove = () => deleteStored(storage, settings.name, mayHaveOwners);
  try {
    if (isCore || settings.archive === undefined) await remove();
    else
      await lazyModule('archive').then(({ deleteArchived, openBucket }) =>
        deleteArchived(settings, storage, openBucket, remove),
      );
  } finally {
    await storage.close!();
  }
}

/** Only this thread can reach a MemoryStorage, though perhaps through another adapter that wraps it. */
function mayHaveOwners(storage: StorageAdapter, name: string): boolean {
  return storage.isExclusive !== true && (!(storage instanceof MemoryStorage) || isNameOpen(name));
}

async function deleteFromBrowser({ name, readTimeoutMs }: Settings, storage: 'auto' | 'memory' | 'indexeddb'): Promise<void> {
  if (storage === 'memory') return;
  if (!('indexedDB' in globalThis)) throw noIndexedDb();
  const { deleteShared } = await lazyModule('tabs');
  await deleteShared(name, readTimeoutMs).catch((error) => Promise.reject(refusalOf(name, error)));
}

async function deleteFromDirectory(settings: Settings, directory: string): Promise<void> {
  if (isPageBuild) throw missingFeature('directories in its build for browsers');
  const { stat } = await nodeModule('node:fs/promises');
  const { join } = await nodeModule('node:path');
  // Opening would create it.
  const isMissing = await stat(join(directory, ENTRIES)).then(
    () => false,
    ({ code }) => code === 'ENOENT',
  );
  if (isMissing) return;
  const folder = await DirectoryStorage.open(directory);
  await deleteFrom(folder, settings, false, () => folder.close());
}
