// Schedules the retries of a stream trigger's failed reads. They wait for the alarm or a request, because a timer prevents hibernation.
import { type Deferred, deferred } from '../../../base/deferred.js';
import type { EncodedRequest } from '../../../database/engine/backend.js';
import type { Session } from '../../../database/engine/session.js';
import { NEVER } from '../../../database/jobs/job.js';
import type { ReloadingBackend } from '../../../hosts/durable-object/reloading-backend.js';
import { retryTime, type SharedAlarm } from './alarm.js';

const FIRST_RETRY_MS = 500;

export class FailedReads {
  #retry: Deferred | undefined;
  #retryTime = 0;

  /** @param countFailure returns the number of earlier failures, which must outlast an eviction */
  constructor(
    private readonly alarm: SharedAlarm,
    private readonly countFailure: () => number,
  ) {}

  get isWaiting(): boolean {
    return this.#retry !== undefined;
  }

  get nextTime(): number {
    return this.isWaiting ? this.#retryTime : NEVER;
  }

  /** Resolves when a read that has just failed is to be retried. Only a retry that was due extends the backoff, so requests do not. */
  wait(): Promise<void> {
    if (this.#retryTime <= Date.now()) this.#retryTime = retryTime(FIRST_RETRY_MS, this.countFailure());
    this.#retry ??= deferred();
    this.alarm.require(this.#retryTime);
    return this.#retry.promise;
  }

  retry(): void {
    this.#retry?.resolve();
    this.#retry = undefined;
  }

  /** Ends the backoff. */
  reset(): void {
    this.#retryTime = 0;
    this.retry();
  }

  /** Retries on a new engine, and from then on whenever the storage may have recovered. */
  attach(backend: ReloadingBackend, session: Session): void {
    let wasFailing = false;
    session.onChange(() => {
      const isFailing = session.isStorageFailing;
      if (wasFailing && !isFailing) this.retry();
      wasFailing = isFailing;
    }, false);
    backend.requestListeners.add(this.#onRequest);
    this.retry();
  }

  /** Subscriptions must not wake each other. */
  readonly #onRequest = ({ operation }: EncodedRequest): void => {
    if (operation !== 'GetRecords') this.retry();
  };
}
