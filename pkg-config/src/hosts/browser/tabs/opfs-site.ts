// Leader election on OPFS. The leader is the worker that has the file's access handle. The Web Lock only queues the candidates, so that
// one of them polls for the handle. It remains a follower until it has it.
import { delay } from '../../../base/host-timers.js';
import { engineModule } from '../../../database/engine/engine.js';
import { instantiate } from '../../../database/engine/wasm.js';
import type { Site } from '../../election/site.js';
import { type HeldLock, holdLock, hostLocks } from '../../remote/web-lock.js';
import { OpfsStorage } from '../opfs.js';
import { busyError, checkOpfs, isDataMissing, LOCK_POLL_MS, OpfsFile, tryRemoveFile, whenUnlocked } from '../opfs-file.js';
import { browserSite } from './site.js';

/** The opening reports an error of the file. */
type Attempt = OpfsFile | Error;

interface FileLock extends HeldLock {
  readonly file: Attempt;
}

const POLL_MS_MAX = 500;

const lockName = (database: string): string => `snowglobe-opfs-tabs:${database}`;

const fileLock = (file: Attempt, lock: HeldLock | undefined): FileLock => ({
  file,
  // The loss of the Web Lock does not affect the handle.
  lost: new Promise(() => {}),
  release: () => void (file instanceof OpfsFile ? file.close().finally(lock?.release) : lock?.release()),
});

/** @throws StorageError if this host has no synchronous OPFS */
export function opfsSite(database: string): Site {
  checkOpfs();
  const [name, locks] = [lockName(database), hostLocks()!];
  const tryOpen = (mustExist: boolean) => OpfsFile.tryOpen(database, !mustExist).catch((error: Error) => error);
  const tryLock = async (mustExist: boolean): Promise<FileLock | undefined> => {
    const file = await tryOpen(mustExist);
    return (
      file &&
      fileLock(file, file instanceof OpfsFile ? await holdLock(locks, name, { steal: true }).catch(() => undefined) : undefined)
    );
  };
  return {
    ...browserSite(name),
    async lock(signal, mustExist) {
      for (;;) {
        const lock = await holdLock(locks, name, { signal });
        let isLost = false;
        void lock.lost.then(() => (isLost = true));
        signal.addEventListener('abort', lock.release);
        for (let ms = LOCK_POLL_MS; !isLost && !signal.aborted; ms += 5) {
          const file = await tryOpen(mustExist());
          if (file !== undefined) {
            signal.removeEventListener('abort', lock.release);
            return fileLock(file, lock);
          }
          await delay(Math.min(ms, POLL_MS_MAX));
        }
        lock.release();
      }
    },
    async open(held, expected) {
      const lock = (held as FileLock | undefined) ?? (await whenUnlocked(database, () => tryLock(false)));
      try {
        if (!(lock.file instanceof OpfsFile)) throw lock.file;
        // Otherwise both instances would download the module.
        await engineModule();
        return await (await OpfsStorage.open(database, instantiate, lock.file)).lead(lock, expected);
      } catch (error) {
        lock.release();
        throw error;
      }
    },
    isDeleted: () => isDataMissing(database),
    exclusive: {
      tryLock,
      busyError: () =>
        busyError(database, ', in a tab that does not respond or runs an older release: switch to that tab, or close it'),
    },
  };
}

/** `closeAll` requests the file from its holder, before each attempt. @throws StorageError */
export async function deleteFromOpfs(database: string, closeAll: () => Promise<void>): Promise<void> {
  const [request, locks] = [new AbortController(), hostLocks()];
  // Tabs that reopen the database at once queue behind it, or the next attempt would delete their new one.
  const granted = locks && holdLock(locks, lockName(database), { signal: request.signal }).catch(() => undefined);
  try {
    await whenUnlocked(database, () => closeAll().then(() => tryRemoveFile(database)));
  } finally {
    request.abort();
    (await granted)?.release();
  }
}
