// Lets a store's retries on a common key take turns. The locks are advisory: see "Transactions" in docs/internals/key-value.md.
import { deferred } from '../base/deferred.js';
import { clearHostTimeout, hostTimeout } from '../base/host-timers.js';
import { callQueues } from './call-queues.js';
import { BACKOFF_MS_MAX } from './conflicts.js';

/**
 * Locks keys for reading and for writing. Resolves with the function that unlocks them, or with nothing if the retry skips its turn.
 *
 * @param isExclusive shares no lock, not even that of a key which it only reads or only writes
 */
export type RetryLock = (
  readKeys: string[],
  writtenKeys: string[],
  isFirstRetry: boolean,
  isExclusive: boolean,
) => Promise<((actuallyWritten: string[]) => void) | undefined>;

export function retryLocks(): RetryLock {
  // Apart from the queues of the store's calls, which must not wait for a transaction.
  const queues = callQueues();
  /** The keys that the last holder had locked for writing, and those that it then wrote. */
  let last: Record<'locked' | 'written', string[]> = { locked: [], written: [] };
  return async (readKeys, writtenKeys, isFirstRetry, isExclusive) => {
    const unlocked = deferred();
    // In one order, so that no two retries wait for each other.
    for (const key of [...new Set([...readKeys, ...writtenKeys])].sort()) {
      const locked = deferred();
      const hold = () => {
        locked.resolve();
        return unlocked.promise;
      };
      const isBlind = !readKeys.includes(key);
      queues.queueOf(key).run(key, hold, !isExclusive && (writtenKeys.includes(key) ? isBlind && 'write' : 'read'));
      await locked.promise;
    }
    // After a get-or-create has committed, the others only read its key. Skipping costs a writer at most one more attempt.
    const hasLeftUnwritten = writtenKeys.some((key) => last.locked.includes(key) && !last.written.includes(key));
    const hasConflicted = readKeys.some((key) => last.written.includes(key));
    if (isFirstRetry && hasLeftUnwritten && !hasConflicted) return void unlocked.resolve();
    // The holder may wait for a nested transaction that needs these locks, or for ever.
    const timer = hostTimeout(unlocked.resolve, BACKOFF_MS_MAX);
    return (written) => {
      last = { locked: writtenKeys, written };
      clearHostTimeout(timer);
      unlocked.resolve();
    };
  };
}
