// The storage side of a read-only database: it loads blocks, and tells damage from the work of a writer.
import { DatabaseClosedError } from '../../base/errors.js';
import { StorageError } from '../../base/storage-error.js';
import type { StorageState } from '../engine/backend.js';
import type { Engine } from '../engine/engine.js';
import { Loader, loaders } from '../engine/loader.js';
import { noHooks, type SessionPersistence } from '../engine/session-persistence.js';
import type { Jobs } from '../jobs/jobs.js';
import type { StorageAdapter } from '../storage/adapter.js';
import { Segments } from './segments.js';
import type { StorageEvent } from './storage-events.js';
import { StorageHealth } from './storage-health.js';

/** The stored state that an engine was recovered from. */
export interface OpenedState {
  /** Has its segments, decrypted. It must only be read. */
  readonly segments: StorageAdapter;
  /** Whether a writer may have deleted or replaced them. */
  isSuperseded(): Promise<boolean>;
  close(): Promise<void>;
}

export const readOnlyError = (database: string, action: string): StorageError =>
  new StorageError('denied', `the database "${database}" is read-only: open it without readOnly to ${action}`);

export const supersededError = (database: string): StorageError =>
  new StorageError('taken', `a writer has replaced the state of the database "${database}" that was being read. Open it again`);

export class ReadOnlyPersistence implements SessionPersistence {
  readonly mayWriteUnasked = false;
  readonly attempt = undefined;
  readonly shipper = undefined;
  readonly checkpointRetry = undefined;
  readonly hooks = noHooks();
  readonly #segments: Segments;
  readonly #health: StorageHealth;
  #taken: StorageError | undefined;
  #closing: Promise<void> | undefined;

  constructor(
    private readonly opened: OpenedState,
    private readonly database: string,
    private readonly engine: Engine,
    readonly damagedCheckpoints: readonly Error[],
    readonly jobs: Jobs,
    notify: (event: StorageEvent) => void,
  ) {
    const segments = new Segments(opened.segments, database);
    this.#segments = segments;
    this.#health = segments.health = new StorageHealth(jobs, notify);
    this.#health.onChange = () => this.hooks.onFaultChange();
    const direct = segments.directSource();
    if (direct !== undefined) engine.setDirectSource(direct);
    const loader = new Loader(engine, {
      read: (read) => segments.read(read),
      damage: (read) => segments.damage(read),
      confirmDamage: () => this.#confirmDamage(),
    });
    loaders.set(engine, loader);
  }

  async #confirmDamage(): Promise<void> {
    if (this.#taken === undefined && !(await this.opened.isSuperseded())) return;
    // A fork may still be reading after the engine was freed.
    if (this.#closing !== undefined) throw new DatabaseClosedError();
    if (this.#taken === undefined) {
      this.#taken = supersededError(this.database);
      this.engine.refuseRequests(this.#taken.message);
      this.#health.close();
      this.#health.tell({ state: 'failing', reason: 'taken', error: this.#taken });
      this.hooks.onSettled();
    }
    throw this.#taken;
  }

  // Export jobs and subscription positions are not persisted.
  touch(): void {}
  wake(): void {}
  cleanUp(): void {}

  claimForBackfill(): void {}
  whenReserved(): undefined {}
  probeSpace(): undefined {}
  hasFreeSpace(): undefined {}
  whenStored(): undefined {}
  async save(): Promise<void> {}

  state(): StorageState {
    const error = this.#taken;
    const isTaken = error !== undefined;
    return {
      isSaved: !isTaken,
      savedAtElapsed: undefined,
      fault: error?.message,
      error,
      isTaken,
      readError: this.#health.readError,
    };
  }

  probe(): Promise<void> {
    return this.#health.probe();
  }

  probeBlocks(): Promise<void> {
    return this.#health.retryBadBlocks();
  }

  compact(): Promise<void> {
    return Promise.reject(readOnlyError(this.database, 'compact it'));
  }

  close(): Promise<void> {
    this.#health.close();
    this.#segments.close();
    this.#closing ??= this.opened.close();
    return this.#closing;
  }

  abandon(): Promise<void> {
    return this.close().catch(() => {});
  }
}
