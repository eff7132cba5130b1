// A handle that does not own the directory. It watches the lock file, stays connected to its holder, and takes the lock once that is gone.
import { backgroundTimeout, clearHostTimeout, delay, elapsedMs } from '../../base/host-timers.js';
import { StorageError, storageError } from '../../base/storage-error.js';
import { askSystem, type LockState, readLock, SILENCE_MS } from '../directory/folder-holder.js';
import { codeOf } from '../directory/folder-host.js';
import { LOCK, named } from '../directory/folder-lock.js';
import { addressesOf, connectTo, isSocketFile, isToken, type SocketHost, socketError } from './address.js';
import { Link } from './link.js';
import type { Term } from './term.js';

const POLL_MS = 500;
/** Without a connection, each poll waits so much longer than the last. */
const BACKOFF_MS = 10;
/** A waiting handle repeats its demand every second. */
const DEMAND_MS = 2_000;
/** A tool waits so many polls for a successor, about two seconds. */
const VACANT_POLLS_MAX = 20;

export interface CandidateSite {
  readonly host: SocketHost;
  readonly root: string;
  readonly announcement: string;
  /** Set for a tool, which never takes the lock. */
  readonly isTool: boolean;
  isRemoved(): boolean;
  /** `stale` is the version of a lock file that may be replaced. @throws StorageError `busy` */
  take(stale: string | undefined): Promise<Term>;
  /** Runs the handshake, and resolves when the link is closed. */
  follow(link: Link, token: string): Promise<void>;
  /** Fails the requests that wait. */
  stall(cause: StorageError): void;
}

export class Candidate {
  /** Why the owner could not be joined or replaced, unless it is just unresponsive. */
  failure: StorageError | undefined;
  #link: Link | undefined;
  /** Settles once the last link is closed, and its proof is removed. */
  #following: Promise<void> | undefined;
  /** That of the last owner that accepted a connection. */
  #token: string | undefined;
  #silence = { version: '', ms: 0, polledAt: 0 };
  #demandedAt = Number.NEGATIVE_INFINITY;
  #taking: Promise<unknown> | undefined;
  #unconnectedPolls = 0;
  #wake = (): void => {};

  constructor(
    private readonly site: CandidateSite,
    private readonly isOpening: () => boolean,
  ) {}

  /** Resolves with the lock, or with undefined if the database was removed. Only an opening and an abort reject. */
  async run(signal: AbortSignal): Promise<Term | undefined> {
    signal.addEventListener('abort', () => this.#wake());
    try {
      for (;;) {
        signal.throwIfAborted();
        if (this.site.isRemoved()) return undefined;
        const term = await this.#poll(signal).catch((error) => {
          this.failure = storageError(named(this.site.root), error);
        });
        if (term !== undefined) return term;
        if (!signal.aborted && !(this.failure && this.isOpening())) await this.#sleep();
        if (this.failure && this.isOpening()) throw this.failure;
      }
    } finally {
      this.#link?.destroy();
      await this.#following;
    }
  }

  /** Reports that a caller waits for an unresponsive owner. Resolves after a takeover in progress, which must not count as a timeout. */
  async demand(): Promise<undefined> {
    this.#demandedAt = elapsedMs();
    this.#wake();
    await this.#taking;
    return delay(0);
  }

  /** Whether it is connected to an owner whose last heartbeat was less than `ms` ago. */
  hasOwnerWithin(ms: number): boolean {
    return this.#link?.isOpen === true && this.#silence.ms < ms;
  }

  async #sleep(): Promise<void> {
    const ms = this.#link?.isOpen ? POLL_MS : Math.min(++this.#unconnectedPolls * BACKOFF_MS, POLL_MS);
    const timer = backgroundTimeout(() => this.#wake(), ms);
    await new Promise<void>((resolve) => (this.#wake = resolve));
    clearHostTimeout(timer);
  }

  get #path(): string {
    return this.site.host.paths.join(this.site.root, LOCK);
  }

  async #poll(signal: AbortSignal): Promise<Term | undefined> {
    const { host, announcement, isTool } = this.site;
    const state = await readLock(host, this.#path);
    const holder = state?.holder;
    const isSilent = this.#isSilent(state?.version ?? '');
    if (holder !== undefined && holder.token !== this.#token) this.#link?.destroy();
    const token = holder?.followers === announcement && isToken(holder.token) ? holder.token : undefined;
    let isGone = false;
    if (!this.#link?.isOpen && token !== undefined) isGone = await this.#connect(token, holder!.sockets);
    const isConnected = this.#link?.isOpen === true;
    if (isTool) return isConnected ? undefined : this.#noteVacancy();
    if (signal.aborted) return undefined;
    if (isConnected) return isSilent && elapsedMs() - this.#demandedAt < DEMAND_MS ? this.#take(state) : undefined;
    // An owner that cannot be followed is treated as without the option.
    if (holder === undefined || (token === undefined && this.isOpening())) return this.#take(undefined);
    const isAlive = !isGone && ((await askSystem(host, this.#path, holder, state!.ino)) ?? !(isSilent && holder.beats));
    return isAlive ? undefined : this.#take(state);
  }

  #isSilent(version: string): boolean {
    const [last, polledAt] = [this.#silence, elapsedMs()];
    // A pause of this process, or of the whole machine, is no silence.
    const ms = version === last.version ? last.ms + Math.min(polledAt - last.polledAt, 2 * POLL_MS) : 0;
    this.#silence = { version, ms, polledAt };
    return ms >= SILENCE_MS;
  }

  /** Returns true if an owner has stopped listening. That also detects a terminated thread, and a process that nobody has reaped. */
  async #connect(token: string, sockets: unknown): Promise<boolean> {
    // Anybody could bind an address that the owner has not, and relay the handshake.
    const path = addressesOf(token).find((address) => Array.isArray(sockets) && sockets.includes(address));
    if (path === undefined) return false;
    await this.#following;
    let link: Link;
    try {
      link = new Link(await connectTo(this.site.host, path), false);
    } catch (cause) {
      const error = socketError(cause);
      if (error.reason === 'denied') throw error;
      return token === this.#token && ['ECONNREFUSED', 'ENOENT'].includes(codeOf(cause));
    }
    [this.#link, this.#token] = [link, token];
    this.#following = this.site.follow(link, token).then(
      () => {
        [this.failure, this.#unconnectedPolls] = [undefined, 0];
        this.#wake();
      },
      (error) => {
        link.destroy();
        if (error instanceof StorageError) this.failure = error;
        if (this.failure && this.isOpening()) this.#wake();
        // The owner responds to each attempt, so the requests would never time out.
        else if (error.reason === 'key') this.site.stall(error);
      },
    );
    return false;
  }

  #noteVacancy(): undefined {
    const error = new StorageError('busy', `${named(this.site.root)} has no owner that accepts followers`);
    if (this.isOpening()) throw error;
    if (this.#unconnectedPolls >= VACANT_POLLS_MAX) this.site.stall(error);
  }

  async #take(stale: LockState | undefined): Promise<Term | undefined> {
    const { host, announcement } = this.site;
    const taking = this.site.take(stale?.version);
    this.#taking = taking.catch(() => {});
    try {
      const term = await taking;
      const token = stale?.holder?.token;
      for (const path of isToken(token) ? addressesOf(token).filter(isSocketFile) : []) host.files.unlink(path).catch(() => {});
      return term;
    } catch (error) {
      const { reason } = error as StorageError;
      if (reason === 'taken') return undefined;
      if (reason !== 'busy') throw error;
      // Another candidate may have won.
      const holder = (await readLock(host, this.#path))?.holder;
      if (holder === undefined || holder.followers === announcement) return undefined;
      // Or it is about to replace a dead owner's lock.
      if ((error as { isContended?: true }).isContended) return undefined;
      throw error;
    }
  }
}
