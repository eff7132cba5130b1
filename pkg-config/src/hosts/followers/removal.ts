// Detects that a database was removed, even if another has been created in its place since.
import { ENTRIES } from '../../database/storage/file-names.js';
import { entryPath } from '../directory/folder-entries.js';
import { type FileId, type FolderHost, isAbsent, isSameFile } from '../directory/folder-host.js';

export class RemovalWatch {
  readonly #paths: readonly string[];
  readonly #known = new Map<string, FileId>();
  /** The folders stay open, so that their replacements cannot get the same inode numbers. */
  readonly #descriptors: number[] = [];

  constructor(
    private readonly host: FolderHost,
    root: string,
    database: string,
  ) {
    this.#paths = [host.paths.join(root, ENTRIES), host.paths.dirname(entryPath(host, root, `${database}/any`))];
    this.isRemoved();
  }

  /** A new database has no folder until its first write, so each call also looks for that. */
  isRemoved(): boolean {
    const { syncFiles, isWindows } = this.host;
    return this.#paths.some((path) => {
      const known = this.#known.get(path);
      try {
        const found = syncFiles.statSync(path);
        if (known !== undefined) return !isSameFile(known, found);
        this.#known.set(path, found);
        if (!isWindows) this.#descriptors.push(syncFiles.openSync(path, 'r'));
        return false;
      } catch (error) {
        return known !== undefined && isAbsent(error);
      }
    });
  }

  close(): void {
    for (const fd of this.#descriptors.splice(0)) this.host.syncFiles.closeSync(fd);
  }
}
