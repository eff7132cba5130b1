// Stands in for the lock of a directory whose disk has no room for the lock file. It excludes nobody. Instead, it detects that another process
// has changed the entries, and takes the real lock before anything is stored. See "A full disk" in docs/internals/storage.md.
import { SharedCheck } from '../../base/shared-check.js';
import { fromStore, ignoreFull, isFull, type StorageError } from '../../base/storage-error.js';
import type { StorageOperation } from '../../database/storage/adapter.js';
import { ENTRIES } from '../../database/storage/file-names.js';
import { entryPath, listEntries } from './folder-entries.js';
import { deleteFile, openToRead } from './folder-files.js';
import { readLock } from './folder-holder.js';
import { type FolderHost, ignoreAbsent, isAbsent } from './folder-host.js';
import { busyError, type Claim, type DirectoryLock, FolderLock, LOCK, named, newToken, takenError } from './folder-lock.js';
import { LosableLock } from './folder-loss.js';

const CHANGED = 'another process has changed it while the disk had no room for a lock';

const allKeys = (host: FolderHost, root: string): Promise<string[]> =>
  listEntries(host, '', (key) => entryPath(host, root, key));

/** Takes the lock, if necessary in the space of a database's reserve. @throws StorageError `busy` */
export async function takeOrDefer(host: FolderHost, root: string, claim?: Claim): Promise<FolderLock | PendingLock> {
  const take = () => FolderLock.take(host, root, undefined, claim).catch(ignoreFull);
  return (await take()) ?? (await shrinkReserve(host, root).then(take)) ?? new PendingLock(host, root, claim);
}

/** Deletes the marker and the first piece of one reserve. Its database rebuilds a reserve that has no marker. */
async function shrinkReserve(host: FolderHost, root: string): Promise<void> {
  const keys = await allKeys(host, root);
  // An application may store keys of its own in the directory.
  const databases = new Set(keys.flatMap((key) => /^(.+)\/(?:journal|manifest)\/[0-9a-f-]{16,}$/.exec(key)?.[1] ?? []));
  const reserved = keys.filter((key) => databases.has(/^(.+)\/reserve\/[0-9a-f]{8}$/.exec(key)?.[1] ?? ''));
  for (const key of reserved.slice(0, 2)) await deleteFile(host, entryPath(host, root, key));
}

export class PendingLock extends LosableLock implements DirectoryLock {
  readonly token = newToken();
  /** Whether the real lock is held, and nothing had changed when it was taken. */
  isAcquired = false;
  #lock: FolderLock | undefined;
  #acquiring: Promise<void> | undefined;
  /** By key, the version of its file at the opening. Undefined during recovery. */
  #versions: Map<string, string> | undefined;
  /** The keys that this process may have deleted. */
  readonly #deleted = new Set<string>();
  /** Names are enough for a read, because every owner of a database writes under keys of its own epoch. */
  readonly #checks = new SharedCheck(() => fromStore(named(this.root), this.#compareKeys()));

  constructor(
    private readonly host: FolderHost,
    private readonly root: string,
    private readonly claim?: Claim,
  ) {
    super();
  }

  /** Notes the entries that recovery has left. */
  async watch(): Promise<void> {
    const versions = new Map<string, string>();
    for (const key of await allKeys(this.host, this.root)) versions.set(key, await this.#versionOf(key));
    this.#versions = versions;
  }

  /**
   * Takes the real lock before `operations`. Deletions go ahead without it if there is still no room. `recover` fences those who have had it
   * meanwhile. Rejects with `full`, `busy` or `taken`.
   */
  async acquire(operations: readonly StorageOperation[], recover: () => Promise<void>): Promise<void> {
    this.#acquiring ??= this.#acquire(recover).finally(() => (this.#acquiring = undefined));
    try {
      await this.#acquiring;
    } catch (error) {
      if (!isFull(error) || operations.some(({ value }) => value !== undefined)) throw error;
      await this.#compareFiles();
      for (const { key } of operations) this.#deleted.add(key);
    }
  }

  async #acquire(recover: () => Promise<void>): Promise<void> {
    if (this.ended !== undefined) throw this.ended;
    if (this.#lock === undefined) {
      this.#lock = await FolderLock.take(this.host, this.root, undefined, this.claim).catch((error) =>
        Promise.reject<never>(this.#yieldIfBusy(error)),
      );
      this.#lock.onLost((error) => this.end(error));
    }
    try {
      await recover();
      await this.#compareFiles();
    } finally {
      if (this.ended !== undefined) await this.#lock.release();
    }
    await this.#lock.outlastLease();
    this.isAcquired = true;
  }

  async #versionOf(key: string): Promise<string> {
    // A network file system serves `stat` of a path from its cache.
    const file = await openToRead(this.host, entryPath(this.host, this.root, key)).catch(ignoreAbsent);
    const stats = await file?.stat().finally(() => file.close());
    return `${stats?.ino} ${stats?.size} ${stats?.mtimeMs}`;
  }

  async #compareKeys(): Promise<void> {
    if (this.ended !== undefined) throw this.ended;
    const versions = this.#versions;
    if (versions === undefined) return;
    const keys = new Set(await allKeys(this.host, this.root));
    // The listing may already show this process's own writes.
    if (this.isAcquired) return;
    const isMissing = (key: string): boolean => !keys.has(key) && !this.#deleted.has(key);
    if ([...keys].some((key) => !versions.has(key)) || [...versions.keys()].some(isMissing)) throw this.lose(CHANGED);
  }

  async #compareFiles(): Promise<void> {
    await this.#checks.run();
    for (const [key, version] of this.#versions!) {
      if ((await this.#versionOf(key)) !== version && !this.#deleted.has(key) && !this.isAcquired) throw this.lose(CHANGED);
    }
  }

  confirm(): Promise<void> | undefined {
    return this.isAcquired ? this.#lock!.confirm() : this.#checks.run().then(() => this.#confirmVacant());
  }

  async #confirmVacant(): Promise<void> {
    const { host, root } = this;
    const { holder } = (await fromStore(named(root), readLock(host, host.paths.join(root, LOCK)))) ?? {};
    // The file may be this process's own.
    if (holder !== undefined && this.#lock === undefined) await this.#acquiring?.catch(() => {});
    if (this.#lock !== undefined) return this.#lock.confirm();
    if (holder !== undefined) throw this.#yieldIfBusy(busyError(root));
  }

  /** A handle with `followers` follows the process that got the lock first. */
  #yieldIfBusy(error: StorageError): StorageError {
    return this.claim !== undefined && error.reason === 'busy' ? this.lose('another process has taken its lock') : error;
  }

  confirmRead(): Promise<void> | undefined {
    return this.isAcquired ? this.#lock!.confirmRead() : this.#checks.run();
  }

  confirmAppend(): Promise<void> | undefined {
    return this.confirm();
  }

  isHeld(): Promise<boolean> {
    return Promise.resolve(this.confirm()).then(
      () => true,
      () => false,
    );
  }

  isDataDeleted(): Promise<boolean> {
    return this.host.files.stat(this.host.paths.join(this.root, ENTRIES)).then(() => false, isAbsent);
  }

  lose(why: string): StorageError {
    return this.end(this.isAcquired ? this.#lock!.lose(why) : takenError(this.root, why));
  }

  async release(): Promise<void> {
    this.listeners.clear();
    this.end(takenError(this.root, 'it was closed'));
    await this.#lock?.release();
  }
}
