// Retries file operations that fail because a virus scanner or an indexer has the file open, or because its deletion is pending. That happens
// on Windows, and so also on other systems that mount its volumes.
import { delay, elapsedMs, isFake } from '../../base/host-timers.js';
import { codeOf, type FileSystem, isAbsent } from './folder-host.js';

/** Shorter than the heartbeat of a directory's lock. */
const TIMEOUT_MS = 1_500;
const POLL_MS = 20;

/** ENOTEMPTY is the error of a folder whose files are deleted and still open. */
export const mayBeLocked = (error: unknown): boolean => ['EPERM', 'EACCES', 'EBUSY', 'ENOTEMPTY'].includes(codeOf(error));

/** The permissions that an operation requires. */
export interface Access {
  /** The file that another program may have open. */
  readonly path: string;
  /** `unlink` changes the file's folder, as a deletion or a rename does. */
  readonly mode: 'read' | 'write' | 'unlink';
  /** The new name. */
  readonly to?: string;
}

/** A directory's lock can be lost between attempts. So an `attempt` that relies on it must check it itself. */
export async function retryLocked<Result>(
  host: FileSystem,
  access: Access,
  attempt: () => Result | Promise<Result>,
): Promise<Result> {
  let deadline: number | undefined;
  for (let retries = 0; ; retries += 1) {
    try {
      return await attempt();
    } catch (error) {
      if (!mayBeLocked(error)) throw error;
      deadline ??= elapsedMs() + TIMEOUT_MS;
      // The count ends the retries under fake timers, whose time stands still.
      if (elapsedMs() >= deadline || retries * POLL_MS > TIMEOUT_MS) throw error;
      // A pending deletion may have completed since the attempt, so a last one decides.
      if (codeOf(error) !== 'EBUSY' && (await isDenied(host, access))) return attempt();
      if (retries > 0 && !isFake) await delay(POLL_MS);
    }
  }
}

/** Whether permissions explain a failure. `access` ignores locks. On Windows it ignores ACLs too, but a missing file cannot be locked. */
async function isDenied({ files, paths }: FileSystem, { path, mode, to = path }: Access): Promise<boolean> {
  const { R_OK, W_OK, X_OK } = files.constants;
  try {
    if (mode !== 'unlink') await files.access(path, mode === 'read' ? R_OK : W_OK);
    else for (const name of [path, to]) await files.access(paths.dirname(name), W_OK | X_OK);
    return false;
  } catch (error) {
    // A pending deletion fails with EPERM. The folder of a new name is created only after the rename has reported it missing.
    return isAbsent(error) ? mode !== 'unlink' : ['EACCES', 'EROFS'].includes(codeOf(error));
  }
}
