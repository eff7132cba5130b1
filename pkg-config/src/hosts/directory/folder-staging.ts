// Fences the file operations of a directory's owner. Checking the lock is not enough, because a process can be suspended between the check
// and the operation. So each owner has a staging folder, creates files by renaming them out of it, and deletes files by renaming them into
// it. Its successor removes that folder before it reads anything, and the file system then rejects the late operations.
import { ignoreFull } from '../../base/storage-error.js';
import { mayBeLocked, retryLocked } from './brief-locks.js';
import { giveToOwner } from './file-owner.js';
import {
  abandonFile,
  deleteFile,
  type Guard,
  inFolderOf,
  isFolder,
  makeFolder,
  namesIn,
  openToWrite,
  readText,
  renameFile,
  writeDurably,
  writeTo,
} from './folder-files.js';
import { codeOf, type FolderHost, ignoreAbsent, isAbsent } from './folder-host.js';
import type { DirectoryLock } from './folder-lock.js';

/** The parent of the staging folders. */
export const STAGING = 'entries.tmp';
/** Its first line is the key of the file that is open for appends. Those of failed appends follow, up to an empty line. */
const APPENDING = 'appending';
/** Marks a file or folder in the parent that only awaits its deletion. */
const DELETED = '.deleted';
const ATTEMPTS_MAX = 10;

/** The rest of a longer list may follow. An incomplete line is ignored. */
function announcedKeys(text: string): Set<string> {
  const lines = text.split('\n').slice(0, -1);
  return new Set(lines.includes('') ? lines.slice(0, lines.indexOf('')) : lines);
}

export class Staging {
  readonly #parent: string;
  #folder = '';
  #names = 0;
  #renewal: Promise<void> | undefined;
  /** Temporary files that a failure may have left. In a full disk, they would hold the space that recovery needs. */
  readonly #abandoned = new Set<string>();
  readonly #confirm: Guard = () => this.lock.confirm();

  constructor(
    private readonly host: FolderHost,
    root: string,
    private readonly lock: DirectoryLock,
  ) {
    this.#parent = host.paths.join(root, STAGING);
  }

  /**
   * Creates this owner's folder and removes the others. `names` is a listing of their parent, taken while the lock was held. `seal` is called
   * for each key that a former owner may still append to, or whose last append may not be durable.
   */
  async takeOver(names: readonly string[], seal: (key: string) => Promise<void>): Promise<void> {
    const { files, paths } = this.host;
    await this.#create().catch(ignoreFull);
    for (const name of names.filter((name) => /^[0-9a-f]{32}-\d+$|~$/.test(name))) {
      const former = paths.join(this.#parent, name);
      const text = await readText(this.host, paths.join(former, APPENDING));
      for (const key of announcedKeys(text ?? '')) await seal(key);
      await retryLocked(this.host, { path: former, mode: 'unlink' }, () => this.#revoke(former));
    }
    for (const name of names.filter((name) => name.endsWith(DELETED))) {
      await files.rm(paths.join(this.#parent, name), { recursive: true, force: true }).catch(() => {});
    }
  }

  /** Removes a former owner's folder. Emptying it is not enough, because that owner could still rename a file into it. */
  async #revoke(former: string): Promise<void> {
    const { files, isLocal, isWindows, paths } = this.host;
    for (const name of await namesIn(this.host, former)) await this.#discard(paths.join(former, name)).catch(() => {});
    try {
      await files.rm(former, { recursive: true, force: true });
    } catch (error) {
      // An earlier release may have left a pending deletion in it. On NFS a rename does not fence, because clients keep the folder's handle.
      if (!mayBeLocked(error) || !(isLocal || isWindows)) throw error;
      await files.rename(former, this.#deletedPath());
    }
  }

  /** Deletes a staged file. On FAT, SMB and NFS it keeps a name while a reader has it open, so it first leaves the folder, which must stay removable. */
  async #discard(path: string): Promise<void> {
    const { files, isLocal, syncFiles } = this.host;
    const deleted = this.#deletedPath();
    try {
      await (isLocal ? syncFiles.renameSync(path, deleted) : files.rename(path, deleted));
    } catch (error) {
      if (mayBeLocked(error)) throw error;
      // A full disk may have no room for the name.
      return files.unlink(path);
    }
    // If it stays locked, the next owner deletes it.
    await deleteFile(this.host, deleted).catch((error) => {
      if (mayBeLocked(error)) return;
      this.#abandoned.add(deleted);
      throw error;
    });
  }

  #deletedPath(): string {
    return this.host.paths.join(this.#parent, `${this.lock.token}-${this.#names++}${DELETED}`);
  }

  /** The name is never reused, and is not used before the lock is confirmed: then every successor lists it. */
  async #create(): Promise<void> {
    const folder = this.host.paths.join(this.#parent, `${this.lock.token}-${this.#names++}`);
    await this.lock.confirm();
    await makeFolder(this.host, folder);
    await this.lock.confirm();
    this.#folder = folder;
  }

  /** Runs `work` with an unused path in the folder. It is retried if a path is missing, since cleaners of temporary files remove folders. */
  async #withTemporary(work: (temporary: string) => Promise<void>): Promise<void> {
    const { paths } = this.host;
    if (this.#folder === '') await this.#renew();
    if (this.#abandoned.size > 0) await this.#deleteAbandoned();
    for (let attempt = 1; ; attempt += 1) {
      await this.lock.confirm();
      const temporary = paths.join(this.#folder, `${this.#names++}~`);
      try {
        return await work(temporary);
      } catch (error) {
        if (this.host.syncFiles.existsSync(temporary)) this.#abandoned.add(temporary);
        if (!isAbsent(error) || attempt === ATTEMPTS_MAX) throw error;
      }
      await this.#renew();
    }
  }

  async #deleteAbandoned(): Promise<void> {
    for (const path of [...this.#abandoned]) {
      const isGone = await this.host.files.unlink(path).then(() => true, isAbsent);
      if (isGone) this.#abandoned.delete(path);
    }
  }

  /** Creates the folder unless it exists. */
  #renew(): Promise<void> {
    const renew = async (): Promise<void> => {
      const names = this.#folder === '' ? undefined : await this.host.files.readdir(this.#folder).catch(ignoreAbsent);
      if (names === undefined) await this.#create();
    };
    this.#renewal ??= renew().finally(() => (this.#renewal = undefined));
    return this.#renewal;
  }

  /** Replaces a file atomically. The content is durable, but the name is not before its folder is flushed. */
  async write(path: string, bytes: Uint8Array, beforeRename?: () => void): Promise<void> {
    const { host } = this;
    const guardRename = async (): Promise<void> => {
      await this.lock.confirm();
      beforeRename?.();
    };
    const writeVia = async (temporary: string, guardWrite?: Guard): Promise<void> => {
      try {
        await writeDurably(host, temporary, path, bytes, guardWrite);
        await inFolderOf(host, path, () => renameFile(host, temporary, path, guardRename), this.#confirm);
      } catch (error) {
        // Otherwise each retry on a full disk would leave another file.
        if (await this.lock.isHeld()) await abandonFile(host, temporary, error, guardWrite);
        throw error;
      }
    };
    await this.#withTemporary(writeVia).catch((error) => {
      // The entries are on another file system, behind a mount point or a symbolic link. Only the checks of the lock protect them.
      if (codeOf(error) !== 'EXDEV') throw error;
      return inFolderOf(host, path, () => writeVia(path.endsWith('~') ? path : `${path}~`, this.#confirm), this.#confirm);
    });
  }

  /** Deletes a file, if it exists. */
  remove(path: string): Promise<void> {
    const { files, paths } = this.host;
    return this.#withTemporary(async (temporary) => {
      if (await isFolder(this.host, path)) return;
      try {
        await renameFile(this.host, path, temporary, this.#confirm);
      } catch (error) {
        // Either the file is missing, or the staging folder is, and then this fails too.
        if (isAbsent(error)) return void (await files.readdir(paths.dirname(temporary)));
        throw error;
      }
      await retryLocked(this.host, { path: temporary, mode: 'unlink' }, () => this.#discard(temporary));
    }).catch(async (error) => {
      // A deletion must also work where a rename does not.
      if (codeOf(error) !== 'EXDEV') ignoreFull(error);
      await deleteFile(this.host, path, this.#confirm);
    });
  }

  /** Tells a successor which files to seal. To be called before the lock is confirmed for the first append to the first one. */
  announceAppends(keys: readonly string[]): Promise<void> {
    const { files, paths } = this.host;
    const { O_CREAT, O_WRONLY } = files.constants;
    return this.#withTemporary(async () => {
      const path = paths.join(this.#folder, APPENDING);
      // Truncating it would make ext4 write it to the disk each time.
      const file = await openToWrite(this.host, path, O_CREAT | O_WRONLY);
      giveToOwner(this.host, path);
      await writeTo(file, new TextEncoder().encode(`${keys.join('\n')}\n\n`)).finally(() => file.close());
    });
  }

  /** If this fails, the next owner removes the folder. */
  async close(): Promise<void> {
    const remove = () => this.host.files.rm(this.#folder, { recursive: true, force: true });
    if (this.#folder !== '') await retryLocked(this.host, { path: this.#folder, mode: 'unlink' }, remove).catch(() => {});
  }
}
