// The wakers that need nothing from a host but its timers.
import { backgroundTimeout, clearHostTimeout, elapsedMs } from '../../base/host-timers.js';
import { type Job, NEVER, type Waker } from './job.js';

/** A timer neither counts the time in which the machine sleeps, nor notices that the date was changed. */
const TIMER_MS_MAX = 600_000;

/** For a host where nothing may outlive a request: requests run the jobs that are due. */
export const requestWaker: Waker = { now: elapsedMs, wake() {}, cancel() {} };

/** Its timers do not keep the process alive. Only that of an urgent job keeps its database from being garbage collected. */
export class TimerWaker implements Waker {
  readonly #timers = new WeakMap<Job, { readonly time: number; readonly id: ReturnType<typeof backgroundTimeout> }>();
  /** A timer that fires proves that its time has passed. Fake timers may not move the clock. */
  #skippedMs = 0;

  /** Without `wakesAll`, it leaves all but urgent jobs to requests, because a timer may be fake or keep the host awake. */
  constructor(private readonly wakesAll: boolean) {}

  now(): number {
    return Math.floor(elapsedMs()) + this.#skippedMs;
  }

  wake(job: Job): void {
    const { isUrgent } = job.kind;
    const waitMs = job.running === undefined && (this.wakesAll || isUrgent) ? job.waitMs : NEVER;
    if (waitMs === NEVER) return void this.cancel(job);
    const ms = Math.min(Math.ceil(waitMs), TIMER_MS_MAX);
    const time = this.now() + ms;
    if ((this.#timers.get(job)?.time ?? NEVER) <= time) return;
    this.cancel(job);
    this.#timers.set(job, { time, id: backgroundTimeout(this.#fire.bind(this, time, isUrgent ? job : new WeakRef(job)), ms) });
  }

  #fire(time: number, target: Job | WeakRef<Job>): void {
    const job = 'deref' in target ? target.deref() : target;
    if (job === undefined) return;
    this.#timers.delete(job);
    this.#skippedMs += Math.max(time - this.now(), 0);
    void job.runIfDue();
  }

  cancel(job: Job): void {
    const timer = this.#timers.get(job);
    if (this.#timers.delete(job)) clearHostTimeout(timer!.id);
  }
}
