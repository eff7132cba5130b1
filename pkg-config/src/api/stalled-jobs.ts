// Reports the background jobs that damaged data has stopped. They have no caller that would see the error.

import { StorageError } from '../base/storage-error.js';
import type { Session } from '../database/engine/session.js';
import type { StorageEvents } from '../database/owner/storage-events.js';
import { storageStats } from './maintenance.js';

/** Returns a function that watches a session. Each job gets one event, however often it is retried and in whichever session. */
export function stalledJobWatcher(events: StorageEvents): (session: Session) => void {
  let reported: string[] = [];
  return (session) => {
    if (session.loader === undefined) return;
    session.loader.onDamage = (cause) => {
      if (!session.isOpen) return;
      const { jobs = [] } = storageStats(session);
      const known = reported;
      reported = [];
      for (const { kind, table, index } of jobs.filter(({ failures }) => failures > 0)) {
        const job = `the ${kind} job of ${table}${index ? `/${index}` : ''}`;
        const isNew = !known.includes(job) && !reported.includes(job);
        reported.push(job);
        if (!isNew) continue;
        const error = new StorageError('damaged', `${job} has failed: ${cause.message}`, { cause });
        events.tell({ state: 'stalled', reason: 'damaged', error });
      }
    };
  };
}
