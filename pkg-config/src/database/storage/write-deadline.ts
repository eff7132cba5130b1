// The deadline of storage writes. One that exceeds it is *hung*: it cannot be cancelled, and may take effect at any later time.

import { StorageError } from '../../base/storage-error.js';
import { RATE_LIMITED_MS, rateLimit } from './rate-limit.js';
import { SLOW_WRITE_MS, type TimedWrite, WriteTimer } from './write-timer.js';

export interface DeadlineSettings {
  readonly name: string;
  readonly readTimeoutMs: number;
  readonly host: { readonly isRequestScoped: boolean; readonly hasTimers: boolean };
}

/** Key material and the archive's progress. No action of the engine writes them, so their callers have to get the timeout. */
const OUTSIDE_ACTIONS = /\/(key|next-key|archive|ballot\/[^/]+)$/;

/** The pieces of a trial write: see `Reserve.hasFreeSpace`. */
const TRIAL = /\/reserve\/4[0-9a-f]{7}$/;

/** By exclusive storage and database name, the last deadline that was exceeded. */
const exceeded = new WeakMap<object, Map<string, WriteDeadline>>();

export function timeoutError(call: 'read' | 'write', key: string, ms: number): StorageError {
  const message = `a ${call} of "${key}" timed out: the storage did not respond within ${ms} ms (readTimeoutMs)`;
  return new StorageError('failed', message, { cause: Object.assign(new Error(message), { name: 'TimeoutError' }) });
}

export interface WatchedWrite extends TimedWrite {
  /** Its deadline. */
  readonly timeoutMs: number;
}

export class WriteDeadline {
  /** Set while a write is hung, and for good if the database was closed meanwhile. */
  error: StorageError | undefined;
  /** Called when {@link error} has changed. */
  onChange: ((hasSucceeded?: boolean) => void) | undefined;
  /** Whether a hung write keeps its own outcome. Otherwise it rejects, as do all writes until it settles. */
  keepsOutcome = false;
  protected readonly hung = new Set<object>();
  readonly #slow = new Set<object>();
  readonly #timer: WriteTimer;
  readonly #waiters = new Set<(error: unknown) => void>();
  #inFlight = 0;
  /** Set if it was closed during a hung write. */
  #onDrained: (() => void) | undefined;

  /** `exclusive` identifies the storage if only its lock keeps a late write from the next owner. */
  constructor(
    private readonly settings: DeadlineSettings,
    readonly exclusive?: object,
  ) {
    this.#timer = new WriteTimer(settings.host.hasTimers);
  }

  /** A lock does not exclude the databases that share its storage object. @throws StorageError `busy` */
  static rejectIfHung(storage: object, name: string): void {
    const deadline = exceeded.get(storage)?.get(name);
    if (deadline?.error && deadline.#inFlight > 0)
      throw new StorageError('busy', `the database "${name}" is locked until a write settles: ${deadline.error.message}`);
  }

  /** Whether a write has exceeded {@link SLOW_WRITE_MS}, and is not hung yet. */
  get isSlow(): boolean {
    return this.#slow.size > 0;
  }

  /** The writes of a cancelled Worker request never settle, and their timers never fire. */
  forgetSlow(): void {
    this.#slow.clear();
  }

  protected get timeoutMs(): number {
    return this.settings.readTimeoutMs;
  }

  run<Result>(key: string, start: () => Promise<Result>): Promise<Result> {
    if (!this.exclusive && TRIAL.test(key)) return this.#runTrial(key, start());
    if (this.keepsOutcome && !OUTSIDE_ACTIONS.test(key)) return this.#watch(key, start());
    return new Promise((resolve, reject) => (this.error ? reject(this.error) : this.#watch(key, start(), resolve, reject)));
  }

  /** Its timeout begins no outage, because the commit that ends one would take the database from its owner. */
  #runTrial<Result>(key: string, started: Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      const write = { ms: this.timeoutMs, expire: () => reject(timeoutError('write', key, write.ms)) };
      this.#timer.add(write);
      void Promise.resolve(started)
        .then(resolve, reject)
        .then(() => this.#timer.remove(write));
    });
  }

  /** For a write of the engine that returns undefined if it has finished, and then needs no deadline. */
  runDirect(key: string, start: () => Promise<void> | undefined): Promise<void> | undefined {
    const started = start();
    return started && this.#watch(key, started);
  }

  #watch<Result>(
    key: string,
    started: Promise<Result>,
    resolve?: (result: Result) => void,
    reject?: (error: unknown) => void,
  ): Promise<Result> {
    const promise = Promise.resolve(started);
    const { responses } = rateLimit;
    const { timeoutMs } = this;
    let isSlow = false;
    const write = {
      timeoutMs,
      ms: Math.min(timeoutMs, SLOW_WRITE_MS),
      expire: (): void => {
        if (!isSlow && timeoutMs > SLOW_WRITE_MS) {
          isSlow = true;
          this.#slow.add(write);
          write.ms = timeoutMs - SLOW_WRITE_MS;
          return void this.#timer.add(write);
        }
        if (rateLimit.responses > responses && write.timeoutMs < RATE_LIMITED_MS) {
          write.ms = write.timeoutMs = RATE_LIMITED_MS;
          return void this.#timer.add(write);
        }
        this.#slow.delete(write);
        this.hung.add(write);
        if (this.error === undefined) this.#begin(timeoutError('write', key, write.timeoutMs));
        reject?.(this.error);
      },
    };
    const end = (hasSucceeded: boolean): void => {
      this.#timer.remove(write);
      if (isSlow) this.#slow.delete(write);
      if (--this.#inFlight === 0) this.#onDrained?.();
      this.onSettled(write, key, hasSucceeded);
    };
    this.#inFlight += 1;
    promise.then(
      (result) => {
        resolve?.(result);
        end(true);
      },
      (error) => {
        reject?.(error);
        end(false);
      },
    );
    this.#timer.add(write);
    return promise;
  }

  #begin(error: StorageError): void {
    const { exclusive, settings } = this;
    if (exclusive) exceeded.set(exclusive, new Map(exceeded.get(exclusive)).set(settings.name, this));
    this.setError(error);
    for (const reject of this.#waiters) reject(error);
  }

  protected onSettled(write: WatchedWrite, _key: string, hasSucceeded: boolean): void {
    if (this.hung.delete(write) && this.hung.size === 0) this.setError(undefined, hasSucceeded);
  }

  protected setError(error: StorageError | undefined, hasSucceeded?: boolean): void {
    if (this.#onDrained !== undefined) return;
    this.error = error;
    this.onChange?.(hasSucceeded);
  }

  /** Settles like `work`, but rejects as soon as a write is hung. */
  unlessHung<Result>(work: Result | Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (this.error) reject(this.error);
      else this.#waiters.add(reject);
      void Promise.resolve(work)
        .then(resolve, reject)
        .then(() => this.#waiters.delete(reject));
    });
  }

  /** Calls `release`. During a hung write it does not wait for that, and without a fence it postpones it until all writes have settled. */
  close(release: () => Promise<void>): Promise<void> | undefined {
    this.#timer.close();
    this.onChange = undefined;
    this.keepsOutcome = false;
    if (this.error === undefined) return release();
    const releaseQuietly = (): void => void release().catch(() => {});
    this.#onDrained = this.exclusive ? releaseQuietly : () => {};
    return void (this.exclusive ?? releaseQuietly());
  }
}
