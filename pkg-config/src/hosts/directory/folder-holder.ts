// Reads a lock file, and decides whether its holder is alive. A holder that is wrongly taken for dead is fenced, so it loses no data.
import { delay } from '../../base/host-timers.js';
import { openToRead } from './folder-files.js';
import { codeOf, type DenoLike, type FolderHost, ignoreAbsent, type ProcessIdentity } from './folder-host.js';

/** The content of a lock file. It is a stored format: see docs/internals/storage-format.md. */
export interface Holder extends ProcessIdentity {
  /** Whether the holder has a heartbeat. */
  readonly beats?: boolean;
  /** Whether the operating system locks the file too, for as long as the process lives. */
  readonly isSystemLocked?: boolean;
  /** The descriptor with which the holder keeps the file open. */
  readonly fd?: number;
  /** Unique to each acquisition. */
  readonly token?: string;
  /** Set if the holder accepts followers: its protocol and database. */
  readonly followers?: string;
  /** The addresses at which it listens for them. */
  readonly sockets?: readonly string[];
}

/** A lock file at one instant. */
export interface LockState {
  /** Undefined if the file is incomplete. */
  readonly holder: Holder | undefined;
  readonly ino: number;
  /** Changes with each heartbeat. That of earlier releases changes only the modification time. */
  readonly version: string;
}

/** A lock without a heartbeat for this long is stale. */
export const SILENCE_MS = 6_000;
/** The time that the creator of a lock file has to write it. */
const WRITING_MS = 500;
const POLL_MS = 250;

/** Undefined if there is no lock. It opens the file, because a network file system serves `stat` of a path from its cache. */
export async function readLock(host: FolderHost, path: string): Promise<LockState | undefined> {
  try {
    const file = await openToRead(host, path);
    try {
      const text = await file.readFile('utf8');
      const { ino, mtimeMs } = await file.stat();
      return { holder: parseHolder(text), ino, version: `${mtimeMs} ${text}` };
    } finally {
      await file.close();
    }
  } catch (error) {
    return codeOf(error) === 'ESTALE' ? undefined : ignoreAbsent(error);
  }
}

function parseHolder(text: string): Holder | undefined {
  try {
    const holder = JSON.parse(text) as Holder;
    const { pid, host, started } = holder;
    return Number.isInteger(pid) && pid > 0 && typeof host === 'string' && typeof started === 'number' ? holder : undefined;
  } catch {
    return undefined;
  }
}

/** Describes who holds a lock. Undefined if it is stale, or was released meanwhile. */
export async function whyHeld(host: FolderHost, path: string, state: LockState): Promise<string | undefined> {
  const { holder } = state;
  const isAlive = holder && (await askSystem(host, path, holder, state.ino));
  if (isAlive === false) return undefined;
  if (isAlive === true) return describe(holder!, host.identity);
  if (holder !== undefined && holder.beats !== true) {
    return `${describe(holder, host.identity)}. If it no longer uses the directory, delete ${path}`;
  }
  // Polls are counted instead of timed, because a pause of the whole machine is no silence.
  for (let waited = 0; waited < (holder === undefined ? WRITING_MS : SILENCE_MS); waited += POLL_MS) {
    await delay(POLL_MS);
    const current = await readLock(host, path);
    if (current?.version !== state.version) return current?.holder && describe(current.holder, host.identity);
  }
  return undefined;
}

/** Whether the holder is alive; undefined if only its heartbeat can tell. A process id that is in use proves nothing: ids are reused. */
export async function askSystem(host: FolderHost, path: string, holder: Holder, ino: number): Promise<boolean | undefined> {
  const { deno, identity: own } = host;
  if (deno !== undefined && holder.isSystemLocked === true) {
    if (await isLockedBySystem(deno, path)) return true;
    // A network file system may keep locks local to each machine.
    return isElsewhere(holder, own) ? undefined : false;
  }
  if (isElsewhere(holder, own)) return undefined;
  if (holder.pid === own.pid) {
    if (holder.fd === undefined && holder.started !== own.started) return false;
    if (holder.thread === own.thread) return holder.fd === undefined || inodeOf(host, holder.fd) === ino;
    // Threads share their descriptors, and those of a terminated one are usually closed.
    if (deno === undefined && holder.fd !== undefined && inodeOf(host, holder.fd) !== ino) return false;
  }
  if (!host.mayBeRunning(holder.pid)) return false;
  // The descriptors of a worker thread may outlive it.
  if (own.system === undefined || holder.thread !== undefined) return undefined;
  return (await hasOpen(host, holder, ino).catch(() => false)) || undefined;
}

function inodeOf({ syncFiles }: FolderHost, fd: number): number | undefined {
  try {
    return syncFiles.fstatSync(fd).ino;
  } catch {
    return undefined;
  }
}

/** Whether Linux shows that the process has the lock file open. That also holds while it is suspended, or its event loop is blocked. */
const hasOpen = async ({ files }: FolderHost, { pid, fd }: Holder, ino: number): Promise<boolean> =>
  Number.isInteger(fd) && (await files.stat(`/proc/${pid}/fd/${fd}`)).ino === ino;

async function isLockedBySystem(deno: DenoLike, path: string): Promise<boolean> {
  const file = await deno.open(path, { read: true, write: true }).catch(() => undefined);
  try {
    return (await file?.tryLock?.(false)) === false;
  } finally {
    file?.close();
  }
}

/** Whether the holder's process id belongs to another machine, container or boot. */
function isElsewhere(holder: Holder, own: ProcessIdentity): boolean {
  if (holder.system !== undefined && own.system !== undefined) return holder.system !== own.system;
  return holder.host !== own.host && holder.host !== '' && own.host !== '';
}

function describe(holder: Holder, own: ProcessIdentity): string {
  const user = `in use by process ${holder.pid}`;
  if (!isElsewhere(holder, own)) return holder.pid === own.pid ? 'already open in this process' : user;
  return `${user} ${holder.host === '' || holder.host === own.host ? 'in another container' : `on ${holder.host}`}`;
}
