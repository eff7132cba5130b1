// What a scenario waits for between its requests: timers, I/O and fake time.
//
// In Node, an async hook sees the scenario's timers, file operations and crypto jobs. They are measured by their nominal delays and counts, so the
// machine's load does not change a result. Any other wait, and every wait on other hosts, is measured in real time.
import { delay, elapsedMs, hostIdle } from '../../base/host-timers.js';
import { currentRun, enableHook, outsideRun, type RunContext } from './context.js';
import { fakeStopwatch } from './fake-timers.js';

/** The longest pauses between two requests of a run. */
export interface Pauses {
  /** The time spent on timers. */
  readonly timerMs: number;
  /** The real time spent on anything else. */
  readonly otherMs: number;
  /** The number of file operations, crypto jobs and immediates. */
  readonly operations: number;
  /** The request that followed the last pause; 0 if there was none. */
  readonly lastRequest: number;
  /** The delays of the timers that never led to further work. Most are timeouts. */
  readonly timeouts: ReadonlySet<number>;
}

export const NO_PAUSES: Pauses = { timerMs: 0, otherMs: 0, operations: 0, lastRequest: 0, timeouts: new Set() };

/** Node's `Timeout`, `Immediate` or request object. */
interface Handle {
  readonly _idleTimeout?: number;
  readonly _repeat?: number | null;
  readonly _destroyed?: boolean;
  readonly ondone?: unknown;
  unref?(): void;
}

interface Timer {
  readonly handle: Handle;
  readonly delayMs: number;
  /** On the scale of `timerMs`. */
  dueMs: number;
  /** On the scale of `elapsedMs()`. */
  startedAt: number;
}

/** The state when a request was delayed. */
interface Hold {
  readonly timerMs: number;
  readonly operations: number;
  readonly startedAt: number;
}

/** Async resources that complete exactly once, and soon. */
const OPERATIONS = new Set(['Immediate', 'FSREQCALLBACK', 'FSREQPROMISE', 'FILEHANDLECLOSEREQ']);
/** Jobs of `node:crypto`. Only an asynchronous one gets a callback, just after its creation. */
const CRYPTO_JOB = /^(?!HTTP).*REQUEST$/;
/** Operations that run in parallel may happen to finish together, without a pause. This many suffice to read a file. */
const OPERATIONS_MIN = 8;
/** A read from a pipe may never complete. */
const OPERATIONS_MS_MAX = 1_000;
/** A shorter pause is probably processing time: with and without tracked timers. */
const NOISE_MS = { tracked: 100, untracked: 20 };
/** Blocking the thread for this long counts as waiting. No other request can arrive meanwhile, so it is no pause. */
const BLOCKING_MS_MIN = 1_000;
/** The least real time that a late request waits for company: in this process, and for the threads of another one. */
const PATIENCE_MS_MIN = { local: 5, remote: 30 };
/** The longest timer that counts as a backoff, and not as a hang. */
const BACKOFF_MS_MAX = 30_000;

export class Waits {
  /** The time that has passed on the scenario's real timers. */
  timerMs = 0;
  /** Fake time, and the significant other pauses. */
  private otherMs = 0;
  private operationCount = 0;
  private readonly timers = new Map<number, Timer>();
  /** For each operation, whether it will still call back. */
  private readonly operations = new Map<number, () => boolean>();
  /** For each delay, whether such a timer has led to further work. */
  private readonly delays = new Map<number, boolean>();
  private fired: Timer | undefined;
  private readonly longest = { timerMs: 0, otherMs: 0, operations: 0, lastRequest: 0 };
  /** The counters at the previous request, and the real time of the other pauses since. */
  private gap = { timerMs: 0, operations: 0, otherMs: 0 };
  /** The scenario's last sign of life, and whether the event loop has turned since. */
  private activeAt = elapsedMs();
  private hasTurned = false;
  private isTurning = false;
  private hold: Hold | undefined;
  private holding: Promise<void> | undefined;
  private isStopped = false;
  private readonly fakeMs: () => number;
  private readonly disableHook: (() => void) | undefined;

  /** `expected` are the pauses of a run without faults. `run` is absent if the scenario runs in another process. */
  constructor(
    private readonly expected: Pauses,
    private readonly run: RunContext | undefined,
  ) {
    this.fakeMs = run === undefined ? () => 0 : fakeStopwatch();
    this.disableHook =
      run &&
      enableHook({
        init: (id, type, _trigger, resource) => {
          if (type !== 'PROMISE' && currentRun() === run) this.onCreated(id, type, resource);
        },
        before: (id) => this.onCallback(id),
      });
  }

  private onCreated(id: number, type: string, handle: Handle): void {
    if (type === 'Timeout') {
      this.onProgress();
      const delayMs = handle._idleTimeout ?? 1;
      this.timers.set(id, { handle, delayMs, dueMs: this.timerMs + delayMs, startedAt: elapsedMs() });
      if (!this.delays.has(delayMs)) this.delays.set(delayMs, false);
    } else if (OPERATIONS.has(type)) {
      this.creditFiredTimer();
      this.operations.set(id, () => !handle._destroyed);
      // The scenario may uninstall its fake timers before the next request.
      this.otherMs += this.fakeMs();
    } else if (CRYPTO_JOB.test(type)) {
      this.operations.set(id, () => handle.ondone !== undefined);
    }
  }

  private onCallback(id: number): void {
    if (this.operations.delete(id)) this.operationCount += 1;
    const timer = this.timers.get(id);
    if (timer === undefined) return;
    this.timerMs = Math.max(this.timerMs, timer.dueMs);
    this.fired = timer;
    if (timer.handle._repeat) Object.assign(timer, { dueMs: timer.dueMs + timer.delayMs, startedAt: elapsedMs() });
    else this.timers.delete(id);
    this.markActive();
  }

  private creditFiredTimer(): void {
    if (this.fired !== undefined) this.delays.set(this.fired.delayMs, true);
    this.fired = undefined;
  }

  /** If the event loop has turned since the last timer or request, the scenario has waited for something else. */
  private onProgress(): void {
    this.creditFiredTimer();
    const ms = elapsedMs() - this.activeAt;
    if (this.hasTurned) this.gap.otherMs += ms;
    else if (ms >= BLOCKING_MS_MIN) this.otherMs += ms;
    this.markActive();
  }

  private markActive(): void {
    this.activeAt = elapsedMs();
    this.hasTurned = false;
    if (this.isTurning) return;
    this.isTurning = true;
    void outsideRun(hostIdle).then(() => {
      this.isTurning = false;
      this.hasTurned = true;
    });
  }

  /** Ends the pause before a request. */
  onRequest(number: number): void {
    this.onProgress();
    const { gap, longest } = this;
    const pause = { ...gap, timerMs: this.timerMs - gap.timerMs, operations: this.operationCount - gap.operations };
    this.gap = { timerMs: this.timerMs, operations: this.operationCount, otherMs: 0 };
    // The time before the first request is start-up.
    if (number === 1) return;
    // Rounded up, because a timer may fire a millisecond early.
    if (pause.otherMs >= NOISE_MS[this.disableHook ? 'tracked' : 'untracked']) this.otherMs += Math.ceil(pause.otherMs) + 1;
    for (const measure of ['timerMs', 'otherMs', 'operations'] as const) {
      if (pause[measure] > 0) longest.lastRequest = number;
      longest[measure] = Math.max(longest[measure], pause[measure]);
    }
  }

  /** The total time that the scenario has waited, real and fake. */
  waitedMs(): number {
    this.otherMs += this.fakeMs();
    return this.timerMs + this.otherMs;
  }

  get pauses(): Pauses {
    const timeouts = [...this.delays].flatMap(([delayMs, ledToWork]) => (ledToWork ? [] : delayMs));
    return { ...this.longest, timeouts: new Set(timeouts) };
  }

  /** Notes that a request was delayed. `isAlone`: no other request is still in flight. */
  onDelayed(isAlone: boolean): void {
    if (isAlone) this.hold = undefined;
    this.hold ??= { timerMs: this.timerMs, operations: this.operationCount, startedAt: elapsedMs() };
  }

  get isHolding(): boolean {
    return this.holding !== undefined;
  }

  /** Resolves when the database's clock may advance, which releases the delayed requests. */
  async idle(): Promise<void> {
    await hostIdle();
    if (this.holding !== undefined || this.expectsRequests()) {
      this.holding ??= this.awaitRequests();
      await this.holding;
    }
    this.hold = undefined;
    // Waiting for the database is no pause of the scenario.
    this.markActive();
  }

  private async awaitRequests(): Promise<void> {
    do await delay(1);
    while (this.expectsRequests());
    this.holding = undefined;
  }

  /** Whether another request may arrive within twice the longest pause, before one of the scenario's timeouts. */
  private expectsRequests(): boolean {
    const { hold, expected } = this;
    if (hold === undefined || this.isStopped) return false;
    const now = elapsedMs();
    const { timers, timeouts } = this.pendingTimers();
    if (timeouts.some(({ startedAt, delayMs }) => now - startedAt > 0.75 * delayMs)) return false;
    if (timers.some(({ dueMs }) => dueMs <= hold.timerMs + 2 * expected.timerMs)) return true;
    const operationsMax = expected === NO_PAUSES ? 0 : Math.max(2 * expected.operations, OPERATIONS_MIN);
    const mayOperate = this.operationCount - hold.operations < operationsMax;
    if (mayOperate && this.hasOperations() && now - hold.startedAt < OPERATIONS_MS_MAX + 2 * expected.timerMs) return true;
    return (
      now - hold.startedAt <
      this.patienceMs() + (expected.otherMs > 0 ? Math.min(this.timerMs - hold.timerMs, 2 * expected.timerMs) : 0)
    );
  }

  /** The real time to wait for what no hook sees. */
  private patienceMs(): number {
    const { otherMs } = this.expected;
    if (this.run === undefined) return Math.max(2 * otherMs, PATIENCE_MS_MIN.remote);
    return otherMs === 0 ? 0 : Math.max(2 * otherMs, PATIENCE_MS_MIN.local);
  }

  private pendingTimers(): { timers: Timer[]; timeouts: Timer[] } {
    const pending = { timers: [] as Timer[], timeouts: [] as Timer[] };
    for (const [id, timer] of this.timers) {
      if (timer.handle._destroyed) this.timers.delete(id);
      else pending[this.expected.timeouts.has(timer.delayMs) ? 'timeouts' : 'timers'].push(timer);
    }
    return pending;
  }

  private hasOperations(): boolean {
    for (const [id, isPending] of this.operations) if (!isPending()) this.operations.delete(id);
    return this.operations.size > 0;
  }

  /** Whether the scenario waits for nothing real, as far as that can be seen. */
  get isStalled(): boolean {
    const isQuiet = elapsedMs() - this.activeAt > Math.max(this.patienceMs(), PATIENCE_MS_MIN.local);
    return isQuiet && !this.hasOperations() && this.pendingTimers().timers.length === 0;
  }

  /** Whether a timer that was set before `time`, on the scale of `elapsedMs()`, may still end a backoff. */
  isBackingOff(time: number): boolean {
    const isBackoff = ({ handle, delayMs, startedAt }: Timer): boolean =>
      !handle._repeat && delayMs <= BACKOFF_MS_MAX && startedAt < time;
    // The request follows its timer by a moment.
    const hasJustFired = this.fired !== undefined && isBackoff(this.fired) && elapsedMs() - this.activeAt < NOISE_MS.tracked;
    return hasJustFired || this.pendingTimers().timers.some(isBackoff);
  }

  /** A failed scenario has skipped its clean-up, so its timers must not keep the process alive. */
  stop(hasFailed: boolean): void {
    this.isStopped = true;
    this.disableHook?.();
    if (hasFailed) for (const { handle } of this.timers.values()) handle.unref?.();
  }
}
