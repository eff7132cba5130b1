// Runs the engine's background work (TTL sweeps, backfills) on the alarm instead of a timer, which would keep the object awake.

import type { Backend } from '../../../database/engine/backend.js';
import type { Engine } from '../../../database/engine/engine.js';
import type { Session } from '../../../database/engine/session.js';
import { NEVER } from '../../../database/jobs/job.js';
import type { SharedAlarm } from './alarm.js';
import type { AlarmWaker, ContinuousWork } from './alarm-waker.js';

/** The minimum time between alarms for timed work. Requests also do what is due. */
const SPACING_MS = 30_000;
/** The engine steps of one slice. Each deletes up to 1,000 items per partition, or copies about 2,000 rows. */
const STEPS_MAX = 10;
/** The steps that delete expired items after a load. The object's constructor waits for them, and has 30 seconds. */
const LOAD_STEPS_MAX = 32;
/** The wait between slices of unfinished work. */
const PAUSE_MS = 1_000;
/** Covers the engine's delay before it resumes a backfill. */
const RESUME_MS = 2;

/**
 * Deadlines other than TTL's count only within this time, which covers messages with simulated latency. The rest can wait for the next
 * request. Auto scaling, for example, sets a new timer at each load, and would wake the object forever.
 */
const HORIZON_MS = 1_000;

/** When the engine next needs a step. NaN if it can wait for a request. */
function nextDeadline(engine: Engine): number {
  const [sweep, any] = [engine.sweep(), engine.nextDeadline()];
  return any - engine.now() <= HORIZON_MS ? any : sweep;
}

type Work = 'expiry' | 'backfill';

const revisionOf = (session: Session): number => session.use((engine) => engine.revision());

const hasExpired = (session: Session): boolean => session.use((engine) => engine.sweep() <= engine.now());

const hasBackfill = (session: Session): boolean => session.use((engine) => engine.isBackfilling());

const isBackfillWaiting = (session: Session): boolean =>
  hasBackfill(session) && !session.use((engine) => engine.hasPostponed());

/** Starts a step. Returns what tells afterwards which work it did: none if deletions were rejected, or are delayed by simulated latency. */
function step(session: Session): () => Work | undefined {
  const before = revisionOf(session);
  const isExpiring = hasExpired(session);
  const isBackfilling = session.use((engine) => engine.hasPostponed());
  const isSweepWaiting = isExpiring && hasBackfill(session);
  session.tick();
  return () => {
    if (isExpiring && revisionOf(session) !== before) return 'expiry';
    // A small TTL index is built again after each load, and its sweep must follow before the object is evicted.
    return isBackfilling || (isSweepWaiting && !hasBackfill(session)) ? 'backfill' : undefined;
  };
}

export class Maintenance implements ContinuousWork {
  readonly isSource = true;
  readonly #alarm: SharedAlarm;
  /** A virtual clock does not advance by waiting. */
  readonly #isVirtual: boolean;
  /** The engine's next deadline, on the host's clock. */
  #deadline = NEVER;
  #notBefore = 0;
  #isRunning = false;
  /** The slices of alarms that have not ended. One may outlast its alarm, and the engine has no deadline for a step that waits for blocks. */
  #slices = 0;
  /** The sessions that an alarm has run. If a backfill still waits after that, it has stalled. */
  readonly #resumed = new WeakSet<Session>();

  constructor(waker: AlarmWaker, isVirtual: boolean) {
    this.#alarm = waker.alarm;
    waker.add('maintenance', this);
    this.#isVirtual = isVirtual;
  }

  get nextTime(): number {
    return Math.min(Math.max(this.#deadline, this.#notBefore), this.#slices > 0 ? Date.now() + PAUSE_MS : NEVER);
  }

  get needsEngine(): boolean {
    return this.#deadline <= Date.now();
  }

  /** Takes the engine's next deadline, as a time from now. */
  schedule(waitMs: number): void {
    if (this.#isRunning) return;
    // A request or a timer has done the work that was due, so the alarm will find none, and would not delay the next one.
    if (this.needsEngine) this.#notBefore = Date.now() + SPACING_MS;
    this.#deadline = Date.now() + waitMs;
    // Only a backfill is due immediately.
    if (waitMs <= 0) this.#notBefore = 0;
    this.#alarm.require(this.nextTime, waitMs <= 0 ? 0 : SPACING_MS);
  }

  /** Does the work that has become due while there was no engine, so that the first request sees no long-expired item. */
  catchUp(session: Session): Promise<void> {
    // If the engine is evicted meanwhile, the work stays due.
    return this.#slice(session, { expiry: LOAD_STEPS_MAX, backfill: 1 }).catch(() => {});
  }

  /** Does a slice of the work, and schedules the rest. */
  async run({ session }: Backend): Promise<void> {
    if (session === undefined) return;
    this.#slices += 1;
    try {
      await this.#resume(session);
    } finally {
      this.#slices -= 1;
    }
  }

  async #resume(session: Session): Promise<void> {
    const loading = session.loads.whenJobsLoaded();
    if (loading !== undefined) await loading;
    // After a load, backfills resume with a delay. The object may be evicted before the next alarm, and would never get past it.
    const [next, now] = [session.use((engine) => engine.nextDeadline()), session.clock.now()];
    // A sweep that waits for the backfill of its TTL index is always due, which hides that delay.
    const resumeAt = next <= now && !this.#resumed.has(session) && isBackfillWaiting(session) ? now + RESUME_MS : next;
    this.#resumed.add(session);
    if (!this.#isVirtual && resumeAt > now && resumeAt <= now + RESUME_MS) await session.sleepUntil(resumeAt);
    await this.#slice(session, { expiry: STEPS_MAX, backfill: STEPS_MAX });
  }

  /** It is synchronous unless the engine needs blocks or a commit. */
  async #slice(session: Session, stepsMax: Record<Work, number>): Promise<void> {
    let hasWorked = this.needsEngine;
    let hasMore = true;
    let hasDeleted = false;
    this.#unscheduled(() => session.tick());
    for (let steps = 1; hasMore; steps += 1) {
      const outcome = this.#unscheduled(() => step(session));
      const loading = session.loads.whenJobsLoaded();
      if (loading !== undefined) {
        this.#deadline = Math.min(this.#deadline, Date.now() + PAUSE_MS);
        await loading;
      }
      const work = outcome();
      // Sweeps pause until their deletions are in a commit batch.
      const isPaused: boolean = hasDeleted && work === undefined && !session.isStorageFailing && hasExpired(session);
      hasDeleted = work === 'expiry';
      if (isPaused) {
        this.#deadline = Math.min(this.#deadline, Date.now() + PAUSE_MS);
        await session.persistence?.save();
        steps -= 1;
        continue;
      }
      hasMore = work !== undefined;
      hasWorked ||= hasMore;
      if (work !== undefined && steps >= stepsMax[work]) break;
    }
    const waitMs = session.use(nextDeadline) - session.clock.now();
    const deadline = Number.isNaN(waitMs) || this.#isVirtual ? NEVER : Date.now() + waitMs;
    this.#deadline = hasMore ? Date.now() + PAUSE_MS : deadline;
    if (hasWorked) this.#notBefore = hasMore ? 0 : Date.now() + SPACING_MS;
    this.#alarm.require(this.nextTime, hasMore ? 0 : SPACING_MS);
  }

  /** Ignores the deadlines that `work` reports, because the slice schedules the next one. */
  #unscheduled<Result>(work: () => Result): Result {
    this.#isRunning = true;
    try {
      return work();
    } finally {
      this.#isRunning = false;
    }
  }

  /** Forgets the deadline of a database that is deleted. */
  reset(): void {
    this.#deadline = NEVER;
    this.#notBefore = 0;
  }
}
