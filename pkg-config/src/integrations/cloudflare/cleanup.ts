// Deletes obsolete data on the alarm, so that it also leaves an object that gets no more requests.
import type { Engine } from '../../database/engine/engine.js';
import type { Session } from '../../database/engine/session.js';
import type { StoredEngine } from '../../database/engine/stored-format.js';
import { NEVER, type SharedAlarm } from './alarm.js';

/** The wait between slices of a long cleanup. Each alarm renews the object's CPU time. */
const PAUSE_MS = 2_000;
/** An alarm that is set already may be so much later. Moving it is a billed write. */
const SLACK_MS = 3_600_000;

export class Cleanup {
  readonly #alarm: SharedAlarm;
  /** The engine's deadline, on its own clock. */
  #due = Number.NaN;
  /** The same on the host's clock. It outlives an engine that is evicted. */
  #time = NEVER;

  constructor(alarm: SharedAlarm) {
    this.#alarm = alarm;
  }

  get nextTime(): number {
    return Math.max(this.#time, Date.now() + PAUSE_MS);
  }

  get isDue(): boolean {
    return this.#time <= Date.now();
  }

  /** Follows a new engine. */
  attach(session: Session): void {
    this.#due = Number.NaN;
    this.#time = NEVER;
    session.onChange(() => this.#follow(session), false);
    this.#follow(session);
  }

  #follow(session: Session): void {
    if (!session.isOpen) return;
    const due = session.use((engine) => (engine as Engine & StoredEngine).cleanupDue());
    if (Object.is(due, this.#due)) return;
    this.#due = due;
    this.#convert(session);
    this.#alarm.require(this.nextTime, SLACK_MS);
  }

  #convert(session: Session): void {
    this.#time = Number.isNaN(this.#due) ? NEVER : Date.now() + this.#due - session.clock.now();
  }

  /** Does a slice, if the cleanup is due. */
  async run(session: Session): Promise<void> {
    await session.persistence?.cleanUp?.();
    this.#follow(session);
    // A custom clock may be slower than the host's.
    this.#convert(session);
  }
}
