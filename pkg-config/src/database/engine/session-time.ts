// Passes the time of a session's clock to its engine, with the clock's steps and the host's pauses.

import type { Session } from './session.js';

/** A longer gap between two engine calls on the host's clock is a pause: see docs/internals/storage.md. */
const PAUSE_MS = 1_000;

export class SessionTime {
  readonly #session: Session;
  /** The offset from the callers' clock that the engine knows. */
  #aheadSeconds = 0;
  #leadMs = 0;
  /** The time of the last engine call. */
  #calledAt = 0;

  constructor(session: Session) {
    this.#session = session;
  }

  /** The time for the next engine call. It is read outside the handler for traps: an error of a clock function is no engine failure. */
  now(): number {
    const { clock, engine, persistence } = this.#session;
    const now = clock.now();
    const { aheadSeconds, callersUntilSeconds, leadMs } = clock;
    if (leadMs !== this.#leadMs) {
      if (leadMs > this.#leadMs) persistence?.shipper?.noteClockStep(engine.date(), now - leadMs);
      engine.setLead(now, leadMs);
      this.#leadMs = leadMs;
    }
    if (now - this.#calledAt > PAUSE_MS && clock.isHost) engine.endPause(now);
    this.#calledAt = now;
    if (aheadSeconds !== this.#aheadSeconds) {
      engine.setCallersClock(callersUntilSeconds, aheadSeconds);
      this.#aheadSeconds = aheadSeconds;
    }
    return now;
  }
}

/** Advances a virtual clock to `time`. It stops at each event on the way, so that the event happens at its own time. */
export function advanceTo(session: Session, time: number): void {
  const { clock } = session;
  for (;;) {
    const deadline = session.use((engine) => engine.nextDeadline());
    // Also true for NaN, which means that no event is scheduled.
    if (!(deadline <= time)) break;
    const before = clock.now();
    clock.advanceTo(deadline);
    session.tick();
    session.check();
    // An event that stays due must not stop the clock.
    if (session.engine.nextDeadline() <= deadline && before === clock.now()) break;
  }
  clock.advanceTo(time);
  session.tick();
}
