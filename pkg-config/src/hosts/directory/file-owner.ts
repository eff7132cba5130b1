// What root creates in another user's directory is given to that user, whose application could not change it otherwise.
import { codeOf, type DenoLike, type FileSystem, isAbsent } from './folder-host.js';

/** Sets `owner` if this process is root, and another user owns the directory, or the folder in which it will be created. */
export async function withOwnerOf<Host extends FileSystem>(host: Host, directory: string): Promise<Host> {
  const permissions = (globalThis as { Deno?: DenoLike }).Deno?.permissions;
  // Deno would prompt for these permissions.
  const needs = [
    { name: 'sys', kind: 'uid' },
    { name: 'read', path: directory },
  ] as const;
  if (permissions && needs.some((need) => permissions.querySync(need).state !== 'granted')) return host;
  try {
    if (process.geteuid?.() !== 0) return host;
    const { uid, gid } = await host.files.stat(directory);
    return uid === 0 ? host : { ...host, owner: { uid, gid } };
  } catch (error) {
    const parent = host.paths.dirname(directory);
    return isAbsent(error) && parent !== directory ? withOwnerOf(host, parent) : host;
  }
}

/**
 * Gives a new file or folder to the directory's owner. `destination` is the path to which it will be renamed. That user may have placed
 * links, so it skips a link, and anything that ends up in another user's folder.
 */
export function giveToOwner({ owner, paths, syncFiles }: FileSystem, path: string, destination = path): void {
  if (owner === undefined) return;
  try {
    let folder = paths.dirname(destination);
    while (!syncFiles.existsSync(folder) && folder !== paths.dirname(folder)) folder = paths.dirname(folder);
    const created = syncFiles.lstatSync(path);
    const isLink = created.isSymbolicLink() || (created.isFile() && created.nlink > 1);
    if (isLink || created.uid !== 0 || syncFiles.statSync(folder).uid !== owner.uid) return;
    syncFiles.lchownSync(path, owner.uid, owner.gid);
    try {
      // Deno only compares the mode, and ignores root's privileges.
      if (!('Deno' in globalThis)) syncFiles.accessSync(path, syncFiles.constants.W_OK);
    } catch {
      // In a container without CAP_DAC_OVERRIDE, root has locked itself out.
      syncFiles.lchownSync(path, 0, created.gid);
    }
  } catch {
    // Some file systems and containers forbid the change. This process can still use the file.
  }
}

/** Creates a folder and its parents for the owner. It is synchronous, so that no concurrent write finds a folder that is still root's. */
export function makeOwnedFolder(host: FileSystem, path: string): void {
  const parent = host.paths.dirname(path);
  if (parent === path || host.syncFiles.existsSync(path)) return;
  makeOwnedFolder(host, parent);
  try {
    host.syncFiles.mkdirSync(path);
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return;
    throw error;
  }
  giveToOwner(host, path);
}
