// The one alarm of a Durable Object, shared by the database and the application.
//
// Setting it writes a billed row. So the database only ever moves it earlier, and each run sets the next one from the state at its end.

import { backoffMs } from '../../../base/backoff.js';
import { type Deferred, deferred } from '../../../base/deferred.js';
import { NEVER } from '../../../database/jobs/job.js';
import { putRecord } from '../../../hosts/durable-object/durable-object.js';
import { type ObjectPauses, pausesOf } from '../../../hosts/durable-object/pauses.js';
import type { HostAlarm, ObjectStorage } from '../platform.js';
import { APPLICATION_KEY, type ApplicationAlarm, alarmIn, NO_ALARM, recordOf } from './alarm-record.js';

/** When the alarm resumes work that a crash interrupts. Below the 10 seconds after which an idle object is evicted, so it rarely causes a load. */
export const RECOVERY_MS = 8_000;

/** Counts the consecutive runs in which the database's work has failed. The object is evicted between them. */
const FAILURES_KEY = 'snowglobe/alarm-failures';
/** The host rejects times that are centuries away, such as a TTL in milliseconds. */
const WAIT_MS_MAX = 365 * 24 * 3_600_000;
/** The host drops an alarm after two minutes of retries, and may still report its time. So one that is this late is set again. */
const OVERDUE_MS = 60_000;
/** How long a run waits for the database's work. A slow `onStream` continues afterwards. */
const SLICE_MS = 10_000;
/** The first retry of the database's work, and the next alarm if a run keeps crashing the object. */
export const WORK_RETRY_MS = 60_000;
const APPLICATION_RETRY_MS = 2_000;
export const RETRY_MS_MAX = 3_600_000;

export const retryTime = (firstMs: number, failures: number): number =>
  Date.now() + backoffMs({ first: firstMs, max: RETRY_MS_MAX }, failures);
const clamped = (time: number, now: number): number => Math.ceil(Math.min(Math.max(time, now), now + WAIT_MS_MAX));
const logFailure = (error: unknown): void => console.error('snowglobe: the alarm could not be set', error);

type AlarmHandler = (alarm: ApplicationAlarm) => unknown;

/** The database's share of the alarm. */
export interface BackgroundWork {
  /** When it next needs the alarm, in epoch milliseconds. Undefined while the stored state is unknown. */
  nextTime(): number | undefined;
  /** Does a bounded slice of the work that is due, and returns by `until`, or once `interrupted` resolves. */
  run(until: number, interrupted: Promise<void>): Promise<void>;
  /** False if the object may be empty. */
  hasDatabase(): boolean;
}

const NOT_STARTED: BackgroundWork = { nextTime: () => undefined, run: async () => {}, hasDatabase: () => false };

export class SharedAlarm {
  readonly pauses: ObjectPauses;
  readonly #storage: ObjectStorage;
  readonly #host: HostAlarm;
  #work: BackgroundWork;
  #scheduled = NEVER;
  #application: ApplicationAlarm | undefined;
  /** The alarm whose handler is running. */
  #firing: ApplicationAlarm | undefined;
  /** That call. It outlasts a run that is interrupted, and the next run waits for it. */
  #applicationRun: Promise<void> | undefined;
  /** Set during a run. Resolving it ends the run early. */
  #interruption: Deferred | undefined;
  #runLimit: { readonly time: number; cancel(): void } | undefined;
  #nextRun: Deferred | undefined;
  /** True if the fields above may differ from the storage: a write has failed, or the application's transaction may have been rolled back. */
  #isInDoubt = false;
  #writes = 0;
  /** When to retry the deletion of the count of failures, which would keep a destroyed object stored. */
  #resetTime = NEVER;

  /** @param host the host's own methods, if those of `storage` are the application's */
  constructor(storage: ObjectStorage, work = NOT_STARTED, host: HostAlarm = storage) {
    this.pauses = pausesOf(storage);
    this.pauses.nextInvocation = () => this.nextRun();
    this.#storage = storage;
    this.#host = host;
    this.#work = work;
  }

  /** Whether the application uses the alarm through `ctx.storage`. */
  get #hasApi(): boolean {
    return this.#host !== this.#storage;
  }

  attach(work: BackgroundWork): void {
    this.#work = work;
  }

  /** Reads the stored state, which `deleteAll()` and rollbacks change without notice. */
  refresh(): Promise<void> {
    return this.#read(() => {
      this.require(Math.min(this.#applicationTime, this.#continuationTime, this.#scheduled));
      if (this.#scheduled !== NEVER) this.#mark();
    });
  }

  async #read(onRead?: () => void): Promise<void> {
    const writes = this.#writes;
    const [scheduled, stored] = await Promise.all([this.#host.getAlarm(), this.#storage.get(APPLICATION_KEY)]);
    if (writes !== this.#writes) return this.#read(onRead);
    const found = alarmIn(stored);
    // A run recognises its own alarm by identity.
    if (found?.time !== this.#application?.time) this.#application = found?.time === this.#firing?.time ? this.#firing : found;
    this.#scheduled = scheduled ?? NEVER;
    this.#isInDoubt = false;
    onRead?.();
  }

  /** Ensures that a pending alarm has a record, without which a class with `alarm()` would adopt it. */
  #mark(): void {
    if (!this.#hasApi) return;
    const writes = this.#writes;
    const mark = async (): Promise<void> => {
      if ((await this.#storage.get(APPLICATION_KEY)) !== undefined || writes !== this.#writes) return;
      if (this.#work.hasDatabase()) await putRecord(this.#storage, APPLICATION_KEY, NO_ALARM);
    };
    // A full object must keep working. The next change of the alarm retries.
    mark().catch(() => {});
  }

  /** A run sets the database's next alarm only at its end. If a reset comes first, the host repeats the run, which must not be adopted. */
  #markRun(): void {
    if (this.#work.nextTime() !== NEVER) this.#mark();
  }

  /**
   * Ensures that the alarm fires by `time`, or up to `slackMs` later if it is set already. The host commits it no later than the writes
   * that follow. During a run there is nothing to do: the host repeats a run that does not end.
   */
  require(time: number, slackMs = 0): void {
    if (this.isRunning || time === NEVER) return;
    const now = Date.now();
    const isInDoubt = this.#isInDoubt;
    const isOverdue = this.#scheduled < now - OVERDUE_MS;
    if (!isInDoubt && !isOverdue && this.#scheduled <= clamped(time, now) + slackMs) return;
    this.#isInDoubt = false;
    const earliest = Math.min(time, this.#scheduled, this.#applicationTime, this.#work.nextTime() ?? NEVER);
    this.#set(earliest)
      .then(() => (isInDoubt ? this.refresh() : undefined))
      .catch(logFailure);
  }

  /** Resolves at the start of a new run, as soon as possible. The host never overlaps runs, and the current one may wait for the caller. */
  nextRun(): Promise<void> {
    this.#nextRun ??= deferred();
    this.#interruption?.resolve();
    this.require(this.#continuationTime);
    return this.#nextRun.promise;
  }

  /** Ends the current run, if there is one, at `time`, so that the next can begin. Its work continues. A later call replaces the time. */
  endRunBy(time: number): void {
    if (time === (this.#runLimit?.time ?? NEVER)) return;
    this.#runLimit?.cancel();
    const interrupt = time === NEVER ? undefined : this.#interruption?.resolve;
    const ms = Math.min(Math.max(time - Date.now(), 0), RETRY_MS_MAX);
    this.#runLimit = interrupt && { time, cancel: this.pauses.timeout(interrupt, ms) };
  }

  /** Ends the waits of {@link nextRun}. */
  resume(): void {
    this.pauses.noteInvocation();
    this.#nextRun?.resolve();
    this.#nextRun = undefined;
  }

  get isRunning(): boolean {
    return this.#interruption !== undefined;
  }

  /** When work in flight needs another run. */
  get #continuationTime(): number {
    return this.#nextRun === undefined && this.#applicationRun === undefined ? NEVER : Date.now() + 1;
  }

  async #set(time: number): Promise<void> {
    this.#scheduled = time === NEVER ? NEVER : clamped(time, Date.now());
    const written = this.#write(time === NEVER ? this.#host.deleteAlarm() : this.#host.setAlarm(this.#scheduled));
    if (time !== NEVER) this.#mark();
    await written;
  }

  async #store(alarm: ApplicationAlarm | undefined): Promise<void> {
    const previous = this.#application;
    this.#application = alarm;
    const written =
      alarm === undefined ? this.#storage.delete(APPLICATION_KEY) : putRecord(this.#storage, APPLICATION_KEY, recordOf(alarm));
    await this.#write(written).catch((error) => {
      if (this.#application === alarm) this.#application = previous;
      throw error;
    });
  }

  async #write(written: Promise<unknown>): Promise<void> {
    this.#writes += 1;
    await written.catch((error) => {
      this.#isInDoubt = true;
      throw error;
    });
  }

  get #applicationTime(): number {
    return this.#application?.time ?? NEVER;
  }

  /** Like the host's `getAlarm()`, it returns null while the handler runs. */
  async applicationTime(transaction = this.#storage): Promise<number | null> {
    const firing = this.#firing === this.#application ? this.#firing : undefined;
    const time = alarmIn(await transaction.get(APPLICATION_KEY))?.time;
    return time === undefined || time === firing?.time ? null : time;
  }

  async setApplicationTime(time: number | null): Promise<void> {
    await this.#store(time === null ? undefined : this.#alarmAt(time));
    // `transactionSync()` may have rolled that back by now.
    if (this.#hasApi) await this.#read();
    await this.reschedule();
  }

  #alarmAt(time: number): ApplicationAlarm {
    return { time, failures: 0, isAdopted: this.#firing?.isAdopted };
  }

  /** Makes the host's alarm the application's. If the object is full, it stays the host's until the next wake. */
  async adopt(time: number): Promise<void> {
    await this.#store({ time, failures: 0, isAdopted: true }).catch(logFailure);
  }

  /** Changes the application's time when `transaction` commits. Call {@link endTransaction} afterwards. */
  stage(transaction: ObjectStorage, time: number | null): Promise<void> {
    if (time === null) return this.#write(transaction.delete(APPLICATION_KEY));
    this.require(time);
    return this.#write(transaction.put(APPLICATION_KEY, recordOf(this.#alarmAt(time))));
  }

  /** Follows the commit or the rollback of a transaction that has changed the application's time. It never rejects. */
  async endTransaction(staged: number | null): Promise<void> {
    const replaceFiring = (): void => {
      if (this.#application?.time === staged) this.#application = { ...this.#application };
    };
    await this.#read(replaceFiring)
      .then(() => this.reschedule())
      .catch((error) => {
        this.#isInDoubt = true;
        logFailure(error);
      });
  }

  /** Sets the alarm from the current state, also to a later time. */
  async reschedule(): Promise<void> {
    // A database that is not loaded may depend on the stored alarm.
    if (this.#work.nextTime() === undefined) await this.refresh();
    const next = Math.min(this.#applicationTime, this.#continuationTime, this.#work.nextTime() ?? this.#scheduled);
    this.#isInDoubt = true;
    if (this.isRunning) this.#markRun();
    else await this.#set(next);
  }

  /** Clears both shares. The caller deletes all stored values. */
  clear(): Promise<void> {
    this.#application = undefined;
    this.resume();
    return this.#set(NEVER);
  }

  /** Handles the host's alarm. If it rejects, or the object crashes meanwhile, the host retries it. */
  async run(isRetry: boolean, handler: AlarmHandler): Promise<void> {
    let workRetryTime: number | undefined;
    this.#interruption = deferred();
    const interrupted = this.#interruption.promise;
    // Before any await: the next incoming request may be a deep one.
    this.resume();
    try {
      if (isRetry) await this.#set(Date.now() + WORK_RETRY_MS).then(() => this.#storage.sync());
      await this.refresh();
      const now = Date.now();
      const due = this.#applicationTime <= now ? this.#application : undefined;
      const until = Math.min(now + SLICE_MS, due === undefined ? this.#applicationTime : NEVER);
      const work = this.#runWork(until, interrupted);
      this.#applicationRun ??=
        due &&
        this.#runApplication(due, handler).finally(() => {
          this.#applicationRun = undefined;
        });
      const application = Promise.race([this.#applicationRun, interrupted]);
      await Promise.allSettled([work, application]);
      await application;
      workRetryTime = await work;
    } catch (error) {
      // A new alarm would replace the host's retry, so it must not be later.
      this.#scheduled = Date.now();
      this.#isInDoubt = true;
      throw error;
    } finally {
      this.#interruption = undefined;
      this.endRunBy(NEVER);
    }
    // Work that has failed may still be due. In the same millisecond, the host could take the next alarm for this one.
    const soonest = Date.now() + (workRetryTime === undefined ? 1 : WORK_RETRY_MS);
    const workTime = Math.max(this.#work.nextTime() ?? workRetryTime ?? retryTime(WORK_RETRY_MS, 0), soonest);
    const next = Math.min(Math.max(this.#applicationTime, Date.now() + 1), workTime, this.#continuationTime, this.#resetTime);
    // The host deletes the alarm that has fired.
    if (next !== NEVER || this.#scheduled !== NEVER) await this.#set(next);
  }

  /** Returns the time of the retry if it fails. */
  async #runWork(until: number, interrupted: Promise<void>): Promise<number | undefined> {
    const failures = ((await this.#storage.get(FAILURES_KEY)) as number | undefined) ?? 0;
    this.#resetTime = NEVER;
    try {
      await this.#work.run(until, interrupted);
      // A long load may still fail.
      if (this.#nextRun !== undefined && this.#work.nextTime() === undefined) return undefined;
      // Counting a failure of this would store the key again, even in a destroyed object.
      if (failures > 0)
        await this.#storage.delete(FAILURES_KEY).catch(() => (this.#resetTime = retryTime(WORK_RETRY_MS, failures)));
      return undefined;
    } catch (error) {
      console.error('snowglobe: background work failed, and will be retried', error);
      // If the storage is what fails, the backoff does not grow.
      await putRecord(this.#storage, FAILURES_KEY, failures + 1).catch(() => {});
      return retryTime(WORK_RETRY_MS, failures);
    }
  }

  async #runApplication(alarm: ApplicationAlarm, handler: AlarmHandler): Promise<void> {
    let next: ApplicationAlarm | undefined;
    this.#firing = alarm;
    try {
      await handler(alarm);
    } catch (error) {
      console.error("snowglobe: the alarm's handler failed, and will be retried unless it has changed the alarm", error);
      next = { ...alarm, time: retryTime(APPLICATION_RETRY_MS, alarm.failures), failures: alarm.failures + 1 };
    }
    try {
      if (this.#isInDoubt) await this.refresh();
    } finally {
      this.#firing = undefined;
    }
    if (this.#application !== alarm) return;
    await this.#store(next);
    if (next === undefined) this.#markRun();
  }
}
