// Deletes a database from IndexedDB. The data is removed before any tab is notified, because a handler may reload the page that deletes.
// The rest is cleanup: it closes the database in all tabs, takes its lock, and drops the empty store.
import { delay } from '../../../base/host-timers.js';
import type { StorageError } from '../../../base/storage-error.js';
import { isBusy } from '../../../base/storage-error.js';
import { type Announcement, presenceLockName } from '../../election/participant.js';
import { PortTransport } from '../../remote/transport.js';
import { type HeldLock, holdLock, hostLocks, type LockManagerLike } from '../../remote/web-lock.js';
import { IndexedDbStorage } from '../indexeddb.js';
import { dropDatabase, storeName } from '../indexeddb-connection.js';

const POLL_MS = 25;
/** A leader that keeps the lock for longer is frozen. This exceeds the lease within which it responds from memory. */
const LOCK_POLLS_MAX = 120;
/** How long the other tabs get to close. */
const CLOSE_POLLS_MAX = 20;
const ATTEMPTS_MAX = 3;

/** @throws StorageError; `busy` if a transaction exceeds `timeoutMs`, after which no further step runs */
export async function deleteShared(database: string, timeoutMs: number): Promise<void> {
  const channel = 'BroadcastChannel' in globalThis ? new BroadcastChannel(storeName(database)) : undefined;
  const transport = channel && new PortTransport<Announcement>(channel, () => {});
  const announce = (): void => transport?.send({ kind: 'delete' });
  try {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await deleteLocked(database, timeoutMs, announce);
      } catch (error) {
        // A tab that was opening the database has fenced this attempt.
        if ((error as Partial<StorageError>).reason !== 'taken' || attempt === ATTEMPTS_MAX) throw error;
      }
    }
  } finally {
    channel?.close();
  }
}

async function deleteLocked(database: string, timeoutMs: number, announce: () => void): Promise<void> {
  const locks = hostLocks();
  if (locks === undefined) {
    const isCommitted = await commit(database, timeoutMs);
    announce();
    await delay(CLOSE_POLLS_MAX * POLL_MS);
    return isCommitted ? undefined : IndexedDbStorage.erase(database, timeoutMs);
  }
  const granted = await commitAndLock(locks, database, timeoutMs, announce);
  const lock = granted ?? (await stealLock(locks, database, timeoutMs));
  let isLost = false;
  void lock.lost.then(() => {
    isLost = true;
  });
  try {
    // The connection of a frozen tab would block `deleteDatabase()`, and with it every later opening. Then an empty store remains.
    const isUnused = granted !== undefined && (await haveTabsClosed(locks, database));
    // The commit may have failed, or a tab that was ahead in the queue may have stored a new database.
    const erased = IndexedDbStorage.erase(database, timeoutMs);
    await erased.catch((error) => isBusy(error) && Promise.reject(error));
    // This also works in a storage that is too full or too damaged to be opened.
    if (!isUnused || isLost || !(await dropDatabase(database, timeoutMs))) await erased;
  } finally {
    lock.release();
  }
}

/** Fences the leader and removes the data, without the lock. Returns false if that is not possible while the database is open. */
async function commit(database: string, timeoutMs: number): Promise<boolean> {
  let isWiped = false;
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    try {
      await IndexedDbStorage.probe(database, timeoutMs);
      await IndexedDbStorage.erase(database, timeoutMs);
      return true;
    } catch (error) {
      // An announcement would reload the page, and hide the error. But the owner of a wiped store is not fenced, and needs it.
      if (isBusy(error)) return isWiped ? false : Promise.reject(error);
      // A full storage has no room for the fence's keys.
      if (
        (error as Partial<StorageError>).reason === 'full' &&
        (await IndexedDbStorage.wipe(database, timeoutMs).catch(() => false))
      )
        isWiped = true;
    }
  }
  return false;
}

/** Returns undefined if the lock is not granted in time. */
async function commitAndLock(
  locks: LockManagerLike,
  database: string,
  timeoutMs: number,
  announce: () => void,
): Promise<HeldLock | undefined> {
  const request = new AbortController();
  // Requested first, so that tabs which reload queue behind it.
  const granted = holdLock(locks, storeName(database), { signal: request.signal });
  granted.catch(() => {});
  try {
    await commit(database, timeoutMs);
  } catch (error) {
    request.abort();
    (await granted.catch(() => undefined))?.release();
    throw error;
  }
  // A tab that is still opening the database ignores the announcement, so it is repeated.
  for (let poll = 0; poll < LOCK_POLLS_MAX; poll += 1) {
    announce();
    const lock = await Promise.race([granted, delay(POLL_MS)]);
    if (lock !== undefined) return lock;
  }
  request.abort();
  return granted.catch(() => undefined);
}

async function stealLock(locks: LockManagerLike, database: string, timeoutMs: number): Promise<HeldLock> {
  await IndexedDbStorage.probe(database, timeoutMs);
  return holdLock(locks, storeName(database), { steal: true });
}

async function haveTabsClosed(locks: LockManagerLike, database: string): Promise<boolean> {
  const prefix = presenceLockName(storeName(database), '');
  for (let poll = 0; poll < CLOSE_POLLS_MAX; poll += 1) {
    const { held = [] } = await locks.query();
    if (!held.some(({ name }) => name?.startsWith(prefix))) return true;
    await delay(POLL_MS);
  }
  return false;
}
