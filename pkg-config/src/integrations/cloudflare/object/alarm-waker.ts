// Runs the jobs of a `SnowglobeObject` on its alarm. Setting that writes a billed row, so only stored work gets one.
import { deferred } from '../../../base/deferred.js';
import type { Backend } from '../../../database/engine/backend.js';
import { Job, type JobKind, NEVER, type Waker } from '../../../database/jobs/job.js';
import { Jobs } from '../../../database/jobs/jobs.js';
import type { SharedAlarm } from './alarm.js';

/** A job with slack leaves this time to requests, which run it for free. */
const LEAD_MS = 2_000;
/** The clock may tick while a wait is converted to a date. */
const ROUNDING_MS = 2;

/** Work that advances by itself while the object is awake. Every alarm runs it, and a rejection backs the alarm off. */
export interface ContinuousWork {
  /** When it needs the alarm, in epoch milliseconds. It calls `alarm.require()` itself, before the write that stores the work. */
  readonly nextTime: number;
  /** Whether an alarm has to load an engine for it. */
  readonly needsEngine: boolean;
  /** Whether its steps produce the input of the other such work, which is added later and follows them. */
  readonly isSource?: boolean;
  readonly failures?: number;
  /** Starts what is due, and resolves when it is idle. */
  run(backend: Backend): Promise<void>;
}

export class AlarmWaker implements Waker {
  readonly jobs: Jobs = new Jobs(this);
  /** Set until a load has read the stored alarm, which a new one could postpone. */
  isPaused = false;
  readonly #continuous = new WeakMap<Job, ContinuousWork>();
  /** The latest run of the alarm. */
  #run: { readonly backend: Backend; readonly ended: Promise<void>; source?: Promise<void> } | undefined;
  #latest = 0;
  #leadMs = 0;

  /** @param isEmpty whether the database is destroyed */
  constructor(
    readonly alarm: SharedAlarm,
    private readonly isEmpty: () => boolean,
  ) {}

  /** An alarm fires by the date, so this follows the date, except backwards. */
  now(): number {
    const date = Date.now();
    this.#leadMs = Math.max(this.#leadMs, this.#latest - date);
    this.#latest = date + this.#leadMs;
    return this.#latest;
  }

  wake(job: Job): void {
    if (!job.kind.isStored || this.isPaused) return;
    this.alarm.require(timeOf(job), job.kind.slackMs ?? ROUNDING_MS);
    this.#limitRun();
  }

  cancel(): void {
    this.#limitRun();
  }

  /** The host never overlaps alarms, so a slow job would delay an urgent one. */
  #limitRun(): void {
    if (!this.alarm.isRunning) return;
    this.alarm.endRunBy(Math.min(...this.#stored.filter(({ kind, running }) => kind.isUrgent && !running).map(timeOf)));
  }

  get #stored(): Job[] {
    return [...this.jobs.all].filter(({ kind }) => kind.isStored);
  }

  get nextTime(): number {
    return Math.min(...this.#stored.map(timeOf));
  }

  /** An engine that was evicted from memory stays so, unless it has work. */
  get needsEngine(): boolean {
    return this.#stored.some((job) => this.#continuous.get(job)?.needsEngine ?? job.waitMs === 0);
  }

  add(name: JobKind['name'], work: ContinuousWork): Job {
    const step = (): Promise<void> => {
      const { backend, ended, source } = this.#run!;
      if (work.isSource) return work.run(backend);
      // The step ends with the alarm, so that the next one can start what is due by then.
      return Promise.race([Promise.resolve(source).then(() => work.run(backend)), ended]);
    };
    const waitMs = () => (this.isEmpty() ? NEVER : work.nextTime - Date.now());
    const job = new Job({ name, isStored: true }, { waitMs, step, failures: () => work.failures ?? 0 }, this, this.jobs.all);
    this.#continuous.set(job, work);
    return job;
  }

  /** To be called after a load, for the wake-ups that it has paused. */
  resume(): void {
    for (const job of this.#stored) if (!this.#continuous.has(job)) job.update();
  }

  /** Runs the jobs side by side. It returns by `until`, or once `interrupted` resolves. There is no `backend` without a database. */
  async run(backend: Backend | undefined, until: number, interrupted: Promise<void>): Promise<void> {
    const { promise: ended, resolve: end } = deferred();
    const cancel = this.alarm.pauses.timeout(end, Math.max(until - Date.now(), 0));
    this.#run = backend && { backend, ended };
    const steps = this.#stored.map((job) => {
      const work = this.#continuous.get(job);
      if (work === undefined) return job.kind.isUrgent ? runSlice(job, backend, until) : job.runIfDue();
      if (this.#run === undefined) return undefined;
      if (work.isSource) this.#run.source = job.run();
      return job.run();
    });
    try {
      await Promise.race([Promise.all(steps), ended, interrupted]);
    } finally {
      cancel();
      end();
    }
  }
}

const timeOf = ({ kind, waitMs }: Job): number =>
  waitMs === NEVER ? NEVER : Date.now() + Math.max(waitMs, kind.slackMs === undefined ? 0 : LEAD_MS);

/** Takes steps until a time, and keeps the engine from being evicted as idle meanwhile. */
function runSlice(job: Job, backend: Backend | undefined, until: number): Promise<void> | undefined {
  if (job.running === undefined && job.waitMs > 0) return undefined;
  const repeat = async (): Promise<void> => {
    do await job.runIfDue();
    while (job.waitMs === 0 && Date.now() < until);
  };
  return backend?.session?.track(repeat()) ?? repeat();
}
