// The leader election among tabs, on IndexedDB.
import { optionMismatch } from '../../election/options.js';
import type { Site } from '../../election/site.js';
import { tabMutex } from '../../remote/mutex.js';
import { holdLock, hostLocks } from '../../remote/web-lock.js';
import { IndexedDbStorage } from '../indexeddb.js';
import { emptiedError, storeName } from '../indexeddb-connection.js';

/** The members that IndexedDB and OPFS have in common. */
export const browserSite = (name: string): Omit<Site, 'lock' | 'open' | 'isDeleted'> => ({
  name,
  locks: hostLocks(),
  channel: (client) => new BroadcastChannel(client === undefined ? name : `${name}:${client}`),
  mutex: (mutex) => tabMutex(mutex, name),
  mutexScope: name,
  mismatch: optionMismatch,
  emptiedError,
});

export function indexedDbSite(database: string, timeoutMs: number): Site {
  const name = storeName(database);
  return {
    ...browserSite(name),
    lock: (signal) => holdLock(hostLocks()!, name, { signal }),
    open: (lock, expected) => IndexedDbStorage.open(database, lock, expected, timeoutMs),
    isDeleted: (instance) => IndexedDbStorage.isDeleted(database, instance, timeoutMs).catch(() => false),
    direct: {
      isDeleted: (instance) => IndexedDbStorage.isDeleted(database, instance, timeoutMs),
      probe: () => IndexedDbStorage.probe(database, timeoutMs),
    },
  };
}
