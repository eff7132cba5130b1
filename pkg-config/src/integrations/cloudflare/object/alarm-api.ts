// Cloudflare's alarm API, on the application's share of the alarm. See "The alarm" in docs/internals/durable-objects.md.
import { NEVER } from '../../../database/jobs/job.js';
import { ownTransactions } from '../../../hosts/durable-object/durable-object.js';
import type { AlarmInfo, ObjectStorage } from '../platform.js';
import { SharedAlarm, WORK_RETRY_MS } from './alarm.js';
import { APPLICATION_KEY, type ApplicationAlarm, alarmIn } from './alarm-record.js';
import { DISPOSAL_KEY } from './archive/disposal.js';

/** Cloudflare's limit. */
const RETRIES_MAX = 6;

type Closure = (transaction: ObjectStorage) => unknown;

function defineMethods(api: object, methods: object): void {
  for (const [name, value] of Object.entries(methods))
    Object.defineProperty(api, name, { value, configurable: true, writable: true });
}

/** As on the host, a time in the past counts as now. */
function checkedTime(time: unknown): number {
  const ms = Number(time);
  if (!(ms > 0 && ms < NEVER)) throw new TypeError('setAlarm() expects a Date or epoch milliseconds, after 1970');
  return Math.max(ms, Date.now());
}

export class AlarmApi {
  readonly shared: SharedAlarm;
  readonly #storage: ObjectStorage;
  readonly #hostTime: () => Promise<number | null>;
  /** The calls of a constructor wait here until {@link start} has found out whose the pending alarm is. */
  #waiting: (() => void)[] | undefined = [];
  /** Set until the first run, if this instance may have been woken by an alarm to adopt. The host hides that one from `getAlarm()`. */
  #mayAdoptRun = false;
  /** The earliest time to which this instance has set the host's alarm. */
  #earliest = NEVER;
  #changes = 0;

  /** Create it before the application can keep a reference to one of the methods, and after the other wrappers of `transaction()`. */
  constructor(storage: ObjectStorage) {
    const setAlarm = storage.setAlarm.bind(storage);
    const transaction = storage.transaction.bind(storage) as (...args: unknown[]) => Promise<unknown>;
    this.#storage = storage;
    this.#hostTime = storage.getAlarm.bind(storage);
    this.shared = new SharedAlarm(storage, undefined, {
      getAlarm: this.#hostTime,
      deleteAlarm: storage.deleteAlarm.bind(storage),
      setAlarm: (due) => {
        // The clock may stand at the time of the alarm to adopt.
        const time = this.#mayAdoptRun ? due + 1 : due;
        this.#earliest = Math.min(this.#earliest, time);
        return setAlarm(time);
      },
    });
    defineMethods(storage, {
      getAlarm: () => this.get(),
      setAlarm: async (time: unknown) => this.set(checkedTime(time)),
      deleteAlarm: () => this.set(null),
      transaction: (work: unknown, ...options: unknown[]) =>
        typeof work !== 'function' || ownTransactions.has(work)
          ? transaction(work, ...options)
          : this.#transaction(work as Closure, (closure) => transaction(closure, ...options)),
    });
  }

  /** @param adopts whether the class handles the host's alarm itself, so that it may have set the pending one */
  async start(adopts: boolean, isSpread: boolean): Promise<void> {
    if (adopts) await this.#adopt(isSpread);
    const waiting = this.#waiting!;
    this.#waiting = undefined;
    for (const resume of waiting) resume();
  }

  async #adopt(isSpread: boolean): Promise<void> {
    const storage = this.#storage;
    const [time, record] = await Promise.all([this.#hostTime(), storage.get(APPLICATION_KEY)]);
    if (record !== undefined) {
      // The shared alarm is never that late, so the class has set it during a rollback.
      const alarm = alarmIn(record);
      if (alarm?.isAdopted && time !== null && time > Math.max(alarm.time, Date.now()) + WORK_RETRY_MS)
        await this.shared.adopt(time);
      return;
    }
    // A destroyed database stores no record, and its alarm completes the deletion.
    if ((await storage.get(DISPOSAL_KEY)) !== undefined) return;
    if (isSpread && (await storage.list({ prefix: '', limit: 1 })).size === 0) return;
    if (time === null) this.#mayAdoptRun = true;
    else await this.shared.adopt(time);
  }

  /** Once started, `call` runs synchronously, so that its write is committed with the caller's next ones. */
  #whenStarted<Result>(call: () => Promise<Result>): Promise<Result> {
    const waiting = this.#waiting;
    return waiting === undefined ? call() : new Promise((resolve) => waiting.push(() => resolve(call())));
  }

  get(): Promise<number | null> {
    return this.#whenStarted(() => this.shared.applicationTime());
  }

  set(time: number | null): Promise<void> {
    return this.#whenStarted(() => {
      this.#noteChange();
      return this.shared.setApplicationTime(time);
    });
  }

  #noteChange(): void {
    this.#changes += 1;
    this.#mayAdoptRun = false;
  }

  /** Without SQLite, only the calls on its own argument are part of a transaction. */
  async #transaction(work: Closure, begin: (closure: Closure) => Promise<unknown>): Promise<unknown> {
    const changes = this.#changes;
    let staged: number | null = null;
    try {
      return await begin((transaction) => {
        const stage = (time: number | null): Promise<void> => {
          this.#noteChange();
          staged = time;
          return this.shared.stage(transaction, time);
        };
        defineMethods(transaction, {
          getAlarm: () => this.shared.applicationTime(transaction),
          setAlarm: async (time: unknown) => stage(checkedTime(time)),
          deleteAlarm: () => stage(null),
        });
        return work(transaction);
      });
    } finally {
      if (changes !== this.#changes) await this.shared.endTransaction(staged);
    }
  }

  /** Handles the host's alarm. With `isEndless`, `handler` is retried until it succeeds. */
  async run(info: AlarmInfo | undefined, handler: (info: AlarmInfo) => unknown, isEndless: boolean): Promise<void> {
    const isToAdopt = this.#mayAdoptRun && (info?.scheduledTime ?? Date.now()) < this.#earliest;
    this.#mayAdoptRun = false;
    if (isToAdopt) await this.shared.adopt(Date.now());
    return this.shared.run(info?.isRetry === true, async ({ time, failures }: ApplicationAlarm) => {
      // The host counts the runs that have crashed.
      const retryCount = failures + (info?.retryCount ?? 0);
      try {
        await handler({ isRetry: retryCount > 0, retryCount, scheduledTime: time });
      } catch (error) {
        if (isEndless || retryCount < RETRIES_MAX) throw error;
        console.error(`snowglobe: alarm() failed after ${RETRIES_MAX} retries, and will not be retried`, error);
      }
    });
  }
}
