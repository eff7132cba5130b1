// A load that exceeds one invocation, because it encrypts a large database. Its slices run on the alarm, while requests wait for its end.
import { deferred } from '../../../base/deferred.js';
import { elapsedMs } from '../../../base/host-timers.js';
import { watchedRemovals } from '../../../hosts/durable-object/durable-object.js';
import { ALARM_TIMEOUT_MS } from '../../../hosts/durable-object/pauses.js';
import type { ObjectStorage } from '../platform.js';
import type { SharedAlarm } from './alarm.js';
import { transactionGates } from './critical-sections.js';

export class LongLoad {
  /** Resolves when a load first needs the alarm, which cannot fire until the object's constructor has ended. */
  readonly paused = deferred();

  constructor(
    private readonly storage: ObjectStorage,
    private readonly alarm: SharedAlarm,
    private readonly whenLoaded: () => Promise<void>,
  ) {}

  /** Commits a slice, and resolves in the next invocation. A critical section admits none, so one that waits for the load completes it. */
  async endSlice(): Promise<void> {
    const { storage, alarm } = this;
    const { pauses } = alarm;
    // A transaction commits nothing before its end, and one that is about to begin must not find the load unfinished.
    if (pauses.isInSection && watchedRemovals.get(storage)?.running) return;
    this.#holdTransactions();
    this.paused.resolve();
    const deadline = elapsedMs() + ALARM_TIMEOUT_MS;
    const next = Promise.all([pauses.isInSection || alarm.nextRun(), storage.sync()]);
    try {
      while (!(await Promise.race([next, pauses.sleep(deadline - elapsedMs())]))) {
        if (pauses.isInSection || elapsedMs() >= deadline) break;
      }
    } finally {
      // Cancels the timer.
      pauses.interrupt();
    }
  }

  /** If the load ended inside a transaction, a rollback would undo the writes of the other requests that have waited for it. */
  #holdTransactions(): void {
    if (transactionGates.has(this.storage)) return;
    const open = () => transactionGates.delete(this.storage);
    transactionGates.set(this.storage, this.whenLoaded().then(open, open));
  }
}
