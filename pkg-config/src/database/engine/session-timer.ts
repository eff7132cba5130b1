// Sets a session's clock to its next event, and wakes the callers that wait for a time or a tick.

import type { Session } from './session.js';

/** The timer drives a backfill while a request waits. An immediate alarm would be set again at every tick. */
const BACKFILL_ALARM_MS = 1_000;

export class SessionTimer {
  readonly #session: Session;
  /** Resolved at the end of the next tick. A virtual clock advances while there are any. */
  #tickWaiters: (() => void)[] = [];
  readonly #sleepers = new Set<{ until: number; wake: () => void }>();
  /** The deadline that was last scheduled while nothing waited for it. */
  #idleDeadline = Number.NaN;

  constructor(session: Session) {
    this.#session = session;
  }

  /** Resolves after the next event that is due. */
  nextTick(): Promise<void> {
    return new Promise((resolve) => {
      this.#tickWaiters.push(resolve);
      this.schedule();
    });
  }

  /** Resolves at a time of the database, or when the session ends. A virtual clock advances once the application is idle. */
  sleepUntil(until: number): Promise<void> {
    return new Promise((wake) => {
      this.#sleepers.add({ until, wake });
      this.schedule();
    });
  }

  /** Sets the clock's timer to the next event. */
  schedule(): void {
    let deadline = this.#session.engine.nextDeadline();
    const isAwaited = this.#session.awaitsClock || this.#tickWaiters.length > 0;
    const isNeeded = isAwaited || this.#sleepers.size > 0;
    // The timer for background work stays set between requests.
    if (!isNeeded && deadline === this.#idleDeadline) return;
    this.#idleDeadline = isNeeded ? Number.NaN : deadline;
    for (const { until } of this.#sleepers) if (!(deadline <= until)) deadline = until;
    if (Number.isNaN(deadline)) this.#session.clock.cancel();
    else this.#session.clock.schedule(deadline, isNeeded, () => this.#session.tickInBackground(), !isAwaited);
    if (isNeeded) this.#reportStoredWork();
  }

  /** A timer does not survive a reset. So a host with an alarm must learn of a backfill or a TTL sweep even while a request waits. */
  #reportStoredWork(): void {
    const { clock, engine } = this.#session;
    if (clock.onIdleDeadline === undefined) return;
    const [now, sweep] = [engine.now(), engine.nextSweep()];
    if (engine.hasPostponed()) clock.onIdleDeadline(now + BACKFILL_ALARM_MS);
    // An overdue sweep waits for blocks, and has been reported.
    else if (sweep > now) clock.onIdleDeadline(sweep);
  }

  wakeSleepers(now: number): void {
    if (this.#sleepers.size === 0) return;
    for (const sleeper of [...this.#sleepers]) {
      if (sleeper.until > now) continue;
      this.#sleepers.delete(sleeper);
      sleeper.wake();
    }
  }

  /** The timer may have fired, so the next call of {@link schedule} must set it. */
  beginTick(): void {
    this.#idleDeadline = Number.NaN;
  }

  /** The callers of {@link nextTick}, for the session to resolve. */
  takeTickWaiters(): (() => void)[] {
    return this.#tickWaiters.splice(0);
  }
}
