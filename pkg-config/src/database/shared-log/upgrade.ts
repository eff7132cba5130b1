// Lets one instance of a shared store upgrade its schema, while the others wait.

import { backoffMs } from '../../base/backoff.js';
import { delay } from '../../base/host-timers.js';
import { StorageError } from '../../base/storage-error.js';
import type { SharedBackend } from './backend.js';
import { Lease } from './lease.js';

const POLL_MS = { first: 50, max: 2_000 };

/**
 * Calls `upgrade` under a lease, unless `isDone` comes first. Resolves with whether it did. If another instance takes over, all further
 * tasks of this one are rejected.
 */
export async function upgradeAlone(
  backend: SharedBackend,
  isDone: () => Promise<boolean>,
  upgrade: (lease: Lease) => Promise<void>,
): Promise<boolean> {
  const lease = new Lease(backend, 'upgrade');
  const displaced = new StorageError('busy', 'this instance no longer holds the lease of its upgrade');
  let isLeaving = false;
  const attempt = async (): Promise<boolean> => {
    await lease.acquire();
    // On a slow store, every claim may have expired when it is committed. The fence needs no clock.
    if (!lease.isClaimed) return false;
    backend.fence = (engine) => {
      if (lease.isOwnIn(engine)) return undefined;
      backend.isDisplaced ||= !isLeaving;
      return displaced;
    };
    await upgrade(lease);
    // After a failure, it stays for the requests that the upgrade has not awaited.
    backend.fence = undefined;
    return true;
  };
  try {
    for (let polls = 0; !(await attempt().finally(() => lease.release())); polls += 1) {
      await delay(backoffMs(POLL_MS, polls));
      if (await isDone()) return false;
    }
    return true;
  } finally {
    isLeaving = true;
    await lease.close();
  }
}
