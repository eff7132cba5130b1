// Loads the blocks that an engine's readers have missed. Each reader has rounds of its own: the reads of a round run concurrently, and then
// the reader is retried while the engine holds their blocks and knows which have failed.

import { hostMicrotask } from '../../base/host-timers.js';
import { hasSlices, nextSlice } from '../../base/time-slice.js';
import type { Pauses } from '../options/host.js';
import { memoryPause } from '../options/memory-budget.js';
import { requestBreather } from './breathers.js';
import type { Engine, ReadRound } from './engine.js';

/** Reads from the segments of a database. */
export interface SegmentSource {
  /** `read` is one entry of {@link ReadRound.reads}. Bytes that are missing or cannot be decrypted may be returned as zeros. */
  read(read: Float64Array): Promise<Uint8Array>;
  /** The error for a read that returned wrong bytes. Its `segment` is the storage key. */
  damage(read: Float64Array): Error;
  /** Retries a read that has failed, and returns zeros for the bytes that stay unreadable. It rejects during an outage. */
  readAround?(read: Float64Array, error: unknown): Promise<Uint8Array>;
  /** Called before wrong bytes count as damage. It rejects if they have another cause. */
  confirmDamage?(): Promise<void>;
}

const READ_FIGURES = 7;
/** The assumed size of a round. */
const ROUND_BYTES = 32 * 1024;
/** The least work of a job's round, whose rows may be cached or compressed. */
const JOB_ROUND_BYTES = 128 * 1024;
/** Many rounds may end in one task. Each waits for a time slice with room, but only so often, so that none starves. */
const SLICE_WAITS_MAX = 16;
const NO_BYTES = new Uint8Array(0);

interface Waiter {
  retry(): void;
  fail(error: unknown): void;
  /** Set if it yields by itself, instead of with all other readers. */
  readonly breathe?: ((bytes: number) => Promise<void> | undefined) | undefined;
}

/** The loaders of stored engines and of their forks. */
export const loaders = new WeakMap<object, Loader>();

/** Loads blocks for one engine. */
export class Loader {
  readonly #rounds = new Map<ReadRound, Waiter>();
  /** The reads in flight, which rounds share. */
  readonly #reads = new Map<string, Promise<Uint8Array>>();
  #breathe: Waiter['breathe'];
  #isRetrying = false;
  #stopped: Error | undefined;
  #outage: PromiseRejectedResult | undefined;
  /** During a retry: why a read of its round has failed, if one has. */
  failure: unknown;
  /** The same for the last round with a failed read. A write responds only in its turn, which may be rounds later. */
  latestFailure: unknown;
  /** Called after a reader has been retried with a damaged block. */
  onDamage: ((error: Error) => void) | undefined;

  constructor(
    private readonly engine: Pick<Engine, 'beginRound'>,
    readonly source: SegmentSource,
    readonly pauses?: Pauses,
  ) {}

  get isStopped(): boolean {
    return this.#stopped !== undefined;
  }

  /** The round that has been in flight for the longest time. */
  get oldestRound(): object | undefined {
    return this.#rounds.keys().next().value;
  }

  /** Loads what a job has just missed, and calls `retry` as its next attempt; or `fail`, if the engine cannot be called. */
  wait({ retry, fail, breathe }: Waiter): void {
    try {
      if (this.#stopped !== undefined) throw this.#stopped;
      const round = this.engine.beginRound()!;
      const attempt = (): void => {
        round.enter();
        retry();
      };
      void this.load(round, { retry: attempt, fail, breathe });
    } catch (error) {
      hostMicrotask(() => fail(error));
    }
  }

  /** Repeats `attempt` for as long as it returns undefined, which means that it has missed blocks. No request waits for a job. */
  until<Result>(attempt: () => Result | undefined, isJob = true): Promise<Result> {
    const pauses = isJob ? this.pauses : undefined;
    let paused: Promise<void> | undefined;
    const breathe = pauses && ((bytes: number) => (paused = pauses.yieldJob(Math.max(bytes, JOB_ROUND_BYTES))));
    return new Promise((resolve, reject) => {
      // Another request may replace the engine inside its critical section, where the caller must not continue.
      const fail = (error: unknown): void => void (paused ? paused.then(() => reject(error)) : reject(error));
      const retry = (): void => {
        try {
          const result = attempt();
          if (result === undefined) this.wait({ retry, fail, breathe });
          else resolve(result);
        } catch (error) {
          reject((error as Error).name === 'SnapshotError' ? (this.failure ?? error) : error);
        }
      };
      retry();
    });
  }

  /** @throws the cause if the storage has failed a read of this round, as opposed to returning damaged bytes */
  throwIfUnavailable(): void {
    if (this.#outage !== undefined) throw this.#outage.reason;
  }

  /** Fails all rounds, because the engine must not be called any more. They retain the block cache, and their reads may never return. */
  stop(reason: Error): void {
    this.#stopped ??= reason;
    for (const round of this.#rounds.keys()) this.#fail(round, this.#stopped);
  }

  /** Performs the reads of a round, retries its reader, and frees it. It never rejects. */
  async load(round: ReadRound, waiter: Waiter): Promise<void> {
    if (this.#rounds.size === 0 && !this.#isRetrying) this.#breathe = requestBreather(this.pauses);
    this.#rounds.set(round, waiter);
    try {
      // The adapter is not called within a request, whose response the registers still describe.
      await undefined;
      if (this.#stopped !== undefined) throw this.#stopped;
      const figures = round.reads();
      if (figures.length === 0 && round.awaitsMemory()) await memoryPause(this.pauses);
      const reads = Array.from({ length: figures.length / READ_FIGURES }, (_, at) =>
        this.#read(figures.slice(at * READ_FIGURES, (at + 1) * READ_FIGURES)),
      );
      const settled = Promise.allSettled(reads.map(({ bytes }) => bytes));
      // A storage that reads synchronously must not block the event loop for a long scan.
      await (waiter.breathe ? waiter.breathe(reads.reduce((sum, { read }) => sum + read[6]!, 0)) : this.#breathe!(ROUND_BYTES));
      const results = await settled;
      const partial: (Uint8Array | undefined)[] = [];
      for (const [at, result] of results.entries()) {
        // A merge passes the zeros as it passes damage.
        if (result.status === 'rejected' && !this.isStopped && round.isMerge())
          partial[at] = await this.source.readAround?.(reads[at]!.read, result.reason).catch(() => undefined);
      }
      for (let waits = 0; hasSlices && waits < SLICE_WAITS_MAX && nextSlice() !== undefined; waits++) await nextSlice();
      if (this.#stopped !== undefined) throw this.#stopped;
      let outage = results.find((result) => result.status === 'rejected');
      let failure: unknown;
      results.forEach((result, at) => {
        const { read, isShared } = reads[at]!;
        const isRead = result.status === 'fulfilled';
        if (round.supply(at, isRead ? result.value : (partial[at] ?? NO_BYTES), isShared)) return;
        // A source with a cache has to evict each of them.
        const error = isRead ? this.source.damage(read) : result.reason;
        failure ??= error;
      });
      if (failure !== undefined && this.source.confirmDamage !== undefined) {
        outage ??= (await Promise.allSettled([this.source.confirmDamage()])).find((result) => result.status === 'rejected');
        failure = outage?.reason ?? failure;
        if (this.#stopped !== undefined) throw this.#stopped;
      }
      this.#outage = outage;
      this.failure = failure;
      this.latestFailure = this.failure ?? this.latestFailure;
      this.#rounds.delete(round);
      this.#isRetrying = true;
      waiter.retry();
      free(round);
      if (failure !== undefined && outage === undefined) this.onDamage?.(failure as Error);
    } catch (error) {
      if (this.#isRetrying) this.#rounds.set(round, waiter);
      this.#fail(round, error);
    }
    this.failure = this.#outage = undefined;
    this.#isRetrying = false;
  }

  #read(read: Float64Array) {
    // The name, the offset and the length. `join()` is several times slower.
    const key = `${read[0]} ${read[1]} ${read[2]} ${read[5]} ${read[6]}`;
    const shared = this.#reads.get(key);
    const bytes = shared ?? this.source.read(read).finally(() => this.#reads.delete(key));
    this.#reads.set(key, bytes);
    return { read, bytes, isShared: shared !== undefined };
  }

  #fail(round: ReadRound, error: unknown): void {
    const waiter = this.#rounds.get(round);
    if (!this.#rounds.delete(round)) return;
    free(round);
    hostMicrotask(() => waiter!.fail(error));
  }
}

function free(round: ReadRound): void {
  try {
    round.free();
  } catch {
    // A trap has left it borrowed, and its wasm instance is discarded.
  }
}
