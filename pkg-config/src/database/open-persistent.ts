// Opens the storage that an option means on this host, and the engine with the database in it. `keeper.ts` imports this when the first such
// database is opened: most tests have theirs in memory, and need none of it.

import { SnapshotError } from '../base/errors.js';
import { breather } from '../base/host-timers.js';
import { StorageError } from '../base/storage-error.js';
import { loadOnce } from '../durable-object/load.js';
import { ObjectDatabase, type Opener } from '../durable-object/object-database.js';
import { type Engine, type EngineModule, engineModule } from '../engine/engine.js';
import type { StoredEngine, StoredFormat } from '../engine/stored-format.js';
import { engineOptions, type Settings, type StorageOption } from '../options/options.js';
import { abandonedStores, Persistence } from '../persistence/persistence.js';
import { type Found, NOTHING_STORED, recover, stateKeys } from '../persistence/recovery.js';
import { release, share } from '../persistence/sharing.js';
import { type StorageEvent, StorageEvents } from '../persistence/storage-events.js';
import type { SharedDatabase } from '../remote/shared-database.js';
import { isStorageAdapter, type StorageAdapter } from '../storage/adapter.js';
import { DurableObjectStorage } from '../storage/durable-object.js';
import type { EncryptedStorage, OwnKey } from '../storage/encryption/encrypted-storage.js';
import { Folder } from '../storage/folder.js';
import { IndexedDbStorage } from '../storage/indexeddb.js';
import { refusalOf } from '../storage/indexeddb-connection.js';
import type { HeldLock } from '../storage/web-lock.js';
import { sharedOptions } from '../tabs/options.js';
import { type LocalDatabase, type OpenHere, type OwnedDatabase, Tab } from '../tabs/tab.js';
import { lazyModule } from './lazy-modules.js';
import { type Kept, openInMemory, refuseKey } from './open.js';

export { Connection } from '../remote/connection.js';
// For the entry for browsers. An export of the index would be public.
export { provideLazyModules } from './lazy-modules.js';
export { Folder };

/** Keeps a database in a storage: told of changes, asked to store them, closed. */
export type Keeper = Persistence<Engine & StoredEngine>;

/**
 * The engine that the settings ask for, with what its store holds.
 *
 * @throws Error when a store is asked for by name and this host has none of its kind, or when what is stored cannot be read
 */
export async function openStored(settings: Settings, seed: number | undefined): Promise<Kept> {
  if (isShared(settings)) {
    const keys: Keys = { encryptionKey: settings.encryptionKey };
    const openIt: OpenHere = (lock, tell) => openHere(settings, keys, lock, tell);
    try {
      const tab = await Tab.open(settings.name, sharedOptions(settings, seed), openIt, keys);
      if (tab.here === undefined) await checkKey(settings, tab);
      return keptBy(tab);
    } catch (error) {
      throw refusalOf(settings.name, error);
    }
  }
  const { storage } = settings;
  return storage instanceof DurableObjectStorage ? ObjectDatabase.open(storage, settings, reopen, reopen) : openAlone(settings);
}

const reopen: Opener = (module, settings, storage, tell) => fromStorage(module, settings, settings, storage, tell);

/** The same for a database that no other tab shares. */
export async function openAlone(settings: Settings): Promise<Kept> {
  const events = new StorageEvents();
  const open = (module: EngineModule, storage: StorageAdapter) =>
    reopen(module, settings, storage, (event) => events.tell(event));
  if (settings.storage instanceof DurableObjectStorage)
    return { ...(await loadOnce(settings.storage, settings, open)), events };
  const module = await engineModule();
  const storage = await openStorage(settings);
  return storage === undefined ? openInMemory(settings) : { ...(await open(module, storage)), events };
}

/** Whether other tabs may have the database open: they use it together. */
function isShared({ storage }: Settings): boolean {
  const isIndexedDb = storage === 'indexeddb' || storage === 'auto';
  return isIndexedDb && 'indexedDB' in globalThis && 'BroadcastChannel' in globalThis;
}

/** What a database works on that others use, too. */
export function keptBy(tab: SharedDatabase): Kept {
  const { engine, keeper, events } = tab;
  return { module: engine.module, engine, keeper, events, tab };
}

/** The key of a database, which may change while it is open. */
export interface Keys {
  encryptionKey: OwnKey | undefined;
  /** The one before: nobody knows whether a change has come to its end if its tab is gone. */
  formerKey?: OwnKey | undefined;
}

/** Another tab has the database open, and does not ask this one for its key. If the key is changed from now on, this tab is told. */
async function checkKey({ name, encryptionKey }: Settings, tab: Tab): Promise<void> {
  if (encryptionKey === undefined) return;
  try {
    const { databaseKey } = await lazyModule('encryption');
    await IndexedDbStorage.look(name, (storage) => databaseKey(storage, name, encryptionKey));
  } catch (error) {
    await tab.keeper.close();
    throw error;
  }
}

/** Opens a stored database in this tab. */
async function openHere(
  settings: Settings,
  keys: Keys,
  lock: HeldLock | undefined,
  tell: (event: StorageEvent) => void,
): Promise<OwnedDatabase> {
  // The module is loaded while the store is opened.
  const loading = engineModule();
  loading.catch(() => {});
  await abandonedStores();
  const storage = await IndexedDbStorage.open(settings.name, lock);
  share(storage);
  const module = await loading.catch(async (error) => {
    await release(storage);
    throw error;
  });
  return { ...(await fromStorage(module, settings, keys, storage, tell)), ownership: storage.ownership, lock };
}

/**
 * The engine that a snapshot's bytes make, stored where the settings say before it is handed out.
 *
 * @throws SnapshotError for bytes that are no whole snapshot; Error when the store has a database of that name already
 */
export async function restoreKept(settings: Settings, seed: number | undefined, bytes: Uint8Array): Promise<Kept> {
  if (settings.storage instanceof DurableObjectStorage) return restoreInObject(settings.storage, settings, bytes);
  const module = await engineModule();
  const engine = (await restored(module, settings, bytes)) as Engine & StoredEngine;
  try {
    if (isShared(settings)) {
      const keys: Keys = { encryptionKey: settings.encryptionKey };
      const store = async (tell: (event: StorageEvent) => void): Promise<OwnedDatabase> => {
        const storage = (await openStorage(settings)) as IndexedDbStorage;
        const { ownership, lock } = storage;
        return { ...(await intoStorage(module, settings, storage, engine, tell)), ownership, lock };
      };
      const openIt: OpenHere = (lock, tell) => openHere(settings, keys, lock, tell);
      return keptBy(await Tab.around(settings.name, sharedOptions(settings, seed), store, openIt, keys));
    }
    const storage = await openStorage(settings);
    if (storage === undefined) {
      refuseKey(settings);
      return { module, engine, keeper: undefined, events: new StorageEvents() };
    }
    const events = new StorageEvents();
    return { ...(await intoStorage(module, settings, storage, engine, (event) => events.tell(event))), events };
  } catch (error) {
    engine.free();
    throw error;
  }
}

function restoreInObject(objectStorage: DurableObjectStorage, settings: Settings, bytes: Uint8Array): Promise<Kept> {
  const restore: Opener = async (module, _settings, storage, tell) =>
    intoStorage(module, settings, storage, (await restored(module, settings, bytes)) as Engine & StoredEngine, tell);
  return ObjectDatabase.open(objectStorage, settings, restore, reopen);
}

/** Bytes that are taken in at once. */
const PIECE_BYTES = 1024 * 1024;

async function restored(module: EngineModule, settings: Settings, bytes: Uint8Array): Promise<Engine> {
  const job = new module.RestoreJob(engineOptions(settings));
  const breath = breather();
  try {
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      job.feed(bytes.subarray(at, at + PIECE_BYTES));
      await breath(PIECE_BYTES);
    }
  } catch (error) {
    job.free();
    throw refusal(error);
  }
  try {
    return await settled(job.finish());
  } catch (error) {
    throw refusal(error);
  }
}

function refusal(cause: unknown): unknown {
  const { name, message, isNewer } = cause as Error & { isNewer?: boolean };
  return name === 'SnapshotError' ? new SnapshotError(message, isNewer === true, cause) : cause;
}

/** An engine whose indexes are complete: those of large tables are filled in slices. */
async function settled<E extends Engine>(engine: E): Promise<E> {
  const breath = breather();
  while (engine.hasPostponed()) {
    await breath();
    engine.step(engine.now());
  }
  return engine;
}

async function intoStorage(
  module: EngineModule,
  settings: Settings,
  storage: StorageAdapter,
  engine: Engine & StoredEngine,
  tell: (event: StorageEvent) => void,
): Promise<LocalDatabase> {
  const format = formatOf(module);
  const keys = await stateKeys(format, storage, settings.name).catch(async (error) => {
    await release(storage);
    throw error;
  });
  if (keys.length > 0) {
    await release(storage);
    throw new Error(
      `there is a database "${settings.name}" in this storage already: restore under another name or into another storage`,
    );
  }
  const encryption = await encrypted(module, settings.name, settings.encryptionKey, storage);
  const keeper = keep(format, settings, encryption ?? storage, engine, { ...NOTHING_STORED, isSnapshot: true }, tell);
  try {
    await keeper.storeAll();
    return { module, engine, keeper, ...(encryption && { encryption }) };
  } catch (error) {
    await keeper.abandon(error);
    throw error;
  }
}

function formatOf(module: EngineModule): StoredFormat<Engine & StoredEngine> {
  if (module.stored === undefined) throw new Error('This build of the engine cannot keep a database in a store');
  return module.stored;
}

async function fromStorage(
  module: EngineModule,
  settings: Settings,
  keys: Keys,
  given: StorageAdapter,
  tell: (event: StorageEvent) => void,
): Promise<LocalDatabase> {
  let storage = given;
  try {
    const encryptionKey = await presentKey(keys, given, settings.name);
    const encryption = await encrypted(module, settings.name, encryptionKey, given);
    storage = encryption ?? given;
    const options = engineOptions(settings);
    const format = formatOf(module);
    const found = await recover(format, storage, settings.name, options, settings.onProgress);
    for (const reason of found.refused) warn(settings.name, reason);
    const engine = await settled(found.engine ?? (new module.Engine(options) as Engine & StoredEngine));
    const keeper = keep(format, settings, storage, engine, found, tell);
    if (encryption?.isWhole === false) {
      await keeper.storeAll();
      await encryption.finish(encryptionKey!);
    }
    return { module, engine, keeper, ...(encryption && { encryption }) };
  } catch (error) {
    // The store's lock must not outlive an attempt that failed.
    await release(storage);
    throw error;
  }
}

async function presentKey({ encryptionKey, formerKey }: Keys, storage: StorageAdapter, name: string) {
  if (encryptionKey === undefined || formerKey === undefined) return encryptionKey;
  const { databaseKey } = await lazyModule('encryption');
  const isFormer = await databaseKey(storage, name, formerKey).then(
    () => true,
    () => false,
  );
  return isFormer ? formerKey : encryptionKey;
}

/** The storage with everything encrypted; undefined without a key. */
async function encrypted(
  module: EngineModule,
  name: string,
  key: OwnKey | undefined,
  storage: StorageAdapter,
): Promise<EncryptedStorage | undefined> {
  if (key === undefined) return undefined;
  const { EncryptedStorage } = await lazyModule('encryption');
  const stored = await stateKeys(formatOf(module), storage, name);
  return share(await EncryptedStorage.open(storage, name, key, stored, () => release(storage))) as EncryptedStorage;
}

function keep(
  format: StoredFormat<unknown>,
  { durability, name }: Settings,
  storage: StorageAdapter,
  engine: Engine & StoredEngine,
  found: Omit<Found<unknown>, 'engine' | 'refused'>,
  tell: (event: StorageEvent) => void,
): Keeper {
  return new Persistence(format, storage, name, engine, found, durability, tell);
}

/** The database opens as it was, from more than its newest checkpoint: whoever keeps the log should know that the storage has a fault. */
function warn(name: string, { message }: StorageError): void {
  console.warn(
    `snowglobe: the newest checkpoint of the database "${name}" cannot be read (${message}); the one before it was opened`,
  );
}

async function openStorage(settings: Settings): Promise<StorageAdapter | undefined> {
  const storage = await storageOf(settings);
  return storage && share(storage);
}

/** Opens several databases in one storage: a folder can be opened only once, so they share it. */
export async function openTogether<Result>(
  storage: StorageOption,
  open: (storage: StorageOption) => Promise<Result>,
): Promise<Result> {
  if (typeof storage !== 'object' || isStorageAdapter(storage)) return open(storage);
  const folder = share(await Folder.open(storage.directory));
  try {
    return await open(folder);
  } finally {
    await release(folder);
  }
}

async function storageOf({ storage, name }: Settings): Promise<StorageAdapter | undefined> {
  if (storage === 'memory') return undefined;
  await abandonedStores();
  if (isStorageAdapter(storage)) return storage;
  if (typeof storage === 'object') return Folder.open(storage.directory);
  if ('indexedDB' in globalThis) return IndexedDbStorage.open(name);
  if (storage === 'auto') return undefined;
  throw new StorageError('failed', 'There is no IndexedDB on this host');
}
