// Replaces an output file only with complete content, so that a failed command keeps the previous one.
import { randomBytes } from 'node:crypto';
import { constants, createWriteStream } from 'node:fs';
import { access, chmod, chown, copyFile, lstat, open, rename, rm } from 'node:fs/promises';
import type { Writable } from 'node:stream';

/** `write` must end or destroy its stream. */
export async function writeOutputFile(path: string, write: (sink: Writable) => Promise<void>): Promise<void> {
  const previous = await lstat(path).catch(() => undefined);
  // A rename would replace the pipe, device or link itself, as with /dev/stdout.
  if (previous && !previous.isFile()) return write(createWriteStream(path));
  if (previous) await access(path, constants.W_OK);
  const partial = `${path}.${randomBytes(4).toString('hex')}.partial`;
  const file = await open(partial, 'wx', previous ? 0o600 : 0o666).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOSPC' || error.code === 'EDQUOT') throw error;
  });
  // The file may be writable although its directory is not.
  if (!file) return write(createWriteStream(path));
  try {
    await write(file.createWriteStream());
    if (previous) {
      // Not every user or file system can set these.
      await chown(partial, previous.uid, previous.gid).catch(() => {});
      await chmod(partial, previous.mode).catch(() => {});
    }
    await rename(partial, path).catch((error: NodeJS.ErrnoException) => {
      // The file is a mount point, or another program has it open on Windows.
      if (error.code !== 'EBUSY' && error.code !== 'EPERM') throw error;
      return copyFile(partial, path);
    });
  } finally {
    await rm(partial, { force: true });
  }
}
