// Runs the maintenance that no caller has requested, one job at a time: the cleanup that is due, and the recovery of a full store.
import { backgroundTimeout, clearHostTimeout, delay, elapsedMs } from '../../base/host-timers.js';
import { StorageError } from '../../base/storage-error.js';
import type { Step, StepOutcome } from './committer.js';
import { Compaction } from './compaction.js';
import type { LoadedEngine, SharedStore } from './engines.js';
import { Notice } from './notices.js';
import { hasLivePin } from './pins.js';

/** How often an idle instance with obsolete data looks at the clock, and when a failed cleanup is retried. */
const CHECK_MS = 10 * 60_000;
/** A Worker request has few storage calls. So a cold isolate that only reads takes no step, and the steps go to different requests. */
const WORKER_COLD_MS = 10_000;
const WORKER_PAUSE_MS = 1_000;
const CLOSING_MERGE_STEPS = 8;
/** How long a full store that has not changed rejects writes before its reserve is tried again. */
const REFUSAL_MS = 1_000;
/** Each commit to a full store adds a run, so they are merged after this many. */
const UNMERGED_COMMITS = 8;
/** The notice of an instance that reclaims space lasts for one to two of these periods. */
const RECLAIMING_SECONDS = 30;
/** How long writes wait for that instance. */
const RIVAL_POLLS = 20;
const RIVAL_POLL_MS = 250;

export interface UpkeepHost {
  /** @throws once the instance has stopped */
  loaded(): LoadedEngine;
  run(step: Step): Promise<StepOutcome>;
  /** Lets the engine read the clock. */
  tick(): void;
  wake(): void;
}

const isDue = ({ engine }: LoadedEngine): boolean => engine.cleanupDue() <= engine.now();
const reclaimingUntil = (): number => (Math.floor(Date.now() / 1000 / RECLAIMING_SECONDS) + 2) * RECLAIMING_SECONDS;

export class Upkeep {
  /** The job in progress. It never rejects. */
  running: Promise<void> | undefined;
  /** Writes wait while this is set. */
  isRecovering = false;
  #compaction: Compaction | undefined;
  #coldUntil: number;
  #pausedUntil = 0;
  #timer: ReturnType<typeof backgroundTimeout> | undefined;
  /** The state after the last recovery, if that has failed. The times are those of the first rejection. */
  #refusal: { readonly position: number; since?: { readonly elapsed: number; readonly now: number } } | undefined;
  #isReported = false;

  constructor(
    private readonly store: SharedStore,
    private readonly host: UpkeepHost,
  ) {
    this.#coldUntil = store.host.isRequestScoped ? elapsedMs() + WORKER_COLD_MS : 0;
  }

  /** Starts the next step of a cleanup, if one is due. */
  cleanUp(): void {
    const loaded = this.host.loaded();
    if (this.running !== undefined || (this.#compaction === undefined && Number.isNaN(loaded.engine.cleanupDue()))) return;
    if (!this.store.host.isRequestScoped) {
      this.#timer ??= backgroundTimeout(() => {
        this.#timer = undefined;
        this.host.tick();
        this.host.wake();
      }, CHECK_MS);
    }
    if (elapsedMs() < Math.max(this.#coldUntil, this.#pausedUntil)) return;
    // Its first batch postpones the deadline, so an instance that loses the slot finds nothing due.
    if (isDue(loaded)) this.#compaction ??= new Compaction(['cleanup'], isDue);
    if (this.#compaction !== undefined) this.#start(this.#step());
  }

  #start(job: Promise<void>): void {
    this.running = job.then(() => {
      [this.running, this.isRecovering] = [undefined, false];
      this.host.wake();
    });
  }

  /** The commit or the checkpoint that fails reports that itself. */
  async #step(): Promise<void> {
    const [{ status }] = await Promise.allSettled([this.#compaction!.step(this.host.run)]);
    if (status === 'rejected' || this.#compaction!.isDone) this.#compaction = undefined;
    this.#pausedUntil =
      elapsedMs() + (status === 'rejected' ? CHECK_MS : this.store.host.isRequestScoped ? WORKER_PAUSE_MS : 0);
  }

  /** To be called when changes have been committed. */
  noteWrite(): void {
    const { log, space } = this.store;
    this.#coldUntil = 0;
    if (!space.isFull) return;
    const tried = Math.max(log.notices?.get(Notice.Full) ?? 0, this.#refusal?.position ?? 0);
    if (log.position >= tried + UNMERGED_COMMITS) this.recover(false);
  }

  /** Whether the writes that wait for space are rejected now, instead of waiting for {@link recover}. */
  rejects(): boolean {
    const refusal = this.#refusal;
    if (refusal === undefined) return false;
    const [{ since, position }, elapsed, now] = [refusal, elapsedMs(), this.host.loaded().engine.now()];
    refusal.since ??= { elapsed, now };
    if (since === undefined) return true;
    return position === this.store.log.position && Math.max(elapsed - since.elapsed, now - since.now) < REFUSAL_MS;
  }

  /** Lets the next write try the reserve again. */
  endRefusal(): void {
    if (this.#refusal?.since !== undefined) this.#refusal = undefined;
  }

  /** Starts to make room in a full store, unless another job is running. If it `isAwaited` and fails, the next round rejects the write. */
  recover(isAwaited: boolean): void {
    if (this.running !== undefined) return;
    const { health, log, space } = this.store;
    const now = this.host.loaded().engine.now();
    const end = (): void => {
      const { isFull } = space;
      space.forgetDemand();
      this.#refusal = isFull
        ? { position: log.position, ...(!isAwaited && { since: { elapsed: elapsedMs(), now } }) }
        : undefined;
      if (isFull === this.#isReported) return;
      this.#isReported = isFull;
      const error = new StorageError('full', 'the storage is full');
      health.tell(isFull ? { state: 'failing', reason: 'full', error } : { state: 'saved' });
    };
    this.isRecovering = true;
    this.#start(this.#recover().then(end, end));
  }

  async #recover(): Promise<void> {
    const { log, space } = this.store;
    await log.sync();
    for (let poll = 0; this.#hasRival; poll += 1) {
      if (poll === RIVAL_POLLS) return;
      await delay(RIVAL_POLL_MS);
      await log.sync();
    }
    if (await space.refill(this.host.loaded())) return;
    if (log.position <= (log.notices?.get(Notice.Full) ?? 0)) return;
    // Merges would use up the reserve, and their inputs could not be deleted.
    if (await hasLivePin(this.store)) return;
    await space.release();
    try {
      await Promise.allSettled([this.#reclaim()]);
      await space.refill(this.host.loaded());
    } finally {
      this.#compaction = undefined;
      await log.notices!.clear(Notice.Reclaiming);
    }
  }

  /** Whether another instance needs the free space for its merges. The notice of a clock that is far ahead does not count. */
  get #hasRival(): boolean {
    const until = this.store.log.notices?.get(Notice.Reclaiming) ?? 0;
    return Date.now() < until * 1000 && until <= reclaimingUntil() + RECLAIMING_SECONDS;
  }

  async #reclaim(): Promise<void> {
    const { log } = this.store;
    // Two checkpoints free the log before the merges need its space.
    const compaction = new Compaction(['checkpoint', 'checkpoint', 'cleanup']);
    this.#compaction = compaction;
    while (!compaction.isDone) {
      await log.notices!.raise(Notice.Reclaiming, reclaimingUntil());
      await compaction.step(this.host.run);
    }
    if (!compaction.isPinned) await log.notices!.raise(Notice.Full, log.position);
  }

  /** Takes back the space that this instance has released, and reclaims what its deletions have freed. */
  async restoreReserve(): Promise<void> {
    if (this.store.space.isReleased) this.recover(false);
    if (this.isRecovering) await this.running;
  }

  /** Whether {@link finish} has anything to do. */
  get isUnfinished(): boolean {
    return this.running !== undefined || this.#compaction !== undefined || this.#hasDropped || this.store.space.isReleased;
  }

  get #hasDropped(): boolean {
    return elapsedMs() >= this.#coldUntil && this.host.loaded().engine.hasDroppedData();
  }

  /** Before closing: completes the job in progress, erases dropped tables, and leaves a reserve. */
  async finish(): Promise<void> {
    await this.#complete();
    if (this.#hasDropped) this.#compaction ??= new Compaction(['cleanup'], ({ engine }) => engine.hasDroppedData());
    await this.#complete();
    await this.restoreReserve();
  }

  async #complete(): Promise<void> {
    if (this.#compaction !== undefined) this.#compaction.mergeSteps = CLOSING_MERGE_STEPS;
    while (this.running !== undefined || this.#compaction !== undefined) {
      if (this.running === undefined) this.#start(this.#step());
      await this.running;
    }
  }

  stop(): void {
    clearHostTimeout(this.#timer);
  }
}
