// The file operations of a directory's owner. Under load, each call through the thread pool takes a whole turn of the event loop. So on
// a local file system, those that normally stay in the kernel's caches are synchronous.
import { type FolderHost, ignoreAbsent } from './folder-host.js';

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
export async function openFile(host: FolderHost, path: string, flags: string | number): Promise<OpenFile> {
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
  host: FolderHost,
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
export async function removeFolder(host: FolderHost, path: string): Promise<boolean> {
  try {
    await (host.isLocal ? host.syncFiles.rmdirSync(path) : host.files.rmdir(path));
    return true;
  } catch {
    return false;
  }
}

export async function isFolder(host: FolderHost, path: string): Promise<boolean | undefined> {
  try {
    return (host.isLocal ? host.syncFiles.lstatSync(path) : await host.files.lstat(path)).isDirectory();
  } catch (error) {
    return ignoreAbsent(error);
  }
}
