// The account of all background work of an instance, in steps. "Steps" in docs/internals/shared-storage.md has what each host allows.
import { elapsedMs } from '../../base/host-timers.js';
import type { Engine } from '../engine/engine.js';
import { CLEANUP_PAUSE_MS } from '../jobs/kinds.js';
import type { Settings } from '../options/options.js';
import { loadOf } from './merge-pace.js';

const HOUR_MS = 3_600_000;
const STEP_BYTES = 4 * 2 ** 20;

/** Supabase fails a request that has not responded for 150 s, and ends an isolate after 400 s. */
const SUPABASE = { steps: 2, renewalMs: 150_000, lifeMs: 400_000 };
/** A step needs about 30 of a request's 1,000 subrequests. The opening may have used most of a cold request's. */
const WORKER = { steps: 12, coldMs: 10_000 };
/** An unrecognised host may have a CPU limit too, but none that so many steps fit into. */
const PACED_STEPS = 8;
/** The awaited steps of a cleanup follow each other until they have written this much. */
const SMALL_CLEANUP_BYTES = 2 ** 20;
/** At this lag of merges, no checkpoint is deferred. Otherwise sustained writes would add runs without a bound. */
const DEFERRAL_LAG = 3;

/** A large cleanup is due earlier by the time that it takes on Supabase, up to `leadMs`: see src/database/debt.rs. It then has 12 hours. */
const LARGE_CLEANUP = { leadMs: 8 * HOUR_MS, durationMs: 11 * HOUR_MS };

export const cleanupLeadMs = (dataSteps: number): number =>
  Math.min((dataSteps * SUPABASE.renewalMs) / SUPABASE.steps, LARGE_CLEANUP.leadMs);

/** The rows that an engine's own sweeps delete for each commit, while they are limited. */
export const SWEEP_ROWS = 100;

/** The work besides full steps, in steps. Only a CPU total counts it. */
export const COST = {
  checkpoint: (writtenBytes: number) => Math.min(writtenBytes / STEP_BYTES, 1),
  /** Each row may need a block, and the batch has the deleted items. */
  sweep: (rows: number, batchBytes: number) => Math.max(rows / SWEEP_ROWS / 4, (2 * batchBytes) / STEP_BYTES),
  /** A part of a backfill reads up to 4 MB. */
  backfill: 1,
  /** Another instance has written first. The next attempt finds the blocks in the cache. */
  lostBackfill: 1 / 4,
};

export class Allowance {
  /** Called when {@link isSuspended} has been set or cleared. */
  onChange: (() => void) | undefined;
  /** Whether the engine's sweeps and backfills are ever suspended. On another clock than the real one, no timer would resume them. */
  readonly metersJobs: boolean;
  readonly #isWorker: boolean;
  readonly #allowsSmallSteps: boolean;
  readonly #endsAt: number;
  #coldUntil: number;
  #fullSteps = 0;
  /** The steps since the last renewal. */
  #spent = 0;
  /** When a whole step, or the rest of the allowance, was last spent. */
  #spentAt = Number.NEGATIVE_INFINITY;
  #isSuspended = false;

  /** Unless the storage `isBinding`, a Worker request may have only 50 subrequests. */
  constructor({ host, clock }: Pick<Settings, 'host' | 'clock'>, isBinding: boolean) {
    this.metersJobs = host.hasCpuTotal === true && clock === 'real';
    this.#isWorker = host.isRequestScoped;
    this.#allowsSmallSteps = isBinding || !this.#isWorker;
    this.#endsAt = this.metersJobs ? elapsedMs() + SUPABASE.lifeMs : Number.NEGATIVE_INFINITY;
    this.#coldUntil = this.#isWorker ? elapsedMs() + WORKER.coldMs : Number.NEGATIVE_INFINITY;
  }

  /** Whether too much work would end this instance, together with its requests in flight. */
  get hasCpuTotal(): boolean {
    return this.metersJobs && elapsedMs() < this.#endsAt;
  }

  /** Whether steps are a second apart, and writes owe fewer of them. */
  get isPaced(): boolean {
    return this.#fullSteps <= PACED_STEPS || this.hasCpuTotal;
  }

  /** Whether a request in flight may have waited for a step already. No host tells where a request ends. */
  get isPausing(): boolean {
    return this.isPaced && elapsedMs() < this.#spentAt + CLEANUP_PAUSE_MS;
  }

  /** Whether the Worker request that has opened the database may still be running, and has only read. */
  get isCold(): boolean {
    return elapsedMs() < this.#coldUntil;
  }

  /** Whether writes may wait for another step. A Worker's next call pays the rest. */
  get allowsThrottling(): boolean {
    return !this.#isWorker || this.#spent < WORKER.steps;
  }

  /** Whether the engine's sweeps and backfills wait for {@link resume}. */
  get isSuspended(): boolean {
    return this.#isSuspended;
  }

  get #isSpent(): boolean {
    return this.hasCpuTotal && Math.round(this.#spent) >= SUPABASE.steps;
  }

  /** Whether a response that has waited for steps of a cleanup, which have written `bytes`, also waits for the next. */
  allowsSmallStep(bytes: number): boolean {
    return this.#allowsSmallSteps && this.#spent < 1 && bytes < SMALL_CLEANUP_BYTES;
  }

  /** Whether the next commit starts no checkpoint at the log's limit. With data to erase, that work would fall to the cleanup, and delay it. */
  defersCheckpoint(engine: Engine): boolean {
    if (!this.#isSpent || !Number.isNaN(engine.cleanupDue())) return false;
    const { logLoad, mergeLag } = loadOf(engine);
    return logLoad === 0 && mergeLag < DEFERRAL_LAG;
  }

  /** The time until background work may start. A cleanup passes its `steps`, because it must end within its day at any size. */
  waitMs(steps = 0): number {
    let until = this.isPaced || this.#isWorker ? this.#spentAt + CLEANUP_PAUSE_MS : 0;
    if (this.#isSpent) {
      const renewalMs = Math.min(SUPABASE.renewalMs, (SUPABASE.steps * LARGE_CLEANUP.durationMs) / steps);
      until = Math.max(until, Math.min(this.#spentAt + renewalMs, this.#endsAt));
    }
    return Math.max(Math.max(until, this.#coldUntil) - elapsedMs(), 0);
  }

  /** To be called when background work starts, after {@link waitMs}. */
  begin(): void {
    if (this.#isSpent) this.renew();
  }

  /** To be called when a Worker request starts to work. */
  renew(): void {
    this.#spent = 0;
  }

  /** Takes a checkpoint that has left merges to the next, or that another has overtaken. Work that a response waits for counts too. */
  noteFullStep(): void {
    this.#fullSteps += 1;
    this.#add(1);
  }

  /** Takes a {@link COST}. */
  spend(steps: number): void {
    if (this.hasCpuTotal) this.#add(steps);
  }

  #add(steps: number): void {
    const wasSpent = this.#isSpent;
    this.#spent += steps;
    if (steps >= 1 || this.#isSpent !== wasSpent) this.#spentAt = elapsedMs();
    this.suspend();
  }

  /** Under a CPU total, work is paid for when it ends, so one job runs at a time. */
  suspend(): void {
    if (!this.hasCpuTotal) return;
    this.#isSuspended = true;
    this.onChange?.();
  }

  resume(): void {
    this.begin();
    this.#isSuspended = false;
    this.onChange?.();
  }

  noteWrite(): void {
    this.#coldUntil = Number.NEGATIVE_INFINITY;
  }
}
