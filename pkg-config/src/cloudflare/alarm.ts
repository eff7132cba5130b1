// The one alarm of a Durable Object, shared by the database and the application.
//
// Setting it writes a billed row. So the database only ever moves it earlier, and each run sets the next one from the state at its end.
import type { ObjectStorage } from './platform.js';

export const NEVER = Number.POSITIVE_INFINITY;

const APPLICATION_KEY = 'snowglobe/alarm';
/** The host rejects times that are centuries away, such as a TTL in milliseconds. */
const WAIT_MS_MAX = 365 * 24 * 3_600_000;
/** After six retries the host drops an alarm, and may still report its time. */
const ABANDONED_MS = 5 * 60_000;
/** The next alarm, if a run crashes the object repeatedly. */
const FALLBACK_MS = 60_000;
const RETRY_MS = { first: 2_000, max: 3_600_000 };

interface ApplicationAlarm {
  readonly time: number;
  /** How often `onAlarm()` has failed. */
  readonly failures: number;
}

/** The database's share of the alarm. */
export interface BackgroundWork {
  /** When it next needs the alarm, in epoch milliseconds. */
  nextTime(): number;
  /** Does a bounded slice of the work that is due, and returns by `until`. It never rejects. */
  run(until: number): Promise<void>;
}

export class SharedAlarm {
  readonly #storage: ObjectStorage;
  readonly #work: BackgroundWork;
  #scheduled = NEVER;
  #application: ApplicationAlarm | undefined;
  #isRunning = false;

  constructor(storage: ObjectStorage, work: BackgroundWork) {
    this.#storage = storage;
    this.#work = work;
  }

  /** Reads the stored state, which `deleteAll()` and rollbacks change without notice. */
  async refresh(): Promise<void> {
    const [scheduled, stored] = await Promise.all([this.#storage.getAlarm(), this.#storage.get(APPLICATION_KEY)]);
    const found = stored as ApplicationAlarm | undefined;
    // A run recognises its own alarm by identity.
    if (found?.time !== this.#application?.time) this.#application = found;
    this.#scheduled = scheduled ?? NEVER;
    this.require(this.#application?.time ?? NEVER);
  }

  /**
   * Ensures that the alarm fires by `time`, or up to `slackMs` later if it is set already. The host commits it no later than the writes
   * that follow.
   */
  require(time: number, slackMs = 0): void {
    if (this.#isRunning || time === NEVER) return;
    const now = Date.now();
    if (this.#scheduled < now - ABANDONED_MS) this.#setLater(now);
    else if (this.#scheduled > Math.min(Math.max(time, now), now + WAIT_MS_MAX) + slackMs) this.#setLater(time);
  }

  #setLater(time: number): void {
    this.#set(time).catch((error) => console.error('snowglobe: the alarm could not be set', error));
  }

  async #set(time: number): Promise<void> {
    const now = Date.now();
    this.#scheduled = time === NEVER ? NEVER : Math.ceil(Math.min(Math.max(time, now), now + WAIT_MS_MAX));
    try {
      await (time === NEVER ? this.#storage.deleteAlarm() : this.#storage.setAlarm(this.#scheduled));
    } catch (error) {
      this.#scheduled = NEVER;
      throw error;
    }
  }

  get #nextTime(): number {
    return Math.min(this.#application?.time ?? NEVER, this.#work.nextTime());
  }

  async applicationTime(): Promise<number | null> {
    return ((await this.#storage.get(APPLICATION_KEY)) as ApplicationAlarm | undefined)?.time ?? null;
  }

  async setApplicationTime(time: number | null): Promise<void> {
    const stored = this.#store(time === null ? undefined : { time, failures: 0 });
    await Promise.all([stored, this.#isRunning || this.#set(this.#nextTime)]);
  }

  async #store(alarm: ApplicationAlarm | undefined): Promise<void> {
    this.#application = alarm;
    await (alarm === undefined ? this.#storage.delete(APPLICATION_KEY) : this.#storage.put(APPLICATION_KEY, alarm));
  }

  /** Clears both shares. The caller deletes all stored values. */
  clear(): Promise<void> {
    this.#application = undefined;
    return this.#set(NEVER);
  }

  /** Handles the host's alarm. If the object crashes meanwhile, the host retries it. */
  async run(isRetry: boolean, sliceMs: number, onAlarm: () => unknown): Promise<void> {
    this.#isRunning = true;
    this.#scheduled = NEVER;
    try {
      if (isRetry) await this.#set(Date.now() + FALLBACK_MS).then(() => this.#storage.sync());
      await this.refresh();
      const now = Date.now();
      const alarm = this.#application;
      const isDue = alarm !== undefined && alarm.time <= now;
      const until = Math.min(now + sliceMs, isDue ? NEVER : (alarm?.time ?? NEVER));
      await Promise.all([this.#work.run(until), isDue && this.#runApplication(alarm, onAlarm)]);
    } finally {
      this.#isRunning = false;
    }
    const next = this.#nextTime;
    // The host deletes the alarm that has fired.
    if (next !== NEVER || this.#scheduled > Date.now()) await this.#set(next);
    else this.#scheduled = NEVER;
  }

  async #runApplication(alarm: ApplicationAlarm, onAlarm: () => unknown): Promise<void> {
    let next: ApplicationAlarm | undefined;
    try {
      await onAlarm();
    } catch (error) {
      console.error('snowglobe: onAlarm() failed, and will be retried unless it has called setAlarm()', error);
      const { failures } = alarm;
      next = { time: Date.now() + Math.min(RETRY_MS.first * 2 ** failures, RETRY_MS.max), failures: failures + 1 };
    }
    if (this.#application === alarm) await this.#store(next);
  }
}
