// Turns failed reads into one storage event per outage, and detects the recovery even if no request arrives.
import { elapsedMs } from '../../base/host-timers.js';
import type { Job } from '../jobs/job.js';
import type { Jobs } from '../jobs/jobs.js';
import { READ_PROBE } from '../jobs/kinds.js';
import { reasonOf } from './driver.js';
import type { StorageEvent } from './storage-events.js';

/** How long reads must not have failed before the success of another one ends the outage. */
const QUIET_MS = 1_000;
const BAD_BLOCKS_MAX = 1_024;

/** Blocks are read by `get` or `getRange`, and ownership is checked by `list`. Either may fail alone. */
type ReadKind = 'block' | 'check';

export interface WatchedRead {
  readonly kind: ReadKind;
  /** Identifies the block. */
  readonly id?: string;
  retry(): Promise<unknown>;
  /** Reads other data in the same way. If only that succeeds, the block is bad and the storage works. */
  readOther?(): Promise<unknown>;
}

interface Failure {
  readonly read: WatchedRead;
  readonly error: unknown;
  readonly at: number;
}

const succeeds = async (attempt: Promise<unknown>): Promise<boolean> =>
  (await Promise.allSettled([attempt]))[0].status === 'fulfilled';

export class StorageHealth {
  /** The segments in which a merge has found bytes that stay unreadable. */
  readonly badSegments = new Set<string>();
  /** Called when an outage of writes, reads or space has begun, and when the last one is over. */
  onOutage: ((isOver: boolean) => void) | undefined;
  /** Called when a fault has begun or ended, also one that another hides from the events. The engine may be in the middle of a call. */
  onChange: (() => void) | undefined;
  /** The latest failure of each kind that has not recovered. */
  readonly #failures = new Map<ReadKind, Failure>();
  /** Their failures are no outage, or one of them would take every instance out of service. */
  readonly #badBlocks = new Map<string | undefined, WatchedRead>();
  #failingSince = 0;
  #reported: StorageEvent['state'] = 'saved';
  readonly #job: Job;
  #isGrowing = false;
  #isClosed = false;

  constructor(
    jobs: Jobs,
    private readonly notify: (event: StorageEvent) => void,
  ) {
    this.#job = jobs.add(READ_PROBE, {
      step: async () => {
        await this.probe();
        if (this.#failures.size > 0) throw this.readError;
      },
    });
  }

  /** Why reads are failing, if they are. */
  get readError(): unknown {
    const [failure] = this.#failures.values();
    return failure?.error;
  }

  /** Whether the latest event is `growing`. */
  get isGrowing(): boolean {
    return this.#isGrowing;
  }

  get isWorking(): boolean {
    return this.#reported === 'saved' && !this.#isClosed;
  }

  /** Reports an event. A write outage hides failing reads, so that only `saved` ever ends `failing`. */
  tell(event: StorageEvent): void {
    // The commit that ends a write outage has checked the ownership.
    if (event.state === 'saved') this.#failures.delete('check');
    this.#isGrowing = event.state === 'growing';
    const { isWorking } = this;
    if (!this.#isGrowing) this.#reported = event.state;
    this.notify(event);
    if (isWorking !== this.isWorking) this.onOutage?.(this.isWorking);
    this.#report();
  }

  /** Records a successful checkpoint. During an outage, the `saved` at its end covers both. */
  endGrowth(): void {
    if (this.#isGrowing && this.#reported === 'saved') this.tell({ state: 'saved' });
  }

  /** Records the outcome of `attempt`, and returns that promise. */
  watch<Result>(read: WatchedRead, attempt: Promise<Result>): Promise<Result> {
    attempt.then(
      () => this.#succeeded(read),
      (error) => this.#failed(read, error),
    );
    return attempt;
  }

  #succeeded({ kind, id }: WatchedRead): void {
    if (this.#badBlocks.size > 0) this.#badBlocks.delete(id);
    const failure = this.#failures.get(kind);
    if (failure !== undefined && (failure.read.id === id || isQuiet(failure))) this.#recovered(kind);
  }

  #failed(read: WatchedRead, error: unknown): void {
    // The loss of the database is reported as `failing`.
    if (this.#isClosed || this.#badBlocks.has(read.id) || ['taken', 'emptied'].includes(reasonOf(error))) return;
    if (this.#failures.size === 0) this.#failingSince = elapsedMs();
    this.#failures.set(read.kind, { read, error: error ?? new Error('a read has failed'), at: elapsedMs() });
    if (this.#job.failures === 0) this.#job.fail(error);
    this.#report();
  }

  #recovered(kind: ReadKind): void {
    this.#failures.delete(kind);
    this.#report();
  }

  #report(): void {
    const error = this.readError as Error | undefined;
    if (error === undefined) this.#job.succeed();
    this.onChange?.();
    if (this.#isClosed || this.#reported !== (error === undefined ? 'unreadable' : 'saved')) return;
    this.tell(error === undefined ? { state: 'saved' } : { state: 'unreadable', reason: reasonOf(error), error });
  }

  /** Repeats the reads that have failed, unless the outage has only just begun. It never rejects. */
  async probe(): Promise<void> {
    if (elapsedMs() - this.#failingSince < QUIET_MS) return;
    await Promise.all([...this.#failures.values()].map(({ read }) => this.#probe(read)));
  }

  async #probe(read: WatchedRead): Promise<void> {
    // In this order, a storage that recovers in between does not make the block look bad.
    const isWorking = read.readOther !== undefined && (await succeeds(read.readOther()));
    if (!(await succeeds(read.retry()))) {
      if (!isWorking) return;
      if (this.#badBlocks.size === BAD_BLOCKS_MAX) this.#badBlocks.clear();
      this.#badBlocks.set(read.id, read);
    }
    if (this.#failures.get(read.kind)?.read.id === read.id) this.#recovered(read.kind);
  }

  /** Forgets the bad blocks that can be read again, or are deleted. @throws the error of the first other one */
  async retryBadBlocks(): Promise<void> {
    for (const [id, read] of this.#badBlocks) {
      await read.retry();
      this.#badBlocks.delete(id);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#failures.clear();
    this.#badBlocks.clear();
    this.#job.close();
  }
}

const isQuiet = ({ at }: Failure): boolean => elapsedMs() - at >= QUIET_MS;
