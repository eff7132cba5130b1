// The clocks that a region may live by: the host's, one that moves only as far as requests need, and a caller's function. A clock tells the
// time and brings the session back when a deadline has come; it never calls the engine.
//
// A region's time never goes back, and a virtual one is another than that of the application around it. So each clock also tells the
// time of those who call. Times that they name (when an item expires, when a request was signed) are of their clock.

import { hostIdle } from './host-timers.js';
import { WeakTimer } from './weak-timer.js';

/** A virtual clock with its start time: a Date or epoch milliseconds. */
export interface VirtualClockOption {
  virtual: Date | number;
}

/** A database's clock: the host's, a virtual clock, or a function that returns epoch milliseconds. */
export type ClockOption = 'real' | 'virtual' | VirtualClockOption | (() => number);

/** The default start time of a virtual clock: 2030-01-01T00:00:00Z. */
export const virtualEpochMs = 1_893_456_000_000;

/** Longest wait of one timer; hosts take waits of 2^31 ms and more for none at all. */
const timerMsMax = 0x7fff_ffff;

export interface Clock {
  /** The region's time, in epoch milliseconds. */
  now(): number;
  /** The time of those who call: what `Date` says where they are, or their function. */
  callersNow(): number;
  /** Seconds before this one that callers name are of their clock, the others of the region's. */
  readonly callersUntilSeconds: number;
  /** How many seconds the region's time is ahead of theirs, as of the last `now()`. */
  readonly aheadSeconds: number;
  /**
   * Calls `due` once the time is `deadline`; a later call takes the place of an earlier one. `needed` says that a request waits for it:
   * only then does a virtual clock move and a timer keep the process alive. A virtual clock that is to be patient moves when the application
   * has nothing to do but to wait.
   */
  schedule(deadline: number, needed: boolean, due: () => void, isPatient?: boolean): void;
  cancel(): void;
  /**
   * Says that the application observes the database, until the returned function is called. Otherwise a deadline that no request waits for
   * does not keep the database from being garbage collected.
   */
  retain(): () => void;
  /** Moves a virtual clock on. @throws Error on a clock that is not ours to move. */
  advanceTo(time: number): void;
  /** Another clock of the same kind that goes on from here. */
  fork(): Clock;
}

/** A clock for a region that is at `regionMs`: 0 if it is new. */
export function makeClock(option: ClockOption, regionMs: number): Clock {
  const startMs = virtualStart(option);
  if (startMs === undefined) return new TimerClock(callersClock(option));
  return new VirtualClock(Math.max(startMs, regionMs), startMs);
}

/** A virtual clock that moves only when nobody has anything to do but to wait: see {@link hostIdle}. */
export function patientClock(startMs: number): Clock {
  return new VirtualClock(startMs, startMs, hostIdle);
}

/** What a region that comes out of a store is told of its clock. */
export interface ClockStart {
  readonly startMs: number;
  /** Whether time goes on from what is stored, where that is later. */
  readonly goesOn: boolean;
  readonly callersNowMs?: number;
  readonly callersUntilSeconds: number;
}

/** How a clock starts. */
export function clockStart(option: ClockOption): ClockStart {
  const clock = makeClock(option, 0);
  const { callersUntilSeconds } = clock;
  try {
    return { startMs: clock.now(), goesOn: option === 'virtual', callersNowMs: clock.callersNow(), callersUntilSeconds };
  } catch {
    // A caller's function that has no time yet: the first request will say so.
    return { startMs: 0, goesOn: true, callersUntilSeconds };
  }
}

export const isVirtual = (option: ClockOption): boolean => virtualStart(option) !== undefined;

/** Where a virtual clock starts; undefined for the others. */
function virtualStart(option: ClockOption): number | undefined {
  if (option === 'virtual') return virtualEpochMs;
  return typeof option === 'object' ? Number(option.virtual) : undefined;
}

/** Whether a value is a {@link ClockOption}. */
export function isClock(value: unknown): value is ClockOption {
  if (value === 'real' || value === 'virtual' || typeof value === 'function') return true;
  if (typeof value !== 'object' || value === null || Object.keys(value).join() !== 'virtual') return false;
  const { virtual } = value as { virtual: unknown };
  // A Date may be of another realm, or one that a test has put in its place.
  const isDate = typeof virtual === 'object' && typeof (virtual as Date | null)?.getTime === 'function';
  return isTime(isDate ? Number(virtual) : virtual);
}

/** What tells the time of those who call. Asked anew each time, because tests put another `Date` in its place. */
function callersClock(option: ClockOption): () => number {
  return typeof option === 'function' ? () => timeOf(option) : () => Date.now();
}

/** Latest time that a Date can be. */
const timeMsMax = 8.64e15;

/** Whether a value is a time, in epoch milliseconds. */
function isTime(value: unknown): value is number {
  return typeof value === 'number' && value >= 0 && value <= timeMsMax;
}

/** What a caller's function says. @throws TypeError if that is no time, and whatever the function throws */
function timeOf(clock: () => number): number {
  const time: unknown = clock();
  if (isTime(time)) return time;
  throw new TypeError(`The clock function returned ${String(time)}; it must return epoch milliseconds`);
}

const wholeSeconds = (ms: number): number => Math.floor(ms / 1000);

/**
 * The callers' own clock. Where that goes back, as a fake or corrected one may, this one stands and then goes on with it. Where another
 * clock takes its place, as tests do it, the years between the two do not pass here, unless the new one is ahead of all before.
 */
class TimerClock implements Clock {
  readonly callersUntilSeconds = Number.MAX_SAFE_INTEGER;
  private timer: WeakTimer<TimerClock> | undefined;
  private pending: { readonly deadline: number; readonly needed: boolean; readonly due: () => void } | undefined;
  private observers = 0;
  private source: unknown;

  constructor(
    readonly callersNow: () => number,
    private aheadMs = 0,
    private latest = 0,
  ) {}

  readonly now = (): number => {
    const callers = this.callersNow();
    const source = Date.now;
    if (source !== this.source && this.source !== undefined) this.aheadMs = Math.max(this.latest - callers, 0);
    this.source = source;
    const time = callers + this.aheadMs;
    if (time >= this.latest) this.latest = time;
    else this.aheadMs += this.latest - time;
    return this.latest;
  };

  get aheadSeconds(): number {
    return Math.round(this.aheadMs / 1000);
  }

  schedule(deadline: number, needed: boolean, due: () => void): void {
    // A millisecond at least: a function's clock may stand still, and must not keep the event loop from everything else.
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

  /** A clock that fails here will fail `due`, which knows whom to tell. */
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
    return new TimerClock(this.callersNow, this.aheadMs, this.latest);
  }
}

/** Two turns of the microtask queue, so that whoever awaited the request that has just completed may ask for more first. */
const twoTurns = (): Promise<void> => Promise.resolve().then(() => undefined);

class VirtualClock implements Clock {
  readonly callersUntilSeconds: number;
  private turn = 0;

  constructor(
    private time: number,
    private readonly startMs: number,
    private readonly pause = twoTurns,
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

  schedule(deadline: number, needed: boolean, due: () => void, isPatient = false): void {
    const turn = ++this.turn;
    if (!needed) return;
    const pause = isPatient ? hostIdle : this.pause;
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
