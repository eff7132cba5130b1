// The waits of a database in a Durable Object. `blockConcurrencyWhile()` and `transaction()` are *critical sections*: a timer that was set
// outside one cannot fire within it, and blocks all later timers. So a request must not depend on a timer, and a critical section must not
// find one of ours. See "Critical sections" in docs/internals/durable-objects.md.
import { deferred } from '../../base/deferred.js';
import { clearHostTimeout, elapsedMs, hostTimeout } from '../../base/host-timers.js';
import { isWorkerd } from '../../base/workerd.js';
import type { Pauses } from '../../database/options/host.js';
import type { Settings } from '../../database/options/options.js';

/** On SQLite, work advances in microtasks, and makes a storage call at least this often. */
const QUIET_MICROTASKS = 256;

const MB = 2 ** 20;
/** Jobs let requests run after so much work. They count bytes, because a hosted object's clock stands still while it computes. */
const SLICE_BYTES = 2 * MB;
/** After so much, they wait for an incoming event. A timer does not renew the CPU limit. */
const INVOCATION_BYTES = 32 * MB;
/** They continue without one after this time: the application may have deleted or overridden the alarm. */
export const ALARM_TIMEOUT_MS = 5_000;

interface Timer {
  readonly dueAt: number;
  /** Undefined while it is suspended. */
  id: ReturnType<typeof hostTimeout> | undefined;
  fire(): void;
}

export class ObjectPauses implements Pauses {
  readonly limits = { mergedBytes: 8 * MB, deletedBytes: 64 * MB };
  /** Sets the alarm, and resolves in the next invocation. Only a `SnowglobeObject` has it. */
  nextInvocation: (() => Promise<void>) | undefined;
  /** Counts the storage calls that have ended. */
  calls = 0;
  /** Set once the object has started, if all its critical sections pass through {@link around}. */
  isWatched = false;
  /** The critical sections that are open or requested. */
  #sections = 0;
  readonly #timers = new Set<Timer>();
  /** The waits that a request may depend on, and those of jobs. */
  readonly #sleepers = { needed: new Set<() => void>(), jobs: new Set<() => void>() };
  /** The functions that repeat the pending calls of {@link sync}. */
  readonly #syncs = new Set<() => void>();
  /** Resolves to whether the memory waiters have made progress. */
  #quiet: Promise<boolean> | undefined;
  #waiters = 0;
  #previousWaiters = Number.POSITIVE_INFINITY;
  #sliceBytes = 0;
  #invocationBytes = 0;

  get hasAlarm(): boolean {
    return this.nextInvocation !== undefined;
  }

  get isInSection(): boolean {
    return this.isWatched && this.#sections > 0;
  }

  /** Runs a method of the host that opens a critical section. The timers are suspended until none is left. */
  around<Result>(open: () => Promise<Result>): Promise<Result> {
    const ended = open();
    this.#sections += 1;
    this.#resetTimers();
    return ended.finally(() => {
      this.#sections -= 1;
      this.#resetTimers();
      // An enclosing section may be waiting.
      this.interrupt();
    });
  }

  #resetTimers(): void {
    for (const timer of this.#timers) {
      clearHostTimeout(timer.id);
      timer.id = this.#sections > 0 ? undefined : hostTimeout(timer.fire, Math.max(timer.dueAt - elapsedMs(), 0));
    }
  }

  /** A timeout that blocks no timer of a critical section. Returns the function that cancels it. */
  timeout(call: () => void, ms: number): () => void {
    const cancel = (): void => {
      if (this.#timers.delete(timer)) clearHostTimeout(timer.id);
    };
    const fire = (): void => {
      this.#timers.delete(timer);
      call();
    };
    const timer: Timer = { dueAt: elapsedMs() + ms, id: hostTimeout(fire, ms), fire };
    this.#timers.add(timer);
    return cancel;
  }

  delay(ms: number): Promise<void> {
    return new Promise((resolve) => this.timeout(resolve, ms));
  }

  /** To be called for each request, which may be inside a critical section. */
  interrupt(includesJobs = false): void {
    const { needed, jobs } = this.#sleepers;
    this.#previousWaiters = Number.POSITIVE_INFINITY;
    if (needed.size > 0) for (const wake of needed) wake();
    if (includesJobs) for (const wake of jobs) wake();
  }

  /** Waits for the disk. Unlike other storage calls, that lets a critical section open, which then holds back the result. */
  sync(storage: { sync(): Promise<void> }): Promise<void> {
    const { promise, resolve, reject } = deferred();
    const start = (): void => void storage.sync().then(resolve, reject);
    start();
    this.#syncs.add(start);
    return promise.finally(() => this.#syncs.delete(start));
  }

  /** To be called inside a critical section that depends on work from outside. */
  repeatSyncs(): void {
    for (const start of this.#syncs) start();
  }

  /** Waits for another object. The next request ends the wait early. */
  sleep(ms: number, sleepers = this.#sleepers.needed, until?: Promise<void>): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        cancel();
        sleepers.delete(wake);
        resolve();
      };
      const cancel = this.timeout(wake, ms);
      sleepers.add(wake);
      void until?.then(wake);
    });
  }

  /** To be called when an incoming event has renewed the CPU limit. */
  noteInvocation(): void {
    this.#invocationBytes = 0;
  }

  get #mayYield(): boolean {
    return this.isWatched && this.#sections === 0;
  }

  yieldJob(bytes: number): Promise<void> | undefined {
    this.#sliceBytes += bytes;
    this.#invocationBytes += bytes;
    if (this.#sliceBytes < SLICE_BYTES || !this.#mayYield) return undefined;
    return this.#endSlice();
  }

  async #endSlice(): Promise<void> {
    const { jobs } = this.#sleepers;
    if (this.#invocationBytes >= INVOCATION_BYTES && this.nextInvocation !== undefined) {
      await this.sleep(ALARM_TIMEOUT_MS, jobs, this.nextInvocation());
      this.noteInvocation();
    }
    // The event that has ended that wait goes first.
    if (this.#mayYield) await this.sleep(0, jobs);
    this.#sliceBytes = 0;
  }

  /** The object's own work holds the memory if the waiters become fewer each time that work has ended. That wait needs no timer. */
  async awaitMemory(ms: number): Promise<void> {
    this.#waiters += 1;
    this.#quiet ??= this.#whenQuiet();
    if (!(await this.#quiet)) await this.sleep(ms);
  }

  async #whenQuiet(): Promise<boolean> {
    for (let quiet = 0, seen = this.calls; quiet < QUIET_MICROTASKS; seen = this.calls) {
      await undefined;
      quiet = seen === this.calls ? quiet + 1 : 0;
    }
    const hasProgress = this.#waiters < this.#previousWaiters;
    this.#previousWaiters = this.#waiters;
    this.#waiters = 0;
    this.#quiet = undefined;
    return hasProgress;
  }
}

const byStorage = new WeakMap<object, ObjectPauses>();

/** The pauses of a `ctx.storage`. All its databases share them. */
export function pausesOf(storage: object): ObjectPauses {
  if (!byStorage.has(storage)) byStorage.set(storage, new ObjectPauses());
  return byStorage.get(storage)!;
}

/** A stand-in for `ctx.storage` in another runtime has no critical sections. */
export const withPauses = (settings: Settings, storage: object): Settings =>
  isWorkerd ? { ...settings, host: { ...settings.host, pauses: pausesOf(storage) } } : settings;
