// The access handle of a database's OPFS file. Browsers grant one per file, so it is also the lock. Nobody can take it from its holder.

import { delay, elapsedMs } from '../../base/host-timers.js';
import { StorageError, type StorageErrorReason, storageError } from '../../base/storage-error.js';
import { nameOf } from '../../database/storage/file-names.js';
import { emptiedError } from './indexeddb-connection.js';
import { OpfsWatch } from './opfs-watch.js';

/** A `FileSystemSyncAccessHandle`, which only the types for workers declare. */
export interface AccessHandle {
  getSize(): number;
  truncate(size: number): void;
  flush(): void;
  close(): void;
}

interface SyncFileHandle extends FileSystemFileHandle {
  createSyncAccessHandle(): Promise<AccessHandle>;
}

const DIRECTORY = 'snowglobe';
/** After a reload, the previous page's worker may still hold the file. Chromium gives a busy worker two seconds to stop. */
const LOCK_TIMEOUT_MS = 5_000;
export const LOCK_POLL_MS = 25;

export class OpfsFile {
  #closing: Promise<void> | undefined;

  private constructor(
    readonly handle: AccessHandle,
    readonly watch: OpfsWatch,
  ) {}

  /** Returns undefined if the file is in use. @throws StorageError, `emptied` if it is missing */
  static tryOpen(name: string, create: boolean): Promise<OpfsFile | undefined> {
    return unlessLocked(name, async () => {
      const file = await fileOf(name, create);
      return new OpfsFile(await file.createSyncAccessHandle(), new OpfsWatch(name, file));
    });
  }

  /** `finish` may use the handle for the last time. */
  close(finish?: () => void): Promise<void> {
    this.#closing ??= this.watch.stop().then(() => {
      // In Chromium, closing the handle of a deleted file blocks the worker indefinitely.
      if (this.watch.isEmptied) return;
      try {
        finish?.();
      } catch {
        // The handle is closed in any case.
      }
      this.handle.close();
    });
    return this.#closing;
  }
}

const directoryOf = async (create: boolean) =>
  (await navigator.storage.getDirectory()).getDirectoryHandle(DIRECTORY, { create });
const fileOf = async (name: string, create: boolean) =>
  (await (await directoryOf(create)).getFileHandle(nameOf(name), { create })) as SyncFileHandle;
const isNotFound = (error: unknown): boolean => (error as Error).name === 'NotFoundError';

/** An empty file has no data either: an opening, even the caller's own, may have just created it again. False if the storage fails. */
export const isDataMissing = (name: string): Promise<boolean> =>
  fileOf(name, false)
    .then((file) => file.getFile())
    .then(({ size }) => size === 0, isNotFound);

/** Deletes a database's file, which a page can do too. Returns undefined if it is in use. @throws StorageError */
export function tryRemoveFile(name: string): Promise<true | undefined> {
  if (globalThis.navigator?.storage?.getDirectory === undefined) throw unavailable();
  return unlessLocked(name, () =>
    directoryOf(false)
      .then((directory) => directory.removeEntry(nameOf(name)))
      .then(
        () => true as const,
        (error) => isNotFound(error) || Promise.reject(error),
      ),
  );
}

/** @throws StorageError if this host has no synchronous OPFS */
export function checkOpfs(): void {
  if (!('DedicatedWorkerGlobalScope' in globalThis)) {
    throw new StorageError(
      'failed',
      "storage: 'opfs' works only in a browser's dedicated worker: open the database there, and use Snowglobe.serve() and connect()",
    );
  }
  if (!('FileSystemSyncAccessHandle' in globalThis) || navigator.storage?.getDirectory === undefined) throw unavailable();
}

const unavailable = (): StorageError =>
  new StorageError('failed', 'OPFS is not available: it needs a secure context (HTTPS or localhost) and browser support');

function unlessLocked<Result>(name: string, attempt: () => Promise<Result>): Promise<Result | undefined> {
  return attempt().catch((cause: Error) => {
    // WebKit uses the second name.
    if (['NoModificationAllowedError', 'InvalidStateError'].includes(cause.name)) return undefined;
    throw isNotFound(cause) ? emptiedError(name, cause) : opfsFailure(name, cause);
  });
}

/** Browsers do not queue the requests for a file. @throws StorageError `busy` */
export async function whenUnlocked<Result>(name: string, attempt: () => Promise<Result | undefined>): Promise<Result> {
  for (const deadline = elapsedMs() + LOCK_TIMEOUT_MS; ; await delay(LOCK_POLL_MS)) {
    const result = await attempt();
    if (result !== undefined) return result;
    if (elapsedMs() >= deadline) throw busyError(name);
  }
}

const describe = (name: string): string => `the OPFS database "${name}"`;

export const busyError = (name: string, detail = ''): StorageError =>
  new StorageError('busy', `${describe(name)} is already open on this site${detail}`);

/** Errors of the module have a `reason`; those of the browser do not. */
export function opfsFailure(name: string, cause: unknown): StorageError {
  const { reason, message } = cause as Error & { reason?: StorageErrorReason };
  if (reason === undefined || cause instanceof StorageError) return storageError(describe(name), cause);
  return new StorageError(reason, `${describe(name)} cannot be used: ${message}`, { cause });
}
