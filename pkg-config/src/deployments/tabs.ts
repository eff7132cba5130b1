// A database in IndexedDB or OPFS, whose tabs and workers elect one owner.

import { engineModule } from '../database/engine/engine.js';
import { isNewerThan } from '../database/engine/schema-version.js';
import type { Settings } from '../database/options/options.js';
import { abandonedStores } from '../database/owner/persistence.js';
import { release, share } from '../database/owner/sharing.js';
import type { StorageEvent } from '../database/owner/storage-events.js';
import { IndexedDbStorage } from '../hosts/browser/indexeddb.js';
import { noIndexedDb, refusalOf } from '../hosts/browser/indexeddb-connection.js';
import { deleteShared } from '../hosts/browser/tabs/deletion.js';
import { deleteFromOpfs, opfsSite } from '../hosts/browser/tabs/opfs-site.js';
import { indexedDbSite } from '../hosts/browser/tabs/site.js';
import { sharedOptions } from '../hosts/election/options.js';
import type { Keys, LockedDatabase, OpenLocal } from '../hosts/election/participant.js';
import { Participant } from '../hosts/election/participant.js';
import type { LeaderStorage, Site } from '../hosts/election/site.js';
import type { HeldLock } from '../hosts/remote/web-lock.js';
import type { Deployment, OpenDatabase, SnapshotSource } from './deployment.js';
import { fromStorage, intoStorage, readKey, withIndexes } from './owner.js';
import { loadFeature } from './platform.js';

export const tabs: Deployment = { open: openTab, restore: restoreTab, delete: deleteFromBrowser };

const siteOf = ({ storage, name, readTimeoutMs }: Settings): Site =>
  storage === 'opfs' ? opfsSite(name) : indexedDbSite(name, readTimeoutMs);

async function openTab(settings: Settings, seed: number | undefined): Promise<Participant> {
  const keys: Keys = {
    encryptionKey: settings.encryptionKey,
    verify: async (leader) => leader['encryptionKey'] && unwrapKey(settings, leader['wrappedKey'] as Uint8Array | undefined),
  };
  const openLocal: OpenLocal = (...args) => openInTab(settings, siteOf(settings), keys, ...args);
  try {
    const tab = await Participant.open(settings, siteOf(settings), sharedOptions(settings, seed), openLocal, keys);
    await checkKey(settings, tab);
    return tab;
  } catch (error) {
    throw refusalOf(settings.name, error);
  }
}

async function restoreTab(settings: Settings, seed: number | undefined, bytes: SnapshotSource): Promise<OpenDatabase> {
  const module = await engineModule();
  const keys: Keys = { encryptionKey: settings.encryptionKey };
  const store = async (notify: (event: StorageEvent) => void): Promise<LockedDatabase> => {
    let storage!: LeaderStorage;
    const open = async () => {
      await abandonedStores();
      storage = await siteOf(settings).open();
      return share(storage);
    };
    const stored = await intoStorage(module, settings, open, bytes, notify);
    return { ...stored, ownership: storage.ownership, lock: storage.lock, storage };
  };
  const openLocal: OpenLocal = (...args) => openInTab(settings, siteOf(settings), keys, ...args);
  const tab = await Participant.restore(settings, siteOf(settings), sharedOptions(settings, seed), store, openLocal, keys);
  return withIndexes(tab, settings);
}

async function deleteFromBrowser({ storage, name, readTimeoutMs }: Settings, closeHandles: () => Promise<void>): Promise<void> {
  if (storage === 'opfs') return deleteFromOpfs(name, closeHandles);
  if (!('indexedDB' in globalThis)) throw noIndexedDb();
  await deleteShared(name, readTimeoutMs).catch((error) => Promise.reject(refusalOf(name, error)));
}

/** Only the leader can read an OPFS file, so it sends `wrappedKey`. @throws StorageError `key` */
async function unwrapKey(settings: Settings, wrappedKey: Uint8Array | undefined) {
  if (settings.storage === 'opfs' || settings.encryptionKey === undefined)
    return readKey(settings, { get: async () => wrappedKey });
  return IndexedDbStorage.look(settings.name, (reader) => readKey(settings, reader), settings.readTimeoutMs);
}

/**
 * The leader does not check a follower's key. If the key changes from now on, this tab is notified. A rotation goes through the leader,
 * which passes the current key to the tabs that have only a previous one.
 */
async function checkKey(settings: Settings, tab: Participant): Promise<void> {
  const { name, encryptionKey } = settings;
  if (encryptionKey === undefined) return;
  try {
    const { warnOfPreviousKey } = await loadFeature('encryption');
    const { local } = tab.backend;
    if (local && isNewerThan(local.engine, settings.version)) return;
    const stored = local?.encryption ?? (await unwrapKey(settings, tab.wrappedKey));
    if (stored === undefined || stored.masterKey === encryptionKey || !settings.previousKeys.includes(stored.masterKey)) return;
    const rotate = async () => tab.backend.control('database.changeKey', [encryptionKey], () => tab.changeKey(encryptionKey));
    await rotate().catch((error) => warnOfPreviousKey(name, error));
  } catch (error) {
    await tab.close();
    throw error;
  }
}

/** Opens a stored database in this tab. */
async function openInTab(
  settings: Settings,
  site: Site,
  keys: Keys,
  lock: HeldLock | undefined,
  notify: (event: StorageEvent) => void,
  expected: string | undefined,
): Promise<LockedDatabase> {
  // The module is loaded while the store is opened.
  const loading = engineModule();
  loading.catch(() => {});
  const storage = await site.open(lock, expected);
  share(storage);
  const module = await loading.catch(async (error) => {
    await release(storage);
    throw error;
  });
  const { ownership } = storage;
  return { ...(await fromStorage(module, settings, keys, storage, notify)), ownership, lock, storage };
}
