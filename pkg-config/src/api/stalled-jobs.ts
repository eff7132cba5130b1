// Reports the background jobs that have met damaged data. They have no caller that would see the error.

import { StorageError } from '../base/storage-error.js';
import type { Session } from '../database/engine/session.js';
import { damagedTables, describeJob, storageJobs } from '../database/engine/storage-jobs.js';
import type { StorageEvents } from '../database/owner/storage-events.js';

/** Returns a function that watches a session. Each job gets one event, however often it is retried and in whichever session. */
export function stalledJobWatcher(events: StorageEvents): (session: Session) => void {
  /** The table of each job that was reported. */
  const reported = new Map<string, string>();
  return (session) => {
    if (session.loader === undefined) return;
    session.loader.onDamage = (cause) => {
      if (!session.isOpen) return;
      const damaged = session.use(damagedTables);
      for (const [name, table] of reported) if (!damaged.includes(table)) reported.delete(name);
      for (const job of session.use(storageJobs)) {
        // The trees of a table take turns within a round, so each of their merges may see the same failed read.
        const name = job.kind === 'merge' ? job.table : describeJob(job);
        if (job.reason === undefined || reported.has(name)) continue;
        reported.set(name, job.table);
        const error = new StorageError('damaged', `the ${describeJob(job)} has failed: ${cause.message}`, { cause });
        events.tell({ state: 'stalled', reason: 'damaged', error });
      }
    };
  };
}
