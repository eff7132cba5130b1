// A session's reads of stored blocks: it starts the rounds that the engine requests, and wakes the jobs that wait for them.

import { hostMicrotask } from '../../base/host-timers.js';
import { isTrap } from '../../base/trap.js';
import { Flag, type ReadRound, Register } from './engine.js';
import type { Session } from './session.js';

export class SessionLoads {
  /** The rounds in flight. */
  rounds = 0;
  /** While it is set, {@link start} does nothing. */
  isDeferred = false;
  /** Resolves when the jobs of {@link holdStorage} have ended. */
  held: Promise<void> | undefined;
  readonly #session: Session;
  readonly #onRoundEnd: () => void;
  readonly #jobWaiters: (() => void)[] = [];

  constructor(session: Session, onRoundEnd: () => void) {
    this.#session = session;
    this.#onRoundEnd = onRoundEnd;
  }

  /** Starts the rounds that the engine has requested, if any. */
  start(): void {
    const session = this.#session;
    if ((session.register(Register.Timed) & Flag.NeedsBlocks) === 0 || session.loader === undefined || this.isDeferred) return;
    for (let round = session.engine.nextRound(); round !== undefined; round = session.engine.nextRound()) this.#load(round);
  }

  #load(round: ReadRound): void {
    const session = this.#session;
    this.rounds += 1;
    const retry = (): void => {
      this.rounds -= 1;
      session.resume(() => session.engine.resumeReads(round));
      this.#onRoundEnd();
    };
    const fail = (error: unknown): void => {
      this.rounds -= 1;
      if (isTrap(error)) session.fail(error);
      this.#onRoundEnd();
    };
    void session.loader!.load(round, { retry, fail });
  }

  /** Leaves the rounds that `call` causes to a later call of {@link start}. */
  defer<Result>(call: () => Result): Result {
    const { isDeferred } = this;
    this.isDeferred = true;
    try {
      return call();
    } finally {
      this.isDeferred = isDeferred;
    }
  }

  /** Runs `call` in a microtask, and defers its rounds if they are deferred now. */
  runLater(call: () => void): void {
    hostMicrotask(this.isDeferred ? () => this.defer(call) : call);
  }

  /** Runs a job that reads the storage. `close()` waits for it. */
  holdStorage<Result>(job: () => Promise<Result>): Promise<Result> {
    const result = job();
    if (this.#session.loader !== undefined) this.held = Promise.allSettled([this.held, result]).then(() => {});
    return result;
  }

  /** Resolves once no backfill or TTL sweep is waiting for blocks; undefined if none is. */
  whenJobsLoaded(): Promise<void> | undefined {
    if (!this.#session.isLoading || !this.#session.use((engine) => engine.isJobLoading())) return undefined;
    return new Promise((resolve) => this.#jobWaiters.push(resolve));
  }

  wakeJobsIfLoaded(): void {
    if (this.#jobWaiters.length > 0 && !this.#session.engine.isJobLoading()) this.wakeJobs();
  }

  wakeJobs(): void {
    for (const wake of this.#jobWaiters.splice(0)) wake();
  }
}
