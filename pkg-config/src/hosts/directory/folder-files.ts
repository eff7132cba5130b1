// The file operations of database directories, archives and buckets. Under load, each call through the thread pool takes a whole turn of the
// event loop. So on a local file system, those that normally stay in the kernel's caches are synchronous.
import type { FileHandle } from 'node:fs/promises';
import { type Access, mayBeLocked, retryLocked } from './brief-locks.js';
import { giveToOwner, makeOwnedFolder } from './file-owner.js';
import {
  codeOf,
  type DenoLike,
  type FileSystem,
  ignoreAbsent,
  ignoreMissing,
  isAbsent,
  rethrowIoError,
} from './folder-host.js';

export interface OpenFile {
  readonly fd: number;
  write(bytes: Uint8Array, at: number): Promise<{ bytesWritten: number }>;
  sync(): Promise<void>;
  datasync(): Promise<void>;
  truncate(length: number): Promise<void>;
  close(): Promise<void>;
}

const promised = <Result = void>(call: (done: (error: Error | null, result?: Result) => void) => void): Promise<Result> =>
  new Promise((resolve, reject) => call((error, result) => (error ? reject(error) : resolve(result!))));

/** The file must be closed with no call in flight. */
async function openFile(host: FileSystem, path: string, flags: string | number): Promise<OpenFile> {
  if (!host.isLocal) return host.files.open(path, flags);
  const { syncFiles } = host;
  const file = {
    fd: syncFiles.openSync(path, flags),
    write: async (bytes: Uint8Array, at: number): Promise<{ bytesWritten: number }> => ({
      bytesWritten: await writeSome(host, file, bytes, at, null),
    }),
    sync: (): Promise<void> => promised((done) => syncFiles.fsync(file.fd, done)),
    datasync: (): Promise<void> => promised((done) => syncFiles.fdatasync(file.fd, done)),
    truncate: (length: number): Promise<void> => promised((done) => syncFiles.ftruncate(file.fd, length, done)),
    async close() {
      const { fd } = file;
      // The system reuses the number.
      file.fd = -1;
      syncFiles.closeSync(fd);
    },
  };
  return file;
}

/** Writes `bytes` from `at` on, and returns how many were written. The callback API is measurably faster than `FileHandle.write`. */
export const writeSome = (
  host: FileSystem,
  file: OpenFile,
  bytes: Uint8Array,
  at: number,
  position: number | null,
): Promise<number> => promised((done) => host.syncFiles.write(file.fd, bytes, at, bytes.length - at, position, done));

/** Writes all bytes at the file's position. */
export async function writeTo(file: OpenFile, bytes: Uint8Array): Promise<void> {
  if (bytes.byteLength === 0) return;
  let at = 0;
  // At least once, so that an invalid value is rejected.
  do at += (await file.write(bytes, at)).bytesWritten;
  while (at < bytes.length);
}

/** Removes a folder if it is empty, and returns whether it has. */
export async function removeFolder(host: FileSystem, path: string): Promise<boolean> {
  try {
    await (host.isLocal ? host.syncFiles.rmdirSync(path) : host.files.rmdir(path));
    return true;
  } catch {
    return false;
  }
}

export async function isFolder(host: FileSystem, path: string): Promise<boolean | undefined> {
  try {
    return (host.isLocal ? host.syncFiles.lstatSync(path) : await host.files.lstat(path)).isDirectory();
  } catch (error) {
    return ignoreAbsent(error);
  }
}

export const exists = async (host: FileSystem, path: string): Promise<boolean> =>
  (await host.files.stat(path).catch(ignoreAbsent)) !== undefined;

export const openToRead = (host: FileSystem, path: string): Promise<FileHandle> =>
  retryLocked(host, { path, mode: 'read' }, () => host.files.open(path, 'r'));

export const openToWrite = (host: FileSystem, path: string, flags: number): Promise<OpenFile> =>
  retryLocked(host, { path, mode: 'write' }, () => openFile(host, path, flags));

export const readFile = (host: FileSystem, path: string): Promise<Uint8Array> =>
  retryLocked(host, { path, mode: 'read' }, () => host.files.readFile(path));

/** Undefined if the file is missing. */
export const readText = (host: FileSystem, path: string): Promise<string | undefined> =>
  retryLocked(host, { path, mode: 'read' }, () => host.files.readFile(path, 'utf8')).catch(ignoreAbsent);

/** Reads `length` bytes, or fewer at the end of the file. Unlike `OpenFiles`, it never blocks on a slow mount. */
export async function readRange(host: FileSystem, path: string, offset: number, length: number): Promise<Uint8Array> {
  const file = await openToRead(host, path);
  try {
    const bytes = new Uint8Array(Math.max(Math.min(length, (await file.stat()).size - offset), 0));
    let filled = 0;
    for (let count = -1; count !== 0 && filled < bytes.length; filled += count) {
      count = (await file.read(bytes, filled, bytes.length - filled, offset + filled)).bytesRead;
    }
    return bytes.subarray(0, filled);
  } finally {
    await file.close();
  }
}

/** The names in a folder, in their stored case. A missing folder has none. */
export const namesIn = async (host: FileSystem, path: string): Promise<string[]> =>
  (await retryLocked(host, { path, mode: 'read' }, () => host.files.readdir(path)).catch(ignoreAbsent)) ?? [];

/** The paths of the files below `root`, by those relative keys that begin with `prefix`. `decode` returns undefined for a name to skip. */
export async function listFiles(
  host: FileSystem,
  root: string,
  prefix: string,
  decode: (name: string) => string | undefined,
): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  const collect = async (path: string, parent: string): Promise<void> => {
    for (const entry of await retryLocked(host, { path, mode: 'read' }, () =>
      host.files.readdir(path, { withFileTypes: true }),
    )) {
      const part = decode(entry.name);
      if (part === undefined) continue;
      const [key, inner] = [parent + part, host.paths.join(path, entry.name)];
      const isMatch = key.startsWith(prefix);
      if (isMatch && !entry.isDirectory()) found.set(key, inner);
      else if (entry.isDirectory() && (isMatch || prefix.startsWith(`${key}/`)))
        await collect(inner, `${key}/`).catch(ignoreAbsent);
    }
  };
  await collect(root, '');
  return found;
}

/** Runs before each attempt of a change, and rejects if the caller may no longer make it. */
export type Guard = () => Promise<void> | undefined;

const change = (host: FileSystem, access: Access, guard: Guard | undefined, apply: () => Promise<void>): Promise<void> =>
  retryLocked(host, access, () => guard?.()?.then(apply) ?? apply());

export const renameFile = (host: FileSystem, path: string, to: string, guard?: Guard): Promise<void> =>
  change(host, { path, mode: 'unlink', to }, guard, () => host.files.rename(path, to));

/** Deletes a file, if it exists. */
export const deleteFile = (host: FileSystem, path: string, guard?: Guard): Promise<void> =>
  change(host, { path, mode: 'unlink' }, guard, () => host.files.unlink(path)).catch(ignoreAbsent);

/** Deletes the temporary file of a write that has failed with `error`. It does not wait again for a lock that has timed out. */
export const abandonFile = (host: FileSystem, path: string, error: unknown, guard?: Guard): Promise<void> =>
  (mayBeLocked(error) ? host.files.unlink(path) : deleteFile(host, path, guard)).catch(() => {});

/** Writes in place, without a flush. */
export const writeFile = (host: FileSystem, path: string, bytes: Uint8Array, guard?: Guard): Promise<void> =>
  change(host, { path, mode: 'write' }, guard, () => host.files.writeFile(path, bytes).finally(() => giveToOwner(host, path)));

/** Writes a file that will be renamed to `destination`. The content is durable, but the name is not before its folder is flushed. */
export async function writeDurably(
  host: FileSystem,
  path: string,
  destination: string,
  bytes: Uint8Array,
  guard?: Guard,
): Promise<void> {
  const { files, writesThrough } = host;
  const { O_CREAT, O_SYNC, O_TRUNC, O_WRONLY } = files.constants;
  await change(host, { path, mode: 'write' }, guard, async () => {
    const file = await openFile(host, path, writesThrough ? O_CREAT | O_SYNC | O_TRUNC | O_WRONLY : 'w');
    giveToOwner(host, path, destination);
    try {
      await writeTo(file, bytes);
      if (!writesThrough && bytes.length > 0) await file.sync();
    } finally {
      await file.close();
    }
  });
}

const MISSING_FOLDER_ATTEMPTS = 10;

/** Runs `work`, which creates the file at `path`, and creates its folder if necessary. */
export async function inFolderOf<Result>(
  host: FileSystem,
  path: string,
  work: () => Promise<Result>,
  guard?: Guard,
): Promise<Result> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      if (attempt > 1) {
        await guard?.();
        await makeFolder(host, host.paths.dirname(path));
      }
      return await work();
    } catch (error) {
      // A deletion may have found the folder empty just then.
      if (!isAbsent(error) || attempt === MISSING_FOLDER_ATTEMPTS) throw error;
    }
  }
}

/** How Windows, FUSE and network file systems reject opening or flushing a folder. */
const NO_FOLDER_FLUSH = ['EISDIR', 'EPERM', 'EACCES', 'EINVAL', 'EBADF', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS'];

/** Makes the names in a folder durable, where the system supports that. Returns whether the folder could be opened. */
export async function flushFolder(host: FileSystem, path: string): Promise<boolean> {
  if (host.isConfined) return false;
  return retryLocked(host, { path, mode: 'read' }, async () => {
    let handle: OpenFile | undefined;
    try {
      handle = await openFile(host, path, 'r');
      await handle.sync();
    } catch (error) {
      if (!NO_FOLDER_FLUSH.includes(codeOf(error))) ignoreMissing(error);
    } finally {
      await handle?.close();
    }
    return handle !== undefined;
  });
}

/** Makes the name of a new folder durable, with those of its parents. They belong to others, so it stops at one that is not accessible. */
export async function flushParents(host: FileSystem, path: string): Promise<void> {
  const { Deno: deno } = globalThis as { Deno?: DenoLike };
  const parent = host.paths.dirname(path);
  // Deno would prompt for the permission.
  if (parent === path || deno?.permissions?.querySync({ name: 'read', path: parent }).state === 'prompt') return;
  if (await flushFolder(host, parent).catch(rethrowIoError)) await flushParents(host, parent);
}

/** Makes the names in a folder and in all folders below it durable. */
export async function flushTree(host: FileSystem, path: string): Promise<void> {
  if (!(await flushFolder(host, path))) return;
  const list = () => host.files.readdir(path, { withFileTypes: true });
  for (const entry of (await retryLocked(host, { path, mode: 'read' }, list).catch(ignoreAbsent)) ?? []) {
    if (entry.isDirectory()) await flushTree(host, host.paths.join(path, entry.name));
  }
}

/** Writes a file's own bytes over it, durably. A flush alone is not enough: after a failed one, Linux regards the pages as written. */
export async function rewriteFile(host: FileSystem, path: string, bytes: Uint8Array): Promise<void> {
  const { O_SYNC, O_WRONLY } = host.files.constants;
  const file = await openToWrite(host, path, O_WRONLY | (host.writesThrough ? O_SYNC : 0));
  try {
    await writeTo(file, bytes);
    if (!host.writesThrough) await file.sync();
  } finally {
    await file.close();
  }
}

/** Creates a folder and its parents. Node's recursive `mkdir` reports a full disk as ENOENT, so plain calls find the real error. */
export async function makeFolder(host: FileSystem, path: string): Promise<void> {
  const { files, paths } = host;
  try {
    await retryLocked(host, { path, mode: 'write' }, () => {
      if (host.owner !== undefined) makeOwnedFolder(host, path);
      return files.mkdir(path, { recursive: true });
    });
  } catch (error) {
    if (codeOf(error) !== 'ENOENT' || paths.dirname(path) === path) throw error;
    await makeFolder(host, paths.dirname(path));
    await files.mkdir(path).catch((cause) => (codeOf(cause) === 'EEXIST' ? undefined : Promise.reject(cause)));
  }
}
