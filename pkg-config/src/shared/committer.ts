// Commits the changes of an instance's current engine. It has what outlives an engine: requests for checkpoints, and the running one.
import { deferred } from '../base/deferred.js';
import { isTrap } from '../base/errors.js';
import { Driver } from '../persistence/driver.js';
import type { LoadedEngine, SharedStore } from './engines.js';
import { CONFLICT, SlotLog } from './slot-log.js';

/** Whether a checkpoint merges runs as needed, begins to merge all of them, or continues that. */
export type CheckpointMode = 'checkpoint' | 'compact' | 'resumeCompaction';

/** The end of a checkpoint: its error, or whether another one is needed for the same result. It `isLost` if another came first. */
export type CheckpointOutcome = { readonly error: unknown } | { readonly isUnfinished: boolean; readonly isLost?: boolean };

interface Request {
  readonly mode: CheckpointMode;
  resolve(outcome: CheckpointOutcome): void;
}

export class Committer {
  /** Resolves when this instance's checkpoint ends. */
  running: Promise<void> | undefined;
  /** Whether a backfill has produced data to store. */
  isBackfillDue = false;
  #requests: Request[] = [];
  /** The request that the commit in flight serves. */
  #served: Request | undefined;
  /** The drivers that have not stopped. */
  readonly #drivers = new Map<Driver, LoadedEngine>();
  #commits = 0;
  /** Whether the last commit is this instance's first, and follows a root. */
  #isFirstCommit = false;
  /** Whether the last commit was free to start a checkpoint that nothing had requested. */
  #mayHaveStarted = false;

  constructor(
    private readonly store: SharedStore,
    private readonly onCheckpoint: (outcome: CheckpointOutcome) => void,
  ) {}

  /** Whether a checkpoint is to start, also without changes. */
  get isCheckpointDue(): boolean {
    return this.running === undefined && (this.#requests.length > 0 || (this.isBackfillDue && this.store.log.generation > 0));
  }

  /** Makes the next commit start a checkpoint. */
  request(mode: CheckpointMode): Promise<CheckpointOutcome> {
    return new Promise((resolve) => this.#requests.push({ mode, resolve }));
  }

  failRequests(error: unknown): void {
    for (const { resolve } of this.#requests.splice(0)) resolve({ error });
  }

  /** Stops without waiting for work that may never end. */
  abandon(reason: Error): void {
    const drivers = [...this.#drivers];
    this.#drivers.clear();
    this.#requests = [];
    for (const [driver, loaded] of drivers) {
      void driver.stop(reason);
      loaded.release('checkpoint');
    }
  }

  /** Whether reads cannot be confirmed before the database is converted, because another conversion may start from an earlier state. */
  needsConversion({ origin }: LoadedEngine): boolean {
    return origin !== undefined && (origin.isInDoubt || this.store.log.keys !== undefined);
  }

  /** Whether the next commit has to wait for {@link running}. */
  mustWait(loaded: LoadedEngine): boolean {
    return this.running !== undefined && loaded.engine.hasBackpressure();
  }

  /**
   * The checkpoint that the responses of the last commit wait for. A host may freeze an instance for good after a response, so one continues
   * in the background only if the instance has outlived an earlier commit, and earlier checkpoints were completed.
   */
  awaitedCheckpoint(loaded: LoadedEngine): Promise<void> | undefined {
    if (this.running === undefined || !this.#mayHaveStarted) return undefined;
    return this.#isFirstCommit || this.store.log.hasGarbage || this.mustWait(loaded) ? this.running : undefined;
  }

  /** Resolves with whether the engine had everything that was committed before the call. */
  async confirm(loaded: LoadedEngine): Promise<boolean> {
    const { log } = this.store;
    if ((await loaded.origin?.isCurrent()) === false) loaded.isValid = false;
    await log.sync();
    return loaded.isAtEndOf(log) && !this.needsConversion(loaded);
  }

  /**
   * Takes the engine's changes synchronously. Resolves with whether they are committed, or returns undefined if there are none.
   *
   * @throws if the outcome is unknown
   */
  commit(loaded: LoadedEngine): Promise<boolean> | undefined {
    const { isCheckpointDue } = this;
    const converts = this.needsConversion(loaded);
    if (loaded.engine.isSaved() && !isCheckpointDue && !converts) return undefined;
    loaded.driver ??= this.#driverOf(loaded);
    const { driver } = loaded;
    this.#isFirstCommit = this.#commits === 0 && loaded.origin === undefined;
    this.#mayHaveStarted = this.running === undefined && !isCheckpointDue;
    this.#served = isCheckpointDue ? this.#requests[0] : undefined;
    if (isCheckpointDue) void driver.request(this.#served?.mode ?? 'checkpoint');
    const [committed, commits] = [driver.request(converts ? 'rewrite' : 'commit')!, this.#commits];
    driver.begin(this.running === undefined);
    // A commit without changes needs no action.
    if (this.#commits !== commits) return undefined;
    return committed.then(
      () => true,
      (error) => (error === CONFLICT ? false : Promise.reject(error)),
    );
  }

  #driverOf(loaded: LoadedEngine): Driver {
    let end: ((outcome: CheckpointOutcome) => void) | undefined;
    const log = new SlotLog(this.store, loaded, (hasCommitted) => {
      const [request, ended] = [hasCommitted ? undefined : this.#served, deferred()];
      this.#requests = this.#requests.filter((other) => other !== request);
      this.isBackfillDue &&= hasCommitted;
      this.running = ended.promise;
      log.isThorough = request?.mode === 'compact';
      loaded.retain('checkpoint');
      end = (outcome) => {
        const isAbandoned = !this.#drivers.has(driver);
        end = this.running = undefined;
        ended.resolve();
        // The engine has counted the checkpoint, and no longer the log before it.
        if (!log.hasRoot) loaded.isValid = false;
        loaded.release('checkpoint');
        if (isAbandoned) return;
        request?.resolve(outcome);
        this.onCheckpoint(outcome);
      };
    });
    const driver: Driver = new Driver(loaded.engine, loaded.loader, log, {
      onEvent: (event, error) => {
        if (event.kind === 'committed') this.#commits += 1;
        else if (event.kind === 'checkpointed') end?.(event);
        else if (event.kind === 'checkpointFailed')
          end?.(error === CONFLICT ? { isUnfinished: true, isLost: true } : { error });
      },
      onFailure: (cause) => {
        loaded.hasFailed ||= isTrap(cause);
      },
      onStopped: (error) => {
        end?.({ error });
        this.#drivers.delete(driver);
      },
    });
    this.#drivers.set(driver, loaded);
    return driver;
  }
}
