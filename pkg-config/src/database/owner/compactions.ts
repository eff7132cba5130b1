// A single owner's compactions and cleanups. Each is a series of checkpoints with forced merges, and they run one at a time.
import { failed } from '../../base/deferred.js';
import { DatabaseClosedError } from '../../base/errors.js';
import type { CompactionProgress } from '../engine/session-persistence.js';
import type { Host } from '../options/host.js';
import type { Driver } from './driver.js';

/** The checkpoints of a cleanup that `close()` waits for. */
const CLOSING_ROUNDS = 16;
/** Where a request's CPU time is limited, a cleanup pauses after so many checkpoints. */
const CLEANUP_ROUNDS = 4;

type Kind = 'compact' | 'cleanup';

interface Owner {
  isClosing(): boolean;
  /** Takes one checkpoint. @throws the error of an outage */
  request(kind: Kind): Promise<void> | undefined;
  /** Stores the new deadline, and resizes the reserve. */
  settle(): Promise<void>;
}

export class Compactions {
  #queue: Promise<void> = Promise.resolve();
  /** Whether the last checkpoint has left merges, plaintext or garbage. */
  #hasWorkLeft = false;
  #isUnfinished = false;
  #hasBegun = false;
  /** The sliced calls that share the compaction in progress. Any of them can complete it, so none waits for the pause of another. */
  readonly #paused = new Set<CompactionProgress>();
  readonly #completed = new WeakSet<CompactionProgress>();

  constructor(
    private readonly host: Host,
    private readonly driver: Driver,
    /** Whether a root of the current format is stored. */
    private hasRoot: boolean,
    private readonly owner: Owner,
  ) {}

  /** Whether a compaction is between two slices. */
  get isPaused(): boolean {
    return this.#paused.size > 0;
  }

  noteCheckpoint(hasWorkLeft: boolean): void {
    this.#hasWorkLeft = hasWorkLeft;
    // If the root of a first checkpoint is lost after its journal was deleted, the rest looks like an interrupted restore.
    this.#isUnfinished = hasWorkLeft || !this.hasRoot;
    this.hasRoot = true;
  }

  compact(progress?: CompactionProgress): Promise<void> {
    return this.#enqueue(async () => {
      if (progress === undefined) return this.#repeat('compact', false);
      if (!this.#completed.has(progress)) await this.#repeat('compact', true, progress);
      progress.isDone = this.#completed.has(progress);
    });
  }

  /** Takes one slice. Without an alarm, that is longer, because the next request may be far away. */
  cleanUp(): Promise<void> {
    return this.#enqueue(() => this.#repeat('cleanup', this.host.pauses?.hasAlarm === true));
  }

  #enqueue(run: () => Promise<void>): Promise<void> {
    const ended = this.#queue.then(run);
    this.#queue = ended.catch(() => this.#paused.clear());
    return ended;
  }

  async #repeat(kind: Kind, isSliced: boolean, progress?: CompactionProgress): Promise<void> {
    const { owner } = this;
    let closingLeft = kind === 'cleanup' ? CLOSING_ROUNDS : 0;
    let left = kind === 'cleanup' && this.host.isRequestScoped ? CLEANUP_ROUNDS : Number.POSITIVE_INFINITY;
    const mayContinue = (): boolean => (owner.isClosing() ? closingLeft-- : left--) > 0;
    if (!mayContinue()) return this.driver.whenDone() ?? failed(new DatabaseClosedError());
    do {
      // A checkpoint with another goal would make a paused compaction start over.
      const checkpoint = owner.request(this.isPaused ? 'compact' : kind);
      const joined = progress && !this.#paused.has(progress) && this.#join(progress, checkpoint);
      this.#hasBegun = true;
      await (joined || checkpoint);
      if (progress) progress.unmerged = this.driver.use((engine) => engine.unmergedTrees());
      if (isSliced && this.#hasWorkLeft) left = 0;
    } while (this.#isUnfinished && mayContinue());
    if (!this.#isUnfinished) {
      for (const call of this.#paused) this.#completed.add(call);
      this.#paused.clear();
    }
    await owner.settle();
  }

  /** A new call covers all trees again. One that began on an earlier engine continues, unless this engine has begun other merges. */
  async #join(progress: CompactionProgress, checkpoint: Promise<void> | undefined): Promise<void> {
    const resume = (unmerged?: string) => this.driver.use((engine) => engine.resumeCompaction(unmerged));
    const unmerged = this.#hasBegun ? undefined : progress.unmerged;
    let continues = false;
    this.#paused.add(progress);
    resume(unmerged);
    try {
      await checkpoint;
      continues = this.#hasWorkLeft;
    } finally {
      // The engine would otherwise add these trees again in each checkpoint.
      if (unmerged) resume(continues ? '' : undefined);
    }
  }
}
