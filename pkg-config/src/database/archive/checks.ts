// The job that checks the archive of one shard: when it runs, and what `status()` learns from its stored verdict.

import type { ArchiveVerdict } from '../engine/shipping.js';
import { type Job, NEVER } from '../jobs/job.js';
import { messageOf } from '../owner/driver.js';
import type { CheckScope } from './auditor.js';
import type { Backlog } from './backlog.js';
import { createdAt } from './layout.js';
import type { Primary } from './primary.js';
import { DAY_MS, type Verdict } from './shipping-state.js';
import { OPEN } from './survey.js';
import { SKEW_MS } from './types.js';

const HOUR_MS = 3_600_000;
/** A database that uploads renews its verdict early, so that `status()` does not have to. */
const RENEWAL_MS = 12 * HOUR_MS;
/** The interval after a failure, and while there is another history. */
const RETRY_MS = 5 * 60_000;
/** From the start of a disposable server to its first thorough check. */
const POSTPONED_MS = 60_000;

/** A date in the future has preceded a correction of the clock. */
const ageOf = (date = Number.NEGATIVE_INFINITY): number => (date > Date.now() + SKEW_MS ? NEVER : Date.now() - date);

interface CheckHost {
  isActive(): boolean;
  audit(scope: CheckScope): Promise<Verdict>;
  /** Follows each check. It may have found work for uploads. */
  onChecked(): void;
}

export class Checks {
  readonly job: Job;
  /** False in a Durable Object, which must not wake for a check, and loads too often to check each time. */
  readonly #hasTimer: boolean;
  #isRequested = false;
  /** When a postponed thorough check is due, on the waker's clock. */
  #thoroughAt: number | undefined;
  /** The last log value that a check has covered. */
  #checkedLog: number | undefined;

  constructor(
    private readonly primary: Primary,
    private readonly backlog: Backlog,
    private readonly host: CheckHost,
  ) {
    const isObject = primary.hasCostlyListing;
    this.#hasTimer = !isObject;
    this.job = primary.database.persistence.jobs.add(
      { name: 'archiveCheck', isUrgent: isObject, isStored: isObject },
      { waitMs: () => this.#waitMs, step: () => this.#step() },
    );
  }

  start(): void {
    // The option may name another bucket now.
    this.#isRequested = this.#hasTimer && this.backlog.state.progress !== undefined;
    this.job.update();
  }

  /** Runs the start of a disposable server. No check is scheduled during it, and none is thorough until a while after it. */
  async postpone(start: () => Promise<void>): Promise<void> {
    this.#thoroughAt = NEVER;
    await start();
    this.#thoroughAt = this.#now + POSTPONED_MS;
    this.job.update();
  }

  get isStarting(): boolean {
    return this.#thoroughAt === NEVER;
  }

  get isPostponed(): boolean {
    return this.#thoroughAt !== undefined;
  }

  /** Makes a postponed check due. */
  expedite(): void {
    if (this.isPostponed && !this.isStarting) this.#thoroughAt = this.#now;
  }

  /** Makes a check due if an upload has followed the last one. */
  coverUploads(): void {
    this.#isRequested ||= this.#checkedLog !== this.backlog.state.progress?.log;
  }

  get #now(): number {
    return this.primary.database.persistence.jobs.waker.now();
  }

  get #thoroughWaitMs(): number {
    return this.#thoroughAt === undefined ? NEVER : this.#thoroughAt - this.#now;
  }

  get #waitMs(): number {
    const { progress, verdict, isOutdated, lastCheck } = this.backlog.state;
    if (!this.host.isActive() || progress === undefined || this.isStarting) return NEVER;
    if (this.#isRequested || (isOutdated && lastCheck?.error === undefined)) return 0;
    if (!this.#hasTimer) return NEVER;
    if (this.isPostponed) return this.#thoroughWaitMs;
    return this.#isTroubled ? RETRY_MS - ageOf(lastCheck?.time) : DAY_MS - HOUR_MS - ageOf(verdict?.time);
  }

  get #isTroubled(): boolean {
    const { verdict, lastCheck } = this.backlog.state;
    return lastCheck?.error !== undefined || Boolean(verdict?.rivals.length);
  }

  #isOlderThan(ms: number): boolean {
    const { verdict, isOutdated } = this.backlog.state;
    return isOutdated === true || verdict?.keyTag !== this.primary.keyTag || ageOf(verdict.time) >= ms;
  }

  afterUpload(): void {
    const { incarnation, lastCheck, origin } = this.backlog.state;
    // Two servers most likely overlap soon after a restore.
    const usualMs =
      origin?.parent === undefined ? HOUR_MS : Math.min(Math.max(ageOf(createdAt(incarnation)) / 2, 10_000), HOUR_MS);
    const intervalMs = this.#isTroubled ? RETRY_MS : this.#isOlderThan(RENEWAL_MS) ? 0 : this.#hasTimer ? usualMs : NEVER;
    if (this.job.running === undefined && Math.max(ageOf(lastCheck?.time), 0) >= intervalMs) this.#isRequested = true;
    // Fake timers wake only urgent jobs.
    if (this.#hasTimer) void this.job.runIfDue();
    else this.job.update();
  }

  /** Resolves with the end of a check that begins after the call. */
  async run(): Promise<void> {
    await this.job.running?.catch(() => {});
    return this.job.run();
  }

  /** Repeats a check that is due, has failed or is a day old. It never rejects. */
  async refresh(): Promise<void> {
    const hasFailed = this.backlog.state.lastCheck?.error !== undefined;
    await this.job.running?.catch(() => {});
    this.expedite();
    if (this.host.isActive() && (this.#isRequested || this.isPostponed || hasFailed || this.#isOlderThan(DAY_MS)))
      await this.job.run().catch(() => {});
  }

  async #step(): Promise<void> {
    const { backlog } = this;
    if (this.#thoroughWaitMs <= 0) {
      this.#thoroughAt = undefined;
      backlog.outdate();
    }
    const { state, outdatings } = backlog;
    this.#checkedLog = state.progress?.log;
    this.#isRequested = false;
    try {
      state.verdict = await this.host.audit(this.isPostponed ? 'recent' : this.#isOlderThan(RENEWAL_MS) ? 'thorough' : 'quick');
      state.lastCheck = { time: Date.now() };
      if (outdatings === backlog.outdatings) state.isOutdated = undefined;
    } catch (error) {
      if (this.host.isActive()) state.lastCheck = { time: Date.now(), error: messageOf(error) };
      throw error;
    } finally {
      this.host.onChecked();
      // A database that was never written stays so.
      if (this.host.isActive() && (backlog.stored > 0 || state.progress !== undefined)) await backlog.save();
    }
  }

  /** For `status()`. A loss stays a problem for a day from its first report, so that it cannot pass unseen. */
  report(): Omit<ArchiveVerdict, 'incarnation'> {
    const { verdict, window, lastCheck, restoredAt = 0, firstTime = 0 } = this.backlog.state;
    const error = lastCheck?.error ?? (ageOf(verdict?.time) >= DAY_MS ? 'it has not finished yet' : undefined);
    const { losses = [], lostBackups = 0, rivals = [], needsPreviousKey = false } = verdict ?? {};
    const open = losses.find(({ to }) => to === OPEN);
    const hasLoss = losses.length + lostBackups > 0;
    if (hasLoss && ageOf(verdict!.reportedAt) === NEVER) {
      verdict!.reportedAt = Date.now();
      void this.backlog.save();
    }
    const isReported = open !== undefined || (hasLoss && ageOf(verdict!.reportedAt) < DAY_MS);
    const unshippedFrom = this.backlog.isEmpty ? undefined : Math.max((window?.to ?? 0) + 1, firstTime);
    const gaps = [...(window?.gaps ?? []), ...losses.filter((gap) => gap !== open)];
    return {
      ...{ error, rivals, needsPreviousKey },
      loss: isReported ? { from: losses[0]?.from, to: open ? undefined : losses.at(-1)?.to, backups: lostBackups } : undefined,
      incompleteFrom: open?.from ?? unshippedFrom,
      window:
        verdict?.from === undefined || window === undefined || restoredAt === OPEN
          ? undefined
          : {
              from: Math.max(verdict.from, restoredAt),
              to: Math.min(window.to, (open?.from ?? OPEN) - 1),
              gaps,
              checkedAt: verdict.time,
            },
    };
  }
}
