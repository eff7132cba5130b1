// The host's part of an atomic upgrade. The engine stores only segments until one root commits them: see docs/internals/upgrades.md.
import { type Deferred, deferred } from '../../base/deferred.js';
import { DatabaseClosedError } from '../../base/errors.js';
import type { UpgradeAttempt } from '../engine/session-persistence.js';
import type { AttemptState, Job } from '../engine/stored-format.js';
import type { Driver } from './driver.js';

interface Owner {
  /** It is rejected after a final outage. */
  request(job: Job): Promise<void> | undefined;
  wake(): void;
  /** Rejects as soon as a write of the storage has exceeded its deadline. */
  unlessHung(work: Promise<void> | undefined): Promise<unknown>;
}

export class Attempt implements UpgradeAttempt {
  failure: unknown;
  /** It outlives the engine. */
  #state: AttemptState = 'none';
  #end: Deferred | undefined;

  constructor(
    private readonly driver: Driver,
    private readonly owner: Owner,
  ) {}

  get state(): AttemptState {
    if (this.#state !== 'none') this.#state = this.driver.use((engine) => engine.attemptState()) ?? this.#state;
    return this.#state;
  }

  get isActive(): boolean {
    return this.state !== 'none';
  }

  /** Whether changes reach the storage only with the attempt's root. */
  get isStaging(): boolean {
    return this.isActive && this.#state !== 'beginning';
  }

  /** Resolves once the root is stored, and rejects if the attempt is discarded. */
  get ended(): Promise<void> | undefined {
    return this.isStaging ? this.#end?.promise : undefined;
  }

  async begin(): Promise<void> {
    this.#state = 'beginning';
    this.#end = deferred();
    this.failure = undefined;
    await this.owner.request('attempt')?.catch((error) => {
      this.failure = error;
      throw error;
    });
  }

  async publish(): Promise<void> {
    try {
      await this.owner.request('publish');
    } catch (error) {
      if (this.isActive) throw error;
      // The root is stored, and only the deletion or the ownership check after it has failed.
      await this.owner.request('commit');
    } finally {
      if (!this.isActive) this.#end?.resolve();
    }
  }

  async discard(): Promise<void> {
    if (!this.isActive) return;
    this.#end?.reject(new DatabaseClosedError());
    const discarded = this.driver.request('discard');
    this.owner.wake();
    // The next owner's first checkpoint deletes what is left.
    await this.owner.unlessHung(discarded).catch(() => {});
  }
}
