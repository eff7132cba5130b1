// The clocks of a region: the host's, a virtual one that advances only as far as requests need, and a custom function. A clock reports the
// time and wakes the session at a deadline; it never calls the engine.
//
// A region's time is monotonic, so it leads the date once the host's clock was set back: see docs/internals/storage.md.
// A fake or virtual time differs from the application's. So each clock also reports the callers' time.
// Timestamps that callers supply (a TTL, the date of a signature) refer to their clock.

import { hostIdle } from './host-timers.js';
import { isSettling } from './settle-order.js';
import { WeakTimer } from './weak-timer.js';

/** A virtual clock with a chosen start time. */
export interface VirtualClockOption {
  /** The start time: a Date or epoch milliseconds. */
  virtual: Date | number;
}

/**
 * A database's clock.
 *
 * - `'real'` follows `Date`, including a test runner's fake `Date`. Only a real correction of the system clock sets it back. If a test
 *   installs an earlier `Date` and later restores the real one, the database ignores both jumps, and advances with whichever is
 *   current.
 * - `'virtual'` starts at {@link virtualEpochMs}. A persistent database resumes from its stored time.
 * - `{ virtual: start }` is a virtual clock with another start time.
 * - A function returns the time in epoch milliseconds.
 *
 * `db.cluster.advance()` moves a virtual clock. Otherwise it advances only as far as an awaited call needs: for network latency, a
 * fault's `delayMs`, or `db.cluster.recovered()`.
 *
 * A TTL that is earlier than a virtual clock's start counts relative to real time, so it can be computed from `Date`. Reopening a
 * persistent database restarts that interval.
 */
export type ClockOption = 'real' | 'virtual' | VirtualClockOption | (() => number);

/** The default start time of a virtual clock: 2030-01-01T00:00:00Z. */
export const virtualEpochMs = 1_893_456_000_000;

/** The maximum delay of one timer. Hosts treat delays of 2^31 ms or more as zero. */
const timerMsMax = 0x7fff_ffff;

export interface Clock {
  /** Whether it is the host's clock. */
  readonly isReal?: boolean | undefined;
  /** Whether it is, and no fake timers had replaced it at the last `now()`. */
  readonly isHost?: boolean | undefined;
  /** The region's time, in epoch milliseconds. */
  now(): number;
  /** How far that is ahead of the region's date, as of the last `now()`. */
  readonly leadMs: number;
  /** The callers' time: `Date.now()`, or the result of their clock function. */
  callersNow(): number;
  /** A caller's timestamp before this second refers to the callers' clock; a later one to the region's. */
  readonly callersUntilSeconds: number;
  /** How many seconds the region's date is ahead of the callers', as of the last `now()`. */
  readonly aheadSeconds: number;
  /**
   * Calls `due` at `deadline`. A later call replaces an earlier one. `needed` means that a request waits for it: only then does a virtual
   * clock advance and a timer keep the process alive. With `waitsForIdle`, a virtual clock advances only when the application is idle.
   */
  schedule(deadline: number, needed: boolean, due: () => void, waitsForIdle?: boolean): void;
  cancel(): void;
  /**
   * If set, it receives the deadlines that no request waits for, and the clock sets no timer for them. While a request waits, it still
   * receives those of TTL sweeps and backfills.
   */
  onIdleDeadline?: ((deadline: number) => void) | undefined;
  /**
   * Marks the database as observed by the application, until the returned function is called. Otherwise a deadline that no request waits for
   * does not keep the database from being garbage collected.
   */
  retain(): () => void;
  /** Continues from the date, for an engine that has just been loaded. Otherwise the lead would elapse for it at once. */
  dropLead?(): void;
  /** Advances a virtual clock. @throws Error for any other clock */
  advanceTo(time: number): void;
  /** The pause before a virtual clock advances to the deadline of a waiting request. */
  pause?: () => Promise<void>;
  /** An independent clock of the same kind that continues from the current time. */
  fork(): Clock;
}

/** Creates the clock of a region whose time is `regionMs`, which is 0 for a new region. */
export function makeClock(option: ClockOption, regionMs: number): Clock {
  const startMs = virtualStart(option);
  if (startMs === undefined) return new TimerClock(callersClock(option), regionMs);
  return new VirtualClock(Math.max(startMs, regionMs), startMs);
}

/** A virtual clock that advances only when the application is idle: see {@link hostIdle}. */
export function idleClock(startMs: number): Clock {
  return new VirtualClock(startMs, startMs, hostIdle);
}

/** The initial state of the clock, which the engine needs when it loads a region from storage. */
export interface ClockStart {
  readonly startMs: number;
  /** Whether to continue from the stored time, if that is later. */
  readonly goesOn: boolean;
  readonly callersNowMs?: number;
  readonly callersUntilSeconds: number;
  /** Set on the host's clock. If that is further behind the stored time, it was set back. */
  readonly skewMs?: number;
  /** Stored TTL values keep their distance from a stored time that is ahead, if that is at least this. */
  readonly shiftsTtlFromMs?: number;
}

/** The date of a region. */
export const dateOf = (clock: Clock): number => clock.now() - clock.leadMs;

/** The wait for a stored deadline that was at most `maxMs` away. One far beyond that is from before a correction of the clock, and is due. */
export function timeUntil(deadline: number, maxMs: number, now = Date.now()): number {
  const ms = deadline - now;
  return Number.isFinite(ms) && ms > 2 * maxMs ? 0 : ms;
}

/** Whether the fake timers of Jest, Vitest, Sinon or Node have replaced `Date`. */
const isFakeDate = (): boolean =>
  'clock' in Date || 'isFake' in Date || 'isMock' in Date || /MockDate/.test((Date as DateConstructor).name);

export function clockStart(option: ClockOption): ClockStart {
  const clock = makeClock(option, 0);
  const { callersUntilSeconds } = clock;
  try {
    const start = { startMs: clock.now(), goesOn: option === 'virtual', callersNowMs: clock.callersNow(), callersUntilSeconds };
    if (!clock.isReal || isFakeDate()) return start;
    // A TTL is a date, unless a virtual clock has stored it.
    return { ...start, skewMs: 1000, shiftsTtlFromMs: start.startMs < virtualEpochMs ? virtualEpochMs : timeMsMax };
  } catch {
    // The clock function does not work yet. The first request reports the error.
    return { startMs: 0, goesOn: true, callersUntilSeconds };
  }
}

export const isVirtual = (option: ClockOption): boolean => virtualStart(option) !== undefined;

/** The start time of a virtual clock; undefined for other clocks. */
function virtualStart(option: ClockOption): number | undefined {
  if (option === 'virtual') return virtualEpochMs;
  return typeof option === 'object' ? Number(option.virtual) : undefined;
}

/** Whether a value is a {@link ClockOption}. */
export function isClock(value: unknown): value is ClockOption {
  if (value === 'real' || value === 'virtual' || typeof value === 'function') return true;
  if (typeof value !== 'object' || value === null || Object.keys(value).join() !== 'virtual') return false;
  const { virtual } = value as { virtual: unknown };
  // A Date may come from another realm, or from fake timers.
  const isDate = typeof virtual === 'object' && typeof (virtual as Date | null)?.getTime === 'function';
  return isTime(isDate ? Number(virtual) : virtual);
}

/** The callers' clock. It looks up `Date` on each call, because tests replace it. */
function callersClock(option: ClockOption): () => number {
  return typeof option === 'function' ? () => timeOf(option) : realNow;
}

const realNow = (): number => Date.now();

/** The maximum time of a Date. */
const timeMsMax = 8.64e15;

/** Whether a value is a time, in epoch milliseconds. */
function isTime(value: unknown): value is number {
  return typeof value === 'number' && value >= 0 && value <= timeMsMax;
}

/** Calls a clock function. @throws TypeError if the result is not a time, and any error of the function */
function timeOf(clock: () => number): number {
  const time: unknown = clock();
  if (isTime(time)) return time;
  throw new TypeError(`The clock function returned ${String(time)}; it must return epoch milliseconds`);
}

const wholeSeconds = (ms: number): number => Math.floor(ms / 1000);

/**
 * Follows the callers' clock, but stays monotonic: if that jumps back, as a fake or corrected clock may, this one continues from its latest
 * time. If tests replace `Date`, the gap between the two clocks does not elapse here, unless the new one is ahead of the latest time.
 * The date follows the host's clock back, but not a fake clock or a function.
 */
class TimerClock implements Clock {
  readonly callersUntilSeconds = Number.MAX_SAFE_INTEGER;
  onIdleDeadline: ((deadline: number) => void) | undefined;
  private timer: WeakTimer<TimerClock> | undefined;
  private pending: { readonly deadline: number; readonly needed: boolean; readonly due: () => void } | undefined;
  private observers = 0;
  private source: unknown;
  isHost = false;

  constructor(
    readonly callersNow: () => number,
    private readonly loadedMs: number,
    private aheadMs = 0,
    private latest = 0,
    public leadMs = 0,
  ) {}

  readonly now = (): number => {
    const callers = this.callersNow();
    if (Date.now !== this.source || callers + this.aheadMs < this.latest) this.adjust(callers);
    this.latest = Math.max(this.latest, callers + this.aheadMs);
    return this.latest;
  };

  private adjust(callers: number): void {
    const [isFirst, isHost] = [this.source === undefined, this.isReal && !isFakeDate()];
    // The clock may have been set back between the load and the first request.
    if (isFirst && isHost) this.latest = Math.max(this.latest, this.loadedMs);
    const aheadMs = Math.max(this.latest - callers, isFirst ? this.aheadMs : 0);
    if (isHost && (isFirst || this.isHost)) this.leadMs += aheadMs - this.aheadMs;
    this.leadMs = Math.min(Math.max(this.leadMs, 0), aheadMs);
    [this.source, this.isHost, this.aheadMs] = [Date.now, isHost, aheadMs];
  }

  dropLead(): void {
    if (this.isReal) this.now();
    this.aheadMs -= this.leadMs;
    this.latest -= this.leadMs;
    this.leadMs = 0;
  }

  get isReal(): boolean {
    return this.callersNow === realNow;
  }

  get aheadSeconds(): number {
    return Math.round((this.aheadMs - this.leadMs) / 1000);
  }

  schedule(deadline: number, needed: boolean, due: () => void): void {
    if (!needed && this.onIdleDeadline !== undefined) {
      this.cancel();
      this.onIdleDeadline(deadline);
      return;
    }
    // At least one millisecond: a clock function may never advance, and must not starve the event loop.
    const wait = Math.min(Math.max(Math.ceil(this.until(deadline)), 1), timerMsMax);
    this.pending = { deadline, needed, due };
    this.timer ??= new WeakTimer<TimerClock>(this, TimerClock.fire);
    this.timer.set(wait, needed);
    this.addObservers(0);
  }

  private static fire(clock: TimerClock): void {
    const { deadline, needed, due } = clock.pending!;
    if (clock.until(deadline) > 0) clock.schedule(deadline, needed, due);
    else due();
  }

  cancel(): void {
    this.timer?.cancel();
  }

  retain(): () => void {
    this.addObservers(1);
    return () => this.addObservers(-1);
  }

  private addObservers(count: number): void {
    this.observers += count;
    this.timer?.retain(this.observers > 0 || this.pending?.needed === true);
  }

  /** If the clock function throws, `due` runs now, meets the same error and reports it. */
  private until(deadline: number): number {
    try {
      return deadline - this.now();
    } catch {
      return 0;
    }
  }

  advanceTo(): void {
    throw new Error("cluster.advance() requires a database opened with clock: 'virtual'");
  }

  fork(): Clock {
    return new TimerClock(this.callersNow, this.loadedMs, this.aheadMs, this.latest, this.leadMs);
  }
}

/** Two turns of the microtask queue, so that the caller of a request that just completed can send its next one first. */
function twoTurns(): Promise<void> {
  const turns = Promise.resolve().then(() => undefined);
  // They count from when its promise is settled.
  return isSettling() ? turns.then(() => undefined) : turns;
}

class VirtualClock implements Clock {
  readonly callersUntilSeconds: number;
  readonly leadMs = 0;
  private turn = 0;

  constructor(
    private time: number,
    private readonly startMs: number,
    public pause = twoTurns,
  ) {
    this.callersUntilSeconds = wholeSeconds(startMs);
  }

  readonly now = (): number => this.time;

  callersNow(): number {
    return Date.now();
  }

  get aheadSeconds(): number {
    return wholeSeconds(this.time) - wholeSeconds(Date.now());
  }

  schedule(deadline: number, needed: boolean, due: () => void, waitsForIdle = false): void {
    const turn = ++this.turn;
    if (!needed) return;
    const pause = waitsForIdle ? hostIdle : this.pause;
    void pause().then(() => {
      if (turn !== this.turn) return;
      this.advanceTo(deadline);
      due();
    });
  }

  cancel(): void {
    this.turn++;
  }

  /** It has no timer. */
  retain(): () => void {
    return () => {};
  }

  advanceTo(time: number): void {
    this.time = Math.max(this.time, time);
  }

  fork(): Clock {
    return new VirtualClock(this.time, this.startMs, this.pause);
  }
}
