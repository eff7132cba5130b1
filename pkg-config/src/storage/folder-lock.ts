// The lock of a folder: a file that names the process that has it open. A process that was killed leaves the file behind. So the
// next one checks whether that process can still be running. Deno's processes mostly may not check others, but can lock the file
// itself, and such a lock ends with its process.
//
// Two processes may find the same dead lock. Only one may remove it, or the second would remove the lock that the first has made
// since. So who removes a lock first takes another one, which is named after the dead process, and then looks again. A crash on the
// way leaves a file that keeps nobody out: that other lock is dead too then, and is removed in the same way.
//
// Process ids mean nothing in another container or on another machine. So the holder touches its lock every two seconds. Who cannot ask for
// the process watches the file: a lock that is not touched for six seconds is dead. A holder that was stopped for so long looks whether the
// lock is still its own before it writes again.
import { clearHostTimeout, elapsedMs, hostTimeout } from '../base/host-timers.js';
import { nodeModule } from '../base/node-modules.js';
import { StorageError } from '../base/storage-error.js';

type Files = typeof import('node:fs/promises');

/** Who holds a folder. */
interface Holder {
  readonly pid: number;
  /** The name of its machine or container. Empty where it may not be known. */
  readonly host: string;
  /** Where its process id means something: since which start of which machine, in which container. Only Linux tells. */
  readonly system?: string;
  /** Whether it touches its lock. */
  readonly beats?: boolean;
  /** When the process started, in epoch milliseconds. In a container every process may get the same id. */
  readonly started: number;
  /** Set in a worker thread, which can end while its process continues. */
  readonly thread?: number;
  /** Whether the file is locked by the system as well, for as long as the process lives. */
  readonly isSystemLocked?: boolean;
}

/** The part of Deno that is used here. */
interface DenoLike {
  readonly version: { readonly deno: string };
  open(path: string, options: { read: true; write: true }): Promise<DenoFile>;
}
interface DenoFile {
  /** Since 2.7. */
  tryLock?(exclusive: boolean): Promise<boolean>;
  close(): void;
}

const { Deno } = globalThis as { Deno?: DenoLike };

/** How long it may take to write a lock that has been made, where it cannot be made whole. */
const WRITING_MS = 200;

/** A holder touches its lock so often. */
const BEAT_MS = 2_000;
/** A lock that is not touched for so long is dead. */
const SILENCE_MS = 6_000;
/** Who watches a lock looks so often. */
const WATCH_MS = 250;

/** The modification times of dead locks that await removal, by path. They need not be watched again. */
const silentLocks = new Map<string, number | undefined>();

export class FolderLock {
  private timer: ReturnType<typeof hostTimeout> | undefined;
  private beat = elapsedMs();
  private isReleased = false;

  private constructor(
    private readonly files: Files,
    private readonly place: string,
    private readonly text: string,
    private readonly systemLock: DenoFile | undefined,
  ) {
    this.touchLater();
  }

  private touchLater(): void {
    this.timer = hostTimeout(() => {
      // If the folder is somebody else's by now, the next write will say so.
      (this.confirm() ?? this.touch()).then(() => !this.isReleased && this.touchLater()).catch(() => {});
    }, BEAT_MS);
    (this.timer as { unref?: () => void }).unref?.();
  }

  /**
   * To be awaited before each write, if there is something to await: this process was stopped for so long that others may have found it dead.
   *
   * @throws StorageError `taken` if one of them has the folder now
   */
  confirm(): Promise<void> | undefined {
    return elapsedMs() - this.beat < SILENCE_MS - BEAT_MS ? undefined : this.confirmAgain();
  }

  private async touch(): Promise<void> {
    const now = new Date();
    // Whoever may write to the folder may touch its files, but for a few disks. There, a process elsewhere finds the lock dead.
    await this.files.utimes(this.place, now, now).catch(() => {});
    this.beat = elapsedMs();
  }

  private async confirmAgain(): Promise<void> {
    if ((await textOf(this.files, this.place)) !== this.text) {
      const message = `another process took over the lock ${this.place} while this one was suspended`;
      throw new StorageError('taken', message);
    }
    await this.touch();
  }

  /**
   * Takes the lock of `folder`, a file at `place`.
   *
   * @throws StorageError that says who has the folder open
   */
  static async take(files: Files, place: string, folder: string): Promise<FolderLock> {
    return FolderLock.takeAs(await thisProcess(), files, place, folder);
  }

  private static async takeAs(own: Holder, files: Files, place: string, folder: string): Promise<FolderLock> {
    for (;;) {
      const lock = await FolderLock.make(files, place, folder, own);
      if (lock !== undefined) return lock;
      const dead = await textOfDead(files, place, folder, own);
      // Given up just then.
      if (dead === undefined) continue;
      const removal = await FolderLock.takeAs(own, files, `${place}.${deadName(dead)}`, folder);
      try {
        // Nobody else may remove a lock of this process now. So if it is still there, it stays until it is removed here.
        if ((await textOfDead(files, place, folder, own)) === dead) await files.rm(place, { force: true });
      } finally {
        silentLocks.delete(place);
        await removal.release();
      }
    }
  }

  /** Makes the file unless there is one. It is written and locked under another name first, so that nobody finds it half made. */
  private static async make(files: Files, place: string, folder: string, own: Holder): Promise<FolderLock | undefined> {
    const draft = `${place}.${crypto.randomUUID()}`;
    const text = Deno === undefined ? JSON.stringify(own) : systemLockedText(own);
    let systemLock: DenoFile | undefined;
    try {
      await files.writeFile(draft, text);
      systemLock = Deno && (await lockedBySystem(Deno, draft, folder));
      await files.link(draft, place);
      return new FolderLock(files, place, text, systemLock);
    } catch (error) {
      systemLock?.close();
      if (error instanceof StorageError) throw error;
      if (codeOf(error) === 'EEXIST') return undefined;
      return await FolderLock.makeInPlace(files, place, folder, own);
    } finally {
      await files.rm(draft, { force: true });
    }
  }

  /** The same on a disk that cannot give a file a second name. */
  private static async makeInPlace(files: Files, place: string, folder: string, own: Holder): Promise<FolderLock | undefined> {
    const text = JSON.stringify(own);
    try {
      await files.writeFile(place, text, { flag: 'wx' });
    } catch (error) {
      if (codeOf(error) === 'EEXIST') return undefined;
      throw error;
    }
    if (Deno === undefined) return new FolderLock(files, place, text, undefined);
    const systemLock = await lockedBySystem(Deno, place, folder);
    // Said only now: others would take a file that is not locked yet for one that was left behind.
    const lockedText = systemLockedText(own);
    await files.writeFile(place, lockedText);
    return new FolderLock(files, place, lockedText, systemLock);
  }

  async release(): Promise<void> {
    this.isReleased = true;
    clearHostTimeout(this.timer);
    // Somebody may have deleted the file by hand, and another process may have made its own.
    if ((await textOf(this.files, this.place)) === this.text) await this.files.rm(this.place, { force: true });
    this.systemLock?.close();
  }
}

const systemLockedText = (own: Holder): string => JSON.stringify({ ...own, isSystemLocked: true });

/** @throws StorageError if this Deno cannot lock files */
async function lockedBySystem(deno: DenoLike, place: string, folder: string): Promise<DenoFile> {
  const file = await deno.open(place, { read: true, write: true });
  if ((await file.tryLock?.(true)) === true) return file;
  file.close();
  throw new StorageError(
    'failed',
    `Deno ${deno.version.deno} cannot lock the database directory ${folder}: use Deno 2.7 or later`,
  );
}

/** Whether a process of Deno's that has locked the file is still there. */
async function isLockedBySystem(deno: DenoLike, place: string): Promise<boolean> {
  const file = await deno.open(place, { read: true, write: true }).catch(() => undefined);
  try {
    return (await file?.tryLock?.(false)) === false;
  } finally {
    file?.close();
  }
}

async function thisProcess(): Promise<Holder> {
  const own = { pid: process.pid, started: Math.round(performance.timeOrigin), beats: true };
  systemId ??= readSystemId();
  const system = await systemId;
  const host = await hostName();
  const { isMainThread, threadId } = await nodeModule('node:worker_threads');
  return { ...own, host, ...(system !== undefined && { system }), ...(!isMainThread && { thread: threadId }) };
}

let systemId: Promise<string | undefined> | undefined;

/** Where the ids of processes are those of this one. */
async function readSystemId(): Promise<string | undefined> {
  try {
    const files = await nodeModule('node:fs/promises');
    const [start, processes] = await Promise.all([
      files.readFile('/proc/sys/kernel/random/boot_id', 'utf8'),
      files.readlink('/proc/self/ns/pid'),
    ]);
    return `${start.trim()} ${processes}`;
  } catch {
    return undefined;
  }
}

/** Deno may be told to keep the name to itself. */
async function hostName(): Promise<string> {
  try {
    return (await nodeModule('node:os')).hostname();
  } catch {
    return '';
  }
}

const codeOf = (error: unknown): string | undefined => (error as { code?: string }).code;

/** What a lock says; undefined if there is none. */
async function textOf(files: Files, place: string): Promise<string | undefined> {
  try {
    return await files.readFile(place, 'utf8');
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined;
    throw error;
  }
}

/**
 * What a lock says whose holder cannot be running any more; undefined if there is no lock now.
 *
 * @throws StorageError if the holder may be running
 */
async function textOfDead(files: Files, place: string, folder: string, own: Holder): Promise<string | undefined> {
  const text = await textOf(files, place);
  if (text === undefined) return undefined;
  const holder = holderIn(text);
  if (holder === undefined) {
    // Somebody may be between making the file and writing it; who has died there will not go on.
    await new Promise((resolve) => setTimeout(resolve, WRITING_MS));
    return (await textOf(files, place)) === text ? text : textOfDead(files, place, folder, own);
  }
  const reason = await whyHeld(holder, own, place, files);
  if (reason !== undefined) throw new StorageError('busy', `the database directory ${folder} is ${reason}`);
  return text;
}

/** A name for a lock that was left behind, the same for all who find it. */
function deadName(text: string): string {
  const holder = holderIn(text);
  return holder === undefined ? 'unread' : `${holder.pid}-${holder.started}`;
}

function holderIn(text: string): Holder | undefined {
  try {
    const holder = JSON.parse(text) as Partial<Holder>;
    const { pid, host, started } = holder;
    const isWhole = Number.isInteger(pid) && pid! > 0 && typeof host === 'string' && typeof started === 'number';
    return isWhole ? (holder as Holder) : undefined;
  } catch {
    return undefined;
  }
}

/** What the holder of a lock keeps others out by; undefined if it cannot be running any more. */
async function whyHeld(holder: Holder, own: Holder, place: string, files: Files): Promise<string | undefined> {
  if (Deno !== undefined && holder.isSystemLocked === true) {
    return (await isLockedBySystem(Deno, place)) ? `in use by process ${holder.pid}` : undefined;
  }
  const unless = `If it no longer uses the directory, delete ${place}`;
  const isSystemKnown = holder.system !== undefined && own.system !== undefined;
  const isElsewhere = isSystemKnown
    ? holder.system !== own.system
    : holder.host !== own.host && holder.host !== '' && own.host !== '';
  if (isElsewhere && holder.beats === true) {
    const where = holder.host === '' || holder.host === own.host ? 'in another container' : `on ${holder.host}`;
    return (await isTouched(files, place)) ? `in use by process ${holder.pid} ${where}` : undefined;
  }
  if (isElsewhere) return `in use by process ${holder.pid} on ${holder.host}. ${unless}`;
  const isOwnProcess = holder.pid === own.pid;
  if (isOwnProcess ? holder.started !== own.started : !isRunning(holder.pid)) return undefined;
  // Only its heartbeat shows whether another worker thread is still running.
  const isOtherWorker = holder.thread !== undefined && !(isOwnProcess && holder.thread === own.thread);
  if (isOtherWorker && !(await isTouched(files, place))) return undefined;
  return isOwnProcess ? 'already open in this process' : `in use by process ${holder.pid}. ${unless}`;
}

/** Whether the holder of a lock gives a sign of life. Its clock may be another, so only the change counts. */
async function isTouched(files: Files, place: string): Promise<boolean> {
  const touched = async () => (await files.stat(place).catch(() => undefined))?.mtimeMs;
  const first = await touched();
  if (first === silentLocks.get(place)) return false;
  for (const began = elapsedMs(); elapsedMs() - began < SILENCE_MS; ) {
    await new Promise((resolve) => hostTimeout(resolve, WATCH_MS));
    const now = await touched();
    // Given up meanwhile: it is no lock any more.
    if (now === undefined) return false;
    if (now !== first) return true;
  }
  silentLocks.set(place, first);
  return false;
}

/** Whether a process is there, as far as this one may know: what it may not ask about counts as running. */
function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return codeOf(error) !== 'ESRCH';
  }
}
