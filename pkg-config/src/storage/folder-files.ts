// The file operations of a directory's owner. Under load, each call through the thread pool takes a whole turn of the event loop. So on
// a local file system, those that normally stay in the kernel's caches are synchronous.
import { type FolderHost, ignoreAbsent } from './folder-host.js';

export interface OpenFile {
  readonly fd: number;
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
export const writeSome = (host: FolderHost, file: OpenFile, bytes: Uint8Array, at: number, position: number): Promise<number> =>
  promised((done) => host.syncFiles.write(file.fd, bytes, at, bytes.length - at, position, done));

/** Writes all bytes at the start of a file. */
export async function writeAll(host: FolderHost, file: OpenFile, bytes: Uint8Array): Promise<void> {
  if (!ArrayBuffer.isView(bytes)) throw new TypeError('a value must be a Uint8Array');
  for (let at = 0; at < bytes.length; ) at += await writeSome(host, file, bytes, at, at);
}

export async function isFolder(host: FolderHost, path: string): Promise<boolean | undefined> {
  try {
    return (host.isLocal ? host.syncFiles.lstatSync(path) : await host.files.lstat(path)).isDirectory();
  } catch (error) {
    return ignoreAbsent(error);
  }
}
